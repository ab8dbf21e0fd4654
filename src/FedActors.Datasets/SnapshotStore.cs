using System.Security.Cryptography;
using System.Text.Json;
using FedActors.Core.Results;
using FedActors.Datasets.Faults;
using FedActors.Files;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;

namespace FedActors.Datasets;

/// <summary>
/// The snapshots of a hospital's studies. <c>HASH.rows</c> holds a snapshot until its study ends. <c>HASH.marks</c>
/// holds its <see cref="PatientFingerprints"/> for good. Only the node's user can read them. Thread-safe.
/// </summary>
public sealed class SnapshotStore(SnapshotFolder folder)
{
    private const UnixFileMode PrivateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    // An approval takes far less time than this.
    private static readonly TimeSpan LeftoverAge = TimeSpan.FromDays(1);

    /// <summary>What the checks have found in the snapshots.</summary>
    public FindingStore Findings { get; } = new(folder);

    /// <exception cref="FaultException">FA-2074: the snapshot is gone or damaged.
    /// The hub may read this fault.</exception>
    public Snapshot Open(Digest hash)
    {
        try
        {
            if (HashFile(GetPath(hash, "rows")) != hash)
                throw new InvalidDataException("The snapshot has changed.");
            using var reader = new BinaryReader(File.OpenRead(GetPath(hash, "rows")));
            return Snapshot.Read(reader);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            throw new FaultException(new Fault(DataFaults.SnapshotLost,
                "This hospital cannot read the study's snapshot.", "",
                "Its data officer can restore the file, or take a new snapshot with 'fedactors study renew'."));
        }
    }

    /// <summary>The query of a snapshot without patient IDs. Null for any other snapshot, and for one that
    /// <see cref="Open"/> would refuse as unreadable.</summary>
    public string? FindQueryWithoutIds(Digest hash)
    {
        try
        {
            using var reader = new BinaryReader(File.OpenRead(GetPath(hash, "rows")));
            return Snapshot.ReadQueryWithoutIds(reader);
        }
        catch (Exception e) when (
            e is IOException or UnauthorizedAccessException or InvalidDataException or JsonException or FormatException)
        {
            return null;
        }
    }

    public bool Contains(Digest hash) => File.Exists(GetPath(hash, "rows"));

    /// <summary>The name that a snapshot would get.</summary>
    public static Digest ComputeHash(Snapshot snapshot)
    {
        using var sha256 = SHA256.Create();
        using (var writer = new BinaryWriter(new CryptoStream(Stream.Null, sha256, CryptoStreamMode.Write)))
            snapshot.Write(writer);
        return new Digest(sha256.Hash);
    }

    /// <summary>Returns the snapshot's patient fingerprints, or null if their file is missing.</summary>
    /// <exception cref="FaultException">FA-3020: the file cannot be read.</exception>
    public PatientFingerprints? FindFingerprints(Digest hash) => StoredRecord.Read(
        GetPath(hash, "marks"), ReadFingerprints, "New snapshots can then no longer be compared with this one.");

    /// <summary>Saves the evaluation of a job's final model on this hospital's patients.</summary>
    /// <exception cref="IOException">The folder cannot be written.</exception>
    /// <exception cref="FaultException">FA-3020: an earlier evaluation cannot be read, so it stays.</exception>
    public void SaveEvaluation<T>(string job, T evaluation) where T : class
    {
        _ = FindEvaluation<T>(job);
        WriteJson(GetEvaluationPath(job), evaluation);
    }

    /// <summary>Null if the job has tested no model here.</summary>
    /// <exception cref="FaultException">FA-3020: the file cannot be read.</exception>
    public T? FindEvaluation<T>(string job) where T : class =>
        ReadJson<T>(GetEvaluationPath(job), _ => true, "The console then shows this job without your own figures.");

