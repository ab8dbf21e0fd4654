using FedActors.Analyses.Models;
using FedActors.Analyses.Numerics;

namespace FedActors.Analyses.Scoring;

/// <summary>
/// The metrics of probabilities, for yes or no, for classes and for several labels. Each output of the model is ranked
/// against the other rows. The ratios are the first ones of a <see cref="Tally"/>.
/// </summary>
/// <remarks>Source of the mean over classes: Hand, Till, Machine Learning 2001;45:171.</remarks>
internal static class RiskRatios
{
    /// <summary>The number of ratios.</summary>
    public const int Count = 3;

    private const int Influence = 0, Accuracy = 1, Loss = 2;

    /// <param name="ranks">One for each output.</param>
    /// <param name="findBin">The bin of a row for an output.</param>
    /// <param name="threshold">For yes or no: the probability from which a case counts as positive.</param>
    public static void Measure(
        Predictions rows, IReadOnlyList<Ranks> ranks, Func<int, int, int> findBin, Tally tally, double threshold = 0.5)
    {
        RatioSums.AddMean(tally, Influence, rows, SumInfluences);
        RatioSums.AddMean(tally, Accuracy, rows, row => rows.MeasureAccuracy(row, threshold));
        RatioSums.AddMean(tally, Loss, rows, rows.MeasureLoss);

        double SumInfluences(int row)
        {
            var sum = 0.0;
            for (var k = 0; k < ranks.Count; k++)
                sum += ranks[k].GetInfluence(findBin(row, k), rows.IsPositive(row, k));
            return sum;
        }
    }

    /// <summary>Adds two ratios: the sensitivity and the specificity of an output at a threshold.</summary>
    public static void MeasureDecision(Predictions rows, int output, double threshold, Tally tally, int first)
    {
        RatioSums.AddShare(tally, first, rows, IsSaid, row => rows.IsPositive(row, output));
        RatioSums.AddShare(tally, first + 1, rows, row => !IsSaid(row), row => !rows.IsPositive(row, output));

        bool IsSaid(int row) => rows.GetAnswer(row, output) >= threshold;
    }

    /// <summary>The number of patients with the rarer outcome of a decision.</summary>
    public static double CountSmallerGroup(Tally tally, int decision) =>
        Math.Min(RatioSums.Read(tally, decision).Patients, RatioSums.Read(tally, decision + 1).Patients);

    /// <summary>The share of right answers. It also counts all rows and patients.</summary>
    public static RatioSums ReadAccuracy(Tally tally) => RatioSums.Read(tally, Accuracy);

    /// <summary>The standard error of the sum of the outputs' AUROCs.</summary>
    public static double ReadAurocError(Tally tally) =>
        ReadAccuracy(tally).Denominator * RatioSums.Read(tally, Influence).Error;

    /// <param name="decision">The place of the ratios of <see cref="MeasureDecision"/>.</param>
    public static TestedMetrics ReadYesOrNo(Tally tally, Ranks ranks, int decision)
    {
        var found = RatioSums.Read(tally, decision);
        var cleared = RatioSums.Read(tally, decision + 1);
        return ReadAccuracyAndLoss(tally) with
        {
            Auroc = ranks.Auroc,
            AurocInterval = Interval.OfPairs(ranks.Auroc, ReadAurocError(tally), CountSmallerGroup(tally, decision)),
            Sensitivity = found.Value,
            SensitivityInterval = found.BoundShare(),
            Specificity = cleared.Value,
            SpecificityInterval = cleared.BoundShare(),
        };
    }

    /// <summary>For classes or labels. The macro AUROC leaves out those that no row or every row has.</summary>
    /// <param name="smallestGroup">The patients of the rarest outcome that counts.</param>
    public static TestedMetrics ReadSeveral(Tally tally, IEnumerable<Ranks> ranks, double smallestGroup)
    {
        var areas = ranks.Select(one => one.Auroc).Where(double.IsFinite).ToList();
        var auroc = areas.Sum() / areas.Count;
        // A small group makes only its own part of the mean unsure.
        var patients = smallestGroup * Math.Max(1, areas.Count - 1);
        return ReadAccuracyAndLoss(tally) with
        {
            MacroAuroc = auroc,
            MacroAurocInterval = Interval.OfPairs(auroc, ReadAurocError(tally) / areas.Count, patients),
        };
    }

    private static TestedMetrics ReadAccuracyAndLoss(Tally tally)
    {
        var accuracy = ReadAccuracy(tally);
        return new TestedMetrics
        {
            N = (long)accuracy.Denominator,
            Accuracy = accuracy.Value,
            AccuracyInterval = accuracy.BoundShare(),
            LogLoss = RatioSums.Read(tally, Loss).Value,
        };
    }
}
