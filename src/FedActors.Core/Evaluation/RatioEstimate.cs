//  Confidence intervals of a share, an AUROC or a C-index
//      All three are ratios of two sums: hits by cases, or pairs in the right order by comparable pairs. If the rows of
//      patient i add A_i to the first sum and B_i to the second, leaving the patient out changes the ratio r by about
//      (A_i - r B_i) / sum of B. The variance is the sum of the squares of these changes (the infinitesimal jackknife).
//      So all rows of one patient count as one observation.
//      A pair belongs to two rows. It counts for both, which doubles the changes.
//  Interval: AUROC and C-index on the logit scale; shares by Wilson, with the number of independent cases that has the
//            same variance. If no patient has several rows, that is the number of cases.
//  Few:      if the smaller group has fewer than 5 patients, or all pairs are right, the variance says nothing. The
//            AUROC then counts as a share of the smaller group, which gives a wide interval.
//  Source:   Jaeckel, Bell Laboratories Memorandum 1972; Therneau, Watson, "The concordance statistic and the Cox
//            model", Mayo Clinic 2015. DeLong's variance (Biometrics 1988;44:837) has n - 1 where this one has n.
//  Size:     O(n log n); O(n events) for the C-index.

namespace FedActors.Core.Evaluation;

/// <summary>Estimates of ratios, with standard errors and intervals over patients.</summary>
public static class RatioEstimate
{
    private const int Few = 5;

    /// <summary>The share of the rows that are hits.</summary>
    /// <param name="hits">1 for a hit, else 0.</param>
    /// <param name="cases">1 for a row that counts, else 0.</param>
    /// <param name="patients">The patient of each row. Rows of one patient are adjacent. Empty: each row is a
    /// patient.</param>
    public static Estimate Share(ReadOnlySpan<double> hits, ReadOnlySpan<double> cases, ReadOnlySpan<int> patients)
    {
        var (share, error, counted) = Ratio(hits, cases, patients);
        var independent = error > 0 ? share * (1 - share) / (error * error) : counted;
        return new Estimate(share, error, Interval.OfShare(share, independent));
    }

    /// <summary>The mean of a value over the rows.</summary>
    /// <inheritdoc cref="Share"/>
    public static Estimate Mean(ReadOnlySpan<double> values, ReadOnlySpan<int> patients)
    {
        var ones = new double[values.Length];
        Array.Fill(ones, 1);
        var (mean, error, _) = Ratio(values, ones, patients);
        return new Estimate(mean, error, Interval.Around(mean, error));
    }

    /// <summary>The AUROC: how often a row with label 1 has a higher score than a row with label 0.</summary>
    /// <param name="scores">Any order-preserving score, none NaN.</param>
    /// <param name="labels">0 or 1, as many as scores.</param>
    /// <inheritdoc cref="Share"/>
    public static Estimate Auroc(ReadOnlySpan<double> scores, ReadOnlySpan<double> labels, ReadOnlySpan<int> patients)
    {
        var (right, pairs) = PairsOf(scores, labels);
        return OfPairs(right, pairs, patients, SmallerGroup(labels, patients));
    }

    /// <summary>The mean of the AUROCs of each class against the others. A class without rows is left out.</summary>
    /// <param name="probabilities">For each row, one for each class.</param>
    /// <param name="truth">Of classes, or of several labels.</param>
    /// <inheritdoc cref="Share"/>
    public static Estimate MacroAuroc(ReadOnlySpan<double> probabilities, Outcomes truth, ReadOnlySpan<int> patients)
    {
        var (rows, classes) = (truth.Rows, truth.Classes);
        var (scores, ones, parts) = (new double[rows], new double[rows], new double[rows]);
        var (counted, smallest) = (0, rows);
        for (var k = 0; k < classes; k++)
        {
            for (var i = 0; i < rows; i++)
                (scores[i], ones[i]) = (probabilities[i * classes + k], truth.Has(i, k) ? 1 : 0);
            var (right, pairs) = PairsOf(scores, ones);
            var (area, all) = (right.Sum() / pairs.Sum(), pairs.Sum());
            if (all == 0)
                continue;
            // The mean of these parts is the class's AUROC. Each differs from the mean by the row's change.
            for (var i = 0; i < rows; i++)
                parts[i] += area + rows * (right[i] - area * pairs[i]) / all;
            (counted, smallest) = (counted + 1, Math.Min(smallest, SmallerGroup(ones, patients)));
        }
        Array.Fill(ones, counted);
        // A small class makes only its own part of the mean unsure.
        return OfPairs(parts, ones, patients, smallest * Math.Max(1, counted - 1));
    }

