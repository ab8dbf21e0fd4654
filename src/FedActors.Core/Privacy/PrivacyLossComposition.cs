using System.Numerics;
using FedActors.Core.Numerics;

namespace FedActors.Core.Privacy;

/// <summary>
/// The privacy loss of all steps together, in one direction. Before the transform, each probability is multiplied by
/// exp(lambda loss) (tilting). This moves the mass to the losses that decide epsilon, so that a small delta keeps its
/// relative precision. Reading the result removes the factor again.
/// </summary>
internal sealed class PrivacyLossComposition
{
    /// <summary>ln of the largest tilted mass outside the grid, on either side.</summary>
    private const double LogOutside = -30;

    /// <summary>
    /// A loss beyond the grid, or one that counts as infinite, is rarer than delta by this factor: e^-20 = 2e-9.
    /// </summary>
    private const double Rarer = 20;

    /// <summary>ln of the largest tilted mass that all steps together may round up to their lowest grid
    /// point.</summary>
    private const double LogNegligible = -22;

    /// <summary>Largest relative error of one step's masses from the integration. It is charged for every
    /// step.</summary>
    private const double QuadratureError = 1e-13;

    /// <summary>Number of moments. Beyond it, a moment changes a transform by at most pi^k / k!, which is below
    /// 4e-18.</summary>
    private const int Moments = 30;

    /// <summary>Standard deviation of the noise that makes the total loss smooth, in grid spacings.</summary>
    private const double Smoothing = 2.6;

    /// <summary>The part that remains after smoothing at frequencies that the grid cannot distinguish: twice
    /// exp(-(pi Smoothing)^2 / 2).</summary>
    private const double Aliased = 7e-15;

    /// <summary>Extra grid points on either side for the smoothing. Only exp(-(Margin / Smoothing)^2 / 2) is beyond
    /// them.
    /// </summary>
    private const int Margin = 24;

    private readonly (PrivacyLossStep Step, long Count)[] _parts;
    private readonly double _steps;
    private readonly double _tilt;
    private readonly double _above;
    private readonly double _bottom;
    private readonly double _top;

    private PrivacyLossComposition((PrivacyLossStep Step, long Count)[] parts, double tilt, double logDelta)
    {
        _parts = parts;
        _tilt = tilt;
        _steps = parts.Sum(part => (double)part.Count);
        var logMgf = LogMgf(parts, tilt);
        var scale = 1 / Math.Sqrt(parts.Sum(part => part.Count * part.Step.Variance(tilt)));

        var most = MostTilt(parts);
        // Chernoff: ln P[L > top] <= K(s) - s top. Tilted, it is at most K(lambda + s) - K(lambda) - s top.
        var step = Math.Min(scale, tilt) / 8;
        var (raise, tiltedTop) =
            LogMinimum.Of(s => (LogMgf(parts, tilt + s) - logMgf - LogOutside) / s, step, most - tilt);
        var (rare, rareTop) = LogMinimum.Of(s => (LogMgf(parts, s) - logDelta + Rarer) / s, tilt / 4, most);
        _bottom = -LogMinimum.Of(s => (LogMgf(parts, tilt - s) - logMgf - LogOutside) / s, step, 64 * scale).Value;
        (_top, _above) = tiltedTop > rareTop ? (tiltedTop, tilt + raise) : (rareTop, rare);
    }

