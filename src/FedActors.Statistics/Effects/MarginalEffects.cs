//  Marginal effects
//      Each hospital predicts for its patients as if all were in one arm. The mean is that arm's standardised outcome.
//  Source:   Lane, Nelder, Biometrics 1982;38:613; Ye, Bannick, Yi, Shao, Stat. Theory Relat. Fields 2023;7:159
//            (the unconditional error).

using System.Numerics.Tensors;
using FedActors.Core.Numerics;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Statistics.Numerics;
using FedActors.Tables.Faults;
using FedActors.Tables.Numerics;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.Effects;

/// <summary>One sum after the fit gives each arm's mean outcome, and its difference and ratio to the first arm.
/// </summary>
internal sealed class MarginalEffects(FormulaFit main, Treatment treatment) : IAnalysis
{
    // An estimate, its error, two ends, a p-value, a second error and the number needed to treat.
    private const int CellsOfEffect = 7;

    public Disclosure Limits { get; } = new(MostRounds: 1)
    {
        Sums = ["the model's predictions with every patient in each arm"],
        MostCells = 3L * CellsOfEffect * treatment.Arms.Value.Levels.Length,
    };

    public VectorLengths Longest =>
        VectorLengths.OfReals(new Shape(treatment.Arms.Value.Levels.Length, main.Model.WidestMethod.Columns).Length);

    public Step? NextStep(State state)
    {
        if (state.Sums > 0 || main.Fitting.Read(state).Search!.Status != FitStatus.Converged)
            return null;
        var question = TableQuestion.AskForReals(Measure(state).Length, patients => Sum(state, patients));
        return new SumStep("effects", main.Job, question);
    }

    public State Update(State state, OpenSum sum) =>
        WideNumbers.Read(sum.Totals.AsSpan()) is { } totals ? state.With(new Predicted(totals)) : state;

    public JobResult Finish(State state, JobResult result)
    {
        var estimates = main.Estimate(state);
        if (state.Find<Predicted>() is not { } predicted || !estimates.HasErrors)
            return result.AddEffects().Warn(AnalysisFaults.EstimateMissing,
                "The result has no mean for each arm, because the fit has no finite estimates.");
        var sums = new Totals(Measure(state), predicted.Numbers);
        var effects = ListEffects(state, sums).ToList();
        var terms = effects.ConvertAll(effect => Publish(effect, sums, estimates));
        if (terms.Exists(term => term.Estimate is null && term.Name.StartsWith("mean", StringComparison.Ordinal)))
            result = result.Warn(AnalysisFaults.EstimateMissing, "Some arms have no mean, because the model cannot "
                + "predict for some patients in that arm. Remove the aliased terms.");

        // Weights need not be those of a sample.
        var isSample = main.Fitting.Read(state).Moments!.MeanWeight == 1 && main.Model.Weights == WeightKind.None;
        var rows = effects.Zip(terms).Where(one => one.Second.Estimate is not null).Select(one => new MarginalRow(
            one.First.Name,
            isSample ? sums.MeasureUnconditional(one.First.Slopes, estimates) : double.NaN, FindNeeded(one.First)));
        return treatment.AddNames(result).AddEffects(terms)
            .Add(MarginalRow.Table.Write(rows))
            .Explain($"For each value of {treatment.Arms.Name}, we averaged the model's predictions as if all patients "
                + "had that value (standardisation). The intervals of means, differences and ratios come from the "
                + "delta method, with the patients' other values as fixed.");
    }

    private double FindNeeded(Effect effect) =>
        main.Model.Form.PredictsRisks && effect.Name.StartsWith("difference", StringComparison.Ordinal)
            ? 1 / effect.Value
            : double.NaN;

    private JobResult.Term Publish(Effect effect, Totals sums, Estimates estimates)
    {
        var slopes = sums.Differentiate(effect.Slopes);
        var size = Math.Max(slopes.Max(Math.Abs), double.Epsilon);
        if (!double.IsFinite(effect.Value) || !estimates.IsEstimable(Array.ConvertAll(slopes, slope => slope / size)))
            return JobResult.Term.Hide(effect.Name);
        var term = Significance.Describe(
            effect.Name, effect.Value, Math.Sqrt(estimates.ReadVariance(slopes)), estimates.Freedom);
        if (!effect.Name.StartsWith("mean", StringComparison.Ordinal))
            return term;
        return main.Model.Form.PredictsRisks
            ? term with { Low = Math.Max(0, term.Low!.Value), High = Math.Min(1, term.High!.Value), P = null }
            : term with { P = null };
    }

