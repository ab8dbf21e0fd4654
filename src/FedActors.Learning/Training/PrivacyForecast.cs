using System.Collections.Immutable;
using FedActors.Core.Noise;
using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Steps;
using FedActors.Learning.Plans;
using FedActors.Learning.Rounds;
using FedActors.Protocol.Faults;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Learning.Training;

/// <summary>The size of a job, as far as it is known before the job runs.</summary>
/// <param name="Hospitals">Hospitals in a round's cohort.</param>
/// <param name="Patients">Patients over all these hospitals.</param>
/// <param name="Parameters">The number of parameters of the model.</param>
public readonly record struct JobSize(int Hospitals, long Patients, int Parameters);

/// <summary>A round in which some hospitals drop out.</summary>
/// <param name="Share">The share of the cohort that drops out.</param>
/// <param name="Hospitals">The hospitals that are left.</param>
/// <param name="SignalToNoise">Null if too few hospitals are left for a sum. Then nothing is released, but the
/// attempt is charged.</param>
/// <param name="MoreNoise">The factor by which the noise would have to grow to allow a sum over so few hospitals. Null
/// if the sum is allowed, or if no amount of noise allows it.</param>
public readonly record struct DropoutForecast(double Share, int Hospitals, double? SignalToNoise, double? MoreNoise);

