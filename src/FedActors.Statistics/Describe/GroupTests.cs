//  The usual tests of a Table 1
//  Source:   Welch, Biometrika 1951;38:330; Kruskal, Wallis, JASA 1952;47:583; Yang, Dalton, SAS Global Forum 2012, 335
//            (standardised differences). They equal R's oneway.test, kruskal.test, chisq.test and fisher.test.

using FedActors.Core.Results;
using FedActors.Statistics.Inference;
using MathNet.Numerics;

namespace FedActors.Statistics.Describe;

/// <summary>Compares groups of patients. Each method takes at least two groups, and none is empty.</summary>
internal static class GroupTests
{
    /// <summary>Welch's test of equal means. For two groups, F is the square of his t.</summary>
    public static ResultTest WelchAnova(string name, NumberSummary[] groups)
    {
        var weights = Array.ConvertAll(groups, group => group.Known / (group.Deviation * group.Deviation));
        var total = weights.Sum();
        var mean = groups.Zip(weights, (group, weight) => weight * group.Mean).Sum() / total;
        var between = groups.Zip(weights, (group, weight) => weight * Square(group.Mean - mean)).Sum();
        var imbalance = groups.Zip(weights, (group, weight) => Square(1 - weight / total) / (group.Known - 1)).Sum()
            / (Square(groups.Length) - 1);
        var statistic = between / (groups.Length - 1) / (1 + 2 * (groups.Length - 2) * imbalance);
        return Significance.TestF(name, statistic, groups.Length - 1, 1 / (3 * imbalance));
    }

    /// <summary>The test of Kruskal and Wallis. Values in one bin count as tied.</summary>
    /// <param name="groups">The counts of each group in ascending bins.</param>
    public static ResultTest KruskalWallis(string name, double[][] groups)
    {
        var bins = SumOverGroups(groups);
        var all = bins.Sum();
        var ranks = new double[bins.Length];
        var below = 0.0;
        foreach (var (bin, count) in bins.Index())
        {
            ranks[bin] = below + (count - all) / 2;
            below += count;
        }
        var between = groups.Sum(group => Square(group.Zip(ranks, (count, rank) => count * rank).Sum()) / group.Sum());
        var total = bins.Zip(ranks, (count, rank) => count * rank * rank).Sum();
        return Significance.TestChiSquare(name, (all - 1) * between / total, groups.Length - 1);
    }

    /// <summary>Pearson's chi-square. As in R, a table of two by two has Yates's correction.</summary>
    /// <param name="groups">The counts of each group by value. Every value occurs.</param>
    public static ResultTest PearsonChiSquare(string name, double[][] groups)
    {
        var degreesOfFreedom = (groups.Length - 1) * (groups[0].Length - 1);
        var correction = degreesOfFreedom == 1 ? 0.5 : 0;
        var statistic = groups.SelectMany(group => group).Zip(ListExpected(groups),
            (count, expected) => Square(Math.Max(0, Math.Abs(count - expected) - correction)) / expected).Sum();
        return Significance.TestChiSquare(name, statistic, degreesOfFreedom);
    }

    /// <summary>Fisher's exact test of a table of two by two. It has no statistic.</summary>
    public static ResultTest FisherExact(string name, double[][] groups)
    {
        var first = groups[0].Sum();
        var second = groups[1].Sum();
        var drawn = groups[0][0] + groups[1][0];
        var observed = FindLogProbability(groups[0][0]);
        var p = 0.0;
        // By Hoeffding's inequality, a count further from the mean is less likely than the smallest double.
        var reach = 20 * Math.Sqrt(drawn);
        var mean = drawn * first / Math.Max(1, first + second);
        var last = Math.Min(Math.Min(first, drawn), mean + reach);
        for (var count = Math.Max(Math.Max(0, drawn - second), Math.Floor(mean - reach)); count <= last; count++)
        {
            if (FindLogProbability(count) is var probability && probability <= observed + 1e-7)
                p += Math.Exp(probability);
        }
        return new ResultTest(name, double.NaN, double.NaN, Math.Min(1, p));

        double FindLogProbability(double count) =>
            Choose(first, count) + Choose(second, drawn - count) - Choose(first + second, drawn);

        static double Choose(double all, double some) => SpecialFunctions.BinomialLn((int)all, (int)some);
    }

    /// <summary>The counts that equal groups would have, group after group.</summary>
    public static IEnumerable<double> ListExpected(double[][] groups)
    {
        var totals = SumOverGroups(groups);
        return groups.SelectMany(group => totals.Select(total => total * group.Sum() / totals.Sum()));
    }

    /// <summary>The standardised difference of the means; for more groups, the mean over all pairs.</summary>
    public static double ComputeSmdOfMeans(NumberSummary[] groups) => AverageOverPairs(groups, (summary, other) =>
        Math.Abs(summary.Mean - other.Mean) / Math.Sqrt((Square(summary.Deviation) + Square(other.Deviation)) / 2));

    /// <summary>The standardised difference of the shares; for more groups, the mean over all pairs.</summary>
    public static double ComputeSmdOfProportions(double[][] groups)
    {
        var shares = Array.ConvertAll(groups, group => Array.ConvertAll(group, count => count / group.Sum()));
        return AverageOverPairs(shares, (item, other) =>
        {
            // Groups without a common value are infinitely far apart.
            if (!item.Zip(other).Any(pair => pair.First > 0 && pair.Second > 0))
                return double.NaN;
            double[] differences = [.. item.Zip(other, (a, b) => a - b)];
            var test = Significance.TestAllZero(
                "", differences, (i, j) => (Covary(item, i, j) + Covary(other, i, j)) / 2);
            return test.Df == 0 ? 0 : Math.Sqrt(test.Statistic);
        });

        static double Covary(double[] shares, int i, int j) => shares[i] * ((i == j ? 1 : 0) - shares[j]);
    }

    private static double AverageOverPairs<T>(T[] groups, Func<T, T, double> distance) =>
        groups.SelectMany((item, k) => groups.Skip(k + 1).Select(other => distance(item, other))).Average();

    private static double[] SumOverGroups(double[][] groups) =>
        [.. groups[0].Select((_, k) => groups.Sum(group => group[k]))];

    private static double Square(double value) => value * value;
}
