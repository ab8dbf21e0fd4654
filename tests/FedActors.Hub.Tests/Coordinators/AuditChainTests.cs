using System.Collections.Immutable;
using FedActors.Hub.Coordinators;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;

namespace FedActors.Hub.Tests.Coordinators;

public sealed class AuditChainTests
{
    private const int SecondCommit = 5;

    private static readonly ImmutableArray<HospitalId> Hospitals = MadeUpStudy.NameHospitals(3);
    private static readonly Dropout Lost = Dropout.WithoutReason(new HospitalId("d"));
    private static readonly ImmutableArray<FederationEvent> Journal = Write(second: 2);

    private static IEnumerable<TestCaseData> Changes()
    {
        yield return Of("time", e => e with { At = e.At.AddTicks(1) });
        yield return Of("words", e => e with { Sum = e.Sum.With(MadeUpHub.Fill(9).Words) });
        yield return Of("offer", e => e with { Sum = e.Sum with { Offer = e.Sum.Offer with { Serial = 9 } } });
        yield return Of("who is in", e => e with { Record = e.Record with { Included = Hospitals[..2] } });
        yield return Of("who is out", e => e with { Record = e.Record with { Dropped = [Lost] } });
        yield return Of("link", e => e with { Link = default });

        static TestCaseData Of(string what, Func<FederationEvent.RoundCommitted, FederationEvent> change) =>
            new TestCaseData(change).SetArgDisplayNames(what);
    }

    [TestCaseSource(nameof(Changes))]
    public void Replaying_a_journal_with_a_changed_round_throws(
        Func<FederationEvent.RoundCommitted, FederationEvent> change)
    {
        var changed = Journal.SetItem(SecondCommit, change((FederationEvent.RoundCommitted)Journal[SecondCommit]));

        Assert.That(Replay(Journal).Rounds, Has.Count.EqualTo(3));
        Assert.Throws<InvalidOperationException>(() => Replay(changed));
    }

    [Test]
    public void A_rewritten_journal_has_different_links_from_the_first_change_on()
    {
        var links = Replay(Journal).Rounds.Select(round => round.Link);
        var others = Replay(Write(second: 9)).Rounds.Select(round => round.Link);

        Assert.That(links.Zip(others, (one, other) => one == other), Is.EqualTo((bool[])[true, false, false]));
    }

    private static ImmutableArray<FederationEvent> Write(byte second)
    {
        ImmutableArray<FederationEvent> journal = [.. MadeUpHub.Begin(Hospitals)];
        foreach (var value in (byte[])[1, second, 3])
            journal = journal.AddRange(MadeUpHub.RunRound(Replay(journal), MadeUpHub.Fill(value)));
        return journal;
    }

    private static FederationState Replay(ImmutableArray<FederationEvent> journal) =>
        MadeUpHub.Replay(FederationState.Empty, journal);
}
