using FedActors.Analyses.Faults;
using FedActors.Analyses.Training;
using FedActors.Core.Faults;
using FedActors.Core.Privacy;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Hospital.Agent;
using FedActors.Hospital.Policy;
using FedActors.Hospital.Tests.Policy;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.Tests.Agent;

public sealed class ParticipationStateTests
{
    private static readonly HospitalId Berlin = new("berlin");
    private static readonly HospitalFacts Facts = new(Round: null, CanMask: true, RequiresSecureSums: false);
    private static readonly JobPlan Plan = new(
        "job", 1, 100, new ModelPlan(ModelKind.LogisticRegression, ["x"]),
        new TrainingPlan(Algorithm.FedAvg, 3, 1, 1, null, 0),
        new CohortRules(1, 1, TimeSpan.FromMinutes(1), [], 0, 1),
        new SecureAggregationPlan(false, 32, 8, WeightCap: 40, TimeSpan.FromMinutes(1)),
        new PrivacyPlan(PrivacyMode.Off), new EvaluationPlan(1, Metric.Auroc));

    [Test]
    public void An_offer_that_fits_is_trained() =>
        Assert.That(ParticipationState.Create(Berlin).AnswerTraining(Offer(1), Facts),
            Is.InstanceOf<OfferAnswer.Train>());

    [Test]
    public void A_hospital_whose_public_number_of_patients_is_above_the_weight_cap_declines() =>
        Assert.That(
            ParticipationState.Create(Berlin).AnswerTraining(
                Offer(1), Facts with { Policy = Lenient with { NominalPatients = 41 } }),
            Is.InstanceOf<OfferAnswer.Decline>().With.Property("Reason").EqualTo(DropReason.WeightAboveCap)
                .And.Property("Detail").StartsWith("FA-1005"));

    [Test]
    public void Exact_statistics_have_no_weights_that_a_cap_could_limit()
    {
        var statistics = Plan.ForSum(length: 2);
        Assert.That(ParticipationState.Create(Berlin).AnswerTraining(
            Offer(1) with { Plan = statistics, PlanHash = PlanHash.Of(statistics) },
            Facts with { Policy = Lenient with { NominalPatients = 1 << 20 } }), Is.InstanceOf<OfferAnswer.Train>());
    }

    [TestCase(3, true)]
    [TestCase(2, false)]
    public void An_exact_fit_has_no_weight_cap_but_keeps_the_policys_limit_of_rounds(int limit, bool isAnswered)
    {
        var job = Plan with { Training = Plan.Training with { Algorithm = Algorithm.Newton } };
        var offer = Offer(1) with { Plan = job, PlanHash = PlanHash.Of(job) };
        var run = new AnalysisRun(job, new TrainedRegression(job, _ => job));
        var facts = Facts with
        {
            Round = run.PlanRound(run.Start(GlobalModel.None), offer.Cohort),
            Policy = Lenient with { NominalPatients = 1 << 20, MaximumRounds = limit },
        };
        Assert.That(ParticipationState.Create(Berlin).Answer(offer, facts) is OfferAnswer.Train,
            Is.EqualTo(isAnswered));
    }

    [Test]
    public void A_hospital_that_requires_secure_sums_sends_no_plain_update() =>
        Assert.That(
            ParticipationState.Create(Berlin).AnswerTraining(Offer(1), Facts with { RequiresSecureSums = true }),
            Is.InstanceOf<OfferAnswer.Decline>().With.Property("Reason").EqualTo(DropReason.Refused)
                .And.Property("Detail").StartsWith("FA-6018"));

    [Test]
    public void A_hospital_without_a_key_takes_no_part_in_a_secure_sum()
    {
        var secure = Plan with { SecureAggregation = Plan.SecureAggregation with { Enabled = true } };
        var offer = Offer(1) with { Plan = secure, PlanHash = PlanHash.Of(secure) };
        Assert.That(ParticipationState.Create(Berlin).AnswerTraining(offer, Facts with { CanMask = false }),
            Is.InstanceOf<OfferAnswer.Decline>().With.Property("Reason").EqualTo(DropReason.Refused));
    }

