using System.Collections.Immutable;
using FedActors.Core.Aggregation;
using FedActors.Core.Evaluation;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Privacy;
using FedActors.Core.SecureAggregation;

namespace FedActors.Core.Rounds;

/// <summary>Derives the codes and the secure session of a round from the plan. The hub and all hospitals get the same
/// result.</summary>
public static class RoundCode
{
    // Rounding then changes a hospital's update by at most 2^-23: one step of a weight near 1 in binary32.
    private const double LeastStepsPerUnit = 1 << 22;

    /// <summary>The code that encodes updates.</summary>
    /// <param name="plan">Sets the ring, the range, the weight cap, and the rounds in which hospitals evaluate.</param>
    /// <param name="round">The round of training, from 1.</param>
    /// <param name="parties">Hospitals in the cohort.</param>
    /// <param name="updateLength">The number of values in an update.</param>
    /// <exception cref="ArgumentException">The ring has no room for so many parties.</exception>
    public static FixedPointCode Choose(JobPlan plan, int round, int parties, int updateLength)
    {
        if (plan is { IsSum: true, Privacy.Mode: PrivacyMode.Off })
            return new FixedPointCode(64, parties, weightCap: 1, range: 1, values: 1, updateLength, mostScaleBits: 8);
        var rules = plan.SecureAggregation;
        var ringBits = ChooseRingBits(plan, parties);
        if (plan.Privacy.IsDistributed || plan.IsSum)
        {
            // Shared noise uses the grid of the code, and sums are in units of the clip.
            var weightCap = plan.Privacy.Mode == PrivacyMode.Hospital ? 1 : rules.WeightCap;
            return new FixedPointCode(ringBits, parties, weightCap, range: 1, updateLength,
                mostScaleBits: NoisyGrid.BitsFor(JobPrivacy.NoiseMultiplier(plan)));
        }
        var code = new FixedPointCode(ringBits, parties, rules.WeightCap, rules.Range, updateLength,
            plan.HospitalsEvaluateIn(round) ? FederatedEvaluation.Counts(plan) : 0,
            RingSpec.MostFractionBits, ringBits == 32 ? FindUsualWeight(plan, parties) : null);
        if (plan.Privacy.Mode != PrivacyMode.Off)
            return code;
        var layout = UpdateLayout.For(plan);
        return code with { Statistics = layout.Statistics, Tensors = layout.Shared.Length };
    }

    /// <summary>The bits of the ring. The plan of a network or a program may leave them open. Its ring has 32 bits if
    /// these are fine enough for an update of 1e-6.</summary>
    /// <param name="parties">Hospitals in the cohort.</param>
    public static int ChooseRingBits(JobPlan plan, int parties)
    {
        var rules = plan.SecureAggregation;
        if (rules.RingBits != 0)
            return rules.RingBits;
        // Shared noise has its own grid. A robust rule has no ring.
        if (plan.Privacy.IsDistributed || plan.Training.Robust is not null)
            return 32;
        if (FindUsualWeight(plan, parties) is not { } weight)
            return 64;
        var scaleBits = FixedPointCode.ChooseScaleBits(32, parties, weight, rules.Range);
        // The scale suits the rows, but a program may weigh its update by its fewer patients.
        var patientsPerRow = plan.DistinctPatients > 0 ? (double)plan.DistinctPatients / plan.Patients : 1;
        return Math.ScaleB(weight * patientsPerRow, scaleBits) >= LeastStepsPerUnit ? 32 : 64;
    }

    /// <summary>The ring of a secure session, with room for the noise.</summary>
    /// <param name="parties">Hospitals in the cohort.</param>
    public static RingSpec SizeRing(JobPlan plan, FixedPointCode code, int parties) => new(
        code.RingBits, code.Words, code.ConstantOneAt, code.ScaleBits, code.Range, code.WeightCap,
        // The chance that a draw lies beyond 12 standard deviations is 10^-32.
        plan.Privacy.IsDistributed ? Math.Ceiling(12 * JobPrivacy.GridOf(plan, parties).ShareSigma) : 0)
    {
        FullWeight = code.FullWeight < code.WeightCap ? code.FullWeight : null,
        Statistics = code.Statistics,
        Tensors = code.Tensors,
    };

    /// <summary>The code that encodes the updates of a session, derived from its ring.</summary>
    public static FixedPointCode Derive(RoundSpec spec)
    {
        var ring = spec.Ring;
        return Create(counts: ring.Coordinates - Create(counts: 0).Words);

        FixedPointCode Create(int counts) => new(
            ring.WordBits, spec.Cohort.Length, (int)ring.WeightCap, ring.Range, ring.ConstantOne - 1, counts,
            ring.FractionBits, usualWeight: 1)
        {
            Statistics = ring.Statistics,
            Tensors = ring.Tensors,
        };
    }

