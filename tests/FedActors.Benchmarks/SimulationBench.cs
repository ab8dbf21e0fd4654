using System.Collections.Immutable;
using System.Diagnostics;
using FedActors.Infrastructure.Hocon;
using FedActors.Learning.FedAvg;
using FedActors.Learning.Models;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Randomness;
using FedActors.Simulation.Federation;
using FedActors.Tables.Patients;

namespace FedActors.Benchmarks;

/// <summary>The cost of rounds with actors and all hospitals in one process.</summary>
/// <param name="ClientsPerCpuSecond">Hospital-rounds per second of CPU time over all threads.</param>
/// <param name="BytesPerClient">Allocated bytes per hospital and round.</param>
/// <param name="RoundMs">Wall time of a round.</param>
/// <param name="PeakRssMb">Largest resident memory of the process, MB of 1,000,000 bytes.</param>
/// <param name="Gen2PerRound">Full garbage collections per round.</param>
public sealed record SimulationBenchResult(
    int Hospitals, int Rounds, string Model, double ClientsPerCpuSecond, double BytesPerClient, double RoundMs,
    double PeakRssMb, double Gen2PerRound)
{
    /// <summary>As <see cref="ClientsPerCpuSecond"/>, in the first job of the process.</summary>
    public double FirstClientsPerCpuSecond { get; init; }

    /// <summary>The same for a plain loop that only trains each hospital's model.</summary>
    public double FloorClientsPerCpuSecond { get; init; }

    /// <summary>The processor time of one round of all hospitals.</summary>
    public double CpuSeconds => Hospitals / ClientsPerCpuSecond;

    public double FirstCpuSeconds => Hospitals / FirstClientsPerCpuSecond;

    public double FloorCpuSeconds => Hospitals / FloorClientsPerCpuSecond;

    public double Ratio => FloorClientsPerCpuSecond / ClientsPerCpuSecond;

    public double FirstRatio => FloorClientsPerCpuSecond / FirstClientsPerCpuSecond;
}

/// <summary>
/// Trains made-up hospitals of 50 patients and 30 features, batches of 10, one pass a round, without masks and with the
/// journal in memory: logistic regression, or a perceptron 30-64-2 (relu).
/// </summary>
public static class SimulationBench
{
    private const int Rows = 50;
    private const int Features = 30;
    private const int BatchSize = 10;
    private const int WarmUpRounds = 100;

    public static async Task<SimulationBenchResult> RunAsync(
        int hospitals, int rounds, ModelKind kind, int repeats, CancellationToken cancellationToken)
    {
        var sites = Enumerable.Range(0, hospitals)
            .Select(h => KeyValuePair.Create(new HospitalId($"h{h:00000}"), MadeUp((ulong)h + 1, kind)))
            .ToImmutableArray();
        var training =
            MadeUpTraining.TakeSingleSteps(rounds) with { LocalSteps = Rows / BatchSize, BatchSize = BatchSize };
        var plan = new MadeUpTraining(Features, (long)Rows * hospitals, training)
        {
            Minimum = hospitals,
            WeightCap = Rows,
        };
        if (kind == ModelKind.Mlp)
            plan = plan with
            {
                Model = new ModelSettings { Kind = kind, Hidden = [64], Activation = Activation.Relu },
                Classes = 2,
            };
        var first = await MeasureAsync(
            plan with { Training = training with { Rounds = WarmUpRounds } }, sites, cancellationToken);
        return await Repeats.TakeMedianAsync(repeats, MeasureWithFloorAsync, result => result.Ratio);

        async Task<SimulationBenchResult> MeasureWithFloorAsync() =>
            await MeasureAsync(plan, sites, cancellationToken) with
            {
                FirstClientsPerCpuSecond = first.ClientsPerCpuSecond,
                FloorClientsPerCpuSecond = MeasureFloor(plan, [.. sites.Select(site => site.Value)]),
            };
    }

    private static double MeasureFloor(MadeUpTraining plan, PatientTable[] hospitals)
    {
        var model = ModelCatalog.Create(plan.Bind().Model);
        double[] start = [.. model.Layout.CreateInitialParameters(seed: 1)];
        var update = new double[start.Length];
        var scratch = new TrainingScratch();
        var milliseconds = CpuClock.Medians(() =>
        {
            foreach (var patients in hospitals)
                TabularClientUpdate.Run(
                    plan.Training, plan.Patients, model, start, patients, batchSeed: 1, update, scratch);
        });
        return 1000 * hospitals.Length / milliseconds[0];
    }

    private static async Task<SimulationBenchResult> MeasureAsync(
        MadeUpTraining plan, ImmutableArray<KeyValuePair<HospitalId, PatientTable>> sites,
        CancellationToken cancellationToken)
    {
        var hospitals = sites.ToDictionary(site => site.Key, site => MadeUpTraining.ToData(site.Value));
        var setup = new FederationSetup { Analyses = MadeUpTraining.Analyses, Masks = false };
        await using var federation = InProcessFederation.Start(plan.Compile(), hospitals, setup);
        // Actors start only once, so their start is not part of a round.
        await federation.WaitUntilStartedAsync(cancellationToken);
        GC.Collect();
        GC.WaitForPendingFinalizers();
        var process = Process.GetCurrentProcess();
        var (cpu, bytes, gen2, watch) =
            (process.TotalProcessorTime, GC.GetTotalAllocatedBytes(precise: true), GC.CollectionCount(2),
                Stopwatch.StartNew());
        await federation.RunAsync(_ => { }, cancellationToken);
        var wall = watch.Elapsed.TotalMilliseconds;
        process.Refresh();
        var rounds = plan.Training.Rounds;
        var clients = (double)sites.Length * rounds;
        return new SimulationBenchResult(
            sites.Length, rounds, EnumNames.Of(plan.Model.Kind),
            clients / (process.TotalProcessorTime - cpu).TotalSeconds,
            (GC.GetTotalAllocatedBytes(precise: true) - bytes) / clients, wall / rounds,
            process.PeakWorkingSet64 / 1e6, (double)(GC.CollectionCount(2) - gen2) / rounds);
    }

    private static PatientTable MadeUp(ulong seed, ModelKind kind)
    {
        var random = new SplitMix64(seed);
        var (values, labels) = (new double[Rows * Features], new double[Rows]);
        for (var i = 0; i < values.Length; i++)
            values[i] = 2 * random.NextUniform() - 1;
        for (var i = 0; i < Rows; i++)
            labels[i] = values[i * Features] + values[i * Features + 1] > 0 ? 1 : 0;
        return new PatientTable(MadeUpTraining.NameFeatures(Features), values,
            kind == ModelKind.Mlp ? Outcomes.Class(labels, 2) : Outcomes.Binary(labels));
    }
}
