using System.Data.Common;
using FedActors.Core.Privacy.Ledgers;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Records;
using FedActors.Hospital.Releases;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Storage;
using FedActors.Node.Configuration;
using FedActors.Node.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.SecureSum;

namespace FedActors.Node.Backups;

/// <summary>
/// Puts a backup in place of a stopped node. It deletes nothing. Settings, keys and a newer ledger stay if they are
/// still there, and other state is moved aside. Use each object once.
/// </summary>
/// <param name="nodeFile">The backup's node file is written there if it is missing.</param>
/// <param name="person">Who restores, for the record of releases.</param>
public sealed class NodeRestore(string nodeFile, string person, TimeProvider clock)
{
    private const string DatabaseFileName = DatabaseCopy.FileName;

    // Everything in a data folder that belongs to one history.
    private static readonly string[] StateEntries =
    [
        "studies", "releases.jsonl", "releases.head", "results", JobFolder.Name, "holdout-key", "patients.json",
        DatabaseFileName, $"{DatabaseFileName}-wal", $"{DatabaseFileName}-shm",
        DatabaseFileName + JournalMigration.CopySuffix,
    ];

    private readonly List<string> _notes = [];
    private readonly List<string> _newSettings = [];
    private readonly string _replacedFolderName = Invariant($"replaced-{clock.GetUtcNow():yyyyMMdd-HHmmss-fff}");

    /// <summary>Whether the node may have state already.</summary>
    public bool MayReplaceState { get; init; }

    /// <summary>Whether the database on the server has survived, and stays as it is.</summary>
    public bool KeepsDatabase { get; init; }

    /// <exception cref="FaultException">FA-8401: the backup is damaged, or this version cannot open it. FA-8402: it
    /// does not belong here. After these, no file has changed. FA-8403: the restore was interrupted.</exception>
    public RestoreReport Run(string file, string passphrase)
    {
        if (!File.Exists(file))
            throw new FaultException(new Fault(NodeFaults.BackupUnreadable, "There is no such file.", file,
                "Specify a backup that this user can read."));
        try
        {
            using var backup = new BackupFolder(ChooseWorkFolder());
            var manifest = backup.Open(file, passphrase);
            BackupCheck.RequireReadable(backup, manifest, file, clock);
            var node = ReadNode(backup, manifest);
            PrivateFile.EnsureFolder(node.Data);
            using var folderLock = FolderLock.TryAcquire(node.Data)
                ?? throw CreateRefusal("The node is running.", node.Data, "Stop it and repeat the command.");
            BackupFolder.DeleteLeftovers(NodeBackup.Locate(nodeFile, "."));
            var keepsLedger = HasNewerLedger(node, backup);
            var conflictingPaths = ListConflictingPaths(node, backup, keepsLedger);
            var ledgerSequence =
                ReadLedger(keepsLedger ? node.Hospital!.Privacy!.Ledger : backup.Ledger)?.Head.Sequence;
            if (node.Hospital is not null)
                MarkGap(backup, manifest, ledgerSequence);
            var unfinished = new UnfinishedRestore(node.Data);
            unfinished.Mark();
            Install(node, backup, conflictingPaths);
            unfinished.Clear();
            return new RestoreReport(manifest, node, ledgerSequence, [.. _notes]);
        }
        catch (FaultException e) when (e.Faults[0].Number == NodeFaults.RestoreRefused)
        {
            // A running node would use an old policy at once.
            _newSettings.ForEach(File.Delete);
            throw;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or DbException)
        {
            throw new FaultException(new Fault(NodeFaults.RestoreFailed,
                $"The restore is not complete: {e.Message.TrimEnd('.')}.", nodeFile,
                "Fix the cause, and repeat the command as the user that runs the node."));
        }
    }

    // The node's user may be unable to write beside an existing node file.
    private string ChooseWorkFolder()
    {
        try
        {
            return Directory.CreateDirectory(NodeFile.ReadPaths(nodeFile).Data).FullName;
        }
        catch (FaultException)
        {
            return Directory.CreateDirectory(NodeBackup.Locate(nodeFile, ".")).FullName;
        }
    }

