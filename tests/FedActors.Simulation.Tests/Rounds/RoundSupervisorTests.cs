using System.Collections.Immutable;
using Akka.Actor;
using FedActors.Hub.Adding;
using FedActors.Hub.Faults;
using FedActors.Hub.Rounds;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;

namespace FedActors.Simulation.Tests.Rounds;

/// <summary>Who is in a round, how long it waits, and what it keeps.</summary>
public sealed class RoundSupervisorTests : OneRoundTest
{
    [Test]
    public void A_hospital_that_stays_silent_is_dropped_at_the_deadline_and_named()
    {
        OpenWithout(Cohort[6]);

        Advance(TimeSpan.FromSeconds(59));
        Assert.That(AskPhase(), Is.EqualTo(RoundPhase.Training));
        Advance(TimeSpan.FromSeconds(2));

        var ended = ExpectEnd();
        AssertSum(ended, Cohort[..6]);
        Assert.That(ended.Dropped.Select(drop => (drop.Hospital, drop.Reason)),
            Is.EqualTo(new[] { (Cohort[6], DropReason.Silent) }));
    }

    [Test]
    public void A_round_does_not_wait_for_a_hospital_that_declines() =>
        Assert.That(Decline("It failed.").Detail, Is.EqualTo("It failed."));

    [Test]
    public void A_hospitals_reason_becomes_one_short_line() =>
        Assert.That(Decline($"No.\nforged\e[2J\u009b{new string('a', 1_000_000)}").Detail,
            Does.StartWith("No. forged [2J a").And.Length.EqualTo(PeerText.Longest));

    [Test]
    public void A_hospital_that_is_not_attached_is_named_and_not_waited_for()
    {
        Lines.Cut = (hospital, _) => hospital == Cohort[2];

        Open();

        var dropped = ExpectEnd().Dropped.Single();
        Assert.That((dropped.Hospital, dropped.Detail), Is.EqualTo((Cohort[2], "Not asked: away.")));
    }

    [Test]
    public void A_round_does_not_wait_for_a_lost_hospital_if_the_others_are_enough()
    {
        Lines.Gone = Cohort[2];
        OpenWithout(Cohort[2]);

        Advance(TimeSpan.FromSeconds(1));

        var dropped = ExpectEnd().Dropped.Single();
        Assert.That((dropped.Hospital, dropped.Detail), Is.EqualTo((Cohort[2], "Its connection to the hub was lost.")));
    }

    [Test]
    public void Too_few_updates_at_the_deadline_end_the_attempt_without_a_sum()
    {
        OpenWithout(Cohort[2..]);

        Advance(TimeSpan.FromSeconds(61));

        var failed = ExpectFailure();
        Assert.That(failed.Number, Is.EqualTo(HubFaults.TooFewHospitals));
        Assert.That(failed.Dropped.Select(drop => drop.Hospital), Is.EqualTo(Cohort[2..]));
    }

    [Test]
    public async Task A_running_sum_that_is_lost_after_the_survivor_set_ends_the_attempt_with_its_own_number()
    {
        Open();
        ExpectEnd();
        await Supervisor.GracefulStop(TimeSpan.FromSeconds(10));
        Blobs.Clear();

        Open();

        Assert.That(ExpectFailure().Number, Is.EqualTo(FileFaults.BlobDamaged));
    }

    [Test]
    public void The_supervisor_never_acts_on_an_event_that_the_journal_could_not_write(
        [Values(typeof(RoundEvent.Opened), typeof(RoundEvent.SurvivorSetFixed))] Type @event, [Values] bool isRejected)
    {
        if (isRejected)
            Journal.RejectWrites(@event.IsInstanceOfType);
        else
            Journal.FailWrites(@event.IsInstanceOfType);

        Open();

        Watch(Supervisor);
        Assert.That(ExpectFailure().Number, Is.EqualTo(FileFaults.JournalFailed));
        ExpectTerminated(Supervisor);
        var sent = Lines.Sent.Select(one => one.Message);
        Assert.That(sent, @event == typeof(RoundEvent.Opened)
            ? Is.Empty
            : Has.None.InstanceOf<SecureAggregationProtocol.Survivors>());
    }

    [Test]
    public void Closing_a_round_deletes_the_running_sum()
    {
        Open();
        ExpectEnd();
        Watch(Supervisor);
        Assert.That(Blobs, Has.Count.EqualTo(1));

        Parent.Send(Supervisor, new SupervisionProtocol.CloseRound(Id(1), Digest.Of("next"u8)));

        ExpectTerminated(Supervisor);
        Until(() => Blobs.IsEmpty);
    }

    [TestCase(false, "FA-9001")]
    [TestCase(true, "FA-3004")]
    public void An_aggregator_that_fails_again_ends_the_attempt_with_a_fault_that_names_type_and_place(
        bool isDisk, string code)
    {
        Exception cause = isDisk ? new IOException("No space left on device") : new InvalidOperationException("row 7");
        Lines.Before = (_, message) =>
        {
            if (message is SecureAggregationProtocol.Roster1)
                throw cause;
        };

        Open();

        var failed = ExpectFailure();
        Assert.That(failed.Number.Code(), Is.EqualTo(code));
        Assert.That(failed.Reason, isDisk
            ? Does.Contain("No space left on device")
            : Does.Contain("InvalidOperationException in").And.Not.Contain("row 7"));
    }

    // Returns when the supervisor has the updates of all other hospitals.
    private void OpenWithout(params ImmutableArray<HospitalId> silent)
    {
        Lines.Swallow = (hospital, _) => silent.Contains(hospital);
        Open();
        Until(() => AskStatus().Ready.Length == Hospitals - silent.Length);
    }

    private Dropout Decline(string reason)
    {
        var declined = new RoundProtocol.Declined(Id(1), Cohort[0], DropReason.Failed, reason);
        Lines.Say = message => [message is RoundProtocol.UpdateReady ready && ready.Hospital == Cohort[0] ? declined : message];
        Open();
        return ExpectEnd().Dropped.Single();
    }

    private RoundPhase AskPhase() => AskStatus().Phase;

    private RoundStatus AskStatus() =>
        Supervisor.Ask<RoundStatus>(new RoundStatusWanted()).Result;
}
