//  The multinomial logistic model
//      log P(y = k) / P(y = first) = x b_k, with the names of R's multinom.
//  Source:   Agresti, "Categorical Data Analysis", 2013, ch. 8.1.

using System.Collections.Immutable;
using FedActors.Core.Numerics;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Families;

/// <summary><c>family = multinomial</c>.</summary>
public sealed class MultinomialFamily : RegressionFamily
{
    public override string Name => "multinomial";

    public override ModelSpec Bind(Formula formula, FamilyKeys keys) => new MultinomialSpec(formula);
}

/// <summary>A multinomial model, bound to a formula.</summary>
internal sealed class MultinomialSpec(Formula formula) : CategoricalSpec(formula, isOrdered: false)
{
    public override string Title => "a multinomial logistic regression";
    public override string? InverseLink => Formula.HasHospitalStrata ? null : "softmax";

    public override ModelOptions Options => ModelOptions.Weights | ModelOptions.ModelErrors | ModelOptions.RobustErrors
        | ModelOptions.LikelihoodRatios | ModelOptions.Penalty | ModelOptions.HospitalStrata;

    public override Likelihood CreateLikelihood(Design design)
    {
        var pooled = new MultinomialLikelihood(design.Columns.Length, Intercept, ListClasses(design));
        return Formula.HasHospitalStrata ? pooled.Stratify() : pooled;
    }

    public override string GetOutcomeLabel(Design design, Labels labels) =>
        $"{labels.GetLabel(Outcome)} (against {labels.GetLevelLabel(Outcome, ListClasses(design)[0])})";

    public override IEnumerable<Coefficient> ListCoefficients(
        Design design, List<Coefficient> columns, Labels labels) =>
        from level in ListClasses(design).Skip(1)
        from column in columns
        select column with
        {
            Name = $"{Outcome.Levels[level]}:{column.Name}",
            Label = $"{labels.GetLevelLabel(Outcome, level)} – {column.Label}",
        };

    public override IEnumerable<string> Describe(Design design) =>
        base.Describe(design)
            .Prepend($"Each value of the outcome is compared with {Outcome.Levels[ListClasses(design)[0]]}.");
}

