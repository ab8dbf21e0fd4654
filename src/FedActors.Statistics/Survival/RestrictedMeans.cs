//  The restricted mean survival time
//      Each hospital integrates its own curves, because the curve on the grid is too high.
//  Source:   Royston, Parmar, BMC Med. Res. Methodol. 2013;13:152; the variance is that of R's survfit.

using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Numerics;
using FedActors.Statistics.Fits;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.Survival;

/// <summary>The key <c>rmean</c>. One sum counts who can be compared, and one more gives all means.</summary>
/// <param name="end">The time up to which survival counts.</param>
internal sealed class RestrictedMeans(SurvivalJob survival, double end) : IAnalysis
{
    // A mean and a difference, each with its error, two ends and a p-value.
    private const int CellsOfGroup = 10;

    // In the counts, after those of hospitals and curves.
    private const int GroupsAt = 4;

    public Disclosure Limits { get; } = new(MostRounds: 2)
    {
        Sums = ["the area under the survival curve of each group, and its variance"],
        MostCells = CellsOfGroup * survival.Groups,
    };

    public VectorLengths Longest => VectorLengths.OfReals(GroupsAt + 2 * Groups);

    private int Groups => survival.Groups;

    /// <summary>The area under the Kaplan-Meier curve up to the end, and its variance. As in R, a curve that ends
    /// earlier keeps its last value.</summary>
    public static (double Area, double Variance) Integrate(IReadOnlyList<Observed> patients, double end)
    {
        var steps = new List<(double AreaBefore, double Weight)>();
        var (area, share, last) = (0.0, 1.0, 0.0);
        double atRisk = patients.Count;
        foreach (var tie in patients.Where(one => one.Time <= end).GroupBy(one => one.Time).OrderBy(tie => tie.Key))
        {
            area += share * (tie.Key - last);
            last = tie.Key;
            var events = tie.Count(one => one.HasEvent);
            if (events < atRisk)
                steps.Add((area, events / (atRisk * (atRisk - events))));
            share *= 1 - events / atRisk;
            atRisk -= tie.Count();
        }
        area += share * (end - last);
        return (area, steps.Sum(step => step.Weight * (area - step.AreaBefore) * (area - step.AreaBefore)));
    }

    public Step? NextStep(State state)
    {
        if (state.Sums == 0)
            return new SumStep(
                "means", survival.Job,
                TableQuestion.AskForCounts(GroupsAt + 2 * Groups, patients => Count(state, patients)));
        if (state.Sums > 1 || FindObjection(state) is not null)
            return null;
        return new SumStep(
            "means", survival.Job, TableQuestion.AskForReals(2 * Groups, patients => Sum(state, patients)));
    }

    public State Update(State state, OpenSum sum)
    {
        double[] totals = [.. sum.Totals];
        return state.Sums == 0
            ? state.With(
                new Compared(totals[0], totals[1], totals[2], totals[3], totals[GroupsAt..^Groups], totals[^Groups..]))
            : state.With(new Areas(WideNumbers.Read(totals) ?? throw Minimiser.RefuseScale("large")));
    }

    public JobResult Finish(State state, JobResult result)
    {
        if (FindObjection(state) is { } objection)
            return result.AddEffects()
                .Warn(AnalysisFaults.EstimateMissing, $"The result has no restricted mean. {objection}");
        var compared = state.Find<Compared>()!;
        var patients = compared.Patients.Sum();
        var sums = state.Find<Areas>()!.Numbers.Chunk(2).ToList();
        var groups = ListGroups(state);
        var means = new Coefficients([.. sums.Select(sum => sum[0] / patients)],
            (i, j) => i == j ? sums[i][1] / (patients * patients) : 0, _ => null);
        result = result.AddEffects(
            groups.Select(group => means.Publish(group, $"mean:{survival.NameLevels(group)}") with { P = null }));
        result = result.AddEffects(groups.Skip(1).Select(group => means.Publish(
            [.. sums.Select((_, k) => (k == group ? 1.0 : 0) - (k == groups[0] ? 1 : 0))],
            $"difference:{survival.NameLevels(group)}")));
        result = result.AddLabel(ResultRoles.Horizon, NumberText.Of(end))
            .Explain($"The restricted mean is the area under the Kaplan-Meier curve up to {NumberText.Of(end)}. Each "
                + "hospital computed it from the exact times. We averaged these areas, with each hospital's share of "
                + "the patients as a fixed weight.");
        if (compared.Incomplete > 0)
            result = result.Warn(AnalysisFaults.HospitalWithoutPatients, $"The restricted means describe only "
                + $"{compared.Hospitals} hospitals. The other {compared.Incomplete} lack a group, so they cannot "
                + "compare all groups.");
        if (compared.ThinCurves > 0)
            result = result.Warn(AnalysisFaults.AssumptionDoubtful, $"{compared.ThinCurves} of the hospitals' curves "
                + $"have fewer than {SmallCounts.EnoughForRobustErrors} patients, but each counts with its whole "
                + "hospital. So the intervals of the restricted means can be far too narrow. Join some groups.");
        return compared.EarlyEnds == 0 ? result : result.Warn(AnalysisFaults.AssumptionDoubtful,
            $"Follow-up ends before {NumberText.Of(end)} in {compared.EarlyEnds} of the hospitals' curves. Such a "
            + "curve keeps its last value, so the restricted mean is too high. Lower rmean.");
    }