    /// <summary>
    /// Chooses the tilt for reading near (<paramref name="epsilon"/>, <paramref name="delta"/>). One of the two can be
    /// a first estimate that is too high. If a few large losses dominate the largest orders, a smaller tilt ignores
    /// them and needs a much narrower grid. It is used if the rounding error of the transform (2e-14 for each step,
    /// tilted) stays below a hundred-thousandth of delta.
    /// </summary>
    public static PrivacyLossComposition Near(
        IReadOnlyDictionary<(double Rate, double Noise), long> steps, bool added, double epsilon, double delta)
    {
        var logDelta = Math.Log(delta);
        var reach = Math.Sqrt(2 * (Math.Log(steps.Values.Sum(count => (double)count)) - logDelta + Rarer));
        (PrivacyLossStep Step, long Count)[] parts =
            [.. steps.Select(pair => (new PrivacyLossStep(pair.Key, added, reach), pair.Value))];
        // The Renyi bound at order s + 1 (see RdpAccountant), the smallest over all orders, in this direction.
        var most = MostTilt(parts) / 2;
        var renyi = LogMinimum.Of(s => (LogMgf(parts, s) - logDelta - Gain(s)) / s, 1e-3, most).Value;
        epsilon = Math.Max(0, Math.Min(epsilon, renyi));
        var tilt = LogMinimum.Of(s => LogMgf(parts, s) - s * epsilon, 1e-3, most).Argument;

        var allowed = Math.Log(1e-5 / 2e-14 / parts.Sum(part => (double)part.Count)) + logDelta;
        return new[] { 1, 0.5, 0.25 }
            .Where(share => share == 1 || LogMgf(parts, share * tilt) - share * tilt * epsilon < allowed)
            .Select(share => new PrivacyLossComposition(parts, share * tilt, logDelta))
            .MinBy(composition => composition._top - composition._bottom)!;
    }

    /// <summary>The distribution of the total loss, without the tilt.</summary>
    /// <param name="length">Number of grid points, a power of two.</param>
    public PrivacyLossGrid OnGrid(int length)
    {
        var spacing = (_top - _bottom) / (length - 2 * Margin);
        var aboveHere = Math.Min(_above, 1 / spacing);
        var first = (long)Math.Floor(_bottom / spacing) - Margin;
        var transform = new FastFourierTransform(length);
        // The masses are real, so the upper half of the spectrum mirrors the lower half.
        var half = length / 2 + 1;
        var product = new BoundedFactor[half];
        var logTilted = _steps * QuadratureError;
        var logAbove = 0.0;
        var infinite = 0.0;
        var widened = 0.0;
        var spectrum = new Complex[length];
        Span<double> moments = stackalloc double[Moments];
        foreach (var (step, count) in _parts)
        {
            Array.Clear(spectrum);
            moments.Clear();
            var (tilted, above, moved) = step.Discretise(
                spectrum, moments, spacing, _tilt, aboveHere, LogNegligible - Math.Log(_steps));
            logTilted += count * (step.LogMgf(_tilt) + Math.Log(tilted));
            widened += count * Math.Log(tilted);
            logAbove += count * (step.LogMgf(aboveHere) + Math.Log(above));
            infinite += count * step.Infinite;
            transform.Forward(spectrum);
            var onGrid = spectrum[0].Real;
            var error = (2 * transform.Error + 4 * FastFourierTransform.ErrorPerStage) * moved;
            for (var k = 0; k < half; k++)
            {
                var small = Transform(moments, Angle(k, length));
                var factor = new BoundedFactor(
                    (spectrum[k].Real - onGrid + small.Real) / tilted,
                    (spectrum[k].Imaginary + small.Imaginary) / tilted, error);
                product[k] = product[k].Times(factor.Power(count));
            }
        }
        var sizes = 0.0;
        var errors = 0.0;
        var aliased = Aliased * Math.Exp(Smoothed(_tilt, spacing));
        for (var k = 0; k < half; k++)
        {
            var onto = OntoGrid(_tilt * spacing, Angle(k, length), spacing);
            var value = new Complex(1 + product[k].Real, product[k].Imaginary) * onto;
            sizes += 2 * (value.Real * value.Real + value.Imaginary * value.Imaginary) / length;
            var error = product[k].Error * Size(onto) + aliased;
            errors += 2 * error * error / length;
            spectrum[(length - k) % length] = Complex.Conjugate(value);
            spectrum[k] = value;
        }
        transform.Inverse(spectrum);

        // Losses above the grid wrap around to its bottom. To cover them, P[L > grid] is added to the infinite losses.
        infinite += Math.Exp(logAbove + Smoothed(aboveHere, spacing) - aboveHere * (first + length - 1) * spacing);
        var masses = new double[length];
        var index = (int)((first % length + length) % length);
        for (var i = 0; i < length; i++, index = index + 1 == length ? 0 : index + 1)
            masses[i] = spectrum[index].Real * Math.Exp(logTilted - _tilt * (first + i) * spacing);
        // Cauchy-Schwarz: the sum of error_i (1 - e^-x) e^(-lambda x) over the grid points x above epsilon.
        var weights = 1 / (spacing * _tilt * (2 * _tilt + 1) * (2 * _tilt + 2)) + 1;
        var doubt = (Math.Sqrt(errors) + transform.Error * Math.Sqrt(sizes)) * Math.Sqrt(weights);
        return new PrivacyLossGrid(masses, first * spacing, spacing, infinite, Math.Log(doubt) + logTilted, _tilt)
        {
            Excess = (widened + Smoothed(_tilt, spacing)) / _tilt,
        };
    }

