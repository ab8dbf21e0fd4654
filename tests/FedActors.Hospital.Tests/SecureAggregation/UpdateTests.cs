using System.Collections.Immutable;
using FedActors.Core.Quantization;
using FedActors.Core.Steps;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using static FedActors.Protocol.Messages.RoundProtocol;

namespace FedActors.Hospital.Tests.SecureAggregation;

/// <summary>Which sums a hospital folds.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class UpdateTests : IDisposable
{
    private readonly PlayedHub _hub = new(TestPlans.Small(attempts: 3));

    private ImmutableArray<HospitalId> Ids => _hub.Ids;

    public void Dispose() => _hub.Dispose();

    [Test]
    public void A_changed_sum_is_rejected_and_the_officer_is_told()
    {
        _hub.RunRounds(1);
        _hub.Sums[0] = PlayedHub.Spoil(_hub.Sums[0]);

        var answer = _hub.Ask<Declined>(Ids[0], _hub.MakeOffer(isGuarded: true));

        Assert.That((answer.Reason, answer.Subject), Is.EqualTo((DropReason.Rejected, 1)));
        Assert.That(_hub[0].Releases.Entries[^1].Note, Does.StartWith("FA-5016"));
        Assert.That(_hub[0].Log.Where(line => line.Severity == Severity.Error), Is.Not.Empty);
    }

    [Test]
    public void The_sum_of_an_earlier_round_is_rejected([Values] bool isRenamed)
    {
        _hub.RunRounds(2);
        var old = _hub.Sums[0];
        _hub.Sums[1] = isRenamed ? old with { Offer = _hub.Sums[1].Offer } : old;

        Assert.That(_hub.Ask<Declined>(Ids[0], _hub.MakeOffer(isGuarded: true)).Reason,
            Is.EqualTo(DropReason.Rejected));
    }

    // A colluder spoils the tag, and reads the sum all the same. In a second guarded attempt, it could push a victim
    // out with a bad envelope. The difference of the two sums would be the victim's vector.
    [Test]
    public void After_a_spoiled_tag_the_round_can_be_repeated([Values] bool restarts)
    {
        _hub.RunRounds(1);
        _hub.Sums[0] = PlayedHub.Spoil(_hub.Sums[0]);
        var next = _hub.MakeOffer(isGuarded: true);
        foreach (var id in Ids)
            _hub.Ask<Declined>(id, next);
        _hub.Sums.Clear();
        if (restarts)
            _hub[0].Restart();
        _hub.BeginGeneration(Ids);

        _hub.Sums.Add(_hub.Collect(_hub.MakeOffer(isGuarded: false)));
        _hub.RunRounds(1);
    }

    [Test]
    public void A_hospital_that_was_away_catches_up_and_has_the_state_of_the_others()
    {
        _hub.BeginGeneration(Ids[..4]);
        _hub.RunRounds(2, Ids[..4]);

        _hub.BeginGeneration(Ids);
        _hub.RunRounds(1);

        Assert.That(_hub[4].Releases.Entries.Single().State, Is.EqualTo(_hub[0].Releases.Entries[^1].State));
        Assert.That(_hub.Ask<Declined>(Ids[4], _hub.MakeOffer(isGuarded: true)).Reason, Is.EqualTo(DropReason.Done));
    }

    [Test]
    public void A_missing_sum_or_key_is_no_rejection([Values] bool lacksKey)
    {
        _hub.RunRounds(1, Ids[..4]);
        var offered = _hub.MakeOffer(isGuarded: true) with { Previous = null };
        var sum = _hub.Sums[0];
        _hub.Sums.Clear();
        if (lacksKey)
            _hub.Sums.Add(sum with { Offer = sum.Offer with { KeyId = Digest.Of("lost"u8) } });

        Assert.That(_hub.Ask<Declined>(Ids[4], offered).Reason, Is.EqualTo(DropReason.CannotCatchUp));
        Assert.That(_hub[4].Releases.Entries, Is.Empty);
    }

    // The last hospital has left after round 1. With the hub, it seals a sum of round 2 that nobody has sent.
    [TestCase(true, DropReason.CannotCatchUp)]
    [TestCase(false, null)]
    public void A_former_members_key_seals_no_sum_of_a_later_round(bool hasLeft, DropReason? refusal)
    {
        _hub.RunRounds(1);
        var offer = _hub.MakeOffer(isGuarded: true, Ids[..4]).Offer;
        var forged = Forge(offer, _hub.StealKey(4, offer.KeyId));
        if (hasLeft)
            _hub.BeginGeneration(Ids[..4]);
        _hub.Sums.Add(forged);

        var answer = _hub.Ask(Ids[0], _hub.MakeOffer(isGuarded: true, Ids[..4]));

        Assert.That((answer as Declined)?.Reason, Is.EqualTo(refusal));
    }

    [Test]
    public void A_former_members_key_stays_ended_after_a_further_answer_a_restart_and_a_further_generation()
    {
        _hub.RunRounds(1);
        var stolen = _hub.StealKey(4, _hub.Generation!.KeyId);
        _hub.BeginGeneration(Ids[..4]);
        var offered = _hub.MakeOffer(isGuarded: true, Ids[..4]);
        _hub.Collect(offered);
        for (var hospital = 0; hospital < 4; hospital++)
            _hub[hospital].Restart();
        _hub.BeginGeneration(Ids[..4]);
        _hub.Sums.Add(Forge(offered.Offer with { KeyId = stolen.ComputeKeyId() }, stolen));

        var answer = _hub.Ask<Declined>(Ids[0], _hub.MakeOffer(isGuarded: true, Ids[..4]));

        Assert.That(answer.Reason, Is.EqualTo(DropReason.CannotCatchUp));
    }

    [Test]
    public void A_hospital_folds_nothing_outside_a_generation()
    {
        _hub.RunRounds(1);

        _hub[0].Restart();

        Assert.That(_hub.Ask<Declined>(Ids[0], _hub.MakeOffer(isGuarded: true)).Reason,
            Is.EqualTo(DropReason.NeedsKeys));
    }

    // The forger needs the state. It follows the job as every hospital does, and plays all hospitals of the offer.
    private SealedSum Forge(RoundOffer offer, SecretKey key)
    {
        var opened = AnalysisRun.Open(_hub.Authorization.SignedJob.Compiled, TestPlans.OnlyTraining);
        var history = JobHistory.Begin(opened, GlobalModel.None, _hub.Ids.Length);
        var first = _hub.Sums[0];
        history =
            history.Update(
                first, new SumCipher(key, first.Offer, history.GetSumShape(history.PlanRound(Ids))).Open(first))!;
        var round = history.PlanRound(Ids);
        var vector = new byte[round.Encoding.Bytes];
        round.Encoding.Encode(new double[round.Encoding.Values], weight: 12, vector);
        return SumForger.Forge(key, offer, history.GetSumShape(round), vector);
    }
}
