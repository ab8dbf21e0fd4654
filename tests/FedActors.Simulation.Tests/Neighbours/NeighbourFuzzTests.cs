using System.Collections.Immutable;
using System.Diagnostics;
using System.Numerics.Tensors;
using System.Runtime.InteropServices;
using FedActors.Analyses;
using FedActors.Client.JobFiles;
using FedActors.Core.Dictionaries;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Hospital.Agent;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using FedActors.Simulation.Federation;

namespace FedActors.Simulation.Tests.Neighbours;

/// <summary>
/// The fuzz test of ClippedSum.md. A seed gives a hostile job, and two tables that differ in one patient. Both
/// hospitals get the same public state and the same noise. SeededFaults.md lists the faults that it must find.
/// </summary>
[Category("Slow")]
public sealed class NeighbourFuzzTests
{
    private const int FixedSeeds = 200;
    private const int MostDrafts = 200;

    private static readonly ImmutableArray<HospitalId> Cohort = [new("a"), new("b"), new("c")];
    private static readonly ThrowawayConsortium Consortium = ThrowawayConsortium.Of(Cohort);
    private static readonly PaperStudy Study = new(Consortium.Hub);

    [Test]
    public async Task One_patient_changes_only_her_own_clipped_vector()
    {
        var steps = new SortedSet<string>();
        for (var seed = 1; seed <= FixedSeeds; seed++)
            steps.UnionWith(await RunAsync(seed));

        string[] ends = ["describe count", "regression fit", "survival curves", "train evaluate", "validate evaluate"];
        Assert.That(steps, Is.SupersetOf(ends), $"The jobs must reach their ends: {string.Join(", ", steps)}");
    }

    [Test]
    [Explicit("dotnet cake --target=Neighbours")]
    [Category("Measurement")]
    public async Task New_seeds_find_no_patient_who_changes_more()
    {
        var minutes = double.Parse(Environment.GetEnvironmentVariable("FEDACTORS_FUZZ_MINUTES") ?? "1");
        var isGiven = int.TryParse(Environment.GetEnvironmentVariable("FEDACTORS_FUZZ_SEED"), out var given);
        var first = isGiven ? given : Random.Shared.Next(int.MaxValue / 2);
        var next = first;
        for (var watch = Stopwatch.StartNew(); watch.Elapsed.TotalMinutes < minutes; next++)
            await RunAsync(next);
        await TestContext.Out.WriteLineAsync($"{next - first} seeds from {first} on found nothing.");
    }

    // Returns the names of the sums that the job has reached.
    private static async Task<List<string>> RunAsync(int seed)
    {
        var random = new Random(seed);
        var text = "";
        try
        {
            for (var draft = 0; draft < MostDrafts; draft++)
            {
                text = new HostileJob(random).Write(HostileJob.Analyses[seed % HostileJob.Analyses.Length]);
                if (TrySign(text) is { } job)
                    return await CompareAsync(job, random);
            }
            throw new InvalidOperationException("No draft was a valid job.");
        }
        catch (Exception e)
        {
            throw new AssertionException($"Seed {seed}: {e.Message}\n{text}", e);
        }
    }

    private static SignedJob? TrySign(string text)
    {
        try
        {
            var job = JobFile.Of(text, "job.conf", []).Compile();
            AnalysisRun.Open(job, AnalysisCatalog.BuiltIn.Create);
            return Study.Sign(job).Job;
        }
        catch (FaultException)
        {
            return null;
        }
    }

    private static async Task<List<string>> CompareAsync(SignedJob job, Random random)
    {
        var run = AnalysisRun.Open(job.Job, AnalysisCatalog.BuiltIn.Create);
        var tables = NeighbouringTables.Draw(random, new DataDictionary(run.Job.Dictionary));
        var noise = random.Next();
        await using var with = new WatchedHospital(Cohort[0], Consortium.SecurityOf(Cohort[0]), tables.With, noise);
        await using var without = new WatchedHospital(Cohort[0], Consortium.SecurityOf(Cohort[0]), tables.Without, noise);
        var steps = new List<string>();
        var state = run.Start(GlobalModel.None);
        while (state is not null && run.NextStep(state) is { } step)
        {
            var round = run.PlanRound(state, Cohort);
            var id = new RoundId(job.Job.Terms.FullName, steps.Count + 1, Attempt: 1);
            var offer = new Offer(id, Epoch: default, KeyId: default, Serial: 1, IsGuarded: false, Cohort, Cohort);
            var task = new JobTrainer.Train(offer, round, new Permit(Study.Signed, job, Snapshot: default), default);
            if (await CompareRoundAsync(task, with, without) is not { } update)
                break;
            steps.Add($"{run.Job.Settings.Analysis} {step.Name}");
            state = TryFold(run, round, update);
        }
        return steps;
    }

