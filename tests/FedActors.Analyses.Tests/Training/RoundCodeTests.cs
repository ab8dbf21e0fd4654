using FedActors.Analyses.Training;
using FedActors.Core.Settings;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;

namespace FedActors.Analyses.Tests.Training;

public sealed class RoundCodeTests
{
    private static readonly HospitalId[] Cohort = [.. "abcdefg".Select(name => new HospitalId($"{name}"))];

    /// <summary>An aggregator on another node knows the session, and not the plan.</summary>
    [Test]
    public void A_sessions_spec_determines_the_encoding_of_its_updates(
        [Values(PrivacyMode.Off, PrivacyMode.PatientDistributed, PrivacyMode.Hospital)] PrivacyMode mode,
        [Values(32, 64)] int ringBits, [Values(1, 2)] int round)
    {
        var plan = Of(new PrivacyPlan(mode, Epsilon: 2, SamplingRate: 0.2), ringBits);
        var code = RoundCode.Choose(plan, round, Cohort.Length, updateLength: 11);

        var spec = RoundCode.PlanSession(
            plan, new RoundId("job", round, 1), default, default, default, [.. Cohort], default, code);

        Assert.That(RoundCode.Derive(spec), Is.EqualTo(code));
    }

    /// <summary>
    /// The noise shares are sized for this many survivors. A sum with fewer survivors would have less noise than the
    /// ledger assumes.
    /// </summary>
    [TestCase(PrivacyMode.PatientDistributed, 9, 0, 9)]
    [TestCase(PrivacyMode.Hospital, 3, 0.85, 9)]
    [TestCase(PrivacyMode.PatientLocal, 9, 0, 7)]
    public void A_session_opens_no_sum_of_fewer_hospitals_than_the_shares_of_noise_count_on(
        PrivacyMode mode, int survivors, double share, int least)
    {
        var plan = Of(new PrivacyPlan(
            mode, Epsilon: 2, SamplingRate: 0.2, MinimumSurvivors: survivors, MinimumSurvivorShare: share));
        HospitalId[] cohort = [.. "abcdefghij".Select(name => new HospitalId($"{name}"))];

        var spec = RoundCode.PlanSession(
            plan, new RoundId("job", 1, 1), default, default, default, [.. cohort], default,
            RoundCode.Choose(plan, round: 1, cohort.Length, updateLength: 11));

        Assert.That(Thresholds.For(10).MinSurvivors, Is.EqualTo(7), "the protocol alone asks for fewer");
        Assert.That(spec.Thresholds.MinSurvivors, Is.EqualTo(least));
    }

    private static JobPlan Of(PrivacyPlan privacy, int ringBits = 32) => new(
        "job", 1, Patients: 1000, new ModelPlan(ModelKind.LogisticRegression, ["x"]),
        new TrainingPlan(Algorithm.FedAvg, 20, 1, 1, null, 0),
        new CohortRules(3, 1, TimeSpan.FromMinutes(1), [], 0, 1),
        new SecureAggregationPlan(true, ringBits, 8, 4096, TimeSpan.FromMinutes(1)), privacy,
        new EvaluationPlan(1, Metric.Auroc, ByHospitals: privacy.Mode == PrivacyMode.Off));
}
