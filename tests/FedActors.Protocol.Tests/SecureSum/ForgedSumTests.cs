using System.Collections.Immutable;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Payloads;
using FedActors.Protocol.SecureSum;

namespace FedActors.Protocol.Tests.SecureSum;

/// <summary>The hub alone can neither read a sum, nor make a hospital accept another one.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class ForgedSumTests : IDisposable
{
    private readonly Consortium _consortium = new(5);

    private ImmutableArray<HospitalId> Ids => _consortium.Ids;

    public void Dispose() => _consortium.Dispose();

    [Test]
    public void The_words_of_a_sum_look_uniform_and_differ_in_each_attempt()
    {
        _consortium.Shape = _consortium.Shape with { Words = 4096 };

        var first = _consortium.AddDirectly(_consortium.MakeOffer(), _ => new long[4096]).Vector.Words;
        var second = _consortium.AddDirectly(_consortium.MakeOffer(), _ => new long[4096]).Vector.Words;

        var ones = first.TakeBytes().Sum(one => byte.PopCount(one));
        Assert.That(ones, Is.EqualTo(4096 * 16).Within(6 * Math.Sqrt(4096 * 8)));
        Assert.That(second.Bytes, Is.Not.EqualTo(first.Bytes));
    }

    [Test]
    public void Each_changed_bit_is_refused_whatever_the_sum_is([Values(32, 64)] int bits, [Values(0, 1, -1)] int sign)
    {
        _consortium.Shape = _consortium.Shape with { WordBits = bits };
        var value = sign * ((bits == 32 ? int.MaxValue : long.MaxValue) / Ids.Length);
        var sum = _consortium.AddDirectly(_consortium.MakeOffer(), _ => [value, value, sign, 0]);
        Assert.That(_consortium.Open(sum), Is.Not.Null);

        var vector = sum.Vector;
        var words = FlipEachBit(vector.Words.Bytes).Select(changed => vector with { Words = Payload.Of(changed) });
        var tags = FlipEachBit(vector.Tag).Select(changed => vector with { Tag = changed });

        Assert.That(words.Concat(tags).Select(changed => _consortium.Open(sum with { Vector = changed })), Is.All.Null);
    }

    [Test]
    public void A_sum_of_another_attempt_round_job_or_state_is_refused()
    {
        var offer = _consortium.MakeOffer();
        var sum = _consortium.AddDirectly(offer);
        RoundOffer[] others =
        [
            offer with { Serial = offer.Serial + 1 },
            offer with { Id = offer.Id with { Attempt = 2 } },
            offer with { Id = offer.Id with { Round = 2 } },
            offer with { Id = offer.Id with { Job = "other" } },
            offer with { IsGuarded = true },
        ];

        Assert.That(others.Select(other => _consortium.Open(sum with { Offer = other })), Is.All.Null);
        _consortium.Shape = _consortium.Shape with { Plan = Digest.Of("another state"u8) };
        Assert.That(_consortium.Open(sum), Is.Null);
    }

    [Test]
    public void A_sum_with_an_omitted_or_doubled_upload_is_refused()
    {
        var offer = _consortium.MakeOffer();
        var uploads = Ids.Select(id => _consortium.Mask(id, offer)).ToList();
        var names = _consortium.Add(offer, uploads).Contributions;

        SealedSum[] forged =
        [
            _consortium.Add(offer, uploads[1..]),
            _consortium.Add(offer, uploads[1..]) with { Contributions = names },
            _consortium.Add(offer, [uploads[0], .. uploads]),
            _consortium.Add(offer, [uploads[0], .. uploads]) with { Contributions = names },
            _consortium.Add(offer, [.. uploads.SelectMany(upload => (RoundProtocol.Upload[])[upload, upload])]),
        ];

        Assert.That(forged.Select(_consortium.Open), Is.All.Null);
    }

    [Test]
    public void A_sum_that_names_another_hospital_is_refused()
    {
        var sum = new GuardedPlay(_consortium).Finish([5, 4, 4, 4]);
        var renamed = sum.Contributions[3] with { Hospital = Ids[4] };

        Assert.That(_consortium.Open(sum), Is.Not.Null);
        Assert.That(_consortium.Open(sum with { Contributions = sum.Contributions.SetItem(3, renamed) }), Is.Null);
        Assert.That(_consortium.Open(sum with { Contributions = sum.Contributions.Add(renamed) }), Is.Null);
    }

    [Test]
    public void A_sum_without_a_hospitals_ledger_head_is_refused()
    {
        var offer = _consortium.MakeOffer();
        var head = new LedgerHead(7, Digest.Of([7]), new PrivacyBudget(1, 1e-6));
        var uploads = Ids.Select(id =>
            _consortium.Mask(id, offer, note: SignedLedgerHead.Sign(_consortium.Signers[id].Key, id, "ward", head)));
        var sum = _consortium.Add(offer, [.. uploads]);
        var silent = sum.Contributions.SetItem(2, sum.Contributions[2] with { Note = null });

        Assert.That(_consortium.Open(sum), Is.Not.Null);
        Assert.That(_consortium.Open(sum with { Contributions = silent }), Is.Null);
    }

    [Test]
    public void A_former_members_key_counts_only_for_rounds_that_had_begun_before_it_left()
    {
        var old = _consortium.MakeOffer();

        _consortium.BeginGeneration(Ids[..4], lastRound: 1);

        Assert.That(_consortium.Keys[Ids[4]].Find(_consortium.Generations[Ids[0]].KeyId), Is.Null);
        Assert.That(FindLastRound(Ids[0], old), Is.EqualTo(1));
    }

    [Test]
    public void A_later_generation_does_not_extend_a_key_and_passes_its_end_to_a_hospital_that_was_absent()
    {
        var old = _consortium.MakeOffer();

        _consortium.BeginGeneration(Ids[..3], lastRound: 1);
        _consortium.BeginGeneration(Ids[..4], lastRound: 5);

        Assert.That(Ids[..4].Select(id => FindLastRound(id, old)), Is.All.EqualTo(1));
    }

    [Test]
    public void A_key_that_only_an_absent_hospital_shares_with_a_former_member_ends_at_that_hospitals_round()
    {
        _consortium.BeginGeneration(Ids[3..]);
        var aside = _consortium.MakeOffer() with { KeyId = _consortium.Generations[Ids[3]].KeyId };

        _consortium.BeginGeneration(Ids[..4], id => id == Ids[3] ? 1 : 5);

        Assert.That(Ids[..4].Select(id => FindLastRound(id, aside)), Is.All.EqualTo(1));
    }

    private int FindLastRound(HospitalId id, RoundOffer offer) => Enumerable.Range(1, 9).Last(
        round => _consortium.Keys[id].FindValid(offer with { Id = offer.Id with { Round = round } }) is not null);

    private static IEnumerable<ByteString> FlipEachBit(ByteString bytes)
    {
        for (var bit = 0; bit < 8 * bytes.Length; bit++)
        {
            var changed = bytes.Span.ToArray();
            changed[bit / 8] ^= (byte)(1 << (bit % 8));
            yield return ByteString.Wrap(changed);
        }
    }
}
