using System.Text.Json.Nodes;
using FedActors.Protocol.Text;
using FedActors.Simulation.Patients;
using FedActors.Simulation.Runs;

namespace FedActors.Cli.Commands.Researchers;

/// <summary>The part of <c>fedactors privacy plan</c> that says how wide the job's intervals will be. It tries the job
/// if its data are there, and otherwise uses the analysis's rule of thumb.</summary>
internal sealed class ExpectedWidths
{
    private const int MaxPrinted = 24;

    private readonly List<WidthForecast> _intervals = [];

    // The median over all intervals; null if it is unknown.
    private readonly double? _widening;

    public ExpectedWidths(SizedJob job, CancellationToken cancellationToken)
    {
        if (job is { RequiredSampleSize: not null, Opened: { IsBuiltIn: true } opened })
            _intervals = WidthForecast.Measure(opened, cancellationToken);
        var factors = _intervals.Select(interval => interval.Widening).Order().ToList();
        _widening = factors.Count > 0 ? factors[factors.Count / 2] : job.RequiredSampleSize?.Widening;
    }

    public JsonObject AddTo(JsonObject plan)
    {
        plan["widening"] = ToJson(_widening);
        plan["intervals"] = new JsonArray([.. _intervals.Select(interval => new JsonObject
        {
            ["figure"] = interval.Figure, ["margin"] = ToJson(interval.Margin),
            ["widening"] = ToJson(interval.Widening), ["shown"] = interval.Shown,
        })]);
        return plan;
    }

    public void Print(TextWriter output)
    {
        if (_widening is not { } widening)
            return;
        var source = _intervals.Count > 0 ? "In trial runs on the job's data" : "By a rule of thumb";
        output.WriteLine($"{source}, a 95% interval is about {NumberText.Of(widening, 2)} times as wide as without "
            + "noise. No budget was spent.");
        var column = _intervals.Take(MaxPrinted).Select(interval => interval.Figure.Length).DefaultIfEmpty().Max();
        foreach (var interval in _intervals.Take(MaxPrinted))
        {
            var hidden = interval.Shown < 1 ? ", and sometimes hidden" : "";
            output.WriteLine($"  {interval.Figure.PadRight(column)}  ± {NumberText.Of(interval.Margin, 2)}, or "
                + $"{NumberText.Of(interval.Widening, 2)} times{hidden}");
        }
        if (_intervals.Count > MaxPrinted)
            output.WriteLine($"  --json lists all {_intervals.Count}.");
        output.WriteLine();
    }

    private static double? ToJson(double? value) => value is { } number && double.IsFinite(number) ? number : null;
}
