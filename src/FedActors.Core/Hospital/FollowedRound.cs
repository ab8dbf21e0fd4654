using System.Collections.Immutable;
using FedActors.Core.Aggregation;
using FedActors.Core.Evaluation;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Rounds;
using FedActors.Core.Studies;

namespace FedActors.Core.Hospital;

/// <summary>A round whose open sum a hospital has folded itself.</summary>
/// <param name="Before">The hash of the state that the round started from.</param>
/// <param name="Record">The hospital's own record of the round, without what no result shows.</param>
public sealed record FollowedRound(Digest Before, RoundRecord Record, State Next)
{
    /// <param name="included">The hospitals in the sum.</param>
    public static FollowedRound Describe(
        RoundId id, RoundTask round, ImmutableArray<HospitalId> included, DecodedSum sum, State next)
    {
        var plan = round.Step.Plan;
        var dropped = round.Cohort.Except(included).Select(Dropout.WithoutReason);
        var metrics = plan.IsSum ? null : FederatedEvaluation.Of(plan, sum.Counts.AsSpan(), round.Code);
        var record = new RoundRecord(
            id, included, [.. dropped], next.Weights.Hash, next.Loss, Metrics: null, sum.TotalWeight, BytesUp: 0,
            BytesDown: 0, TimeSpan.Zero, Sum: default, metrics);
        return new FollowedRound(round.State.Hash, record.WithFigures(round, sum, next), next);
    }
}
