using System.Collections.Immutable;
using FedActors.Core.Faults;
using FedActors.Hub.Faults;
using FedActors.Hub.Rounds;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.Tests.Rounds;

public sealed class RoundStateTests
{
    private static readonly DateTimeOffset Now = new(2026, 11, 23, 12, 0, 0, TimeSpan.Zero);
    private static readonly RoundId Id = new("job", 3, 1);
    private static readonly ImmutableArray<HospitalId> Cohort = [new("a"), new("b"), new("c"), new("d")];
    private static readonly Digest Plan = Digest.Of("plan"u8), Model = Digest.Of("model"u8), Sum = Digest.Of("sum"u8);
    private static readonly SumShape Shape = OneCount.PlanRound(new CohortRules(), Cohort).Shape;

    [Test]
    public void Opening_fixes_model_cohort_and_deadline()
    {
        var state = Opened();

        Assert.That(state.Phase, Is.EqualTo(RoundPhase.Training));
        Assert.That(state.Deadline, Is.EqualTo(Now + TimeSpan.FromMinutes(1)));
        Assert.That(state.Cohort, Is.EqualTo(Cohort));
    }

    [Test]
    public void Opening_again_with_the_same_model_writes_nothing_and_with_another_is_refused()
    {
        var state = Opened();

        Assert.That(Events(state.DecideOpen(Plan, Model, Cohort, Shape, Now)), Is.Empty);
        Assert.That(state.DecideOpen(Plan, Sum, Cohort, Shape, Now), Is.InstanceOf<Decision<RoundEvent>.Rejected>());
    }

    [Test]
    public void An_open_round_keeps_its_hospitals_when_the_hub_comes_back_with_other_members() =>
        Assert.That(Events(Opened().DecideOpen(Plan, Model, Cohort[1..], Shape, Now)), Is.Empty);

    [Test]
    public void Hospitals_that_are_gone_are_not_awaited_if_the_others_are_enough()
    {
        bool IsGone(HospitalId hospital) => hospital == Cohort[1];

        Assert.That(Opened().NotAwaited(IsGone, Cohort.Length - 1), Is.EqualTo(new[] { Cohort[1] }));
        Assert.That(Opened().NotAwaited(IsGone, Cohort.Length), Is.Empty, "the sum needs all hospitals");
        Assert.That(Opened(require: [Cohort[1]]).NotAwaited(IsGone, 2), Is.Empty, "the hospital is required");
        Assert.That(Opened().Drop(Cohort[0], DropReason.Failed, "").NotAwaited(IsGone, Cohort.Length - 1), Is.Empty,
            "another hospital dropped out");
    }

    [TestCase(DropReason.Failed, ExpectedResult = 1)]
    [TestCase(DropReason.Silent, ExpectedResult = 0)]
    public int A_hospital_that_is_gone_is_not_awaited_if_its_return_cannot_save_the_round(DropReason ofOther) =>
        Opened().Drop(Cohort[0], ofOther, "").NotAwaited(hospital => hospital == Cohort[1], Cohort.Length).Length;

    [Test]
    public void A_cohort_below_the_minimum_never_opens() =>
        Assert.That(
            Events(New(minimum: 5).DecideOpen(Plan, Model, Cohort, Shape, Now)).Single(),
            Is.InstanceOf<RoundEvent.Aborted>().With.Property("Number").EqualTo(HubFaults.TooFewHospitals));

    [Test]
    public void The_survivor_set_names_who_is_in_and_why_each_other_is_not()
    {
        var state = Opened().Drop(Cohort[1], DropReason.Failed, "It failed.");

        var @event = (RoundEvent.SurvivorSetFixed)Events(
            Masking(state).DecideSurvivors([Cohort[3], Cohort[0]], Sum, 99, Now))
            .Single();

        Assert.That(@event.Survivors, Is.EqualTo(new[] { Cohort[0], Cohort[3] }));
        Assert.That(@event.Dropped.Select(drop => (drop.Hospital, drop.Reason)),
            Is.EqualTo(new[] { (Cohort[1], DropReason.Failed), (Cohort[2], DropReason.Silent) }));
        Assert.That(Masking(state).Apply(@event).Phase, Is.EqualTo(RoundPhase.Consistency));
    }

    [Test]
    public void A_fixed_survivor_set_cannot_change()
    {
        var state = Fixed();

        Assert.That(state.DecideSurvivors(Cohort[..2], Sum, 1, Now), Is.InstanceOf<Decision<RoundEvent>.Rejected>());
        Assert.That(state.Drop(Cohort[0], DropReason.Silent, "late").Dropped, Is.Empty);
        Assert.Throws<InvalidOperationException>(() =>
            state.Apply(new RoundEvent.SurvivorSetFixed(Now, Cohort, [], Sum, 1)));
    }

    [Test]
    public void A_survivor_that_is_silent_during_unmasking_is_reported_only_if_the_round_aborts()
    {
        var state = Fixed().Drop(Cohort[0], DropReason.Silent, "No answer during Unmasking.");

        var aborted = (RoundEvent.Aborted)Events(state.DecideAbort(SumFaults.SecaggTooFew, "Too few.", Now)).Single();

        Assert.That(state.Dropped, Is.Empty);
        Assert.That(aborted.Reason, Is.EqualTo("Too few. Missing: a (Silent: No answer during Unmasking.)"));
        Assert.That(aborted.Dropped.Single().Hospital, Is.EqualTo(Cohort[0]));
    }

