using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using FedActors.Core.Faults;
using FedActors.Core.Numerics;
using FedActors.Core.Privacy;
using FedActors.Core.Settings;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Numerics;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Analyses.Training;

/// <summary>Derives the privacy of one patient from a plan: the number of releases, the noise, and the
/// cost.</summary>
public static class JobPrivacy
{
    /// <summary>The number of noisy sums in one round. Usually each local step has one sum. A round has only one sum if
    /// hospitals share the noise.</summary>
    public static long StepsPerRound(JobPlan plan) =>
        plan.Privacy.IsDistributed ? 1 : plan.Training.LocalSteps;

    /// <summary>The most rounds that may be charged: those of the plan, and spare ones for failed attempts.</summary>
    public static long Releases(JobPlan plan) =>
        plan.Training.Rounds + (long)Math.Ceiling(plan.Training.Rounds * plan.Privacy.Spare);

    /// <summary>The noise multiplier that the plan gives. If the plan gives epsilon instead, this is the smallest
    /// multiplier for which <see cref="RdpAccountant"/> stays within that epsilon.</summary>
    /// <exception cref="FaultException">FA-6006: no noise reaches the epsilon.</exception>
    /// <exception cref="ArgumentException">The plan's privacy is off, or is out of range.</exception>
    public static double NoiseMultiplier(JobPlan plan) =>
        Known.GetValue(plan, unknown => new Derived(NoiseOf(unknown))).Noise;

    /// <summary>
    /// The most that the plan releases, with the whole noise in each sum, as in <see cref="PrivacyMode.PatientLocal"/>.
    /// If hospitals share the noise, use the overload with a cohort: it also includes the shares and the grid.
    /// </summary>
    /// <exception cref="FaultException">FA-6006: no noise reaches the epsilon.</exception>
    /// <exception cref="ArgumentException">The plan's privacy is off, or is out of range.</exception>
    public static PrivacyTerms Terms(JobPlan plan) => PrivacyTerms.Of(
        new DpEvent.SampledGaussian(plan.Privacy.SamplingRate, NoiseMultiplier(plan), StepsPerRound(plan)),
        Releases(plan), GetShare(plan) * plan.Privacy.Delta);

    /// <summary>The most that the plan releases in rounds with a cohort of this size. A hospital charges its ledger
    /// with this.</summary>
    /// <exception cref="FaultException">FA-6006: no noise reaches the epsilon. FA-6050:
    /// a share of the noise is too small.</exception>
    /// <exception cref="ArgumentException">The plan's privacy is off, or is out of range,
    /// or its ring has no room.</exception>
    public static PrivacyTerms Terms(JobPlan plan, int cohort) => Of(plan, cohort).Terms;

    /// <summary>The cost of the whole job. If the final evaluation has a share, it and the training each have their own
    /// terms, and their epsilons and deltas add up.</summary>
    /// <param name="terms">Those of <paramref name="plan"/>.</param>
    public static PrivacyBudget AddUpCost(JobPlan plan, PrivacyTerms terms)
    {
        if (plan.Privacy is not { EvaluationShare: > 0, Epsilon: { } epsilon })
            return terms.Cost;
        var excess = Math.Max(0, terms.Cost.Epsilon - GetShare(plan) * epsilon);
        return new PrivacyBudget(epsilon + excess / GetShare(plan), plan.Privacy.Delta);
    }

    /// <summary>The grid on which a hospital releases its sums, for a cohort of this size.</summary>
    /// <exception cref="FaultException">FA-6006: no noise reaches the epsilon. FA-6050:
    /// a share of the noise is too small.</exception>
    /// <exception cref="ArgumentException">The plan's privacy is off, or is out of range,
    /// or its ring has no room.</exception>
    public static NoisyGrid GridOf(JobPlan plan, int cohort) => Of(plan, cohort).Grid;

    /// <summary>How patients are drawn for a step.</summary>
    public static PoissonSampling SamplingOf(JobPlan plan) =>
        Known.GetValue(plan, unknown => new Derived(NoiseOf(unknown))).Sampling
            ??= new PoissonSampling(plan.Privacy.SamplingRate);

