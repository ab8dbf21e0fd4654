using System.Collections.Immutable;
using FedActors.Analyses.Groups;
using FedActors.Analyses.Inputs;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;

namespace FedActors.Analyses.Describe;

/// <summary>
/// The analysis <c>describe</c>. The first sum gives means and deviations. The second counts patients in ranges that
/// follow from them. The third gives the moments and the quartiles of each group.
/// </summary>
public sealed class DescribePatients(JobInputs inputs) : IAnalysis
{
    /// <inheritdoc cref="Disclosure.Work"/>
    internal const string Work = "describes the patients in a table";

    private const int YesNoMissing = 3;

    public Disclosure Limits => new(MostRounds: 3)
    {
        Work = [Work],
        Sums = [InputStatistics.Sums, "counts of patients for each value or range of a column, also by outcome"],
        MostCells = PublishedStatistics.CountMostCells(inputs.Form),
        IsExact = true,
    };

    // A number's quartiles are longer than its histogram. A target that divides nobody is described like an input.
    public VectorLengths Longest
    {
        get
        {
            var target = inputs.Form.Target;
            var lines = target.Column.Length == 0 ? 1 : CountMostLines(target);
            var columns = inputs.Form.Inputs.Sum(input => MeasureLongest(input, lines));
            var ofTarget = target.Column.Length == 0 ? 0 : MeasureLongest(target.AsInput(), lines: 1);
            var curve = target.Time.Length == 0 ? 0 : YesNoMissing * (Histogram.MostTimeEdges + 2);
            var moments = InputStatistics.Before(inputs).Length + PatientsQuestion.Everybody.Length;
            return new VectorLengths(moments + columns + ofTarget + curve);
        }
    }

    private JobContext Job => inputs.Job;

    public Step? NextStep(State state)
    {
        if (state.Find<Counts>() is not null)
            return state.Find<Quartiles>() is not null ? null : PlanQuartiles(state);
        if (state.Sums == 0)
            return new SumStep("summarise", Job, InputStatistics.Before(FindAllowed(state)));
        return PlanCounts(state);
    }

    public State Update(State state, OpenSum sum)
    {
        if (state.Sums == 0)
            return state.With(new Moments(sum.Totals));
        return state.Find<Counts>() is null
            ? state.With(new Counts(sum.Totals))
            : state.With(new Quartiles(sum.Totals));
    }

    public JobResult Finish(State state, JobResult result)
    {
        var step = PlanCounts(state);
        var questions = ((Questionnaire)step.Question).Questions;
        var statistics = PatientStatistics.Of(questions, state.Find<Counts>()!.Totals.AsSpan());
        var allowed = state.Find<AllowedGroups>();
        statistics = statistics with { Excluded = allowed?.Excluded ?? 0 };
        var shown = statistics.WithoutSmallCounts(result.MinimumCount);
        if (allowed is not null)
            shown = HiddenGroups.AddTo(shown, inputs, allowed);
        return PublishedStatistics.Add(statistics, shown, ReadQuartiles(state), inputs.Form.Target, result);
    }

    // The groups of the target's axis. Quartiles have a line for all patients instead of the one for missing values.
    private static int CountMostLines(TargetPlan target) =>
        Math.Max(YesNoMissing, Math.Min(target.Classes.Length, PatientStatistics.FindMostClasses(target.Column)) + 2);

    // Patients with several records add a cross table, which has one more line and one more column.
    private static long MeasureLongest(InputPlan input, int lines)
    {
        if (input.Kind != ColumnKind.Category && !input.IsBoolean)
            return (long)lines * QuartileQuestion.MostLength;
        return (2L * lines + 1) * (Math.Max(1, input.Values.Length) + 3);
    }

    // The columns without their small groups.
    private JobInputs FindAllowed(State state) =>
        inputs with { Form = state.Find<AllowedGroups>()!.Form };

    private SumStep PlanCounts(State state)
    {
        var moments = state.Find<Moments>()!.Totals.AsSpan();
        var allowed = state.Find<AllowedGroups>()!;
        return new SumStep("count", Job, CountingJob.Of(allowed.Form, moments, !allowed.HasSmallOutcome));
    }

    // Null if no column of numbers has enough patients.
    private SumStep? PlanQuartiles(State state)
    {
        var lines = ListHistograms(state).SelectMany(column => column.PlanQuartiles(Job.MinimumCount))
            .OfType<Question>().ToList();
        var described = new PatientsQuestion(FindAllowed(state).Form, AlsoTests: true);
        var counts = (Questionnaire)PlanCounts(state).Question;
        var quartiles = new Questionnaire([described, .. lines]) { Averaged = counts.Averaged };
        return lines.Count == 0 ? null : new SumStep("quartiles", Job, quartiles);
    }

    private List<RefinedColumn> ReadQuartiles(State state)
    {
        if (state.Find<Quartiles>() is not { Totals: var totals })
            return [];
        var at = PatientsQuestion.Everybody.Length;
        var columns = new List<RefinedColumn>();
        foreach (var histogram in ListHistograms(state))
        {
            var summaries = new List<NumberSummary?>();
            foreach (var question in histogram.PlanQuartiles(Job.MinimumCount))
            {
                summaries.Add(question?.Read(totals.AsSpan()[at..]));
                at += question?.Length ?? 0;
            }
            columns.Add(new RefinedColumn(histogram, [.. summaries[..^1]], summaries[^1]));
        }
        return columns;
    }

    private IEnumerable<ColumnHistogram> ListHistograms(State state)
    {
        var questions = ((Questionnaire)PlanCounts(state).Question).Questions;
        var totals = state.Find<Counts>()!.Totals;
        return ColumnHistogram.List(questions, totals, PatientStatistics.Of(questions, totals.AsSpan()));
    }

    [StatePart("described-quartiles")]
    private sealed record Quartiles(ImmutableArray<double> Totals);

    [StatePart("described-moments")]
    private sealed record Moments(ImmutableArray<double> Totals);

    [StatePart("described-counts")]
    private sealed record Counts(ImmutableArray<double> Totals);
}
