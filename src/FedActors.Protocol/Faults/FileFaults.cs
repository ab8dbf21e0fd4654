namespace FedActors.Protocol.Faults;

/// <summary>Faults of folders, journals and stored models.</summary>
public static class FileFaults
{
    /// <summary>A result file or folder cannot be created or written. The disk is full, permission is missing, or a
    /// file exists where a folder is needed. Rounds that were committed before are still readable.</summary>
    /// <remedy>Free disk space or fix the permissions, and run the same command again. It continues after the last
    /// committed round. Or choose another folder with <c>--out</c>.</remedy>
    public static readonly FaultNumber OutputUnwritable = new(3001, ExitCode.Failed);

    /// <summary>The journal (<c>state.db</c>) could not be read or written. All committed rounds are kept, and nothing
    /// unsaved was acknowledged. If the journal contains a changed event, the log names the journal and the event's
    /// sequence number, and nothing is written after that event.</summary>
    /// <remedy>Check that the folder is writable and has free space, and that no other program uses <c>state.db</c>.
    /// Then run the same command again. A hub tries again by itself. If an event was changed, restore the database from
    /// a backup.</remedy>
    public static readonly FaultNumber JournalFailed = new(3004, ExitCode.Failed);

    /// <summary>A stored model or partial sum is missing, or its SHA-256 differs from the one in the journal.</summary>
    /// <remedy>Restore <c>state.db</c> from a backup, or start over with <c>--fresh</c>. Check the disk.</remedy>
    public static readonly FaultNumber BlobDamaged = new(3005, ExitCode.VerificationFailed);
}
