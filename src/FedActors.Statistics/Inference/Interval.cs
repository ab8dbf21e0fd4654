using MathNet.Numerics;

namespace FedActors.Statistics.Inference;

/// <summary>A confidence interval of 95 %. NaN at both ends if there is none.</summary>
public readonly record struct Interval(double Low, double High)
{
    /// <summary>Standard errors from the middle of a normal interval to each end.</summary>
    public const double Reach = 1.9599639845400542;

    private const int FewPatients = 5;

    /// <summary>The interval of an estimate with a normal error.</summary>
    public static Interval Around(double estimate, double standardError) =>
        new(estimate - Reach * standardError, estimate + Reach * standardError);

    /// <summary>Wilson's interval of a share. It stays within 0 and 1, also for few cases.
    /// Source: Wilson, J. Am. Stat. Assoc. 1927;22:209.</summary>
    /// <param name="share">In [0, 1].</param>
    /// <param name="cases">How many independent cases the share comes from.</param>
    public static Interval OfShare(double share, double cases)
    {
        var square = Reach * Reach / cases;
        var middle = (share + square / 2) / (1 + square);
        var half = Reach / (1 + square) * Math.Sqrt(share * (1 - share) / cases + square / (4 * cases));
        return cases > 0
            ? new Interval(Math.Max(0, middle - half), Math.Min(1, middle + half))
            : new Interval(double.NaN, double.NaN);
    }

    /// <summary>The exact interval of a share, as R's binom.test gives it. Source: Clopper, Pearson, Biometrika
    /// 1934;26:404.</summary>
    public static Interval OfCount(double count, double cases) => new(
        count == 0 ? 0 : FindBetaQuantile(count, cases - count + 1, 0.025),
        count == cases ? 1 : FindBetaQuantile(count + 1, cases - count, 0.975));

    /// <summary>The interval of an AUROC or a C-index, on the logit scale. If the smaller group has few patients, or
    /// all pairs are right, the error says nothing. The value then counts as a share of that group.</summary>
    /// <param name="smallerGroup">The patients with the rarer outcome.</param>
    public static Interval OfPairs(double value, double error, double smallerGroup)
    {
        if (value is not (> 0 and < 1) || smallerGroup < FewPatients || !(error > 0))
            return OfShare(value, smallerGroup);
        var logit = Around(Math.Log(value / (1 - value)), error / (value * (1 - value)));
        return new Interval(1 / (1 + Math.Exp(-logit.Low)), 1 / (1 + Math.Exp(-logit.High)));
    }

    // Bisection, because the library's quantile gives up for large counts.
    private static double FindBetaQuantile(double a, double b, double share)
    {
        const int Halvings = 60;
        double low = 0, high = 1;
        for (var k = 0; k < Halvings; k++)
        {
            var middle = (low + high) / 2;
            if (SpecialFunctions.BetaRegularized(a, b, middle) < share)
                low = middle;
            else
                high = middle;
        }
        return low;
    }
}
