using System.Collections.Immutable;
using FedActors.Core.Faults;
using FedActors.Core.Results;

namespace FedActors.Core.Steps;

/// <summary>
/// Records how far a stage got when it ended early, before a step that the privacy budget could not pay for. A stage is
/// one part of an <see cref="AnalysisSequence"/>.
/// </summary>
/// <param name="Steps">What the result calls the stage's steps, in the plural.</param>
public sealed record EarlyEnd(string Steps, int Completed, int Planned)
{
    /// <summary>Whether the stage's steps improve the model.</summary>
    public bool IsTraining { get; init; }

    /// <summary>The early end of a training. Null before its first step, because there is no model yet.</summary>
    public static EarlyEnd? AfterTraining(int completed, int planned) =>
        completed == 0 ? null : new EarlyEnd("training steps", completed, planned) { IsTraining = true };

    internal AnalysisState AddTo(AnalysisState state) => state.With(new Ends([.. List(state), this]));

    /// <summary>Says in the methods and in a warning what the job has completed, if a stage has ended early.</summary>
    internal static JobResult Publish(AnalysisState state, JobResult result, IReadOnlyList<RoundRecord> rounds)
    {
        var ends = List(state);
        if (ends.IsEmpty)
            return result;
        var trained = rounds.Count(round => round.Iteration > 0);
        if (!ends[0].IsTraining && AfterTraining(trained, planned: trained) is { } wholeTraining)
            ends = ends.Insert(0, wholeTraining);
        var counts = string.Join(" and ", ends.Select(end => $"{end.Completed} of {end.Planned} {end.Steps}"));
        // Hospitals sign this text, but cannot check the hub's reason.
        var text = $"The job ended early. It completed {counts}.";
        return result.Explain(text).Warn(PrivacyFaults.EndedEarly,
            $"{text} According to the hub, failed attempts had used up its reserve. The job's epsilon still holds. On "
                + "an unreliable network, raise privacy.spare.");
    }

    private static ImmutableArray<EarlyEnd> List(AnalysisState state) => state.Find<Ends>()?.Stages ?? [];

    [StatePart("early-ends")]
    private sealed record Ends(ImmutableArray<EarlyEnd> Stages);
}
