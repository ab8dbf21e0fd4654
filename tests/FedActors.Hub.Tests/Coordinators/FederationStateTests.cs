using System.Collections.Immutable;
using FedActors.Hub.Coordinators;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Payloads;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hub.Tests.Coordinators;

public sealed class FederationStateTests
{
    private const int Megabyte = 1 << 20;

    private static readonly DateTimeOffset Now = DateTimeOffset.UnixEpoch;
    private static readonly ImmutableArray<HospitalId> Roster = MadeUpStudy.NameHospitals(3);
    private static readonly FederationState Started = MadeUpHub.Replay(FederationState.Empty, MadeUpHub.Begin(Roster));

    [Test]
    public void The_same_job_again_writes_nothing_and_another_is_refused()
    {
        Assert.That(Events(Started.DecideJob("job", default, Roster, Now)), Is.Empty);
        Assert.That(Started.DecideJob("job", Digest.Of([1]), Roster, Now),
            Is.InstanceOf<Decision<FederationEvent>.Rejected>());
        Assert.That(Started.DecideJob("other", default, Roster, Now),
            Is.InstanceOf<Decision<FederationEvent>.Rejected>());
    }

    [Test]
    public void A_round_is_committed_once_and_a_serial_is_offered_once()
    {
        var events = MadeUpHub.RunRound(Started, MadeUpHub.Fill(1));
        var committed = MadeUpHub.Replay(Started, events);
        var again = (FederationEvent.OfferMade)events[0];

        Assert.That(committed.Next, Is.EqualTo(new RoundId("job", 2, 1)));
        Assert.Throws<InvalidOperationException>(() => committed.Apply(events[1]));
        Assert.Throws<InvalidOperationException>(
            () => committed.Apply(again with { Offer = again.Offer with { Id = committed.Next } }));
        Assert.Throws<InvalidOperationException>(() => FederationState.Empty.Apply(events[1]));
    }

    [Test]
    public void A_failed_attempt_is_followed_by_the_next_and_counts_only_for_its_round()
    {
        var failed = Started.Apply(Fail(Started.Next));

        Assert.That(failed.Next, Is.EqualTo(new RoundId("job", 1, 2)));
        Assert.That(failed.ListFailuresSince(Now), Has.Exactly(1).Items);
        Assert.That(failed.ListFailuresSince(Now.AddMinutes(1)), Is.Empty, "the job was submitted again");
        Assert.That(Commit(failed, MadeUpHub.Fill(1)).ListFailuresSince(Now), Is.Empty);
    }

    [Test]
    public void An_open_attempt_continues_after_a_restart_but_not_after_a_new_submission()
    {
        var open = Started.Apply(MadeUpHub.RunRound(Started, MadeUpHub.Fill(1))[0]);
        var later = open.Open!.At.AddMinutes(1);

        var submittedAgain = MadeUpHub.Replay(open, open.CloseAttemptBefore(submitted: later, later));

        Assert.That(open.CloseAttemptBefore(submitted: open.Open.At, later), Is.Empty);
        Assert.That(submittedAgain.Open, Is.Null);
        Assert.That(submittedAgain.Next, Is.EqualTo(new RoundId("job", 1, 2)));
    }

    [Test]
    public void A_rejected_sum_opens_its_round_again()
    {
        var committed = Commit(Started, MadeUpHub.Fill(1));

        var rejected = committed.Apply(Fail(committed.Rounds[0].Record.Id));

        Assert.That(rejected.Next, Is.EqualTo(new RoundId("job", 1, 2)));
    }

    [Test]
    public void A_job_goes_on_with_the_hospitals_that_are_members_now()
    {
        var next = MadeUpHub.Replay(Started, Events(Started.DecideJob("job", default, Roster[1..], Now)));

        Assert.That(next.Roster, Is.EqualTo(Roster[1..]));
        Assert.That(next.Link, Is.Not.EqualTo(Started.Link), "the audit chain covers the change");
    }

    // The hub's journal holds only the name of a large sum, so the test needs no bytes.
    [TestCase(1000, 2)]
    [TestCase(0, 10)]
    public void The_hub_keeps_large_sums_only_for_hospitals_that_are_behind_and_only_up_to_its_limit(
        int lastStored, int kept)
    {
        var state = Started;
        for (var round = 1; round <= 200; round++)
        {
            var vector = MadeUpHub.Fill(0) with
            {
                Words = new Payload.Plain(100 * Megabyte, default, Digest.Of([(byte)round])),
            };
            int[] stored = [round - 1, round - 2, Math.Min(round - 1, lastStored)];
            state = MadeUpHub.Replay(state, MadeUpHub.RunRound(state, vector, stored, maxBytes: 1000 * Megabyte));
        }

        Assert.That(state.ListKeptSums(), Has.Length.EqualTo(kept));
    }

    private static FederationState Commit(FederationState state, SealedVector vector) =>
        MadeUpHub.Replay(state, MadeUpHub.RunRound(state, vector));

    private static FederationEvent.AttemptFailed Fail(RoundId id) => new(Now, id, JobFaults.TooFewHospitals, "few", []);

    private static ImmutableArray<FederationEvent> Events(Decision<FederationEvent> decision) =>
        ((Decision<FederationEvent>.Accepted)decision).Events;
}