    private NodeOptions ReadNode(BackupFolder backup, BackupManifest manifest)
    {
        if (File.Exists(nodeFile))
            RequireSameMember(manifest);
        RestoreSetting(backup.NodeFile, nodeFile);
        foreach (var (index, path) in manifest.Settings.Index())
            RestoreSetting(backup.LocateSetting(index), NodeBackup.Locate(nodeFile, path));
        var node = NodeFile.ReadPaths(nodeFile);
        RequireSameMember(manifest);
        if (node.Storage.Provider != manifest.Storage)
            throw CreateRefusal(
                $"The backup's database provider is {EnumNames.Of(manifest.Storage)}.", $"{nodeFile}: node.storage",
                "Use the same provider. A restore does not convert a database.");
        if (File.Exists(backup.Ledger) != (node.Hospital?.Privacy is not null))
            throw CreateRefusal(
                "Either the backup or the node file has a privacy ledger, but not both.",
                $"{nodeFile}: node.hospital.privacy",
                "Move the node file aside, and the restore will write the one from the backup.");
        if (KeepsDatabase && node.Storage.Postgresql is null)
            throw CreateRefusal("The node has no database on a server.", "--keep-database", "Remove the option.");
        return node;
    }

    // It reads single keys, because the files that the node file names may still be missing.
    private void RequireSameMember(BackupManifest manifest)
    {
        var settings = NodeFile.ListSettings(nodeFile).ToDictionary();
        var folder = settings.GetValueOrDefault("node.identity", IdentityFolder.DefaultName);
        var identity = new IdentityFolder(NodeBackup.Locate(nodeFile, folder));
        var hasOtherOwner = File.Exists(identity.KeyFile) && identity.ReadOwner() != manifest.Owner;
        if (hasOtherOwner || settings.GetValueOrDefault("node.role") != EnumNames.Of(manifest.Owner.Role))
            throw CreateRefusal(
                $"The backup belongs to '{manifest.Owner.Name}', but this node is a different member.", nodeFile,
                "Specify the correct backup, or point --config to a path in an empty folder.");
    }

    private void RestoreSetting(string copy, string path)
    {
        if (!File.Exists(path))
        {
            BackupFolder.Copy(copy, path);
            _newSettings.Add(path);
        }
        else if (!HasSameBytes(copy, path))
        {
            _notes.Add($"{path} differs from the backup, and was kept.");
        }
    }

    private bool HasNewerLedger(NodeOptions node, BackupFolder backup)
    {
        var path = node.Hospital?.Privacy?.Ledger;
        if (path is null || ReadLedger(path) is not { } currentLedger)
            return false;
        if (LedgerContainsHead(path, ReadLedger(backup.Ledger)!.Head))
        {
            _notes.Add($"{path} has all records of the backup's ledger, and was kept.");
            return true;
        }
        if (LedgerContainsHead(backup.Ledger, currentLedger.Head) || currentLedger.Spent == default)
            return false;
        throw CreateRefusal(
            $"This ledger has spent {currentLedger.Spent}, and its records differ from those in the backup.", path,
            "Move it to an archive, and repeat the command. If it belongs to the same patients, add this amount to the "
                + "reconciliation with --epsilon and --delta.");
    }

    private List<string> ListConflictingPaths(NodeOptions node, BackupFolder backup, bool keepsLedger)
    {
        if (node.Storage.Postgresql is { } server && !KeepsDatabase && !PostgresDatabase.IsEmpty(server))
            throw CreateRefusal($"The database '{server.Database}' has tables.", server.Place,
                "If it survived, add --keep-database. Otherwise, stop all of its nodes and give them an empty "
                    + "database.");
        var paths = StateEntries.Select(name => Path.Combine(node.Data, name)).ToList();
        if (node.Hospital?.Privacy is { Ledger: var ledger })
        {
            var key = HoldoutKeyFile.BesideLedger(ledger);
            if (!keepsLedger)
                paths.Add(ledger);
            if (!HasSameBytes(HoldoutKeyFile.BesideLedger(backup.Ledger), key))
                paths.Add(key);
        }
        paths.RemoveAll(path => !Path.Exists(path));
        if (paths.Count > 0 && !MayReplaceState && !new UnfinishedRestore(node.Data).IsMarked)
            throw CreateRefusal("The node already has state, which may be newer than the backup.", paths[0],
                "To revert to the backup, add --replace. The current state is then moved aside, not deleted.");
        return paths;
    }

