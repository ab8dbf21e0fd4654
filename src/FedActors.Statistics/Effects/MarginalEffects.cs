//  Marginal effects
//      Each hospital predicts for its patients as if all were in one arm. The mean is that arm's standardised outcome.
//      With strata(hospital), each hospital predicts with its own intercept, and adds the error of that intercept.
//  Source:   Lane, Nelder, Biometrics 1982;38:613; Ye, Bannick, Yi, Shao, Stat. Theory Relat. Fields 2023;7:159
//            (the unconditional error).

using System.Numerics.Tensors;
using FedActors.Core.Numerics;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Statistics.FormulaFits.Hospitals;
using FedActors.Statistics.Inference;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.Effects;

/// <summary>One sum after the fit gives each arm's mean outcome, and its difference and ratio to the first arm.
/// </summary>
internal sealed class MarginalEffects(FormulaFit main, Treatment treatment, bool hasWeights) : IAnalysis
{
    // An estimate, its error, two ends, a p-value, a second error and the number needed to treat.
    private const int CellsOfEffect = 7;

    public AnalysisLimits Limits { get; } = new(MaxRounds: 1)
    {
        Sums = ["the model's predictions with every patient in each arm"],
        MaxCells = 4L * CellsOfEffect * treatment.Arms.Value.Levels.Length,
    };

    public MaxVectorLengths MaxVectorLengths =>
        MaxVectorLengths.ForReals(
            new VectorLayout(treatment.Arms.Value.Levels.Length, main.Model.WidestMethod.Columns).Length);

    public Step? NextStep(AnalysisState state)
    {
        if (state.Sums > 0 || !CanPredict(state))
            return null;
        var question = TableQuestion.AskForReals(CreateLayout(state).Length, patients => Sum(state, patients));
        return new SumStep("effects", main.Context, question);
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum) =>
        MultiWordEncoding.Read(sum.Totals.AsSpan()) is { } totals ? state.With(new Predicted(totals)) : state;

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        var estimates = main.Estimate(state);
        var counts = main.Cohort.Read(state);
        var isPooled = !result.IsWithinHospitals
            && !DerivedEffects.HidesTreatment(result, treatment.FindColumns(main.CreateDesign(state)), estimates);
        var hasCrudeRisks = main.Model.Spec is { PredictsRisks: true, Event: not null } && !counts.HasSeveralRows;
        if (hasCrudeRisks && isPooled && !hasWeights)
            result = treatment.AddCounts(treatment.WithLabels(result), counts);
        if (state.Find<Predicted>() is not { } predicted || !estimates.HasStandardErrors)
            return result.ExpectEffects().Warn(AnalysisFaults.EstimateMissing,
                "The result has no mean for each arm, because the fit has no finite estimates.");
        var sums = new Totals(CreateLayout(state), predicted.Numbers);
        var effects = ListEffects(state, sums).ToList();
        var terms = effects.ConvertAll(effect => Publish(effect, sums, estimates));
        if (terms.Exists(term => term.Estimate is null && term.Name.StartsWith("mean", StringComparison.Ordinal)))
            result = result.Warn(AnalysisFaults.EstimateMissing, "Some arms have no mean, because the model cannot "
                + "predict for some patients in that arm. Remove the aliased terms.");

