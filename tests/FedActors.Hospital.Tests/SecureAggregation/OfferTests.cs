using FedActors.Core.Settings;
using FedActors.Learning.Models;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Tables.Patients;
using static FedActors.Protocol.Messages.RoundProtocol;

namespace FedActors.Hospital.Tests.SecureAggregation;

/// <summary>Which offers a hospital answers. The hub may offer anything.</summary>
public sealed class OfferTests
{
    private static readonly SmallJob Noisy = TestPlans.Small(attempts: 3)
        .WithTraining(training => training with { LocalSteps = 1 })
        .With(new PrivacyPlan(PrivacyMode.PatientLocal, Epsilon: 2, Delta: 1e-5));

    [Test]
    public void A_repeated_offer_gets_the_same_bytes_and_no_second_entry()
    {
        using var hub = new PlayedHub(TestPlans.Small(), needsAll: true);
        var offered = hub.MakeOffer(isGuarded: false);

        var first = hub.Ask<Upload>(hub.Ids[0], offered);

        Assert.That(hub.Ask<Upload>(hub.Ids[0], offered), Is.SameAs(first));
        Assert.That(hub[0].Releases.Entries, Has.Count.EqualTo(1));
    }

    [Test]
    public void Another_offer_with_a_used_serial_gets_no_vector()
    {
        using var hub = new PlayedHub(Noisy);
        var offered = hub.MakeOffer(isGuarded: false);
        hub.Ask<Upload>(hub.Ids[0], offered);

        var answer = hub.Ask<Declined>(
            hub.Ids[0], offered with { Offer = offered.Offer with { Invited = hub.Ids[..4] } });

        Assert.That(answer.Number, Is.EqualTo(SumFaults.SecaggStaleRound));
        Assert.That(hub[0].Releases.Entries, Has.Count.EqualTo(1));
    }

    [Test]
    public void A_restarted_hospital_answers_no_offer_of_its_old_generation()
    {
        using var hub = new PlayedHub(TestPlans.Small(), needsAll: true);
        var offered = hub.MakeOffer(isGuarded: false);
        hub.Ask<Upload>(hub.Ids[0], offered);

        hub[0].Restart();

        Assert.That(hub.Ask<Declined>(hub.Ids[0], offered).Reason, Is.EqualTo(DropReason.NeedsKeys));
    }

    [Test]
    public void Without_noise_a_program_computes_once_for_all_attempts_at_a_round()
    {
        using var hub = new PlayedHub(TestPlans.Small(), needsAll: true);
        var calls = 0;
        var trainer = new WatchedTrainer(new MadeUpData(hub.Ids[0]), task => task with { Seed = (ulong)++calls });
        hub[0].Site = hub[0].Site with { Data = new TrainerData(trainer) };

        hub.Collect(hub.MakeOffer(isGuarded: false));
        hub.Collect(hub.MakeOffer(isGuarded: false));

        Assert.That((calls, hub[0].Releases.Entries.Count), Is.EqualTo((1, 2)));
    }

    [Test]
    public void With_noise_each_attempt_has_its_own_charge()
    {
        using var hub = new PlayedHub(Noisy);

        hub.Collect(hub.MakeOffer(isGuarded: false));
        hub.Collect(hub.MakeOffer(isGuarded: true));

        Assert.That(hub[0].Site.Privacy!.Ledger!.Ledger.Grants.Single().Charged, Is.EqualTo(2));
    }

    [Test]
    public void The_end_of_a_stage_costs_nothing()
    {
        using var hub = new PlayedHub(Noisy);
        hub.RunRounds(1);

        hub.Collect(EndStage(hub.MakeOffer(isGuarded: true)));

        Assert.That(hub[0].Site.Privacy!.Ledger!.Ledger.Grants.Single().Charged, Is.EqualTo(1));
    }

    [Test]
    public void No_training_ends_early_before_its_first_step_or_without_noise([Values] bool hasNoise)
    {
        using var hub = new PlayedHub(hasNoise ? Noisy : TestPlans.Small());
        hub.RunRounds(hasNoise ? 0 : 1);

        var answer = hub.Ask<Declined>(hub.Ids[0], EndStage(hub.MakeOffer(isGuarded: true)));

        Assert.That(answer.Number, Is.EqualTo(SumFaults.SecaggPlanMismatch));
    }

