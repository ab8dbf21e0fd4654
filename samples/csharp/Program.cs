using System.Globalization;
using FedActors;

// Five simulated hospitals share the biopsies, except for three that stand for new patients.
string[] hospitals = ["amsterdam", "berlin", "madrid", "milan", "paris"];
var lines = File.ReadLines(Path.Combine(AppContext.BaseDirectory, "biopsies.csv")).Skip(1);
var biopsies = lines.Select((line, row) => Biopsy.Parse(line, hospitals[row % hospitals.Length])).ToArray();
var (known, unseen) = (biopsies[..^3], biopsies[^3..]);

var job = new TrainingJob(nameof(Biopsy.Malignant))
{
    Inputs = [nameof(Biopsy.Measurements)],
    Model = ModelType.NeuralNetwork(8),
    Rounds = 20,
    Epsilon = 2,
    MinimumHospitals = 4,
};

var result = await SimulatedFederation.FromRows(known)
    .WithDropout("madrid", first: 8, last: 10)
    .WithCrash("paris", aggregation: 14)
    .RunAsync(job, new ConsoleProgress());

Console.WriteLine($"Private federated model: {result.Metrics} on {result.Metrics.Count} held-out biopsies");
Console.WriteLine($"Pooled data without privacy: {result.Comparison!.Pooled}");
foreach (var warning in result.Warnings)
    Console.WriteLine($"Warning: {warning}");

var risks = result.Predict(unseen);
foreach (var (biopsy, risk) in unseen.Zip(risks))
    Console.WriteLine($"Probability of malignancy: {risk:0.00} (really {(biopsy.Malignant ? "malignant" : "benign")})");
foreach (var warning in risks.Warnings)
    Console.WriteLine($"Warning: {warning}");

result.Save("out/csharp");
Console.WriteLine("Report: out/csharp/report.html");

// Each property is a column, and the array is a vector of 30 inputs.
internal sealed record Biopsy(string Hospital, float[] Measurements, bool Malignant)
{
    public static Biopsy Parse(string line, string hospital)
    {
        var cells = line.Split(',');
        var measurements = Array.ConvertAll(cells[..^1], cell => float.Parse(cell, CultureInfo.InvariantCulture));
        return new Biopsy(hospital, measurements, Malignant: cells[^1] == "malignant");
    }
}

// In a console program, Progress<T> could print the reports out of order.
internal sealed class ConsoleProgress : IProgress<JobProgress>
{
    public void Report(JobProgress value) => Console.WriteLine(value);
}
