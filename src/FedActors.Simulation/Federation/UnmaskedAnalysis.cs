using FedActors.Core.Results;
using FedActors.Core.Steps;

namespace FedActors.Simulation.Federation;

/// <summary>An analysis whose vectors have <see cref="NoProtection"/>. Its result says so.</summary>
internal sealed class UnmaskedAnalysis(IAnalysis inner) : ForwardingAnalysis(inner)
{
    public override JobResult Review(AnalysisState state, JobResult result, IReadOnlyList<RoundRecord> rounds)
    {
        var reviewed = base.Review(state, result, rounds);
        if (reviewed.SecureAggregation is not { } security)
            return reviewed;
        return reviewed with { SecureAggregation = security with { Enabled = false } };
    }
}