    /// <summary>ln of the factor by which the smoothing increases E[exp(s loss)].</summary>
    private static double Smoothed(double s, double spacing) =>
        s * (s + 1) * spacing * spacing * Smoothing * Smoothing / 2;

    private static double Angle(int k, int length) => -2 * Math.PI * k / length;

    /// <summary>E[e^(i angle loss)] - P for the small losses, from their moments.</summary>
    private static Complex Transform(ReadOnlySpan<double> moments, double angle)
    {
        var even = 0.0;
        var odd = 0.0;
        var square = -angle * angle;
        for (var k = moments.Length - 1; k > 0; k -= 2)
            (odd, even) = (odd * square + moments[k], even * square + moments[k - 1]);
        return new Complex(even, odd * angle);
    }

    /// <summary>
    /// The factor that moves a sum of any losses onto the grid, at z = tilt + i angle / spacing. It has two parts.
    /// First, one more Gaussian release with noise 1 / (Smoothing spacing) is added. It can only increase the loss, and
    /// it makes the distribution smooth enough for the grid. Its transform is exp(z (z + 1) / 2 / noise^2). Second,
    /// each loss is split between its two neighbouring grid points so that both probabilities are kept. The transform
    /// of that share, as a function of the distance, is (e^(z h) - 1) (1 - e^(-(z + 1) h)) / (z (z + 1) (1 - e^-h)).
    /// </summary>
    private static Complex OntoGrid(double tilt, double angle, double spacing)
    {
        var square = new Complex(tilt, angle) * new Complex(tilt + spacing, angle);
        return Complex.Exp(square * (Smoothing * Smoothing / 2)) * Expm1(tilt, angle)
            * -Expm1(-tilt - spacing, -angle) / square * (spacing / -StableMath.Expm1(-spacing));
    }

    /// <summary>exp(real + i imaginary) - 1.</summary>
    private static Complex Expm1(double real, double imaginary)
    {
        var sine = Math.Sin(imaginary / 2);
        return new Complex(
            StableMath.Expm1(real) * Math.Cos(imaginary) - 2 * sine * sine, Math.Exp(real) * Math.Sin(imaginary));
    }

    private static double Size(Complex value) => Math.Sqrt(value.Real * value.Real + value.Imaginary * value.Imaginary);

    /// <summary>By how much the conversion of a Renyi bound of order s + 1 is better than Chernoff's bound.</summary>
    private static double Gain(double s) => (s + 1) * StableMath.Log1p(s) - s * Math.Log(s);

    private static double MostTilt((PrivacyLossStep Step, long Count)[] parts) => parts.Min(part => part.Step.MostTilt);

    private static double LogMgf((PrivacyLossStep Step, long Count)[] parts, double s)
    {
        var sum = 0.0;
        foreach (var (step, count) in parts)
            sum += count * step.LogMgf(s);
        return sum;
    }
}
