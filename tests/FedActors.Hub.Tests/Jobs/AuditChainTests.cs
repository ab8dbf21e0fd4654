using System.Collections.Immutable;
using FedActors.Hub.Jobs;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;

namespace FedActors.Hub.Tests.Jobs;

public sealed class AuditChainTests
{
    private static readonly DateTimeOffset Now = new(2026, 12, 17, 9, 0, 0, TimeSpan.Zero);
    private static readonly ImmutableArray<HospitalId> Hospitals = [new("a"), new("b"), new("c")];
    private static readonly Dropout Lost = new(new HospitalId("d"), RoundPhase.Training, DropReason.Silent, "");

    private static readonly FederationEvent.JobAccepted Job =
        new(Now, "job", Digest.Of("plan"u8), Hospitals, Digest.Of("first"u8));

    private static readonly ImmutableArray<FederationEvent> Journal = Write();

    private static IEnumerable<TestCaseData> Changes()
    {
        yield return Of("time", e => e with { At = e.At.AddTicks(1) });
        yield return Of("model", e => e with { Record = e.Record with { Model = Digest.Of("other"u8) } });
        yield return Of("sum", e => e with { Record = e.Record with { Sum = Digest.Of("other"u8) } });
        yield return Of("who is in", e => e with { Record = e.Record with { Included = Hospitals[..2] } });
        yield return Of("who is out", e => e with { Record = e.Record with { Dropped = [] } });
        yield return Of("why", e => e with
        {
            Record = e.Record with { Dropped = [Lost with { Reason = DropReason.Withdrew }] },
        });
        yield return Of("patients", e => e with { Record = e.Record with { TotalWeight = 11 } });

        static TestCaseData Of(string what, Func<FederationEvent.RoundCommitted, FederationEvent> change) =>
            new TestCaseData(change).SetArgDisplayNames(what);
    }

    [TestCaseSource(nameof(Changes))]
    public void Replaying_a_journal_with_a_changed_round_throws(
        Func<FederationEvent.RoundCommitted, FederationEvent> change)
    {
        var changed = Journal.SetItem(2, change((FederationEvent.RoundCommitted)Journal[2]));

        Assert.That(Fold(Journal).Rounds, Has.Count.EqualTo(3));
        Assert.Throws<InvalidOperationException>(() => Fold(changed));
    }

    [Test]
    public void A_rewritten_journal_has_different_links_from_the_first_change_on()
    {
        var (links, others) = (Links(Journal), Links(Write(second: "other")));

        Assert.That(others[..2], Is.EqualTo(links[..2]));
        Assert.That(others[2..].Intersect(links), Is.Empty);
    }

    [Test]
    public void A_committed_round_without_its_link_is_refused()
    {
        var unlinked = (FederationEvent.RoundCommitted)Journal[^1] with { Link = default };
        var before = Fold(Journal[..^1]);

        Assert.Throws<InvalidOperationException>(() => before.Apply(unlinked));
    }

    private static ImmutableArray<FederationEvent> Write(string second = "second")
    {
        var (state, journal) = (FederationState.Empty.Apply(Job), ImmutableArray.Create<FederationEvent>(Job));
        foreach (var model in (string[])["one", second, "three"])
        {
            var record = new RoundRecord(
                state.Next, Hospitals, [Lost], Digest.Of(System.Text.Encoding.UTF8.GetBytes(model)))
            {
                TotalWeight = 10,
                Sum = Digest.Of("sum"u8),
            };
            var decision = (Decision<FederationEvent>.Accepted)state.DecideCommit(record, Now);
            state = state.Apply(decision.Events.Single());
            journal = journal.AddRange(decision.Events);
        }
        return journal;
    }

    private static FederationState Fold(ImmutableArray<FederationEvent> journal) =>
        journal.Aggregate(FederationState.Empty, (state, e) => state.Apply(e));

    private static Digest[] Links(ImmutableArray<FederationEvent> journal) =>
        [.. Enumerable.Range(1, journal.Length).Select(count => Fold(journal[..count]).Link)];
}
