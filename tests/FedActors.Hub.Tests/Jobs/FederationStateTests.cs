using System.Collections.Immutable;
using FedActors.Hub.Adding;
using FedActors.Hub.Faults;
using FedActors.Hub.Jobs;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hub.Tests.Jobs;

public sealed class FederationStateTests
{
    private static readonly DateTimeOffset Now = new(2026, 11, 23, 12, 0, 0, TimeSpan.Zero);
    private static readonly Digest Plan = Digest.Of("plan"u8), Initial = Digest.Of("initial"u8);
    private static readonly ImmutableArray<HospitalId> Roster = [new("a"), new("b"), new("c"), new("d"), new("e")];

    [Test]
    public void The_first_round_starts_from_the_initial_model()
    {
        var state = Started();

        Assert.That(state.Model, Is.EqualTo(Initial));
        Assert.That(state.Next, Is.EqualTo(new RoundId("job", 1, 1)));
    }

    [Test]
    public void The_same_job_again_writes_nothing_and_another_is_refused()
    {
        var state = Started();

        Assert.That(Events(state.DecideJob("job", Plan, Roster, Initial, Now)), Is.Empty);
        Assert.That(state.DecideJob("job", Initial, Roster, Initial, Now),
            Is.InstanceOf<Decision<FederationEvent>.Rejected>());
        Assert.That(state.DecideJob("other", Plan, Roster, Initial, Now),
            Is.InstanceOf<Decision<FederationEvent>.Rejected>());
    }

    [Test]
    public void A_round_is_committed_once_and_only_in_its_turn()
    {
        var state = Started();
        var first = Record(1, "one");
        var committed = state.Apply(Events(state.DecideCommit(first, Now)).Single());

        Assert.That(committed.Model, Is.EqualTo(first.Model));
        Assert.That(Events(committed.DecideCommit(first, Now)), Is.Empty);
        Assert.That(committed.DecideCommit(Record(1, "another"), Now),
            Is.InstanceOf<Decision<FederationEvent>.Rejected>());
        Assert.That(committed.DecideCommit(Record(3, "three"), Now),
            Is.InstanceOf<Decision<FederationEvent>.Rejected>());
        Assert.Throws<InvalidOperationException>(() => committed.Apply(new FederationEvent.RoundCommitted(Now, first)));
    }

    [Test]
    public void A_failed_attempt_is_followed_by_the_next_and_forgotten_after_the_commit()
    {
        var state = Started();
        state = state.Apply(Events(state.DecideFailure(Failed(state.Next), Now)).Single());

        Assert.That(state.Next, Is.EqualTo(new RoundId("job", 1, 2)));
        Assert.That(state.DecideCommit(Record(1, "late", attempt: 1), Now),
            Is.InstanceOf<Decision<FederationEvent>.Rejected>());
        Assert.That(
            Events(state.DecideFailure(Failed(new RoundId("job", 1, 1)), Now)),
            Is.Empty);
        state = state.Apply(Events(state.DecideCommit(Record(1, "one", attempt: 2), Now)).Single());
        Assert.That(state.Next, Is.EqualTo(new RoundId("job", 2, 1)));
    }

    [Test]
    public void A_job_goes_on_with_the_hospitals_that_are_members_now()
    {
        var state = Started();
        state = state.Apply(Events(state.DecideCommit(Record(1, "one"), Now)).Single());
        ImmutableArray<HospitalId> members = [new("f"), new("a"), new("b"), new("c")];

        var changed = Events(state.DecideJob("job", Plan, members, Initial, Now)).Single();
        var next = state.Apply(changed);

        Assert.That(next.Roster, Is.EqualTo(members.Sort()));
        Assert.That((next.Next, next.Model), Is.EqualTo((new RoundId("job", 2, 1), state.Model)));
        Assert.That(next.Link, Is.Not.EqualTo(state.Link), "the audit chain covers the change");
        Assert.That(Events(next.DecideJob("job", Plan, members, Initial, Now)), Is.Empty);
    }

    [Test]
    public void Attempts_count_from_the_last_submission_and_only_those_that_the_hospitals_failed()
    {
        var state = Started();
        FaultNumber[] numbers =
        [
            HubFaults.TooFewHospitals, FileFaults.JournalFailed, HubFaults.JobAborted, HubFaults.MembersChanged,
            SumFaults.SecaggTooFew,
        ];
        for (var i = 0; i < numbers.Length; i++)
        {
            var failed = new SupervisionProtocol.RoundFailed(state.Next, numbers[i], "", []);
            state = state.Apply(Events(state.DecideFailure(failed, Now.AddMinutes(i))).Single());
        }

        Assert.That(state.AttemptsSince(Now), Is.EqualTo(2));
        Assert.That(state.AttemptsSince(Now.AddMinutes(1)), Is.EqualTo(1), "the job was submitted again");
        state = state.Apply(Events(state.DecideCommit(Record(1, "one", attempt: 6), Now)).Single());
        Assert.That(state.AttemptsSince(Now), Is.Zero, "the next round begins anew");
    }

    [Test]
    public void A_journal_that_starts_with_a_commit_throws() =>
        Assert.Throws<InvalidOperationException>(
            () => FederationState.Empty.Apply(new FederationEvent.RoundCommitted(Now, Record(1, "one"))));

    private static FederationState Started() =>
        FederationState.Empty.Apply(Events(FederationState.Empty.DecideJob("job", Plan, Roster, Initial, Now))
            .Single());

    private static SupervisionProtocol.RoundFailed Failed(RoundId id) =>
        new(id, HubFaults.TooFewHospitals, "few", []);

    private static RoundRecord Record(int round, string model, int attempt = 1) => new(
        new RoundId("job", round, attempt), Roster, [], Digest.Of(System.Text.Encoding.UTF8.GetBytes(model)));

    private static ImmutableArray<FederationEvent> Events(Decision<FederationEvent> decision) =>
        ((Decision<FederationEvent>.Accepted)decision).Events;
}
