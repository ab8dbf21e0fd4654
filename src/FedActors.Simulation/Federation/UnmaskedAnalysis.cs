using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Messages;

namespace FedActors.Simulation.Federation;

/// <summary>An analysis whose vectors <see cref="UnmaskedSums"/> adds. Its result says so.</summary>
internal sealed class UnmaskedAnalysis(IAnalysis inner) : ForwardingAnalysis(inner)
{
    private const string BytesKey = "unmaskedBytes";

    /// <summary>The record with the bytes of its vectors. The hub counts only those that it receives.</summary>
    public static RoundRecord AddBytes(RoundRecord record) =>
        record.FindFigure(BytesKey) is { } bytes ? record with { BytesUp = (long)bytes.Value } : record;

    public override State Fold(State state, OpenSum sum)
    {
        var next = base.Fold(state, sum);
        var bytes = (double)sum.Code.Bytes * sum.Decoded.Parties;
        return next with { Figures = next.Figures.Add(new RoundFigure(BytesKey, "Bytes", bytes, Details: "{}")) };
    }

    public override JobResult Review(State state, JobResult result, IReadOnlyList<RoundRecord> rounds)
    {
        var reviewed = base.Review(state, result, rounds);
        if (reviewed.SecureAggregation is not { } security)
            return reviewed;
        return reviewed with { SecureAggregation = security with { Enabled = false } };
    }
}
