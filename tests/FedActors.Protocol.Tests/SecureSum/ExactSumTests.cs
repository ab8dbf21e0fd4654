using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.SecureSum;

namespace FedActors.Protocol.Tests.SecureSum;

/// <summary>Honest hospitals get the integer sum of their vectors.</summary>
public sealed class ExactSumTests
{
    [Test]
    public void A_sum_is_exact_at_both_limits_of_both_rings([Values(3, 5, 50)] int hospitals)
    {
        using var consortium = new Consortium(hospitals);
        foreach (var (bits, largest) in ((int, long)[])[(32, int.MaxValue), (64, long.MaxValue)])
        {
            consortium.Shape = consortium.Shape with { WordBits = bits };
            var limit = largest / hospitals;
            long[] values = [limit, -limit, -1, 0];
            var expected = values.Select(value => value * hospitals);

            var direct = consortium.AddDirectly(consortium.MakeOffer(), _ => values);
            var quorum = consortium.Shape.Thresholds.Quorum;
            var guarded = new GuardedPlay(consortium, _ => values).Finish([hospitals, hospitals, quorum, quorum]);

            Assert.That(consortium.Open(direct), Is.EqualTo(expected));
            Assert.That(consortium.Open(guarded), Is.EqualTo(expected));
        }
    }

    // A sum that wraps would fail its tag, and the hub would learn that it was large.
    [Test]
    public void A_word_beyond_its_share_of_the_ring_is_clamped_so_that_no_sum_wraps()
    {
        using var consortium = new Consortium(3);

        var sum = consortium.AddDirectly(consortium.MakeOffer(), _ => [int.MaxValue, int.MinValue, 5, -5]);

        Assert.That(consortium.Open(sum), Is.EqualTo((long[])[2_147_483_646, -2_147_483_646, 15, -15]));
    }

    [Test]
    [Category("Slow")]
    public void A_vector_of_many_tiles_is_added_exactly()
    {
        using var consortium = new Consortium(3);
        consortium.Shape = consortium.Shape with { Words = 10_001 };

        var sum = consortium.AddDirectly(consortium.MakeOffer());

        Assert.That(consortium.Open(sum), Is.EqualTo(consortium.AddValues(consortium.Ids)));
    }

    [TestCase(5, 5, 5, 5)]
    [TestCase(7, 5, 5, 5)]
    [TestCase(7, 7, 5, 5)]
    [TestCase(7, 7, 7, 5)]
    [TestCase(6, 5, 5, 5)]
    public void A_guarded_attempt_survives_dropouts_in_each_phase(int dealers, int uploads, int signers, int helpers)
    {
        using var consortium = new Consortium(7);

        var sum = new GuardedPlay(consortium).Finish([dealers, uploads, signers, helpers]);

        Assert.That(consortium.Open(sum), Is.EqualTo(consortium.AddValues(consortium.Ids[..uploads])));
    }

    [TestCase(1, true)]
    [TestCase(2, true)]
    [TestCase(3, false)]
    public void The_hub_corrects_as_many_wrong_shares_as_it_has_spare_ones(int liars, bool isRecovered)
    {
        using var consortium = new Consortium(7);
        var wrong = new ByteString(new byte[ShamirSecretSharing.Size]);

        SealedSum Finish() => new GuardedPlay(consortium).Finish([7, 7, 7, 7], response =>
            consortium.Ids[..liars].Contains(response.Hospital)
                ? response with { Shares = response.Shares.SetItem(6, wrong) }
                : response);

        if (isRecovered)
            Assert.That(consortium.Open(Finish()), Is.EqualTo(consortium.AddValues(consortium.Ids)));
        else
            Assert.That(Finish, Refusal.Of(SumFaults.SecaggShareUnrecoverable));
    }

    [Test]
    public void A_hospital_that_was_away_gets_the_older_key_with_the_next_generation()
    {
        using var consortium = new Consortium(5);
        consortium.BeginGeneration(consortium.Ids[..4]);
        var missed = consortium.AddDirectly(consortium.MakeOffer());
        Assert.That(consortium.Keys[consortium.Ids[4]].Find(missed.Offer.KeyId), Is.Null);

        consortium.BeginGeneration(consortium.Ids, lastRound: 1);

        var words = consortium.CreateSeal(consortium.Ids[4], missed.Offer).Open(missed);
        Assert.That(consortium.Decode(words), Is.EqualTo(consortium.AddValues(consortium.Ids[..4])));
    }
}