        // Weights need not be those of a sample.
        var isSample = main.Fitting.Read(state).Moments!.MeanWeight == 1 && main.Model.Weights == WeightKind.None;
        var estimableEffects = effects.Where((_, k) => terms[k].Estimate is not null).ToList();
        var rows = estimableEffects.Select(effect => new MarginalRow(
            effect.Name,
            isSample ? sums.ComputeUnconditionalStandardError(effect.Slopes, estimates) : double.NaN,
            GetNumberNeededToTreat(effect)));
        foreach (var term in terms)
            result = result.AddEffect(term);
        return ExplainOffset(treatment.WithLabels(result))
            .Add(MarginalRow.Table.Write(rows))
            .Explain($"For each value of {Labels.Quote(treatment.Variable.Value)}, "
                + "we averaged the model's predictions as if all "
                + "patients had that value (standardisation). The intervals of means, differences and ratios come from "
                + "the delta method, with the patients' other values held fixed.");
    }

    private JobResult ExplainOffset(JobResult result)
    {
        if (main.Model.Formula.Offsets.IsEmpty)
            return result;
        var offset = string.Join(" + ", main.Model.Formula.Offsets.Select(expression => expression.Name));
        return result.AddLabel(ResultRoles.Offset, offset).Explain("The mean of each arm keeps each patient's own "
            + $"offset, {offset}, so it is not a rate per unit of follow-up.");
    }

    // A hospital without events has the risk 0 in every arm.
    private bool CanPredict(AnalysisState state) => main.Fitting.Read(state).Search!.Status switch
    {
        FitStatus.Converged => true,
        FitStatus.Separated => main.Model.SeparatesOnlyHospitals(main.CreateDesign(state), main.Estimate(state)),
        _ => false,
    };

    private double GetNumberNeededToTreat(Effect effect) =>
        main.Model.Spec.PredictsRisks && effect.Name.StartsWith("difference", StringComparison.Ordinal)
            ? 1 / effect.Value
            : double.NaN;

    private JobResult.Term Publish(Effect effect, Totals sums, Estimates estimates)
    {
        var slopes = sums.Differentiate(effect.Slopes);
        var size = Math.Max(slopes.Max(Math.Abs), double.Epsilon);
        if (!double.IsFinite(effect.Value) || !estimates.IsEstimable(Array.ConvertAll(slopes, slope => slope / size)))
            return JobResult.Term.Hide(effect.Name);
        var term = Significance.Describe(
            effect.Name, effect.Value, Math.Sqrt(sums.ComputeDeltaMethodVariance(effect.Slopes, estimates)),
            estimates.DegreesOfFreedom);
        if (!effect.Name.StartsWith("mean", StringComparison.Ordinal))
            return term;
        return main.Model.Spec.PredictsRisks
            ? term with { Low = Math.Max(0, term.Low!.Value), High = Math.Min(1, term.High!.Value), P = null }
            : term with { P = null };
    }

    private IEnumerable<Effect> ListEffects(AnalysisState state, Totals sums)
    {
        var names = Array.ConvertAll(
            treatment.ListArms(main.Cohort.Read(state)), arm => treatment.Arms.Value.Levels[arm]);
        var means = sums.Means;
        var arms = Enumerable.Range(0, names.Length).ToList();
        return
        [
            .. arms.Select(k => new Effect($"mean:{names[k]}", means[k], CreateGradient(k, 1, 0))),
            .. arms.Skip(1)
            .Select(k => new Effect($"difference:{names[k]}", means[k] - means[0], CreateGradient(k, 1, -1))),
            .. arms.Skip(1).Select(k => new Effect(
                $"logRatio:{names[k]}", Math.Log(means[k]) - Math.Log(means[0]),
                CreateGradient(k, 1 / means[k], -1 / means[0]))),
        ];

        double[] CreateGradient(int arm, double armSlope, double referenceSlope) =>
            [.. arms.Select(k => (k == arm ? armSlope : 0) + (k == 0 ? referenceSlope : 0))];
    }

    private VectorLayout CreateLayout(AnalysisState state) =>
        new(treatment.ListArms(main.Cohort.Read(state)).Length, main.CreateDesign(state).Columns.Length);

    private double[] Sum(AnalysisState state, JobPatients patients)
    {
        var fit = main.Fitting.Read(state);
        var design = main.CreateDesign(state);
        var method = main.Model.CreateMethod(design);
        var likelihood = (GlmLikelihood)method.Likelihood;
        var point = fit.Search!.Point;
        var records = main.Cohort.Selection.Apply(patients);
        var weights = main.ComputeWeights(state, records);
        var observed = main.Model.Tabulate(design, records, weights);
        var layout = CreateLayout(state);
        var sum = new LocalSum(layout, likelihood, point, method.Prepare(observed, fit, point));
        // Skip the manipulation check: the observed rows have passed it, and counterfactual rows have no outcomes.
        var withoutIntercept = likelihood with { Intercept = InterceptKind.None };
        var scaling = method with { ChecksForManipulation = false, Likelihood = withoutIntercept };
        var hasHospitalIntercepts = likelihood.Intercept == InterceptKind.EachHospital;
        var hospitalIntercept = hasHospitalIntercepts
            ? HospitalIntercept.Find(likelihood, scaling.Prepare(observed, fit, point), point)
            : null;
        if (hasHospitalIntercepts && hospitalIntercept is null)
            return sum.PredictOutcomes(observed);
        foreach (var (k, arm) in treatment.ListArms(main.Cohort.Read(state)).Index())
        {
            var assigned =
                scaling.Prepare(main.Model.Evaluate(design, records, weights, treatment.Assign(arm)), fit, point);
            sum.Predict(k, hospitalIntercept?.Apply(assigned) ?? assigned);
        }
        if (hospitalIntercept is { Information: > 0 })
            sum.AddIntercept(hospitalIntercept.Information);
        return sum.ToNumbers(observed);
    }

    /// <param name="Slopes">The derivatives of the value with respect to each arm's mean.</param>
    private sealed record Effect(string Name, double Value, double[] Slopes);

    /// <summary>The layout of the summed vector: each arm's predictions, the total weight, each arm's gradient with
    /// respect to the parameters, the covariance due to hospital intercepts, and the outer products of the patients'
    /// contributions.</summary>
    private sealed record VectorLayout(int Arms, int Columns)
    {
        /// <summary>The length of one patient's contribution: a prediction for each arm, the weight, the score vector,
        /// and the patient's influence on each prediction through the hospital's intercept.</summary>
        public int ContributionLength => InfluenceOffset + Arms;

        public int InfluenceOffset => Arms + 1 + Columns;

        public int InterceptsOffset => Arms + 1 + Arms * Columns;

        public int ProductsOffset => InterceptsOffset + PackedSymmetricMatrix.Length(Arms);

        public int Length => ProductsOffset + PackedSymmetricMatrix.Length(ContributionLength);
    }

    /// <summary>Builds one hospital's numbers.</summary>
    /// <param name="rows">The true rows, as the fit has them.</param>
    private sealed class LocalSum(VectorLayout layout, GlmLikelihood likelihood, double[] point, PatientTable rows)
    {
        private readonly double[][] _contributions = [.. likelihood.ListScores(rows, point).Select(
            double[] (score) => [.. new double[layout.Arms + 1], .. score, .. new double[layout.Arms]])];

        private readonly double[] _slopes = new double[layout.Arms * layout.Columns];
        private readonly double[] _byIntercept = new double[layout.Arms];
        private readonly double[] _ofIntercept = new double[PackedSymmetricMatrix.Length(layout.Arms)];

        private Distribution Distribution => field ??= likelihood.FindDistribution(point);

        public void Predict(int arm, PatientTable assigned)
        {
            var slopes = _slopes.AsSpan(arm * layout.Columns, layout.Columns);
            for (var row = 0; row < rows.Rows; row++)
            {
                var linearPredictor = assigned.ComputeLinearPredictor(row, point.AsSpan(0, layout.Columns));
                var slope = rows.GetWeight(row) * Distribution.GetMeanDerivative(linearPredictor);
                _contributions[rows.GetUnit(row)][arm] += rows.GetWeight(row) * Distribution.Predict(linearPredictor);
                TensorPrimitives.MultiplyAdd(assigned.Row(row), slope, slopes, slopes);
                _byIntercept[arm] += slope;
            }
        }

        /// <summary>With an infinite intercept, every arm has the outcome that all patients have.</summary>
        public double[] PredictOutcomes(PatientTable observed)
        {
            for (var row = 0; row < observed.Rows; row++)
            {
                var predictions = _contributions[observed.GetUnit(row)].AsSpan(0, layout.Arms);
                TensorPrimitives.Add(predictions, observed.GetWeight(row) * observed.Labels[row], predictions);
            }
            return ToNumbers(observed);
        }

        public void AddIntercept(double information)
        {
            OuterProducts.Add(_byIntercept, 1 / information, _ofIntercept);
            for (var row = 0; row < rows.Rows; row++)
            {
                var linearPredictor = rows.ComputeLinearPredictor(row, point.AsSpan(0, layout.Columns));
                var step = -rows.GetWeight(row) * Distribution.Evaluate(rows.Labels[row], linearPredictor)
                    .Gradient / information;
                var moves = _contributions[rows.GetUnit(row)].AsSpan(layout.InfluenceOffset);
                TensorPrimitives.MultiplyAdd(_byIntercept, step, moves, moves);
            }
        }

        public double[] ToNumbers(PatientTable observed)
        {
            for (var row = 0; row < observed.Rows; row++)
                _contributions[observed.GetUnit(row)][layout.Arms] += observed.GetWeight(row);
            var totals = Enumerable.Range(0, layout.Arms + 1).Select(k => _contributions.Sum(part => part[k]));
            return [.. totals, .. _slopes, .. _ofIntercept,
                .. OuterProducts.Sum(_contributions, layout.ContributionLength)];
        }
    }

    private sealed class Totals(VectorLayout layout, double[] numbers)
    {
        public double[] Means => Array.ConvertAll(numbers[..layout.Arms], sum => sum / Weight);

        private double Weight => numbers[layout.Arms];

        /// <summary>The slopes of an effect by the parameters.</summary>
        public double[] Differentiate(double[] meanGradient) =>
        [
            .. Enumerable.Range(layout.Arms + 1, layout.Columns).Select(first =>
                meanGradient.Select((slope, arm) => slope * numbers[first + arm * layout.Columns]).Sum() / Weight),
        ];

        /// <summary>The delta method, with the patients' inputs as fixed.</summary>
        public double ComputeDeltaMethodVariance(double[] meanGradient, Estimates estimates)
        {
            var coefficientVariance = estimates.GetVariance(Differentiate(meanGradient));
            if (estimates.Method.Likelihood.Intercept != InterceptKind.EachHospital)
                return coefficientVariance;
            if (estimates.Method.ChooseErrors(estimates.Fit) != StandardErrors.Model)
                return ComputeSandwichVariance(new double[layout.Arms + 1], meanGradient, estimates);
            var interceptVariance =
                QuadraticForm(
                    numbers[layout.InterceptsOffset..layout.ProductsOffset], meanGradient) / (Weight * Weight);
            return coefficientVariance + estimates.Dispersion * interceptVariance;
        }

        /// <summary>The sandwich error that also counts the sampling of the inputs.</summary>
        public double ComputeUnconditionalStandardError(double[] meanGradient, Estimates estimates)
        {
            double[] samplingGradient =
                [.. meanGradient.Select(slope => slope / Weight), -DeterministicSum.Dot(meanGradient, Means) / Weight];
            return Math.Sqrt(ComputeSandwichVariance(samplingGradient, meanGradient, estimates));
        }

        private static double QuadraticForm(double[] matrix, double[] vector) =>
            DeterministicSum.Dot(vector, OuterProducts.Multiply(matrix, vector));

        private double ComputeSandwichVariance(double[] samplingGradient, double[] meanGradient, Estimates estimates) =>
            QuadraticForm(
            numbers[layout.ProductsOffset..],
            [
                .. samplingGradient,
                .. estimates.SolveInformation(Differentiate(meanGradient)).Select(step => -step),
                .. meanGradient.Select(slope => slope / Weight),
            ]);
    }

    [StatePart("predicted-means")]
    private sealed record Predicted(double[] Numbers);
}
