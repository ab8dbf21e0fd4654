using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;

namespace FedActors.Data.Programs;

/// <summary>The settings and the version of the program that a job runs. An accepted job keeps both.</summary>
/// <param name="mayQuote">As in <see cref="ProgramFaults"/>.</param>
internal sealed class ProgramChoice(TrainerProgram program, ProgramSite site, bool mayQuote)
{
    private Digest? _acceptedPlan;

    public TrainerProgram Program { get; private set; } = program;

    /// <summary>Null before a job is accepted, and if the hospital starts the program itself.</summary>
    public ProgramVersion? Version { get; private set; }

    public ProgramFaults Faults => new(Program, site.Folder, mayQuote);

    public bool HasAccepted(Digest plan) => _acceptedPlan == plan;

    /// <summary>Takes the hospital's newest settings, for the next job.</summary>
    /// <returns>False if these settings need another folder. Then nothing changes.</returns>
    public bool TryUse(TrainerProgram newest)
    {
        if (newest.Meets != Program.Meets)
            return false;
        Program = newest;
        _acceptedPlan = null;
        return true;
    }

    /// <summary>Chooses the job's version. Call this while no process runs: it may delete the last version.</summary>
    /// <param name="wanted">The SHA-256 of the version; empty for the installed one.</param>
    /// <returns>Why the job cannot run; null if it can. The hub reads the fault, which depends on settings only.
    /// </returns>
    public Fault? Accept(Digest plan, string wanted)
    {
        _acceptedPlan = null;
        if (!Program.IsAttached)
        {
            var fault = ProvideVersion(wanted) ?? FindMissingTools();
            if (fault is not null)
                return fault;
        }
        _acceptedPlan = plan;
        return null;
    }

    /// <summary>How to start the accepted version.</summary>
    public ProgramLaunch PlanLaunch(string jobFolder) =>
        new(Program, [FindCommand()!, .. Program.Command[1..]], site.Folder, Version!.Name, jobFolder);

    private Fault? ProvideVersion(string wanted)
    {
        try
        {
            CreatePrivateFolder(site.Archive ?? site.Folder);
            Digest? hash = wanted.Length == 0 ? null : Digest.Parse(wanted);
            var versions = new ProgramVersions(site.Folder);
            Version = site.Archive is null
                ? versions.Provide(Program, hash)
                : versions.ProvideFrom(site.Archive, Program, hash);
            return null;
        }
        catch (FaultException e)
        {
            return e.Faults[0];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return Faults.DescribeUnusableFolder(e);
        }
    }

    private static void CreatePrivateFolder(string folder)
    {
        Directory.CreateDirectory(folder);
        if (!OperatingSystem.IsWindows())
            File.SetUnixFileMode(folder, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
    }

    private Fault? FindMissingTools()
    {
        if (FindCommand() is null)
            return Faults.DescribeMissingCommand();
        if (Program.Gpus > site.Gpus.Cards.Length)
            return Faults.DescribeMissingGpus(site.Gpus.Cards.Length);
        return null;
    }

    // The program's full path, or its name among its own files; null if there is none.
    private string? FindCommand()
    {
        var name = Program.Command[0];
        if (Path.GetFileName(name) != name)
            return File.Exists(Path.Combine(Version!.Program.Folder, name)) ? name : null;
        return (Program.Limits with { Python = name }).FindPython();
    }
}
