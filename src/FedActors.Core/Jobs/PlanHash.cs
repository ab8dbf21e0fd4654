using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using FedActors.Core.Identity;

namespace FedActors.Core.Jobs;

/// <summary>
/// Identifies a plan by its content. Two parties compare it to check that they have the same plan, and a run continues
/// only a run with the same hash. The hash leaves out the number of rounds, the horizon, and the settings that choose
/// the best model. So a finished run can continue with more rounds or choose its result in another way. Under
/// differential privacy the hash contains the number of rounds, because the noise depends on it.
/// </summary>
public static class PlanHash
{
    // Plans never change, and all hospitals in a process ask for the hash of the same plan in every round.
    private static readonly ConditionalWeakTable<JobPlan, StrongBox<Digest>> Known = [];

    // The number of properties in each record that Compute writes by name. Never change those lines: policies, ledgers
    // and journals contain the hashes. Properties that are added later are hashed automatically. Do not change the
    // numbers here.
    private static readonly Dictionary<Type, int> Named = new()
    {
        [typeof(JobPlan)] = 11,
        [typeof(ModelPlan)] = 8,
        [typeof(TrainingPlan)] = 10,
        [typeof(ServerPlan)] = 5,
        [typeof(RobustPlan)] = 4,
        [typeof(CohortPlan)] = 6,
        [typeof(SecureAggregationPlan)] = 5,
        [typeof(PrivacyPlan)] = 11,
        [typeof(EvaluationPlan)] = 6,
    };

    public static Digest Of(JobPlan plan) =>
        Known.GetValue(plan, unknown => new StrongBox<Digest>(Compute(unknown))).Value;

    /// <summary>
    /// Names all settings that shape an update. This is the plan's hash, except for a network whose learning rate
    /// falls until the last round: the rounds then count too. If hospitals in one sum had different rounds, a hub
    /// could give all but one of them the rate 0.
    /// </summary>
    public static Digest OfUpdates(JobPlan plan, Digest planHash) =>
        plan is { Privacy.Mode: PrivacyMode.Off, Model.Network: [_, ..] network }
        && NetworkPlan.Parse(network).Schedule != RateSchedule.Constant
            ? new CanonicalWriter("FA/plan-rounds/v1").Digest(planHash).Int32(plan.Training.Rounds).Seal()
            : planHash;

    private static Digest Compute(JobPlan plan)
    {
        var text = new StringBuilder("FA/plan/v1\n");
        Line("name", plan.Name);
        Line("seed", plan.Seed);
        Line("patients", plan.Patients);
        // Written only if it is set, so that the hashes of all other plans stay the same.
        if (plan.StartFrom is { } earlier)
            Line("start-from", earlier);
        if (plan.Start is { } start)
            Line("start", start);
        Line("model", plan.Model.Kind);
        foreach (var feature in plan.Model.Features)
            Line("feature", feature);
        Line("outcome", plan.Model.Outcome);
        foreach (var name in plan.Model.Classes)
            Line("class", name);
        Line("unit", plan.Model.Unit);
        foreach (var meaning in plan.Model.Meaning)
            Line("meaning", meaning);
        foreach (var size in plan.Model.Hidden)
            Line("hidden", size);
        Line("activation", plan.Model.Activation);
        Line("algorithm", plan.Training.Algorithm);
        Line("local-steps", plan.Training.LocalSteps);
        Line("learning-rate", plan.Training.LearningRate);
        Line("batch-size", plan.Training.BatchSize);
        Line("l2", plan.Training.L2);
        Line("server-learning-rate", plan.Training.Server.Rate);
        Line("momentum", plan.Training.Server.Momentum);
        Line("beta1", plan.Training.Server.Beta1);
        Line("beta2", plan.Training.Server.Beta2);
        Line("tau", plan.Training.Server.Tau);
        Line("proximal-mu", plan.Training.ProximalMu);
        Line("faulty", plan.Training.Robust?.Faulty);
        Line("selected", plan.Training.Robust?.Selected);
        Line("norm-bound", plan.Training.Robust?.NormBound);
        foreach (var layer in plan.Training.LocalLayers)
            Line("local-layer", layer);
        Line("minimum", plan.Cohort.Minimum);
        Line("fraction", plan.Cohort.Fraction);
        Line("minimum-sample-share", plan.Cohort.MinimumSampleShare);
        foreach (var hospital in plan.Cohort.Require)
            Line("require", hospital);
        Line("secure", plan.SecureAggregation.Enabled);
        Line("ring-bits", plan.SecureAggregation.RingBits);
        Line("range", plan.SecureAggregation.Range);
        Line("weight-cap", plan.SecureAggregation.WeightCap);
        Line("phase-deadline", plan.SecureAggregation.PhaseDeadline);
        Line("privacy", plan.Privacy.Mode);
        if (plan.HospitalsEvaluate)
        {
            Line("evaluation-every", plan.Evaluation.Every);
            // This setting decides which metrics are published. So the hash includes this setting.
            Line("evaluation-minimum-patients", plan.Evaluation.MinimumPatients);
        }
        if (plan.Privacy is { Mode: not PrivacyMode.Off } privacy)
        {
            // The noise depends on the number of releases.
            Line("rounds", plan.Training.Rounds);
            Line("epsilon", privacy.Epsilon);
            Line("noise-multiplier", privacy.NoiseMultiplier);
            Line("delta", privacy.Delta);
            Line("clip", privacy.Clip);
            Line("sampling-rate", privacy.SamplingRate);
            Line("spare", privacy.Spare);
            Line("minimum-survivors", privacy.MinimumSurvivors);
            Line("minimum-survivor-share", privacy.MinimumSurvivorShare);
            Line("assumed-colluders", privacy.AssumedColluders);
            Line("patient-id", privacy.PatientId);
        }
        var hashed = plan with { DistinctPatients = 0, Evaluation = plan.Evaluation with { Horizon = null } };
        foreach (var part in hashed.Parts())
        {
            foreach (var (name, value) in PlanFields.ValuesAfter(Named[part.GetType()], part))
                Line(name, value);
        }
        return Digest.Of(Encoding.UTF8.GetBytes(text.ToString()));

        // The length before the text prevents "a\nb" from being read as two lines.
        void Line(string key, object? value)
        {
            var shown = value is double ? value : value?.ToString() ?? "";
            var written = string.Format(CultureInfo.InvariantCulture, "{0:R}", shown);
            text.Append(CultureInfo.InvariantCulture, $"{key} {Encoding.UTF8.GetByteCount(written)} {written}\n");
        }
    }
}