    /// <summary>Epsilon at the plan's delta after this many charged rounds, by the enforced accountant; 0 after
    /// none.</summary>
    public static double EpsilonAfter(JobPlan plan, int cohort, long releases)
    {
        if (releases == 0)
            return 0;
        var release = Terms(plan, cohort).Release;
        return RdpAccountant.Integer.Compose(release with { Steps = release.Steps * releases })
            .Spent(plan.Privacy.Delta).Epsilon;
    }

    /// <summary>
    /// Epsilon of everything that the plan may release, by privacy-loss distributions for continuous noise. It is only
    /// shown, not enforced.
    /// </summary>
    public static double EpsilonShown(JobPlan plan)
    {
        var steps = StepsPerRound(plan) * Releases(plan);
        var release = new DpEvent.SampledGaussian(plan.Privacy.SamplingRate, NoiseMultiplier(plan), steps);
        var accountant = PldAccountant.Empty.Compose(release);
        if (plan.Privacy.EvaluationShare > 0)
            accountant = accountant.Compose(Terms(PlanEvaluation(plan).ForSum(1)).Whole);
        return accountant.Spent(plan.Privacy.Delta).Epsilon;
    }

    /// <summary>The plan of the final evaluation: every patient adds 1 to a histogram.</summary>
    public static JobPlan PlanEvaluation(JobPlan plan) =>
        plan with { Privacy = plan.Privacy with { Clip = 1, SamplingRate = 1 } };

    /// <summary>Warnings before the job runs, one sentence each: the noise may be too large to learn
    /// anything.</summary>
    /// <param name="cohort">Hospitals invited to a round.</param>
    public static IEnumerable<string> Warnings(JobPlan plan, int cohort)
    {
        var (noise, dimension) = (NoiseMultiplier(plan), plan.Model.Layout.Length);
        var length = noise * Math.Sqrt(dimension);
        if (plan.Model.Layout.Tensors.FirstOrDefault(tensor => tensor.IsStatistic) is { } statistic)
            yield return $"With noise, running statistics such as '{PeerText.Safe(statistic.Name)}' do not leave the "
                + "hospitals. The model keeps their start values. Use GroupNorm, or freeze pretrained BatchNorm.";
        if (plan.Privacy.Mode == PrivacyMode.Hospital && 2 * length / cohort is > 1 and var times)
            yield return FormattableString.Invariant(
                $"The noise of mode hospital is {times:0.#} times as long as the sum of {cohort} hospitals' ")
                + "updates can be. The model will hardly learn anything. Protect patients instead, with "
                + "patient-distributed.";
        else if (plan.Privacy.Mode == PrivacyMode.PatientLocal && plan.Patients > 0
            && plan.Privacy.SamplingRate * plan.Patients / cohort < length)
            yield return "In a hospital of average size the noise of a step is "
                + FormattableString.Invariant($"{length * cohort / (plan.Privacy.SamplingRate * plan.Patients):0.#} ")
                + "times as long as the gradient can be. The model learns only from the mean over many hospitals and "
                + "steps. Mode patient-distributed needs less noise.";
    }

    /// <summary>The standard deviation of the noise in one number of a sum with the fewest allowed hospitals, after the
    /// division by the sampling rate. In model units.</summary>
    public static double LeastNoise(JobPlan plan)
    {
        var (privacy, fewest) = (plan.Privacy, plan.Cohort.Minimum);
        var noises = privacy.IsDistributed
            ? (double)Math.Max(fewest, privacy.SurvivorsOf(fewest)) / privacy.HonestSharesOf(fewest)
            : fewest;
        return NoiseMultiplier(plan) * privacy.Clip * Math.Sqrt(noises) / privacy.SamplingRate;
    }

    /// <summary>The standard deviation of an event's noise, divided by the most that one unit adds.</summary>
    public static double NoiseOf(DpEvent release) => release switch
    {
        DpEvent.SampledGaussian e => e.NoiseMultiplier,
        DpEvent.DistributedDiscreteGaussian e => e.Sigma / e.L2,
        _ => throw new ArgumentOutOfRangeException(nameof(release), release, "Unknown kind of release."),
    };