    /// <summary>The code of single updates, for a job with a robust rule.</summary>
    public static SingleUpdateCode ForSingleUpdates(FixedPointCode code) =>
        new(code.Values, code.WeightCap, code.Range) { Statistics = code.Statistics, Tensors = code.Tensors };

    /// <summary>The secure session of an attempt. It depends only on journaled values, so a restarted hub gets the same
    /// session.</summary>
    /// <param name="plan">The plan of the step. Its hash enters the session, so two steps never share a sum.</param>
    /// <param name="planHash">The hash of the job.</param>
    /// <param name="model">The hash of the round's state.</param>
    /// <param name="previousSum">SHA-256 of the sum that led to the model; of no bytes in the first round.</param>
    /// <exception cref="ArgumentException">Fewer than three hospitals.</exception>
    public static RoundSpec PlanSession(
        JobPlan plan, RoundId id, Digest planHash, Digest model, Digest previousSum, ImmutableArray<HospitalId> cohort,
        Digest roster, FixedPointCode code)
    {
        var thresholds = ChooseThresholds(plan, cohort.Length);
        var phase = plan.SecureAggregation.PhaseDeadline;
        return new RoundSpec(
            NameTraining(planHash), id.Round, id.Attempt, roster, model, PlanHash.Of(plan), previousSum,
            cohort, SizeRing(plan, code, cohort.Length), thresholds, GraphSpec.For(thresholds),
            ChooseNoise(plan, cohort.Length), new PhaseDeadlines(phase, phase, phase, phase));
    }

    /// <summary>The thresholds for a cohort of this size.</summary>
    /// <exception cref="ArgumentOutOfRangeException">Fewer than <see cref="LeastCohort"/>.</exception>
    public static Thresholds ChooseThresholds(JobPlan plan, int hospitals) =>
        Thresholds.For(hospitals, minSurvivors: LeastCohort(plan, hospitals));

    /// <summary>The least number of hospitals in a sum, for a cohort of this size. If the cohort is too small, the
    /// result is larger than the cohort.</summary>
    public static int SurvivorsNeeded(JobPlan plan, int cohort)
    {
        if (!plan.SecureAggregation.Enabled)
            return plan.CohortRules.Minimum;
        var least = LeastCohort(plan, cohort);
        return cohort < least ? least : ChooseThresholds(plan, cohort).MinSurvivors;
    }

    /// <summary>
    /// The least number of hospitals in a secure sum, whatever its quorum. A smaller cohort cannot have a secure sum.
    /// If the plan requires a share of the hospitals, this is the share of <paramref name="hospitals"/>.
    /// </summary>
    public static int LeastCohort(JobPlan plan, int hospitals)
    {
        var noisy = plan.Privacy.IsDistributed ? plan.Privacy.SurvivorsOf(hospitals) : 0;
        return Math.Max(Math.Max(Thresholds.LeastHospitals, plan.Cohort.Minimum), noisy);
    }

    // The weight of an average hospital, for the small steps of programs. Null if the plan does not tell,
    // and for the models of tables: their steps are long, so they keep the whole range at any weight.
    private static int? FindUsualWeight(JobPlan plan, int parties)
    {
        if (plan.Model.Kind != ModelKind.External)
            return null;
        var average = Math.Ceiling(plan.Patients * plan.Cohort.Fraction / parties);
        return average > 0 ? (int)Math.Min(average, plan.SecureAggregation.WeightCap) : null;
    }

    // If every update has its own noise, two sums may differ by one hospital. The hospital charged both.
    private static NoiseSpec ChooseNoise(JobPlan plan, int cohort) => plan.Privacy.Mode switch
    {
        PrivacyMode.Off => NoiseSpec.None,
        PrivacyMode.PatientLocal => new NoiseSpec(NoiseKind.Inside, 0, 0),
        PrivacyMode.PatientDistributed or PrivacyMode.Hospital => new NoiseSpec(NoiseKind.DiscreteGaussian,
            JobPrivacy.GridOf(plan, cohort).ShareSigma, plan.Privacy.HonestSharesOf(cohort)),
        _ => throw new ArgumentOutOfRangeException(nameof(plan), plan.Privacy.Mode, "No such privacy mode."),
    };

    /// <summary>The id of the training run. Each plan is one run, in which a hospital's rounds only increase.</summary>
    public static Digest NameTraining(Digest planHash)
    {
        using var writer = new CanonicalWriter("FA/training/v1");
        return writer.Digest(planHash).Hash();
    }
}
