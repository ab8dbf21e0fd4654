//  The multinomial logistic model
//      log P(y = k) / P(y = first) = x b_k, with the names of R's multinom.
//  Source:   Agresti, "Categorical Data Analysis", 2013, ch. 8.1.

using System.Collections.Immutable;
using System.Numerics.Tensors;
using FedActors.Analyses.Fits;
using FedActors.Analyses.FormulaFits;
using FedActors.Analyses.Formulas;
using FedActors.Analyses.Tables;
using FedActors.Core.Numerics;

namespace FedActors.Analyses.Classes;

/// <summary><c>family = multinomial</c>.</summary>
internal sealed class Multinomial : ClassForm
{
    /// <inheritdoc cref="ClassForm(Formula)"/>
    public Multinomial(Formula formula)
        : base(formula)
    {
        if (!formula.Offsets.IsEmpty)
            throw formula.Refuse("A multinomial model has no offset.", "Remove it.");
    }

    public override string Name => "a multinomial logistic regression";

    public override string Ratio => "odds ratio";

    public override ILikelihood CreateLikelihood(Design design) =>
        new MultinomialLikelihood(design.Columns.Length, ListClasses(design));

    public override IEnumerable<Coefficient> ListCoefficients(
        Design design, List<Coefficient> columns, Labels labels) =>
        from level in ListClasses(design).Skip(1)
        from column in columns
        select new Coefficient(
            $"{Outcome.Levels[level]}:{column.Name}", $"{labels.NameLevel(Outcome, level)} – {column.Label}",
            column.Term);

    public override IEnumerable<string> Describe(Design design) =>
        [$"Each value of the outcome is compared with {Outcome.Levels[ListClasses(design)[0]]}."];
}

/// <summary>Each class but the first has one parameter for each column, class after class.</summary>
/// <param name="classes">The labels that rows can have.</param>
internal sealed class MultinomialLikelihood(int columns, ImmutableArray<int> classes) : RowLikelihood
{
    public override int Parameters => columns * (classes.Length - 1);

    public override double[] Begin(double[] start, ColumnMoments moments) => new double[Parameters];

    public override Contrast[] ListTerms(Contrast[] ofFirst, ColumnMoments moments) =>
    [
        .. from shift in Enumerable.Range(0, classes.Length - 1).Select(k => k * columns)
           from term in ofFirst
           select term with { Parts = [.. term.Parts.Select(
               part => part with { Parameter = shift + part.Parameter })] },
    ];

    public override void Judge(PatientTable rows, double[] point) =>
        Tripwire.CheckClasses(rows, (row, label) => Score(rows.Row(row), classes.IndexOf(label), point));

    /// <summary>The chance of each class.</summary>
    public double[] Predict(ReadOnlySpan<double> inputs, double[] point)
    {
        var chances = new double[classes.Length];
        for (var k = 1; k < chances.Length; k++)
            chances[k] = Score(inputs, k, point);
        var largest = chances.Max();
        for (var k = 0; k < chances.Length; k++)
            chances[k] = Math.Exp(chances[k] - largest);
        TensorPrimitives.Divide(chances, chances.Sum(), chances);
        return chances;
    }

    protected override double AddRow(PatientTable rows, int row, double[] point, double[] gradient, double[] hessian)
    {
        var inputs = rows.Row(row);
        var chances = Predict(inputs, point);
        var own = classes.IndexOf((int)rows.Labels[row]);
        var weight = rows.GetWeight(row);
        for (var k = 1; k < chances.Length; k++)
        {
            // Near separation, 1 - p would lose the chance of the other classes.
            var others = AddOthers(chances, k);
            var into = gradient.AsSpan((k - 1) * columns, columns);
            TensorPrimitives.MultiplyAdd(inputs, weight * (k == own ? -others : chances[k]), into, into);
            for (var l = k; l < chances.Length; l++)
                AddBlock(inputs, weight * chances[k] * (k == l ? others : -chances[l]), k - 1, l - 1, hessian);
        }
        return weight * StableMath.Log1p(AddOthers(chances, own) / chances[own]);
    }

    private double Score(ReadOnlySpan<double> inputs, int place, double[] point) =>
        place <= 0 ? 0 : EightLanes.Dot(inputs, point.AsSpan((place - 1) * columns, columns));

    private static double AddOthers(double[] chances, int own)
    {
        var sum = 0.0;
        for (var k = 0; k < chances.Length; k++)
            sum += k == own ? 0 : chances[k];
        return sum;
    }

    private void AddBlock(ReadOnlySpan<double> inputs, double factor, int first, int second, double[] hessian)
    {
        for (var i = 0; i < columns; i++)
        {
            var from = first == second ? i : 0;
            var at = PackedUpper.Locate(Parameters, first * columns + i, second * columns + from);
            for (var j = from; j < columns; j++)
                hessian[at++] += factor * inputs[i] * inputs[j];
        }
    }
}
