//  Propensity weights
//      With the probability e of treatment, a treated row has the weight t/e, and an untreated one t/(1 - e).
//      t is 1 (ate), e (att) or e (1 - e) (overlap).
//  Source:   Li, Morgan, Zaslavsky, JASA 2018;113:390; Austin, Stuart, Stat. Med. 2015;34:3661 (balance).

using FedActors.Core.Dictionaries;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Statistics.Families;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Statistics.FormulaFits.Hospitals;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Patients;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.Regression;

/// <summary>Weights each row by its propensity score. After the propensity model is fitted, one secure sum gives the
/// covariate balance.</summary>
internal sealed class PropensityWeights : IAnalysis
{
    /// <summary>Austin's usual limit for a standardised difference.</summary>
    public const double MaxBalancedSmd = 0.1;

    // A variance below this share of the squared mean is a rounding error.
    private const double MinVariance = 1e-12;

    private const string Key = "propensity.formula";

    private static readonly BinomialDistribution Logistic = new();

    private readonly JobContext _job;
    private readonly FormulaModel _model;
    private readonly Estimand _estimand;
    private readonly Selection _selection;
    private readonly CohortCountStage _cohort;

    public PropensityWeights(
        JobContext job, FormulaModel model, Estimand estimand, Selection selection, CohortCountStage cohort)
    {
        _job = job;
        _model = model;
        _estimand = estimand;
        _selection = selection;
        _cohort = cohort;
        var widest = model.WidestMethod;
        Fitting = new ModelFitStage(job, "propensity", widest.MaxSums, CreateInput) { Widest = widest };
    }

    /// <summary>The part that must come before this one.</summary>
    public ModelFitStage Fitting { get; }

    /// <summary>Whether weights that leave the hospitals unbalanced count as <see cref="Confounding"/>.</summary>
    public bool MustBalanceHospitals { get; init; }

    /// <summary>Whether nothing but these weights keeps the hospitals from confounding the result.</summary>
    public bool IsOnlyAdjustment { get; init; }

    public AnalysisLimits Limits { get; } =
        new(MaxRounds: 1) { Sums = ["sums of the inputs among treated and untreated"] };

    public MaxVectorLengths MaxVectorLengths => MaxVectorLengths.ForReals(GetBalanceVectorLength(_model.WidestDesign));

    /// <summary>The model of the treatment. Null if small groups have left no term in it.</summary>
    /// <exception cref="FaultException">The formula has a fault.</exception>
    public static FormulaModel? Bind(
        PropensitySettings settings, DataDictionary dictionary, ModelChanges changes, bool hospitalsAlike)
    {
        var formula = Formula.Parse(settings.Formula, Key, dictionary).Change(changes).RequireFixed();
        if (hospitalsAlike)
            ComparisonFaults.RequirePooled(formula);
        var model = new FormulaModel(formula, new BinomialFamily().Bind(formula, new FamilyKeys()))
        {
            HospitalsAlike = hospitalsAlike,
        };
        var hasLostTerms = model.WidestDesign.Columns.IsEmpty && changes.LeftOut.Any(term => term.Key == Key);
        return hasLostTerms || changes.LeavesOut(Key, model.Outcome.Name) ? null : model;
    }

    /// <summary>The settings with an intercept for each hospital, unless they have one.</summary>
    public static PropensitySettings Stratify(PropensitySettings settings, DataDictionary dictionary)
    {
        var formula = Formula.Parse(settings.Formula, Key, dictionary);
        return RegressionPlan.AdjustsForHospital(formula)
            ? settings
            : settings with { Formula = $"{formula.Text} + strata(hospital)" };
    }

    /// <summary>Completes "Rows were weighted for".</summary>
    public static string Describe(Estimand estimand) => estimand switch
    {
        Estimand.Ate => "the average treatment effect (inverse probability weights)",
        Estimand.Att => "the average effect among the treated",
        _ => "the average effect in the overlap population (overlap weights)",
    };

    /// <summary>The result with a warning about these unbalanced terms, if there are any.</summary>
    public static JobResult WarnOfImbalance(JobResult result, string[] terms)
    {
        if (terms.Length == 0)
            return result;
        return result.Warn(AnalysisFaults.AssumptionDoubtful, "After weighting, the arms still differ by more than "
            + Invariant($"{MaxBalancedSmd} standard deviations in {TruncatedList.Quote(terms)}. ")
            + "Improve the propensity model.", terms);
    }

    /// <exception cref="FaultException">FA-4060: the propensity model has no finite fit.</exception>
    public AnalysisState Start(AnalysisState before)
    {
        if (Fitting.Read(before).Search!.Status == FitStatus.Converged)
            return before;
        throw new FaultException(new Fault(RegressionFaults.Separation,
            "The propensity model has no finite fit: some kinds of patients always get the same treatment.",
            "job.propensity.formula", "Leave those patients out with job.where, or merge rare values of a term."));
    }

