using System.Collections.Immutable;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Exchanges;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.SecureSum;

namespace FedActors.Protocol.Tests.SecureSum;

/// <summary>What a hospital refuses when a key generation begins.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class KeyExchangeTests : IDisposable
{
    private readonly Consortium _consortium = new(4);
    private readonly List<KeyExchange> _exchanges;

    public KeyExchangeTests() => _exchanges = [.. Ids.Select(id => _consortium.Greet(id))];

    private ImmutableArray<HospitalId> Ids => _consortium.Ids;

    private ImmutableArray<KeyAnnouncement> Announcements => [.. _exchanges.Select(exchange => exchange.Announcement)];

    public void Dispose() => _consortium.Dispose();

    [Test]
    public void A_key_that_the_hub_has_swapped_is_refused([Values] bool isCurve)
    {
        using var own = HybridKey.Generate(SecureRandomSource.Instance);
        var key = Announcements[0].Key;
        key = isCurve ? key with { Curve = own.Public.Curve } : key with { Lattice = own.Public.Lattice };

        Assert.That(() => Answer(Announcements.SetItem(0, Announcements[0] with { Key = key })),
            Refusal.Of(SumFaults.SecaggBadSignature));
    }

    [Test]
    public void The_hub_can_change_neither_the_last_round_nor_the_review_of_a_hospital()
    {
        KeyAnnouncement[] changed = [Announcements[0] with { LastRound = 9 }, Announcements[0] with { Reviews = true }];

        foreach (var hello in changed)
            Assert.That(() => Answer(Announcements.SetItem(0, hello)), Refusal.Of(SumFaults.SecaggBadSignature));
    }

    [Test]
    public void A_hello_for_another_job_is_refused()
    {
        var foreign = (Announcements[0] with { Job = Digest.Of("other"u8) }).SignedBy(_consortium.Signers[Ids[0]].Key);

        Assert.That(() => Answer(Announcements.SetItem(0, foreign)), Refusal.Of(SumFaults.SecaggBadSignature));
    }

    [Test]
    public void A_member_outside_the_study_or_a_doubled_member_is_refused()
    {
        var members = new KeyProtocol.Members(Consortium.FirstRound, Announcements);

        Assert.That(() => _exchanges[1].Answer(members, Ids[..3], new JobKeys(), _consortium.Signers[Ids[1]]),
            Refusal.Of(SumFaults.SecaggNotInvited));
        Assert.That(() => Answer(Announcements.Add(Announcements[^1])), Refusal.Of(SumFaults.SecaggNotInvited));
    }

    [Test]
    public void An_old_hello_of_the_hospital_itself_is_refused() => Assert.That(
        () =>
            Answer(Announcements.SetItem(1, _consortium.Generations[Ids[1]].Announcements[1])), Refusal.Of(
                SumFaults.SecaggOwnKeyAltered));

    [Test]
    public void An_old_hello_of_another_hospital_gives_no_generation()
    {
        Answer(Announcements.SetItem(0, _consortium.Generations[Ids[0]].Announcements[0]));

        Assert.That(() => Complete(CollectEnvelopes()), Refusal.Of(SumFaults.SecaggBadSignature));
    }

    [Test]
    public void A_hello_serves_one_list_of_members()
    {
        var first = Answer(Announcements);

        Assert.That(Answer(Announcements), Is.SameAs(first));
        Assert.That(() => Answer(Announcements[..3]), Refusal.Of(SumFaults.SecaggEquivocation));
    }

    [Test]
    public void An_generation_needs_the_keys_of_every_member()
    {
        Answer(Announcements);

        Assert.That(() => Complete(CollectEnvelopes()[..2]), Refusal.Of(SumFaults.SecaggViewMismatch));
    }

    [Test]
    public void A_first_member_that_names_another_key_than_it_sends_is_refused([Values] bool isOldKey)
    {
        var generation = Answer(Announcements).Generation;
        var parcels = CollectEnvelopes();
        var id = isOldKey ? _consortium.Generations[Ids[0]].KeyId : Digest.Of("no key"u8);
        var lie = (parcels[0] with { KeyId = id }).SignedBy(_consortium.Signers[Ids[0]].Key, generation);

        Assert.That(() => Complete(parcels.SetItem(0, lie)), Refusal.Of(SumFaults.SecaggBadKey));
    }

    [Test]
    public void A_signed_key_that_is_no_key_is_refused([Values] bool isCurve)
    {
        var key = Announcements[0].Key;
        var ones = new ByteString([.. Enumerable.Repeat((byte)0xFF, isCurve ? key.Curve.Length : key.Lattice.Length)]);
        key = isCurve ? key with { Curve = ones } : key with { Lattice = ones };
        var hello = (Announcements[0] with { Key = key }).SignedBy(_consortium.Signers[Ids[0]].Key);

        Assert.That(() => Answer(Announcements.SetItem(0, hello)), Refusal.Of(SumFaults.SecaggBadKey));
    }

    [Test]
    public void A_replaced_P256_or_ML_KEM_secret_changes_every_derived_key()
    {
        var usual = Derive(curve: 1, sent: 2, received: 3);

        Assert.That(Derive(curve: 9, sent: 2, received: 3).Intersect(usual), Is.Empty);
        Assert.That(Derive(curve: 1, sent: 9, received: 3).Intersect(usual), Is.EqualTo(usual[2..]));
        Assert.That(Derive(curve: 1, sent: 2, received: 9).Intersect(usual), Is.EqualTo(usual[1..2]));
    }

    // The link, the key of the sent box, and the key of the received box. Each box depends on its own ML-KEM secret.
    private Digest[] Derive(int curve, int sent, int received)
    {
        using var pair = new KeyExchange.Pair(Draw(curve), Draw(sent)) { Received = Draw(received) };
        return
        [
            pair.DeriveLink(Consortium.Job, isFirst: true).ComputeKeyId(),
            pair.DeriveEnvelopeKey(Consortium.Job, pair.Sent, Ids[0], Ids[1]).ComputeKeyId(),
            pair.DeriveEnvelopeKey(Consortium.Job, pair.Received, Ids[1], Ids[0]).ComputeKeyId(),
        ];

        static SecretKey Draw(int seed) => SecretKey.Generate(new TestRandom(seed));
    }

    // The second hospital is the victim.
    private KeyProtocol.Keys Answer(ImmutableArray<KeyAnnouncement> announcements) =>
        _consortium.Answer(_exchanges[1], announcements);

    private ImmutableArray<KeyEnvelope> CollectEnvelopes() =>
    [
        .. _exchanges.Except([_exchanges[1]])
        .SelectMany(exchange => _consortium.Answer(exchange, Announcements).Envelopes)
            .Where(envelope => envelope.To == Ids[1]),
    ];

    private KeyGeneration Complete(ImmutableArray<KeyEnvelope> envelopes) =>
        _exchanges[1].Complete(envelopes, _consortium.Keys[Ids[1]], _consortium.Signers[Ids[1]]);
}
