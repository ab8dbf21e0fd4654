//  The propensity model of a job with differential privacy, and its table of balance
//  Sensitivity: a patient writes to the sums of their own arm. The scales give a typical patient the length 0.5, and
//            the node clips all vectors to the length 1.

using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Text;
using FedActors.Statistics.Families;
using FedActors.Statistics.FormulaFits;
using FedActors.Statistics.NoisyFits;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Statistics.Regression;

/// <summary>Fits the propensity model, and then measures the balance in one sum.</summary>
internal sealed class NoisyPropensity : IAnalysis
{
    private const int BalanceParts = 50;

    // Of the squared error in the propensity's linear predictor, times the root of the patients. The weighted estimate
    // is corrected for the first order of that error, and this limits the second.
    private const double MaxSecondOrder = 6;

    // An arm's sums begin with its patients, their weights, and the squares of those.
    private const int Totals = 3;
    private const double TotalScale = 0.14, SquaredWeightScale = 0.07;

    // Each column then has its values, their squares, and its weighted values.
    private const double ValueScale = 0.27, SquareScale = 0.09;

    private readonly FormulaModel _model;
    private readonly Estimand _estimand;
    private readonly ImmutableArray<DesignColumn> _columns;

    /// <param name="columns">The model's slopes.</param>
    /// <param name="places">Their places in the <paramref name="table"/>.</param>
    public NoisyPropensity(
        FormulaModel model, Estimand estimand, ImmutableArray<DesignColumn> columns, ImmutableArray<int> places,
        NoisyColumns table, FitBudget budget)
    {
        _model = model;
        _estimand = estimand;
        _columns = columns;
        var fit = new NoisyModel(Index: 0, table, new NoisyGlm.Logistic(), places)
        {
            Free = [.. Enumerable.Range(0, places.Length + 1)],
            Hospitals = model.Formula.HasHospitalStrata ? HospitalRule.Within : HospitalRule.Pooled,
            PredictsTreatment = true,
            CountParts = budget.Share(_ => Math.Sqrt(places.Length + 1)),
        };
        budget.Reserve(BalanceParts);
        Plan = new PropensityPlan(fit, estimand != Estimand.Ate, estimand == Estimand.Overlap);
    }

    public PropensityPlan Plan { get; }

    public AnalysisLimits Limits => field ??= new(MaxRounds: 1)
    {
        Sums = ["sums of the inputs among treated and untreated, with differential privacy"],
        Noise = [Plan.Model.Cohort.PlanNoise(BalanceParts, rounds: 1)],
    };

    public MaxVectorLengths MaxVectorLengths => new(2 * ArmLength);

    private int ArmLength => Totals + 3 * _columns.Length;

    /// <summary>Adds what the model needs of a row.</summary>
    /// <exception cref="Protocol.Faults.FaultException">The model has a part that no proof covers.</exception>
    public static void SelectRows(FormulaModel model, Selection selection)
    {
        var formula = model.Formula;
        if (!formula.HasIntercept || !formula.Offsets.IsEmpty)
            throw NoiseFaults.RefuseUnproven(formula.Key, "a propensity model with an offset or without an intercept",
                "Keep the intercept, and write any offset as a term.");
        var outcomeEvent = selection.Event;
        new BinomialFamily().SelectOutcome(model, selection);
        selection.Event = outcomeEvent;
        selection.RequireFormula(formula);
    }

    public IEnumerable<IAnalysis> ListStages() => [.. Plan.Model.ListStages(), this];

    /// <summary>Why the weights cannot be trusted, in a sentence; null if they can.</summary>
    public string? FindRefusal(AnalysisState state)
    {
        var fit = Plan.Model.Read(state);
        var coefficients = new NoisyCoefficients(fit);
        var squaredError = coefficients.PointNoise * Plan.Model.Size / fit.Variance;
        return coefficients.HasEstimates && squaredError * Math.Sqrt(fit.Patients) <= MaxSecondOrder
            ? null
            : "The propensity model is too noisy to balance the arms.";
    }

