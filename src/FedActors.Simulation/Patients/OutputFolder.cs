using FedActors.Client.Files;
using FedActors.Client.Results;
using FedActors.Datasets.Faults;
using FedActors.Hospital.Records;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Runners.Processes;
using FedActors.Runners.Scripts.Folders;

namespace FedActors.Simulation.Patients;

/// <summary>The folder of a run. Only one process at a time can use it, because two runs cannot share a
/// journal.</summary>
public sealed class OutputFolder : IDisposable
{
    private static readonly string[] WorkFolders = [JobFolder.Name, "trainers"];

    private readonly FileStream _lock;

    private OutputFolder(string path, FileStream @lock)
    {
        Path = path;
        _lock = @lock;
    }

    public string Path { get; }

    /// <summary>Claims the folder of a job that trains no model, and so keeps no journal.</summary>
    /// <exception cref="FaultException">FA-3003: the folder holds a training, or files of no simulation.</exception>
    public static FolderClaim ClaimForStatistics(string path, bool force)
    {
        var results = new ResultFolder(path);
        var isOwn = results.HoldsUnsignedResult || HoldsTraining(results);
        return new FolderClaim(path, isOwn && !results.Contains("summary.json"), force);
    }

    /// <param name="fresh">Whether to remove the journal, the results and the ledgers of an earlier run. Other files
    /// stay.</param>
    /// <exception cref="FaultException">FA-3001: the folder cannot be written. FA-3002: another process uses
    /// it. FA-3003: a run would replace files that no run has written.</exception>
    public static OutputFolder Open(string path, bool fresh, bool force)
    {
        var results = new ResultFolder(path);
        var hasWorkFiles = WorkFolders.Append("state.db").Concat(ResultFolder.ModelFiles).Any(results.Contains);
        var isOwn = HoldsTraining(results) || results.HoldsUnsignedResult && !hasWorkFiles;
        _ = new FolderClaim(path, isOwn, force, [.. WorkFolders, "state.db"]);
        return Lock(path, folder =>
        {
            if (fresh)
                folder.StartAnew();
            else if (force && !isOwn)
                folder.Empty();
        });
    }

    /// <summary>Creates and locks the folder, and then prepares it.</summary>
    /// <exception cref="FaultException">FA-3001: the folder cannot be written. FA-3002: it is in use.</exception>
    internal static OutputFolder Lock(string path, Action<OutputFolder> prepare)
    {
        try
        {
            Directory.CreateDirectory(path);
            var held = FolderLock.TryAcquire(path) ?? throw new FaultException(new Fault(
                DataFaults.OutputInUse, "Another run is writing to this folder.",
                path, "Wait for it to finish, stop it, or specify a different folder with --out."));
            var folder = new OutputFolder(path, held);
            prepare(folder);
            return folder;
        }
        catch (Exception e)
            when (e is IOException or UnauthorizedAccessException or NotSupportedException or ArgumentException)
        {
            throw new FaultException(new Fault(FileFaults.OutputUnwritable,
                $"Could not write to the results folder: {e.Message.TrimEnd('.')}.",
                path, "Specify a different folder with --out."));
        }
    }

    /// <summary>
    /// The folder of the simulated hospitals' privacy ledgers. It lies next to the run's folder, because the privacy
    /// budget stays spent if the results are deleted. Only <c>--fresh</c> starts new ledgers.
    /// </summary>
    public string LedgerFolder =>
        System.IO.Path.TrimEndingDirectorySeparator(System.IO.Path.GetFullPath(Path)) + ".ledgers";

    /// <summary>Where the scripts work.</summary>
    public string TrainerFolder => System.IO.Path.Combine(System.IO.Path.GetFullPath(Path), "trainers");

    /// <summary>Closes the scripts' folders to other accounts, because they receive copies of the patients.</summary>
    /// <exception cref="FaultException">FA-3001: the folder cannot be created.</exception>
    public void ProtectTrainerFolder() => OutputFile.Write(Path, () => PrivateFile.EnsureFolder(TrainerFolder));

    /// <summary>Deletes the scripts' copies of the patients, so that they are not shared with the results.</summary>
    public async Task DeletePatientsAsync()
    {
        foreach (var folder in Directory.Exists(TrainerFolder) ? Directory.GetDirectories(TrainerFolder) : [])
            await WorkFolder.DeletePatientsAsync(folder);
    }

    /// <summary>The folder of another job's run, next to this one.</summary>
    public static string GetSiblingPath(string path, string job) =>
        System.IO.Path.Combine(System.IO.Path.GetDirectoryName(System.IO.Path.TrimEndingDirectorySeparator(
            System.IO.Path.GetFullPath(path))) ?? path, job);

    /// <summary>Writes the dictionary that the run uses. It never replaces a file that a person has written.</summary>
    public void WriteDictionary(IEnumerable<DeclaredColumn> entries)
    {
        const string Heading = "# The dictionary of this run. Each run replaces this file, so edit a copy.";
        var file = System.IO.Path.Combine(Path, DictionaryFile.DefaultName);
        if (!File.Exists(file) || File.ReadLines(file).FirstOrDefault(Heading) == Heading)
            File.WriteAllText(file, $"{Heading}\n{DictionaryFile.Write(entries)}");
    }

    /// <summary>Removes the journal and the results of an earlier run. Other files stay.</summary>
    public void Empty() => Empty(Path);

    public void Dispose() => _lock.Dispose();

    private void StartAnew()
    {
        Empty();
        foreach (var ledger in Directory.Exists(LedgerFolder) ? Directory.GetFiles(LedgerFolder, "*.ledger") : [])
            File.Delete(ledger);
    }

    // Every training leaves its lock and its journal. So do a node and a rehearsal, and --force may have replaced it.
    private static bool HoldsTraining(ResultFolder folder)
    {
        string[] ofOthers = [SignatureFile.Name, AdaptationFolder.SummaryFile, FolderLock.NodeSettingsFile];
        var hasJournal = folder.Contains("state.db") && folder.Contains("rounds.jsonl");
        return (folder.Contains(".lock") || hasJournal) && !ofOthers.Any(folder.Contains);
    }

    private static void Empty(string path)
    {
        new ResultFolder(path).Clear();
        foreach (var ending in (string[])["", "-wal", "-shm", JournalMigration.CopySuffix])
            File.Delete(System.IO.Path.Combine(path, $"state.db{ending}"));
        foreach (var name in WorkFolders)
            UntrustedFiles.DeleteFolder(System.IO.Path.Combine(path, name));
    }
}
