//  Predictive mean matching
//      A patient gets the value of another whose prediction is near theirs. So a count stays a count, and keeps its
//      zeros and its long tail. The predictions come from all hospitals, and the donors from their own.
//      Each imputation first resamples the donors. Otherwise all imputations would be too alike.
//  Source:   van Buuren, "Flexible Imputation of Missing Data", 2018, ch. 3.4; Siddique, Belin, Stat. Med. 2008;27:83.

using FedActors.Core.Numerics;
using FedActors.Protocol.Randomness;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Imputation;

/// <summary>The patients of one hospital who have a value, for one draw.</summary>
internal sealed class MatchingDonors
{
    /// <summary>Fewer patients are no donors.</summary>
    public const int Min = 10;

    // As in R's mice.
    private const int MaxCandidates = 5;

    private readonly double[] _coefficients;
    private readonly double[] _predictions;                                                                // ascending
    private readonly double[] _values;
    private readonly SplitMix64 _secret;

    /// <param name="known">At least <see cref="Min"/> rows.</param>
    /// <param name="parameters">Of a linear model, as a <see cref="Draw"/> has them.</param>
    public MatchingDonors(PatientTable known, double[] parameters, SplitMix64 secret)
    {
        _coefficients = parameters[..^1];
        _secret = secret;
        int[] rows = [.. Enumerable.Range(0, known.Rows).Select(_ => Choose(known.Rows))];
        _predictions = Array.ConvertAll(rows, row => DeterministicSum.Dot(known.Row(row), _coefficients));
        _values = Array.ConvertAll(rows, row => known.Labels[row]);
        Array.Sort(_predictions, _values);
    }

    /// <summary>The value of one of the nearest donors.</summary>
    public double Match(double[] inputs)
    {
        var prediction = DeterministicSum.Dot(inputs, _coefficients);
        var above = CountBelow(prediction);
        var ties = CountBelow(Math.BitIncrement(prediction)) - above;
        var candidates = Math.Min(MaxCandidates, _values.Length / Min);
        if (ties >= candidates)
            return _values[above + Choose(ties)];
        var below = above - 1;
        var donor = above;
        for (var rank = Choose(candidates); rank >= 0; rank--)
        {
            var isBelow = above == _values.Length
                || (below >= 0 && prediction - _predictions[below] < _predictions[above] - prediction);
            donor = isBelow ? below-- : above++;
        }
        return _values[donor];
    }

    private int Choose(int count) => (int)(_secret.NextUniform() * count);

    private int CountBelow(double prediction)
    {
        var low = 0;
        var high = _predictions.Length;
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (_predictions[middle] < prediction)
                low = middle + 1;
            else
                high = middle;
        }
        return low;
    }
}