    // A sum of two hospitals cannot hide one's update from the other. A plan may also require more than three.
    [TestCase(2, 1, false)]
    [TestCase(3, 4, false)]
    [TestCase(3, 1, true)]
    [TestCase(4, 4, true)]
    public void A_secure_sum_with_too_few_hospitals_is_declined_with_its_fault_number(
        int invited, int minimum, bool isTrained)
    {
        var plan = Plan with
        {
            SecureAggregation = Plan.SecureAggregation with { Enabled = true },
            Cohort = Plan.Cohort with { Minimum = minimum },
        };
        HospitalId[] all = [Berlin, new("milan"), new("paris"), new("rome")];
        var offer = Offer(1) with { Plan = plan, PlanHash = PlanHash.Of(plan), Cohort = [.. all[..invited]] };

        var answer = ParticipationState.Create(Berlin).AnswerTraining(offer, Facts);

        Assert.That(answer, isTrained
            ? Is.InstanceOf<OfferAnswer.Train>()
            : Is.InstanceOf<OfferAnswer.Decline>().With.Property("Detail").StartsWith("FA-5007"));
        // A declined offer has no valid thresholds, so no session can open.
        Assert.That(() => RoundCode.ChooseThresholds(plan, invited),
            isTrained ? Throws.Nothing : Throws.InstanceOf<ArgumentException>());
    }

    [Test]
    public void A_plan_that_is_not_the_one_its_hash_names_is_declined() =>
        Assert.That(ParticipationState.Create(Berlin).AnswerTraining(Offer(1) with { PlanHash = default }, Facts),
            Is.InstanceOf<OfferAnswer.Decline>().With.Property("Reason").EqualTo(DropReason.Refused)
                .And.Property("Detail").StartsWith("FA-5027"));

    [Test]
    public void A_strategy_with_state_is_declined_if_the_hospital_cannot_store_state()
    {
        var plan = Plan with { Training = Plan.Training with { Algorithm = Algorithm.Scaffold } };
        var offer = Offer(1) with { Plan = plan, PlanHash = PlanHash.Of(plan) };
        Assert.That(ParticipationState.Create(Berlin).AnswerTraining(offer, Facts), Is.InstanceOf<OfferAnswer.Train>());
        Assert.That(ParticipationState.Create(Berlin).AnswerTraining(offer, Facts with { CanKeep = false }),
            Is.InstanceOf<OfferAnswer.Decline>().With.Property("Detail").StartsWith("FA-4010")
                .And.Property("Detail").Contains("job.training.algorithm"));
    }

    [Test]
    public void A_model_that_does_not_fit_the_patients_is_declined_with_fault_number_and_setting()
    {
        var misfit = new Fault(AnalysisFaults.HospitalUnfit, "There is no column 'x'.", "job.inputs", "Add it.");
        var decline = (OfferAnswer.Decline)ParticipationState.Create(Berlin)
            .AnswerTraining(Offer(1), Facts with { Misfit = misfit });
        Assert.That(decline.Reason, Is.EqualTo(DropReason.Refused));
        Assert.That(decline.Detail, Does.StartWith("FA-4010").And.Contain("job.inputs"));
    }

