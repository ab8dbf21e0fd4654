using FedActors.Reports.Wording;
using FedActors.Statistics.Evaluation.Measures;

namespace FedActors.Reports.Comparisons;

/// <summary>Says whether federation pays, for the terminal and the report.</summary>
public static class ComparisonVerdict
{
    /// <summary>Compares the federated model with the single-hospital and pooled models by their
    /// <see cref="ComparisonColumns.ChooseScore">score</see>. Null if the run has nothing to compare.</summary>
    public static string? Describe(RunSummary run)
    {
        if (!run.IsCompared || run.Federated.Failed is not null)
            return null;
        var score = ComparisonColumns.ChooseScore(run.Federated);
        var federated = Rate(run.Federated);
        var alone = run.Alone.ByHospital.Select(Rate).Where(double.IsFinite).ToList();
        if (alone.Count == 0 || !double.IsFinite(federated))
            return null;

        var beaten = alone.Count(hospital => federated > hospital);
        var average = alone.Average();
        var pays = federated > average && 2 * beaten >= alone.Count;
        var name = MetricInfo.Of(score).Name;
        var ranking = $"by {(name is [_, >= 'a' and <= 'z', ..] and not "Dice" ? name.ToLowerInvariant() : name)}, the "
            + $"federated model outperforms {CountModels(beaten, alone.Count, pays)}";

        // A few very poor hospitals can make the gain over the average look large, although most hospitals lose.
        var helpsOnlyFew = federated > average && !pays;
        var pooling = helpsOnlyFew ? "" : DescribePooling(federated - average, Rate(run.Pooled) - average);
        var scope = helpsOnlyFew ? "for most hospitals" : "here";
        var lead = pays ? "Judged" : $"Federation does not pay off {scope}: judged";
        List<string> sentences = [$"{lead} {ranking}{pooling}."];
        if (RanksByChance(run.Federated))
            sentences.Add("Its predictions may be no better than guessing, because the interval reaches 0.5.");
        if (!pays && run.WithoutNoise is { } exact && Rate(exact) > Math.Max(average, federated))
            sentences.Add("It does better without differential privacy, so try more patients, fewer parameters or a "
                + "larger epsilon.");
        if (run.Patients.HeldOut == 0)
            sentences.Add("It was evaluated on its own training data, so this comparison flatters it.");
        return string.Join(' ', sentences);

        // Higher is better.
        double Rate(ComparedMetrics model) => score.IsHigherBetter ? model.GetValue(score) : -model.GetValue(score);
    }

    private static bool RanksByChance(ComparedMetrics model) => new[] { Metric.Auroc, Metric.MacroAuroc, Metric.CIndex }
        .Any(metric => model.FindInterval(metric) is { Low: <= 0.5 });

    private static string CountModels(int beaten, int total, bool pays)
    {
        if (total == 1)
            return beaten == 1 ? "the only single-hospital model" : "no single-hospital model";
        var models = $"{ResultText.Count(total)} single-hospital models";
        if (beaten == 0)
            return $"none of the {models}";
        return beaten == total ? $"all {models}" : $"{(pays ? "" : "only ")}{ResultText.Count(beaten)} of the {models}";
    }

    // Both gains are relative to the average single-hospital model. The share is rounded down, so it never flatters.
    private static string DescribePooling(double gain, double pooledGain)
    {
        if (!double.IsFinite(pooledGain))
            return "";
        if (pooledGain <= 0)
            return ". Even pooling the data is no better than the average hospital alone";
        return (100 * gain / pooledGain) switch
        {
            >= 99.9 => ", and recovers all of the gain from pooling the data",
            >= 1 and var percent => Invariant($", and recovers {(int)percent}% of the gain from pooling the data"),
            _ => ", and recovers none of the gain from pooling the data",
        };
    }
}