    /// <summary>All faults of the plan's privacy settings; empty if there are none.</summary>
    /// <param name="cohort">Hospitals invited to a round. Only these add noise.</param>
    /// <param name="file">Named in faults.</param>
    public static IEnumerable<Fault> Faults(JobPlan plan, int cohort, string file)
    {
        if (plan.Privacy.Mode == PrivacyMode.Off)
            return [];
        var ofStep = plan.IsSum ? CheckSum(plan) : CheckTraining(plan);
        Fault[] faults = [.. CheckPrivacy(plan.Privacy), .. CheckRest(plan, cohort), .. ofStep];
        // Noise and grid can be computed only if there are no other faults.
        return [.. (faults.Length > 0 ? faults : CheckGrid(plan, cohort))
            .Select(fault => fault with { Where = $"{file}: job.privacy.{fault.Where}" })];
    }

    /// <summary>The faults within the section. Each fault names a key of <c>job.privacy</c>.</summary>
    public static IEnumerable<Fault> CheckPrivacy(PrivacyPlan privacy)
    {
        List<Fault> faults = [];
        if (privacy.Epsilon is { } epsilon)
            faults.AddRange(PrivacyRange.Epsilon(epsilon));
        if (privacy.NoiseMultiplier is { } noise)
            faults.AddRange(PrivacyRange.NoiseMultiplier(noise));
        if (privacy.Mode != PrivacyMode.Off && privacy.Epsilon is null == privacy.NoiseMultiplier is null)
            faults.Add(EitherOr(privacy));
        faults.AddRange(PrivacyRange.Delta(privacy.Delta));
        faults.AddRange(PrivacyRange.SamplingRate(privacy.SamplingRate));
        faults.AddRange(PrivacyRange.Clip(privacy.Clip));
        if (privacy.IsDistributed && privacy.MinimumSurvivorShare == 0 && privacy.HonestSharesOf(0) < 1)
            faults.Add(new Fault(PrivacyFaults.ModeNeedsOtherSettings,
                $"The job assumes that {privacy.AssumedColluders} of {privacy.MinimumSurvivors} survivors collude. "
                    + "Then no honest hospital adds noise.",
                "minimum-survivors", $"Set it to {privacy.AssumedColluders + 1} or more."));
        return faults;
    }

    // The share of the job's budget that the rounds of this plan get.
    private static double GetShare(JobPlan plan)
    {
        var share = plan.Privacy.EvaluationShare;
        return plan.IsSum && share > 0 ? share : 1 - share;
    }

    private static bool CanEvaluate(JobPlan plan) => plan is
    {
        Analysis: JobPlan.Train,
        Model: { Kind: ModelKind.LogisticRegression or ModelKind.Mlp, Outcome: OutcomeKind.Binary },
        Privacy: { Epsilon: not null, Mode: not PrivacyMode.Hospital, EvaluationShare: > 0 and < 1 },
    };

    // Contradictions between the section and the rest of the plan.
    private static IEnumerable<Fault> CheckRest(JobPlan plan, int cohort)
    {
        var privacy = plan.Privacy;
        if (privacy.EvaluationShare != 0 && !CanEvaluate(plan))
            yield return new Fault(PrivacyFaults.ModeNeedsOtherSettings,
                "An evaluation with noise needs a table with a target of yes or no, a mode that protects patients, "
                    + "and epsilon instead of noise-multiplier.", "evaluation-share", "Remove evaluation-share.");
        if (plan.Patients > 0 && privacy.Delta is > 0 and < 1 && privacy.Delta > 1.0 / plan.Patients)
            yield return new Fault(PrivacyFaults.DeltaOutOfRange,
                $"delta = {NumberText.Of(privacy.Delta)} is above 1/{plan.Patients}: "
                    + "this would allow publishing all records of one patient.",
                "delta", $"Give a delta above 0 and at most {NumberText.Of(1.0 / plan.Patients)}.");
        if (privacy.IsDistributed && !plan.SecureAggregation.Enabled)
            yield return new Fault(PrivacyFaults.ModeNeedsOtherSettings,
                "Shared noise does not protect plain sums: the hub would see updates with only one share of the noise.",
                "mode", "Set job.secure-aggregation.enabled = on, or mode = patient-local.");
        if (privacy.Mode == PrivacyMode.PatientDistributed && !plan.Model.IsProgram
            && plan.Training.LocalSteps != 1)
            yield return new Fault(PrivacyFaults.ModeNeedsOtherSettings,
                $"Shared noise is proven for one gradient sum a round, not for {plan.Training.LocalSteps} local steps.",
                "mode", "Set job.training.local-steps = 1, or mode = patient-local.");
        if (privacy.IsDistributed && privacy.SurvivorsOf(cohort) <= cohort && privacy.HonestSharesOf(cohort) < 1)
            yield return new Fault(PrivacyFaults.ModeNeedsOtherSettings,
                $"The job assumes that {privacy.AssumedColluders} of {privacy.SurvivorsOf(cohort)} survivors collude. "
                    + "Then no honest hospital adds noise.",
                "assumed-colluders", $"Set it to {privacy.SurvivorsOf(cohort) - 1} or fewer.");
        if (privacy.IsDistributed && privacy.MinimumSurvivors > cohort)
            yield return new Fault(PrivacyFaults.ModeNeedsOtherSettings,
                $"The noise is shared by at least {privacy.MinimumSurvivors} survivors, "
                    + $"but a round invites only {cohort} hospitals.",
                "minimum-survivors", $"Set it to {cohort} or fewer, or job.cohort.fraction higher.");
    }

