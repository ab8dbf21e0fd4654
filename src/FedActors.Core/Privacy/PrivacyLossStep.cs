using System.Numerics;
using FedActors.Core.Numerics;
using MathNet.Numerics.Integration;

namespace FedActors.Core.Privacy;

/// <summary>
/// The privacy loss of one step, in one direction, on a grid and tilted by exp(lambda loss). A loss between two grid
/// points is split between them so that both the probability and the neighbour's probability are kept. The result
/// dominates the true distribution: its curve of delta equals the true one at the grid points and is above it between
/// them.
/// </summary>
internal sealed class PrivacyLossStep
{
    private static readonly GaussLegendreRule Narrow = new(0, 1, 3);
    private static readonly GaussLegendreRule Wide = new(0, 1, 8);

    private readonly double _rate;
    private readonly double _noise;
    private readonly bool _added;
    private readonly double _last;
    private readonly double _panel;
    private readonly SampledGaussianLoss _loss;
    private readonly (double LogMass, double Loss)[] _nodes;

    /// <param name="event">The step's rate and noise.</param>
    /// <param name="added">True if the unit was added: the loss of N(0, sigma^2) against the mixture. Otherwise the
    /// reverse.
    /// </param>
    /// <param name="reach">Number of standard deviations. A loss beyond them counts as infinite.</param>
    public PrivacyLossStep((double Rate, double Noise) @event, bool added, double reach)
    {
        ((_rate, _noise), _added) = (@event, added);
        _loss = new SampledGaussianLoss(_rate, _noise);
        _last = reach + (added ? 0 : 1 / _noise);
        _panel = Math.Min(0.25, _noise / 4);
        var spacing = _panel / 2;
        _nodes =
        [
            .. Enumerable.Range(0, (int)((_last + 13) / spacing)).Select(i => _last - (i + 0.5) * spacing)
                .Select(t => (Math.Log(Density(t) * spacing), Loss(t)))
        ];
        Infinite = added
            ? StandardNormal.UpperTail(reach)
            : (1 - _rate) * StandardNormal.UpperTail(_last) + _rate * StandardNormal.UpperTail(reach);
    }

    /// <summary>Probability of the losses that were cut off and count as infinite.</summary>
    public double Infinite { get; }

    /// <summary>
    /// The largest s for which <see cref="LogMgf"/> is reliable. Up to it, the largest loss is tilted by less than
    /// e^6400, and neighbouring losses differ by at most a factor e^4 (the nodes are 1/8 of a standard deviation
    /// apart).
    /// </summary>
    public double MostTilt => Math.Min(6400 / Loss(_last), 4 / (Loss(_last) - Loss(_last - _panel / 2)));

    /// <summary>An estimate of ln E[exp(s loss); not cut off]. It is only used to choose the tilt and the grid and to
    /// scale numbers.</summary>
    public double LogMgf(double s)
    {
        var peak = double.NegativeInfinity;
        foreach (var (logMass, loss) in _nodes)
            peak = Math.Max(peak, logMass + s * loss);
        var sum = 0.0;
        foreach (var (logMass, loss) in _nodes)
            if (logMass + s * loss - peak is > -40 and var exponent)
                sum += Math.Exp(exponent);
        return peak + Math.Log(sum);
    }

    /// <summary>An estimate of the variance of the loss, if each loss is weighted with exp(tilt loss).</summary>
    public double Variance(double tilt)
    {
        var logMgf = LogMgf(tilt);
        var mean = 0.0;
        var square = 0.0;
        foreach (var (logMass, loss) in _nodes)
            if (Math.Exp(logMass + tilt * loss - logMgf) is var mass)
                (mean, square) = (mean + mass * loss, square + mass * loss * loss);
        return Math.Max(square - mean * mean, 1e-3 * square);
    }

