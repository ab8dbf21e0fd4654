using System.Collections.Immutable;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.SecureSum;

namespace FedActors.Simulation.Federation;

/// <summary>Runs an analysis on patients of this process. It has the steps, the noise and the integer sums of a
/// federation, but no actors, masks, policies or ledgers.</summary>
internal static class InMemoryRun
{
    /// <summary>Blocks until the analysis is finished, and returns its last state.</summary>
    /// <param name="start">As in <see cref="AnalysisRun.Start"/>.</param>
    /// <param name="rounds">Receives the record of each round.</param>
    /// <exception cref="FaultException">A hospital cannot answer, or a sum ends the job.</exception>
    public static AnalysisState Run(
        AnalysisRun run, GlobalModel start, Dictionary<HospitalId, IJobData> hospitals,
        CancellationToken cancellationToken, List<RoundRecord>? rounds = null)
    {
        ImmutableArray<HospitalId> roster = [.. hospitals.Keys.Order()];
        var state = run.Start(start);
        while (run.NextStep(state) is not null)
        {
            var round = run.PlanRound(state, roster);
            var sum = Add(round, hospitals, cancellationToken);
            state = run.Update(round, sum);
            rounds?.Add(round.CreateRecord(new RoundId(run.Context.Name, rounds.Count + 1, 1), roster, sum, state));
        }
        return state;
    }

    /// <summary>Blocks until a hospital has answered. Tables in memory answer at once.</summary>
    public static T Wait<T>(ValueTask<T> answer) => answer.AsTask().GetAwaiter().GetResult();

    private static DecodedSum Add(
        RoundTask round, Dictionary<HospitalId, IJobData> hospitals, CancellationToken cancellationToken)
    {
        var sum = new ModularSum(round.Encoding.RingBits, round.Encoding.Bytes);
        var faults = new Fault?[hospitals.Count];
        var options =
            new ParallelOptions { MaxDegreeOfParallelism = hospitals.Count, CancellationToken = cancellationToken };
        Parallel.For(0, faults.Length, options, index => faults[index] = Answer(round.Participants[index]));
        if (faults.OfType<Fault>().FirstOrDefault() is { } first)
            throw new FaultException(first);
        return round.Encoding.Decode(sum.Words.ToArray(), hospitals.Count)!;

        Fault? Answer(HospitalId hospital)
        {
            var readiness = Wait(round.Step.PrepareAsync(hospitals[hospital]));
            if (readiness.Fault is { } fault)
                return fault;
            var vector = new byte[round.Encoding.Bytes];
            var input = new StepInput(hospital, hospitals[hospital], round.Encoding, readiness.Patients)
            {
                Noise = round.Step.Noise is { } noise
                    ? new NoiseSource(SecureRandomSource.Instance, noise.WeightCap)
                    : null,
            };
            var outcome = Wait(round.Step.AnswerAsync(input, vector, cancellationToken));
            lock (sum)
                sum.Add(vector);
            return (outcome.Cause as FaultException)?.Faults[0];
        }
    }
}