    [Test]
    public void A_hub_cannot_relabel_a_step_as_an_early_end_or_the_other_way_round([Values] bool isEnd)
    {
        using var hub = new PlayedHub(Noisy);
        hub.RunRounds(1);
        var offered = hub.MakeOffer(isGuarded: true);
        var sum = hub.Collect(isEnd ? EndStage(offered) : offered);

        hub.Sums.Add(sum with { Offer = sum.Offer with { EndsStage = !isEnd } });

        Assert.That(hub.Ask<Declined>(hub.Ids[0], hub.MakeOffer(isGuarded: true)).Reason,
            Is.EqualTo(DropReason.Rejected));
    }

    [Test]
    public void A_new_grant_costs_nothing_until_the_hub_confirms_the_offer()
    {
        using var hub = new PlayedHub(Noisy);
        var offered = hub.MakeOffer(isGuarded: false);

        hub.Ask<Ready>(hub.Ids[0], offered with { Stage = OfferStage.Usual });

        Assert.That(hub[0].Site.Privacy!.Ledger!.Ledger.Grants, Is.Empty);
        hub.Ask<Upload>(hub.Ids[0], offered);
    }

    // The hub has two true sums of round 1. It shows the second one to a hospital that has forgotten the first.
    [Test]
    public void A_restarted_hospital_answers_no_second_state_for_one_round()
    {
        using var hub = new PlayedHub(TestPlans.Small());
        var other = hub.Collect(hub.MakeOffer(isGuarded: true, hub.Ids[..4]));
        hub.RunRounds(1);
        hub.Ask<Deal>(hub.Ids[0], hub.MakeOffer(isGuarded: true));

        hub[0].Restart();
        hub.Sums[0] = other;
        hub.BeginGeneration(hub.Ids);

        Assert.That(hub.Ask<Declined>(hub.Ids[0], hub.MakeOffer(isGuarded: true)).Number,
            Is.EqualTo(SumFaults.SecaggPlanMismatch));
    }

    [Test]
    public void A_hospital_goes_back_to_no_earlier_round([Values] bool restarts)
    {
        using var hub = new PlayedHub(TestPlans.Small());
        hub.RunRounds(2);
        if (restarts)
            hub[0].Restart();

        hub.Sums.Clear();
        hub.BeginGeneration(hub.Ids);

        Assert.That(hub.Ask<Declined>(hub.Ids[0], hub.MakeOffer(isGuarded: true)).Reason, Is.EqualTo(DropReason.Ahead));
    }

    [Test]
    public void A_job_that_needs_all_hospitals_has_only_direct_attempts_with_all_of_them()
    {
        using var hub = new PlayedHub(TestPlans.Small(), needsAll: true);

        Assert.That(hub.Ask<Declined>(hub.Ids[0], hub.MakeOffer(isGuarded: false, hub.Ids[..4])).Number,
            Is.EqualTo(JobFaults.SameHospitalsOnly));
        Assert.That(hub.Ask<Declined>(hub.Ids[0], hub.MakeOffer(isGuarded: true)).Number,
            Is.EqualTo(SumFaults.SecaggWeakParameters));
    }

    // With these three sets of participants, the audit's hub and the hospital d have read the exact counts of a, b and
    // c.
    [Test]
    public void The_hub_and_one_hospital_get_no_sum_of_a_smaller_round_unless_the_job_is_signed_for_that(
        [Values] bool needsAll, [Values(0, 1, 2)] int missing)
    {
        using var hub = new PlayedHub(TestPlans.Small(), hospitals: 4, needsAll);
        var participants = hub.Ids.RemoveAt(missing);
        var offered = hub.MakeOffer(isGuarded: false, participants);
        offered = offered with { Offer = offered.Offer with { Participants = participants } };

        var answers = participants.Select(hospital => hub.Ask(hospital, offered)).ToList();

        Assert.That(answers, needsAll ? Is.All.InstanceOf<Declined>() : Is.All.InstanceOf<Upload>());
    }

    [Test]
    public void The_hub_can_neither_add_a_stranger_nor_invite_too_few_hospitals()
    {
        using var hub = new PlayedHub(Noisy);
        var offered = hub.MakeOffer(isGuarded: false);
        var larger = offered.Offer with { Participants = hub.Ids.Add(new HospitalId("zurich")) };

        Assert.That(hub.Ask<Declined>(hub.Ids[0], offered with { Offer = larger }).Number,
            Is.EqualTo(JobFaults.OfferNotSigned));
        Assert.That(hub.Ask<Declined>(hub.Ids[0], hub.MakeOffer(isGuarded: false, hub.Ids[..3])).Number,
            Is.EqualTo(SumFaults.SecaggWeakParameters));
    }