    [TestCase("pid", "pid", null)]
    [TestCase("pid", "visit", "patients are identified by 'visit'")]
    [TestCase("pid", null, "each row is a patient")]
    [TestCase(null, "visit", null)]
    public void A_private_job_is_declined_if_its_patient_id_does_not_match_the_hospitals(
        string? asked, string? own, string? reason)
    {
        var plan = Plan with
        {
            Privacy = new PrivacyPlan(PrivacyMode.PatientLocal, Epsilon: 1, Delta: 1e-5, PatientId: asked),
        };
        var facts = Facts with { Policy = Lenient, PatientId = own };
        var answer = ParticipationState.Create(Berlin)
            .AnswerTraining(Offer(1) with { Plan = plan, PlanHash = PlanHash.Of(plan) }, facts);
        if (reason is null)
            Assert.That(answer, Is.InstanceOf<OfferAnswer.Train>());
        else
            Assert.That(answer, Is.InstanceOf<OfferAnswer.Decline>().With.Property("Reason")
                .EqualTo(DropReason.PrivacyRefused)
                .And.Property("Detail").StartsWith("FA-6036").And.Property("Detail").Contains(reason));
    }

    /// <summary>
    /// These refusals do not depend on the policy. With plain sums or several steps, a hospital's share of the noise
    /// would not protect its patients.
    /// </summary>
    [TestCase(true, 1, 3, null)]
    [TestCase(false, 1, 3, "plain sums")]
    [TestCase(true, 2, 3, "one gradient sum a round")]
    [TestCase(true, 1, 4, "a round invites only 3 hospitals")]
    public void Shared_noise_that_hides_nothing_is_declined_whatever_policy_and_hub_allow(
        bool isSecure, int localSteps, int survivors, string? reason)
    {
        var plan = Plan with
        {
            Training = Plan.Training with { LocalSteps = localSteps },
            SecureAggregation = Plan.SecureAggregation with { Enabled = isSecure },
            Privacy = new PrivacyPlan(
                PrivacyMode.PatientDistributed, Epsilon: 1, Delta: 1e-5, MinimumSurvivors: survivors),
        };
        var offer = Offer(1) with
        {
            Plan = plan,
            PlanHash = PlanHash.Of(plan),
            Cohort = [Berlin, new("madrid"), new("paris")],
        };
        var answer = ParticipationState.Create(Berlin).AnswerTraining(offer, Facts with { Policy = Lenient });
        if (reason is null)
            Assert.That(answer, Is.InstanceOf<OfferAnswer.Train>());
        else
            Assert.That(answer, Is.InstanceOf<OfferAnswer.Decline>().With.Property("Reason")
                .EqualTo(DropReason.PrivacyRefused)
                .And.Property("Detail").StartsWith("FA-6033").And.Property("Detail").Contains(reason));
    }

    [Test]
    public void An_offer_whose_model_is_unavailable_is_declined() =>
        Assert.That(ParticipationState.Create(Berlin).Answer(Offer(1), Facts),
            Is.InstanceOf<OfferAnswer.Decline>().With.Property("Reason").EqualTo(DropReason.ModelUnavailable));

    [TestCase(1e9, true)]
    [TestCase(-1.001e9, false)]
    [TestCase(1e308, false)]
    [TestCase(double.NaN, false)]
    public void A_model_that_no_honest_training_produces_is_declined(double weight, bool isTrained)
    {
        var answer = ParticipationState.Create(Berlin).AnswerTraining(Offer(1), Facts, weight);
        Assert.That(answer, isTrained
            ? Is.InstanceOf<OfferAnswer.Train>()
            : Is.InstanceOf<OfferAnswer.Decline>().With.Property("Detail").StartsWith("FA-6041"));
    }

    // The plan gives up after one attempt, and may be submitted a few times.
    [TestCase(10, 1, true)]
    [TestCase(11, 1, false)]
    [TestCase(1000, 1000, true)]
    [TestCase(1001, 1000, false)]
    [TestCase(1001, int.MaxValue, false)]
    public void An_offer_beyond_the_limit_of_attempts_is_declined(int attempt, int planned, bool isTrained)
    {
        var plan = Plan with { Cohort = Plan.Cohort with { Attempts = planned } };
        var offer = Offer(1, attempt) with { Plan = plan, PlanHash = PlanHash.Of(plan) };
        Assert.That(ParticipationState.Create(Berlin).AnswerTraining(offer, Facts), isTrained
            ? Is.InstanceOf<OfferAnswer.Train>()
            : Is.InstanceOf<OfferAnswer.Decline>().With.Property("Detail").StartsWith("FA-6042"));
    }

