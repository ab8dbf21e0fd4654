//  One sum of a regression's derivatives
//      A patient's score is shortened only if it is longer than its limit, so the sum is the ordinary score but for a
//      few patients. Most scores are far shorter, and everything else that the fit needs takes the length they leave.
//  Layout:   the score; the triangles of the information and perhaps of the meat, which is the score's outer product;
//            the derivative by the propensity model; and for each cell its weight, its residual and its drift.
//  Sensitivity: the score has a squared length s of at most the phase's share, which is below 1. The rest is shortened
//            to the squared length 1 - s. So a patient's vector has a length of at most 1, whatever their rows are.
//  Source:   Huber, Ann. Math. Stat. 1964;35:73. Avella-Medina, Bradshaw, Loh, Ann. Stat. 2023;51:2067.

using System.Collections.Immutable;
using System.Numerics.Tensors;
using FedActors.Core.Numerics;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Statistics.NoisyFits;

/// <summary>A sum of outer products, with noise.</summary>
/// <param name="Noise">The standard deviation of each number on the diagonal.</param>
internal sealed record NoisyMatrix(SymmetricMatrix Value, double Noise)
{
    /// <summary>The typical largest eigenvalue of the noise matrix.</summary>
    public double Edge => Noise * Math.Sqrt(2 * Value.Size);
}

/// <summary>Noisy totals in a fit's <see cref="Coordinates"/>.</summary>
/// <param name="ScoreNoise">The standard deviation of each number of the score.</param>
/// <param name="Meat">Has no rows if the sum has no meat.</param>
/// <param name="Cross">The derivative of the score by each direction of the propensity model.</param>
internal sealed record NoisyDerivatives(
    double[] Score, double[] ScoreNoise, NoisyMatrix Information, NoisyMatrix Meat, double[][] Cross, double CrossNoise,
    CellSums Times, CellSums Hospitals);

/// <summary>Encodes a patient's derivatives in one vector of length at most 1, and decodes the noisy totals.</summary>
internal sealed class DerivativeSum
{
    // An element off the diagonal stands for two. So a triangle's length is the norm of its matrix.
    private static readonly double OffDiagonal = Math.Sqrt(2);

    private readonly int _size;
    private readonly SumPhase _phase;
    private readonly RowLimits _limits;
    private readonly ImmutableArray<double> _scoreScales;

    // Where each part begins. The information follows the score.
    private readonly int _meat;
    private readonly int _cross;
    private readonly int _times;
    private readonly int _hospitals;

    public DerivativeSum(CurrentFit fit, SumPhase phase, double scoreLimit, int parts)
    {
        _size = fit.Model.Size;
        _phase = phase;
        _limits = RowLimits.Choose(fit, phase, scoreLimit, fit.Count.ComputeNoise(parts));
        _scoreScales = [.. fit.Weights.Times(Math.Sqrt(phase.ScoreShare) / scoreLimit)];
        _meat = _size + PackedSymmetricMatrix.Length(_size);
        _cross = _meat + (phase.HasMeat ? PackedSymmetricMatrix.Length(_size) : 0);
        _times = _cross + fit.Progress.Correction.Length * _size;
        _hospitals = _times + fit.Progress.Times.Count * CellLength;
        Length = _hospitals + fit.Progress.Hospitals.Count * CellLength;
    }

    /// <summary>That of the <see cref="FinalNewtonSteps"/>.</summary>
    public static SumPhase Final { get; } =
        new(ScoreShare: 0.9, InformationNoise: 0.07, CellNoise: 0.06, HasMeat: true);

    public int Length { get; }

    // The weight, the residual, and the drift without its intercept.
    private int CellLength => _size + 1;

    /// <summary>The longest sum of a model, whatever the earlier sums are.</summary>
    public static int GetMaxLength(NoisyModel model)
    {
        var directions = model.Propensity is { } plan ? plan.Model.Size + HospitalSlots.MaxCount : 0;
        var times = model.Family is NoisyHazards ? NoisyModel.MaxTimeCells : 0;
        var hospitals = model.Hospitals == HospitalRule.Pooled ? 0 : HospitalSlots.MaxCount;
        return model.Size * (model.Size + 2 + directions) + (model.Size + 1) * (times + hospitals);
    }

    /// <summary>The sum that each of the <see cref="FinalNewtonSteps"/> takes.</summary>
    public static DerivativeSum PlanFinal(CurrentFit fit) =>
        new(fit, Final, fit.Progress.ScoreLimit, FinalNewtonSteps.Steps * fit.Progress.FinalParts);

    /// <summary>The mean of the final sums so far.</summary>
    public static NoisyDerivatives ReadMean(CurrentFit fit) =>
        PlanFinal(fit).Read(fit.Progress.Mean!.Totals, Math.Sqrt(fit.Progress.Mean.Variance));

    /// <param name="hospital">Its place among the hospitals.</param>
    public IPatientQuery CreateQuery(CurrentFit fit, int hospital) =>
        new Query(this, new ScoreFunction(fit, hospital), hospital);