    private static IEnumerable<Fault> CheckSum(JobPlan plan)
    {
        if (plan.Privacy.Mode == PrivacyMode.Hospital)
            yield return new Fault(PrivacyFaults.ModeNeedsOtherSettings,
                "The node itself must clip each patient in a sum of counts.", "mode",
                "Set mode = patient-distributed.");
    }

    // Settings for which there is no proof of privacy.
    private static IEnumerable<Fault> CheckTraining(JobPlan plan)
    {
        var (layout, training) = (plan.Model.Layout, plan.Training);
        if (plan.Privacy.Mode != PrivacyMode.Hospital && plan.Model.IsProgram)
            yield return new Fault(TrainingFaults.PrivacyNotTrained,
                "The node cannot limit what one patient adds to the result of a program. So its noise cannot protect "
                    + "single patients.",
                "mode", "Set mode = hospital or off, or train a model of FedActors. See docs/trainers.md.");
        if (plan.Privacy.Mode != PrivacyMode.Hospital && !ModelTraits.Of(plan.Model.Kind).IsAdditive)
            yield return new Fault(TrainingFaults.PrivacyNotTrained,
                $"The loss of {plan.Model.Kind} is not a sum over patients, so the contribution of one patient cannot "
                    + "be clipped.",
                "mode", "Train a model such as logistic-regression, or set mode = hospital or off.");
        if (plan.Privacy.Mode != PrivacyMode.Hospital && plan.Model.Kind == ModelKind.Mlp
            && layout.Length > ExactSums.MostDimension)
            yield return new Fault(TrainingFaults.PrivacyNotTrained,
                $"The mlp has {layout.Length} weights. Clipped gradients can be added in single precision only up to "
                    + $"{ExactSums.MostDimension} weights.",
                "mode", "Train a smaller network, or set mode = hospital or off.");
        if (plan.Privacy is { PatientId: not null, Mode: PrivacyMode.Hospital })
            yield return new Fault(PrivacyFaults.ModeNeedsOtherSettings,
                "Mode hospital protects whole hospitals and does not tell patients apart.",
                "patient-id", "Remove patient-id.");
        if (plan.Privacy is { SamplingRate: not 1, Mode: PrivacyMode.Hospital })
            yield return new Fault(PrivacyFaults.ModeNeedsOtherSettings,
                "In mode hospital, all patients train in each round. So a sampling rate would lower the charged "
                    + "epsilon, but protect nobody.",
                "sampling-rate", "Remove sampling-rate.");
        if (training.Algorithm == Algorithm.Newton)
            yield return new Fault(TrainingFaults.PrivacyNotTrained,
                "Newton sends second derivatives, and nothing clips what one patient adds to them.",
                "mode", "Set job.training.algorithm = fedavg, or mode = off.");
        if (training.BatchSize is not null)
            yield return new Fault(PrivacyFaults.ModeNeedsOtherSettings,
                $"Differential privacy does not support batches of a fixed size ({training.BatchSize} patients): it "
                    + "needs Poisson samples.",
                "sampling-rate",
                "Set job.training.batch-size = full, "
                    + "and set job.privacy.sampling-rate to the share of patients in a step.");
    }

