//  The weighted score and information of a regression
//      A row has the weight 1, unless some outcome in the public range could take its score or its information beyond
//      the frame's limits. So a weight depends only on the row's inputs, and the score keeps its mean of 0.
//  Layout:   the score, the triangle of the information, the triangle of the meat, the squared residuals. Each is
//            divided by its limit, and multiplied by the root of its share. So a row's vector has a length of at most
//  1. Source:   Avella-Medina, Bradshaw, Loh, Ann. Stat. 2023;51:2067.

using System.Numerics.Tensors;
using FedActors.Analyses.Numerics;
using FedActors.Core.Numerics;
using FedActors.Core.Steps;

namespace FedActors.Analyses.NoisyFits;

/// <summary>How a sum divides its budget. The shares add up to 1.</summary>
internal sealed record SumShares(double Score, double Information, double Meat = 0, double Residuals = 0);

/// <summary>Noisy totals in the coordinates of a <see cref="Frame"/>.</summary>
/// <param name="ScoreNoise">The standard deviation of each number of the score.</param>
/// <param name="InformationNoise">The same for the diagonal of the information.</param>
/// <param name="Meat">The variance of the weighted score, if the dispersion is 1.</param>
/// <param name="Residuals">The sum of the squared lengths of the rows' weighted scores.</param>
internal sealed record NoisyDerivatives(
    double[] Score, double ScoreNoise, SymmetricMatrix Information, double InformationNoise, SymmetricMatrix Meat,
    double Residuals)
{
    /// <summary>The usual largest eigenvalue of the information's noise.</summary>
    public double Edge => InformationNoise * Math.Sqrt(2 * Score.Length);
}

internal sealed class DerivativeSum(NoisyModel model, ColumnScale[] scales, Frame frame, SumShares shares)
{
    // An element off the diagonal stands for two. So a triangle's length is the norm of its matrix.
    private static readonly double OffDiagonal = Math.Sqrt(2);

    private readonly int _size = model.Size;
    private readonly int _triangle = model.Size * (model.Size + 1) / 2;
    private readonly double _ofScore = Math.Sqrt(shares.Score) / frame.Limits.Score;
    private readonly double _ofInformation = Math.Sqrt(shares.Information) / frame.Limits.Trace;
    private readonly double _ofMeat = Math.Sqrt(shares.Meat) / frame.Limits.Trace;
    private readonly double _ofResiduals = Math.Sqrt(shares.Residuals) / (frame.Limits.Score * frame.Limits.Score);

    public int Length => HasMeat ? _size + 2 * _triangle + 1 : _size + _triangle;

    private bool HasMeat => shares.Meat > 0;

    public ModelRowWriter Bind()
    {
        var axes = frame.FindAxes().Rows;
        var intercepts = model.Family.Intercepts;
        RowPart[] parts = [.. Enumerable.Range(0, intercepts).Select(_ => new RowPart(_size))];
        var shared = new double[_size];
        return (row, vector) =>
        {
            var score = row.Offset;
            var values = row.Columns;
            Array.Clear(shared);
            for (var k = 0; k < values.Length; k++)
            {
                var standardised = (values[k] - scales[k].Centre) / scales[k].Scale;
                score += frame.Point[intercepts + k] * standardised;
                TensorPrimitives.MultiplyAdd(axes[intercepts + k], standardised, shared, shared);
            }
            for (var k = 0; k < intercepts; k++)
                TensorPrimitives.Add<double>(axes[k], shared, parts[k].Direction);

            var longest = model.Family.Evaluate(row, score, frame.Point.AsSpan(0, intercepts), parts);
            var excess = Math.Max(longest.Score / frame.Limits.Score, longest.Trace / frame.Limits.Trace);
            foreach (var part in parts)
                Add(part, weight: 1 / Math.Max(1, excess), vector);
        };
    }

    public NoisyDerivatives Read(OpenSum sum)
    {
        var totals = sum.Totals;
        return new NoisyDerivatives(
            [.. totals[.._size].Select(total => total / _ofScore)], sum.Noise / _ofScore,
            ReadTriangle(_size, _ofInformation), sum.Noise / _ofInformation,
            Meat: HasMeat ? ReadTriangle(_size + _triangle, _ofMeat) : new SymmetricMatrix([]),
            Residuals: shares.Residuals > 0 ? totals[^1] / _ofResiduals : 0);

        SymmetricMatrix ReadTriangle(int start, double factor) => SymmetricMatrix.Create(
            _size, (i, j) => totals[start + i * (i + 1) / 2 + j] / (i == j ? factor : factor * OffDiagonal));
    }

    private static void AddOuterProduct(double[] direction, double factor, Span<double> triangle)
    {
        var at = 0;
        for (var i = 0; i < direction.Length; i++)
        {
            var scaled = factor * direction[i];
            for (var j = 0; j < i; j++)
                triangle[at++] += OffDiagonal * scaled * direction[j];
            triangle[at++] += scaled * direction[i];
        }
    }

    private void Add(RowPart part, double weight, Span<double> vector)
    {
        var residual = weight * part.Residual;
        TensorPrimitives.MultiplyAdd(part.Direction, _ofScore * residual, vector[.._size], vector[.._size]);
        AddOuterProduct(part.Direction, _ofInformation * weight * part.Variance, vector[_size..]);
        if (!HasMeat)
            return;
        AddOuterProduct(part.Direction, _ofMeat * weight * weight * part.Variance, vector[(_size + _triangle)..]);
        vector[^1] += _ofResiduals * residual * residual * EightLanes.Dot(part.Direction, part.Direction);
    }
}
