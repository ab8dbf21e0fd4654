using System.Collections.Immutable;
using FedActors.Analyses.Groups;
using FedActors.Analyses.Training;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Core.Studies;

namespace FedActors.Analyses.Describe;

/// <summary>
/// The analysis <c>describe</c>. The first sum gives means and deviations. The second counts patients in ranges that
/// follow from them. The third gives the moments and the quartiles of each group. With noise, the ranges are public,
/// and there is only the second sum.
/// </summary>
/// <param name="allowedIn">The job without its small groups.</param>
public sealed class DescribePatients(JobPlan job, Func<State, JobPlan> allowedIn) : IAnalysis
{
    public const string Name = JobPlan.Describe;

    private const string Histograms = "counts of patients for each value or range of a column, also by outcome";

    public Disclosure Limits => new(HasNoise ? 1 : 3)
    {
        Sums = HasNoise ? [$"{Histograms}, with noise"] : [PreparationStatistics.Sums, Histograms],
        MostCells = PublishedStatistics.CountMostCells(Preparation.Of(job.Model)),
        IsExact = !HasNoise,
    };

    private bool HasNoise => job.Privacy.Mode != PrivacyMode.Off;

    public Step? NextStep(State state)
    {
        if (state.Find<Counts>() is not null)
            return HasNoise || state.Find<Quartiles>() is not null ? null : PlanQuartiles(state);
        if (!HasNoise && state.Sums == 0)
            return new SumStep("summarise", job, PreparationStatistics.Before(allowedIn(state)));
        return PlanCounts(state);
    }

    public State Fold(State state, OpenSum sum)
    {
        if (!HasNoise && state.Sums == 0)
            return state.With(new Moments(sum.Totals));
        return state.Find<Counts>() is null
            ? state.With(new Counts(sum.Totals))
            : state.With(new Quartiles(sum.Totals));
    }

    public JobResult Finish(State state, JobResult result)
    {
        var step = PlanCounts(state);
        var noise = HasNoise ? JobPrivacy.LeastNoise(step.Plan) : 0;
        var questions = ((Questionnaire)step.Question).Questions;
        var statistics = PatientStatistics.Of(questions, state.Find<Counts>()!.Totals.AsSpan(), noise);
        var allowed = state.Find<AllowedGroups>();
        statistics = statistics with { Excluded = allowed?.Excluded ?? 0 };
        var shown = statistics.WithoutSmallCounts(result.MinimumCount);
        if (allowed is not null)
            shown = HiddenGroups.AddTo(shown, job, allowed);
        return PublishedStatistics.Add(statistics, shown, ReadQuartiles(state), result with { Plan = step.Plan });
    }

    private SumStep PlanCounts(State state)
    {
        if (!HasNoise)
        {
            var moments = state.Find<Moments>()!.Totals.AsSpan();
            var divides = !state.Find<AllowedGroups>()!.HasSmallOutcome;
            return new SumStep("count", job, CountingJob.Of(allowedIn(state), moments, divides));
        }
        // A patient adds 1 to each question.
        var counts = NoisyStatistics.Plan(job);
        var privacy = job.Privacy with { Clip = Math.Sqrt(counts.Questions.Length) };
        return new SumStep("count", job with { Privacy = privacy }, counts);
    }

    // Null if no column of numbers has enough patients.
    private SumStep? PlanQuartiles(State state)
    {
        var lines = ListHistograms(state).SelectMany(column => column.PlanQuartiles(job.MinimumCount))
            .OfType<Question>().ToList();
        var described = new PatientsQuestion(Preparation.Of(allowedIn(state).Model), AlsoTests: true);
        var counts = (Questionnaire)PlanCounts(state).Question;
        var quartiles = new Questionnaire([described, .. lines]) { Averaged = counts.Averaged };
        return lines.Count == 0 ? null : new SumStep("quartiles", job, quartiles);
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
            foreach (var question in histogram.PlanQuartiles(job.MinimumCount))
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

    private sealed record Quartiles(ImmutableArray<double> Totals);

    private sealed record Moments(ImmutableArray<double> Totals);

    private sealed record Counts(ImmutableArray<double> Totals);
}
