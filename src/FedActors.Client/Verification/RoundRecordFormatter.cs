using System.Collections.Immutable;
using System.Text.Json;
using FedActors.Core.Results;
using FedActors.Infrastructure.Api;
using FedActors.Protocol.Text;

namespace FedActors.Client.Verification;

/// <summary>Turns the hospitals' records of rounds into replies, sentences and curves.</summary>
internal static class RoundRecordFormatter
{
    private const int MaxPoints = 200;

    /// <summary>Returns the hub's round with the loss and metrics from the hospitals' progress report.</summary>
    public static CommittedRound WithReportedMetrics(CommittedRound round, ProgressInbox reports)
    {
        if (reports.Find(round.Round, round.Attempt) is not { } record)
            return round;
        return round with
        {
            Step = UntrustedText.Sanitize(record.Step),

            // A hospital whose training failed sends the largest loss, which would distort the mean.
            Loss = double.IsFinite(record.Loss) && record.Failed == 0 ? record.Loss : null,
            Failed = record.Failed,
            Shortened = record.Shortened,
            OutOfRangeTensors = [.. record.OutOfRangeTensors.Select(UntrustedText.Sanitize)],
            Dropped = [.. round.Dropped.Select(reports.Reveal)],
            ByHospitals = FindEvaluation(record) is { } evaluation ? ParseDetails(evaluation) : null,
            Tested = DescribeEvaluation(record),
            WeightsSha256 = record.Model == default ? null : $"{record.Model}",
        };
    }

    /// <summary>The hospitals' evaluation in a round; null if they made none.</summary>
    public static string? DescribeEvaluation(RoundRecord record)
    {
        if (FindEvaluation(record) is not { } metric || !double.IsFinite(metric.Value))
            return null;
        var model = metric.Round == 0 ? "the initial model" : $"the model from training round {metric.Round}";
        return $"{UntrustedText.Sanitize(metric.Name)} {NumberText.Of(metric.Value, 4)} of {model}";
    }

    /// <summary>Returns the training loss and the hospitals' evaluation metric by training round. Empty curves are
    /// omitted.</summary>
    public static ImmutableArray<RoundGrid.Curve> ListCurves(IEnumerable<RoundRecord> records)
    {
        var rounds = records.ToList();
        var losses = rounds.Where(round => round is { Iteration: > 0, Failed: 0 })
            .Select(round => new RoundGrid.Point(round.Iteration, round.Loss));
        List<RoundGrid.Curve> curves = [Downsample("Training loss", losses)];

        var evaluations = rounds.Select(FindEvaluation).OfType<RoundFigure>().ToList();
        var points = evaluations.Select(evaluation => new RoundGrid.Point(evaluation.Round, evaluation.Value));
        if (evaluations.Count > 0)
            curves.Add(Downsample($"{evaluations[0].Name} at the hospitals", points));
        return [.. curves.Where(curve => curve.Points.Length > 0)];
    }

    private static RoundFigure? FindEvaluation(RoundRecord round) => round.FindFigure(RoundFigure.ByHospitals);

    private static JsonElement? ParseDetails(RoundFigure metric)
    {
        try
        {
            return JsonElement.Parse(metric.Details);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private static RoundGrid.Curve Downsample(string name, IEnumerable<RoundGrid.Point> points)
    {
        var finitePoints = points.Where(point => double.IsFinite(point.Value)).ToList();
        var stride = finitePoints.Count / MaxPoints + 1;
        var sampledPoints = finitePoints.Where((_, index) => index % stride == 0 || index == finitePoints.Count - 1);
        return new RoundGrid.Curve(name, [.. sampledPoints]);
    }
}