    [Test]
    public void Too_few_survivors_give_no_sum() =>
        Assert.That(
            Events(Masking(Opened()).DecideSurvivors([Cohort[0]], Sum, 1, Now)).Single(),
            Is.InstanceOf<RoundEvent.Aborted>().With.Property("Number").EqualTo(HubFaults.TooFewHospitals));

    [Test]
    public void Hospitals_that_are_out_for_the_same_reason_are_named_together()
    {
        var state = Opened().Drop(Cohort[2], DropReason.Failed, "It failed.");

        var aborted = (RoundEvent.Aborted)Events(Masking(state).DecideSurvivors([Cohort[0]], Sum, 1, Now)).Single();

        Assert.That(aborted.Reason, Is.EqualTo(
            "Too few hospitals took part: 1, where the job asks for 2. "
                + "Missing: b, d (Silent: Nothing came before the deadline.); c (Failed: It failed.)"));
    }

    [Test]
    public void An_abort_message_lists_five_reasons_and_the_event_holds_all_of_them()
    {
        ImmutableArray<HospitalId> many = [.. Enumerable.Range(10, 49).Select(number => new HospitalId($"h{number}"))];
        var state = New();
        state = state.Apply(Events(state.DecideOpen(Plan, Model, many, Shape, Now)).Single());
        foreach (var hospital in many)
            state = state.Drop(hospital, DropReason.PrivacyRefused, $"The policy of {hospital} forbids it.");

        var aborted = (RoundEvent.Aborted)Events(Masking(state).DecideSurvivors([], Sum, 1, Now)).Single();

        Assert.That(aborted.Reason, Does.Contain("The policy of h14 forbids it.").And.Not.Contain("h15"));
        Assert.That(aborted.Reason, Does.EndWith("; and 44 more for other reasons"));
        Assert.That(aborted.Dropped, Has.Length.EqualTo(49));
    }

    [Test]
    public void A_required_hospital_that_is_missing_gives_no_sum_and_is_named()
    {
        var state = Opened(require: [new HospitalId("c")]);

        var aborted = (RoundEvent.Aborted)Events(Masking(state).DecideSurvivors([Cohort[0], Cohort[1]], Sum, 1, Now))
            .Single();

        Assert.That(aborted.Number, Is.EqualTo(HubFaults.HospitalRequired));
        Assert.That(aborted.Reason, Does.Contain("needs c"));
    }

    [TestCase("a", "a")]
    [TestCase("a", "b", "x")]
    public void A_set_with_a_hospital_twice_or_one_not_invited_is_refused(params string[] names) =>
        Assert.That(
            Masking(Opened()).DecideSurvivors([.. names.Select(name => new HospitalId(name))], Sum, 1, Now),
            Is.InstanceOf<Decision<RoundEvent>.Rejected>());

    [Test]
    public void An_impossible_succession_in_a_journal_throws()
    {
        RoundEvent[] events =
        [
            new RoundEvent.Opened(Now, Id, Plan, Model, Cohort, Shape, Now),
            new RoundEvent.SurvivorSetFixed(Now, Cohort, [], Sum, 1),
        ];
        Assert.Throws<InvalidOperationException>(() => New().Apply(events[1]));
        Assert.Throws<InvalidOperationException>(() => Opened().Apply(events[0]));
        Assert.Throws<InvalidOperationException>(() =>
            New().Apply(new RoundEvent.Opened(Now, Id with { Attempt = 2 }, Plan, Model, Cohort, Shape, Now)));
        var aborted = Opened().Apply(new RoundEvent.Aborted(Now, JobFaults.JobFailed, "x", []));
        Assert.Throws<InvalidOperationException>(() => aborted.Apply(events[1]));
        Assert.Throws<InvalidOperationException>(() =>
            aborted.Apply(new RoundEvent.Aborted(Now, JobFaults.JobFailed, "x", [])));
    }

    [Test]
    public void A_phase_can_be_reached_only_from_the_phase_before_it()
    {
        Assert.That(Opened().Reach(RoundPhase.AdvertiseKeys).Phase, Is.EqualTo(RoundPhase.AdvertiseKeys));
        Assert.That(Opened().Reach(RoundPhase.Unmask).Phase, Is.EqualTo(RoundPhase.Training));
        Assert.That(Fixed().Reach(RoundPhase.AdvertiseKeys).Phase, Is.EqualTo(RoundPhase.Consistency));
        Assert.That(Fixed().Reach(RoundPhase.Unmask).Reach(RoundPhase.Commit).Phase, Is.EqualTo(RoundPhase.Commit));
    }

    private static RoundState New(int minimum = 2, ImmutableArray<HospitalId>? require = null) =>
        RoundState.Before(Id, new CohortRules { Minimum = minimum, Require = require ?? [] });

    private static RoundState Opened(ImmutableArray<HospitalId>? require = null)
    {
        var state = New(require: require);
        return state.Apply(Events(state.DecideOpen(Plan, Model, Cohort, Shape, Now)).Single());
    }

    // The hospitals have exchanged keys and shares.
    private static RoundState Masking(RoundState opened) => opened
        .Apply(new RoundEvent.KeysFixed(Now, new AggregationEvent.KeysFixed(default, [])))
        .Apply(new RoundEvent.SharesFixed(Now, new AggregationEvent.SharesFixed(default, [])));

    private static RoundState Fixed()
    {
        var state = Masking(Opened());
        return state.Apply(Events(state.DecideSurvivors(Cohort, Sum, 1, Now)).Single());
    }

    private static ImmutableArray<RoundEvent> Events(Decision<RoundEvent> decision) =>
        ((Decision<RoundEvent>.Accepted)decision).Events;
}
