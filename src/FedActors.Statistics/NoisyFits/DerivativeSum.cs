//  The clipped score, information and meat of a regression
//      A row's score is shortened only if it is longer than its limit. So the sum is the ordinary score, but for a few
//      rows. The meat is the score's outer product. The information gets the length that these two leave.
//  Layout:   the score, the triangle of the information, and perhaps the triangle of the meat. A row's vector has a
//            length of at most 1.
//  Source:   Huber, Ann. Math. Stat. 1964;35:73. Avella-Medina, Bradshaw, Loh, Ann. Stat. 2023;51:2067.

using System.Numerics.Tensors;
using FedActors.Core.Numerics;
using FedActors.Core.Steps;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Statistics.NoisyFits;

/// <summary>The most that one row adds, in the coordinates of a <see cref="Whitening"/>.</summary>
/// <param name="Score">The length of its score.</param>
/// <param name="Information">The trace of its information, if its score is 0.</param>
/// <param name="Meat">The trace of its meat; 0 if the sum has no meat.</param>
[StatePart("row-limits")]
internal sealed record RowClipNorms(double Score, double Information, double Meat)
{
    // The usual limit of the information, as a multiple of a row's mean trace.
    private const double DefaultHeadroom = 3;

    // As a multiple of the needed limit.
    private const double AmpleHeadroom = 5;

    /// <summary>A limit of at least <paramref name="needed"/>. It grows to <paramref name="affordable"/>, whose noise
    /// does little harm. Far beyond the need it grows more slowly, so that a larger epsilon also lowers the
    /// noise.</summary>
    public static double Widen(double needed, double affordable) =>
        Math.Max(needed, Math.Min(affordable, Math.Sqrt(AmpleHeadroom * needed * affordable)));

    /// <summary>The limit of the information.</summary>
    /// <param name="noise">The standard deviation of each number of the sum.</param>
    /// <param name="maxNoiseFraction">The share of the information that its noise may have.</param>
    public static double ChooseHeadroom(int size, double patients, double noise, double maxNoiseFraction) =>
        Widen(DefaultHeadroom * size, maxNoiseFraction * patients / (noise * Math.Sqrt(2 * size)));
}

/// <summary>The squared length that a row's score and meat take at their limits. Together they stay below 1.</summary>
internal sealed record SumShares(double Score, double Meat);

/// <summary>A sum of outer products, with noise.</summary>
/// <param name="Noise">The standard deviation of each number on the diagonal.</param>
internal sealed record NoisyMatrix(SymmetricMatrix Value, double Noise)
{
    /// <summary>The typical largest eigenvalue of the noise matrix.</summary>
    public double Edge => Noise * Math.Sqrt(2 * Value.Size);
}

/// <summary>Noisy totals in the coordinates of a <see cref="Whitening"/>.</summary>
/// <param name="ScoreNoise">The standard deviation of each number of the score.</param>
/// <param name="Meat">Has no rows if the sum has no meat.</param>
internal sealed record NoisyDerivatives(double[] Score, double ScoreNoise, NoisyMatrix Information, NoisyMatrix Meat);

/// <summary>Encodes each row's clipped score, information and sandwich meat in one vector of norm at most 1, and
/// decodes the noisy totals.</summary>
internal sealed class DerivativeSum(int size, RowClipNorms limits, SumShares shares)
{
    // An element off the diagonal stands for two. So a triangle's length is the norm of its matrix.
    private static readonly double OffDiagonal = Math.Sqrt(2);

    private readonly int _size = size;
    private readonly RowClipNorms _limits = limits;
    private readonly double _scoreScale = Math.Sqrt(shares.Score) / limits.Score;
    private readonly double _informationScale = 1 / limits.Information;
    private readonly double _meatScale = shares.Meat > 0 ? Math.Sqrt(shares.Meat) / limits.Meat : 0;

    /// <summary>Whether the score gets the weight of the information. That moves the target, but a step of Newton's
    /// method then does not overshoot because the information was cut.</summary>
    public bool UsesCommonClipFactor { get; init; }

    public int Length => _size + TriangleLength + (HasMeat ? TriangleLength : 0);

    private int TriangleLength => _size * (_size + 1) / 2;

    private bool HasMeat => _meatScale > 0;

    /// <summary>The query at the point and in the coordinates that the state has reached.</summary>
    public IPatientQuery CreateQuery(INoisyFamily family, AnalysisState state) =>
        new Query(
            this, new ScoreFunction(family, [.. state.Find<ColumnLocationScales>()!.Scales], state.Find<Whitening>()!));

    public NoisyDerivatives Read(DecryptedSum sum)
    {
        double[] score = [.. sum.Totals[.._size].Select(total => total / _scoreScale)];
        var information = ReadTriangle(sum, _size, _informationScale);
        var meat = HasMeat
            ? ReadTriangle(sum, _size + TriangleLength, _meatScale)
            : new(new SymmetricMatrix([]), Noise: 0);
        return new NoisyDerivatives(score, sum.Noise / _scoreScale, information, meat);
    }

    // The largest weight, up to 1, that keeps a norm within its limit.
    private static double GetClipFactor(double norm, double limit) => norm <= limit ? 1 : limit / norm;

    private static void AddOuterProduct(ReadOnlySpan<double> direction, double factor, Span<double> triangle)
    {
        var index = 0;
        for (var i = 0; i < direction.Length; i++)
        {
            var scaled = factor * direction[i];
            for (var j = 0; j < i; j++)
                triangle[index++] += OffDiagonal * scaled * direction[j];
            triangle[index++] += scaled * direction[i];
        }
    }

    private NoisyMatrix ReadTriangle(DecryptedSum sum, int start, double factor)
    {
        var matrix = SymmetricMatrix.Create(
            _size, (i, j) => sum.Totals[start + i * (i + 1) / 2 + j] / (i == j ? factor : factor * OffDiagonal));
        return new NoisyMatrix(matrix, sum.Noise / factor);
    }

    private void Add(RowDerivatives row, double weight, Span<double> vector)
    {
        var square = row.Norm * row.Norm;
        var scoreWeight = GetClipFactor(row.Norm, _limits.Score);
        var meatWeight = GetClipFactor(square, _limits.Meat);
        var scoreLength = _scoreScale * scoreWeight * row.Norm;
        var meatLength = _meatScale * meatWeight * square;
        var remainingNorm = Math.Sqrt(1 - scoreLength * scoreLength - meatLength * meatLength);
        var informationWeight = Math.Min(scoreWeight, GetClipFactor(_informationScale * row.Trace, remainingNorm));
        if (UsesCommonClipFactor)
            scoreWeight = informationWeight;

        TensorPrimitives.MultiplyAdd(row.Score, weight * _scoreScale * scoreWeight, vector[.._size], vector[.._size]);
        var varianceScale = weight * _informationScale * informationWeight;
        for (var k = 0; k < row.Variances.Length; k++)
            AddOuterProduct(row.GetDirection(k), varianceScale * row.Variances[k], vector[_size..]);
        if (HasMeat)
            AddOuterProduct(row.Score, weight * _meatScale * meatWeight, vector[(_size + TriangleLength)..]);
    }

    private sealed record Query(DerivativeSum Sum, ScoreFunction Function) : IPatientQuery
    {
        public int ScratchLength => Function.ScratchLength;

        public void Write(PatientRows patient, Span<double> vector)
        {
            foreach (var row in patient)
                Sum.Add(Function.Evaluate(row, patient.Scratch), row.Weight, vector);
        }
    }
}
