//  The tripwire of exact fits
//      A hospital that falsifies its vector chooses the next point of a fit. At a steep point, one patient carries
//      nearly all the weight, and the Hessian spells out their row. A separated fit is just as steep, but it ranks the
//      patients rightly. So each hospital compares pairs of its own patients, and refuses a point that ranks them
//      wrongly by a wide gap. This is no proof. See Tripwire.md.
//  Gap:      the log of how much likelier a point finds the swapped outcomes of a pair than the true ones.

using FedActors.Core.Steps;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Fits;

/// <summary>Judges a point that sums have chosen by a hospital's own patients, because no sum can forge those.
/// </summary>
internal static class Tripwire
{
    // Of the mean gap. A model that suits the patients stays below about 0.5, however strong it is.
    private const double MaxMeanGap = 2;

    // The widest gaps count only up to a limit. So a mistyped value does no harm, and one pair never trips the wire.
    private const int Outliers = 2;
    private const double MaxOutlier = 20;

    // The mean gap of few pairs varies much. So it includes this many more pairs without a gap.
    private const int SparePairs = 10;

    /// <summary>For a model with one linear predictor, in which a larger one means a larger outcome or an earlier
    /// event.</summary>
    /// <param name="parameters">As <see cref="PatientTable.ComputeLinearPredictor"/> takes them.</param>
    /// <exception cref="ManipulatedFitException">The patients contradict the parameters.</exception>
    public static void Check(PatientTable rows, double[] parameters)
    {
        // The rows of the pairs lie all over the matrix. Reading all rows in their order is faster.
        var linearPredictors = new double[rows.Rows];
        for (var row = 0; row < linearPredictors.Length; row++)
            linearPredictors[row] = rows.ComputeLinearPredictor(row, parameters);
        Check(rows, pair =>
        {
            var gap = linearPredictors[pair.Lower] - linearPredictors[pair.Higher];
            if (rows.Offsets is not { } offsets)
                return gap;
            // No sum has chosen the offsets. So they can excuse a gap, but never cause one.
            var withoutOffsets = gap - (offsets[pair.Lower] - offsets[pair.Higher]);
            return Math.Min(gap, withoutOffsets);
        });
    }

    /// <summary>For a model with one linear predictor for each class.</summary>
    /// <param name="linearPredictor">Gives the linear predictor of a row for the class with a label.</param>
    /// <inheritdoc cref="Check(PatientTable, double[])" path="/exception"/>
    public static void CheckClasses(PatientTable rows, Func<int, int, double> linearPredictor)
    {
        Check(rows, pair => Prefer(pair.Higher, pair.Lower) + Prefer(pair.Lower, pair.Higher));

        double Prefer(int row, int other) =>
            linearPredictor(row, (int)rows.Labels[other]) - linearPredictor(row, (int)rows.Labels[row]);
    }

    private static void Check(PatientTable rows, Func<OutcomePair, double> measureGap)
    {
        var limit = MaxMeanGap * (rows.Pairs.Count + SparePairs);
        var gaps = new List<double>();
        foreach (var pair in rows.Pairs)
        {
            // A predictor beyond the range of a double is as steep as any.
            var gap = measureGap(pair);
            if (!(gap <= 0))
                gaps.Add(double.IsNaN(gap) ? double.PositiveInfinity : gap);
        }
        // Most points lie far below the limit, even with their outliers. They need no sorting.
        if (gaps.Sum() < limit / 2)
            return;
        var widestFirst = gaps.OrderDescending().ToList();
        var ofOutliers = widestFirst.Take(Outliers).Sum(gap => Math.Min(gap, MaxOutlier));
        var total = ofOutliers + widestFirst.Skip(Outliers).Sum();
        if (total > limit)
            throw new ManipulatedFitException();
    }
}
