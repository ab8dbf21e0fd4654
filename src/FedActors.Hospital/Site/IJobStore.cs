using System.Collections.Concurrent;
using System.Collections.Immutable;
using FedActors.Hospital.SecureAggregation;
using FedActors.Protocol.Faults;

namespace FedActors.Hospital.Site;

/// <summary>The kinds of file that a hospital keeps on disk for a job.</summary>
public enum JobFileKind
{
    /// <summary>The job keys of all key generations. Deleted when the job closes. No backup holds them.</summary>
    Keys = 1,

    /// <summary>A recent state, so that the hub can delete large sums. Deleted when the job closes.</summary>
    State = 2,

    /// <summary>The result that the hospital has signed, with its key. Kept until the study ends.</summary>
    Result = 3,

    /// <summary>The weights of that result.</summary>
    Model = 4,

    /// <summary>A marker that exists while a job with differential privacy reads patients. It shows a crash.</summary>
    Reading = 5,

    /// <summary>Without noise: the vector of the newest round, so that no repeat gets another one. Deleted with the
    /// keys.</summary>
    Vector = 6,

    /// <summary>The <see cref="ClosedSubmissions"/>. Kept until the study ends.</summary>
    Closed = 7,

    /// <summary>What an algorithm keeps at this hospital between rounds. Deleted with the keys.</summary>
    Local = 8,
}

/// <summary>
/// Stores a hospital's job files, each of which is a list of byte strings. Thread-safe. Any call may block on the disk,
/// and throws <see cref="FaultException"/> if the disk is unusable.
/// </summary>
public interface IJobStore
{
    /// <summary>A hospital stores its state after so many bytes of large sums. The hub may then delete them.</summary>
    const long BytesBetweenStates = 16 << 20;

    /// <summary>The jobs that have a file.</summary>
    ImmutableArray<string> ListJobs();

    /// <summary>Null if the file is missing. A damaged file is a fault.</summary>
    /// <param name="job">The full name of an approved job, so it is a plain name.</param>
    IReadOnlyList<byte[]>? Read(string job, JobFileKind file);

    /// <summary>Replaces the file, all or nothing. Returns when it is durable.</summary>
    void Write(string job, JobFileKind file, ImmutableArray<ReadOnlyMemory<byte>> parts);

    void Delete(string job, JobFileKind file);
}

/// <summary>An in-memory job store whose files do not outlive the process.</summary>
public sealed class MemoryJobStore : IJobStore
{
    private readonly ConcurrentDictionary<(string Job, JobFileKind File), byte[][]> _files = new();

    public ImmutableArray<string> ListJobs() =>
        [.. _files.Keys.Select(key => key.Job).Distinct().Order(StringComparer.Ordinal)];

    public IReadOnlyList<byte[]>? Read(string job, JobFileKind file) =>
        _files.GetValueOrDefault((job, file))?.Select(part => part.ToArray()).ToList();

    public void Write(string job, JobFileKind file, ImmutableArray<ReadOnlyMemory<byte>> parts) =>
        _files[(job, file)] = [.. parts.Select(part => part.ToArray())];

    public void Delete(string job, JobFileKind file) => _files.TryRemove((job, file), out _);
}
