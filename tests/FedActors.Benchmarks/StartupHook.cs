using FedActors.TestKit;

/// <summary>.NET runs this class before each program that has <c>DOTNET_STARTUP_HOOKS</c>. It changes no setting.
/// </summary>
internal static class StartupHook
{
    public static void Initialize() => LiveHeap.Offer();
}
