//  A slope and a shift for a score, from a noisy histogram
//      Each range of the score has a count of "no" and a count of "yes". Gauss-Newton steps fit the share of "yes".
//      A prior keeps the score as it is where the noise is large.
//  Numbers:  a residual counts partly as yes and partly as no, so that its histogram has the same form.

using FedActors.Core.Numerics;

namespace FedActors.Learning.DpAuto;

/// <summary>The better score is Slope * score + Shift.</summary>
internal readonly record struct LinearRecalibration(double Slope, double Shift)
{
    /// <summary>The ranges of a histogram.</summary>
    public const int Bins = 16;

    /// <summary>The residual of a number counts up to this many spreads of the target.</summary>
    public const double MaxResidual = 4;

    private const double SlopePriorSd = 0.5;
    private const double ShiftPriorSd = 1.5;
    private const double MaxStep = 0.5;
    private const int Iterations = 40;

    /// <param name="width">Of a range. The ranges lie around 0, and the outer ones are open.</param>
    public static int FindBin(double score, double width) =>
        (int)Math.Clamp(Math.Floor(score / width) + Bins / 2, 0, Bins - 1);

    /// <summary>Fits a line for log odds.</summary>
    /// <param name="counts">"No" in each range, then "yes".</param>
    /// <param name="noise">The standard deviation of each count.</param>
    public static LinearRecalibration FitLogOdds(double[] counts, double width, double noise) =>
        Fit(counts, width, noise, (_, better) =>
        {
            var share = 1 / (1 + PortableMath.Exp(-better));
            return new Expected(share, share * (1 - share), Variance: share * (1 - share));
        });

    /// <summary>Fits a line for a number. A row with the residual e counts (1 + e / 4) / 2 as "yes".</summary>
    /// <inheritdoc cref="FitLogOdds"/>
    public static LinearRecalibration FitNumber(double[] counts, double width, double noise)
    {
        const double Unit = 0.5 / MaxResidual;
        return Fit(counts, width, noise,
            (score, better) => new Expected(0.5 + Unit * (better - score), Unit, Variance: Unit * Unit));
    }

    private static LinearRecalibration Fit(
        double[] counts, double width, double noise, Func<double, double, Expected> expect)
    {
        var line = new LinearRecalibration(1, 0);
        for (var iteration = 0; iteration < Iterations; iteration++)
        {
            var equations = new NormalEquations(line);
            for (var bin = 0; bin < Bins; bin++)
            {
                var score = (bin + 0.5 - Bins / 2) * width;
                var (share, slope, variance) = expect(score, line.Slope * score + line.Shift);
                var patients = counts[bin] + counts[Bins + bin];
                var ofNo = share * noise;
                var ofYes = (1 - share) * noise;
                var weight = 1 / (ofNo * ofNo + ofYes * ofYes + Math.Max(0, patients) * variance);
                equations.Add(score, patients * slope, counts[Bins + bin] - patients * share, weight);
            }
            line = equations.TakeStep(line);
        }
        return line;
    }

    /// <param name="Share">Of "yes".</param>
    /// <param name="Slope">The derivative of the share by the better score.</param>
    /// <param name="Variance">Of one patient's part.</param>
    private readonly record struct Expected(double Share, double Slope, double Variance);

    // They begin with the prior.
    private sealed class NormalEquations(LinearRecalibration line)
    {
        private double _slopes = 1 / (SlopePriorSd * SlopePriorSd);
        private double _shifts = 1 / (ShiftPriorSd * ShiftPriorSd);
        private double _mixed;
        private double _slopeScore = (1 - line.Slope) / (SlopePriorSd * SlopePriorSd);
        private double _shiftScore = -line.Shift / (ShiftPriorSd * ShiftPriorSd);

        public void Add(double score, double derivative, double residual, double weight)
        {
            var curvature = weight * derivative * derivative;
            _slopes += curvature * score * score;
            _mixed += curvature * score;
            _shifts += curvature;
            _slopeScore += weight * derivative * residual * score;
            _shiftScore += weight * derivative * residual;
        }

        // Short moves keep the iteration from leaping. A positive slope keeps the patients' order.
        public LinearRecalibration TakeStep(LinearRecalibration from)
        {
            var determinant = _slopes * _shifts - _mixed * _mixed;
            var slope = (_slopeScore * _shifts - _shiftScore * _mixed) / determinant;
            var shift = (_shiftScore * _slopes - _slopeScore * _mixed) / determinant;
            var share = MaxStep / Math.Max(MaxStep, Math.Max(4 * Math.Abs(slope), Math.Abs(shift)));
            var next = Math.Clamp(from.Slope + share * slope, 0.25, 4);
            // If the slope has met its limit, the shift is the best one for that slope.
            var shiftForSlope = (_shiftScore - _mixed * (next - from.Slope)) / _shifts;
            return new LinearRecalibration(next, from.Shift + Math.Clamp(shiftForSlope, -MaxStep, MaxStep));
        }
    }
}
