using FedActors.Hospital.Records;
using FedActors.Infrastructure.Storage;
using FedActors.Node.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;

namespace FedActors.Node.Backups;

/// <summary>Checks that a node of this version could start from an unpacked backup.</summary>
internal static class BackupCheck
{
    /// <param name="file">The backup's name, for a fault.</param>
    /// <exception cref="FaultException">FA-8401: this version cannot open the backup.</exception>
    /// <exception cref="IOException">PostgreSQL's program is missing, or cannot read the database.</exception>
    public static void RequireReadable(BackupFolder backup, BackupManifest manifest, string file, TimeProvider clock)
    {
        if (FindObstacle(backup, manifest, clock) is not { } obstacle)
            return;
        throw new FaultException(new Fault(NodeFaults.BackupUnreadable,
            $"FedActors {SoftwareVersion.Text} cannot open this backup of version {manifest.Version}. {obstacle} "
                + "Nothing was changed.",
            file, $"Restore it with FedActors {manifest.Version}."));
    }

    private static string? FindObstacle(BackupFolder backup, BackupManifest manifest, TimeProvider clock)
    {
        // A later release adds events without changing the journal's format.
        if (ParseRelease(manifest.Version) > ParseRelease(SoftwareVersion.Text))
            return "A later release may have stored records that this one does not know.";
        var format = DatabaseCopy.ReadFormat(backup.Database, manifest.Storage);
        if (!JournalFormat.IsCompatible(format))
            return $"Its journal has format {format}.";
        if (File.Exists(backup.Ledger) && LedgerContents.Of(backup.Ledger).Damage is not null)
            return "Its privacy ledger is unreadable.";
        try
        {
            new StudyLogFile(backup.Data).ReadOrThrow();
            new ReleaseFile(backup.Data, clock).Verify(_ => { });
            return null;
        }
        catch (FaultException e)
        {
            return e.Faults[0].What;
        }
    }

    // Patch releases and previews store what their release stores.
    private static Version? ParseRelease(string version) =>
        Version.TryParse(string.Join('.', version.Split('.').Take(2)), out var release) ? release : null;
}
