using System.Collections.Immutable;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;
using FedActors.Core.Numerics;
using FedActors.Core.Privacy;
using FedActors.Core.SecureAggregation;

namespace FedActors.Core.Rounds;

/// <summary>The result of one rule of a policy for a job.</summary>
/// <param name="Rule">The key in the policy.</param>
/// <param name="Asked">The value in the job.</param>
/// <param name="Allowed">The value that the policy allows.</param>
/// <param name="Refusal">Null if the job keeps the rule.</param>
public sealed record RuleVerdict(string Rule, string Asked, string Allowed, PrivacyRefusal? Refusal);

/// <summary>
/// Checks a plan against all rules of a hospital's policy. It reads only the plan and the policy, so a refusal reveals
/// nothing about patients.
/// </summary>
public static class PolicyRules
{
    /// <summary>What the approval page and the report say first about training without noise.</summary>
    public const string RowsWarning = "This model can contain your patients' rows.";

    /// <summary>One verdict for each rule, in a fixed order. The job may run if there is no refusal.</summary>
    /// <param name="terms">The privacy cost of the plan; null for a plan without noise.</param>
    /// <param name="cohort">Hospitals invited; null before a round is opened.</param>
    public static ImmutableArray<RuleVerdict> Check(
        HospitalPolicy policy, JobPlan plan, PrivacyTerms? terms, int? cohort = null)
    {
        var privacy = plan.Privacy;
        var rules = ImmutableArray.CreateBuilder<RuleVerdict>();
        if (privacy.Mode == PrivacyMode.Off)
        {
            rules.Add(Check(policy.WithoutNoise, plan));
            Rule("maximum-rounds", plan.Training.Rounds <= policy.MaximumRounds, FaultNumber.RoundsAbovePolicy,
                $"{plan.Training.Rounds} rounds", $"at most {policy.MaximumRounds}");
        }
        else
        {
            var modes = string.Join(" or ", policy.Modes.Select(mode => EnumText.Of(mode)));
            Rule("modes", policy.Modes.Contains(privacy.Mode), FaultNumber.ModeNotAllowed,
                EnumText.Of(privacy.Mode), modes.Length > 0 ? modes : "no noise at all");
            // Fails closed: if the cost of a job is unknown, it counts as infinite.
            var cost = terms is null
                ? new PrivacyBudget(double.PositiveInfinity, 1)
                : JobPrivacy.AddUpCost(plan, terms);
            Rule("epsilon-per-job", cost.Epsilon <= policy.PerJob.Epsilon, FaultNumber.JobBudgetAbovePolicy,
                $"epsilon {Above(cost.Epsilon)}", $"at most {Text(policy.PerJob.Epsilon)}");
            Rule("delta-per-job", cost.Delta <= policy.PerJob.Delta, FaultNumber.JobBudgetAbovePolicy,
                $"delta {Above(cost.Delta)}", $"at most {Text(policy.PerJob.Delta)}");
            var noise = terms is null ? 0 : JobPrivacy.NoiseOf(terms.Release);
            Rule("minimum-noise-multiplier", noise >= policy.MinimumNoiseMultiplier, FaultNumber.NoiseBelowPolicy,
                $"noise {Text(noise)}", $"at least {Text(policy.MinimumNoiseMultiplier)}");
            // The final evaluation counts every patient. Refuse it before the training has spent its budget.
            var rate = privacy.EvaluationShare > 0 ? 1 : privacy.SamplingRate;
            Rule("maximum-sampling-rate", rate <= policy.MaximumSamplingRate,
                FaultNumber.SamplingAbovePolicy, $"rate {Text(rate)}",
                $"at most {Text(policy.MaximumSamplingRate)}");
            var releases = terms?.Releases ?? JobPrivacy.Releases(plan);
            Rule("maximum-rounds", releases <= policy.MaximumRounds, FaultNumber.RoundsAbovePolicy,
                $"{releases} rounds, spare ones included", $"at most {policy.MaximumRounds}");
            if (privacy.IsDistributed)
            {
                var survivors = privacy.SurvivorsOf(cohort ?? 0);
                Rule("minimum-survivors", survivors >= policy.MinimumSurvivors, FaultNumber.SurvivorsBelowPolicy,
                    $"{survivors} survivors", $"at least {policy.MinimumSurvivors}");
                Rule("assumed-colluders", privacy.AssumedColluders >= policy.AssumedColluders,
                    FaultNumber.SurvivorsBelowPolicy, $"{privacy.AssumedColluders} assumed to collude",
                    $"at least {policy.AssumedColluders}");
            }
        }
        var committed = privacy.IsDistributed
            ? Math.Max(plan.Cohort.Minimum, privacy.SurvivorsOf(cohort ?? 0))
            : plan.Cohort.Minimum;
        var hospitals = Math.Min(committed, cohort ?? int.MaxValue);
        Rule("minimum-cohort", hospitals >= policy.MinimumCohort, FaultNumber.CohortBelowPolicy,
            $"rounds with {hospitals} hospitals", $"at least {policy.MinimumCohort}");
        var patients = plan.DistinctPatients > 0 ? plan.DistinctPatients : plan.Patients;
        Rule("minimum-patients", patients >= policy.MinimumPatients, FaultNumber.PatientsBelowPolicy,
            patients > 0 ? $"{patients} patients in all" : "no number of patients (job.patients)",
            $"at least {policy.MinimumPatients}");
        var isSecure = plan.SecureAggregation.Enabled;
        Rule("secure-aggregation-required", isSecure || !policy.SecureAggregationRequired,
            FaultNumber.SecureSumsRequired, isSecure ? "secure sums" : "plain sums",
            policy.SecureAggregationRequired ? "secure sums" : "nothing");
        if (policy.Updates is { } limits)
            rules.AddRange(Check(limits, plan));
        return rules.ToImmutable();

        void Rule(string key, bool holds, FaultNumber number, string asked, string allowed) =>
            rules.Add(Verdict(key, holds, number, asked, allowed));
    }