    [Test]
    public void Without_a_policy_a_hospital_keeps_its_nodes_rule_for_jobs_without_noise([Values] WithoutNoise rule) =>
        Assert.That(ParticipationState.Create(Berlin).AnswerTraining(Offer(1), Facts with { WithoutNoise = rule }),
            rule == WithoutNoise.Refuse
                ? Is.InstanceOf<OfferAnswer.Decline>().With.Property("Reason").EqualTo(DropReason.PrivacyRefused)
                    .And.Property("Detail").StartsWith("FA-6011")
                : Is.InstanceOf<OfferAnswer.Train>());

    [Test]
    public void Without_a_policy_a_hospital_limits_what_a_job_asks_of_its_update() =>
        Assert.That(
            ParticipationState.Create(Berlin).AnswerTraining(
                Offer(1), Facts with { Updates = PolicyRulesTests.Updates with { MinimumRange = 8.5 } }),
            Is.InstanceOf<OfferAnswer.Decline>().With.Property("Detail").StartsWith("FA-6040"));

    [Test]
    public void A_hospital_ignores_an_offer_that_does_not_invite_it() =>
        Assert.That(ParticipationState.Create(new HospitalId("rome")).AnswerTraining(Offer(1), Facts),
            Is.InstanceOf<OfferAnswer.NotInvited>());

    [TestCase(1, 1)]
    [TestCase(2, 1)]
    public void An_offer_for_an_earlier_round_or_attempt_is_recognised_as_stale(int round, int attempt) =>
        Assert.That(InRound(2, 2).AnswerTraining(Offer(round, attempt), Facts), Is.InstanceOf<OfferAnswer.Behind>());

    [TestCase(2, 1, true)]
    [TestCase(2, 2, false)]
    [TestCase(3, 1, false)]
    public void A_restarted_hospital_recognises_stale_offers_from_its_journal(int round, int attempt, bool isBehind) =>
        Assert.That(
            ParticipationState.Create(Berlin).AnswerTraining(Offer(round, attempt), Facts with { Masked = (2, 2) }),
            isBehind ? Is.InstanceOf<OfferAnswer.Behind>() : Is.InstanceOf<OfferAnswer.Train>());

    [TestCase(2, 3)]
    [TestCase(3, 1)]
    public void An_offer_for_a_later_round_or_attempt_is_trained(int round, int attempt) =>
        Assert.That(InRound(2, 2).AnswerTraining(Offer(round, attempt), Facts), Is.InstanceOf<OfferAnswer.Train>());

    [Test]
    public void The_same_offer_again_is_not_trained_twice()
    {
        Assert.That(InRound(2, 2).AnswerTraining(Offer(2, 2), Facts),
            Is.EqualTo(new OfferAnswer.Known(ParticipationPhase.Training)));
        Assert.That(InRound(2, 2).Ready().AnswerTraining(Offer(2, 2), Facts),
            Is.EqualTo(new OfferAnswer.Known(ParticipationPhase.Ready)));
    }

    private static readonly HospitalPolicy Lenient = new(
        "ward", WithoutNoise.AnyHospitals, [PrivacyMode.PatientLocal, PrivacyMode.PatientDistributed],
        new PrivacyBudget(4, 1e-4), new PrivacyBudget(4, 1e-4), new CompositionRule(null, 0), 40, 1, 0, 0.1, 1, 100, 1,
        0, false);

    private static ParticipationState InRound(int round, int attempt) =>
        ParticipationState.Create(Berlin).Begin(new RoundId("job", round, attempt));

    private static RoundProtocol.RoundOffered Offer(int round, int attempt = 1) =>
        new(new RoundId("job", round, attempt), Plan, PlanHash.Of(Plan), default, [Berlin]);
}
