using FedActors.Hospital.Records;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Storage;
using FedActors.Node.Configuration;
using FedActors.Node.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using Microsoft.Data.Sqlite;

namespace FedActors.Node.Backups;

/// <summary>
/// Takes a backup of a hub or a hospital. The node may be running. A backup holds only what is listed here. So it holds
/// no snapshot, no job key, no marks of patients, no list of opt-outs, and no folder of a training program.
/// </summary>
public static class NodeBackup
{
    /// <summary>The parts of a hospital's data folder that need no lock: each file is replaced as a whole.</summary>
    private static readonly string[] PlainParts = ["results", "holdout-key", "patients.json"];

    // Beside the keys that end with "-file".
    private static readonly string[] KeysOfFiles = ["policy", "dictionary", "root-certificate", "certificate", "key"];

    /// <param name="overwrite">Whether to replace an existing file, once the new backup is complete.</param>
    /// <exception cref="FaultException">FA-8400: no backup was written. Other faults: a part of the node is damaged.
    /// </exception>
    public static BackupManifest Write(
        NodeOptions node, string file, string passphrase, TimeProvider clock, bool overwrite = false)
    {
        if (!overwrite && File.Exists(file))
            throw Fail("The file exists, and may be the only backup", file, "Specify a new name with --out.");
        new UnfinishedRestore(node.Data).ThrowIfMarked();
        var manifest = new BackupManifest(new IdentityFolder(node.Identity).ReadOwner(), clock.GetUtcNow(),
            SoftwareVersion.Text, node.Storage.Provider, [.. ListNamedFiles(node)]);
        try
        {
            PrivateFile.EnsureFolder(node.Data);
            using var folder = new BackupFolder(node.Data);
            BackupFolder.Copy(node.File, folder.NodeFile);
            foreach (var (index, path) in manifest.Settings.Index())
                BackupFolder.Copy(Locate(node.File, path), folder.LocateSetting(index));
            CopyIdentity(node, folder);
            // The journal comes first. The ledger and the record then have everything that the journal has.
            DatabaseCopy.Write(node, folder.Database);
            if (node.Hospital is not null)
                CopyHospital(node, folder, clock);
            folder.Seal(manifest, file, passphrase, overwrite);
            return manifest;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or SqliteException)
        {
            throw Fail(e.Message.TrimEnd('.'), file, "Run the command as the user that runs the node. Check that this "
                + "user can write the file, and that both the target disk and the node's disk have free space.");
        }
    }

    /// <summary>The place of a file that a node file names.</summary>
    internal static string Locate(string nodeFile, string path) =>
        Path.Combine(Path.GetDirectoryName(Path.GetFullPath(nodeFile))!, path);

    private static IEnumerable<string> ListNamedFiles(NodeOptions node) => NodeFile.ListSettings(node.File)
        .Where(setting => NamesFile(setting.Key) && File.Exists(Locate(node.File, setting.Value)))
        .Select(setting => setting.Value).Distinct();

    private static bool NamesFile(string key) =>
        key.EndsWith("-file", StringComparison.Ordinal) || KeysOfFiles.Contains(key.Split('.')[^1]);

    // The identity's folder may hold other things too.
    private static void CopyIdentity(NodeOptions node, BackupFolder folder)
    {
        foreach (var file in new IdentityFolder(node.Identity).Files)
            BackupFolder.Copy(file, Path.Combine(folder.Identity, Path.GetFileName(file)));
    }

    private static void CopyHospital(NodeOptions node, BackupFolder folder, TimeProvider clock)
    {
        foreach (var part in PlainParts)
            BackupFolder.Copy(Path.Combine(node.Data, part), Path.Combine(folder.Data, part));
        CopyJobs(node, folder);
        new StudyLogFile(node.Data).CopyTo(new StudyLogFile(folder.Data));
        new ReleaseFile(node.Data, clock).CopyTo(new ReleaseFile(folder.Data, clock));
        if (node.Hospital!.Privacy?.Ledger is not { } ledger)
            return;
        HoldoutKeyFile.Write(
            HoldoutKeyFile.BesideLedger(folder.Ledger), HoldoutKeyFile.Read(HoldoutKeyFile.BesideLedger(ledger)));
        // The node may be writing a record, which then looks damaged for a moment.
        if (CopyLedger(ledger, folder.Ledger) is not null && CopyLedger(ledger, folder.Ledger) is { } damage)
            throw new FaultException(damage);
    }

    private static void CopyJobs(NodeOptions node, BackupFolder folder)
    {
        var jobs = new JobFolder(Path.Combine(node.Data, JobFolder.Name));
        var copy = new JobFolder(Path.Combine(folder.Data, JobFolder.Name));
        foreach (var job in jobs.ListJobs())
        {
            foreach (var file in JobFolder.BackedUp)
                BackupFolder.Copy(jobs.NameFile(job, file), copy.NameFile(job, file));
        }
    }

    private static Fault? CopyLedger(string ledger, string copy)
    {
        File.Delete(copy);
        BackupFolder.Copy(ledger, copy);
        return LedgerContents.Of(copy).Damage?.ToFault(ledger);
    }

    private static FaultException Fail(string why, string file, string fix) =>
        new(new Fault(NodeFaults.BackupFailed, $"No backup was written: {why}.", file, fix));
}
