using System.Runtime.CompilerServices;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Statistics.Fits.Times;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.Survival;

/// <summary>Counts the patients of each series on a grid, or else in ever shorter <see cref="TimeRanges"/>. A series is
/// the patients of one group with one cause, or its censored patients. A small group gets no curve, so no sum asks for
/// its times.</summary>
internal sealed class TimeSearch(SurvivalJob survival) : IAnalysis
{
    /// <inheritdoc cref="AnalysisLimits.Sums"/>
    public const string Sums = "counts of patients by group, outcome and interval of time";

    /// <summary>A curve tells apart at least so many times, counted in each series.</summary>
    public const int MaxExactTimes = 50_000;

    /// <summary>The last sum of a search can add a range for each of its parts.</summary>
    public const int MaxRanges = MaxExactTimes + MaxVectorLength / TimeRanges.Division.Width;

    private const int MaxVectorLength = 1 << 15;

    private static readonly ConditionalWeakTable<TimeRanges, TimeRanges.Division?> Divisions = [];

    private readonly ConditionalWeakTable<JobPatients, TimedPatient[]> _patients = [];
    private readonly GridCount _grid = new(survival.Outcome.Time, MaxVectorLength);

    public AnalysisLimits Limits { get; } = new(MaxRounds: 60)
    {
        Sums = [$"{Sums}, down to each patient's exact time"],
    };

    public MaxVectorLengths MaxVectorLengths => new(MaxVectorLength);

    /// <summary>The steps of each group, after this part and any <see cref="StepWeights"/>.</summary>
    public List<GroupSteps> Read(AnalysisState state)
    {
        var steps = state.Find<TimeRanges>()!.All
            .Select((range, index) => (Group: range.Series / survival.Classes, Step: ReadStep(range, index)))
            .OrderBy(item => item.Step.Time).ToLookup(item => item.Group, item => item.Step);
        var sizes = survival.CountGroups(state);
        return [.. sizes.Select((patients, group) => new GroupSteps(patients, [.. steps[group]]))];

        TimeStep ReadStep(TimeRange range, int index) => StepWeights.Weigh(
            state, index, new TimeStep(range.Time, range.Series % survival.Classes, range.Patients, range.IsOneTick));
    }

    public AnalysisState Start(AnalysisState before)
    {
        var sizes = survival.CountGroups(before);
        var ranges = survival.CountSeries(before)
            .Select((patients, series) => TimeRanges.Span(series, (long)patients))
            .Where(range =>
                range.Patients > 0 && sizes[range.Series / survival.Classes] >= survival.Context.MinimumCount);
        return before.With(new TimeRanges([.. ranges]));
    }

    public Step? NextStep(AnalysisState state)
    {
        if (_grid.Plan(state) is [_, ..] series)
            return Ask(_grid.GetLength(series), patients => _grid.Count(series, patients));
        if (state.Sums >= Limits.MaxRounds || Plan(state) is not { } division)
            return null;
        return Ask(division.Length, division.Count);
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum) => _grid.Plan(state).Count > 0
        ? _grid.Apply(state, sum.Totals, maxRanges: MaxExactTimes / 2)
        : state.With(Plan(state)!.Apply(sum.Totals));

    public JobResult Finish(AnalysisState state, JobResult result) => result;

    // A step and its update need the same division, which takes longer than the sum.
    private static TimeRanges.Division? Plan(AnalysisState state) => Divisions.GetValue(
        state.Find<TimeRanges>()!,
        ranges => ranges.All.Length <= MaxExactTimes ? ranges.Divide(MaxVectorLength) : null);

    private SumStep Ask(int length, Func<IEnumerable<TimedPatient>, double[]> count) =>
        new("curves", survival.Context, TableQuestion.AskForCounts(length, patients =>
            count(_patients.GetValue(patients, own => [.. survival.ListSeries(own)]))));
}
