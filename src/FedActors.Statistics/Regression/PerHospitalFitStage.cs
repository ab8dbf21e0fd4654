using System.Collections.Immutable;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.Regression;

/// <summary>The key <c>by-hospital</c>. Each hospital fits the model to its own patients, and writes the estimates into
/// its own place in a sum. It omits a term in which it has a small group.</summary>
/// <remarks>The main model minus the published hospitals describes the other ones. So a first sum counts the groups of
/// the hospitals that lack each estimate. If one of these groups is small, no hospital sends that term.</remarks>
internal sealed class PerHospitalFitStage(FormulaFit main, int patientsPerCoefficient) : IAnalysis
{
    public AnalysisLimits Limits { get; } = new(MaxRounds: 2)
    {
        Sums =
            [CohortCountStage.Sums,
                "this hospital's own coefficients and their errors, which are published under its name"],
        ShowsHospitals = true,
    };

    public MaxVectorLengths MaxVectorLengths => new(1 + main.Model.WidestDesign.Columns.Sum(MeasureGroups))
    {
        PerHospital = MultiWordEncoding.Measure(MeasureOwn(main.Model.WidestDesign)),
    };

    private SmallCounts Small => new(main.Job.MinimumCount);

    public Step? NextStep(AnalysisState state)
    {
        var design = main.CreateDesign(state);
        var groups = design.Columns.Sum(MeasureGroups);
        if (state.Sums >= Limits.MaxRounds || groups == 0)
            return null;
        var hospitals = state.Find<FixedHospitals>()!.ToIds();
        IQuestion question = state.Sums == 0
            ? TableQuestion.AskForCounts(groups, patients => CountWithoutEstimate(state, patients))
            : new PerHospitalValues(hospitals, MeasureOwn(design), patients => ListAllowed(state, patients));
        return new SumStep("by-hospital", main.Job, question);
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        if (state.Find<HospitalEstimates>() is not { } found)
            return state.With(new HospitalEstimates([.. ListOmitted(state, sum.Totals).Distinct()], Numbers: []));
        var numbers = MultiWordEncoding.Read(sum.Totals.AsSpan()) ?? throw Minimiser.RefuseScale("large");
        return state.With(found with { Numbers = numbers });
    }

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        var design = main.CreateDesign(state);
        var (omitted, numbers) = state.Find<HospitalEstimates>() ?? new([], []);
        var centres = state.Find<FixedHospitals>()!.Names
            .Zip(numbers.Chunk(MeasureOwn(design)), (name, own) => new Centre(name, own))
            .Where(centre => centre.HasPatients).ToList();
        var single = new List<HospitalEstimateRow>();
        var pooled = new List<HeterogeneityRow>();
        foreach (var (k, coefficient) in main.Model.ListCoefficients(design).Index())
        {
            if (!main.Model.Formula.Terms.Contains(coefficient.Term!) || omitted.Contains(coefficient.Term!.Name))
                continue;
            var estimates = centres.ConvertAll(centre => centre.Read(k));
            var meta = new RandomEffects([.. estimates.Where(own => own.Exists)]);
            single.AddRange(estimates.Select(own => meta.Describe(coefficient.Name, own)));
            pooled.Add(meta.Summarise(coefficient.Name));
        }
        if (!omitted.IsEmpty)
            result = result.Warn(AnalysisFaults.EstimateMissing, "The table by hospital omits "
                + $"{TruncatedList.Quote(omitted)}. The hospitals without an own estimate together hold a group of fewer "
                + $"than {Small.Minimum} patients, which the other estimates would reveal. The job's where can leave "
                + $"out a tiny hospital. {SmallCounts.Remedies}", omitted);
        return WarnOfMissing(result, single)
            .Add(HospitalEstimateRow.Table.Write(single))
            .Add(HeterogeneityRow.Table.Write(pooled))
            .Explain("Each hospital also fitted the model alone. For each coefficient, these estimates were combined "
                + "with random effects (DerSimonian and Laird), which gives tau², I² and Cochran's Q.");
    }

    // An estimate and its error for each column, and then 1 if the hospital has patients.
    private static int MeasureOwn(Design design) => 2 * design.Columns.Length + 1;

    private static JobResult WarnOfMissing(JobResult result, List<HospitalEstimateRow> rows)
    {
        string[] names = [.. rows.Where(row => double.IsNaN(row.Estimate)).Select(row => row.Hospital).Distinct()];
        if (names.Length == 0)
            return result;
        var small = result.MinimumCount > 1 ? $"a group of fewer than {result.MinimumCount} patients, " : "";
        return result.Warn(AnalysisFaults.EstimateMissing,
            $"These centres lack an own estimate: {TruncatedList.Quote(names)}. Such a centre has {small}too few patients "
            + "for the model, or no finite estimate. The heterogeneity leaves it out. The main model includes all "
            + "hospitals.");
    }

    // An estimate and its error for each column. Both are 0 if it has none.
    private static double[] ListNumbers(Estimates estimates)
    {
        var numbers = new double[2 * estimates.Method.Columns];
        for (var k = estimates.Method.HasIntercept ? 1 : 0; k < estimates.Method.Columns; k++)
        {
            if (estimates.Publish(k, "") is not { Estimate: { } value, StandardError: > 0 and { } error }
                || !estimates.KeepsItsMeaning(k))
                continue;
            numbers[2 * k] = value;
            numbers[2 * k + 1] = error;
        }
        return numbers;
    }

    // A coefficient compares the groups of its own term, and those of each interaction that contains this term.
    private IEnumerable<Grouping> ListGroupings(DesignColumn column) =>
        from term in main.Model.Formula.Terms
        where column.Term?.Variables.All(term.Variables.Contains) == true
        select new Grouping("by-hospital", term.Variables);

    private int MeasureGroups(DesignColumn column) => (int)ListGroupings(column).Sum(grouping => grouping.Cells);

    private double[] CountOwn(DesignColumn column, JobPatients patients)
    {
        var selection = main.Cohort.Selection;
        var counts = new CohortCounts(selection, selection.CountPatients(patients));
        return [.. ListGroupings(column).SelectMany(grouping => counts.Read(grouping.Variables))];
    }

    private double[] CountWithoutEstimate(AnalysisState state, JobPatients patients)
    {
        var own = new Centre("", FitAlone(state, patients));
        var counts = main.CreateDesign(state).Columns.SelectMany(
            (column, k) => own.Read(k).Exists ? new double[MeasureGroups(column)] : CountOwn(column, patients));
        return [.. counts];
    }

    private IEnumerable<string> ListOmitted(AnalysisState state, ImmutableArray<double> totals)
    {
        var at = 0;
        foreach (var column in main.CreateDesign(state).Columns)
        {
            var groups = totals.Slice(at, MeasureGroups(column));
            at += groups.Length;
            if (groups.Any(Small.IsSmall))
                yield return column.Term!.Name;
        }
    }

    private double[] ListAllowed(AnalysisState state, JobPatients patients)
    {
        var numbers = FitAlone(state, patients);
        var omitted = state.Find<HospitalEstimates>()!.Omitted;
        Clear(state, numbers, column => MeasureGroups(column) == 0 || omitted.Contains(column.Term!.Name));
        return [.. numbers, Math.Min(1, main.Cohort.Selection.Apply(patients).Count)];
    }

    private void Clear(AnalysisState state, double[] numbers, Predicate<DesignColumn> isWithheld)
    {
        foreach (var (k, _) in main.CreateDesign(state).Columns.Index().Where(column => isWithheld(column.Item)))
            numbers.AsSpan(2 * k, 2).Clear();
    }

    private double[] FitAlone(AnalysisState state, JobPatients patients)
    {
        var design = main.CreateDesign(state);
        var records = main.Cohort.Selection.Apply(patients);
        var none = new double[2 * design.Columns.Length];
        if (records.Count < (double)design.Columns.Length * patientsPerCoefficient)
            return none;
        var method = main.CreateInput(state).Method;
        var rows = main.Model.Tabulate(design, records, main.Weigh(state, records));
        try
        {
            var numbers = ListNumbers(new Estimates(method, method.Run(rows)));
            Clear(state, numbers, column => CountOwn(column, patients).Any(Small.IsSmall));
            return numbers;
        }
        catch (FaultException)
        {
            // As without any event. It must look like every other reason to have no estimate.
            return none;
        }
    }

    private sealed record Centre(string Name, double[] Numbers)
    {
        public bool HasPatients => Numbers[^1] > 0;

        public HospitalEstimate Read(int column) => new(Name, Numbers[2 * column], Numbers[2 * column + 1]);
    }

    /// <param name="Omitted">The terms that no hospital sends.</param>
    [StatePart("hospital-estimates")]
    private sealed record HospitalEstimates(ImmutableArray<string> Omitted, double[] Numbers);
}