    [Test]
    public void A_second_inbox_ends_the_attempt()
    {
        using var hub = new PlayedHub(TestPlans.Small());
        var offered = hub.MakeOffer(isGuarded: true);
        var deals = hub.Ids.Select(id => hub.Ask<Deal>(id, offered)).ToList();
        var victim = hub.Ids[0];
        hub.Ask<Upload>(victim, PlayedHub.PackInbox(offered.Offer, deals, victim));

        var second = hub.Ask<Declined>(victim, PlayedHub.PackInbox(offered.Offer, deals[..4], victim));

        Assert.That(second.Number, Is.EqualTo(SumFaults.SecaggEquivocation));
        hub.Ask<Declined>(victim, new Survivors(offered.Id, hub.Ids));
    }

    [Test]
    public void A_hospital_wipes_its_links_when_it_learns_that_a_member_is_revoked()
    {
        using var hub = new PlayedHub(TestPlans.Small());
        var roster = hub.Study.Roster;
        hub[0].Site = hub[0].Site with { Security = hub[0].Site.Security with { Newest = () => roster } };
        hub.RunRounds(1);

        roster = new Roster(roster.Coordinator, hub.Ids[..4].Select(id => KeyValuePair.Create(id, roster.KeyOf(id)!)));

        Assert.That(hub.Ask<Declined>(hub.Ids[0], hub.MakeOffer(isGuarded: true, hub.Ids[..4])).Reason,
            Is.EqualTo(DropReason.NeedsKeys));
    }

    [Test]
    public void A_hub_cannot_run_another_job_under_the_name_of_an_approved_one()
    {
        using var hub = new PlayedHub(TestPlans.Small());

        var answer = hub.Ask<Declined>(hub.Ids[0], hub.WantAnnouncement() with { Job = Digest.Of("another plan"u8) });

        Assert.That(answer.Number, Is.EqualTo(JobFaults.OfferNotSigned));
    }

    [Test]
    public void With_a_full_disk_the_hub_gets_the_reason_and_no_update()
    {
        using var hub = new PlayedHub(TestPlans.Small());
        hub[0].Releases.IsFull = true;

        var declined = hub.Ask<Declined>(hub.Ids[0], hub.MakeOffer(isGuarded: true));

        Assert.That(declined.Detail, Does.StartWith("FA-8200").And.Not.Contain("/secret/path"));
        Assert.That(hub[0].Said, Has.None.InstanceOf<Deal>());
    }

    [Test]
    public void The_log_has_one_line_for_a_job_and_one_for_each_trained_round()
    {
        using var hub = new PlayedHub(TestPlans.Small());

        hub.RunRounds(2);

        Assert.That(hub[0].Log.Select(line => line.Template), Is.EqualTo((string[])
        [
            "Job {Job} was offered to {Hospital}: {Work}, noise: {Noise}", "{Hospital} is taking part in job {Job}",
            "{Hospital} computed its update for {RoundId}", "{Hospital} computed its update for {RoundId}",
        ]));
    }

    // An ordinary hospital must answer in the same way as one with a single patient whose values are enormous.
    [Test]
    public void No_answer_and_no_line_of_the_log_depends_on_the_patients()
    {
        var small = TestPlans.Small().WithEvaluation(
            test => test with { Every = 1, Metric = "log-loss", ByHospitals = true });
        var wild = new PatientTable(["x0", "x1", "x2", "x3"], [1e300, -1e300, 1e-300, 1e300], [1]);
        int[] caps = [1, 2, 56, 57, 4096];
        double[] rates = [1e-9, 1, 1e6];
        SmallJob[] jobs =
        [
            .. caps.Select(cap => small.WithSums(sums => sums with { WeightCap = cap })),
            .. rates.Select(rate =>
                small.WithTraining(settings => settings with { LearningRate = rate, LocalSteps = 30 })),
            small.WithModel(model => model with { Kind = ModelKind.Mlp, Hidden = [3] }),
            Noisy,
        ];

        foreach (var job in jobs)
            Assert.That(Describe(job, wild), Is.EqualTo(Describe(job, TestPlans.Patients(57, 4, seed: 5))), $"{job}");
    }

    private static string Describe(SmallJob job, PatientTable patients)
    {
        using var hub = new PlayedHub(job, hospitals: 3);
        hub[0].Site = hub[0].Site with { Data = new TrainerData(new TabularTrainer(patients)) };
        var answer = hub.Ask(hub.Ids[0], hub.MakeOffer(isGuarded: false));
        var lines = hub[0].Log.Where(line => line.Severity == Severity.Info).Select(line => line.Template);
        return string.Join('\n', lines.Append(answer is Upload upload ? $"{upload.Vector.Words.Length}" : $"{answer}"));
    }

    private static Offered EndStage(Offered offered) =>
        offered with { Offer = offered.Offer with { EndsStage = true } };
}
