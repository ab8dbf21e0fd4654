using System.Text.RegularExpressions;
using FedActors.Client.Connection;
using FedActors.Runners.Processes;
using FedActors.Simulation.Patients;
using FedActors.Simulation.Rehearsals;

namespace FedActors.Benchmarks;

/// <summary>The processor time for each additional patient in one private step of a network.</summary>
/// <param name="NodeCpuSeconds">Of the hospital's node.</param>
/// <param name="FloorCpuSeconds">Of bare <c>torch.func.vmap</c> gradients. For the ResNet, it includes clipping and
/// summing in PyTorch.</param>
/// <param name="BestFloorCpuSeconds">The same in the fastest size of block.</param>
public sealed record NetworkCost(
    int Patients, int Parameters, double NodeCpuSeconds, double RunnerCpuSeconds, double FloorCpuSeconds,
    double BestFloorCpuSeconds)
{
    public double CpuSeconds => NodeCpuSeconds + RunnerCpuSeconds;

    public double Ratio => CpuSeconds / FloorCpuSeconds;

    public double RatioToBest => CpuSeconds / BestFloorCpuSeconds;

    /// <summary>What a round costs one hospital without any patient: its noise, its secure sum and its update.
    /// </summary>
    public double FixedCpuSecondsPerRound { get; init; }

    /// <summary>The largest peak memory of a hospital's node above its memory before the job, without its runner.
    /// </summary>
    public double HospitalMemoryMb { get; init; }

    /// <summary>The same as a multiple of the model's size in float32.</summary>
    public double HospitalMemoryRatio => HospitalMemoryMb * 1e6 / (sizeof(float) * (double)Parameters);
}

/// <summary>Rehearses a private training at three real hospital nodes, with the PyTorch of <c>FEDACTORS_PYTHON</c>.
/// The hospitals differ in size, so one run separates the cost of a patient from that of a round.</summary>
/// <param name="Model"><see cref="Cnn"/> or <see cref="ResNet"/>.</param>
/// <param name="Patients">A multiple of 9.</param>
internal sealed record NetworkBench(string Model, int Patients)
{
    public const string Cnn = "cnn";
    public const string ResNet = "resnet18";

    // The last step, and the two sums for the mean risk.
    private const int Later = 3;

    private int WarmUp => Model == Cnn ? 6 : 2;

    private int Steps => Model == Cnn ? 14 : 3;

    /// <param name="patients">Is rounded up to a multiple of 9. 0 stands for the model's default.</param>
    public static NetworkBench Create(string model, int patients)
    {
        if (patients == 0)
            patients = model == Cnn ? 3000 : 72;
        return new NetworkBench(model, 9 * (int)Math.Ceiling(patients / 9.0));
    }

    public Task<NetworkCost> RunAsync(CancellationToken cancellationToken) => Programs.InFolderAsync(async folder =>
    {
        var python = PythonEnvironment.FindLocal().Python;
        var start = Programs.Plan(python, Programs.Locate("network.py"), folder, $"{Patients}", Model);
        start.Environment["PYTHONPATH"] = Programs.Locate("python");
        var printed =
            Array.ConvertAll((await Programs.RunAsync(start, cancellationToken)).Output.Split(' '), double.Parse);
        var (commits, memoryMb) = await RehearseAsync(folder, cancellationToken);

        // The hospitals have one, three and five ninths of the patients.
        var perRound = commits[^(Later + 1)].Zip(commits[^(Steps + Later + 1)], (last, first) =>
            new CpuSeconds((last.Node - first.Node) / Steps, (last.Runner - first.Runner) / Steps)).ToList();
        var additionalPatients = 4.0 * Patients / 9;
        var node = (perRound[^1].Node - perRound[0].Node) / additionalPatients;
        var runner = (perRound[^1].Runner - perRound[0].Runner) / additionalPatients;
        return new NetworkCost(Patients, (int)printed[0], node, runner, printed[1], printed[2])
        {
            FixedCpuSecondsPerRound = perRound.Average(one => one.Node + one.Runner) - (node + runner) * Patients / 3,
            HospitalMemoryMb = memoryMb,
        };
    });

    private static CpuSeconds Measure(LocalNode hospital)
    {
        var children = new ProcessTree(hospital.Id).List().Where(process => process.Id != hospital.Id);
        return new CpuSeconds(Programs.MeasureCpu(hospital.Id), children.Sum(child => Programs.MeasureCpu(child.Id)));
    }

    private async Task<(List<CpuSeconds[]> Commits, double MemoryMb)> RehearseAsync(
        string folder, CancellationToken cancellationToken)
    {
        var file = Path.Combine(folder, "job.conf");
        await File.WriteAllTextAsync(file, $$"""
            job {
              name = bench, target = sick, inputs = [file], model { kind = torch, file = network }, minimum-count = 1
              dictionary { file.type = file, sick.type = boolean }, data.query = "FROM 'patients.csv'"
              privacy { mode = patient-distributed, epsilon = 2 }
              training.rounds = {{WarmUp + Steps}}, evaluation.held-out = 0
            }
            """, cancellationToken);
        var study = RehearsedStudy.Load(
            new SimulationOptions(file, null, null, [], Fresh: true), long.MaxValue, cancellationToken);
        var silent = new ProgressLog(_ => { }, TimeProvider.System);
        await using var rehearsal = new Rehearsal(study, Path.Combine(folder, "out"), port: 0, silent);
        // The nodes exist only once the rehearsal has started, so this query is evaluated on each use.
        var hospitals = Enumerable.Range(0, 3).Select(number => rehearsal.Federation.Nodes[$"h{number}"]);
        var commits = new List<CpuSeconds[]>();
        List<long> idle = [];
        rehearsal.Federation.Logged += (node, line) =>
        {
            if (node.Name != LocalFederation.Hub)
                return;
            if (idle.Count == 0 && Regex.IsMatch(line, "Study .* was proposed"))
                idle = [.. hospitals.Select(hospital => Programs.ReadCounter(hospital.Id, "status", "VmRSS"))];
            if (Regex.IsMatch(line, @"Committed aggregation \d+"))
                commits.Add([.. hospitals.Select(Measure)]);
        };
        await rehearsal.RunAsync(cancellationToken);
        var peaks = hospitals.Select(hospital => Programs.ReadCounter(hospital.Id, "status", "VmHWM"));
        return (commits, Math.Round(peaks.Zip(idle, (peak, before) => peak - before).Max() * 1024 / 1e6));
    }

    private sealed record CpuSeconds(double Node, double Runner);
}
