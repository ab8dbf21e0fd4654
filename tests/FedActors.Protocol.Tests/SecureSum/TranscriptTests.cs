using System.Collections.Immutable;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using static FedActors.Protocol.SecureSum.SecureAggregationProtocol;

namespace FedActors.Protocol.Tests.SecureSum;

/// <summary>
/// The hub cannot recover a single update, even with the secrets of fewer hospitals than the threshold.
/// </summary>
[Category("MaliciousCoordinator")]
public class TranscriptTests
{
    // n = 7: t = 5. Hospital 7 is lost after it shared; its masked vector reaches the hub too late,
    // and a dishonest hub keeps it.
    [Test]
    [Category("Slow")]
    public void Fewer_colluders_than_the_threshold_recover_no_update(
        [Range(0, 4)] int count, [Values(32, 64)] int bits)
    {
        using var consortium = new Consortium(7);
        using var conversation = Run(consortium, bits);

        foreach (var colluders in Choices(consortium.Ids, count))
            Assert.That(new Adversary(conversation, colluders).FindUpdate(colluders), Is.Null,
                string.Join(", ", colluders));
    }

    [Test]
    public void Colluders_that_reach_the_threshold_recover_an_update()
    {
        using var consortium = new Consortium(7);
        using var conversation = Run(consortium, 32);

        foreach (var colluders in Choices(consortium.Ids, 5))
            Assert.That(new Adversary(conversation, colluders).FindUpdate(colluders), Is.Not.Null,
                $"{string.Join(", ", colluders)}: else this checker finds nothing at all");
    }

    [Test]
    public void The_hub_alone_recovers_no_update()
    {
        using var consortium = new Consortium(5);
        using var conversation = new Conversation(consortium).Run();
        var adversary = new Adversary(conversation, []);

        Assert.That(adversary.FindUpdate([]), Is.Null);
        foreach (var (id, stripped) in adversary.Stripped())
            Assert.That(stripped, Is.Not.EqualTo(conversation.Updates[id]), id.ToString());
    }

    [Test]
    public void Two_sessions_of_one_model_with_other_keys_reveal_no_difference()
    {
        using var consortium = new Consortium(5);
        using var first = new Conversation(consortium).Run();
        using var second = new Conversation(consortium, consortium.Spec(attempt: 2), id => first.Hospitals[id].Ledger)
            .Run();

        Assert.That(second.Hub.Sum!.Residues.ToArray(), Is.EqualTo(first.Hub.Sum!.Residues.ToArray()),
            "same model, same set: same sum");
        foreach (var id in consortium.Ids)
            Assert.That(second.Spools[id], Is.Not.EqualTo(first.Spools[id]), "fresh masks");
    }

    private static IEnumerable<ImmutableArray<HospitalId>> Choices(ImmutableArray<HospitalId> all, int count) =>
        Enumerable.Range(0, 1 << all.Length).Where(bits => int.PopCount(bits) == count)
            .Select(bits => all.Where((_, i) => (bits >> i & 1) == 1).ToImmutableArray());

    private static Conversation Run(Consortium consortium, int bits)
    {
        var conversation = new Conversation(consortium, consortium.Spec(wordBits: bits));
        var late = consortium.Ids[6];
        conversation.ToHub = message => message is Masked masked && masked.Hospital == late ? null : message;
        conversation.Run();
        Assert.That(conversation.Hub.Sum!.Survivors, Is.EqualTo(consortium.Ids[..6]));
        Assert.That(conversation.Spools, Does.ContainKey(late), "the late vector is known to the adversary");
        Assert.That(conversation.Hub.Phase, Is.EqualTo(AggregationPhase.Opened));
        return conversation;
    }
}
