using System.Diagnostics;
using System.Text;
using System.Text.RegularExpressions;
using FedActors.Benchmarks.Floors;
using FedActors.Client.Connection;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Text;
using FedActors.Simulation.Patients;
using FedActors.Simulation.Rehearsals;

namespace FedActors.Benchmarks;

/// <summary>The cost of a round on real nodes. Processor time is that of all nodes, without training
/// programs.</summary>
/// <param name="Parameters">The weights of the model. A perceptron has about as many as were asked for.</param>
/// <param name="MedianRoundSeconds">From one commit to the next, after the warm-up.</param>
/// <param name="CpuSecondsPerRound">After the warm-up.</param>
/// <param name="HubMemoryMb">The hub's peak memory in the whole job, above its memory before the job.</param>
/// <param name="HospitalMemoryMb">The same for the hospital that needs the most.</param>
public sealed record NodeRoundCost(
    int Hospitals, int Parameters, int Rounds, bool Guarded, double MedianRoundSeconds, double CpuSecondsPerRound,
    double HubMemoryMb, double HospitalMemoryMb)
{
    /// <summary>Of the first rounds of new nodes, at most 20.</summary>
    public double FirstCpuSecondsPerRound { get; init; }

    /// <summary>Of the <see cref="LeanRound"/>.</summary>
    public double FloorCpuSecondsPerRound { get; init; }

    public double Ratio => CpuSecondsPerRound / FloorCpuSecondsPerRound;

    public double FirstRatio => FirstCpuSecondsPerRound / FloorCpuSecondsPerRound;

    /// <summary>In models of four bytes for each weight.</summary>
    public double HubMemoryRatio => HubMemoryMb / ModelMb;

    /// <inheritdoc cref="HubMemoryRatio"/>
    public double HospitalMemoryRatio => HospitalMemoryMb / ModelMb;

    /// <summary>What the hub writes to files in a round.</summary>
    public double HubWrittenMb { get; init; }

    private double ModelMb => sizeof(float) * (double)Parameters / 1e6;
}

/// <summary>Rehearses a training with few made-up patients, so that the rounds cost little beside the protocol. Each
/// node is a process, with TLS and a database on the disk.</summary>
internal sealed record NodeRoundBench(int Hospitals, int Parameters, int Rounds)
{
    private const int MaxInputs = 100;
    private const int PatientsEach = 4;
    private const int MaxFirstRounds = 20;
    private const int MinFloorRounds = 1000;
    private const int FloorRoundsForEach = 5;

    /// <summary>The rounds before the measured ones. The runtime optimises the code of a round meanwhile.</summary>
    public int WarmUp { get; init; }

    /// <summary>Whether the job allows dropouts. Without noise, all its attempts are guarded then.</summary>
    public bool IsGuarded { get; init; }

    /// <summary>Whether a script that only adds a constant stands for a network in float32.</summary>
    public bool HasProgram { get; init; }

    /// <inheritdoc cref="Rehearsal.Proxy"/>
    public string? Proxy { get; init; }

    private int Inputs => Math.Min(Parameters - 1, MaxInputs);

    public Task<NodeRoundCost> RunAsync(CancellationToken cancellationToken) => Programs.InFolderAsync(async folder =>
    {
        var options = new SimulationOptions(WriteJob(folder), null, null, [], Fresh: true);
        var study = RehearsedStudy.Load(options, long.MaxValue, cancellationToken);
        var weights = HasProgram ? Parameters : study.Setup.Model!.Metadata.Layout.Length;
        // A few small rounds of the floor end before the runtime has compiled them.
        var least = weights <= MaxInputs + 1 ? MinFloorRounds : 0;
        // The speed of a shared machine changes from second to second. So the floor too must run for some seconds.
        var rounds = least > 0 ? Math.Max(FloorRoundsForEach * Rounds, least) : Rounds;
        var floor = new LeanRound(FreePorts.Reserve(), folder, Hospitals, weights, Math.Max(WarmUp, least), rounds);
        var floorSeconds = await floor.MeasureAsync(cancellationToken);
        var cost = await RehearseAsync(study, Path.Combine(folder, "out"), cancellationToken);
        return cost with { Parameters = weights, FloorCpuSecondsPerRound = floorSeconds };
    });

