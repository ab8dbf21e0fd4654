using MathNet.Numerics.Distributions;

namespace FedActors.Learning.Tests.DpSgd;

/// <summary>
/// Measures how much one run reveals about canaries that were each included by a coin toss. See Steinke, Nasr,
/// Jagielski, "Privacy auditing with one training run", NeurIPS 2023, Theorem 5.2 and the code in its appendix.
/// </summary>
internal static class OneRunAudit
{
    /// <summary>Bounds the probability of at least this many correct guesses under (epsilon, delta)-privacy.</summary>
    /// <param name="canaries">The number of canaries.</param>
    /// <param name="guesses">The number of canaries for which the auditor made a guess.</param>
    /// <param name="correct">The number of correct guesses.</param>
    public static double PValue(int canaries, int guesses, int correct, double epsilon, double delta)
    {
        var chance = 1 / (1 + Math.Exp(-epsilon));
        // Compute the probabilities from their logarithms, and sum them to get the upper tail.
        var log = Enumerable.Range(0, guesses + 1).Select(right => Binomial.PMFLn(chance, guesses, right)).ToArray();
        var beta = Enumerable.Range(correct, guesses - correct + 1).Sum(right => Math.Exp(log[right]));
        var (alpha, sum) = (0.0, 0.0);
        for (var i = 1; i <= correct; i++)
        {
            sum += Math.Exp(log[correct - i]);
            alpha = Math.Max(alpha, sum / i);
        }
        return Math.Min(1, beta + alpha * delta * 2 * canaries);
    }

    /// <summary>The largest epsilon that the guesses rule out at this significance;
    /// 0 where they rule out none.</summary>
    public static double EpsilonAtLeast(
        int canaries, int guesses, int correct, double delta, double significance = 0.05)
    {
        var (ruledOut, possible) = (0.0, 1.0);
        if (PValue(canaries, guesses, correct, 0, delta) >= significance)
            return 0;
        while (PValue(canaries, guesses, correct, possible, delta) < significance)
            possible++;
        for (var i = 0; i < 50; i++)
        {
            var middle = (ruledOut + possible) / 2;
            (ruledOut, possible) = PValue(canaries, guesses, correct, middle, delta) < significance
                ? (middle, possible)
                : (ruledOut, middle);
        }
        return ruledOut;
    }
}
