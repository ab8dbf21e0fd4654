//  The versions of a training program at a hospital
//      program/SHA256 holds a copy of one version's files. The node hashes the copy, and runs only the copy.
//  Consent:  a version runs only if the hospital lists its SHA-256. Neither a changed file nor a job adds a version.
//  Deletion: a copy stays while the hospital lists it, so that an older job can continue after an update.

using FedActors.Data.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;

namespace FedActors.Data.Programs;

/// <summary>One version of a program's files.</summary>
/// <param name="Program">The program, with the folder and the files of the node's copy.</param>
internal sealed record ProgramVersion(Digest Hash, TrainerProgram Program)
{
    /// <summary>The folder of the copy, relative to the trainer's folder.</summary>
    public string Name => $"{ProgramProcess.Program}/{Hash}";
}

/// <summary>Keeps copies of the versions that a hospital has approved.</summary>
/// <param name="trainer">The trainer's folder.</param>
internal sealed class ProgramVersions(string trainer)
{
    private const string NoRestart = "The node needs no restart.";

    private static readonly Lock Archives = new();

    private string Copies => Path.Combine(trainer, ProgramProcess.Program);

    /// <summary>Finds or makes the copy that a job runs on.</summary>
    /// <param name="wanted">The version that the job names; null for the installed one.</param>
    /// <exception cref="FaultException">FA-4050, FA-4051, FA-4056: the version is not there, or is not approved. The
    /// fault depends on no patient.</exception>
    public ProgramVersion Provide(TrainerProgram program, Digest? wanted)
    {
        var hash = wanted ?? ProgramFiles.DigestOf(program);
        var kept = FindCopy(program, hash);
        if (kept is null)
            RequireInstalled(program, hash, ProgramFiles.DigestOf(program));
        // A node file without files must not let an old copy run that the hospital no longer lists.
        if (!program.Approves(hash) || kept?.Program.Approves(hash) == false)
            throw new FaultException(new Fault(DataFaults.TrainerNotApproved,
                $"This hospital has not approved the version of the training program '{program.Name}' that the job "
                    + "needs.", program.Where, $"{AdviseApproval(hash)} {NoRestart}"));
        var version = kept ?? Copy(program, hash);
        foreach (var copy in Directory.GetDirectories(Copies).Where(copy => !IsKept(copy)))
            Directory.Delete(copy, recursive: true);
        return version;

        bool IsKept(string copy) => Digest.TryParse(Path.GetFileName(copy), out var other)
            && (other == hash || program.Approved?.Contains(other) == true);
    }

    /// <summary>Like <see cref="Provide"/>, for a trainer that takes its copy from a folder that all jobs share. So a
    /// new job can use each approved version, and no job deletes the files that another job runs.</summary>
    public ProgramVersion ProvideFrom(string archive, TrainerProgram program, Digest? wanted)
    {
        lock (Archives)
        {
            var archived = new ProgramVersions(archive).Provide(program, wanted);
            return Provide(archived.Program, archived.Hash);
        }
    }

    /// <summary>Tells a hospital how to approve a version.</summary>
    public static string AdviseApproval(Digest version) =>
        $"Review the program's files. To approve them, add \"{version}\" to the trainer's list sha256 = [...].";

    private static void RequireInstalled(TrainerProgram program, Digest wanted, Digest installed)
    {
        if (installed != wanted)
            throw new FaultException(new Fault(DataFaults.TrainerChanged,
                $"The job needs the training program '{program.Name}' with the SHA-256 {wanted}. "
                    + $"This hospital has {installed}.", program.Where,
                "Install the job's version of the files, and add its SHA-256 to the trainer's list sha256 = [...]. "
                    + $"{NoRestart} Or ask for a job with the hospital's version."));
    }

    // An older version may consist of other files than the node file lists now.
    private ProgramVersion? FindCopy(TrainerProgram program, Digest hash)
    {
        var folder = Path.Combine(Copies, $"{hash}");
        if (!Directory.Exists(folder))
            return null;
        var below = new EnumerationOptions
        {
            RecurseSubdirectories = true,
            AttributesToSkip = FileAttributes.ReparsePoint,
        };
        var files = Directory.EnumerateFiles(folder, "*", below)
            .Select(file => Path.GetRelativePath(folder, file).Replace(Path.DirectorySeparatorChar, '/'));
        var copy = program with { Folder = folder, Files = [.. files] };
        return ProgramFiles.DigestOf(copy) == hash ? new ProgramVersion(hash, copy) : null;
    }

    private ProgramVersion Copy(TrainerProgram program, Digest hash)
    {
        var copy = program with { Folder = Path.Combine(Copies, $"{hash}") };
        if (Directory.Exists(copy.Folder))
            Directory.Delete(copy.Folder, recursive: true);
        ProgramFiles.CopyInto(program, copy.Folder);
        // Somebody may have changed a file just now.
        RequireInstalled(program, hash, ProgramFiles.DigestOf(copy));
        return new ProgramVersion(hash, copy);
    }
}