    /// <summary>Checks that the hospital's public number of patients is at most the job's weight cap. The check never
    /// uses the true number, because the hub could find that number by trying different caps. Statistics without noise
    /// have no weights and always pass.</summary>
    public static RuleVerdict CheckWeight(HospitalPolicy policy, JobPlan plan) => Verdict("nominal-patients",
        plan is { IsSum: true, Privacy.Mode: PrivacyMode.Off } or { IsExactFit: true }
            || policy.NominalPatients <= plan.SecureAggregation.WeightCap,
        FaultNumber.ValueOutOfRange, $"weight-cap {plan.SecureAggregation.WeightCap}",
        $"a weight-cap of at least {policy.NominalPatients}");

    /// <summary>The rule about jobs without noise. A hospital without a policy file has the rule too.</summary>
    /// <param name="plan">Without noise.</param>
    public static RuleVerdict Check(WithoutNoise rule, JobPlan plan)
    {
        // The hub decides which state of a hospital counts. It could repeat a round with another state for one
        // hospital. The difference of the two sums would reveal that hospital's update.
        var keepsState = rule == WithoutNoise.SameHospitals && plan.Training.KeepsOwnState
            && plan.SecureAggregation.Enabled;
        return Verdict("without-noise", rule != WithoutNoise.Refuse && !keepsState, FaultNumber.ModeNotAllowed,
            keepsState ? "hospitals that keep a state (scaffold or local-layers)" : "mode off",
            rule switch
            {
                WithoutNoise.Refuse => "noise",
                WithoutNoise.SameHospitals when keepsState => "hospitals that keep no state",
                WithoutNoise.SameHospitals => "all hospitals of the study in every sum",
                WithoutNoise.AnyHospitals => "nothing",
                _ => throw new ArgumentOutOfRangeException(nameof(rule), rule, "Unknown rule for jobs without noise."),
            });
    }

