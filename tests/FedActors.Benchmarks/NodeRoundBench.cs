using System.Diagnostics;
using System.Text.RegularExpressions;
using FedActors.Client.Connection;
using FedActors.Protocol.Numerics;
using FedActors.Protocol.SecureSum;
using FedActors.Simulation.Patients;
using FedActors.Simulation.Rehearsals;

namespace FedActors.Benchmarks;

/// <summary>The cost of a round on real nodes.</summary>
/// <param name="Parameters">The weights of the model. A large one has about as many as were asked for.</param>
/// <param name="MedianRoundSeconds">From one commit to the next, as the hub's log reports them.</param>
/// <param name="CpuSecondsPerRound">Of all nodes together.</param>
/// <param name="HubMemoryMb">The hub's peak memory above that of the idle node.</param>
/// <param name="HospitalMemoryMb">The same for the hospital that needs the most.</param>
public sealed record NodeRoundCost(
    int Hospitals, int Parameters, int Rounds, bool Guarded, double MedianRoundSeconds, double CpuSecondsPerRound,
    double HubMemoryMb, double HospitalMemoryMb);

/// <summary>Rehearses a training with few made-up patients, so that the rounds cost little beside the protocol. Each
/// node is a process, with TLS and a database on the disk.</summary>
internal sealed class NodeRoundBench(int hospitals, int parameters, int rounds)
{
    private const int MostInputs = 100;
    private const int PatientsEach = 4;

    private readonly Dictionary<int, (long Timestamp, TimeSpan Cpu)> _commits = [];
    private readonly Dictionary<string, (Process Process, long Idle)> _nodes = [];

    /// <summary>Whether the job allows dropouts. Without noise, all its attempts are guarded then.</summary>
    public bool IsGuarded { get; init; }

    /// <inheritdoc cref="Rehearsal.Proxy"/>
    public string? Proxy { get; init; }

    // The runtime compiles the code of a round during the first ones.
    private int WarmUp => Math.Min(rounds, 200);

    private int Inputs => Math.Min(parameters - 1, MostInputs);

    public async Task<NodeRoundCost> RunAsync(CancellationToken cancel)
    {
        var folder = Directory.CreateTempSubdirectory("fedactors-bench-").FullName;
        try
        {
            var options = new SimulationOptions(WriteJob(folder), null, null, [], Fresh: true);
            var study = RehearsedStudy.Load(options, long.MaxValue, cancel);
            var progress = new ProgressLog(_ => { }, TimeProvider.System);
            await using var rehearsal =
                new Rehearsal(study, Path.Combine(folder, "out"), port: 0, progress) { Proxy = Proxy };
            rehearsal.Federation.Logged += (node, line) => Observe(rehearsal.Federation, node, line);
            await rehearsal.RunAsync(cancel);
            return Summarise(study.Setup.Model!.Facts.Layout.Length);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    private void Observe(LocalFederation federation, LocalNode node, string line)
    {
        if (node.Name != LocalFederation.Hub
            || Regex.Match(line, @"Round (\d+) is committed") is not { Success: true } commit)
            return;
        var now = Stopwatch.GetTimestamp();
        var round = int.Parse(commit.Groups[1].Value);
        foreach (var other in federation.Nodes.Values.Where(other => !_nodes.ContainsKey(other.Name)))
        {
            var process = Process.GetProcessById(other.Id);
            _nodes[other.Name] = (process, process.WorkingSet64);
        }
        var isBoundary = round == WarmUp + 1 || round == WarmUp + rounds + 1;
        _commits[round] = (now, isBoundary ? MeasureCpu() : default);
    }

    private TimeSpan MeasureCpu() =>
        _nodes.Values.Aggregate(TimeSpan.Zero, (sum, node) => sum + node.Process.TotalProcessorTime);

    // The first round only counts patients.
    private NodeRoundCost Summarise(int weights)
    {
        var first = WarmUp + 1;
        var seconds = Enumerable.Range(first, rounds)
            .Select(round => Stopwatch.GetElapsedTime(_commits[round].Timestamp,
                _commits[round + 1].Timestamp).TotalSeconds);
        var cpu = _commits[first + rounds].Cpu - _commits[first].Cpu;
        var hospitalMemory = _nodes.Keys.Where(name => name != LocalFederation.Hub).Max(MeasureGrowth);
        return new NodeRoundCost(
            hospitals, weights, rounds, IsGuarded, seconds.Order().ElementAt(rounds / 2), cpu.TotalSeconds / rounds,
            MeasureGrowth(LocalFederation.Hub), hospitalMemory);
    }

    private double MeasureGrowth(string name)
    {
        var (process, idle) = _nodes[name];
        process.Refresh();
        return Math.Round((process.PeakWorkingSet64 - idle) / 1e6);
    }

    private string WriteJob(string folder)
    {
        var random = new SplitMix64(1);
        var names = MadeUpTraining.NameFeatures(Inputs);
        var rows = Enumerable.Range(0, hospitals * PatientsEach).Select(row => string.Join(',',
            [$"h{row / PatientsEach:000}", $"{row % 2 == 0}", .. names.Select(
                _ => NumberText.Of(random.NextUniform() - 0.5))]));
        File.WriteAllLines(Path.Combine(folder, "patients.csv"), rows.Prepend($"hospital,y,{string.Join(',', names)}"));

        // A job lists each of its inputs. So a large model is a perceptron with two wide layers.
        var width = Math.Max(1, (int)(Math.Sqrt(parameters + 51 * 51) - 51));
        var model = parameters <= MostInputs + 1 ? "" : $"model {{ kind = mlp, hidden = [{width}, {width}] }}";
        var file = Path.Combine(folder, "job.conf");
        File.WriteAllText(file, $$"""
            job {
              name = bench, target = y, minimum-count = 1
              data.query = "FROM 'patients.csv'"
              inputs { {{string.Join(", ", names.Select(name => $"{name} {{ centre = 0, scale = 1 }}"))}} }
              {{model}}
              training { algorithm = fedavg, rounds = {{WarmUp + rounds}}, local-steps = 1, learning-rate = 0.01 }
              evaluation.by-hospitals = off
              participation.minimum = {{(IsGuarded ? Thresholds.LeastHospitals : hospitals)}}
            }
            """);
        return file;
    }
}
