using FedActors.Analyses.Faults;
using FedActors.Analyses.Groups;
using FedActors.Analyses.Questions;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Numerics;

namespace FedActors.Analyses.Survival;

/// <summary>One sum counts the patients of each group by interval and cause. It gives all curves.</summary>
internal sealed class CurvesOnGrid(SurvivalJob survival) : IAnalysis
{
    /// <inheritdoc cref="Disclosure.Sums"/>
    public const string Sums = "counts of patients by group, outcome and interval of time";

    // A reader sees a difference of one percentage point.
    private const double VisibleBias = 0.01;

    public Disclosure Limits => DescribeLimits(survival) with { MostRounds = 1, Sums = [Sums] };

    public VectorLengths Longest => new(survival.Groups * GroupLength);

    private int GroupLength => (survival.Times.Length + 1) * LifeTable.MeasureInterval(survival.Causes);

    private SmallCounts Small => new(survival.Job.MinimumCount);

    /// <summary>What the curves publish.</summary>
    public static Disclosure DescribeLimits(SurvivalJob survival) => new(MostRounds: 0)
    {
        MostCells = (long)survival.Groups * survival.Causes * survival.Times.Length * SurvivalPoint.Cells,
    };

    /// <param name="bias">The most that the grid can raise a curve.</param>
    public static JobResult WarnOfRounding(JobResult result, double bias) => bias > VisibleBias
        ? result.Warn(AnalysisFaults.AssumptionDoubtful, "Many patients are censored between two times of the grid. So "
            + $"the survival can be too high by up to {NumberText.Above(100 * bias, 2)} percentage points. List more "
            + "times.")
        : result;

    public Step? NextStep(State state) => state.Sums > 0
        ? null
        : new SumStep("curves", survival.Job, TableQuestion.AskForCounts(survival.Groups * GroupLength, Count));

    public State Update(State state, OpenSum sum) => state.With(new GridCounts([.. sum.Totals]));

    public JobResult Finish(State state, JobResult result)
    {
        var tables = state.Find<GridCounts>()!.Numbers.Chunk(GroupLength)
            .Select(counts => new LifeTable(counts, survival.Causes)).ToList();
        foreach (var cause in survival.ListCauses(state))
        {
            foreach (var (group, table) in tables.Index().Where(one => one.Item.AtRisk[0] > 0))
            {
                var name = survival.NameGroup(group) + (survival.Causes > 1 ? $"; {survival.NameCause(cause)}" : "");
                result = Small.IsSmall(table.CountEvents(cause))
                    ? Hide(name, result)
                    : result.Add(Trace(table, cause) with { Group = name });
            }
        }
        foreach (var (group, table) in tables.Index().Where(one => one.Item.AtRisk[0] > 0))
            result = WarnOfEarlyEnd(survival.NameGroup(group), table, result);
        result = WarnOfRounding(result, tables.Max(table => table.BoundRounding(Small.Minimum)));
        var estimator = survival.Causes == 1
            ? "Survival was estimated by Kaplan-Meier, with Greenwood's standard errors"
            : "The cumulative incidence of each cause was estimated by Aalen-Johansen, "
                + "with delta-method standard errors";
        return result.Explain($"{estimator} and pointwise 95 % intervals on the logarithmic scale. Each time was "
            + $"rounded up to a grid of {survival.Times.Length} times. The curves pool the patients of all hospitals, "
            + $"and have a point only where at least {Small.Minimum} are still observed.");
    }

    private JobResult WarnOfEarlyEnd(string group, LifeTable table, JobResult result)
    {
        var beyond = survival.Times.Where((_, k) => table.CountObserved(k) < Small.Minimum).ToList();
        return beyond.Count == 0 ? result : result.Warn(AnalysisFaults.EstimateMissing, $"The curve of {group} has no "
            + $"point from time {NumberText.Of(beyond[0])} on. Too few of its patients were observed for so long.");
    }

    // With the other curves, the total of the events would reveal those of the hidden curve.
    private JobResult Hide(string name, JobResult result) =>
        (result with { Patients = result.Patients! with { Events = double.NaN } }).Warn(AnalysisFaults.GroupHidden,
            $"The curve of {name} is hidden, because it has fewer than {Small.Minimum} events.");

    private double[] Count(JobPatients patients)
    {
        var records = survival.Selection.Apply(patients);
        var counts = new double[survival.Groups * GroupLength];
        var times = survival.Outcome.Time.Evaluate(records);
        var causes = survival.Outcome.Event.Evaluate(records);
        foreach (var (i, group) in survival.FindGroups(records).Index())
            LifeTable.Add(
                counts.AsSpan(group * GroupLength), survival.Times, survival.Causes, times[i], (int)causes[i]);
        return counts;
    }

    private ResultCurve Trace(LifeTable table, int cause)
    {
        var isSurvival = survival.Causes == 1;
        var points = new List<SurvivalPoint>();
        foreach (var (k, (incidence, error)) in table.ListIncidences(cause).Index())
        {
            if (table.CountObserved(k) < Small.Minimum)
                break;
            var share = isSurvival ? table.GetSurvival(k) : incidence;
            var (low, high) = LifeTable.Bound(share, error);
            points.Add(new SurvivalPoint(
                survival.Times[k], share, error, low, high, table.AtRisk[k], Small.Hide(table.AtRisk[k + 1])));
        }
        var curve = isSurvival ? SurvivalPoint.Survival : SurvivalPoint.Incidence;
        return curve.Write(points);
    }

    [StatePart("grid-counts")]
    private sealed record GridCounts(double[] Numbers);
}
