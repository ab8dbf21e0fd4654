using System.Runtime.CompilerServices;
using FedActors.Analyses.Describe;
using FedActors.Analyses.Groups;
using FedActors.Core.Evaluation;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;
using FedActors.Core.Studies;

namespace FedActors.Analyses.Validation;

/// <summary>One sum without noise gives the true numbers of patients and events, and the table of patients.</summary>
/// <param name="planIn">The job with its inputs decided.</param>
public sealed class CountPatients(JobPlan job, Func<State, JobPlan> planIn) : IAnalysis
{
    private readonly ConditionalWeakTable<JobPlan, CensusQuestion> _questions = [];

    public Disclosure Limits { get; } = new(MostRounds: 1)
    {
        Sums = [CountGroups.Sums, PreparationStatistics.Sums, "counts of hospitals whose values look doubtful"],
    };

    public Step? NextStep(State state) => state.Sums > 0 ? null : new SumStep("patients", planIn(state), Ask(state));

    public State Fold(State state, OpenSum sum)
    {
        var plan = planIn(state);
        var question = Ask(state);
        var tally = question.CreateTally().Read(sum.Totals.AsSpan());
        var outcome = question.Columns.FirstOrDefault()?.ReadSpread(tally) ?? new Spread(0, 1);
        if (Preparation.Of(plan.Model).Target is { Kind: OutcomeKind.Real, Centre: { } centre, Scale: { } scale })
            outcome = new Spread((outcome.Mean - centre) / scale, outcome.Deviation / scale);
        var share = tally.Counts[CensusQuestion.EventRowsAt] / tally.Counts[CensusQuestion.RowsAt];
        var threshold = plan.Evaluation.Threshold ?? BinaryEvaluation.ThresholdFor(share);
        return state.With(new Census(tally, outcome, threshold));
    }

    public JobResult Finish(State state, JobResult result)
    {
        var census = state.Find<Census>()!;
        var question = Ask(state);
        var counts = census.Tally.Counts;
        var small = new SmallCounts(result.MinimumCount);
        var leftOut = question.Reasons.Select((reason, k) =>
            new LeftOutPatients(reason, counts[CensusQuestion.ReasonsAt + k]));
        double? events = question.HasEvents ? counts[CensusQuestion.EventsAt] : null;
        var patients = small.Publish(census.Used, census.HeldOut, events, leftOut);
        if (counts[CensusQuestion.RowsAt] > patients.Used)
            patients = patients with { Rows = counts[CensusQuestion.RowsAt] };
        result = result with { Patients = patients };
        // The job itself asks for the first reason, its filter.
        var reasons = question.Reasons.Where((_, k) => k > 0 && counts[CensusQuestion.ReasonsAt + k] > 0).ToList();
        if (reasons.Count > 0)
            result = result.Warn(
                FaultNumber.InputsChanged, $"The training left out some patients: {string.Join("; ", reasons)}.");
        foreach (var sentence in DescribeLostRows(question, counts, small))
            result = result.Warn(FaultNumber.RowsLeftOut, sentence);
        if (planIn(state).Model.Outcome == OutcomeKind.Binary)
            result = result.AddToModel("threshold", census.Threshold);
        if (small.IsSmall(census.Used))
            return result;
        result = question.Doubts.Warn(result, counts[^question.Doubts.Length..]);
        if (planIn(state).Training.Robust is not null)
            result = result.Explain("The robust rule protects only the model. A hospital can forge other figures.");
        if (question.InputsLeftOut > 0)
            result = result.Explain($"The table of patients has only the first {CensusQuestion.MostInputs} inputs.");
        if (question.Columns.Count == 0)
            return result;
        var rows = question.Columns.SelectMany(column => column.ListRows(census.Tally, census.Used, small));
        return result.Add(new ResultTable(
            "patients", ["column", "value", "unit", "patients", "share", "mean", "deviation"], [.. rows]));
    }

    private static IEnumerable<string> DescribeLostRows(CensusQuestion question, double[] counts, SmallCounts small)
    {
        foreach (var (k, reason) in question.Reasons.Index())
        {
            var patients = counts[question.PatientsWithLostRowsAt + k];
            if (patients == 0)
                continue;
            var rows = small.IsSmall(patients)
                ? $"rows of fewer than {small.Minimum}"
                : FormattableString.Invariant($"{counts[question.LostRowsAt + k]:#,0} rows of {patients:#,0}");
            yield return $"The training left out {rows} patients: {reason}. Their other rows count, but an event in a "
                + "lost row does not. This can bias the result, so correct these rows in the query.";
        }
    }

    private CensusQuestion Ask(State state) => _questions.GetValue(planIn(state), plan => new(job, plan));
}

/// <summary>The finding of <see cref="CountPatients"/>.</summary>
/// <param name="Outcome">Of the labels as the model sees them, or of the times of survival.</param>
/// <param name="Threshold">The probability from which a case counts as positive.</param>
internal sealed record Census(Tally Tally, Spread Outcome, double Threshold)
{
    public double Used => Tally.Counts[CensusQuestion.UsedAt];

    public double HeldOut => Tally.Counts[CensusQuestion.HeldOutAt];
}
