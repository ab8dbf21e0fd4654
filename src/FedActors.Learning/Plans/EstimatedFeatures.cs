using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using FedActors.Core.Steps;
using FedActors.Tables.Formulas;

namespace FedActors.Learning.Plans;

/// <summary>The state part that is written by dp-auto that says which numbers stand for missing ones. For a network, it
/// also has the centres and scales of the terms.</summary>
[StatePart("features")]
internal sealed record EstimatedFeatures(ImmutableArray<Feature> Features)
{
    // A trainer prepares its table again whenever it gets another object.
    private static readonly ConditionalWeakTable<EstimatedFeatures, TrainingPlan> Completed = [];

    /// <summary>The job with the features that its sums have found so far.</summary>
    public static TrainingPlan Complete(TrainingPlan plan, AnalysisState state) =>
        state.Find<EstimatedFeatures>() is { } fills ? Completed.GetValue(fills, found => found.AddTo(plan)) : plan;

    private TrainingPlan AddTo(TrainingPlan plan) => plan.With(plan.Model.Design with { Features = Features });
}