    // Records the restore in the backup's logs before they are installed, so that no crash can leave an old study log
    // that looks current.
    private void MarkGap(BackupFolder backup, BackupManifest manifest, long? ledgerRecord)
    {
        var results = new ResultStore(backup.Data);
        new StudyLogFile(backup.Data).Write(studyLog =>
        {
            var jobs = studyLog.Studies.SelectMany(study => study.Jobs).Select(job => job.Name);
            var finished = jobs.Where(results.Holds);
            return new StudyEvent.Restored(clock.GetUtcNow(), manifest.TakenAt, ledgerRecord, [.. finished])
            {
                Generation = studyLog.ChooseGeneration(clock.GetUtcNow()),
                Account = SystemAccount.Describe(),
            };
        });
        new ReleaseFile(backup.Data, clock).Append(ReleaseEntry.DescribeGap(manifest.TakenAt, person));
    }

    private void Install(NodeOptions node, BackupFolder backup, List<string> conflictingPaths)
    {
        if (node.Storage.Postgresql is { } server && !KeepsDatabase)
            DatabaseCopy.Load(backup.Database, server);
        MoveAside(node, conflictingPaths);
        foreach (var name in StateEntries)
            BackupFolder.Copy(Path.Combine(backup.Data, name), Path.Combine(node.Data, name));
        if (node.Storage.Postgresql is null)
            BackupFolder.Copy(backup.Database, Path.Combine(node.Data, DatabaseFileName));
        if (node.Hospital?.Privacy is { Ledger: var ledger })
        {
            CopyIfMissing(HoldoutKeyFile.BesideLedger(backup.Ledger), HoldoutKeyFile.BesideLedger(ledger));
            CopyIfMissing(backup.Ledger, ledger);
        }
        var identity = new IdentityFolder(node.Identity);
        if (File.Exists(identity.KeyFile))
            return;
        PrivateFile.EnsureFolder(identity.Location);
        foreach (var file in identity.Files)
            CopyIfMissing(Path.Combine(backup.Identity, Path.GetFileName(file)), file);
    }

    private void MoveAside(NodeOptions node, List<string> paths)
    {
        if (paths.Count == 0)
            return;
        var folder = Path.Combine(node.Data, _replacedFolderName);
        PrivateFile.EnsureFolder(folder);
        foreach (var path in paths)
        {
            var target = Path.Combine(folder, Path.GetFileName(path));
            if (Directory.Exists(path))
                Directory.Move(path, target);
            else
                File.Move(path, target);
        }
        _notes.Add($"The previous state is in {folder}. It may have records that the backup lacks.");
    }

    private static void CopyIfMissing(string copy, string path)
    {
        if (!File.Exists(path))
            BackupFolder.Copy(copy, path);
    }

    // Up to the first damaged record. A reconciliation mends the rest.
    private static PrivacyLedger? ReadLedger(string path) => LedgerContents.Of(path).Ledger;

    private static bool LedgerContainsHead(string ledger, LedgerHead head)
    {
        using var file = File.OpenRead(ledger);
        return LedgerContents.Of(file, until: head.Sequence).Ledger?.Head == head;
    }

    private static bool HasSameBytes(string copy, string path) =>
        File.Exists(path) && File.ReadAllBytes(copy).AsSpan().SequenceEqual(File.ReadAllBytes(path));

    private static FaultException CreateRefusal(string what, string where, string fix) =>
        new(new Fault(NodeFaults.RestoreRefused, $"{what} Nothing was replaced.", where, fix));
}
