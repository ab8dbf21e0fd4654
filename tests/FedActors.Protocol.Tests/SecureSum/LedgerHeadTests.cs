using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using static FedActors.Protocol.SecureSum.SecureAggregationProtocol;

namespace FedActors.Protocol.Tests.SecureSum;

/// <summary>
/// In a round with noise, each hospital sends its ledger head with its keys. The hub and the other hospitals check
/// later heads against it.
/// </summary>
public sealed class LedgerHeadTests
{
    private Consortium _consortium = null!;
    private Conversation _play = null!;

    [SetUp]
    public void SetUp()
    {
        _consortium = new Consortium(7);
        Begin(attempt: 1, _ => MaskingLedger.Empty);
    }

    [TearDown]
    public void TearDown()
    {
        _play.Dispose();
        _consortium.Dispose();
    }

    private HospitalId Restored => _consortium.Ids[2];

    [Test]
    public void Peers_remember_ledger_heads_and_refuse_to_mask_with_an_older_head()
    {
        var journals = PlayOnce(head: 60);
        Begin(attempt: 2, journals);
        _play.View = id => ViewOf(id, id == Restored ? 12 : 61);

        _play.Run();

        Assert.That(_play.Hub.Aborted!.Code, Is.EqualTo(AbortCode.TooFew),
            "only the hospital with the old ledger continued");
        Assert.That(_play.Refusals.Select(refused => refused.Hospital),
            Is.EquivalentTo(_consortium.Ids.Remove(Restored)));
        foreach (var (_, refusal) in _play.Refusals)
        {
            Assert.That(refusal.Why.Code, Is.EqualTo(AbortCode.LedgerBehind));
            Assert.That(refusal.Why.Culprits.Single(), Is.EqualTo(Restored));
            // The evidence is a head that the hospital itself signed. The hub can pass it back to that hospital.
            Assert.That(refusal.Send!.Ledger!.Head.Sequence, Is.EqualTo(60));
            Assert.That(refusal.Send.Ledger.IsSignedBy(_consortium.Keys[Restored].Public));
        }
    }

    [Test]
    public void The_hub_believes_an_accusation_only_with_a_newer_head_that_the_accused_hospital_signed()
    {
        _play.View = id => ViewOf(id, 12);
        _play.Run();
        var (other, newer) = (_consortium.Ids[0], HeadOf(Restored, 60));
        SignedLedgerHead? Proof(HospitalId by, SignedLedgerHead head) => _play.Hub.ProofIn(
            new Withdrawal(_play.Hub.Session, by, AbortCode.LedgerBehind, Restored, default) { Ledger = head });

        Assert.That(Proof(other, newer), Is.EqualTo(newer));
        Assert.That(Proof(other, HeadOf(other, 60) with { Hospital = Restored }), Is.Null, "forged");
        Assert.That(Proof(other, HeadOf(Restored, 11)), Is.Null, "older");
        Assert.That(Proof(Restored, newer), Is.Null, "The hub would keep another head than the hospitals.");
    }

    [Test]
    public void A_missing_ledger_is_detected_like_an_outdated_ledger()
    {
        var journals = PlayOnce(head: 60);
        Begin(attempt: 2, journals);
        _play.View = id => id == Restored ? Consortium.View : ViewOf(id, 61);
        _play.Run();
        Assert.That(_play.Refusals.Select(refused => refused.Decision.Why.Code),
            Is.All.EqualTo(AbortCode.LedgerBehind));
        Assert.That(_play.Hub.Sum, Is.Null);
    }

    [Test]
    public void A_reconciled_ledger_whose_number_lies_past_the_witnessed_one_is_let_in_again()
    {
        var journals = PlayOnce(head: 60);
        Begin(attempt: 2, journals);
        _play.View = id => ViewOf(id, 61);
        _play.Run();
        Assert.That(_play.Hub.Sum!.Survivors, Is.EqualTo(_consortium.Ids));
    }

