using FedActors.Core.Results;
using FedActors.Simulation;

// Five hospitals share 569 biopsies. Each holds some out, to test the model.
string[] hospitals = ["amsterdam", "berlin", "madrid", "milan", "paris"];
var lines = File.ReadLines(Path.Combine(AppContext.BaseDirectory, "biopsies.csv")).Skip(1);
var biopsies = lines.Select((line, row) => Biopsy.Parse(line, hospitals[row % hospitals.Length]));

var federation = SimulatedFederation.FromRows(biopsies)
    .WithDropout("madrid", firstRound: 8, lastRound: 10)
    .WithCrash("paris", round: 14);

var done = await federation.RunAsync("""
    job {
      name = csharp
      target = malignant
      training { algorithm = fedavg, rounds = 15 }
      participation.minimum = 4      # one of the five may drop out
    }
    """, PrintRound);

Console.WriteLine($"AUROC on {done.Metrics!.N} held-out biopsies: {done.Metrics.Auroc:0.000}");
foreach (var term in done.Result.Terms)
    Console.WriteLine($"  {term.Name,-16} {term.Estimate,8:0.000}");
foreach (var note in done.Notes)
    Console.WriteLine($"note: {note}");
Console.WriteLine($"Report: {Path.Combine(done.Folder, "report.html")}");

static void PrintRound(RoundRecord round)
{
    var loss = double.IsNaN(round.Loss) ? "" : $", loss {round.Loss:0.000}";
    var missing = string.Concat(round.Dropped.Select(dropout => $", without {dropout.Hospital}"));
    Console.WriteLine($"round {round.Id.Round,2}: {round.Step}, {round.Included.Length} hospitals{loss}{missing}");
}

// Each property is a column, with its name in snake case.
internal sealed record Biopsy(string Hospital, double MeanRadius, double MeanTexture, double WorstRadius, bool Malignant)
{
    public static Biopsy Parse(string line, string hospital)
    {
        var cells = line.Split(',');
        return new Biopsy(
            hospital,
            MeanRadius: double.Parse(cells[0]),
            MeanTexture: double.Parse(cells[1]),
            WorstRadius: double.Parse(cells[20]),
            Malignant: cells[^1] == "malignant");
    }
}
