//  The AUROC within hospitals
//      Each hospital compares only its own cases with its own non-cases. The figure is the mean of these AUROCs,
//      weighted by the hospitals' cases. It comes from one sum, so no figure names a hospital.
//  Weights:  by pairs, a hospital of twice the size would count four times.
//  Why:      a model that only recognises the hospital has a high mixed AUROC if the hospitals differ in their share of
//            cases. Within hospitals, that model has 0.5.
//  Classes:  the mean over the classes or labels that have a pair at some hospital.
//  Source:   van Klaveren et al., "Assessing discriminative ability of risk models in clustered data", BMC Med. Res.
//            Methodol. 2014;14:5.

using FedActors.Statistics.Evaluation.Measures;
using FedActors.Statistics.Inference;

namespace FedActors.Statistics.Evaluation.Classification;

/// <summary>The totals of the pairs within hospitals, for each output of a model.</summary>
internal sealed class WithinHospitals
{
    /// <summary>The ratios of one output: its concordant pairs.</summary>
    public const int Ratios = 1;

    // A smaller difference changes no decision about a model.
    private const double NotableGap = 0.03;

    private readonly List<RatioSums> _pairs = [];

    /// <param name="first">The place of the first ratio in the sum vector.</param>
    public WithinHospitals(SumVector vector, int first, int outputs)
    {
        for (var index = first; index < first + Ratios * outputs; index += Ratios)
        {
            var pairs = RatioSums.Read(vector, index);
            if (pairs.Patients == 0)
                continue;
            _pairs.Add(pairs);
        }
    }

    /// <summary>NaN if no hospital has a pair.</summary>
    public double Auroc => _pairs.Sum(pairs => pairs.Value) / _pairs.Count;

    // A pair counts for both of its rows, which doubles the error. The error of a mean is at most the mean error.
    private double Error => 2 * _pairs.Sum(pairs => pairs.StandardError) / _pairs.Count;

    /// <summary>One hospital's part of the sum. It ranks the rows exactly.</summary>
    public static void Accumulate(Predictions rows, int outputs, SumVector vector, int first)
    {
        var ranking = Ranking.RankExactly(rows, outputs);
        foreach (var (output, ranks) in ranking.Ranks.Index())
        {
            if (!double.IsFinite(ranks.Auroc))
                continue;
            var index = first + Ratios * output;
            RatioSums.Add(vector, index, rows, row => Weigh(row) * FindRightShare(row), Weigh);

            // The non-cases together weigh as much as the cases. Both give the same AUROC, and both add to its error.
            double Weigh(int row) => rows.IsPositive(row, output) ? 1 : ranks.Positives / ranks.Negatives;

            double FindRightShare(int row) =>
                ranks.GetPlacement(ranking.FindBin(row, output), rows.IsPositive(row, output));
        }
    }

    /// <summary>Whether the mixed AUROC is notably higher, and by more than chance.</summary>
    public bool IsFarBelow(double mixed) => mixed - Auroc > Math.Max(NotableGap, Interval.Z975 * Error);
}