    public Step? NextStep(AnalysisState state)
    {
        if (state.Sums > 0)
            return null;
        var length = GetBalanceVectorLength(CreateDesign(state));
        return new SumStep("balance", _job, TableQuestion.AskForReals(length, patients => SumArms(state, patients)));
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        var totals = MultiWordEncoding.Read(sum.Totals.AsSpan()) ?? throw Minimiser.CreateScaleFault("large");
        state = state.With(new BalanceTotals(totals));
        var hospitals = new HospitalBalance(totals[..HospitalBalance.Length]);
        if (!_model.HospitalsAlike)
            state = CheckHospitals(state, hospitals);
        return hospitals.FindRemaining()?.AddTo(state, _job) ?? state;
    }

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        var design = CreateDesign(state);
        var totals = state.Find<BalanceTotals>()!.Numbers;
        var hospitals = new HospitalBalance(totals[..HospitalBalance.Length]);
        totals = totals[HospitalBalance.Length..];
        ArmSums[] arms = [.. totals.Chunk(totals.Length / 2).Select(numbers => new ArmSums(numbers))];
        var columns = design.Columns.Index().Where(column => column.Item.Term is not null).ToList();
        var rows = columns.ConvertAll(column => Compare(column.Item.Name, arms[0], arms[1], column.Index));
        var sizes = arms.Zip([ArmSizeRow.Untreated, ArmSizeRow.Treated], (arm, name) =>
        {
            var count = result.SmallCounts.Round(arm.Rows);
            // With equal weights, the effective size is the count itself.
            var hasEqualWeights = Math.Abs(arm.EffectiveSize - arm.Rows) < 1e-6;
            return new ArmSizeRow(name, count, hasEqualWeights ? count : arm.EffectiveSize);
        });
        result = result.Add(BalanceRow.Table.Write([.. rows, hospitals.ToBalanceRow()]))
            .Add(ArmSizeRow.Table.Write(sizes))
            .Explain($"Propensity scores came from the logistic regression {_model.Formula.Text}. Rows were weighted "
                + $"for {Describe(_estimand)}, without trimming. The standard errors treat the weights as known. A "
                + "standardised mean difference divides by the square root of the mean of both arms' unweighted "
                + "variances.");
        if (_model.Outcome is { Column.Values: [_, var treated] })
            result = result.Explain($"Treated means {_model.Outcome.Name} = {treated}.");
        string[] unbalanced = [.. rows.Where(row => Math.Abs(row.SmdAfter) > MaxBalancedSmd).Select(row => row.Term)];
        result = WarnOfImbalance(result, unbalanced);
        if (arms.Any(arm => arm.EffectiveSize < arm.Rows / 10))
            result = result.Warn(AnalysisFaults.AssumptionDoubtful, "A few patients have most of the weight of an arm: "
                + "its effective size is below a tenth of its rows. Consider estimand = overlap.");
        result = result.Explain(hospitals.AreArmsHospitals
            ? "The hospital has no standardised difference, because no hospital has patients in both arms."
            : "The difference for the hospital refers to each hospital's share of treated patients.");
        return _model.HospitalsAlike
            ? result
            : hospitals.AddTo(result, MaxBalancedSmd, _model.Formula.HasHospitalStrata);
    }

    /// <summary>The weight of each record. It stays at the hospital.</summary>
    public double[] Compute(AnalysisState state, PatientRecords records)
    {
        var design = CreateDesign(state);
        var method = _model.CreateMethod(design);
        var fit = Fitting.Read(state);
        var point = fit.Search!.Point;
        var rows = method.Prepare(_model.Tabulate(design, records, weights: null), fit, point);
        var weights = new double[rows.Rows];
        // The intercept of a hospital with one arm is infinite, so its patients are certain to be in that arm.
        var isCertain = _model.Formula.HasHospitalStrata && HospitalBalance.HasOneArm(rows);
        for (var row = 0; row < weights.Length; row++)
        {
            var propensity = isCertain ? rows.Labels[row] : Logistic.Predict(rows.ComputeLinearPredictor(row, point));
            var complement = isCertain ? 1 - propensity : Logistic.Predict(-rows.ComputeLinearPredictor(row, point));
            var tilting = _estimand switch
            {
                Estimand.Ate => 1,
                Estimand.Att => propensity,
                _ => propensity * complement,
            };
            weights[row] = tilting / (rows.Labels[row] == 1 ? propensity : complement);
        }
        return weights;
    }

    private static int GetBalanceVectorLength(Design design) =>
        HospitalBalance.Length + 2 * ArmSums.GetLength(design.Columns.Length);

    private AnalysisState CheckHospitals(AnalysisState state, HospitalBalance hospitals)
    {
        const string Alike = "If the propensity model makes patients of different hospitals comparable, write "
            + "hospitals-alike = true, and remove any strata(hospital).";
        var treatment = _model.Outcome.Name;
        if (hospitals.AreArmsHospitals)
            throw SettingFault.Refuse(ComparisonFaults.ArmsAreHospitals, Key, "No hospital has patients in both arms "
                + $"of '{treatment}', so any difference between hospitals would pass for its effect.", Alike);
        if (!MustBalanceHospitals || !hospitals.IsUnbalanced(MaxBalancedSmd))
            return state;
        if (!RegressionPlan.AdjustsForHospital(_model.Formula))
            return state.With(new Confounding([treatment]));
        if (!IsOnlyAdjustment)
            return state;
        throw SettingFault.Refuse(ComparisonFaults.ArmsAreHospitals, Key,
            $"No weight balances the hospitals, because some have nearly all patients in one arm of '{treatment}'.",
            $"Set propensity.estimand = overlap. {Alike}");
    }

    private Design CreateDesign(AnalysisState state) => _model.CreateDesign(_cohort.Read(state));

    private FitInput CreateInput(AnalysisState state)
    {
        var design = CreateDesign(state);
        return new FitInput(_model.CreateMethod(design),
            (patients, _) => new(_model.Tabulate(design, _selection.Apply(patients), weights: null)));
    }

    private double[] SumArms(AnalysisState state, JobPatients patients)
    {
        var records = _selection.Apply(patients);
        var rows = _model.Tabulate(CreateDesign(state), records, Compute(state, records));
        return [.. HospitalBalance.Sum(rows), .. ArmSums.Sum(rows, arm: 0), .. ArmSums.Sum(rows, arm: 1)];
    }

    private static BalanceRow Compare(string term, ArmSums untreated, ArmSums treated, int column)
    {
        var variance = (untreated.Variance(column) + treated.Variance(column)) / 2;
        var size = Math.Max(Math.Abs(untreated.Mean(column)), Math.Abs(treated.Mean(column)));
        var deviation = variance > MinVariance * size * size ? Math.Sqrt(variance) : double.NaN;
        return new BalanceRow(term,
            untreated.Mean(column), treated.Mean(column), (treated.Mean(column) - untreated.Mean(column)) / deviation,
            untreated.WeightedMean(column), treated.WeightedMean(column),
            (treated.WeightedMean(column) - untreated.WeightedMean(column)) / deviation);
    }

    [StatePart("balance-totals")]
    private sealed record BalanceTotals(double[] Numbers);

    // The sums of one arm: rows, weights, squared weights. Then for each column: values, squares, weighted values.
    private sealed class ArmSums(double[] numbers)
    {
        private const int RowsOffset = 0, WeightsOffset = 1, SquaredWeightsOffset = 2;
        private const int SquaresOffset = 1, WeightedOffset = 2, Width = 3;

        public double Rows => numbers[RowsOffset];

        /// <summary>Source: Kish, Survey Sampling, 1965.</summary>
        public double EffectiveSize => numbers[WeightsOffset] * numbers[WeightsOffset] / numbers[SquaredWeightsOffset];

        /// <summary>The length of the sums for this many columns, which is also the offset of the next
        /// column.</summary>
        public static int GetLength(int columns) => Width * (1 + columns);

        public static double[] Sum(PatientTable rows, int arm)
        {
            var sums = new double[GetLength(rows.Features)];
            foreach (var row in Enumerable.Range(0, rows.Rows).Where(row => rows.Labels[row] == arm))
            {
                var weight = rows.GetWeight(row);
                sums[RowsOffset]++;
                sums[WeightsOffset] += weight;
                sums[SquaredWeightsOffset] += weight * weight;
                for (var k = 0; k < rows.Features; k++)
                {
                    var value = rows.Row(row)[k];
                    sums[GetLength(k)] += value;
                    sums[GetLength(k) + SquaresOffset] += value * value;
                    sums[GetLength(k) + WeightedOffset] += weight * value;
                }
            }
            return sums;
        }

        public double Mean(int column) => numbers[GetLength(column)] / Rows;

        public double Variance(int column) =>
            (numbers[GetLength(column) + SquaresOffset] - numbers[GetLength(column)] * Mean(column)) / (Rows - 1);

        public double WeightedMean(int column) => numbers[GetLength(column) + WeightedOffset] / numbers[WeightsOffset];
    }
}
