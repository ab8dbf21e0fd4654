//  Making a noisy curve fall
//      Neighbours that rise are pooled into their mean, until none does. Each point counts with the inverse of its
//      variance. So the end of a curve, where few patients remain and the noise is large, cannot move its start.
//  Source:   isotonic regression; Ayer, Brunk, Ewing, Reid, Silverman, Ann. Math. Stat. 1955;26:641.

namespace FedActors.Statistics.NoisySums;

/// <summary>The falling sequence that is nearest to some estimates, measured in their standard errors.</summary>
internal static class FallingFit
{
    // An estimate without error gets this variance, and so stays where it is.
    private const double MinVariance = 1e-100;

    public static double[] Compute(IEnumerable<NoisyEstimate> estimates)
    {
        var pools = new Stack<Pool>();
        foreach (var estimate in estimates)
        {
            var pool = new Pool(estimate.Value, 1 / Math.Max(MinVariance, estimate.Variance), Points: 1);
            while (pools.TryPeek(out var earlier) && earlier.Mean < pool.Mean)
                pool = pools.Pop().Join(pool);
            pools.Push(pool);
        }
        return [.. pools.Reverse().SelectMany(pool => Enumerable.Repeat(pool.Mean, pool.Points))];
    }

    private readonly record struct Pool(double Mean, double Weight, int Points)
    {
        public Pool Join(Pool later) => new(Mean + (later.Mean - Mean) * later.Weight / (Weight + later.Weight),
            Weight + later.Weight, Points + later.Points);
    }
}
