using FedActors.Protocol.Studies;

namespace FedActors.Core.Results;

/// <summary>
/// An analysis that can warm-start from an earlier job's result. Each hospital takes that result from its own files, so
/// the hub never sees it.
/// </summary>
public interface IWarmStart
{
    /// <summary>What the job takes from this result beside its weights: <see cref="JobStart.Inherited"/>. Null if the
    /// result does not fit the job.</summary>
    string? Inherit(JobResult earlier);
}