    private IEnumerable<Effect> ListEffects(State state, Totals sums)
    {
        var names = Array.ConvertAll(
            treatment.ListArms(main.Cohort.Read(state)), arm => treatment.Arms.Value.Levels[arm]);
        var means = sums.Means;
        var arms = Enumerable.Range(0, names.Length).ToList();
        return
        [
            .. arms.Select(k => new Effect($"mean:{names[k]}", means[k], Weigh(k, 1, 0))),
            .. arms.Skip(1).Select(k => new Effect($"difference:{names[k]}", means[k] - means[0], Weigh(k, 1, -1))),
            .. arms.Skip(1).Select(k => new Effect(
                $"logRatio:{names[k]}", Math.Log(means[k]) - Math.Log(means[0]),
                Weigh(k, 1 / means[k], -1 / means[0]))),
        ];

        double[] Weigh(int arm, double own, double first) =>
            [.. arms.Select(k => (k == arm ? own : 0) + (k == 0 ? first : 0))];
    }

    private Shape Measure(State state) =>
        new(treatment.ListArms(main.Cohort.Read(state)).Length, main.CreateDesign(state).Columns.Length);

    private double[] Sum(State state, JobPatients patients)
    {
        var fit = main.Fitting.Read(state);
        var design = main.CreateDesign(state);
        var method = main.Model.CreateMethod(design);
        var point = fit.Search!.Point;
        var distribution = ((GlmLikelihood)method.Likelihood).FindDistribution(point);
        var records = main.Cohort.Selection.Apply(patients);
        var weights = main.Weigh(state, records);
        var rows = method.Prepare(main.Model.Tabulate(design, records, weights), fit, point);

        var shape = Measure(state);
        double[][] parts = [.. method.Likelihood.ListScores(rows, point).Select(
            double[] (score) => [.. new double[shape.Arms + 1], .. score])];
        for (var row = 0; row < rows.Rows; row++)
            parts[rows.UnitOf(row)][shape.Arms] += rows.GetWeight(row);
        var slopes = new double[shape.Arms * shape.Columns];
        // The true rows have passed the tripwire. The outcomes do not belong to the rows of another arm.
        var imagined = method with { IsJudged = false };
        foreach (var (k, arm) in treatment.ListArms(main.Cohort.Read(state)).Index())
        {
            var assigned =
                imagined.Prepare(main.Model.Evaluate(design, records, weights, treatment.Assign(arm)), fit, point);
            var own = slopes.AsSpan(k * shape.Columns, shape.Columns);
            for (var row = 0; row < rows.Rows; row++)
            {
                var score = assigned.Score(row, point.AsSpan(0, shape.Columns));
                var weight = rows.GetWeight(row);
                parts[rows.UnitOf(row)][k] += weight * distribution.Predict(score);
                TensorPrimitives.MultiplyAdd(assigned.Row(row), weight * distribution.Slope(score), own, own);
            }
        }
        var totals = Enumerable.Range(0, shape.Arms + 1).Select(k => parts.Sum(part => part[k]));
        return [.. totals, .. slopes, .. OuterProducts.Sum(parts, shape.Part)];
    }

    /// <param name="Slopes">Of the value, by each arm's mean.</param>
    private sealed record Effect(string Name, double Value, double[] Slopes);

    /// <summary>The sum holds each arm's predictions and the weight. Then each arm's slopes by the parameters. Then
    /// the products of the patients' parts.</summary>
    private sealed record Shape(int Arms, int Columns)
    {
        /// <summary>The length of one patient's part: her predictions, her weight and her score.</summary>
        public int Part => Arms + 1 + Columns;

        public int ProductsAt => Arms + 1 + Arms * Columns;

        public int Length => ProductsAt + PackedUpper.Length(Part);
    }

    private sealed class Totals(Shape shape, double[] numbers)
    {
        public double[] Means => Array.ConvertAll(numbers[..shape.Arms], sum => sum / Weight);

        private double Weight => numbers[shape.Arms];

        /// <summary>The slopes of an effect by the parameters.</summary>
        public double[] Differentiate(double[] byMeans) =>
        [
            .. Enumerable.Range(shape.Arms + 1, shape.Columns).Select(first =>
                byMeans.Select((slope, arm) => slope * numbers[first + arm * shape.Columns]).Sum() / Weight),
        ];

        /// <summary>The sandwich error that also counts the sampling of the inputs.</summary>
        public double MeasureUnconditional(double[] byMeans, Estimates estimates)
        {
            double[] influence =
            [
                .. byMeans.Select(slope => slope / Weight), -EightLanes.Dot(byMeans, Means) / Weight,
                .. estimates.SolveInformation(Differentiate(byMeans)).Select(step => -step),
            ];
            return Math.Sqrt(EightLanes.Dot(influence, OuterProducts.Multiply(numbers[shape.ProductsAt..], influence)));
        }
    }

    [StatePart("predicted-means")]
    private sealed record Predicted(double[] Numbers);
}
