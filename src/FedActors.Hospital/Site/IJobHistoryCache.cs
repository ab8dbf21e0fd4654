using FedActors.Core.Steps;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hospital.Site;

/// <summary>Lets the hospitals of one process share a job's history. It also stores that history. Thread-safe.
/// </summary>
public interface IJobHistoryCache
{
    /// <summary>The longest history that a hospital has; null before the first has begun.</summary>
    JobHistory? Newest { get; }

    /// <summary>Keeps the first history, unless another hospital was faster. Returns the newest one.</summary>
    JobHistory Begin(Func<JobHistory> begin);

    /// <summary>Folds a sum, unless another hospital has folded it.</summary>
    JobHistory? Update(JobHistory before, SealedSum sum, Func<JobHistory?> update);
}
