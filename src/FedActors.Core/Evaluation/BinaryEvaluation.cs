//  Evaluation of a binary model
//      AUROC from ranks: (R - n1 (n1 + 1) / 2) / (n1 n0), where R is the sum of the ranks of the n1 positives. Equal
//      scores get the mean of their ranks.
//  Source:   Hanley, McNeil, Radiology 1982;143:29 (area = Mann-Whitney statistic, ties half).
//  Error:    none from the ranks. Twice a rank is a whole number, and their sum is exact below 2^53.

using System.Numerics.Tensors;
using FedActors.Core.Numerics;

namespace FedActors.Core.Evaluation;

/// <summary>Compares predicted probabilities with the true labels.</summary>
public static class BinaryEvaluation
{
    /// <summary>
    /// The least probability of the true label in the log loss. So a wrong prediction costs at most 34.5 nats, not
    /// infinity.
    /// </summary>
    public const double SmallestProbability = 1e-15;

    /// <summary>The threshold that suits a share of positive patients: the share itself, to two digits, so that people
    /// can remember it. At most 0.99. One half if no patient or every patient is positive.</summary>
    public static double ThresholdFor(double share) => share is > 0 and < 1
        ? Math.Min(0.99, NumberText.Round(share, digits: 2))
        : 0.5;

    /// <summary>The metrics of one model on one set of patients.</summary>
    /// <param name="scores">Probability of label 1 for each patient, in [0, 1].</param>
    /// <param name="labels">0 or 1, as many as scores.</param>
    /// <param name="threshold">From this score on, the prediction is positive.</param>
    /// <exception cref="ArgumentException">No patients, lengths that differ, or a score that is
    /// not a probability.</exception>
    public static Metrics Of(ReadOnlySpan<double> scores, ReadOnlySpan<double> labels, double threshold = 0.5)
    {
        if (scores.Length != labels.Length || scores.IsEmpty)
            throw new ArgumentException(
                $"There are {scores.Length} scores but {labels.Length} labels.", nameof(scores));
        var (found, missed, cleared, falseAlarms, loss) = (0, 0, 0, 0, 0.0);
        for (var i = 0; i < scores.Length; i++)
        {
            if (!(scores[i] is >= 0 and <= 1))
                throw new ArgumentException("A score is not a probability.", nameof(scores));
            var positive = labels[i] == 1;
            switch (positive, scores[i] >= threshold)
            {
                case (true, true): found++; break;
                case (true, false): missed++; break;
                case (false, true): falseAlarms++; break;
                case (false, false): cleared++; break;
            }
            loss -= Math.Log(Math.Max(positive ? scores[i] : 1 - scores[i], SmallestProbability));
        }
        return new Metrics
        {
            Auroc = Auroc(scores, labels),
            Accuracy = (double)(found + cleared) / scores.Length,
            LogLoss = loss / scores.Length,
            Sensitivity = found + missed == 0 ? double.NaN : (double)found / (found + missed),
            Specificity = cleared + falseAlarms == 0 ? double.NaN : (double)cleared / (cleared + falseAlarms),
            N = scores.Length,
            Missed = missed,
            FalseAlarms = falseAlarms,
        };
    }

    /// <summary>Area under the receiver operating characteristic; NaN if one class is absent.</summary>
    /// <param name="scores">Any order-preserving score, none NaN.</param>
    /// <param name="labels">0 or 1, as many as scores.</param>
    public static double Auroc(ReadOnlySpan<double> scores, ReadOnlySpan<double> labels)
    {
        var keys = scores.ToArray();
        var truth = labels.ToArray();
        Array.Sort(keys, truth);
        var positives = (long)TensorPrimitives.Sum<double>(truth);
        var negatives = truth.Length - positives;
        if (positives == 0 || negatives == 0)
            return double.NaN;
        var twiceRanks = 0L;
        for (int first = 0, next; first < keys.Length; first = next)
        {
            var tied = 0L;
            for (next = first; next < keys.Length && keys[next].Equals(keys[first]); next++)
                tied += (long)truth[next];
            twiceRanks += tied * (first + 1 + next);
        }
        return (twiceRanks - positives * (positives + 1)) / (2.0 * positives * negatives);
    }
}
