//  One column of Table 1, from noisy sums
//      A category counts each value. A number has the place u in its declared range, and a patient adds (1 - u)^2,
//      2 u (1 - u) and u^2. These add up to 1, so they count the patient. They also give the mean and the variance
//      without any rounding. The last cell counts the patients without a value.
//  Error:    the delta method. Negative totals stay, so the noise has the mean 0.

using System.Collections.Immutable;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.Formulas;

namespace FedActors.Statistics.Describe;

/// <param name="Range">Null unless the column is a number.</param>
internal sealed record NoisyColumn(Expression Value, ValueRange? Range)
{
    // A standard deviation is shown if the variance is this many times as large as its noise.
    private const double MinSignalToNoise = 4;

    // The place that each cell of a number stands for.
    private static readonly double[] Places = [0, 0.5, 1];

    public string Name => Value.Column!.Name;

    /// <summary>Empty for a number.</summary>
    public ImmutableArray<string> Levels => Value.Kind == ValueKind.Boolean ? ["no", "yes"] : Value.Levels;

    public int Cells => (Range is null ? Levels.Length : Places.Length) + 1;

    public CellEncoding Encoding => new(Range, Cells);

    /// <param name="known">The cells without the last one. Their sum must be clearly above its noise.</param>
    /// <param name="noise">The standard deviation of each cell.</param>
    public NoisyEstimate EstimateMean(double[] known, double noise)
    {
        var (low, _) = Range!.Value;
        var width = Range.Value.Width;
        var patients = known.Sum();
        var mean = FindPlace(known);
        var samplingVariance = Math.Max(0, known[2] / patients - mean * mean) / patients;
        var noiseVariance = Places.Sum(place => Math.Pow(noise * (place - mean) / patients, 2));
        return new NoisyEstimate(low + width * mean, width * width * samplingVariance, width * width * noiseVariance);
    }

    /// <summary>NaN if the noise makes it unreliable.</summary>
    /// <inheritdoc cref="EstimateMean"/>
    public double EstimateStandardDeviation(double[] known, double noise)
    {
        var patients = known.Sum();
        var mean = FindPlace(known);
        var square = known[2] / patients;
        var slopes = Places.Select(place => (place == 1 ? 1 : 0) - square - 2 * mean * (place - mean));
        var error = noise * Math.Sqrt(slopes.Sum(slope => slope * slope)) / patients;
        var variance = square - mean * mean;
        return variance > MinSignalToNoise * error ? Range!.Value.Width * Math.Sqrt(variance) : double.NaN;
    }

    private static double FindPlace(double[] known) => (known[1] / 2 + known[2]) / known.Sum();
}

/// <summary>How a value of a <see cref="NoisyColumn"/> enters its cells.</summary>
internal sealed record CellEncoding(ValueRange? Range, int Cells)
{
    /// <summary>Adds numbers of a length of at most <paramref name="weight"/>.</summary>
    public void Add(double value, double weight, Span<double> cells)
    {
        if (double.IsNaN(value) || Range is null && value < 0)
            cells[Cells - 1] += weight;
        else if (Range is not { } range)
            cells[(int)value] += weight;
        else
        {
            var place = (value - range.Low) / range.Width;
            cells[0] += weight * (1 - place) * (1 - place);
            cells[1] += weight * 2 * place * (1 - place);
            cells[2] += weight * place * place;
        }
    }
}
