using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Fits;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Patients;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.Regression;

/// <summary>
/// Each hospital fits the model to its own patients. The figures are all or none, because the main model minus the
/// others' figures would reveal a hospital that withholds. So the first sum counts such hospitals. Only if there is
/// none, each hospital writes its estimates into its own place in a second sum, which makes them public.
/// </summary>
internal sealed class ByHospital(RegressionJob regression) : IAnalysis
{
    private const int Digits = 3;

    public Disclosure Limits { get; } = new(MostRounds: 2)
    {
        Sums =
        [
            "whether this hospital must withhold its own coefficients",
            "this hospital's own coefficients and their errors, which are published under its name",
        ],
        ShowsHospitals = true,
    };

    public VectorLengths Longest =>
        new(Numbers: 1) { PerHospital = WideNumbers.Measure(2 * regression.Plan.Model.WidestMethod.Columns) };

    public Step? NextStep(State state)
    {
        if (state.Sums == 0)
            return new SumStep("withhold", regression.Job, AskWhoWithholds(regression.Main.CreateInput(state)));
        if (state.Sums > 1 || state.Find<Withholding>()!.Hospitals > 0)
            return null;
        var hospitals = state.Find<FixedHospitals>()!.ToIds();
        var input = regression.Main.CreateInput(state);
        var question = new OwnFigures(
            hospitals, 2 * input.Method.Columns, (patients, stop) => FitAsync(input, patients, stop));
        return new SumStep("by-hospital", regression.Job, question);
    }

    public State Update(State state, OpenSum sum)
    {
        if (state.Sums == 0)
            return state.With(new Withholding(sum.Totals[0]));
        var numbers = WideNumbers.Read(sum.Totals.AsSpan()) ?? throw Minimiser.RefuseScale("large");
        return state.With(new HospitalEstimates(numbers));
    }

    public JobResult Finish(State state, JobResult result)
    {
        if (state.Find<HospitalEstimates>() is not { } estimates)
            return WarnOfWithholding(result);
        var design = regression.Main.CreateDesign(state);
        var hospitals = state.Find<FixedHospitals>()!.Names;
        var places = estimates.Numbers.Chunk(2 * design.Columns.Length).ToList();
        var single = new List<HospitalEstimateRow>();
        var pooled = new List<HeterogeneityRow>();
        foreach (var (k, column) in design.Columns.Index().Where(column => column.Item.Term is not null))
        {
            var studies = hospitals.Zip(places, (name, own) => new OwnEstimate(name, own[2 * k], own[2 * k + 1]))
                .ToArray();
            // A hospital still withholds if the first sum was forged.
            if (!Array.TrueForAll(studies, study => study.Exists))
                return WarnOfWithholding(result);
            var meta = new RandomEffects(studies);
            single.AddRange(studies.Select(study => meta.Describe(column.Name, study, Digits)));
            pooled.Add(meta.Summarise(column.Name));
        }
        return result.Add(HospitalEstimateRow.Table.Write(single)).Add(HeterogeneityRow.Table.Write(pooled))
            .Explain("Each hospital also fitted the model alone. For each coefficient, these estimates were combined "
                + "with random effects (DerSimonian and Laird), which gives tau², I² and Cochran's Q.");
    }

    private static JobResult WarnOfWithholding(JobResult result) => result.Warn(AnalysisFaults.EstimateMissing,
        "The result has no figures of single hospitals, because at least one hospital must withhold its own. Such a "
        + $"hospital has fewer than {result.MinimumCount} patients in a group or in a cell of outcome by term, too few "
        + "patients, or no finite estimate of a term. The main model includes all hospitals. Use fewer terms, or join "
        + "rare values.");

    private TableQuestion AskWhoWithholds(FitInput input) => new(Length: 1, async (patients, stop) =>
        [await FitAsync(input, patients, stop) is null ? 1 : 0]);

    // An estimate and its error for each column; null if this hospital withholds. The intercept gets zeros.
    private async ValueTask<double[]?> FitAsync(FitInput input, JobPatients patients, CancellationToken stop)
    {
        var method = input.Method;
        if (HasFewPatients(patients, method.Columns))
            return null;
        if (TryFit(method, await input.Read(patients, stop)) is not { } estimates)
            return null;
        var numbers = new double[2 * method.Columns];
        for (var k = method.HasIntercept ? 1 : 0; k < method.Columns; k++)
        {
            if (estimates.Publish(k, "") is not { Estimate: { } value, StandardError: > 0 and { } error })
                return null;
            if (!estimates.KeepsItsMeaning(k))
                return null;
            numbers[2 * k] = value;
            numbers[2 * k + 1] = error;
        }
        return numbers;
    }

    // An estimate and its error can determine the table of outcome by term. So its cells are groups too.
    private bool HasFewPatients(JobPatients patients, int coefficients)
    {
        var selection = regression.Selection;
        var counts = new CohortCounts(selection, CohortCounts.Count(selection, patients));
        var minimum = regression.Job.MinimumCount;
        var fewest = Math.Max(minimum, (double)coefficients * regression.Settings.PatientsPerCoefficient);
        if (counts.Used < fewest || counts.ListSmallGroups(minimum).Any())
            return true;
        var records = selection.Apply(patients);
        var outcome = new Variable(regression.Plan.Model.Outcome);
        var tables = selection.Groupings.Select(grouping =>
            new Grouping("", [.. grouping.Variables.Prepend(outcome).Select(one => ReadAsIndicator(one, records))]));
        return tables.SelectMany(table => table.Count(records)).Any(new SmallCounts(minimum).IsSmall);
    }

    // A number with two values at this hospital tells two groups apart, whatever its codes are.
    private static Variable ReadAsIndicator(Variable variable, Records records) =>
        !variable.HasLevels && variable.Value.Evaluate(records).Distinct().Take(3).ToArray() is [var first, _]
            ? new Variable(variable.Value.Test(value => value == first))
            : variable;

    // A failure depends on the patients, so it must look like any other reason to withhold.
    private static Estimates? TryFit(FitMethod method, PatientTable rows)
    {
        try
        {
            return new Estimates(method, method.Run(rows));
        }
        catch (FaultException)
        {
            return null;
        }
    }

    [StatePart("withholding")]
    private sealed record Withholding(double Hospitals);

    [StatePart("hospital-estimates")]
    private sealed record HospitalEstimates(double[] Numbers);
}
