using System.Collections.Immutable;
using FedActors.Learning.Models;
using FedActors.Statistics.Families;
using FedActors.Statistics.Fits;
using FedActors.Tables.Formulas;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Newton;

/// <summary>
/// Translates between a built-in regression and the fit of its formula. The model has its weights, and then its
/// biases, for each class. The fit has the intercept first, and compares each class with the first.
/// </summary>
/// <param name="target">The model predicts a standardised target, but the fit uses the original unit.</param>
internal sealed class RegressionWeights(ModelLayout layout, TargetPlan target)
{
    private int Features => layout.Tensors[0].Shape[^1];
    private int Intercepts => layout.Outcome == OutcomeKind.Survival ? 0 : 1;
    private int Columns => Intercepts + Features;

    // The outputs that have no parameters in the fit.
    private int ReferenceClasses => layout.Outcome == OutcomeKind.Class ? 1 : 0;

    private double Centre => layout.Outcome == OutcomeKind.Real ? target.Centre ?? 0 : 0;
    private double Unit => layout.Outcome == OutcomeKind.Real ? target.Scale ?? 1 : 1;

    /// <summary>The family that fits the same model.</summary>
    public RegressionFamily Family => layout.Outcome switch
    {
        OutcomeKind.Real => new GaussianFamily(),
        OutcomeKind.Binary => new BinomialFamily(),
        OutcomeKind.Class => new MultinomialFamily(),
        _ => new CoxFamily(),
    };

    /// <summary>The likelihood of that family, for a model that has no formula yet.</summary>
    public Likelihood Likelihood => layout.Outcome switch
    {
        OutcomeKind.Real => new LeastSquares(Columns, InterceptKind.FirstColumn),
        OutcomeKind.Binary => new GlmLikelihood(new BinomialDistribution(), Columns, InterceptKind.FirstColumn),
        OutcomeKind.Class =>
            new MultinomialLikelihood(Columns, InterceptKind.FirstColumn, [.. Enumerable.Range(0, layout.Outputs)]),
        _ => new CoxLikelihood(Columns, IsBreslow: false),
    };

    /// <summary>The rows of the fit.</summary>
    /// <param name="rows">Those of the model.</param>
    public PatientTable Tabulate(PatientTable rows)
    {
        var values = new double[checked(rows.Rows * Columns)];
        for (var row = 0; row < rows.Rows; row++)
        {
            var fitRow = values.AsSpan(row * Columns, Columns);
            fitRow[..Intercepts].Fill(1);
            rows.Row(row).CopyTo(fitRow[Intercepts..]);
        }
        ImmutableArray<string> names = [.. Enumerable.Repeat(DesignColumn.Intercept, Intercepts), .. rows.FeatureNames];
        var patients = rows.HasSeveralRows ? rows.UnitOfRow.ToArray() : null;
        return new PatientTable(names, values, Translate(rows.Outcomes), patients);
    }

    /// <summary>The parameters of the fit that predict as these weights do.</summary>
    public double[] ToFitParameters(IReadOnlyList<double> weights)
    {
        var point = new double[(layout.Outputs - ReferenceClasses) * Columns];
        for (var index = 0; index < point.Length; index++)
        {
            var (block, column) = Math.DivRem(index, Columns);
            var reference = ReferenceClasses == 0 ? 0 : weights[GetWeightIndex(output: 0, column)];
            point[index] = Unit * (weights[GetWeightIndex(ReferenceClasses + block, column)] - reference);
        }
        if (Intercepts > 0)
            point[0] += Centre;
        return point;
    }

    /// <summary>The weights that predict as these parameters do. Gives the same bits on every platform.</summary>
    /// <param name="isPenalised">Whether to centre each feature's weights across the classes, which minimises the L2
    /// penalty.</param>
    public double[] ToWeights(double[] point, bool isPenalised)
    {
        var weights = new double[layout.Length];
        for (var index = 0; index < point.Length; index++)
        {
            var (block, column) = Math.DivRem(index, Columns);
            var centre = column < Intercepts ? Centre : 0;
            weights[GetWeightIndex(ReferenceClasses + block, column)] = (point[index] - centre) / Unit;
        }
        if (isPenalised && ReferenceClasses > 0)
            CentreClasses(weights);
        return weights;
    }

    /// <summary>The loss of the model for this loss of the fit.</summary>
    public double ScaleLoss(double loss) => loss / (Unit * Unit);

    // Rounds times to ten digits, as a formula does, so that rounding errors do not break ties. A period that would
    // become empty keeps its exact ends.
    private static Outcomes MergeTies(Outcomes outcomes)
    {
        var times = Array.ConvertAll(outcomes.Times.ToArray(), SurvivalOutcome.KeepTenDigits);
        var entries = Array.ConvertAll(outcomes.Entries.ToArray(), SurvivalOutcome.KeepTenDigits);
        for (var row = 0; row < entries.Length; row++)
        {
            if (entries[row] < times[row])
                continue;
            entries[row] = outcomes.Entries[row];
            times[row] = outcomes.Times[row];
        }
        var starts = entries.Length == 0 ? null : entries;
        return Outcomes.Survival(times, [.. outcomes.Labels], [.. outcomes.Strata], starts);
    }

    private Outcomes Translate(Outcomes outcomes) => layout.Outcome switch
    {
        OutcomeKind.Real => Outcomes.Real(Array.ConvertAll(outcomes.Labels.ToArray(), label => Centre + Unit * label)),
        OutcomeKind.Survival => MergeTies(outcomes),
        _ => outcomes,
    };

    private void CentreClasses(double[] weights)
    {
        for (var column = Intercepts; column < Columns; column++)
        {
            int[] indices = [.. Enumerable.Range(0, layout.Outputs).Select(output => GetWeightIndex(output, column))];
            var mean = indices.Sum(index => weights[index]) / indices.Length;
            foreach (var position in indices)
                weights[position] -= mean;
        }
    }

    // The index of a coefficient in the model's vector, which holds all weights and then all biases.
    private int GetWeightIndex(int output, int column) =>
        column < Intercepts ? layout.Outputs * Features + output : output * Features + column - Intercepts;
}
