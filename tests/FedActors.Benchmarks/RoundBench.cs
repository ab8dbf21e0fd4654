using System.Diagnostics;
using FedActors.Analyses.Tables;
using FedActors.Analyses.Training;
using FedActors.Core.Settings;
using FedActors.Protocol.Identity;
using FedActors.Simulation;

namespace FedActors.Benchmarks;

/// <summary>
/// Measures a round's CPU time, wall time, and peak memory beyond data and runtime. The rounds use the real actors.
/// Each hospital has only two made-up patients, so training costs almost nothing.
/// </summary>
internal static class RoundBench
{
    public static async Task RunAsync(int hospitals, int parameters, int rounds, bool isSecure)
    {
        var features = parameters - 1;
        var values = Enumerable.Range(0, 2 * features).Select(i => (i * 31 % 17 - 8) / 8.0).ToArray();
        var table = new PatientTable([.. Enumerable.Repeat("x", features)], values, [0, 1]);
        var ids = Enumerable.Range(0, hospitals).Select(h => new HospitalId($"h{h:00000}")).ToArray();
        var plan = new JobPlan(
            "rounds", Seed: 1, 2L * hospitals, new ModelPlan(ModelKind.LogisticRegression, table.FeatureNames),
            new TrainingPlan(Algorithm.FedAvg, rounds, LocalSteps: 1, LearningRate: 0.1, BatchSize: null, L2: 0),
            new CohortRules(isSecure ? Math.Max(3, hospitals / 2) : hospitals, 1, TimeSpan.FromMinutes(30), [], 0, 1),
            new SecureAggregationPlan(isSecure, RingBits: 32, Range: 8, WeightCap: 2, TimeSpan.FromMinutes(10)),
            new PrivacyPlan(PrivacyMode.Off), new EvaluationPlan(1_000_000, Metric.Auroc));
        var folder = Directory.CreateTempSubdirectory("fedactors-bench-");
        try
        {
            await using var federation = InProcessFederation.Start(
                plan, [.. ids.Select(id => KeyValuePair.Create(id, table))], SimulationStorage.In(folder.FullName),
                judged: null);
            GC.Collect(2, GCCollectionMode.Aggressive, blocking: true, compacting: true);
            var (before, cpu, watch) =
                (Environment.WorkingSet, Environment.CpuUsage.TotalTime, Stopwatch.StartNew());
            var peak = before;
            await using (new Timer(_ => peak = Math.Max(peak, Environment.WorkingSet), null, 0, 20))
                await federation.RunAsync(plan, PlanHash.Of(plan), [.. ids], _ => { }, CancellationToken.None);
            Console.WriteLine(FormattableString.Invariant(
                $"wall {watch.Elapsed.TotalMilliseconds / rounds:F1} ms, CPU {(Environment.CpuUsage.TotalTime - cpu)
                    .TotalMilliseconds / rounds:F1} ms a round; {(peak - before) / 1e6:F0} MB above the start"));
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }
}
