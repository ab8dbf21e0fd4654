//  The log-rank test and hazard ratios from noisy life tables
//      Each interval of each stratum is one table of events and patients at risk. The variance of the score is the
//      hypergeometric one, or with weights the robust one, plus that of the noise.
//  Source:   Mantel, Cancer Chemother. Rep. 1966;50:163. Mantel, Haenszel, J. Natl. Cancer Inst. 1959;22:719.

using FedActors.Core.Results;
using FedActors.Statistics.Inference;

namespace FedActors.Statistics.Survival;

/// <summary>Compares the hazards of one cause between groups.</summary>
internal sealed class NoisyLogRank
{
    private readonly ErrorSources _errors;
    private readonly int _cause;
    private readonly List<(NoisyLifeTable[] Groups, int Interval)> _sets;

    /// <param name="strata">For each stratum, the tables of the groups to compare.</param>
    public NoisyLogRank(NoisyLifeTable[][] strata, int cause)
    {
        _errors = strata[0][0].Errors;
        _cause = cause;
        _sets =
        [
            .. from groups in strata
               from interval in Enumerable.Range(0, groups[0].Grid.Ends.Length)
               where _errors.StandsOut(NoisyNumber.Sum(groups.Select(table => table.CountAtRisk(interval))))
               select (groups, interval),
        ];
        Scores = [.. strata[0].Select(_ => (NoisyNumber)0)];
        Hypergeometric = [.. Scores.Select(_ => new double[Scores.Length])];
        foreach (var (groups, interval) in _sets)
            AddSet(groups, interval);
    }

    /// <summary>The observed events of each group, less the expected ones.</summary>
    public NoisyNumber[] Scores { get; }

    private double[][] Hypergeometric { get; }

    public ResultTest Test(string name, bool hasWeights)
    {
        // The scores add up to 0, so the last one tells nothing more.
        return Significance.TestAllZero(name, [.. Scores.SkipLast(1).Select(score => score.Value)], (i, j) =>
            _errors.ReadNoise(Scores[i], Scores[j])
            + (hasWeights ? _errors.ReadSampling(Scores[i], Scores[j]) : Hypergeometric[i][j]));
    }

    /// <summary>The log hazard ratio of a group against the first; null if the noise hides it.</summary>
    public NoisyNumber? EstimateLogRatio(int group)
    {
        NoisyNumber numerator = 0, denominator = 0;
        foreach (var (groups, interval) in _sets)
        {
            var own = groups[group].CountExposed(interval);
            var both = own + groups[0].CountExposed(interval);
            if (!_errors.StandsOut(both))
                continue;
            numerator += groups[group].GetLeaving(interval, _cause) * (1 - own / both);
            denominator += groups[0].GetLeaving(interval, _cause) * (own / both);
        }
        return _errors.StandsOut(numerator) && _errors.StandsOut(denominator) ? (numerator / denominator).Log() : null;
    }

    private void AddSet(NoisyLifeTable[] groups, int interval)
    {
        var atRisk = Array.ConvertAll(groups, table => table.CountAtRisk(interval));
        var events = Array.ConvertAll(groups, table => table.GetLeaving(interval, _cause));
        var all = NoisyNumber.Sum(atRisk);
        var hazard = NoisyNumber.Sum(events) / all;
        var risk = Math.Clamp(hazard.Value, 0, 1);
        var positive = Array.ConvertAll(atRisk, count => Math.Max(0, count.Value));
        var total = positive.Sum();
        for (var i = 0; i < groups.Length; i++)
        {
            Scores[i] += events[i] - hazard * atRisk[i];
            for (var j = 0; j < groups.Length; j++)
                Hypergeometric[i][j] += risk * (1 - risk) * positive[i] * ((i == j ? 1 : 0) - positive[j] / total);
        }
    }
}