    /// <summary>
    /// Writes the masses times exp(tilt loss - LogMgf(tilt)). A loss of at least one spacing is split between its grid
    /// points. Smaller losses are stored exactly by their moments, because with thousands of steps almost all losses
    /// are small.
    /// </summary>
    /// <param name="masses">Cleared by the caller. Grid point i has the index i modulo the length.</param>
    /// <param name="moments">Cleared by the caller. The moments of the small losses, in spacings: E[loss^k] /
    /// k!.</param>
    /// <param name="spacing">Grid point i stands for the loss i * spacing.</param>
    /// <param name="tilt">lambda.</param>
    /// <param name="above">A larger tilt, for a bound on the tail.</param>
    /// <param name="negligible">ln of the largest tilted mass that may be rounded up to the lowest loss.</param>
    /// <returns>The sums of exp(s loss - LogMgf(s)) at the two tilts, each about 1. Moved is the average distance of
    /// the tilted mass from 0, in spacings, where each distance counts as at most 1.</returns>
    public (double Tilted, double Above, double Moved) Discretise(
        Span<Complex> masses, Span<double> moments, double spacing, double tilt, double above, double negligible)
    {
        var logTilted = LogMgf(tilt);
        var logAbove = LogMgf(above);
        var sumTilted = 0.0;
        var sumAbove = 0.0;
        var moved = 0.0;
        var fullShare = -StableMath.Expm1(-spacing);
        var t = Lowest(tilt, logTilted, negligible);
        var cell = (long)Math.Floor(Loss(t) / spacing);
        var lower = 0.0;
        var upper = 0.0;
        Add(Loss(t), Below(t), moments);
        for (var index = (int)Modulo(cell, masses.Length); t < _last; cell++)
        {
            var end = Math.Min(_last, Inverse((cell + 1) * spacing));
            while (t < end)
            {
                var width = Math.Min(_panel, end - t);
                var rule = width < 0.04 * _panel ? Narrow : Wide;
                for (var i = 0; i < rule.Order; i++)
                {
                    var at = t + width * rule.GetAbscissa(i);
                    Add(Loss(at), width * rule.GetWeight(i) * Density(at), moments);
                }
                t = width < _panel ? end : t + width;
            }
            var next = index + 1 == masses.Length ? 0 : index + 1;
            if (upper > 0)
            {
                var low = lower * Math.Exp(tilt * cell * spacing - logTilted);
                var high = upper * Math.Exp(tilt * (cell + 1) * spacing - logTilted);
                masses[index] += low;
                masses[next] += high;
                sumTilted += low + high;
                moved += low + high;
                sumAbove += lower * Math.Exp(above * cell * spacing - logAbove)
                    + upper * Math.Exp(above * (cell + 1) * spacing - logAbove);
            }
            index = next;
            lower = 0;
            upper = 0;
        }
        return (sumTilted, sumAbove, moved);

        void Add(double loss, double mass, Span<double> moments)
        {
            if (cell is not (-1 or 0))
            {
                var share = -StableMath.Expm1(-Math.Clamp(loss - cell * spacing, 0, spacing)) / fullShare * mass;
                upper += share;
                lower += mass - share;
                return;
            }
            var term = mass * Math.Exp(tilt * loss - logTilted);
            sumTilted += term;
            sumAbove += mass * Math.Exp(above * loss - logAbove);
            moved += term * Math.Abs(loss) / spacing;
            for (var k = 1; k < moments.Length; k++)
                moments[k] += term *= loss / spacing / k;
        }
    }

    /// <summary>The start of the grid. All mass below it is moved up to it and has a tilted mass below exp(negligible).
    /// </summary>
    private double Lowest(double tilt, double logTilted, double negligible)
    {
        var t = -36.0;
        while (t + 0.25 < _last && Math.Log(Below(t + 0.25)) + tilt * Loss(t + 0.25) - logTilted < negligible)
            t += 0.25;
        return t;
    }

    private double Loss(double t) => _added ? -_loss.At(-t).LogRatio : _loss.At(t).LogRatio;

    private double Inverse(double loss) => _added ? -_loss.Inverse(-loss) : _loss.Inverse(loss);

    private double Density(double t) => _added
        ? StandardNormal.Density(t)
        : (1 - _rate) * StandardNormal.Density(t) + _rate * StandardNormal.Density(t - 1 / _noise);

    private double Below(double t) => _added
        ? StandardNormal.UpperTail(-t)
        : (1 - _rate) * StandardNormal.UpperTail(-t) + _rate * StandardNormal.UpperTail(1 / _noise - t);

    private static long Modulo(long value, long modulus) => (value % modulus + modulus) % modulus;
}
