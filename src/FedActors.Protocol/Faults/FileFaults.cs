namespace FedActors.Protocol.Faults;

/// <summary>Errors in folders, journals and stored models.</summary>
public static class FileFaults
{
    /// <summary>A result file or folder cannot be created or written because the disk is full, permission is denied, or
    /// a file exists where a folder is needed. Previously committed rounds are still readable.</summary>
    /// <remedy>Free up disk space or fix the permissions, then run the same command again to resume after the last
    /// committed round. Alternatively, choose another folder with <c>--out</c>. If the message says that a file
    /// already exists, choose another name, or replace the file with <c>--force</c>.</remedy>
    public static readonly FaultNumber OutputUnwritable = new(3001, ExitCode.Failed);

    /// <summary>The journal (<c>state.db</c>) could not be read or written. All committed rounds are kept, and nothing
    /// was acknowledged without being saved. If an event in the journal has been modified, the log gives the journal
    /// and the event's sequence number, and nothing is written after that event.</summary>
    /// <remedy>Check that the folder is writable and has free space, and that no other program is using
    /// <c>state.db</c>. Then run the same command again; a hub retries automatically. If an event was modified, restore
    /// the database from a backup.</remedy>
    public static readonly FaultNumber JournalFailed = new(3004, ExitCode.Failed);

    /// <summary>A stored model or partial aggregate is missing, or its SHA-256 checksum does not match the
    /// journal.</summary>
    /// <remedy>Restore <c>state.db</c> from a backup, or start over with <c>--fresh</c>. Also check the disk for
    /// errors.</remedy>
    public static readonly FaultNumber BlobDamaged = new(3005, ExitCode.VerificationFailed);

    /// <summary>A file in a hospital's data folder exists but cannot be read, such as a job's state, a stored result,
    /// a finding or an officer's mark. The node neither ignores nor overwrites it, so whatever needs the record waits
    /// or fails.</summary>
    /// <remedy>Make sure that the node's user owns the file, and that the node has not been downgraded. If the file is
    /// damaged, replace it with an intact copy or move it out of its folder. The message says what moving it
    /// costs.</remedy>
    public static readonly FaultNumber RecordUnreadable = new(3020, ExitCode.Failed);
}
