//  The log-rank test of weighted curves
//      Its variance is the sum of each patient's squared weight times the square of their score residual. So it is
//      the robust score test of a Cox model of the groups, with Breslow's method for tied times.
//  Source:   Lin, Wei, JASA 1989;84:1074; R's coxph(...)$rscore.

using System.Numerics.Tensors;
using FedActors.Core.Numerics;
using FedActors.Core.Results;
using FedActors.Statistics.Inference;

namespace FedActors.Statistics.Survival;

/// <summary>Needs no sum beside those of the curves.</summary>
internal static class WeightedLogRank
{
    public static ResultTest Test(string name, List<GroupSteps> groups, int cause)
    {
        var score = new double[groups.Count];
        var covariance = new double[PackedSymmetricMatrix.Length(groups.Count)];
        var hazard = 0.0;
        var hazardByShare = new double[groups.Count];
        foreach (var set in RiskSet.List(groups).Where(set => set.AtRisk.Sum() > 0).Reverse())
        {
            var shares = Array.ConvertAll(set.AtRisk, weight => weight / set.AtRisk.Sum());
            var rise = set.SumEvents(cause).Sum() / set.AtRisk.Sum();
            hazard += rise;
            TensorPrimitives.MultiplyAdd(shares, rise, hazardByShare, hazardByShare);
            foreach (var (group, step) in set.Leaving)
            {
                var events = step.Cause == cause ? 1 : 0;
                double[] residual = [.. hazardByShare.Zip(shares, (expected, share) => expected - events * share)];
                residual[group] += events - hazard;
                TensorPrimitives.MultiplyAdd(residual, step.Weight, score, score);
                OuterProducts.Add(residual, step.Squares, covariance);
            }
        }
        // The scores add up to 0, so the first group's tells nothing more.
        int[] others = [.. Enumerable.Range(0, groups.Count).Where(k => !groups[k].Steps.IsEmpty).Skip(1)];
        return Significance.TestAllZero(name, Array.ConvertAll(others, group => score[group]),
            (i, j) => covariance[PackedSymmetricMatrix.Locate(groups.Count, others[i], others[j])]);
    }
}
