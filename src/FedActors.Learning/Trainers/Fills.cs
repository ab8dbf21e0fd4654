using System.Runtime.CompilerServices;
using FedActors.Core.Steps;

namespace FedActors.Learning.Trainers;

/// <summary>The finding of dp-auto that says which numbers stand for missing ones.</summary>
/// <param name="Values">One for each feature, before its scaling.</param>
[StatePart("fills")]
internal sealed record Fills(double[] Values)
{
    // A trainer prepares its table again whenever it gets another object.
    private static readonly ConditionalWeakTable<Fills, TrainingJob> Completed = [];

    /// <summary>The job with the fills that its sums have found so far.</summary>
    public static TrainingJob Complete(TrainingJob job, State state) =>
        state.Find<Fills>() is { } fills ? Completed.GetValue(fills, found => found.AddTo(job)) : job;

    private TrainingJob AddTo(TrainingJob job)
    {
        var design = job.Model.Design;
        var features = design.Features.Zip(Values, (feature, fill) => feature with { Fill = fill });
        return job.With(design with { Features = [.. features] });
    }
}
