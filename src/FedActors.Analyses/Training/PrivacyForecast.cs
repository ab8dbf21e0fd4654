using System.Collections.Immutable;
using FedActors.Core.Privacy;
using FedActors.Core.Settings;
using FedActors.Protocol.Faults;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Analyses.Training;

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

/// <summary>The cost and the meaning of a job's privacy. It is computed from the plan, not measured.</summary>
/// <param name="NoiseMultiplier">The standard deviation of the whole noise, divided by the clip.</param>
/// <param name="Enforced">The cost that a ledger is charged.</param>
/// <param name="Shown">Epsilon by privacy-loss distributions at the same delta, for continuous noise.</param>
/// <param name="Course">The enforced epsilon after some numbers of rounds, including the first and the last.</param>
/// <param name="SignalToNoise">An upper bound: the length of one step's sum of gradients, divided by the length of its
/// noise. It assumes that all gradients have the length of the clip and the same direction. Null if the job's size is
/// unknown.</param>
/// <param name="Dropouts">The same if 10, 20 and 30 % of the hospitals drop out; empty if the job's size is
/// unknown.</param>
/// <param name="Found">The largest share of participants that an attacker can identify with false alarms for 1 % of the
/// others.</param>
public sealed record PrivacyForecast(
    double NoiseMultiplier, PrivacyBudget Enforced, double Shown, ImmutableArray<(long Rounds, double Epsilon)> Course,
    double? SignalToNoise, ImmutableArray<DropoutForecast> Dropouts, double Found)
{
    /// <summary>The share of false alarms among non-participants that <see cref="Found"/> assumes.</summary>
    public const double FalseAlarms = 0.01;

    private static readonly double[] DropoutShares = [0.1, 0.2, 0.3];

    /// <summary>Computes the forecast.</summary>
    /// <exception cref="FaultException">FA-6006: no noise reaches the epsilon. FA-6029:
    /// the accountants contradict each other.</exception>
    /// <exception cref="ArgumentException">The plan's privacy is off, or is out of range.</exception>
    public static PrivacyForecast Of(JobPlan plan, JobSize? size)
    {
        var noise = JobPrivacy.NoiseMultiplier(plan);
        var terms = size is { } whole ? JobPrivacy.Terms(plan, whole.Hospitals) : JobPrivacy.Terms(plan);
        var shown = PldAccountant.Empty.Compose(new DpEvent.SampledGaussian(
            plan.Privacy.SamplingRate, noise, terms.Releases * JobPrivacy.StepsPerRound(plan)));
        if (plan.Privacy.EvaluationShare > 0)
            shown = shown.Compose(JobPrivacy.Terms(JobPrivacy.PlanEvaluation(plan).ForSum(1)).Whole);
        var epsilon = shown.Spent(plan.Privacy.Delta).Epsilon;
        if (epsilon > JobPrivacy.AddUpCost(plan, terms).Epsilon * (1 + 1e-6) + 1e-4)
            throw new FaultException(new Fault(TrainingFaults.AccountantDisagreement,
                FormattableString.Invariant($"The shown epsilon {epsilon} is above the enforced {terms.Cost.Epsilon}."),
                "job.privacy", "Report it: the two accountants must not contradict each other."));
        var rounds = plan.Training.Rounds;
        long[] after = [1, rounds / 4, rounds / 2, rounds, terms.Releases];
        ImmutableArray<(long, double)> course =
            [.. after.Where(count => count > 0).Distinct().Order().Select(count => (count, EpsilonAfter(count)))];
        return new PrivacyForecast(
            noise, JobPrivacy.AddUpCost(plan, terms), epsilon, course,
            size is { } known ? Ratio(plan, noise, known, known.Hospitals) : null,
            size is { } sized ? [.. DropoutShares.Select(share => Dropout(plan, noise, sized, share))] : [],
            MembershipBound.Found(shown, FalseAlarms));

        double EpsilonAfter(long count) => RdpAccountant.Integer
            .Compose(terms.Release with { Steps = terms.Release.Steps * count })
            .Spent(plan.Privacy.Delta).Epsilon;
    }

    /// <summary>One sentence for an ethics board.</summary>
    public string Meaning(PrivacyMode mode) =>
        "An attacker who sees all releases, and wrongly suspects 1 in 100 of those who took no part, finds at most "
        + FormattableString.Invariant($"{Found * 100:0.0} in 100 of the ")
        + (mode == PrivacyMode.Hospital ? "hospitals that did" : "patients who did") + "; blind guessing finds 1.";

    private static DropoutForecast Dropout(JobPlan plan, double noise, JobSize size, double share)
    {
        var left = size.Hospitals - (int)Math.Ceiling(share * size.Hospitals - 1e-9);
        var needed = plan.Privacy.IsDistributed
            ? Math.Max(plan.Cohort.Minimum, plan.Privacy.SurvivorsOf(size.Hospitals))
            : plan.Cohort.Minimum;
        // A secure sum needs its quorum, whatever the noise is.
        var quorum = plan.SecureAggregation.Enabled && size.Hospitals >= Thresholds.LeastHospitals
            ? Thresholds.For(size.Hospitals).MinSurvivors
            : 1;
        if (left >= Math.Max(quorum, needed))
            return new DropoutForecast(share, left, Ratio(plan, noise, size, left), null);
        var honest = left - plan.Privacy.AssumedColluders;
        var canBeAllowed = plan.Privacy.IsDistributed && left >= Math.Max(quorum, plan.Cohort.Minimum) && honest > 0;
        return new DropoutForecast(share, left, null, canBeAllowed
            ? Math.Sqrt((double)plan.Privacy.HonestSharesOf(size.Hospitals) / honest)
            : null);
    }

    private static double Ratio(JobPlan plan, double noise, JobSize size, int left)
    {
        var privacy = plan.Privacy;
        var patients = size.Patients * ((double)left / size.Hospitals);
        // The noise of mode hospital is for twice the length of an update.
        var units = privacy.Mode == PrivacyMode.Hospital ? left / 2.0 : patients;
        // Each hospital adds the whole noise, or its share.
        var noises = left / (privacy.IsDistributed ? (double)privacy.HonestSharesOf(size.Hospitals) : 1);
        return privacy.SamplingRate * units / (noise * Math.Sqrt(size.Parameters * noises));
    }
}
