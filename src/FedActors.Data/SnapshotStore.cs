//  The snapshots of a hospital's jobs
//      SHA256.rows holds a snapshot. PLANHASH.job names the snapshot of one job. Jobs on equal rows share one file.
//  Deletion: rows that no job has had open for 30 days are deleted when another job begins. The small file of each job
//            stays. So a job whose rows are gone is refused, and never continues with other patients.

using System.Security.Cryptography;
using FedActors.Core.Faults;
using FedActors.Core.Identity;

namespace FedActors.Data;

/// <summary>Keeps the rows that each job has begun with. Different jobs may call at the same time.</summary>
/// <param name="folder">Only the node's user can read it.</param>
/// <param name="flushName">Makes the name of a new file survive a power cut.</param>
internal sealed class SnapshotStore(string folder, Action<string> flushName)
{
    private static readonly TimeSpan KeptFor = TimeSpan.FromDays(30);
    private static readonly TimeSpan PartKeptFor = TimeSpan.FromDays(1);

    private readonly Lock _gate = new();                                        // never held while rows are copied
    private readonly Dictionary<Digest, Digest> _open = [];                     // the rows of each open job

    /// <summary>The snapshot of a job; null if the job is new. It stays until <see cref="Release"/>.</summary>
    /// <exception cref="FaultException">FA-2074: the job had a snapshot, which is gone or damaged.</exception>
    public Snapshot? Find(Digest job)
    {
        if (!File.Exists(NameJob(job)))
            return null;
        try
        {
            var hash = new Digest(File.ReadAllBytes(NameJob(job)));
            lock (_gate)
                _open[job] = hash;
            if (Hash(NameRows(hash)) != hash)
                throw new InvalidDataException("The snapshot has changed.");
            File.SetLastWriteTimeUtc(NameRows(hash), DateTime.UtcNow);
            using var reader = new BinaryReader(File.OpenRead(NameRows(hash)));
            return Snapshot.Read(reader);
        }
        catch (Exception e) when (e is FileNotFoundException or InvalidDataException or ArgumentException)
        {
            throw new FaultException(new Fault(FaultNumber.SnapshotLost,
                "The rows that this job began with are deleted or damaged at this hospital.", "job.name",
                "Submit the job under a new name. It then begins again, with today's patients."));
        }
    }

    /// <summary>Writes the snapshot to the disk. Call this before any answer of the job leaves.</summary>
    public void Keep(Digest job, Snapshot snapshot)
    {
        if (OperatingSystem.IsWindows())
            Directory.CreateDirectory(folder);
        else
            Directory.CreateDirectory(folder, PrivateMode | UnixFileMode.UserExecute);
        DeleteExpired();
        var rows = WritePart(job, snapshot.Write);
        var hash = Hash(rows);
        lock (_gate)
            _open[job] = hash;
        Publish(rows, hash);
        File.Move(WritePart(job, writer => writer.Write(hash.ToBytes())), NameJob(job));
        flushName(NameJob(job));
        flushName(folder);
    }

    /// <summary>The job is no longer open. Its rows stay for 30 more days.</summary>
    public void Release(Digest job)
    {
        lock (_gate)
        {
            if (_open.Remove(job, out var hash))
                Renew(hash);
        }
    }

    private static UnixFileMode PrivateMode => UnixFileMode.UserRead | UnixFileMode.UserWrite;

    private static bool IsExpired(string file) => DateTime.UtcNow - File.GetLastWriteTimeUtc(file) > KeptFor;

    private void DeleteExpired()
    {
        lock (_gate)
        {
            var open = _open.Values.Select(NameRows).ToHashSet();
            var closed = Directory.GetFiles(folder, "*.rows").Where(file => !open.Contains(file));
            foreach (var old in closed.Where(IsExpired))
                File.Delete(old);
            // A node that crashed has left these files.
            var parts = new DirectoryInfo(folder).GetFiles("*.part").Where(part => part.Exists);
            foreach (var old in parts.Where(part => DateTime.UtcNow - part.LastWriteTimeUtc > PartKeptFor))
                old.Delete();
        }
    }

    // Another job may be reading the same rows. Windows cannot replace an open file.
    private void Publish(string part, Digest hash)
    {
        if (File.Exists(NameRows(hash)) && Hash(NameRows(hash)) == hash)
        {
            File.Delete(part);
            Renew(hash);
        }
        else
            File.Move(part, NameRows(hash), overwrite: true);
    }

    private void Renew(Digest hash)
    {
        try
        {
            File.SetLastWriteTimeUtc(NameRows(hash), DateTime.UtcNow);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The hospital has deleted the rows. Find refuses the job.
        }
    }

    private string WritePart(Digest job, Action<BinaryWriter> write)
    {
        using var file = File.Create(Path.Combine(folder, $"{job}.part"));
        if (!OperatingSystem.IsWindows())
            File.SetUnixFileMode(file.SafeFileHandle, PrivateMode);
        using var writer = new BinaryWriter(file);
        write(writer);
        file.Flush(flushToDisk: true);
        return file.Name;
    }

    private static Digest Hash(string path)
    {
        using var file = new BufferedStream(File.OpenRead(path), 1 << 16);
        return new Digest(SHA256.HashData(file));
    }

    private string NameJob(Digest job) => Path.Combine(folder, $"{job}.job");

    private string NameRows(Digest hash) => Path.Combine(folder, $"{hash}.rows");
}
