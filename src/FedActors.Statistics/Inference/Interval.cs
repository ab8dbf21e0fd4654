using MathNet.Numerics;

namespace FedActors.Statistics.Inference;

/// <summary>A confidence interval of 95%. NaN at both ends if there is none.</summary>
public readonly record struct Interval(double Low, double High)
{
    /// <summary>The 97.5% quantile of the standard normal distribution.</summary>
    public const double Z975 = 1.9599639845400542;

    private const int MinPatientsForLogit = 5;

    /// <summary>The interval of an estimate with a normal error.</summary>
    public static Interval Wald(double estimate, double standardError) =>
        new(estimate - Z975 * standardError, estimate + Z975 * standardError);

    /// <summary>Wilson's interval of a proportion. It stays within 0 and 1, also for few cases.
    /// Source: Wilson, J. Am. Stat. Assoc. 1927;22:209.</summary>
    /// <param name="proportion">In [0, 1].</param>
    /// <param name="cases">How many independent cases the proportion comes from.</param>
    public static Interval Wilson(double proportion, double cases)
    {
        var zSquaredOverN = Z975 * Z975 / cases;
        var middle = (proportion + zSquaredOverN / 2) / (1 + zSquaredOverN);
        var halfWidth = Z975 / (1 + zSquaredOverN) * Math.Sqrt(
            proportion * (1 - proportion) / cases + zSquaredOverN / (4 * cases));
        return cases > 0
            ? new Interval(Math.Max(0, middle - halfWidth), Math.Min(1, middle + halfWidth))
            : new Interval(double.NaN, double.NaN);
    }

    /// <summary>The exact interval of a proportion, as R's binom.test gives it. Source: Clopper, Pearson, Biometrika
    /// 1934;26:404.</summary>
    public static Interval ClopperPearson(double count, double cases) => new(
        count == 0 ? 0 : FindBetaQuantile(count, cases - count + 1, 0.025),
        count == cases ? 1 : FindBetaQuantile(count + 1, cases - count, 0.975));

    /// <summary>The interval of an AUROC or a C-index, computed on the logit scale. If the smaller group has few
    /// patients, or the value is 0 or 1, the standard error is unreliable. Then the result is the Wilson interval for
    /// the size of that group.</summary>
    /// <param name="smallerGroup">The patients with the rarer outcome.</param>
    public static Interval ForConcordance(double value, double standardError, double smallerGroup)
    {
        if (value is not (> 0 and < 1) || smallerGroup < MinPatientsForLogit || !(standardError > 0))
            return Wilson(value, smallerGroup);
        var logit = Wald(Math.Log(value / (1 - value)), standardError / (value * (1 - value)));
        return new Interval(1 / (1 + Math.Exp(-logit.Low)), 1 / (1 + Math.Exp(-logit.High)));
    }

    // Bisection, because the library's quantile gives up for large counts.
    private static double FindBetaQuantile(double a, double b, double probability)
    {
        const int Halvings = 60;
        double low = 0, high = 1;
        for (var k = 0; k < Halvings; k++)
        {
            var middle = (low + high) / 2;
            if (SpecialFunctions.BetaRegularized(a, b, middle) < probability)
                low = middle;
            else
                high = middle;
        }
        return low;
    }
}