    /// <summary>The C-index, as <see cref="ModelEvaluation"/> defines it.</summary>
    /// <param name="hazards">One for each outcome.</param>
    /// <param name="outcomes">Survival outcomes.</param>
    /// <inheritdoc cref="Share"/>
    public static Estimate CIndex(ReadOnlySpan<double> hazards, Outcomes outcomes, ReadOnlySpan<int> patients)
    {
        var times = outcomes.Times;
        var events = outcomes.Labels;
        var (right, pairs) = (new double[hazards.Length], new double[hazards.Length]);
        for (var i = 0; i < hazards.Length; i++)
        {
            if (events[i] != 1)
                continue;
            for (var j = 0; j < hazards.Length; j++)
            {
                if (i == j || times[j] < times[i] || (times[j] == times[i] && events[j] == 1))
                    continue;
                if (!outcomes.HasEntered(j, times[i]))
                    continue;
                var isRight = hazards[i] > hazards[j] ? 1 : hazards[i] == hazards[j] ? 0.5 : 0;
                (right[i], pairs[i]) = (right[i] + isRight, pairs[i] + 1);
                (right[j], pairs[j]) = (right[j] + isRight, pairs[j] + 1);
            }
        }
        return OfPairs(right, pairs, patients, PatientsWith(1, events, patients));
    }

    /// <summary>The interval of an AUROC or a C-index.</summary>
    /// <param name="smallerGroup">The patients with the rarer outcome.</param>
    public static Interval BoundPairs(double value, double error, double smallerGroup)
    {
        if (value is not (> 0 and < 1) || smallerGroup < Few || !(error > 0))
            return Interval.OfShare(value, smallerGroup);
        var logit = Interval.Around(Math.Log(value / (1 - value)), error / (value * (1 - value)));
        return new Interval(1 / (1 + Math.Exp(-logit.Low)), 1 / (1 + Math.Exp(-logit.High)));
    }

    // For each row: its pairs with rows of the other label, and how many of them are in the right order.
    private static (double[] Right, double[] Pairs) PairsOf(ReadOnlySpan<double> scores, ReadOnlySpan<double> labels)
    {
        var (keys, order) = (scores.ToArray(), new int[scores.Length]);
        for (var i = 0; i < order.Length; i++)
            order[i] = i;
        Array.Sort(keys, order);
        var positives = labels.Count(1.0);
        var negatives = labels.Length - positives;
        var (right, pairs) = (new double[order.Length], new double[order.Length]);
        var (lowerPositives, lowerNegatives) = (0, 0);
        for (int first = 0, next; first < order.Length; first = next)
        {
            var tied = 0;
            // With ==, a score of NaN would not equal itself, and the loop would never end.
            for (next = first; next < order.Length && keys[next].Equals(keys[first]); next++)
                tied += (int)labels[order[next]];
            var others = next - first - tied;
            for (var i = first; i < next; i++)
                (right[order[i]], pairs[order[i]]) = labels[order[i]] == 1
                    ? (lowerNegatives + others / 2.0, negatives)
                    : (positives - lowerPositives - tied / 2.0, positives);
            (lowerPositives, lowerNegatives) = (lowerPositives + tied, lowerNegatives + others);
        }
        return (right, pairs);
    }

    private static Estimate OfPairs(
        ReadOnlySpan<double> right, ReadOnlySpan<double> pairs, ReadOnlySpan<int> patients, int smallerGroup)
    {
        var (value, error, _) = Ratio(right, pairs, patients);
        return new Estimate(value, 2 * error, BoundPairs(value, 2 * error, smallerGroup));
    }

    // The ratio of the sums, its standard error, and the number of patients in the second sum.
    private static (double Value, double Error, int Patients) Ratio(
        ReadOnlySpan<double> above, ReadOnlySpan<double> below, ReadOnlySpan<int> patients)
    {
        var (top, bottom) = (0.0, 0.0);
        for (var i = 0; i < above.Length; i++)
            (top, bottom) = (top + above[i], bottom + below[i]);
        if (bottom == 0)
            return (double.NaN, double.NaN, 0);
        var (ratio, squares, counted) = (top / bottom, 0.0, 0);
        for (int first = 0, next; first < above.Length; first = next)
        {
            var (change, weight) = (0.0, 0.0);
            for (next = first; next < above.Length && (next == first || IsSame(patients, first, next)); next++)
                (change, weight) = (change + above[next] - ratio * below[next], weight + below[next]);
            squares += change * change;
            counted += weight > 0 ? 1 : 0;
        }
        return (ratio, Math.Sqrt(squares) / bottom, counted);
    }

    private static int SmallerGroup(ReadOnlySpan<double> labels, ReadOnlySpan<int> patients) =>
        Math.Min(PatientsWith(1, labels, patients), PatientsWith(0, labels, patients));

    private static int PatientsWith(double label, ReadOnlySpan<double> labels, ReadOnlySpan<int> patients)
    {
        var (count, last) = (0, -1);
        for (var row = 0; row < labels.Length; row++)
        {
            if (labels[row] == label && (last < 0 || !IsSame(patients, last, row)))
                (count, last) = (count + 1, row);
        }
        return count;
    }

    private static bool IsSame(ReadOnlySpan<int> patients, int one, int other) =>
        !patients.IsEmpty && patients[one] == patients[other];
}
