using System.Collections.Immutable;
using FedActors.Analyses.Groups;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;
using FedActors.Core.Rounds;
using FedActors.Core.Studies;

namespace FedActors.Analyses.Describe;

/// <summary>
/// The analysis <c>describe</c>. The first sum gives means and deviations. The second counts patients in ranges that
/// follow from them. With noise, the ranges are public, so one sum is enough.
/// </summary>
/// <param name="allowedIn">The job without its small groups.</param>
public sealed class DescribePatients(JobPlan job, Func<State, JobPlan> allowedIn) : IAnalysis
{
    public const string Name = "describe";

    private const string Histograms = "counts of patients for each value or range of a column, also by outcome";

    public Disclosure Limits => new(HasNoise ? 1 : 2)
    {
        Sums = HasNoise ? [$"{Histograms}, with noise"] : [PreparationStatistics.Sums, Histograms],
        MostCells = PublishedStatistics.CountMostCells(Preparation.Of(job.Model)),
        IsExact = !HasNoise,
    };

    private bool HasNoise => job.Privacy.Mode != PrivacyMode.Off;

    /// <summary>The name of the job that describes the columns of <paramref name="other"/>.</summary>
    public static string NameFor(JobPlan other) => other.Analysis == Name ? other.Name : $"{other.Name}.patients";

    public Step? NextStep(State state)
    {
        if (state.Find<Counts>() is not null)
            return null;
        if (!HasNoise && state.Sums == 0)
            return new SumStep("summarise", job, PreparationStatistics.Before(allowedIn(state)));
        return PlanCounts(state);
    }

    public State Fold(State state, OpenSum sum) =>
        !HasNoise && state.Sums == 0 ? state.With(new Moments(sum.Totals)) : state.With(new Counts(sum.Totals));

    public JobResult Finish(State state, JobResult result)
    {
        var step = PlanCounts(state);
        var noise = HasNoise ? JobPrivacy.LeastNoise(step.Plan) : 0;
        var questions = ((Questionnaire)step.Question).Questions;
        var statistics = PatientStatistics.Of(questions, state.Find<Counts>()!.Totals.AsSpan(), noise);
        var allowed = state.Find<AllowedGroups>();
        statistics = statistics with { Excluded = allowed?.Excluded ?? 0 };
        // The first question counts everybody. No sum says how many patients the rows belong to, so no count is shown.
        var lostRows = HasNoise ? 0
            : PatientsQuestion.Read(state.Find<Counts>()!.Totals.AsSpan()).Rows - statistics.Records;
        if (!HasNoise && lostRows > statistics.LeftOut)
            result = result.Warn(FaultNumber.RowsLeftOut, "Some rows are left out. A row needs a usable value in "
                + $"'{string.Join("' and '", statistics.Needed)}'. A patient with other rows still counts.");
        var shown = statistics.WithoutSmallCounts(result.MinimumCount);
        if (allowed is not null)
            shown = HiddenGroups.AddTo(shown, job, allowed);
        return PublishedStatistics.Add(statistics, shown, result with { Plan = step.Plan });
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

    private sealed record Moments(ImmutableArray<double> Totals);

    private sealed record Counts(ImmutableArray<double> Totals);
}
