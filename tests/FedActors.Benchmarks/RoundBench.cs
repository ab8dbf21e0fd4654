using System.Diagnostics;
using FedActors.Analyses.Models;
using FedActors.Analyses.Tables;
using FedActors.Protocol.Identity;
using FedActors.Simulation.Federation;

namespace FedActors.Benchmarks;

/// <summary>
/// Measures a round's CPU time, wall time, and peak memory beyond data and runtime. The rounds use the real actors.
/// Each hospital has only two made-up patients, so training costs almost nothing.
/// </summary>
internal static class RoundBench
{
    private const int MostInputs = 1000;

    public static async Task RunAsync(int hospitals, int parameters, int rounds, bool hasMasks)
    {
        var features = Math.Min(parameters - 1, MostInputs);
        var values = Enumerable.Range(0, 2 * features).Select(i => (i * 31 % 17 - 8) / 8.0).ToArray();
        var table = new PatientTable(MadeUpTraining.NameFeatures(features), values, [0, 1]);
        var sites = Enumerable.Range(0, hospitals)
            .ToDictionary(h => new HospitalId($"h{h:00000}"), _ => MadeUpTraining.ToData(table));
        var plan = new MadeUpTraining(features, 2L * hospitals, MadeUpTraining.TakeSingleSteps(rounds))
        {
            Model = ChooseModel(parameters),
            Minimum = hasMasks ? Math.Max(3, hospitals / 2) : hospitals,
            WeightCap = 2,
        };
        Console.WriteLine($"{plan.Bind().Model.Layout.Length} parameters");
        var folder = Directory.CreateTempSubdirectory("fedactors-bench-");
        try
        {
            var setup = new FederationSetup
            {
                Analyses = MadeUpTraining.Analyses,
                Storage = SimulationStorage.In(folder.FullName),
                Masks = hasMasks,
            };
            await using var federation = InProcessFederation.Start(plan.Compile(), sites, setup);
            GC.Collect(2, GCCollectionMode.Aggressive, blocking: true, compacting: true);
            var (before, cpu, watch) =
                (Environment.WorkingSet, Environment.CpuUsage.TotalTime, Stopwatch.StartNew());
            var peak = before;
            await using (new Timer(_ => peak = Math.Max(peak, Environment.WorkingSet), null, 0, 20))
                await federation.RunAsync(_ => { }, CancellationToken.None);
            Console.WriteLine(FormattableString.Invariant(
                $"wall {watch.Elapsed.TotalMilliseconds / rounds:F1} ms, CPU {(Environment.CpuUsage.TotalTime - cpu)
                    .TotalMilliseconds / rounds:F1} ms a round; {(peak - before) / 1e6:F0} MB above the start"));
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    // A large model is a perceptron with about so many parameters, because a job lists each of its inputs.
    private static ModelSettings ChooseModel(int parameters) => parameters <= MostInputs + 1
        ? new ModelSettings()
        : new ModelSettings { Kind = ModelKind.Mlp, Hidden = [Math.Max(1, parameters / (MostInputs + 2))] };
}
