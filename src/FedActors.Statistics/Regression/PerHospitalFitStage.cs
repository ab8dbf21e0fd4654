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
/// its slot of a secure sum. It omits a term in which it has a small group.</summary>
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

    public MaxVectorLengths MaxVectorLengths => new(1 + main.Model.WidestDesign.Columns.Sum(CountGroups))
    {
        PerHospital = MultiWordEncoding.GetLength(GetLocalVectorLength(main.Model.WidestDesign)),
    };

    private SmallCounts SmallCountRule => new(main.Context.MinimumCount);

    public Step? NextStep(AnalysisState state)
    {
        var design = main.CreateDesign(state);
        var groups = design.Columns.Sum(CountGroups);
        if (state.Sums >= Limits.MaxRounds || groups == 0)
            return null;
        var hospitals = state.Find<FixedHospitals>()!.ToIds();
        IQuestion question = state.Sums == 0
            ? TableQuestion.AskForCounts(groups, patients => CountWithoutEstimate(state, patients))
            : new PerHospitalValues(
                hospitals, GetLocalVectorLength(design), patients => ListPublishableEstimates(state, patients));
        return new SumStep("by-hospital", main.Context, question);
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        if (state.Find<HospitalEstimates>() is not { } stored)
            return state.With(new HospitalEstimates([.. ListOmitted(state, sum.Totals).Distinct()], Numbers: []));
        var numbers = MultiWordEncoding.Read(sum.Totals.AsSpan()) ?? throw Minimiser.CreateScaleFault("large");
        return state.With(stored with { Numbers = numbers });
    }

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        var design = main.CreateDesign(state);
        var (omitted, numbers) = state.Find<HospitalEstimates>() ?? new([], []);
        var hospitalFits = state.Find<FixedHospitals>()!.Names
            .Zip(numbers.Chunk(GetLocalVectorLength(design)), (name, local) => new HospitalFit(name, local))
            .Where(hospitalFit => hospitalFit.HasPatients).ToList();
        var hospitalRows = new List<HospitalEstimateRow>();
        var pooledRows = new List<HeterogeneityRow>();
        foreach (var (k, coefficient) in main.Model.ListCoefficients(design).Index())
        {
            if (!main.Model.Formula.Terms.Contains(coefficient.Term!) || omitted.Contains(coefficient.Term!.Name))
                continue;
            var estimates = hospitalFits.ConvertAll(hospitalFit => hospitalFit.Read(k));
            var meta = new RandomEffects([.. estimates.Where(local => local.Exists)]);
            hospitalRows.AddRange(estimates.Select(local => meta.CreateHospitalRow(coefficient.Name, local)));
            pooledRows.Add(meta.Summarise(coefficient.Name));
        }
        if (!omitted.IsEmpty)
            result = result.Warn(AnalysisFaults.EstimateMissing, "The table by hospital omits "
                + $"{TruncatedList.Quote(omitted)}. The hospitals without their own estimate together hold a group "
                + $"of fewer than {SmallCountRule.Minimum} patients, which the other estimates would reveal. "
                + $"The job's where can leave out a tiny hospital. {SmallCounts.Remedies}", omitted);
        return WarnOfMissing(result, hospitalRows)
            .Add(HospitalEstimateRow.Table.Write(hospitalRows))
            .Add(HeterogeneityRow.Table.Write(pooledRows))
            .Explain("Each hospital also fitted the model alone. For each coefficient, these estimates were combined "
                + "with random effects (DerSimonian and Laird), which gives tau², I² and Cochran's Q.");
    }

    // An estimate and its error for each column, and then 1 if the hospital has patients.
    private static int GetLocalVectorLength(Design design) => 2 * design.Columns.Length + 1;

    private static JobResult WarnOfMissing(JobResult result, List<HospitalEstimateRow> rows)
    {
        string[] names = [.. rows.Where(row => double.IsNaN(row.Estimate)).Select(row => row.Hospital).Distinct()];
        if (names.Length == 0)
            return result;
        var small = result.MinimumCount > 1 ? $"a group of fewer than {result.MinimumCount} patients, " : "";
        return result.Warn(AnalysisFaults.EstimateMissing,
            $"These centres lack their own estimate: {TruncatedList.Quote(names)}. "
            + $"Such a centre has {small}too few patients "
            + "for the model, or no finite estimate. The heterogeneity leaves it out. The main model includes all "
            + "hospitals.");
    }

    // An estimate and its error for each column. Both are 0 if it has none.
    private static double[] ListNumbers(Estimates estimates)
    {
        var numbers = new double[2 * estimates.Method.Columns];
        for (var k = estimates.Method.HasIntercept ? 1 : 0; k < estimates.Method.Columns; k++)
        {
            if (estimates.ToResultTerm(k, "") is not { Estimate: { } value, StandardError: > 0 and { } error }
                || !estimates.IsCoefficientEstimable(k))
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

    private int CountGroups(DesignColumn column) => (int)ListGroupings(column).Sum(grouping => grouping.Cells);

    private double[] CountLocalGroups(DesignColumn column, JobPatients patients)
    {
        var selection = main.Cohort.Selection;
        var counts = new CohortCounts(selection, selection.CountPatients(patients));
        return [.. ListGroupings(column).SelectMany(grouping => counts.Read(grouping.Variables))];
    }

    private double[] CountWithoutEstimate(AnalysisState state, JobPatients patients)
    {
        var local = new HospitalFit("", FitLocally(state, patients));
        var counts = main.CreateDesign(state).Columns.SelectMany(
            (column, k) => local.Read(k).Exists ? new double[CountGroups(column)] : CountLocalGroups(column, patients));
        return [.. counts];
    }

    private IEnumerable<string> ListOmitted(AnalysisState state, ImmutableArray<double> totals)
    {
        var index = 0;
        foreach (var column in main.CreateDesign(state).Columns)
        {
            var groups = totals.Slice(index, CountGroups(column));
            index += groups.Length;
            if (groups.Any(SmallCountRule.IsSmall))
                yield return column.Term!.Name;
        }
    }

    private double[] ListPublishableEstimates(AnalysisState state, JobPatients patients)
    {
        var numbers = FitLocally(state, patients);
        var omitted = state.Find<HospitalEstimates>()!.Omitted;
        ClearWithheld(state, numbers, column => CountGroups(column) == 0 || omitted.Contains(column.Term!.Name));
        return [.. numbers, Math.Min(1, main.Cohort.Selection.Apply(patients).Count)];
    }

    private void ClearWithheld(AnalysisState state, double[] numbers, Predicate<DesignColumn> isWithheld)
    {
        foreach (var (k, _) in main.CreateDesign(state).Columns.Index().Where(column => isWithheld(column.Item)))
            numbers.AsSpan(2 * k, 2).Clear();
    }

    private double[] FitLocally(AnalysisState state, JobPatients patients)
    {
        var design = main.CreateDesign(state);
        var records = main.Cohort.Selection.Apply(patients);
        var noEstimates = new double[2 * design.Columns.Length];
        if (records.Count < (double)design.Columns.Length * patientsPerCoefficient)
            return noEstimates;
        var method = main.CreateInput(state).Method;
        var rows = main.Model.Tabulate(design, records, main.ComputeWeights(state, records));
        try
        {
            var numbers = ListNumbers(new Estimates(method, method.FitLocally(rows)));
            ClearWithheld(state, numbers, column => CountLocalGroups(column, patients).Any(SmallCountRule.IsSmall));
            return numbers;
        }
        catch (FaultException)
        {
            // The fit can fail, for example without any event. That must be indistinguishable from other missing
            // estimates.
            return noEstimates;
        }
    }

    private sealed record HospitalFit(string Name, double[] Numbers)
    {
        public bool HasPatients => Numbers[^1] > 0;

        public HospitalEstimate Read(int column) => new(Name, Numbers[2 * column], Numbers[2 * column + 1]);
    }

    /// <param name="Omitted">The terms that no hospital sends.</param>
    [StatePart("hospital-estimates")]
    private sealed record HospitalEstimates(ImmutableArray<string> Omitted, double[] Numbers);
}