/// <summary>Each class but the first has one parameter for each column, class after class.</summary>
/// <param name="Classes">The labels that rows can have.</param>
public sealed record MultinomialLikelihood(int Columns, InterceptKind Intercept, ImmutableArray<int> Classes)
    : RowLikelihood(Columns, Intercept)
{
    public override int Parameters => Columns * (Classes.Length - 1);

    // The penalty must not depend on which class is the reference. So it takes each class's distance from the mean of
    // all classes, as glmnet does.
    public override Ridge Penalise(Ridge perColumn) =>
        perColumn with { Blocks = Classes.Length - 1, Coupling = 1.0 / Classes.Length };

    public override Contrast[] ListTerms(Contrast[] perColumn, ColumnMoments moments) =>
    [
        .. from shift in Enumerable.Range(0, Classes.Length - 1).Select(k => k * Columns)
           from term in perColumn
           select term with { Parts = [.. term.Parts.Select(
               part => part with { Parameter = shift + part.Parameter })] },
    ];

    public override void CheckForManipulation(PatientTable rows, double[] point) =>
        Tripwire.CheckClasses(rows, (row, label) => ComputeLogit(rows.Row(row), Classes.IndexOf(label), point));

    public override Likelihood Stratify() => new HospitalIntercepts(this);

    /// <summary>The probability of each class.</summary>
    public double[] Predict(ReadOnlySpan<double> inputs, double[] point)
    {
        var probabilities = ComputeLogits(inputs, point);
        StableMath.Softmax(probabilities);
        return probabilities;
    }

    /// <summary>Returns the loss of one row, and replaces the logit of each class with its probability.</summary>
    /// <param name="trueClass">The index of the row's true class.</param>
    public static double Evaluate(Span<double> logits, int trueClass)
    {
        var trueClassLogit = logits[trueClass];
        var loss = StableMath.Softmax(logits) - trueClassLogit;
        // Near separation, that difference loses its digits.
        return logits[trueClass] > 0.5
            ? StableMath.Log1p(SumOtherProbabilities(logits, trueClass) / logits[trueClass])
            : loss;
    }

    protected override double AddRow(PatientTable rows, int row, double[] point, double[] gradient, double[] hessian)
    {
        var inputs = rows.Row(row);
        var probabilities = ComputeLogits(inputs, point);
        var trueClass = Classes.IndexOf((int)rows.Labels[row]);
        var loss = Evaluate(probabilities, trueClass);
        var weight = rows.GetWeight(row);
        for (var k = 1; k < probabilities.Length; k++)
        {
            // Near separation, 1 - p would lose the probability of the other classes.
            var complement = probabilities[k] < 0.5 ? 1 - probabilities[k] : SumOtherProbabilities(probabilities, k);
            var destination = gradient.AsSpan((k - 1) * Columns, Columns);
            ShortVector.AddMultiple(inputs, weight * (k == trueClass ? -complement : probabilities[k]), destination);
            if (hessian.Length == Parameters)
                OuterProducts.Add(
                    inputs, weight * probabilities[k] * complement, hessian.AsSpan((k - 1) * Columns, Columns));
            else
                AddBlocks(inputs, weight * probabilities[k], k, complement, probabilities, hessian);
        }
        return weight * loss;
    }

    private double[] ComputeLogits(ReadOnlySpan<double> inputs, double[] point)
    {
        var logits = new double[Classes.Length];
        for (var k = 1; k < logits.Length; k++)
            logits[k] = ComputeLogit(inputs, k, point);
        return logits;
    }

    private double ComputeLogit(ReadOnlySpan<double> inputs, int index, double[] point) =>
        index <= 0 ? 0 : DeterministicSum.Dot(inputs, point.AsSpan((index - 1) * Columns, Columns));

    private static double SumOtherProbabilities(ReadOnlySpan<double> probabilities, int classIndex)
    {
        var sum = 0.0;
        for (var k = 0; k < probabilities.Length; k++)
            sum += k == classIndex ? 0 : probabilities[k];
        return sum;
    }

    // The blocks of one class with itself, and with each later class.
    private void AddBlocks(
        ReadOnlySpan<double> inputs, double factor, int classIndex, double complement, double[] probabilities,
        double[] hessian)
    {
        for (var i = 0; i < Columns; i++)
        {
            var destination =
                hessian.AsSpan(PackedSymmetricMatrix.RowStart(Parameters, (classIndex - 1) * Columns + i));
            ShortVector.AddMultiple(inputs[i..], factor * complement * inputs[i], destination);
            destination = destination[(Columns - i)..];
            for (var later = classIndex + 1; later < probabilities.Length; later++)
            {
                ShortVector.AddMultiple(inputs, -factor * probabilities[later] * inputs[i], destination);
                destination = destination[Columns..];
            }
        }
    }

    /// <summary>Each hospital has an intercept of its own for each class but the first.</summary>
    private sealed record HospitalIntercepts(MultinomialLikelihood Slopes) : ProfileLikelihood(Slopes.Columns)
    {
        protected override RowLikelihood FullLikelihood => Slopes with { Columns = Columns + 1 };

        protected override int[] SharedParameters { get; } =
            [.. Enumerable.Range(0, Slopes.Parameters).Select(slope => slope + slope / Slopes.Columns + 1)];

        protected override int[] LocalParameters { get; } =
            [.. Slopes.Classes.Skip(1).Select((_, block) => block * (Slopes.Columns + 1))];

        public override Ridge Penalise(Ridge perColumn) => Slopes.Penalise(perColumn);

        public override Contrast[] ListTerms(Contrast[] perColumn, ColumnMoments moments) =>
            Slopes.ListTerms(perColumn, moments);

        public override void CheckForManipulation(PatientTable rows, double[] point) =>
            Slopes.CheckForManipulation(rows, point);
    }
}
