using FedActors.Core.Results;
using FedActors.Learning.Models;
using FedActors.Learning.Rounds;
using FedActors.Protocol.Text;
using FedActors.Reports.Plots;
using FedActors.Reports.Wording;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Inference;

namespace FedActors.Reports.Papers;

/// <summary>Draws how good predictions are: those of a trained model, of a score, or of a regression.</summary>
internal static class EvaluationFigures
{
    // The class "middle" aligns texts.
    private static readonly (string Risk, string Style)[] Thirds =
        [("low", "low"), ("middle", "middle-risk"), ("high", "high")];

    public static IEnumerable<Figure> List(JobResult result, ModelMetadata? model = null)
    {
        Figure?[] figures =
            [DrawRoc(result), DrawCalibration(result), DrawNetBenefit(result), DrawRiskGroups(result, model)];
        return figures.OfType<Figure>().Concat(DrawRiskCalibration(result));
    }

    private static Chart? DrawRoc(JobResult result)
    {
        if (RocCurvePoint.Curve.Read(result) is not [_, ..] roc)
            return null;
        var x = Axis.Between("1 − specificity", 0, 1, isShare: true);
        var line = new Line(roc.Select(at => new PlotPoint(at.FalseAlarms, at.Sensitivity)), "federated");
        var chosen = ThresholdRow.Table.Read(result).Take(1)
            .Where(row => row is { Sensitivity: >= 0, Specificity: >= 0 })
            .Select(row =>
                new Dot(
                    1 - row.Specificity, row.Sensitivity, Note: $"{ResultText.ExactPercent(row.Threshold)} or more"));
        const string Caption = "The ROC curve. Each point is a decision threshold, which trades sensitivity for "
            + "specificity. The dashed line represents chance.";
        return new Chart("roc", Caption, x, x with { Name = "Sensitivity" }, [DrawDiagonal(x), line])
        {
            Dots = [.. chosen],
        };
    }

    private static Chart? DrawCalibration(JobResult result)
    {
        if (CalibrationPoint.Curve.Read(result) is not [_, ..] groups)
            return null;
        return DrawCalibration("calibration", "Predicted", groups, isRisk: result.Metrics?.ObservedRisk is not null);
    }

    private static IEnumerable<Chart> DrawRiskCalibration(JobResult result) =>
        from row in RiskCalibrationRow.Table.Read(result)
        where row.Group != RiskCalibrationRow.Everybody
        group new CalibrationPoint(row.Predicted, row.Observed, row.Low, row.High) by NumberText.Of(row.Time) into time
        select DrawCalibration($"calibration-{time.Key}", $"Predicted by time {time.Key}", [.. time], isRisk: true);

    private static Chart DrawCalibration(string name, string axis, IReadOnlyList<CalibrationPoint> groups, bool isRisk)
    {
        var values = groups.SelectMany(group => (double[])[group.Predicted, group.Observed, group.Low, group.High]);
        var x = isRisk ? Axis.Around(axis, values.Append(0), 0, 1, isShare: true) : Axis.Around(axis, values);
        return new Chart(name, "Each dot is a group of patients with similar predictions, with its 95% "
            + "interval. On the dashed line, predictions are right on average.", x, x with { Name = "Observed" },
            [DrawDiagonal(x)])
        {
            Dots = [.. groups.Select(at => new Dot(at.Predicted, at.Observed, new Interval(at.Low, at.High)))],
        };
    }

    private static Chart? DrawNetBenefit(JobResult result)
    {
        var curve = NetBenefitPoint.Curve.Read(result);
        if (curve.IsEmpty || result.Metrics?.ObservedRisk is not { } share)
            return null;
        var x = Axis.Between("Risk threshold", 0, curve[^1].Threshold, isShare: true);
        var y = Axis.Between("Net benefit", -share / 5, 1.05 * share);
        // The net benefit of treating all falls without end.
        var all = Enumerable.Range(0, 200).Select(k => x.To * k / 200)
            .Select(risk => new PlotPoint(risk, share - (1 - share) * risk / (1 - risk)));
        var predicted = curve.Select(point => new PlotPoint(point.Threshold, point.NetBenefit));
        Line[] lines =
        [
            new([new(0, 0), new(x.To, 0)], "guess"),
            new(all.Where(point => point.Y >= y.From), "alone", "treat all"),
            new(predicted.Where(point => point.Y >= y.From), "federated", "prediction"),
        ];
        return new Chart("net-benefit", "The decision curve. The model is useful at thresholds where its curve is "
            + "above both treating everyone and treating no one (dashed).", x, y, lines);
    }

    private static Chart? DrawRiskGroups(JobResult result, ModelMetadata? model)
    {
        var groups = Thirds
            .Select(third => new RiskGroup(third.Risk, third.Style, RiskGroupPoint.GetCurve(third.Risk).Read(result)))
            .Where(group => group.Points.Count > 0).ToList();
        if (groups.Count == 0)
            return null;
        var time = (model ?? result.ModelMetadata)?.Design.Target.Time ?? "Time";
        var x = Axis.Between(time, 0, groups.Max(group => group.Points[^1].Time));
        var y = Axis.Between("Without the event", 0, 1, isShare: true);
        const string Caption = "Kaplan-Meier curves by tertile of predicted risk, with tied risks kept in one group. "
            + "The further apart the curves are, the better the model separates high-risk from low-risk patients.";
        var lines = groups.Select(group => group.Trace(x.To));
        return new Chart("risk-groups", result.ExplainCounts(Caption), x, y, [.. lines])
        {
            AtRisk = [.. groups.Select(group => new RiskLine(group.Style, time => group.WriteAtRisk(result, time)))],
        };
    }

    private static Line DrawDiagonal(Axis axis) => new([new(axis.From, axis.From), new(axis.To, axis.To)], "guess");

    private sealed record RiskGroup(string Risk, string Style, IReadOnlyList<RiskGroupPoint> Points)
    {
        public Line Trace(double end)
        {
            var points = Points.Where(at => at.Time <= end).Select(at => new PlotPoint(at.Time, at.Survival));
            return new Line([new(0, 1), .. points], Style, $"{Risk} risk", IsStep: true);
        }

        // A time has no point if only a few events precede it. A later one has fewer patients.
        public string WriteAtRisk(JobResult result, double time)
        {
            var width = Points.Select((at, k) => at.Time - (k == 0 ? 0 : Points[k - 1].Time)).Min();
            var next = Points.FirstOrDefault(at => at.Time >= time - 1e-9);
            return next?.Time <= time + width + 1e-9 ? result.FormatCount(next.AtRisk) : ResultText.Dash;
        }
    }
}
