using FedActors.Core.Numerics;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Fits;
using FedActors.Statistics.Numerics;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Numerics;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.Imputation;

/// <summary>Counts the patients who lack each pair of columns. The model of a column sums over those who have it, so
/// differences between sums tell of those who lack it. This part ends the job if they are too few.</summary>
internal sealed class MissingPatterns(
    ImputationPlan plan, CountCohort cohort, JobContext job, int patientsPerCoefficient)
    : IAnalysis
{
    private const double Rounding = 1e-9;

    public Disclosure Limits { get; } = new(MostRounds: 1) { Sums = ["how many patients lack each pair of columns"] };

    public VectorLengths Longest => new(PackedUpper.Length(Patterns));

    // All patients count as a last pattern.
    private int Patterns => plan.Imputed.Length + 1;

    /// <summary>The patients who lack each of the plan's columns.</summary>
    public double[] CountMissing(State state) =>
        [.. plan.Imputed.Select((_, k) => Read(state.Find<Overlaps>()!.Counts, k, k))];

    /// <summary>The patterns from which sums and differences can isolate fewer patients than the minimum.</summary>
    /// <param name="overlap">The patients in both of two patterns.</param>
    public static IEnumerable<int> FindIsolating(Func<int, int, double> overlap, int patterns, int minimum)
    {
        var all = Enumerable.Range(0, patterns).ToList();
        var small = new SmallCounts(minimum);
        // Two imputations differ only in those who lack one column and have another.
        var ofPairs = all.Where(k => all.Exists(other => small.IsSmall(overlap(k, k) - overlap(k, other))));
        // The inverse of a diagonal element is the least that remains of a pattern if others are subtracted.
        var factors = new Cholesky(overlap, all, Rounding);
        var ofMany = factors.Kept.Where(k =>
            1 / factors.Solve(Coefficients.Pick(k, patterns))[k] < minimum - 1 + Rounding);
        return ofPairs.Union(ofMany);
    }

    public Step? NextStep(State state) => state.Sums > 0
        ? null
        : new SumStep("missing", job, TableQuestion.AskForCounts(PackedUpper.Length(Patterns), Count));

    public State Update(State state, OpenSum sum)
    {
        double[] counts = [.. sum.Totals];
        var isolating = FindIsolating((i, j) => Read(counts, i, j), Patterns, job.MinimumCount).ToList();
        if (isolating.Count > 0)
            throw RefuseIsolating(counts, isolating);
        state = state.With(new Overlaps(counts));
        CheckModels(state);
        return state;
    }

    public JobResult Finish(State state, JobResult result) => result;

    private double Read(double[] counts, int first, int second) => counts[PackedUpper.Locate(Patterns, first, second)];

    private double[] Count(JobPatients patients)
    {
        var records = cohort.Selection.Apply(patients);
        var columns = plan.Imputed.Select(column => Expression.Read(column).Evaluate(records)).ToList();
        var rows = records.Rows.Select(
            double[] (_, i) => [.. columns.Select(values => double.IsNaN(values[i]) ? 1 : 0), 1]);
        return OuterProducts.Sum(rows, Patterns);
    }

    // The column with the fewest missing values is the cheapest to give up.
    private FaultException RefuseIsolating(double[] counts, List<int> isolating)
    {
        var incomplete = Enumerable.Range(0, plan.Imputed.Length).Where(k => Read(counts, k, k) > 0).ToList();
        var suspects = incomplete.Intersect(isolating).ToList() is [_, ..] named ? named : incomplete;
        var name = plan.Imputed[suspects.DefaultIfEmpty().MinBy(k => Read(counts, k, k))].Name;
        return SmallGroupRule.Refuse(new Fault(AnalysisFaults.GroupTooSmall,
            $"The missing values of '{name}' set fewer than {job.MinimumCount} patients apart from the others, "
                + "so the sums of "
                + "the imputation would reveal them.", "job.mice",
            $"Add {name} to the list mice.complete. The job then leaves out the patients who lack it."));
    }

    private void CheckModels(State state)
    {
        var counts = cohort.Read(state);
        var predictors = plan.ListPredictors(counts.ListLevels);
        foreach (var (column, missing) in CountMissing(state).Index().Where(one => one.Item > 0))
        {
            var known = counts.Used - missing;
            if (known == 0 || predictors[column].Width == 0)
                throw SettingFault.Refuse(AnalysisFaults.ValueNotAllowed, "mice",
                    $"'{plan.Imputed[column].Name}' has at most one value, so nothing can predict its missing values.",
                    "Leave it out of the job.");
            CoefficientRule.Check(ImputationModels.CountParameters(predictors, column), known, patientsPerCoefficient,
                "job.mice");
        }
    }

    [StatePart("missing-overlaps")]
    private sealed record Overlaps(double[] Counts);
}