    private List<int> ListGroups(State state) =>
        [.. survival.CountGroups(state).Index().Where(one => one.Item > 0).Select(one => one.Index)];

    private string? FindObjection(State state)
    {
        var compared = state.Find<Compared>()!;
        var small = new SmallCounts(survival.Job.MinimumCount);
        var leftOut = survival.CountGroups(state).Sum() - compared.Patients.Sum();
        if (compared.Incomplete > 0 && compared.Hospitals < survival.Job.Participation.CountLeast())
            return "Too few hospitals have patients in every group. Join some groups.";
        return compared.Patients.Concat(compared.Events).Append(leftOut).Any(small.IsSmall)
            ? $"It would tell of fewer than {small.Minimum} patients or events. Join some groups, or raise rmean."
            : null;
    }

    // Empty unless the hospital has patients in every group.
    private ILookup<int, Observed> Divide(State state, JobPatients patients)
    {
        var records = survival.Selection.Apply(patients);
        var groups = survival.FindGroups(records);
        var all = survival.Outcome.Time.Evaluate(records)
            .Zip(survival.Outcome.Event.Evaluate(records), (time, cause) => new Observed(time, cause > 0));
        var isComplete = !ListGroups(state).Except(groups).Any();
        return groups.Zip(all).Where(_ => isComplete).ToLookup(one => one.First, one => one.Second);
    }

    private double[] Count(State state, JobPatients patients)
    {
        var curves = Divide(state, patients);
        var isIncomplete = curves.Count == 0 && survival.Selection.Apply(patients).Count > 0;
        var groups = Enumerable.Range(0, Groups).ToList();
        return
        [
            Math.Min(1, curves.Count), isIncomplete ? 1 : 0, curves.Count(EndsEarly),
            curves.Count(curve => curve.Count() < SmallCounts.EnoughForRobustErrors),
            .. groups.Select(group => curves[group].Count()),
            .. groups.Select(group => curves[group].Count(one => one.HasEvent && one.Time < end)),
        ];
    }

    // A curve that has reached 0 needs no further follow-up.
    private bool EndsEarly(IEnumerable<Observed> curve) =>
        curve.MaxBy(one => (one.Time, !one.HasEvent)) is { HasEvent: false } last && last.Time < end;

    private double[] Sum(State state, JobPatients patients)
    {
        var curves = Divide(state, patients);
        double weight = curves.Sum(curve => curve.Count());
        var means = Enumerable.Range(0, Groups)
            .Select(group => curves.Contains(group) ? Integrate([.. curves[group]], end) : default);
        return [.. means.SelectMany(
            IEnumerable<double> (mean) => [weight * mean.Area, weight * weight * mean.Variance])];
    }

    internal sealed record Observed(double Time, bool HasEvent);

    /// <param name="Hospitals">Those with patients in every group. Only their patients count.</param>
    /// <param name="Incomplete">The other hospitals with patients.</param>
    /// <param name="Events">Of each group, before the end.</param>
    [StatePart("compared-means")]
    private sealed record Compared(
        double Hospitals, double Incomplete, double EarlyEnds, double ThinCurves, double[] Patients, double[] Events);

    [StatePart("areas")]
    private sealed record Areas(double[] Numbers);
}
