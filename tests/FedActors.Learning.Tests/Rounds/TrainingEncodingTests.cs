using FedActors.Core.Quantization;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Learning.Plans;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.SecureSum;

namespace FedActors.Learning.Tests.Rounds;

public sealed class TrainingEncodingTests
{
    /// <summary>An aggregator on another node knows the session, and not the job.</summary>
    [Test]
    public void The_ring_of_a_session_fits_the_encoding_of_its_updates(
        [Values(PrivacyMode.Off, PrivacyMode.PatientDistributed)] PrivacyMode mode,
        [Values(32, 64)] int ringBits)
    {
        var privacy = new PrivacyPlan(mode, Epsilon: mode == PrivacyMode.Off ? null : 2);
        var job = Of(privacy).WithSums(sums => sums with { RingBits = ringBits });
        var round = PlanRound(job, hospitals: 7);

        var shape = Describe(round);

        Assert.That(round.Overflows(), Is.False);
        Assert.That((shape.WordBits, shape.Words), Is.EqualTo((ringBits, round.Encoding.Words)));
    }

    /// <summary>
    /// The noise shares are sized for this many survivors. A sum with fewer survivors would have less noise than the
    /// ledger assumes.
    /// </summary>
    [TestCase(PrivacyMode.PatientDistributed, 9, 0, 9)]
    [TestCase(PrivacyMode.PatientDistributed, 3, 0.85, 9)]
    [TestCase(PrivacyMode.PatientLocal, 9, 0, 7)]
    public void A_session_opens_no_sum_of_fewer_hospitals_than_the_shares_of_noise_count_on(
        PrivacyMode mode, int survivors, double share, int min)
    {
        var job = Of(new PrivacyPlan(mode, Epsilon: 2, MinimumSurvivors: survivors, MinimumSurvivorShare: share));

        var shape = Describe(PlanRound(job, hospitals: 10));

        Assert.That(Thresholds.For(10).MinSurvivors, Is.EqualTo(7), "the protocol alone asks for fewer");
        Assert.That(shape.Thresholds.MinSurvivors, Is.EqualTo(min));
    }

    [Test]
    public void Hospitals_whose_jobs_have_different_numbers_of_rounds_share_no_session()
    {
        Assert.That(SessionOf(5), Is.Not.EqualTo(SessionOf(20)));

        static Digest SessionOf(int rounds) => Describe(PlanRound(TestPlans.Small(rounds), hospitals: 3)).Plan;
    }

    // A hospital computes its vector again for another plan, and a program need not be deterministic.
    [Test]
    public void The_hub_cannot_change_the_plan_of_a_program_by_the_size_of_its_cohort([Values(1, 0.5)] double share)
    {
        var run = TestPlans.Small(fraction: share).ForScript("script", "weight 4").Open(TestPlans.OnlyTraining);
        var history = JobHistory.Begin(run, GlobalModel.None, members: 12);
        var cohorts = Enumerable.Range(3, (int)(12 * share) - 2).Select(size => MadeUpStudy.NameHospitals(size).Sort());

        var plans = cohorts.Select(cohort => history.GetSumShape(history.PlanRound(cohort)).Plan);

        Assert.That(plans.Distinct().Count(), Is.EqualTo(1));
    }

    private static SmallJob Of(PrivacyPlan privacy) => TestPlans.Small(rounds: 20, patients: 1000).With(privacy)
        .WithTraining(training => training with { LocalSteps = 1 })
        .WithEvaluation(_ => new EvaluationPlan());

    private static RoundTask PlanRound(SmallJob job, int hospitals)
    {
        var run = job.Open();
        return run.PlanRound(run.Start(GlobalModel.None), MadeUpStudy.NameHospitals(hospitals).Sort());
    }

    private static SumShape Describe(RoundTask round) =>
        JobHistory.Begin(round.Run, GlobalModel.None, round.Participants.Length).GetSumShape(round);
}
