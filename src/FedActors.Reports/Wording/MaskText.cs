using FedActors.Statistics.Evaluation.Measures;

namespace FedActors.Reports.Wording;

/// <summary>Explains the Dice of a network's mask wherever it stands alone.</summary>
public static class MaskText
{
    /// <summary>Says which classes and patients the Dice covers. Empty unless the model predicts a mask.</summary>
    public static string DescribeClasses(Metrics metrics)
    {
        if (metrics.ByClass is not { } classes)
            return "";
        var known = classes.Where(item => !double.IsNaN(item.Dice.Mean))
            .Select(item => $"{ResultText.ThreeDecimals(item.Dice.Mean)} for class {item.Class}").ToList();
        if (known.Count == 0)
            return "There is no Dice, because too few of the evaluated patients have anything in their true mask.";
        if (classes.Count == 1)
            return "The Dice covers only the patients whose true mask is not empty.";
        var byClass = "The Dice is the mean over classes, each measured on the patients who have it: "
            + $"{ResultText.JoinWithAnd(known)}.";
        return $"{byClass} {DescribeOmissions(metrics, "The mean")}".TrimEnd();
    }

    /// <summary>The two rows of a class in a table of metrics.</summary>
    internal static string[][] ListRows(ClassMetrics metrics)
    {
        var (name, dice, findings) = metrics;
        var diceText = ResultText.WithInterval(dice.Mean, dice.FindInterval(), mean => ResultText.ThreeDecimals(mean));
        var findingsText = ResultText.WithInterval(findings.Mean, findings.FindInterval(), ResultText.Percent);
        var subject = MaskMetrics.NameClasses([name]);
        return [[$"Dice for {subject}", diceText], [$"False findings for {subject}", findingsText]];
    }

    /// <summary>Names the classes that a mean Dice leaves out. Empty if it covers all.</summary>
    /// <param name="subject">Begins the sentence.</param>
    public static string DescribeOmissions(Metrics metrics, string subject)
    {
        var missing = metrics.ListClassesWithoutDice();
        if (missing.Count == 0)
            return "";
        return $"{subject} leaves out {MaskMetrics.NameClasses(missing)}, which too few of the patients have.";
    }
}
