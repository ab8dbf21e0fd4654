using FedActors.Core.Faults;
using FedActors.Core.Jobs;

namespace FedActors.Simulation;

/// <summary>The program <c>fedactors-torch</c>, which trains networks for images. It is not part of <c>fedactors</c>,
/// because it needs 500 MB.</summary>
internal static class NetworkProgram
{
    private const string Folder = "FedActors.Torch", File = "fedactors-torch.dll";

    /// <summary>Looks in this program's own folder, then in a folder FedActors.Torch beside it. Both are built and
    /// installed in folders with such names.</summary>
    /// <param name="job">The job file, for the error.</param>
    /// <exception cref="FaultException">FA-4050: the program is not there.</exception>
    public static TrainerProgram Find(string job)
    {
        var own = AppContext.BaseDirectory;
        var name = own.Split(Path.DirectorySeparatorChar)
            .LastOrDefault(part => part.StartsWith("FedActors.", StringComparison.Ordinal));
        string[] folders = [own, name is null ? own : own.Replace(name, Folder, StringComparison.Ordinal)];
        var folder = folders.FirstOrDefault(folder => System.IO.File.Exists(Path.Combine(folder, File)))
            ?? throw new FaultException(new Fault(FaultNumber.TrainerMissing,
                "This model needs the program fedactors-torch, which is not there.", $"{job}: job.model.kind",
                "Build it: dotnet build -c Release src/FedActors.Torch. Or name it in job.data.trainer."));
        // .NET's own folder has the program dotnet and the libraries.
        var runtime = Path.GetFullPath(
            Path.Combine(Path.GetDirectoryName(typeof(object).Assembly.Location)!, "..", "..", ".."));
        var dotnet = Path.Combine(runtime, OperatingSystem.IsWindows() ? "dotnet.exe" : "dotnet");
        return new TrainerProgram("torch", [dotnet, Path.Combine(folder, File)], $"{job}: job.model.kind")
        {
            Folder = folder,
            Reads = [folder, runtime],
        };
    }
}