    [Test]
    public void A_hub_that_knows_a_newer_head_goes_on_without_the_hospital_and_names_it()
    {
        _play.Hub = AggregationSession.Resume(
            _play.Spec, _consortium.Roster, _consortium.CoordinatorKey, [], null, HeadOf(Restored, 60));
        _play.View = id => ViewOf(id, 12);
        _play.Run();
        Assert.That(_play.Hub.Sum!.Survivors, Is.EqualTo(_consortium.Ids.Remove(Restored)));
        Assert.That(_play.HubRefusals[0].Why.Code, Is.EqualTo(AbortCode.LedgerBehind));
        Assert.That(_play.HubRefusals[0].Why.Culprits.Single(), Is.EqualTo(Restored));
    }

    [Test]
    public void A_hospital_that_shows_a_foreign_or_forged_head_is_dropped()
    {
        var forged =
            SignedLedgerHead.By(_consortium.CoordinatorKey, Restored, "ward", new LedgerHead(99, default, default));
        foreach (var head in new[] { forged, HeadOf(_consortium.Ids[0], 99) })
        {
            Begin(attempt: 1, _ => MaskingLedger.Empty);
            _play.View = id => id == Restored ? Consortium.View with { Ledger = head } : ViewOf(id, 5);
            _play.Run();
            Assert.That(_play.HubRefusals[0].Why.Code, Is.EqualTo(AbortCode.BadSignature));
            Assert.That(_play.Hub.Sum!.Survivors, Does.Not.Contain(Restored));
        }
    }

    [Test]
    public void Hospitals_detect_a_hub_that_removes_a_head_or_substitutes_an_older_one()
    {
        foreach (var other in new[] { null, HeadOf(Restored, 3) })
        {
            Begin(attempt: 1, _ => MaskingLedger.Empty);
            _play.View = id => ViewOf(id, 5);
            _play.ToHospital = (_, message) => message is Roster1 roster
                ? _play.Coordinator(roster with
                {
                    Adverts =
                        [.. roster.Adverts.Select(advert =>
                            advert.Hospital == Restored ? advert with { Ledger = other } : advert)],
                })
                : message;
            _play.Run();
            Assert.That(_play.Hub.Sum, Is.Null);
            Assert.That(_play.Refusals.Select(refused => refused.Decision.Why.Code),
                Is.All.EqualTo(AbortCode.BadSignature)
                    .Or.EqualTo(AbortCode.OwnAdvertAltered));
        }
    }

    [Test]
    public void A_job_without_noise_asks_for_no_head()
    {
        var journals = PlayOnce(head: 60);
        Begin(attempt: 2, journals, NoiseSpec.None);
        _play.Run();
        Assert.That(_play.Hub.Sum!.Survivors, Is.EqualTo(_consortium.Ids));
    }

    // Plays one round with all ledger heads at this record. Returns each hospital's journal state.
    private Func<HospitalId, MaskingLedger> PlayOnce(long head)
    {
        _play.View = id => ViewOf(id, head);
        _play.Run();
        Assert.That(_play.Hub.Sum!.Survivors, Is.EqualTo(_consortium.Ids));
        var journal = _play.HospitalJournal.ToLookup(@event => @event switch
        {
            MaskingEvent.MaskedReady e => e.Message.Hospital,
            MaskingEvent.SurvivorSetSigned e => e.Message.Hospital,
            _ => ((MaskingEvent.SharesReleased)@event).Message.Hospital,
        });
        return id => journal[id].OfType<MaskingEvent.MaskedReady>()
            .Aggregate(MaskingLedger.Empty, (ledger, @event) => ledger.Apply(@event));
    }

    private void Begin(int attempt, Func<HospitalId, MaskingLedger> ledgers, NoiseSpec? noise = null)
    {
        _play?.Dispose();
        _play = new Conversation(
            _consortium, _consortium.Spec(attempt: attempt)
            with
            { Noise = noise ?? new NoiseSpec(NoiseKind.Inside, 0, 0) }, ledgers);
    }

    private LocalView ViewOf(HospitalId hospital, long record) =>
        Consortium.View with { Ledger = HeadOf(hospital, record) };

    private SignedLedgerHead HeadOf(HospitalId hospital, long record) => SignedLedgerHead.By(
        _consortium.Keys[hospital], hospital, "ward",
        new LedgerHead(record, Digest.Of(BitConverter.GetBytes(record)), default));
}
