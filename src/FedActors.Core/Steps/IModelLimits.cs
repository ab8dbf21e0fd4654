using System.Collections.Immutable;
using FedActors.Core.Results;

namespace FedActors.Core.Steps;

/// <summary>A hospital's limits on model training, which the policy can apply without knowing any algorithm.</summary>
public interface IModelLimits
{
    /// <summary>Returns one verdict for each limit that applies to the model.</summary>
    /// <param name="model">Null for a job or step that trains nothing.</param>
    ImmutableArray<RuleVerdict> Check(IJobModel? model);
}