/// <summary>The cost and the meaning of a job's privacy. It is computed from the job, not measured.</summary>
/// <param name="NoiseMultiplier">The standard deviation of the whole noise, divided by the clip.</param>
/// <param name="Enforced">The cost that a ledger is charged.</param>
/// <param name="EpsilonByRound">The enforced epsilon after some numbers of rounds, including the first and the last.
/// Empty for dp-auto, and for other analyses.</param>
/// <param name="SignalToNoise">An upper bound: the length of one step's sum of gradients, divided by the length of its
/// noise. It assumes that all gradients have the length of the clip and the same direction. Null if the job's size is
/// unknown.</param>
/// <param name="Dropouts">The same if 10, 20 and 30% of the hospitals drop out; empty if the job's size is
/// unknown.</param>
/// <param name="TruePositiveRate">The largest share of participants that an attacker can identify with false alarms for
/// 1% of the others.</param>
public sealed record PrivacyForecast(
    double NoiseMultiplier, PrivacyBudget Enforced, ImmutableArray<(long Rounds, double Epsilon)> EpsilonByRound,
    double? SignalToNoise, ImmutableArray<DropoutForecast> Dropouts, double TruePositiveRate)
{
    /// <summary>The share of false alarms among non-participants that <see cref="TruePositiveRate"/> assumes.</summary>
    public const double FalsePositiveRate = 0.01;

    private static readonly double[] DropoutShares = [0.1, 0.2, 0.3];

    /// <summary>Whether the patients suffice; null unless the job trains a known model and clips patients.</summary>
    public SampleSizeCheck? TrainingSampleSize { get; init; }

    /// <summary>The same for an analysis that trains no model.</summary>
    public RequiredSampleSize? RequiredSampleSize { get; init; }

    /// <summary>Null if the patients are unknown.</summary>
    public SampleSizeVerdict? Sufficiency => RequiredSampleSize?.IsMet switch
    {
        true => SampleSizeVerdict.Enough,
        false => SampleSizeVerdict.TooFew,
        null => TrainingSampleSize?.Verdict,
    };

    /// <summary>Whether the patients suffice, in plain words.</summary>
    public string? Verdict => TrainingSampleSize?.Describe() ?? RequiredSampleSize?.Describe();

    /// <summary>Computes the forecast. Its noise and its rounds are those of most of the job's sums.</summary>
    /// <param name="run">A job with differential privacy.</param>
    /// <exception cref="FaultException">FA-6006: no noise reaches the epsilon.</exception>
    public static PrivacyForecast Compute(AnalysisRun run, JobSize? size)
    {
        var noise = run.Limits.MainNoise!;
        var enforced = run.ComputePrivacyCost();
        var accountant = RdpAccountant.Integer.Compose(run.Budget!.Terms.ComposedEvent);
        var found = MembershipInferenceBound.ComputeMaxTruePositiveRate(accountant, FalsePositiveRate);
        // Only a tuned training has equal rounds.
        var epsilonByRound =
            run.Model is TrainingPlan { Algorithm.MinRounds: null, OnlyEvaluates: false }
                ? ListEpsilonByRound(noise)
                : [];
        var forecast = new PrivacyForecast(noise.Multiplier, enforced, epsilonByRound, null, [], found);
        if (run.Model is TrainingPlan { OnlyEvaluates: false } training)
        {
            var counted = size is { } given ? training with { Patients = given.Patients } : training;
            var hospitals =
                size?.Hospitals
                    ?? Math.Max(run.Context.Participation.GetMinHospitals(), noise.Privacy.MinimumSurvivors);
            forecast = forecast with { TrainingSampleSize = SampleSizeCheck.TryCreate(counted, hospitals) };
        }
        if (size is not { } known)
            return forecast;
        return forecast with
        {
            SignalToNoise = ComputeSignalToNoise(noise, known, known.Hospitals),
            Dropouts = [.. DropoutShares.Select(share => ForecastDropout(run.Quorum, noise, known, share))],
        };
    }

    /// <summary>One sentence for an ethics board.</summary>
    public string DescribeProtection =>
        "An attacker who sees all releases, and wrongly suspects 1 in 100 of those who did not take part, finds at "
        + Invariant($"most {TruePositiveRate * 100:0.0} in 100 of the ")
        + "patients who did; blind guessing finds 1.";

    // Each point includes the job's other sums. The last one includes the reserve.
    private static ImmutableArray<(long Rounds, double Epsilon)> ListEpsilonByRound(StepNoise noise)
    {
        var budget = noise.Budget;
        var others = budget.Parts - noise.Rounds * noise.Parts;
        var spare = (budget.Reserve + noise.Parts - 1) / noise.Parts;
        long[] after = [1, noise.Rounds / 4, noise.Rounds / 2, noise.Rounds, noise.Rounds + spare];
        return [.. after.Where(count => count > 0).Distinct().Order()
            .Select(count => (count, budget.ComputeEpsilon(others + count * noise.Parts)))];
    }

    private static DropoutForecast ForecastDropout(Quorum quorum, StepNoise noise, JobSize size, double share)
    {
        var left = size.Hospitals - (int)Math.Ceiling(share * size.Hospitals - 1e-9);
        if (left >= quorum.CountNeeded(size.Hospitals))
            return new DropoutForecast(share, left, ComputeSignalToNoise(noise, size, left), MoreNoise: null);

        // A secure sum needs its quorum, whatever the noise is.
        var privacy = noise.Privacy;
        var neededAnyway = Thresholds.Choose(size.Hospitals, quorum.Participation.GetMinHospitals()).MinSurvivors;
        var honest = left - privacy.AssumedColluders;
        if (!privacy.IsDistributed || left < neededAnyway || honest <= 0)
            return new DropoutForecast(share, left, SignalToNoise: null, MoreNoise: null);
        var moreNoise = Math.Sqrt((double)privacy.CountHonestShares(size.Hospitals) / honest);
        return new DropoutForecast(share, left, SignalToNoise: null, moreNoise);
    }

    private static double ComputeSignalToNoise(StepNoise noise, JobSize size, int left)
    {
        var privacy = noise.Privacy;
        var patients = size.Patients * ((double)left / size.Hospitals);
        // Each hospital adds the whole noise, or its share.
        var noises = left / (privacy.IsDistributed ? (double)privacy.CountHonestShares(size.Hospitals) : 1);
        return privacy.SamplingRate * patients / (noise.Multiplier * Math.Sqrt(size.Parameters * noises));
    }
}
