using System.Buffers.Binary;
using System.Collections.Immutable;
using FedActors.Files;
using FedActors.Hospital.Faults;
using FedActors.Hospital.Site;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;

namespace FedActors.Hospital.Records;

/// <summary>
/// Stores a hospital's job files: <c>jobs/STUDY.JOB.keys</c>, and one for each other <see cref="JobFileKind"/>. Each
/// file is a list of parts with four-byte length prefixes, and is readable only by the node's user.
/// </summary>
/// <param name="folder">Created with the first file.</param>
/// <param name="isFlushed">Whether each write waits for the disk. A node must wait. A simulation need not.</param>
public sealed class JobFolder(string folder, bool isFlushed = true) : IJobStore
{
    /// <summary>The name of the folder within a node's data folder.</summary>
    public const string Name = "jobs";

    // One call at a time uses a file. So a job that writes a large model delays no other job.
    private readonly HashSet<string> _inUse = [];

    /// <summary>The files that a backup holds. Keys would open recorded sums, and a state is useless without them.
    /// </summary>
    public static ImmutableArray<JobFileKind> BackedUp { get; } = [JobFileKind.Model, JobFileKind.Result];

    public ImmutableArray<string> ListJobs() => Use(folder, ImmutableArray<string> () =>
    {
        if (!Directory.Exists(folder))
            return [];
        var names = Directory.GetFiles(folder).Where(path => !path.EndsWith(".tmp", StringComparison.Ordinal));
        return [.. names.Select(path =>
            Path.GetFileNameWithoutExtension(path)).Distinct().Order(StringComparer.Ordinal)];
    });

    public IReadOnlyList<byte[]>? Read(string job, JobFileKind file) => Use(NameFile(job, file), () =>
    {
        var path = NameFile(job, file);
        if (!File.Exists(path))
            return null;
        using var reader = new BinaryReader(File.OpenRead(path));
        return ReadParts(reader) ?? throw JobStoreReader.CreateUnreadableException(job, file);
    });

    public void Write(string job, JobFileKind file, ImmutableArray<ReadOnlyMemory<byte>> parts)
    {
        var path = NameFile(job, file);
        Use(path, () => Replace(path, parts));
    }

    public void Delete(string job, JobFileKind file) => Use(NameFile(job, file), () =>
    {
        if (!Directory.Exists(folder))
            return false;
        File.Delete($"{NameFile(job, file)}.tmp");
        File.Delete(NameFile(job, file));
        return true;
    });

    public string NameFile(string job, JobFileKind file) => Path.Combine(folder, $"{job}.{EnumText.Of(file)}");

    private static void WriteParts(Stream stream, ImmutableArray<ReadOnlyMemory<byte>> parts)
    {
        Span<byte> length = stackalloc byte[sizeof(int)];
        foreach (var part in parts)
        {
            BinaryPrimitives.WriteInt32LittleEndian(length, part.Length);
            stream.Write(length);
            stream.Write(part.Span);
        }
    }

    private static List<byte[]>? ReadParts(BinaryReader reader)
    {
        var stream = reader.BaseStream;
        var parts = new List<byte[]>();
        while (stream.Length - stream.Position >= sizeof(int))
        {
            var length = reader.ReadInt32();
            if (length < 0 || length > stream.Length - stream.Position)
                return null;
            parts.Add(reader.ReadBytes(length));
        }
        var isWhole = parts.Count > 0 && stream.Position == stream.Length;
        return isWhole ? parts : null;
    }

    private bool Replace(string path, ImmutableArray<ReadOnlyMemory<byte>> parts)
    {
        PrivateFile.EnsureFolder(folder);
        AtomicFile.Write(path, file => WriteParts(file, parts), isFlushed, temporary: $"{path}.tmp");
        if (isFlushed)
            FolderFlush.FlushParent(path);
        return true;
    }

    private T Use<T>(string path, Func<T> use)
    {
        lock (_inUse)
        {
            while (!_inUse.Add(path))
                Monitor.Wait(_inUse);
        }
        try
        {
            return use();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new FaultException(new Fault(HospitalFaults.JobFilesUnusable,
                $"A job's files cannot be used: {e.Message.TrimEnd('.')}.", folder,
                "Free up disk space, and check that this user can access the node's data folder."));
        }
        finally
        {
            lock (_inUse)
            {
                _inUse.Remove(path);
                Monitor.PulseAll(_inUse);
            }
        }
    }
}
