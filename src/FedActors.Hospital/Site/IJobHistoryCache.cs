using FedActors.Core.Steps;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hospital.Site;

/// <summary>Stores a job's history, and lets hospitals in the same process share it. Thread-safe.</summary>
public interface IJobHistoryCache
{
    /// <summary>The longest history that a hospital has; null before the first has begun.</summary>
    JobHistory? Newest { get; }

    /// <summary>Keeps the first history, unless another hospital was faster. Returns the newest one.</summary>
    JobHistory Begin(Func<JobHistory> begin);

    /// <summary>Opens and folds a sum, unless another hospital has done so. Null if the sum is rejected.</summary>
    /// <param name="open">Gives the decrypted words; null if the sum is not authentic.</param>
    JobHistory? Update(JobHistory before, SealedSum sum, Func<ReadOnlyMemory<byte>?> open);
}
