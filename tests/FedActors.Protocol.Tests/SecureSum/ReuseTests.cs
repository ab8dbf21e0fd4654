using FedActors.Protocol.Exchanges;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;

namespace FedActors.Protocol.Tests.SecureSum;

/// <summary>No mask and no pad covers two vectors.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class ReuseTests : IDisposable
{
    private static readonly long[] One = [1, 2, 3, 4], Other = [11, 22, 33, 44];

    private readonly Consortium _consortium = new(4);

    private HospitalId Victim => _consortium.Ids[0];

    public void Dispose() => _consortium.Dispose();

    [Test]
    public void A_serial_serves_once_and_never_goes_back()
    {
        var skipped = _consortium.MakeOffer();
        var offer = _consortium.MakeOffer();
        _consortium.Mask(Victim, offer);

        foreach (var again in (RoundOffer[])[offer, offer with { IsGuarded = true }, skipped])
            Assert.That(() => _consortium.Use(Victim, again), Refusal.Of(SumFaults.SecaggStaleRound));
    }

    [Test]
    public void A_serial_that_is_far_ahead_costs_no_work() => Assert.That(
        () => _consortium.Use(Victim, _consortium.MakeOffer() with { Serial = KeyGeneration.MaxSkipped + 1 }),
        Refusal.Of(SumFaults.SecaggStaleRound));

    [Test]
    public void The_keys_of_an_attempt_mask_one_vector()
    {
        var keys = _consortium.Use(Victim, _consortium.MakeOffer());
        keys.MaskDirectly(new byte[16], note: null);

        Assert.That(() => keys.MaskDirectly(new byte[16], note: null), Throws.TypeOf<ObjectDisposedException>());
    }

    [Test]
    public void A_restored_hospital_has_the_job_key_but_answers_no_offer_of_an_old_generation()
    {
        var old = _consortium.MakeOffer();

        _consortium.BeginGeneration(_consortium.Ids);

        Assert.That(() => _consortium.Use(Victim, old), Refusal.Of(SumFaults.SecaggSecretsLost));
    }

    [Test]
    public void Two_vectors_of_a_trainer_that_is_not_deterministic_cannot_be_subtracted_even_with_the_job_key()
    {
        var first = MaskWithSeal(_consortium, _consortium.MakeOffer(), One);
        var second = MaskWithSeal(_consortium, _consortium.MakeOffer(), Other);

        Assert.That(Subtract(_consortium.RemovePads(second), _consortium.RemovePads(first)),
            Is.Not.EqualTo(Subtract(Other, One)));
    }

    // The second assertion is the limit that SecureAggregation.md names.
    [Test]
    public void After_a_memory_snapshot_two_vectors_stay_hidden_from_the_hub_but_not_from_its_colluder()
    {
        using var snapshot = new Consortium(4);
        var offer = _consortium.MakeOffer();

        var first = MaskWithSeal(_consortium, offer, One);
        var second = MaskWithSeal(snapshot, offer, Other);

        Assert.That(Subtract(Read(second.Upload), Read(first.Upload)), Is.Not.EqualTo(Subtract(Other, One)));
        Assert.That(Subtract(_consortium.RemovePads(second), _consortium.RemovePads(first)),
            Is.EqualTo(Subtract(Other, One)));

        long[] Read(RoundProtocol.Upload upload) => _consortium.Decode(upload.Vector.Words.Bytes.Span);
    }

    private static int[] Subtract(long[] one, long[] other) => [.. one.Zip(other, (a, b) => unchecked((int)(a - b)))];

    private (SumCipher Seal, RoundProtocol.Upload Upload) MaskWithSeal(
        Consortium consortium, RoundOffer offer, long[] values) =>
        (consortium.CreateSeal(Victim, offer), consortium.Mask(Victim, offer, values));
}
