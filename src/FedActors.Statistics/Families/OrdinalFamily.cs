//  The proportional-odds model
//      logit P(y <= k) = threshold k - x b, with the signs and the names of R's polr. The loss is convex.
//  Source:   McCullagh, J. R. Stat. Soc. B 1980;42:109; Pratt, JASA 1981;76:103 (convexity).

using System.Collections.Immutable;
using System.Numerics.Tensors;
using FedActors.Core.Numerics;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Families;

/// <summary><c>family = ordinal</c>.</summary>
internal sealed class OrdinalFamily : RegressionFamily
{
    public override string Name => "ordinal";

    public override ModelSpec Bind(Formula formula, FamilyKeys keys)
    {
        if (!formula.HasIntercept)
            throw formula.Refuse("The thresholds take the place of the intercept.", "Remove the -1 or the 0.");
        return new OrdinalSpec(formula);
    }
}

/// <summary>A proportional-odds model, bound to a formula.</summary>
internal sealed class OrdinalSpec(Formula formula) : CategoricalSpec(formula, isOrdered: true)
{
    public override string Title => "a proportional-odds logistic regression";
    public override ModelOptions Options => ModelOptions.Usual | ModelOptions.Penalty | ModelOptions.HospitalStrata;

    public override InterceptKind Intercept =>
        Formula.HasHospitalStrata ? InterceptKind.EachHospital : InterceptKind.Thresholds;

    public override Likelihood CreateLikelihood(Design design) => Formula.HasHospitalStrata
        ? new HospitalShift(design.Columns.Length, ListClasses(design), FixedThresholds: 1)
        : new ProportionalOdds(design.Columns.Length, ListClasses(design));

    // The checks take an ordered outcome as a number. Its middle classes differ between hospitals by nature.
    public override void DeclareOutcome(Selection selection) => selection.Outcome = Outcome with { Levels = [] };

    public override string GetOutcomeLabel(Design design, Labels labels) =>
        $"{labels.GetLabel(Outcome)} (towards {labels.GetLevelLabel(Outcome, ListClasses(design)[^1])})";

    public override IEnumerable<Coefficient> ListCoefficients(Design design, List<Coefficient> columns, Labels labels)
    {
        if (Formula.HasHospitalStrata)
            return columns;
        var classes = ListClasses(design);
        var thresholds = classes.Zip(classes.Skip(1), (below, above) => new Coefficient(
            $"{Outcome.Levels[below]}|{Outcome.Levels[above]}",
            $"Threshold: {labels.GetLevelLabel(Outcome, below)} | {labels.GetLevelLabel(Outcome, above)}", Term: null));
        return columns.Concat(thresholds);
    }

    public override IEnumerable<string> Describe(Design design) =>
    [
        $"The order of the outcome is "
            + $"{string.Join(" < ", ListClasses(design).Select(level => Outcome.Levels[level]))}. An odds ratio above "
            + "1 means a later value. The model assumes the same odds ratio at each threshold, which was not tested.",
        .. base.Describe(design),
    ];

    /// <summary>Each hospital shifts all thresholds by an intercept of its own. The distances are common.</summary>
    /// <param name="FixedThresholds">The first thresholds that stay 0. A fit needs one, because the intercepts take
    /// its place.</param>
    private sealed record HospitalShift(int Columns, ImmutableArray<int> Classes, int FixedThresholds)
        : ProfileLikelihood(Columns)
    {
        protected override RowLikelihood FullLikelihood { get; } = new ProportionalOdds(Columns + 1, Classes);

        protected override int[] SharedParameters { get; } =
            [.. Enumerable.Range(1, Columns), .. Enumerable.Range(Columns + 1, Math.Max(0, Classes.Length - 1))
                .Skip(FixedThresholds)];

        protected override int[] LocalParameters => [0];

        public override double[] CreateInitialParameters(ColumnMoments moments)
        {
            var start = FullLikelihood.CreateInitialParameters(moments);
            return [.. new double[Columns],
                .. SharedParameters[Columns..].Select(index => start[index] - start[Columns + 1])];
        }
    }

    /// <summary>The slopes come first, and then the thresholds.</summary>
    private sealed record ProportionalOdds(int Columns, ImmutableArray<int> Classes)
        : RowLikelihood(Columns, InterceptKind.Thresholds)
    {
        private static readonly BinomialDistribution Logistic = new();

        public override int Parameters => Columns + Thresholds;

        private int Thresholds => Classes.Length - 1;

        public override Likelihood Stratify() => new HospitalShift(Columns, Classes, FixedThresholds: 0);

        // All classes are equally likely at the mean offset.
        public override double[] CreateInitialParameters(ColumnMoments moments) =>
            [.. new double[Columns], .. Enumerable.Range(1, Thresholds).Select(
                k => PortableMath.Log((double)k / (Classes.Length - k)) + moments.MeanOffset)];

        public override Contrast[] ListTerms(Contrast[] columnTerms, ColumnMoments moments)
        {
            var thresholds = Enumerable.Range(Columns, Thresholds)
                .Select(threshold => Contrast.Shift(new Contrast.Part(threshold, 1), moments, sign: 1));
            return [.. columnTerms, .. thresholds];
        }

        // Thresholds in the wrong order give no finite loss, so the search halves its step.
        protected override double AddRow(
            PatientTable rows, int row, double[] point, double[] gradient, double[] hessian)
        {
            var rank = Classes.IndexOf((int)rows.Labels[row]);
            var weight = rows.GetWeight(row);
            var linearPredictor = rows.ComputeLinearPredictor(row, point.AsSpan(0, Columns));
            var upper = rank < Thresholds ? point[Columns + rank] - linearPredictor : double.PositiveInfinity;
            var lower = rank > 0 ? point[Columns + rank - 1] - linearPredictor : double.NegativeInfinity;

            // The probability is F(upper) (1 - F(lower)) (1 - exp(lower - upper)). This form avoids cancellation.
            var loss = 0.0;
            if (rank < Thresholds)
                loss += AddPart(Logistic.Evaluate(outcome: 1, upper), DifferentiateCutPoint(rank, rows.Row(row)));
            if (rank > 0)
                loss += AddPart(Logistic.Evaluate(outcome: 0, lower), DifferentiateCutPoint(rank - 1, rows.Row(row)));
            if (rank > 0 && rank < Thresholds)
            {
                var widthGradient = new double[Parameters];
                widthGradient[Columns + rank] = 1;
                widthGradient[Columns + rank - 1] = -1;
                loss += AddPart(EvaluateWidth(point[Columns + rank] - point[Columns + rank - 1]), widthGradient);
            }
            return loss;

            double AddPart(RowLoss part, double[] derivatives)
            {
                ShortVector.AddMultiple(derivatives, weight * part.Gradient, gradient);
                OuterProducts.Add(derivatives, weight * part.Curvature, hessian);
                return weight * part.Loss;
            }
        }

        private static RowLoss EvaluateWidth(double width)
        {
            var odds = 1 / (Math.Exp(width) - 1);
            return new RowLoss(StableMath.Log1p(width > 0 ? odds : double.NaN), -odds, odds * (1 + odds));
        }

        // The derivatives of a threshold minus the linear predictor.
        private double[] DifferentiateCutPoint(int threshold, ReadOnlySpan<double> inputs)
        {
            var derivatives = new double[Parameters];
            TensorPrimitives.Negate(inputs, derivatives);
            derivatives[Columns + threshold] = 1;
            return derivatives;
        }
    }
}