    private async Task<NodeRoundCost> RehearseAsync(
        RehearsedStudy study, string folder, CancellationToken cancellationToken)
    {
        var idle = new Dictionary<LocalNode, long>();
        var commits = new List<Commit>();
        var progress = new ProgressLog(_ => { }, TimeProvider.System);
        await using var rehearsal = new Rehearsal(study, folder, port: 0, progress) { Proxy = Proxy };
        var nodes = rehearsal.Federation.Nodes;
        rehearsal.Federation.Logged += (node, line) =>
        {
            if (node.Name != LocalFederation.Hub)
                return;
            if (idle.Count == 0 && Regex.IsMatch(line, "Study .* was proposed"))
                idle = nodes.Values.ToDictionary(one => one, one => Programs.ReadCounter(one.Id, "status", "VmRSS"));
            if (Regex.IsMatch(line, @"Committed aggregation \d+"))
                commits.Add(new Commit(Stopwatch.GetTimestamp(), nodes.Values.Sum(one => Programs.MeasureCpu(one.Id)),
                    Programs.ReadCounter(node.Id, "io", "wchar")));
        };
        await rehearsal.RunAsync(cancellationToken);

        var growth = idle.ToLookup(
            node => node.Key.Name == LocalFederation.Hub,
            node => Math.Round((Programs.ReadCounter(node.Key.Id, "status", "VmHWM") - node.Value) * 1024 / 1e6));
        return Summarise(commits) with { HubMemoryMb = growth[true].Single(), HospitalMemoryMb = growth[false].Max() };
    }

    private NodeRoundCost Summarise(List<Commit> commits)
    {
        var measured = commits.GetRange(WarmUp, Rounds + 1);
        var seconds = measured.Zip(measured.Skip(1), (one, next) => Stopwatch.GetElapsedTime(one.At, next.At));
        var median = seconds.Order().ElementAt(Rounds / 2).TotalSeconds;
        var cpu = (measured[^1].CpuSeconds - measured[0].CpuSeconds) / Rounds;
        var first = Math.Min(WarmUp, MaxFirstRounds);
        return new NodeRoundCost(Hospitals, Parameters, Rounds, IsGuarded, median, cpu, 0, 0)
        {
            FirstCpuSecondsPerRound = (commits[first].CpuSeconds - commits[0].CpuSeconds) / first,
            HubWrittenMb = (measured[^1].HubBytes - measured[0].HubBytes) / 1e6 / Rounds,
        };
    }

    private string WriteJob(string folder)
    {
        var random = new SplitMix64(1);
        var names = MadeUpTraining.NameFeatures(Inputs);
        var rows = Enumerable.Range(0, Hospitals * PatientsEach).Select(row => string.Join(',',
            [$"h{row / PatientsEach:000}", $"{row % 2 == 0}", .. names.Select(
                _ => NumberText.Of(random.NextUniform() - 0.5))]));
        File.WriteAllLines(Path.Combine(folder, "patients.csv"), rows.Prepend($"hospital,y,{string.Join(',', names)}"));

        // The first round may only count patients.
        var file = Path.Combine(folder, "job.conf");
        File.WriteAllText(file, $$"""
            job {
              name = bench, target = y, minimum-count = 1
              data.query = "FROM 'patients.csv'"
              {{(HasProgram ? WriteProgram(folder) : DescribeBuiltInModel(names))}}
              training { algorithm = fedavg, rounds = {{WarmUp + Rounds + 1}} }
              evaluation.by-hospitals = off
              participation.minimum = {{(IsGuarded ? Thresholds.MinHospitals : Hospitals)}}
            }
            """);
        return file;
    }

    // A job lists each of its inputs. So a large model is a perceptron with two wide layers.
    private string DescribeBuiltInModel(IEnumerable<string> inputs)
    {
        var width = Math.Max(1, (int)(Math.Sqrt(Parameters + 51 * 51) - 51));
        return $$"""
            inputs = [{{string.Join(", ", inputs)}}]
            {{(Parameters <= MaxInputs + 1 ? "" : $"model {{ kind = mlp, hidden = [{width}, {width}] }}")}}
            training { local-steps = 1, learning-rate = 0.01 }
            """;
    }

    private string WriteProgram(string folder)
    {
        File.WriteAllText(Path.Combine(folder, "train.py"), $$"""
            import numpy as np, fedactors as fa
            fa.init({"w": np.zeros({{Parameters}}, np.float32)})
            while fa.is_running():
                fa.send({"w": fa.receive().weights["w"] + np.float32(0.25)}, patients={{PatientsEach}}, loss=1)
            """);
        var bytes = sizeof(float) * (long)Parameters;
        var header = $$$"""{"w":{"dtype":"F32","shape":[{{{Parameters}}}],"data_offsets":[0,{{{bytes}}}]}}""";
        using var start = File.Create(Path.Combine(folder, "start.safetensors"));
        start.Write(BitConverter.GetBytes(120L));
        start.Write(Encoding.ASCII.GetBytes(header.PadRight(120)));
        start.SetLength(start.Position + bytes);
        Environment.SetEnvironmentVariable("FEDACTORS_PYTHON", Programs.Python);
        return "model { kind = script, run = train.py, start = start.safetensors }";
    }

    /// <summary>The counters when the hub's log has reported a round.</summary>
    private sealed record Commit(long At, double CpuSeconds, long HubBytes);
}
