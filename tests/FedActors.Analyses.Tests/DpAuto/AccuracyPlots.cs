using FedActors.Reports;
using FedActors.Reports.Plots;
using FedActors.Simulation.Comparisons;
using FedActors.Statistics.Evaluation.Measures;

namespace FedActors.Analyses.Tests.DpAuto;

/// <summary>Draws the plots of docs/research/accuracy.md anew, and prints their figures. Each is the mean of five
/// runs.</summary>
[Explicit("It writes into the documentation.")]
[Category("Measurement")]
[Category(Needs.SharedData)]
public sealed class AccuracyPlots
{
    private const string Epsilon = "Epsilon";

    private static readonly double[] Epsilons = [0.25, 0.5, 1, 3, 8];

    [Test]
    public Task Strokes_by_epsilon() => DrawAsync("strokes-by-epsilon", Epsilon, Epsilons,
        epsilon => AccuracyCases.OpenSmallHospitals(epsilon), Metric.Auroc, Axis.Between("AUROC", 0.65, 0.85));

    [Test]
    public Task Blood_cells_by_epsilon() => DrawAsync("blood-cells-by-epsilon", Epsilon, Epsilons,
        epsilon => AccuracyCases.OpenBloodCells(epsilon), Metric.Accuracy, PlotAccuracy());

    [Test]
    public Task Blood_cells_by_patients() => DrawAsync("blood-cells-by-patients", "Patients at each hospital",
        [50, 100, 200, 500, 1000], each => AccuracyCases.OpenBloodCells(3, (int)each), Metric.Accuracy, PlotAccuracy());

    private static Axis PlotAccuracy() => Axis.Between("Accuracy", 0.2, 1, ticks: 4, isShare: true);

    private static async Task DrawAsync(
        string name, string across, double[] places, Func<double, NoisyFederation> open, Metric metric, Axis y)
    {
        List<PlotPoint> withNoise = [], withoutNoise = [], alone = [];
        Baselines? others = null;
        foreach (var place in places)
        {
            var federation = open(place);
            var runs = await federation.TrainManyAsync(runs: 5);
            if (others is null || across != Epsilon)
                others = await federation.CompareAsync();
            withNoise.Add(new PlotPoint(place, runs.Average(run => run.Metrics.GetValue(metric))));
            withoutNoise.Add(new PlotPoint(place, others.WithoutNoise!.GetValue(metric)));
            alone.Add(new PlotPoint(place, others.Alone.Mean.GetValue(metric)));
            await TestContext.Out.WriteLineAsync(
                $"{name} {place}: with differential privacy {withNoise[^1].Y:0.000}, without "
                + $"{withoutNoise[^1].Y:0.000}, alone {alone[^1].Y:0.000}, "
                + $"{runs[0].Rounds.Max(round => round.Iteration)} steps");
        }

        var x = new Axis(across, places[0], places[^1], [.. places.Select(at => (at, $"{at:#,0.##}"))], IsLog: true);
        Line[] lines =
        [
            new(withoutNoise, "low", "without differential privacy"),
            new(alone, "alone", "alone"),
            new(withNoise, "federated", "private"),
        ];
        var chart =
            new Chart(name, "", x, y, lines) { Dots = [.. withNoise.Select(point => new Dot(point.X, point.Y))] };
        await File.WriteAllTextAsync(
            Path.Combine(Checkout.Root, "docs", "pictures", $"{name}.svg"), PageRenderer.Render(chart));
    }
}
