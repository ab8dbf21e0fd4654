using System.Globalization;

namespace FedActors.TestKit;

/// <summary>
/// Starts one of our programs the way a hospital's own application runs: with ICU, and with a culture on all threads.
/// </summary>
public static class HostCulture
{
    private const string Variable = "FEDACTORS_TEST_CULTURE";

    /// <summary>The environment variables for a process with this culture, such as <c>tr-TR</c>.</summary>
    public static Dictionary<string, string> ListVariables(string culture) => new()
    {
        ["DOTNET_SYSTEM_GLOBALIZATION_INVARIANT"] = "0",
        ["DOTNET_STARTUP_HOOKS"] = typeof(StartupHook).Assembly.Location,
        [Variable] = culture,
    };

    /// <summary>The line on standard error that confirms that the culture is in effect.</summary>
    public static string Confirm(string culture) => $"The culture is {culture}.";

    internal static void AttachToProcess()
    {
        if (Environment.GetEnvironmentVariable(Variable) is not { } name)
            return;
        CultureInfo.DefaultThreadCurrentCulture = CultureInfo.GetCultureInfo(name);
        CultureInfo.DefaultThreadCurrentUICulture = CultureInfo.GetCultureInfo(name);
        // Without ICU, capital letters come first.
        if (Comparer<string>.Default.Compare("a", "B") < 0)
            Console.Error.WriteLine(Confirm(CultureInfo.CurrentCulture.Name));
    }
}
