using System.Collections.Immutable;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Exchanges;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using static FedActors.Protocol.Messages.RoundProtocol;

namespace FedActors.Protocol.Tests.SecureSum;

/// <summary>The hub and one hospital have the job key. Single vectors stay hidden all the same.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class ColluderTests : IDisposable
{
    private readonly Consortium _consortium = new(5);

    private ImmutableArray<HospitalId> Ids => _consortium.Ids;

    public void Dispose() => _consortium.Dispose();

    [Test]
    public void Masks_cancel_only_between_hospitals_with_the_same_state([Values] bool isSplit)
    {
        var offer = _consortium.MakeOffer();
        var uploads = Ids[1..].Select(id => MaskWithSeal(id, offer)).ToList();
        if (isSplit)
            _consortium.Shape = _consortium.Shape with { Plan = Digest.Of("another state"u8) };
        uploads.Add(MaskWithSeal(Ids[0], offer));

        Assert.That(_consortium.RemovePads(uploads).SequenceEqual(_consortium.AddValues(Ids)), Is.EqualTo(!isSplit));
    }

    [Test]
    public void Nothing_opens_a_direct_attempt_with_a_missing_hospital()
    {
        var offer = _consortium.MakeOffer();

        var read = _consortium.RemovePads([.. Ids[1..].Select(id => MaskWithSeal(id, offer))]);

        Assert.That(read.Intersect(_consortium.AddValues(Ids[1..])), Is.Empty);
    }

    [Test]
    public void A_hospital_signs_one_set_of_survivors()
    {
        var play = UploadAll();
        play.Sign(Ids[0], Ids);

        Assert.That(() => play.Sign(Ids[0], Ids[..4]), Refusal.Of(SumFaults.SecaggEquivocation));
    }

    [Test]
    public void A_hospital_signs_no_set_that_is_too_small_or_lacks_itself()
    {
        var play = UploadAll();

        Assert.That(() => play.Sign(Ids[0], Ids[..3]), Refusal.Of(SumFaults.SecaggTooFew));
        Assert.That(() => play.Sign(Ids[0], Ids[1..]), Refusal.Of(SumFaults.SecaggViewMismatch));
    }

    [Test]
    public void Signatures_count_once_only_from_survivors_and_only_on_the_same_sets()
    {
        var play = UploadAll();
        var signed = Ids[..3].Select(id => play.Sign(id, Ids[..4])).ToList();
        var sets = GuardedAttempt.ComputeConsistencyHash(play.Attempts[Ids[0]].Deal.View, Ids, Ids[..4]);
        var ofDropout = new Consistency(play.Offer.Id, Ids[4], _consortium.Signers[Ids[4]].Key.Sign(sets));

        foreach (var fourth in (Consistency[])[signed[1], ofDropout, play.Sign(Ids[3], Ids)])
            Assert.That(() => play.Release(Ids[0], [.. signed, fourth]),
                Refusal.Of(SumFaults.SecaggNotEnoughSignatures));
    }

    // Two uploads of one vector would differ by the mask with one hospital.
    [Test]
    public void A_hospital_answers_one_inbox()
    {
        var play = new GuardedPlay(_consortium);
        var first = play.Upload(Ids[0], Ids);

        Assert.That(play.Upload(Ids[0], Ids), Is.SameAs(first));
        Assert.That(() => play.Upload(Ids[0], Ids[..4]), Refusal.Of(SumFaults.SecaggEquivocation));
    }

    [Test]
    public void A_hospital_uploads_nothing_unless_every_envelope_opens()
    {
        var play = new GuardedPlay(_consortium);
        var inbox = play.PackInbox(Ids[0], Ids);
        var forAnother = play.PackInbox(Ids[2], Ids).Envelopes[1];

        Assert.That(
            () => play.Attempts[Ids[0]].Answer(inbox with { Envelopes = inbox.Envelopes.SetItem(0, forAnother) }),
            Refusal.Of(SumFaults.SecaggBadShare));
    }

    [Test]
    public void A_guarded_attempt_has_no_upload_without_an_own_mask() => Assert.That(
        () => _consortium.Mask(Ids[0], _consortium.MakeOffer(isGuarded: true)), Throws.InvalidOperationException);

    // Each half of the honest hospitals hears of other survivors, and the colluders sign for both halves. With one
    // colluder's quorum, each half would release shares, and the hub would have both secrets of a hospital.
    [TestCase(1, true)]
    [TestCase(2, false)]
    public void Two_colluders_among_six_hospitals_split_the_others_only_if_the_thresholds_assume_one(
        int assumed, bool isSplit)
    {
        using var six = new Consortium(6);
        six.Shape = six.Shape with { Thresholds = Thresholds.Choose(6, min: 3, assumed) };
        var play = new GuardedPlay(six);
        foreach (var id in six.Ids)
            play.Upload(id, six.Ids);

        Assert.That(Releases(six.Ids[..2], six.Ids) && Releases(six.Ids[2..4], six.Ids[1..]), Is.EqualTo(isSplit));

        bool Releases(ImmutableArray<HospitalId> half, ImmutableArray<HospitalId> survivors)
        {
            var sets = GuardedAttempt.ComputeConsistencyHash(play.Attempts[half[0]].Deal.View, six.Ids, survivors);
            var forged = six.Ids[4..].Select(id => new Consistency(play.Offer.Id, id, six.Signers[id].Key.Sign(sets)));
            var signatures = half.Select(id => play.Sign(id, survivors)).Concat(forged).ToList();
            return Refusal.Catch(() => play.Release(half[0], signatures)) is not null;
        }
    }

    private GuardedPlay UploadAll()
    {
        var play = new GuardedPlay(_consortium);
        foreach (var id in Ids)
            play.Upload(id, Ids);
        return play;
    }

    private (SumCipher Seal, Upload Upload) MaskWithSeal(HospitalId id, RoundOffer offer) =>
        (_consortium.CreateSeal(id, offer), _consortium.Mask(id, offer));
}
