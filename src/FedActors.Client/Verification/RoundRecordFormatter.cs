using System.Collections.Immutable;
using System.Text.Json;
using FedActors.Core.Results;
using FedActors.Protocol.Text;
using FedActors.Runtime.Api;

namespace FedActors.Client.Verification;

/// <summary>Turns the hospitals' records of rounds into replies, sentences and curves.</summary>
internal static class RoundRecordFormatter
{
    private const int MaxPoints = 200;

    /// <summary>The hub's round, with what a progress report says about it.</summary>
    public static CommittedRound Complete(CommittedRound round, ProgressInbox letters)
    {
        if (letters.Find(round.Round, round.Attempt) is not { } record)
            return round;
        return round with
        {
            Step = UntrustedText.Safe(record.Step),

            // A hospital whose training failed sends the largest loss, which would distort the mean.
            Loss = double.IsFinite(record.Loss) && record.Failed == 0 ? record.Loss : null,
            Failed = record.Failed,
            Shortened = record.Shortened,
            TensorsBeyond = [.. record.TensorsBeyond.Select(UntrustedText.Safe)],
            Dropped = [.. round.Dropped.Select(letters.Reveal)],
            ByHospitals = FindEvaluation(record) is { } test ? ParseDetails(test) : null,
            Tested = DescribeEvaluation(record),
            WeightsSha256 = record.Model == default ? null : $"{record.Model}",
        };
    }

    /// <summary>The hospitals' evaluation in a round; null if they made none.</summary>
    public static string? DescribeEvaluation(RoundRecord record)
    {
        if (FindEvaluation(record) is not { } figure || !double.IsFinite(figure.Value))
            return null;
        var model = figure.Round == 0 ? "the start model" : $"the model of training round {figure.Round}";
        return $"{UntrustedText.Safe(figure.Name)} {NumberText.Of(figure.Value, 4)} of {model}";
    }

    /// <summary>The loss and the hospitals' test by round of training. A curve without points is left out.</summary>
    public static ImmutableArray<RoundGrid.Curve> ListCurves(IEnumerable<RoundRecord> records)
    {
        var rounds = records.ToList();
        var losses = rounds.Where(round => round is { Iteration: > 0, Failed: 0 })
            .Select(round => new RoundGrid.Point(round.Iteration, round.Loss));
        List<RoundGrid.Curve> curves = [Thin("Training loss", losses)];

        var tests = rounds.Select(FindEvaluation).OfType<RoundFigure>().ToList();
        var points = tests.Select(test => new RoundGrid.Point(test.Round, test.Value));
        if (tests.Count > 0)
            curves.Add(Thin($"{tests[0].Name} at the hospitals", points));
        return [.. curves.Where(curve => curve.Points.Length > 0)];
    }

    private static RoundFigure? FindEvaluation(RoundRecord round) => round.FindFigure(RoundFigure.ByHospitals);

    private static JsonElement? ParseDetails(RoundFigure figure)
    {
        try
        {
            return JsonElement.Parse(figure.Details);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private static RoundGrid.Curve Thin(string name, IEnumerable<RoundGrid.Point> points)
    {
        var known = points.Where(point => double.IsFinite(point.Value)).ToList();
        var every = known.Count / MaxPoints + 1;
        var kept = known.Where((_, index) => index % every == 0 || index == known.Count - 1);
        return new RoundGrid.Curve(name, [.. kept]);
    }
}