    public Step? NextStep(AnalysisState state)
    {
        if (state.Sums > 0)
            return null;
        var fit = Plan.Model.Read(state);
        return fit.CreateSumStep("balance", 2 * ArmLength, BalanceParts, hospital =>
            new Query(new RowWeighting(Plan, fit, hospital), Plan.Model.Columns, [.. ListScales(fit)]));
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum) =>
        state.With(new NoisyBalance([.. sum.Totals], sum.Noise));

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        result = result.Explain($"Propensity scores came from the logistic regression {_model.Formula.Text}, with "
            + $"differential privacy. Rows were weighted for {PropensityWeights.Describe(_estimand)}, without "
            + "trimming. The standard errors account for both the sampling error and the noise in the propensity "
            + "scores.");
        if (_model.Outcome is { Column.Values: [_, var treated] })
            result = result.Explain($"Treated means {_model.Outcome.Name} = {treated}.");
        var (totals, noise) = state.Find<NoisyBalance>()!;
        double[][] arms = [.. totals.Chunk(ArmLength)];
        var margin = Inference.Interval.Z975 * noise / GetScale(ValueScale, _columns.Length)
            * Math.Sqrt(arms.Sum(arm => Math.Pow(TotalScale / Math.Min(arm[0], arm[1]), 2)));
        if (FindRefusal(state) is not null || !(margin < 1) || arms.Any(arm => Math.Min(arm[0], arm[1]) <= 0))
            return result.Warn(NoiseFaults.HiddenByNoise,
                "The noise hides the balance of the arms. Include more patients, or raise privacy.epsilon.");
        var fit = Plan.Model.Read(state);
        var ofModel = Inference.Interval.Z975 * Math.Sqrt(new NoisyCoefficients(fit).PointNoise / fit.Variance);
        return AddSizes(AddBalance(result, arms, ListScales(fit), margin, ofModel), arms, noise);
    }

    private static double GetScale(double scale, int columns) => scale / Math.Sqrt(Math.Max(1, columns));

    private static BalanceRow Shrink(BalanceRow row, double kept)
    {
        var shift = (1 - kept) * (row.TreatedWeighted - row.UntreatedWeighted) / 2;
        return row with
        {
            UntreatedWeighted = row.UntreatedWeighted + shift,
            TreatedWeighted = row.TreatedWeighted - shift,
            SmdAfter = kept * row.SmdAfter,
        };
    }

    // With these, the columns have about the mean 0 and the variance 1.
    private static ColumnScale[] ListScales(CurrentFit fit) =>
    [
        .. fit.Scales.Select((scale, k) => new ColumnScale(
            scale.Centre + scale.Scale * fit.Coordinates.Means[k + 1], scale.Scale * fit.Coordinates.Spreads[k + 1])),
    ];

    private JobResult AddSizes(JobResult result, double[][] arms, double noise)
    {
        var sizes = arms.Zip([ArmSizeRow.Untreated, ArmSizeRow.Treated], (arm, name) =>
        {
            var patients = Plan.Model.Cohort.RoundOrSuppress(arm[0] / TotalScale, noise / TotalScale);
            var effective = Math.Pow(arm[1] / TotalScale, 2) / (arm[2] / SquaredWeightScale);
            var shown = arm[2] > 4 * noise ? Math.Min(Math.Round(effective), patients) : double.NaN;
            return new ArmSizeRow(name, PublishedCount.Unrounded(patients), shown);
        });
        return result.Add(ArmSizeRow.Table.Write(sizes));
    }

    // With overlap weights, a difference after weighting is the model's score, which the fit's own sums have found to
    // be 0. The table weighs both measurements by their noise. The warning relies only on the new one.
    private JobResult AddBalance(JobResult result, double[][] arms, ColumnScale[] scales, double ofSum, double ofModel)
    {
        var rows = _columns.Select((column, k) => Compare(column.Name, arms, scales[k], Totals + 3 * k)).ToList();
        var margin = double.Hypot(ofSum, ofModel);
        var kept = _estimand == Estimand.Overlap ? Math.Pow(ofModel / margin, 2) : 1;
        result = result.Add(BalanceRow.Table.Write(rows.Select(row => Shrink(row, kept)))).Explain(
            "A standardised mean difference divides by the square root of the mean of both arms' unweighted variances. "
            + $"The noise gives each a 95% margin of about {NumberText.Of(ofSum, 2)}.");
        if (kept < 1)
            result = result.Explain("The differences after weighting also use the sums of the propensity model, which "
                + $"narrows their margin to {NumberText.Of(ofSum * Math.Sqrt(kept), 2)}.");
        var unbalanced = rows.Where(row => Math.Abs(row.SmdAfter) > PropensityWeights.MaxBalancedSmd + margin);
        return PropensityWeights.WarnOfImbalance(result, [.. unbalanced.Select(row => row.Term)]);
    }

    /// <param name="first">The place of the column's sums within an arm's.</param>
    private BalanceRow Compare(string term, double[][] arms, ColumnScale scale, int first)
    {
        var ofValue = TotalScale / GetScale(ValueScale, _columns.Length);
        var ofSquare = TotalScale / GetScale(SquareScale, _columns.Length);
        var means = Array.ConvertAll(arms, arm => ofValue * arm[first] / arm[0]);
        var weighted = Array.ConvertAll(arms, arm => ofValue * arm[first + 2] / arm[1]);
        var variance = arms.Zip(means, (arm, mean) => ofSquare * arm[first + 1] / arm[0] - mean * mean).Average();
        var deviation = Math.Sqrt(Math.Max(variance, 0.25));
        return new BalanceRow(term,
            Restore(means[0]), Restore(means[1]), (means[1] - means[0]) / deviation,
            Restore(weighted[0]), Restore(weighted[1]), (weighted[1] - weighted[0]) / deviation);

        double Restore(double standardised) => scale.Centre + scale.Scale * standardised;
    }

    private sealed record Query(RowWeighting Weighting, ImmutableArray<int> Columns, ImmutableArray<ColumnScale> Scales)
        : IPatientQuery
    {
        public int ScratchLength => Weighting.Length;

        public void Write(PatientRows patient, Span<double> vector)
        {
            foreach (var row in patient)
            {
                var weight = Weighting.Evaluate(row, patient.Scratch).Weight;
                var arm = vector[((int)row.Treatment * vector.Length / 2)..];
                arm[0] += row.Weight * TotalScale;
                arm[1] += row.Weight * TotalScale * weight;
                arm[2] += row.Weight * SquaredWeightScale * weight * weight;
                for (var k = 0; k < Columns.Length; k++)
                {
                    var value = Scales[k].Standardise(row.Terms[Columns[k]]);
                    var sums = arm[(Totals + 3 * k)..];
                    sums[0] += row.Weight * GetScale(ValueScale, Columns.Length) * value;
                    sums[1] += row.Weight * GetScale(SquareScale, Columns.Length) * value * value;
                    sums[2] += row.Weight * GetScale(ValueScale, Columns.Length) * weight * value;
                }
            }
        }
    }

    [StatePart("noisy-balance")]
    private sealed record NoisyBalance(double[] Totals, double Noise);
}
