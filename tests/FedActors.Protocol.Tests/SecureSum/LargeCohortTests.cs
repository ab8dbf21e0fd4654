using FedActors.Protocol.SecureSum;
using static FedActors.Protocol.SecureSum.SecureAggregationProtocol;

namespace FedActors.Protocol.Tests.SecureSum;

/// <summary>Above 256 hospitals each shares masks and secrets with some neighbours only.</summary>
[Category("Slow")]
public class LargeCohortTests
{
    [Test]
    public void Case_36_a_large_cohort_sums_over_a_graph_that_every_hospital_draws_for_itself()
    {
        // Five may be corrupt, not a third of all: 36 neighbours are enough, not 136.
        const int Corrupt = 5;
        using var consortium = new Consortium(260);
        using var play = new Conversation(
            consortium, consortium.Spec(corrupt: Corrupt), policy: new MaskingPolicy(Corrupt));
        Assert.That(play.Spec.Graph.IsComplete, Is.False);
        // Each hospital checks the signatures of all others. Keeping 100 hospitals silent saves most of that work.
        var absent = consortium.Ids[160..];
        play.RunTo(AggregationPhase.Masking, (id, _) => absent.Contains(id));
        var degree = play.Spec.Graph.Degree;
        Assert.That(play.Transcript.OfType<Shares>().Select(shares => shares.Envelopes.Length), Is.All.EqualTo(degree));

        // No message lets the hub choose neighbours. A hospital refuses an inbox with a sender that is not its
        // neighbour.
        var victim = consortium.Ids[0];
        var inbox = (Inbox)play.Hub.MessagesFor(victim)[0];
        var stranger = consortium.Ids.First(id => id != victim && inbox.Envelopes.All(envelope => envelope.Peer != id));
        var forged = inbox.Envelopes.SetItem(0, inbox.Envelopes[0] with { Peer = stranger })
            .Sort((a, b) => a.Peer.CompareTo(b.Peer));
        Assert.That(((MaskingDecision.Rejected)play.Deliver(
            victim, play.Coordinator(inbox with { Envelopes = forged }))).Why.Code,
            Is.EqualTo(AbortCode.ViewMismatch));

        // Together with the victim, eight fall silent after they shared: the others take their masks off the sum.
        var silent = consortium.Ids.Where((_, i) => i % 21 == 5).ToHashSet();
        play.Run((id, phase) => phase >= AggregationPhase.Masking && silent.Contains(id));
        var survivors = consortium.Ids[..160].RemoveAll(id => id == victim || silent.Contains(id));
        Assert.That(play.Hub.Aborted, Is.Null);
        Assert.That(play.Hub.Sum!.Survivors, Is.EqualTo(survivors));
        Assert.That(play.Hub.Sum.Residues.ToArray(), Is.EqualTo(play.Oracle(survivors)));
    }

    [Test]
    public void Another_degree_than_the_one_this_cohort_needs_is_refused()
    {
        using var consortium = new Consortium(260);
        var spec = consortium.Spec();
        foreach (var graph in new[]
        {
            spec.Graph with { Degree = spec.Graph.Degree - 2 },
                spec.Graph with { Threshold = spec.Graph.Threshold - 1 },
            spec.Graph with { DropoutPercent = 5 }, spec.Graph with { DropoutPercent = 99 },
                new GraphSpec(0, spec.Thresholds.Quorum, 0),
        })
        {
            Assert.That(new MaskingPolicy().Refuses(spec with { Graph = graph })?.Code,
                Is.EqualTo(AbortCode.WeakParameters), graph.ToString());
        }
        Assert.That(new MaskingPolicy().Refuses(spec), Is.Null);
        Assert.That(new MaskingPolicy(DropoutPercent: 20).Refuses(spec)?.Code, Is.EqualTo(AbortCode.WeakParameters));
        Assert.That(new MaskingPolicy()
            .Refuses(spec with { Thresholds = spec.Thresholds with { Corrupt = 250 } })?.Code,
            Is.EqualTo(AbortCode.WeakParameters), "no graph tolerates 250 corrupt hospitals");
    }
}
