using System.Text.RegularExpressions;
using FedActors.Client.Connection;
using FedActors.Runners.Processes;
using FedActors.Simulation.Patients;
using FedActors.Simulation.Rehearsals;

namespace FedActors.Benchmarks;

/// <summary>The processor time for one patient in one private step of a small CNN.</summary>
/// <param name="NodeCpuSeconds">Of the hospitals' nodes, with their noise and their secure sum.</param>
/// <param name="FloorCpuSeconds">Of bare <c>torch.func.vmap</c> gradients, in blocks of 32 as at a hospital.</param>
/// <param name="BestFloorCpuSeconds">The same in the fastest size of block.</param>
public sealed record NetworkCost(
    int Patients, double NodeCpuSeconds, double RunnerCpuSeconds, double FloorCpuSeconds, double BestFloorCpuSeconds)
{
    public double CpuSeconds => NodeCpuSeconds + RunnerCpuSeconds;

    public double Ratio => CpuSeconds / FloorCpuSeconds;

    public double RatioToBest => CpuSeconds / BestFloorCpuSeconds;
}

/// <summary>Rehearses a private training at three real hospital nodes, with the PyTorch of <c>FEDACTORS_PYTHON</c>.
/// </summary>
internal static class NetworkBench
{
    private const int WarmUp = 6;
    private const int Steps = 14;

    // The last step, and the two sums for the mean risk.
    private const int Later = 3;

    public static Task<NetworkCost> RunAsync(int patients, CancellationToken cancellationToken) =>
        Programs.InFolderAsync(async folder =>
        {
            var python = PythonEnvironment.FindLocal().Python;
            var start = Programs.Plan(python, Programs.Locate("network.py"), folder, $"{patients}");
            start.Environment["PYTHONPATH"] = Programs.Locate("python");
            var floors =
                Array.ConvertAll((await Programs.RunAsync(start, cancellationToken)).Output.Split(' '), double.Parse);
            var commits = await RehearseAsync(folder, cancellationToken);
            var (first, last) = (commits[^(Steps + Later + 1)], commits[^(Later + 1)]);
            var rows = Steps * patients;
            return new NetworkCost(
                patients, (last.Nodes - first.Nodes) / rows, (last.Runners - first.Runners) / rows, floors[0],
                floors[1]);
        });

    private static async Task<List<(double Nodes, double Runners)>> RehearseAsync(
        string folder, CancellationToken cancellationToken)
    {
        var file = Path.Combine(folder, "job.conf");
        await File.WriteAllTextAsync(file, $$"""
            job {
              name = bench, target = sick, inputs = [file], model { kind = torch, file = cnn }
              dictionary { file.type = file, sick.type = boolean }, data.query = "FROM 'patients.csv'"
              privacy { mode = patient-distributed, epsilon = 2 }
              training.rounds = {{WarmUp + Steps}}, evaluation.held-out = 0
            }
            """, cancellationToken);
        var study = RehearsedStudy.Load(
            new SimulationOptions(file, null, null, [], Fresh: true), long.MaxValue, cancellationToken);
        var silent = new ProgressLog(_ => { }, TimeProvider.System);
        await using var rehearsal = new Rehearsal(study, Path.Combine(folder, "out"), port: 0, silent);
        var commits = new List<(double, double)>();
        rehearsal.Federation.Logged += (node, line) =>
        {
            if (node.Name != LocalFederation.Hub || !Regex.IsMatch(line, @"Round \d+ is committed"))
                return;
            var hospitals = rehearsal.Federation.Nodes.Values.Where(one => one != node).Select(one => one.Id).ToList();
            var children = hospitals.SelectMany(id => new ProcessTree(id).List()).Select(one => one.Id)
                .Except(hospitals);
            commits.Add((hospitals.Sum(Programs.MeasureCpu), children.Sum(Programs.MeasureCpu)));
        };
        await rehearsal.RunAsync(cancellationToken);
        return commits;
    }
}