    /// <summary>Writes a new snapshot. No job can open it before <see cref="Draft.Publish"/>.</summary>
    /// <exception cref="IOException">The folder cannot be written.</exception>
    public Draft Write(Snapshot snapshot)
    {
        if (OperatingSystem.IsWindows())
            Directory.CreateDirectory(folder.Path);
        else
            Directory.CreateDirectory(folder.Path, PrivateMode);
        var draft = new Draft(this, Path.Combine(folder.Path, $"{Guid.NewGuid():N}.part"));
        try
        {
            WriteFile(draft.Part, snapshot.Write);
            draft.Hash = HashFile(draft.Part);
            WriteFile(GetPath(draft.Hash, "marks"), snapshot.Fingerprints!.Write);
            return draft;
        }
        catch
        {
            draft.Dispose();
            throw;
        }
    }

    /// <exception cref="IOException">The file cannot be deleted.</exception>
    public void Delete(Digest hash)
    {
        if (Contains(hash))
            File.Delete(GetPath(hash, "rows"));
        Findings.Delete(hash);
    }

    /// <summary>Deletes the rows of approvals that were interrupted.</summary>
    /// <param name="referencedHashes">The snapshots that a study has.</param>
    /// <param name="confirmedTime">A time that is known to have passed, even if the local clock is wrong.</param>
    /// <returns>The deleted files.</returns>
    public IReadOnlyList<string> DeleteLeftovers(IEnumerable<Digest> referencedHashes, DateTimeOffset confirmedTime)
    {
        if (!Directory.Exists(folder.Path))
            return [];
        var unreferenced = Directory.GetFiles(folder.Path, "*.rows")
            .Except(referencedHashes.Select(hash => GetPath(hash, "rows")));
        var leftovers = unreferenced.Concat(Directory.GetFiles(folder.Path, "*.part"))
            .Where(file => confirmedTime.UtcDateTime - File.GetLastWriteTimeUtc(file) > LeftoverAge).ToList();
        leftovers.ForEach(File.Delete);
        return leftovers;
    }

    private static void WriteFile(string path, Action<BinaryWriter> write)
    {
        AtomicFile.Write(path, WriteBuffered, isFlushed: true);

        void WriteBuffered(Stream file)
        {
            var writer = new BinaryWriter(new BufferedStream(file));
            write(writer);
            writer.Flush();
        }
    }

    private static Digest HashFile(string path)
    {
        using var file = new BufferedStream(File.OpenRead(path), 1 << 16);
        return new Digest(SHA256.HashData(file));
    }

    private string GetPath(Digest hash, string extension) => Path.Combine(folder.Path, $"{hash}.{extension}");

    private string GetEvaluationPath(string job) => Path.Combine(folder.Path, $"{job}.test.json");

    // A reader in another process never sees half a file.
    internal static void WriteJson<T>(string path, T content) =>
        WriteFile(path, writer => writer.Write(JsonSerializer.SerializeToUtf8Bytes(content, ResultJson.Compact)));

    internal static T? ReadJson<T>(string path, Func<T, bool> isComplete, string ifMoved) where T : class
    {
        return StoredRecord.Read(path, Read, ifMoved);

        T? Read(string file)
        {
            var record = JsonSerializer.Deserialize<T>(File.ReadAllBytes(file), ResultJson.Compact);
            return record is not null && isComplete(record) ? record : null;
        }
    }

    private static PatientFingerprints? ReadFingerprints(string file)
    {
        using var reader = new BinaryReader(File.OpenRead(file));
        try
        {
            return PatientFingerprints.Read(reader);
        }
        catch (ArgumentException)
        {
            return null;
        }
    }

    private void Publish(Draft draft)
    {
        File.Move(draft.Part, GetPath(draft.Hash, "rows"), overwrite: true);
        FolderFlush.FlushParent(draft.Part);
        FolderFlush.FlushParent(folder.Path);
    }

    /// <summary>A snapshot in a temporary file. Disposing it deletes the file, unless it has been published.</summary>
    public sealed class Draft(SnapshotStore store, string part) : IDisposable
    {
        public Digest Hash { get; internal set; }

        internal string Part => part;

        /// <exception cref="IOException">The folder cannot be written.</exception>
        public void Publish() => store.Publish(this);

        public void Dispose() => File.Delete(part);
    }
}
