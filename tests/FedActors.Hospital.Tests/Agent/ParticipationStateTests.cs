using System.Collections.Immutable;
using FedActors.Analyses;
using FedActors.Analyses.Faults;
using FedActors.Analyses.Trainers;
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

namespace FedActors.Hospital.Tests.Agent;

public sealed class ParticipationStateTests
{
    private static readonly HospitalId Berlin = new("berlin");
    private static readonly ImmutableArray<HospitalId> Three = [Berlin, new("madrid"), new("paris")];
    private static readonly HospitalFacts Facts = new(Round: null);
    private static readonly HospitalPolicy Lenient = MadeUpHub.Lenient;

    private static readonly SmallJob Plan = Plans.Small(features: 1, patients: 100, weightCap: 40, name: "job")
        .WithTraining(training => training with { LocalSteps = 1 });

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
        var job = new JobContext(Plan.Terms, Plan.Settings with { Analysis = "older-than-mean" }).Compile();
        var run = AnalysisRun.Open(job, new OlderThanMean().Create);

        Assert.That(AnswerFirstRound(run, Lenient with { NominalPatients = 1 << 20 }), Is.InstanceOf<OfferAnswer.Train>());
    }

    [TestCase(3, true)]
    [TestCase(2, false)]
    public void An_exact_fit_has_no_weight_cap_but_keeps_the_policys_limit_of_rounds(int limit, bool isAnswered)
    {
        var run = Plan.WithTraining(training => training with { Algorithm = Algorithm.Newton })
            .Open(AnalysisCatalog.BuiltIn.Create);

        var answer = AnswerFirstRound(run, Lenient with { NominalPatients = 1 << 20, MaximumRounds = limit });

        Assert.That(answer is OfferAnswer.Train, Is.EqualTo(isAnswered));
    }

    // A sum of two hospitals cannot hide one's update from the other. A plan may also require more than three.
    [TestCase(2, 1, false)]
    [TestCase(3, 4, false)]
    [TestCase(3, 1, true)]
    [TestCase(4, 4, true)]
    public void A_secure_sum_with_too_few_hospitals_is_declined_with_its_fault_number(
        int invited, int minimum, bool isTrained)
    {
        var plan = Plan.WithCohort(cohort => cohort with { Minimum = minimum });
        HospitalId[] all = [Berlin, new("milan"), new("paris"), new("rome")];
        var offer = Offer(1) with { Job = plan.Compile(), Cohort = [.. all[..invited]] };

        var answer = ParticipationState.Create(Berlin).AnswerTraining(offer, Facts);

        Assert.That(answer, isTrained
            ? Is.InstanceOf<OfferAnswer.Train>()
            : Is.InstanceOf<OfferAnswer.Decline>().With.Property("Detail").StartsWith("FA-5007"));
    }

    [Test]
    public void Settings_that_the_terms_do_not_name_are_declined()
    {
        var swapped = Plan.Compile() with { Settings = Plan.WithPatients(99).Compile().Settings };

        Assert.That(ParticipationState.Create(Berlin).AnswerTraining(Offer(1) with { Job = swapped }, Facts),
            Is.InstanceOf<OfferAnswer.Decline>().With.Property("Reason").EqualTo(DropReason.Refused)
                .And.Property("Detail").Contains("do not match their hash"));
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
        var plan = Plan.With(new PrivacyPlan(PrivacyMode.PatientLocal, Epsilon: 1, Delta: 1e-5, PatientId: asked));
        var facts = Facts with { Policy = Lenient, PatientId = own };
        var answer = ParticipationState.Create(Berlin)
            .AnswerTraining(Offer(1) with { Job = plan.Compile() }, facts);
        if (reason is null)
            Assert.That(answer, Is.InstanceOf<OfferAnswer.Train>());
        else
            Assert.That(answer, Is.InstanceOf<OfferAnswer.Decline>().With.Property("Reason")
                .EqualTo(DropReason.PrivacyRefused)
                .And.Property("Detail").StartsWith("FA-6036").And.Property("Detail").Contains(reason));
    }

    /// <summary>
    /// These refusals do not depend on the policy. With several steps, a hospital's share of the noise would not
    /// protect its patients.
    /// </summary>
    [TestCase(1, 3, null)]
    [TestCase(2, 3, "one gradient sum a round")]
    [TestCase(1, 4, "a round invites only 3 hospitals")]
    public void Shared_noise_that_hides_nothing_is_declined_whatever_policy_and_hub_allow(
        int localSteps, int survivors, string? reason)
    {
        var plan = Plan.WithTraining(training => training with { LocalSteps = localSteps }).With(
            new PrivacyPlan(PrivacyMode.PatientDistributed, Epsilon: 1, Delta: 1e-5, MinimumSurvivors: survivors));

        var answer = ParticipationState.Create(Berlin)
            .AnswerTraining(Offer(1) with { Job = plan.Compile() }, Facts with { Policy = Lenient });

        if (reason is null)
            Assert.That(answer, Is.InstanceOf<OfferAnswer.Train>());
        else
            Assert.That(answer, Is.InstanceOf<OfferAnswer.Decline>().With.Property("Detail").Contains(reason));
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
        var plan = Plan.WithCohort(cohort => cohort with { Attempts = planned });
        var offer = Offer(1, attempt) with { Job = plan.Compile() };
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
    public void Without_a_policy_a_hospital_limits_what_a_job_asks_of_its_update([Values(8, 8.5)] double range)
    {
        var limits = PolicyRulesTests.Updates.Training with { MinimumRange = range, MinimumWeightCap = 1 };
        var facts = Facts with { Updates = PolicyRulesTests.Updates with { Training = limits } };

        Assert.That(ParticipationState.Create(Berlin).AnswerTraining(Offer(1), facts), range > 8
            ? Is.InstanceOf<OfferAnswer.Decline>().With.Property("Detail").StartsWith("FA-6040")
            : Is.InstanceOf<OfferAnswer.Train>());
    }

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

    private static OfferAnswer AnswerFirstRound(AnalysisRun run, HospitalPolicy policy)
    {
        var facts = new HospitalFacts(run.PlanRound(run.Start(GlobalModel.None), Three), policy);
        return ParticipationState.Create(Berlin).Answer(Offer(1) with { Job = run.Compiled }, facts);
    }

    private static ParticipationState InRound(int round, int attempt) =>
        ParticipationState.Create(Berlin).Begin(new RoundId("job", round, attempt));

    private static RoundProtocol.RoundOffered Offer(int round, int attempt = 1) =>
        new(new RoundId("job", round, attempt), Plan.Compile(), default, Three);
}