    /// <summary>The rules about the settings that shape a hospital's update. They need no policy file.</summary>
    public static ImmutableArray<RuleVerdict> Check(UpdateLimits limits, JobPlan plan)
    {
        var (training, range, cap) =
            (plan.Training, plan.SecureAggregation.Range, plan.SecureAggregation.WeightCap);
        var (path, weights) = (training.LocalSteps * training.LearningRate, UpdateLimits.WeightsOf(plan.Model));
        var mu = training.Algorithm == Algorithm.FedProx ? training.ProximalMu : 0;
        var algorithms = CheckAlgorithm(limits, plan);
        var counts = Verdict("minimum-count", plan.MinimumCount >= limits.MinimumCount, FaultNumber.CountBelowPolicy,
            $"minimum-count {plan.MinimumCount}", $"at least {limits.MinimumCount}");
        // Statistics have no steps, and each hospital's numbers count once.
        if (plan.IsSum)
            return [algorithms, counts];
        var fewWeights = Rule("maximum-weights", weights <= limits.MaximumWeights,
            $"{Text(weights)} weights", $"at most {limits.MaximumWeights}");
        if (plan.IsExactFit)
            return [algorithms, fewWeights, counts];
        var enough = Rule("minimum-range", range >= limits.MinimumRange,
            $"range {Text(range)}", $"at least {Text(limits.MinimumRange)}");
        var capped = Rule("minimum-weight-cap",
            plan.Privacy.Mode != PrivacyMode.Off || !plan.SecureAggregation.Enabled || cap >= limits.MinimumWeightCap,
            $"weight-cap {cap}", $"at least {limits.MinimumWeightCap} in secure sums without noise");
        ImmutableArray<RuleVerdict> method =
            plan.TrainsWithoutNoise ? [CheckTraining(limits, plan), algorithms] : [algorithms];
        // The hospital chose the program and its first weights itself. The job's settings for steps do not reach it.
        if (plan.Model.IsProgram)
            return [.. method, enough, capped, counts];
        return
        [
            .. method,
            enough,
            Rule("minimum-range-per-path", range >= limits.MinimumRangePerPath * path,
                $"range {Text(range)} for a path of {Text(path)} (local-steps times learning-rate)",
                $"at least {Text(limits.MinimumRangePerPath)} times the path"),
            Rule("maximum-learning-rate", training.LearningRate <= limits.MaximumLearningRate,
                $"learning-rate {Text(training.LearningRate)}", $"at most {Text(limits.MaximumLearningRate)}"),
            Rule("maximum-local-steps", training.LocalSteps <= limits.MaximumLocalSteps,
                $"{training.LocalSteps} local steps", $"at most {limits.MaximumLocalSteps}"),
            Rule("maximum-l2-per-patient", training.L2 <= limits.MaximumL2PerPatient * plan.Patients,
                $"l2 {Text(training.L2)} for {plan.Patients} patients",
                $"at most {Text(limits.MaximumL2PerPatient)} a patient"),
            Rule("maximum-proximal-mu", mu <= limits.MaximumProximalMu,
                $"proximal-mu {Text(mu)}", $"at most {Text(limits.MaximumProximalMu)}"),
            Rule("minimum-batch-size", training.BatchSize is not { } size || size >= limits.MinimumBatchSize,
                training.BatchSize is { } batch ? $"batches of {batch} patients" : "batches of all patients",
                $"at least {limits.MinimumBatchSize}"),
            fewWeights,
            capped,
            counts,
        ];

        static RuleVerdict Rule(string key, bool holds, string asked, string allowed) =>
            Verdict(key, holds, FaultNumber.UpdateAgainstPolicy, asked, allowed);
    }

    /// <summary>Whether the hospital allows the size of an analysis: the first rule that it breaks, or else the rule
    /// about its tables.</summary>
    public static RuleVerdict CheckSize(UpdateLimits limits, Studies.Disclosure analysis)
    {
        if (analysis.PatientsPerCoefficient < limits.PatientsPerCoefficient)
            return Verdict("patients-per-coefficient", holds: false, FaultNumber.TableTooLarge,
                $"patients-per-coefficient {analysis.PatientsPerCoefficient}",
                $"at least {limits.PatientsPerCoefficient}");
        return Verdict("maximum-cells", analysis.MostCells <= limits.MaximumCells, FaultNumber.TableTooLarge,
            $"a table of up to {analysis.MostCells} cells", $"at most {limits.MaximumCells}");
    }

    /// <summary>Whether the hospital allows the job to train without noise. Any other job passes.</summary>
    public static RuleVerdict CheckTraining(UpdateLimits limits, JobPlan job)
    {
        var isRefused = job.TrainsWithoutNoise && !limits.AllowsTrainingWithoutNoise;
        return new RuleVerdict("training-without-noise", "gradient steps without noise",
            limits.AllowsTrainingWithoutNoise ? "nothing" : "noise, or an exact fit",
            isRefused ? new PrivacyRefusal.TrainingNeedsNoise() : null);
    }

    /// <summary>Whether the hospital allows the plan's algorithm.</summary>
    public static RuleVerdict CheckAlgorithm(UpdateLimits limits, JobPlan plan) => Verdict("algorithms",
        limits.Algorithms.Contains(plan.Training.Algorithm), FaultNumber.UpdateAgainstPolicy,
        EnumText.Of(plan.Training.Algorithm), string.Join(" or ", limits.Algorithms.Select(one => EnumText.Of(one))));

    private static RuleVerdict Verdict(string key, bool holds, FaultNumber number, string asked, string allowed) => new(
        key, asked, allowed, holds ? null : new PrivacyRefusal.AgainstPolicy(number, key, asked, allowed));

    private static string Text(double value) => NumberText.Of(value, 9);

    // Rounds the cost up, so that a refusal always shows a cost above the limit.
    private static string Above(double cost) => double.IsFinite(cost) ? NumberText.Above(cost, 6) : "without bound";
}