    // Returns the update with her; null if both hospitals refuse.
    private static async Task<byte[]?> CompareRoundAsync(
        JobTrainer.Train task, WatchedHospital with, WatchedHospital without)
    {
        var first = await with.AnswerAsync(task);
        var second = await without.AnswerAsync(task);
        Require(with.FreeRows == 0, "Patients were read before the charge.");
        Require(with.Charged == without.Charged, "The charges differ.");
        Require(Describe(first) == Describe(second), $"The answers differ: {Describe(first)}; {Describe(second)}");
        if (first is not JobTrainer.Trained { Update: { } update })
            return null;

        CompareUpdates(task.Round, update, ((JobTrainer.Trained)second).Update!);
        var step = task.Round.Step;
        CompareContributions(step, await with.ListContributionsAsync(step), await without.ListContributionsAsync(step));
        return update;
    }

    private static string Describe(JobTrainer.Result result) => result switch
    {
        JobTrainer.Trained trained => $"{trained.Update!.Length} bytes",
        JobTrainer.Unfit unfit => $"{unfit.Fault}",
        JobTrainer.Refused refused => $"{refused.Reason}",
        JobTrainer.Failed failed => throw new InvalidOperationException($"A whole hospital failed: {failed.Reason}"),
        _ => throw new NotSupportedException(result.GetType().Name),
    };

    private static void CompareUpdates(RoundTask round, byte[] with, byte[] without)
    {
        var first = round.Code.Decode(with, parties: 1)!;
        var second = round.Code.Decode(without, parties: 1)!;
        Require(first.TotalWeight == second.TotalWeight && first.Failed == second.Failed, "A count differs.");

        // Otherwise the hospitals draw other patients, or send the result of several steps.
        if (round.Step.Noise is not { RingBits: not null, Privacy.SamplingRate: 1 } noise)
            return;
        var grid = noise.ChooseGrid(Cohort.Length);
        var clips = first.TotalWeight * TensorPrimitives.Distance<double>([.. first.Mean], [.. second.Mean]);
        Require(clips <= Math.ScaleB(grid.L2, -grid.Bits), $"She moves the sum '{round.Step.Name}' by {clips} clips.");
    }

    // This bounds the sum before noise and rounding, whichever patients the sampling draws.
    private static void CompareContributions(Step step, List<double[]> with, List<double[]> without)
    {
        var surplus = CountEqual(with);
        foreach (var (bits, count) in CountEqual(without))
            surplus[bits] = surplus.GetValueOrDefault(bits) - count;
        Require(surplus.Values.All(count => count >= 0), $"She changes another patient in '{step.Name}'.");
        Require(surplus.Values.Sum() <= 1, $"She counts several times in '{step.Name}'.");
        Require(with.TrueForAll(vector => TensorPrimitives.Norm<double>(vector) <= step.Noise!.Privacy.Clip),
            $"A vector exceeds the clip in '{step.Name}'.");

        static Dictionary<string, int> CountEqual(List<double[]> vectors) =>
            vectors.CountBy(vector => Convert.ToBase64String(MemoryMarshal.AsBytes(vector.AsSpan()))).ToDictionary();
    }

    // All three hospitals send this update. A noisy sum may end the job, and that costs no privacy.
    private static State? TryFold(AnalysisRun run, RoundTask round, byte[] update)
    {
        var sum = new ModularSum(round.Code.RingBits, round.Code.Bytes);
        foreach (var _ in Cohort)
            sum.Add(update);
        try
        {
            return run.Fold(round, round.Code.Decode(sum.Words.ToArray(), Cohort.Length)!);
        }
        catch (FaultException)
        {
            return null;
        }
    }

    // A failed assertion would be recorded without its seed.
    private static void Require(bool holds, string breach)
    {
        if (!holds)
            throw new InvalidOperationException(breach);
    }
}
