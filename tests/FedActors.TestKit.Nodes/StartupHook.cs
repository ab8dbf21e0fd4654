using System.Reflection;
using FedActors.TestKit;

/// <summary>
/// .NET runs this class before each program that a test starts (<c>DOTNET_STARTUP_HOOKS</c>). The runtime fixes its
/// name, and allows no namespace.
/// </summary>
internal static class StartupHook
{
    public static void Initialize()
    {
        if (Assembly.GetEntryAssembly()?.GetName().Name == "fedactors-node")
            CountNode();
        if (Environment.GetEnvironmentVariable(JobBrake.Variable) is { } brake)
            new JobBrake(brake).AttachToProcess();
        HostCulture.AttachToProcess();
        LiveHeap.Offer();
    }

    // .ci/costs counts these files.
    private static void CountNode()
    {
        if (Environment.GetEnvironmentVariable("FEDACTORS_TEST_COSTS") is { } folder)
            File.WriteAllText(Path.Combine(folder, $"{Guid.NewGuid()}.node"), "");
    }
}