    private static Fault[] CheckGrid(JobPlan plan, int cohort)
    {
        const string More = "Set job.secure-aggregation.ring-bits = 64, or a smaller weight-cap.";
        try
        {
            if (plan.Privacy.IsDistributed && RingOf(plan, cohort).Overflows(cohort))
                return [new Fault(InputFaults.NotAllowedTogether,
                    "The ring has no room for the noise of so many hospitals.", "noise-multiplier", More)];
            Terms(plan, cohort);
            return [];
        }
        catch (FaultException e)
        {
            return [.. e.Faults];
        }
        catch (ArgumentException)
        {
            return [new Fault(InputFaults.NotAllowedTogether, "The ring has no room for sums under this noise.",
                "noise-multiplier", More)];
        }
    }

    private static RingSpec RingOf(JobPlan plan, int cohort)
    {
        var code = RoundCode.Choose(plan, round: 1, cohort, GridOf(plan, cohort).Dimension);
        return RoundCode.SizeRing(plan, code, cohort);
    }

    private static (NoisyGrid Grid, PrivacyTerms Terms) Of(JobPlan plan, int cohort) =>
        Known.GetValue(plan, unknown => new Derived(NoiseOf(unknown))).ByCohort.GetOrAdd(cohort, size =>
        {
            var grid = MakeGrid(plan, size);
            var release = grid.Event(plan.Privacy.SamplingRate, StepsPerRound(plan));
            return (grid, PrivacyTerms.Of(release, Releases(plan), GetShare(plan) * plan.Privacy.Delta));
        });

    private static NoisyGrid MakeGrid(JobPlan plan, int cohort)
    {
        var (privacy, noise) = (plan.Privacy, NoiseMultiplier(plan));
        var dimension = plan.IsSum ? plan.UpdateLength : plan.Model.Layout.Length;
        if (!privacy.IsDistributed && !plan.IsSum)
            return new NoisyGrid(dimension, privacy.Clip, noise, 1, NoisyGrid.BitsFor(noise), MostUnits(plan));
        var bits = RoundCode.Choose(plan, round: 1, cohort, dimension).ScaleBits;
        var units = privacy.Mode == PrivacyMode.Hospital ? 1 : MostUnits(plan);
        var shares = privacy.IsDistributed ? privacy.HonestSharesOf(cohort) : 1;
        return new NoisyGrid(dimension, privacy.Clip, noise, shares, bits, units);
    }

    // The true number of patients may be above the public one, but not above this limit.
    private static int MostUnits(JobPlan plan) =>
        (int)Math.Min(1L << 25, (long)HospitalPolicy.MostPatientsPerNominal * plan.SecureAggregation.WeightCap);

    private static double NoiseOf(JobPlan plan)
    {
        var privacy = plan.Privacy;
        if (privacy.Mode == PrivacyMode.Off || CheckPrivacy(privacy).Any())
            throw new ArgumentException(
                "The plan's privacy is off, or its settings are faulty.", nameof(plan));
        if (privacy.NoiseMultiplier is { } given)
            return given;
        var steps = Math.Min(PrivacyRange.MostSteps, Releases(plan) * StepsPerRound(plan));
        var epsilon = GetShare(plan) * privacy.Epsilon!.Value;
        var delta = GetShare(plan) * privacy.Delta;
        var least = Calibration.Noise(
            RdpAccountant.Integer, epsilon, delta, privacy.SamplingRate, steps).NoiseMultiplier;
        // A sum of shares differs slightly from a single draw. This covers the extra cost.
        return privacy.IsDistributed ? least * (1 + 1e-9) : least;
    }

    // Caches the results: a plan never changes, and all hospitals of a process ask for it in every round.
    private static readonly ConditionalWeakTable<JobPlan, Derived> Known = [];

    private sealed class Derived(double noise)
    {
        public double Noise => noise;

        public PoissonSampling? Sampling { get; set; }

        public ConcurrentDictionary<int, (NoisyGrid Grid, PrivacyTerms Terms)> ByCohort { get; } = [];
    }

    private static Fault EitherOr(PrivacyPlan privacy) => privacy.Epsilon is null
        ? new Fault(PrivacyFaults.NoiseOrEpsilon, "Neither epsilon nor noise-multiplier is given.",
            "epsilon", "Give one of them.")
        : new Fault(PrivacyFaults.NoiseOrEpsilon, "Both epsilon and noise-multiplier are given.",
            "noise-multiplier", "Give one of them: each follows from the other.");
}