    /// <param name="noise">The standard deviation of each total.</param>
    public NoisyDerivatives Read(double[] totals, double noise) => new(
        [.. _scoreScales.Select((scale, k) => totals[k] / scale)], [.. _scoreScales.Select(scale => noise / scale)],
        ReadTriangle(totals[_size.._meat], noise, _limits.Information),
        ReadTriangle(totals[_meat.._cross], noise, _limits.Meat),
        [.. totals[_cross.._times].Times(_limits.Cross).Chunk(_size)], noise * _limits.Cross,
        ReadCells(totals[_times.._hospitals], noise, _limits.Times),
        ReadCells(totals[_hospitals..], noise, _limits.Hospitals));

    // The largest factor, up to 1, that keeps a length within its limit.
    private static double GetClipFactor(double length, double limit) => length <= limit ? 1 : limit / length;

    private static void AddOuterProduct(ReadOnlySpan<double> direction, double factor, Span<double> triangle)
    {
        var index = 0;
        for (var i = 0; i < direction.Length; i++)
        {
            var scaled = factor * direction[i];
            ShortVector.AddMultiple(direction[..i], OffDiagonal * scaled, triangle[index..]);
            index += i;
            triangle[index++] += scaled * direction[i];
        }
    }

    private static void AddToCell(RowDerivatives row, int interval, CellScales limits, Span<double> cell)
    {
        var direction = row.GetDirection(interval);
        var drift = row.Variances[interval] / limits.Drift;
        cell[0] += row.Variances[interval] / limits.Weight;
        cell[1] += row.Residuals[interval] / limits.Residual;
        ShortVector.AddMultiple(direction[1..], drift, cell[2..]);
    }

    private NoisyMatrix ReadTriangle(double[] triangle, double noise, double limit)
    {
        var matrix = SymmetricMatrix.Create(
            triangle.Length == 0 ? 0 : _size,
            (i, j) => limit * triangle[i * (i + 1) / 2 + j] / (i == j ? 1 : OffDiagonal));
        return new NoisyMatrix(matrix, limit * noise);
    }

    private CellSums ReadCells(double[] totals, double noise, CellScales limits)
    {
        var cells = totals.Chunk(CellLength).ToArray();
        return new CellSums(
            Array.ConvertAll(cells, cell => limits.Weight * cell[0]),
            Array.ConvertAll(cells, cell => limits.Residual * cell[1]),
            Array.ConvertAll(cells, double[] (cell) => [0, .. cell[2..].Times(limits.Drift)]), limits.Times(noise));
    }

    private void AddRow(RowDerivatives row, int hospital, Span<double> vector)
    {
        TensorPrimitives.Add(vector[.._size], row.Score, vector[.._size]);
        for (var k = 0; k < row.Variances.Length; k++)
        {
            AddOuterProduct(row.GetDirection(k), row.Variances[k] / _limits.Information, vector[_size..]);
            if (_hospitals > _times)
                AddToCell(row, k, _limits.Times, vector[(_times + (row.FirstCell + k) * CellLength)..]);
            if (Length > _hospitals)
                AddToCell(row, k, _limits.Hospitals, vector[(_hospitals + hospital * CellLength)..]);
        }
        for (var k = 0; k < row.PropensityDirection.Length; k++)
        {
            var cross = vector.Slice(_cross + k * _size, _size);
            ShortVector.AddMultiple(row.ByPropensity, row.PropensityDirection[k] / _limits.Cross, cross);
        }
    }

    private void Clip(Span<double> vector)
    {
        var score = vector[.._size];
        Span<double> scaled = stackalloc double[_size];
        TensorPrimitives.Multiply(score, _scoreScales.AsSpan(), scaled);
        var length = TensorPrimitives.Norm(scaled);
        var factor = GetClipFactor(length, Math.Sqrt(_phase.ScoreShare));
        if (_phase.HasMeat)
            AddOuterProduct(score, factor * factor / _limits.Meat, vector[_meat..]);

        // These are the derivatives of the clipped score.
        TensorPrimitives.Multiply(vector[_size.._meat], factor, vector[_size.._meat]);
        TensorPrimitives.Multiply(vector[_cross.._times], factor, vector[_cross.._times]);

        var rest = vector[_size..];
        var restFactor = GetClipFactor(TensorPrimitives.Norm(rest), Math.Sqrt(1 - factor * length * factor * length));
        TensorPrimitives.Multiply(rest, restFactor, rest);
        TensorPrimitives.Multiply(scaled, _phase.UsesCommonClipFactor ? factor * restFactor : factor, score);
    }

    private sealed record Query(DerivativeSum Sum, ScoreFunction Function, int Hospital) : IPatientQuery
    {
        public int ScratchLength => Function.ScratchLength;

        public void Write(PatientRows patient, Span<double> vector)
        {
            foreach (var row in patient)
                Sum.AddRow(Function.Evaluate(row, patient.Scratch), Hospital, vector);
            Sum.Clip(vector);
        }
    }
}
