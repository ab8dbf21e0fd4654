using System.Collections.Immutable;
using FedActors.Core.Evaluation;
using FedActors.Core.Jobs;

namespace FedActors.Simulation.Results;

/// <summary>The report's plots.</summary>
internal static class ReportPlots
{
    /// <summary>The federated model's sensitivity and specificity at each threshold.</summary>
    /// <param name="chosen">The job's choice.</param>
    public static Html Roc(RocCurve curve, RocPoint chosen, CaseWords words)
    {
        var (x, y) = (Axis.Between("False alarms among the others", 0, 1, isShare: true),
            Axis.Between($"Found among the {words.Plural}", 0, 1, isShare: true));
        return new Plot($"ROC curve of the federated model. It finds {ResultText.Percent(chosen.Sensitivity)} with "
                + $"{ResultText.Percent(1 - chosen.Specificity)} false alarms.", x, y)
            .Line([(0, 0), (1, 1)], "guess")
            .Line(curve.Points.Select(point => (1 - point.Specificity, point.Sensitivity)), "federated")
            .Dot(1 - chosen.Specificity, chosen.Sensitivity, "federated")
            .Note(1 - chosen.Specificity, chosen.Sensitivity - 0.06, $"from {ResultText.Choice(chosen.Threshold)} on")
            .ToHtml();
    }

    /// <summary>Predicted and observed means of cases with similar predictions.</summary>
    public static Html Calibration(
        ImmutableArray<CalibrationGroup> groups, string predicted, string observed, bool areShares)
    {
        var ends = groups.SelectMany(group =>
            (double[])[group.Predicted, group.Interval.Low, group.Interval.High]).ToList();
        var (from, to) = areShares ? (0, Math.Min(1, 1.05 * ends.Max())) : (ends.Min(), ends.Max());
        var plot = new Plot("Calibration of the federated model: predicted and observed, for similar predictions.",
            Axis.Between(predicted, from, to, isShare: areShares), Axis.Between(observed, from, to, isShare: areShares))
            .Line([(from, from), (to, to)], "guess");
        foreach (var group in groups)
            plot.Dot(group.Predicted, group.Observed, "federated", (group.Interval.Low, group.Interval.High));
        return plot.ToHtml();
    }

    /// <summary>The share of held-out patients without the event over time, in thirds by predicted risk.</summary>
    public static Html Survival(ImmutableArray<KaplanMeier> thirds, string time, CaseWords words)
    {
        (string Style, string Name)[] lines = thirds.Length switch
        {
            3 => [("low", "lowest third"), ("middle-risk", "middle third"), ("high", "highest third")],
            2 => [("low", "lower risk"), ("high", "higher risk")],
            _ => [("middle-risk", "equal risk")],
        };
        var end = thirds.Min(third => third.EndOf(share: 0.1));
        var plot = new Plot("Kaplan-Meier curves of the thirds with the lowest, the middle and the highest risk.",
            Axis.Between(time, 0, end), Axis.Between($"Without {words.Positive}", 0, 1, isShare: true),
            names: 96, below: 4);
        for (var i = thirds.Length - 1; i >= 0; i--)
        {
            var (third, (style, name)) = (thirds[i], lines[i]);
            plot.Line(
                    [(0, 1), .. third.Steps.Where(step => step.Time <= end), (end, third.At(end))], style,
                    isStep: true, name)
                .Below(i + 1, style, at => ResultText.Count(third.AtRisk(at)));
        }
        return plot.Heading("Still observed").ToHtml();
    }

    /// <summary>A metric of the federated model over the rounds, with lines for the models of the comparison.</summary>
    public static Html OverRounds(
        string name, IReadOnlyList<RoundLine> rounds, Func<RoundLine, double> figure, double pooled, double alone)
    {
        var points = rounds.Select(line => (X: (double)line.Round, Y: figure(line)))
            .Where(point => double.IsFinite(point.Y)).ToList();
        double last = Math.Max(2, rounds.Select(line => line.Round).DefaultIfEmpty().Max());
        return new Plot($"{name} of the federated model after each round.",
                Axis.Between("Round", 0, last, wholeNumbers: true),
                Axis.Around(name, [pooled, alone, .. points.Select(point => point.Y)]), names: 110)
            .Line([(0, alone), (last, alone)], "alone", name: "hospitals alone")
            .Line([(0, pooled), (last, pooled)], "pooled", name: "pooled data")
            .Line(points, "federated", name: "federated")
            .ToHtml();
    }

    /// <summary>Held-out patients in thirds by predicted hazard, the lowest first. Equal hazards stay together, because
    /// the order of the rows would divide them by hospital. So there can be fewer than three groups.</summary>
    public static ImmutableArray<KaplanMeier> Thirds(Predictions predictions)
    {
        var (hazards, truth) = (predictions.Answers.ToArray(), predictions.Truth);
        var (times, events) = (truth.Times.ToArray(), truth.Labels.ToArray());
        var (thirds, below) = ((List<int>[])[[], [], []], 0);
        foreach (var equal in Enumerable.Range(0, hazards.Length).GroupBy(row => hazards[row]).OrderBy(one => one.Key))
        {
            thirds[(int)(3 * (below + equal.Count() / 2.0) / hazards.Length)].AddRange(equal);
            below += equal.Count();
        }
        return [.. thirds.Where(rows => rows.Count > 0).Select(rows =>
            KaplanMeier.Of([.. rows.Select(row => times[row])], [.. rows.Select(row => events[row])]))];
    }

    /// <summary>Whether the outcome has labels 0 and 1 of which both occur.</summary>
    public static bool HasBoth(Predictions predictions) => predictions.Truth.Kind == OutcomeKind.Binary
        && predictions.Truth.Labels.Contains(0.0) && predictions.Truth.Labels.Contains(1.0);
}
