using System.Collections.Immutable;
using FedActors.Core.Aggregation;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Studies;

namespace FedActors.Core.Rounds;

/// <summary>One round as a node has derived it from job, state and hospitals. It is never sent.</summary>
/// <param name="Cohort">The invited hospitals, sorted.</param>
public sealed record RoundTask(AnalysisRun Run, State State, Step Step, ImmutableArray<HospitalId> Cohort)
{
    /// <summary>The code of the hospitals' vectors.</summary>
    /// <exception cref="ArgumentException">The ring has no room for so many hospitals.</exception>
    public FixedPointCode Code =>
        field ??= RoundCode.Choose(Step.Plan, Step.Iteration, Cohort.Length, Step.Plan.UpdateLength);

    /// <summary>The model that a <see cref="TrainingStep"/> trains; else no model.</summary>
    public GlobalModel Model { get; init; } = GlobalModel.None;

    /// <summary>The offer in the terms of its step: with the step's plan, and counting only rounds of training. The
    /// ledger keeps one grant for each plan. So the training and a later sum each have their own.</summary>
    public RoundProtocol.RoundOffered Restate(RoundProtocol.RoundOffered offer) => offer with
    {
        Id = Step is TrainingStep ? offer.Id with { Round = Step.Iteration } : offer.Id,
        Plan = Step.Plan,
        PlanHash = PlanHash.Of(Step.Plan),
    };

    /// <summary>As <see cref="RoundRecord.TensorsBeyond"/>.</summary>
    public ImmutableArray<string> NameTensorsBeyond(DecodedSum sum) =>
        Step is TrainingStep ? UpdateLayout.For(Step.Plan).NameTensors(sum.TensorsBeyond) : [];
}
