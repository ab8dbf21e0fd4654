using FedActors.Core.Numerics;
using FedActors.Protocol.Randomness;
using FedActors.Statistics.Families;
using FedActors.Statistics.Fits;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Imputation;

/// <summary>The public parameters from which hospitals impute one column once more.</summary>
/// <param name="Column">Its place among the predictors.</param>
/// <param name="Parameters">For each imputation. Those of a number end with the deviation of its errors.</param>
internal sealed record Draw(int Column, double[][] Parameters);

/// <summary>The regressions of each column on an intercept and all other predictors. A number has a linear model, and
/// a category has a multinomial one. Numbers are standardised.</summary>
/// <param name="moments">For each predictor: the patients with a value, and the sums of its first three powers.</param>
internal sealed class ImputationModels(List<Predictor> predictors, double[] moments)
{
    public const int MomentsOfPredictor = 4;

    // A perfect fit has only rounding errors.
    private const double MinDeviation = 1e-6;

    public List<Predictor> Predictors => predictors;

    /// <summary>The coefficients of a column's model.</summary>
    public static int CountParameters(List<Predictor> predictors, int column) =>
        predictors[column].Width * CountInputs(predictors, column);

    /// <summary>One hospital's part of the moments.</summary>
    public static double[] SumMoments(List<Predictor> predictors, PatientRecords records) =>
    [
        .. from predictor in predictors
           let known = Array.FindAll(predictor.Read(records), double.IsFinite)
           let cubes = known.Sum(value => value * value * value)
           from moment in (double[])[known.Length, known.Sum(), DeterministicSum.Dot(known, known), cubes]
           select moment,
    ];

    public int CountInputs(int column) => CountInputs(predictors, column);

    /// <summary>Null for a number.</summary>
    public MultinomialLikelihood? FindLikelihood(int column) => predictors[column].Classes is [_, ..] classes
        ? new MultinomialLikelihood(CountInputs(column), InterceptKind.FirstColumn, classes)
        : null;

    /// <summary>The inputs of a column's model, row after row. A missing value counts as the mean, or as the first
    /// class.</summary>
    /// <param name="values">For each predictor, one value for each record.</param>
    public double[] Encode(double[][] values, int[] records, int column)
    {
        var width = CountInputs(column);
        var inputs = new double[records.Length * width];
        for (var row = 0; row < records.Length; row++)
            inputs[row * width] = 1;
        var position = 1;
        foreach (var k in Enumerable.Range(0, predictors.Count).Where(k => k != column))
        {
            var classes = predictors[k].Classes;
            var (mean, scale) = (ReadMean(k), ReadScale(k));
            for (var row = 0; row < records.Length; row++)
            {
                var value = values[k][records[row]];
                if (classes.IsEmpty && !double.IsNaN(value))
                    inputs[row * width + position] = (value - mean) / scale;
                else if (!double.IsNaN(value) && classes.IndexOf((int)value) is > 0 and var index)
                    inputs[row * width + position + index - 1] = 1;
            }
            position += predictors[k].Width;
        }
        return inputs;
    }

    /// <summary>The products of the inputs of a number's model and its standardised values, as an upper triangle.
    /// </summary>
    /// <param name="known">The patients who have the column.</param>
    public double[] SumProducts(int column, PatientTable known)
    {
        var (mean, scale) = (ReadMean(column), ReadScale(column));
        var width = known.Features + 1;
        var rows = new double[known.Rows * width];
        for (var row = 0; row < known.Rows; row++)
        {
            known.Row(row).CopyTo(rows.AsSpan(row * width));
            rows[row * width + known.Features] = (known.Labels[row] - mean) / scale;
        }
        var products = new double[PackedSymmetricMatrix.Length(width)];
        OuterProducts.AddRows(rows, [.. Enumerable.Repeat(1.0, known.Rows)], products);
        return products;
    }

    public double Standardise(int predictor, double value) => (value - ReadMean(predictor)) / ReadScale(predictor);

    /// <summary>The third standardised moment of the known values.</summary>
    public double MeasureSkewness(int predictor)
    {
        var mean = ReadMean(predictor);
        var central = Average(predictor, power: 3) - 3 * mean * Average(predictor, power: 2) + 2 * mean * mean * mean;
        return central / PortableMath.Raise(ReadScale(predictor), 3);
    }

    /// <summary>Gives parameters of a column's model to the <see cref="Tripwire"/>.</summary>
    /// <param name="known">The patients who have the column.</param>
    public void CheckForManipulation(int column, PatientTable known, double[] parameters)
    {
        if (FindLikelihood(column) is { } likelihood)
        {
            likelihood.CheckForManipulation(known, parameters);
            return;
        }
        // A draw with small errors is steep: a cut of the imputed number would divide the patients sharply.
        var deviation = Math.Max(Math.Abs(parameters[^1]), MinDeviation);
        Tripwire.Check(known, Array.ConvertAll(parameters[..^1], parameter => parameter / deviation));
    }

    /// <summary>One patient's value: the model's prediction, and a random error.</summary>
    public double Impute(int column, double[] inputs, double[] parameters, SplitMix64 secret)
    {
        if (FindLikelihood(column) is not { } likelihood)
        {
            var predicted = DeterministicSum.Dot(inputs, parameters.AsSpan(0, inputs.Length));
            return ReadMean(column) + ReadScale(column) * (predicted + parameters[^1] * secret.NextNormal());
        }
        var rest = secret.NextUniform();
        var probabilities = likelihood.Predict(inputs, parameters);
        var chosen = 0;
        while (chosen < probabilities.Length - 1 && (rest -= probabilities[chosen]) >= 0)
            chosen++;
        return predictors[column].Classes[chosen];
    }

    private static int CountInputs(List<Predictor> predictors, int column) =>
        1 + predictors.Sum(predictor => predictor.Width) - predictors[column].Width;

    private double ReadMean(int predictor) => Average(predictor, power: 1);

    private double ReadScale(int predictor)
    {
        var variance = Average(predictor, power: 2) - ReadMean(predictor) * ReadMean(predictor);
        return variance > 0 ? Math.Sqrt(variance) : 1;
    }

    private double Average(int predictor, int power) =>
        moments[MomentsOfPredictor * predictor + power] / moments[MomentsOfPredictor * predictor];
}
