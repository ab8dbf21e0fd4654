using System.Runtime.InteropServices;

namespace FedActors.Simulation;

/// <summary>The installation of .NET that runs this process. It need not be on the path.</summary>
internal static class DotnetRuntime
{
    /// <summary>The folder with the program <c>dotnet</c> and the libraries.</summary>
    public static string Folder { get; } =
        Path.GetFullPath(Path.Combine(RuntimeEnvironment.GetRuntimeDirectory(), "..", "..", ".."));

    public static string Program { get; } = Path.Combine(Folder, OperatingSystem.IsWindows() ? "dotnet.exe" : "dotnet");
}
