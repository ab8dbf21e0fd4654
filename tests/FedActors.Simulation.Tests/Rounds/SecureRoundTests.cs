using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using Akka.TestKit;
using FedActors.Analyses.Models;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Hospital.Agent;
using FedActors.Hub.Adding;
using FedActors.Hub.Cluster;
using FedActors.Hub.Rounds;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Numerics;
using FedActors.Protocol.SecureSum;
using FedActors.Runtime.Transport;
using static FedActors.Protocol.SecureSum.SecureAggregationProtocol;
using Inbox = FedActors.Protocol.SecureSum.SecureAggregationProtocol.Inbox;

namespace FedActors.Simulation.Tests.Rounds;

/// <summary>
/// The secure session of a round: dropouts, wrong answers, restarts, and a hub that lies.
/// </summary>
public sealed class SecureRoundTests : OneRoundTest
{
    private static readonly SmallJob OtherPlan = Plan with { Terms = Plan.Terms with { Seed = 99 } };

    [Test]
    public void Without_dropouts_the_sum_equals_the_sum_of_all_updates_bit_for_bit()
    {
        Open();

        AssertSum(ExpectEnd(), Cohort);
    }

    // Otherwise the hub could let the hospital train the other job during the session, and mask that update.
    [Test]
    public void A_hospital_that_waits_for_the_model_of_another_plan_enters_no_session()
    {
        var hub = CreateTestProbe();
        Lines.Before = (hospital, message) =>
        {
            if (hospital != Cohort[0] || message is not RoundOpen)
                return;
            Agents[hospital].Tell(CreateOffer(OtherPlan, Model, round: 2, attempt: 1), hub);
            hub.ExpectMsg<RoundProtocol.ModelUnknown>(TimeSpan.FromSeconds(20));
        };
        Open();

        AssertSum(ExpectEnd(), Cohort[1..]);
        Assert.That(Lines.Said.OfType<Advertise>().Select(advert => advert.Hospital), Does.Not.Contain(Cohort[0]));
    }

    private static readonly Type[] FirstMessageOfEachPhase =
        [typeof(RoundProtocol.RoundOffered), typeof(RoundOpen), typeof(Roster1), typeof(Inbox), typeof(Survivors),
            typeof(UnmaskRequest)];

    private static readonly RoundPhase[] Phases =
        [RoundPhase.Training, RoundPhase.AdvertiseKeys, RoundPhase.ShareKeys, RoundPhase.MaskedInput,
            RoundPhase.Consistency, RoundPhase.Unmask];

    [Test]
    public void A_status_request_returns_the_phase_in_which_the_round_waits([Range(0, 5)] int index)
    {
        Lines.Swallow = (_, message) => FirstMessageOfEachPhase[index].IsInstanceOfType(message);
        Open();

        Until(() => Supervisor.Ask<RoundStatus>(new RoundStatusWanted()).Result.Phase
            == Phases[index]);
    }

    [Test]
    public void Every_phase_tolerates_as_many_dropouts_as_the_quorum_allows(
        [ValueSource(nameof(FirstMessageOfEachPhase))] Type phase, [Values(1, 2)] int missing)
    {
        Lines.Cut = (hospital, message) => Cohort.IndexOf(hospital) < missing && phase.IsInstanceOfType(message);
        Open();

        var ended = ExpectEnd();

        var unmasking = phase == typeof(Survivors) || phase == typeof(UnmaskRequest);
        AssertSum(ended, unmasking ? Cohort : Cohort[missing..]);
        Assert.That(ended.Dropped.Select(drop => drop.Hospital), Is.EqualTo(unmasking ? [] : Cohort[..missing]));
    }

    [Test]
    public void One_dropout_too_many_fails_the_round_with_a_fault_that_names_the_dropouts(
        [ValueSource(nameof(FirstMessageOfEachPhase))] Type phase)
    {
        Lines.Cut = (hospital, message) => Cohort.IndexOf(hospital) < 3 && phase.IsInstanceOfType(message);
        Open();

        var failed = ExpectFailure();

        Assert.That(failed.Number, Is.EqualTo(
            phase == typeof(Survivors) ? SumFaults.SecaggNotEnoughSignatures : SumFaults.SecaggTooFew));
        Assert.That(failed.Dropped.Select(drop => drop.Hospital), Is.EqualTo(Cohort[..3]));
        Assert.That(failed.Reason, Does.Contain(string.Join(", ", Cohort[..3])));
        Parent.ExpectNoMsg(TimeSpan.FromMilliseconds(20));
    }

    [Test]
    public void A_hospital_that_is_silent_is_dropped_at_the_end_of_the_phase()
    {
        Lines.Swallow = (hospital, message) => hospital == Cohort[6] && message is Roster1;
        Open();
        Until(() => Lines.Sent.Count(sent => sent.Message is Roster1) == Hospitals);
        AdvanceWhenAllAreDone();

        var ended = ExpectEnd();

        AssertSum(ended, Cohort[..6]);
        Assert.That(ended.Dropped.Single(),
            Has.Property("Reason").EqualTo(DropReason.Silent).And.Property("Phase").EqualTo(RoundPhase.ShareKeys));
    }

    private static readonly TestCaseData[] WrongAnswers =
    [
        Wrong<Advertise>(SumFaults.SecaggBadKey, advert => advert with { MaskKey = new ByteString(new byte[64]) }),
        Wrong<Advertise>(SumFaults.SecaggDuplicateKey, advert => advert with { MaskKey = advert.EnvelopeKey }),
        Wrong<Shares>(SumFaults.SecaggMalformed, shares => shares with { Envelopes = shares.Envelopes[1..] }),
        Wrong<Masked>(SumFaults.SecaggViewMismatch, masked => masked with { SharersHash = masked.KeysHash }),
        Wrong<MaskedChunk>(SumFaults.SecaggBadUpload, chunk => chunk with { Index = 7 }),
    ];

    // No time passes here: nobody waits for a deadline.
    [TestCaseSource(nameof(WrongAnswers))]
    public void A_hospital_that_sends_an_invalid_message_is_dropped_at_once_and_the_record_says_why(
        FaultNumber number, Func<IWireMessage, IWireMessage> change)
    {
        var (wrong, warnings) = (Cohort[3], CreateTestProbe());
        var key = Consortium.SecurityOf(wrong, Spools[wrong]).Key;
        Sys.EventStream.Subscribe(warnings, typeof(Warning));
        Lines.Say = message =>
        [
            message is not IFromHospital from || from.Hospital != wrong ? message
                : change(message) is FromHospital changed ? changed.SignedBy(key) : change(message),
        ];
        Open();

        var ended = ExpectEnd();

        AssertSum(ended, Cohort.Remove(wrong));
        var dropped = ended.Dropped.Single();
        Assert.That((dropped.Hospital, dropped.Reason), Is.EqualTo((wrong, DropReason.Malformed)));
        Assert.That(dropped.Detail, Does.StartWith(number.Code()).And.Contain(wrong.ToString()));
        warnings.FishForMessage<Warning>(warning => $"{warning.Message}" is var text
            && text.Contains(number.Code(), StringComparison.Ordinal)
            && text.Contains($"{wrong}", StringComparison.Ordinal));
    }

    private static readonly Type[] SignedAnswers = [typeof(Advertise), typeof(Shares), typeof(Masked)];

    [Test]
    public void A_forged_message_does_not_drop_the_named_hospital_in_any_phase(
        [ValueSource(nameof(SignedAnswers))] Type answer)
    {
        var named = Cohort[3];
        Lines.Say = message => message is FromHospital said && said.Hospital == named && answer.IsInstanceOfType(said)
            ? [said with { Signature = default }, said]
            : [message];
        Open();

        AssertSum(ExpectEnd(), Cohort);
    }

    [Test]
    public void A_hospital_that_sends_only_unsigned_shares_is_dropped_for_a_bad_signature()
    {
        var named = Cohort[3];
        Lines.Say = message =>
            [message is Shares shares && shares.Hospital == named ? shares with { Signature = default } : message];
        Open();
        Until(() => Lines.Said.OfType<Shares>().Count() == Hospitals);
        AdvanceWhenAllAreDone();

        var ended = ExpectEnd();

        AssertSum(ended, Cohort.Remove(named));
        Assert.That(ended.Dropped.Single().Detail, Does.StartWith(SumFaults.SecaggBadSignature.Code()));
    }

    [Test]
    public void The_record_names_the_hospital_blamed_for_shares_that_do_not_open()
    {
        var (reader, dealer) = (Cohort[0], Cohort[3]);
        var key = Consortium.SecurityOf(dealer, Spools[dealer]).Key;
        Lines.Say = message => [message is Shares shares && shares.Hospital == dealer
            ? (shares with
            {
                Envelopes = [.. shares.Envelopes.Select(sealedFor => sealedFor.Peer == reader
                    ? sealedFor with { Envelope = new ByteString(new byte[sealedFor.Envelope.Length]) }
                    : sealedFor)],
            }).SignedBy(key)
            : message];
        Open();

        var ended = ExpectEnd();

        AssertSum(ended, Cohort.Remove(reader));
        Assert.That(ended.Dropped.Single().Detail,
            Does.Contain($"{AbortCode.BadShare}").And.Contain($"blames {dealer}"));
    }

    private static readonly (Type Event, Type FirstMessageAfter)[] HubEvents =
    [
        (typeof(RoundEvent.Opened), typeof(RoundProtocol.RoundOffered)),
        (typeof(RoundEvent.KeysFixed), typeof(Roster1)),
        (typeof(RoundEvent.SharesFixed), typeof(Inbox)),
        (typeof(RoundEvent.SurvivorSetFixed), typeof(Survivors)),
    ];

    [Test]
    public void A_hub_that_fails_before_an_event_is_durable_goes_on_to_the_same_sum([Range(0, 3)] int index)
    {
        Journal.FailWrites(HubEvents[index].Event.IsInstanceOfType, times: 1);
        Open();
        Watch(Supervisor);
        Assert.That(ExpectFailure().Number,
            Is.EqualTo(FileFaults.JournalFailed));
        ExpectTerminated(Supervisor);

        Open();

        AssertSum(ExpectEnd(), Cohort);
    }

    [Test]
    public void A_hub_that_stops_after_an_event_is_durable_goes_on_to_the_same_sum([Range(0, 3)] int index)
    {
        var first = HubEvents[index].FirstMessageAfter;
        Lines.Swallow = (_, message) => first.IsInstanceOfType(message);
        Open();
        Until(() => Lines.Sent.Any(sent => first.IsInstanceOfType(sent.Message)));
        Supervisor.GracefulStop(TimeSpan.FromSeconds(10)).Wait(TimeSpan.FromSeconds(10));
        Lines.Swallow = null;

        Open();

        AssertSum(ExpectEnd(), Cohort);
    }

    [Test]
    public void A_hub_that_stops_after_the_sum_is_open_opens_the_same_sum_again()
    {
        Open();
        var before = ExpectEnd();
        Supervisor.GracefulStop(TimeSpan.FromSeconds(10)).Wait(TimeSpan.FromSeconds(10));

        Open();

        // The hospitals repeat the very bytes they released; nobody is asked for anything new.
        Assert.That(ExpectEnd().SumHash, Is.EqualTo(before.SumHash));
    }

    [Test]
    public void An_aggregator_on_another_node_opens_the_same_sum_with_as_many_missing()
    {
        RemoteAggregator = Aggregator(() => true);
        Lines.Cut = (hospital, message) => Cohort.IndexOf(hospital) < 2 && message is Inbox;
        Open();

        AssertSum(ExpectEnd(), Cohort[2..]);
    }

    [Test]
    public void Hospitals_whose_uploads_stall_do_not_keep_the_others_waiting()
    {
        var (large, model) = Large();
        Lines.Swallow = (_, message) => message is RoundProtocol.UploadRequested;
        Open(plan: large, model: model);
        Until(() => Lines.Said.OfType<Masked>().Count() == Hospitals);
        Assert.That(Requested(), Is.LessThan(Hospitals), "The memory is enough for some of the vectors.");

        Until(() =>
        {
            Advance(TimeSpan.FromMilliseconds(20));
            return Requested() == Hospitals;
        });

        int Requested() => Lines.Sent.Count(sent => sent.Message is RoundProtocol.UploadRequested);
    }

    [Test]
    public void Large_vectors_are_summed_where_they_arrive_and_not_handed_on()
    {
        var node = CreateTestProbe();
        RemoteAggregator = new AggregatorNode(node, () => true);
        var (large, model) = Large();

        Open(plan: large, model: model);

        Until(() => Lines.Sent.Any(sent => sent.Message is RoundOpen));
        node.ExpectNoMsg(TimeSpan.Zero);
    }

    [Test]
    public void The_sum_of_large_vectors_is_opened_on_another_node_only_if_it_has_many_masks([Values] bool isMuch)
    {
        var host = Aggregator(() => true).Host;
        var node = CreateTestProbe();
        node.SetAutoPilot(new DelegateAutoPilot((sender, message) =>
        {
            host.Tell(message, sender);
            return AutoPilot.KeepRunning;
        }));
        RemoteAggregator = new AggregatorNode(node, () => true);
        // One mask for each of five survivors, and five for each of two that are lost.
        MasksWorthMoving = isMuch ? 15 : 16;
        Lines.Cut = (hospital, message) => Cohort.IndexOf(hospital) < 2 && message is Inbox;
        var (large, model) = Large();

        Open(plan: large, model: model);

        Assert.That(ExpectEnd().Survivors, Is.EqualTo(Cohort[2..]));
        Assert.That(node.HasMessages, Is.EqualTo(isMuch));
    }

    private static readonly Type[] FirstMessageOfEachPhaseOfASession = FirstMessageOfEachPhase[1..];

    [Test]
    public void An_aggregator_that_is_lost_in_any_phase_is_replaced_within_the_attempt_and_the_sum_is_the_same(
        [ValueSource(nameof(FirstMessageOfEachPhaseOfASession))] Type first)
    {
        var isThere = true;
        RemoteAggregator = Aggregator(() => isThere);
        Lines.Swallow = (_, message) => first.IsInstanceOfType(message);
        Open();
        Until(() => Lines.Sent.Any(sent => first.IsInstanceOfType(sent.Message)));
        isThere = false;
        Lines.Swallow = null;

        Advance(AggregatorHost.Rhythm);

        AssertSum(ExpectEnd(), Cohort);
    }

    [Test]
    public void A_silent_aggregator_is_replaced_after_its_timeout()
    {
        RemoteAggregator = new AggregatorNode(CreateTestProbe(), () => true);
        Open();
        Until(() => Lines.Said.OfType<RoundProtocol.UpdateReady>().Count() == Hospitals);
        var host = (TestProbe)RemoteAggregator.Host;
        host.ExpectMsg<SessionProtocol.Hello>();
        // The sender starts its timer after the greeting. Time that passes earlier would not count.
        Received(host.LastSender).Wait();

        for (var waited = TimeSpan.Zero; waited <= AggregatorHost.Patience; waited += AggregatorHost.Rhythm)
            Advance(AggregatorHost.Rhythm);

        AssertSum(ExpectEnd(), Cohort);
    }

    [Test]
    public void An_aggregator_that_fails_in_any_phase_is_replaced_within_the_attempt_and_the_sum_is_the_same(
        [ValueSource(nameof(FirstMessageOfEachPhaseOfASession))] Type first, [Values] bool isRemote)
    {
        RemoteAggregator = isRemote ? Aggregator(() => true) : null;
        Lines.Before = (_, message) =>
        {
            if (!first.IsInstanceOfType(message))
                return;
            Lines.Before = null;
            throw new InvalidOperationException("Once.");
        };
        Open();

        AssertSum(ExpectEnd(), Cohort);
    }

    private static readonly (Type Event, bool IsInSum)[] HospitalEvents =
    [
        (typeof(MaskingEvent.MaskedReady), false),
        (typeof(MaskingEvent.SurvivorSetSigned), true),
        (typeof(MaskingEvent.SharesReleased), true),
    ];

    [Test]
    public void A_hospital_sends_nothing_it_failed_to_persist_and_the_others_finish_the_round([Range(0, 2)] int index)
    {
        var failing = Cohort[2];
        Journal.FailWrites(@event => HospitalEvents[index].Event.IsInstanceOfType(@event) && IsOf(failing, @event),
            times: 1);
        Watch(Agents[failing]);
        Open();
        ExpectTerminated(Agents[failing], TimeSpan.FromSeconds(20));
        AdvanceWhenAllAreDone();

        var ended = ExpectEnd();

        AssertSum(ended, HospitalEvents[index].IsInSum ? Cohort : Cohort.Remove(failing));
    }

    // No time passes here: nobody waits for a deadline.
    [Test]
    public void A_hospital_whose_trainer_fails_is_out_at_once_and_answers_the_next_offer(
        [Values(typeof(RoundProtocol.RoundOffered), typeof(Roster1), typeof(Inbox))] Type step)
    {
        var failing = Cohort[3];
        var (faults, models) = (new Faults(), new ModelCaches());
        models.Open("small").Add(step == typeof(RoundProtocol.RoundOffered)
            ? new GlobalModel(Model.Hash, new byte[2 * Model.Bytes], Model.Length, ElementType.Float64)
            : Model);
        Agents[failing].GracefulStop(TimeSpan.FromSeconds(10)).Wait(TimeSpan.FromSeconds(10));
        StartHospital(failing, models, security => security with { Random = faults, Spool = faults });
        Lines.Before = (hospital, message) =>
        {
            if (hospital == failing && message is not RoundProtocol.RoundOffered && step.IsInstanceOfType(message))
                faults.FailNext();
        };
        Open();

        var ended = ExpectEnd();

        AssertSum(ended, Cohort.Remove(failing));
        Assert.That(ended.Dropped.Single().Reason,
            Is.EqualTo(step == typeof(RoundProtocol.RoundOffered) ? DropReason.Refused : DropReason.Failed));
        Lines.Before = null;
        models.Open("small").Add(Model);
        Offer(Model, attempt: 2, round: 1);
        ExpectMsg<RoundProtocol.UpdateReady>(TimeSpan.FromSeconds(10));
    }

    [Test]
    public void A_hospital_that_fails_to_follow_the_sum_answers_the_next_offer()
    {
        Lines.Before = (_, message) =>
        {
            if (message is not RoundProtocol.SumPublished)
                return;
            Lines.Before = null;
            IsAnalysisBroken = true;
        };
        Open();
        ExpectEnd();
        IsAnalysisBroken = false;

        Offer(GlobalModel.Of([1, 2, 3, 4, 5]));

        ExpectMsg<RoundProtocol.ModelUnknown>(TimeSpan.FromSeconds(10));
    }

    [Test]
    public void A_hospital_that_restarted_repeats_its_masked_bytes_and_signs_but_releases_nothing()
    {
        // The hospital stops when the survivors are announced. Its masked update is stored, but its secrets are lost.
        var restarted = Cohort[4];
        Lines.Before = (hospital, message) =>
        {
            if (hospital != restarted || message is not Survivors)
                return;
            Lines.Before = null;
            Agents[restarted].GracefulStop(TimeSpan.FromSeconds(10)).Wait(TimeSpan.FromSeconds(10));
            StartHospital(restarted);
        };
        Open();

        AssertSum(ExpectEnd(), Cohort);
        Until(() => Lines.Said.Any(said => said is Withdrawal left && left.Hospital == restarted));
        Assert.That(Lines.Said.Any(said => said is Consistency consistency && consistency.Hospital == restarted),
            Is.True);
        Assert.That(Lines.Said.Any(said => said is UnmaskResponse response && response.Hospital == restarted),
            Is.False);
        Assert.That(Lines.Said.OfType<Withdrawal>().Where(left => left.Hospital == restarted)
            .Select(left => left.Code), Is.All.EqualTo(AbortCode.SecretsLost));
    }

    [Test]
    public void A_hospital_that_restarts_while_it_sends_its_masked_bytes_goes_on_and_is_in_the_sum()
    {
        var restarted = Cohort[4];
        Lines.Before = (hospital, message) =>
        {
            if (hospital != restarted || message is not RoundProtocol.UploadRequested)
                return;
            Lines.Before = null;
            Agents[restarted].GracefulStop(TimeSpan.FromSeconds(10)).Wait(TimeSpan.FromSeconds(10));
            StartHospital(restarted);
        };

        Open();

        AssertSum(ExpectEnd(), Cohort);
    }

    [Test]
    public void The_same_hospitals_rule_refuses_a_smaller_set_and_names_the_missing_hospital()
    {
        Restart(WithoutNoise.SameHospitals);
        Open();
        AssertSum(ExpectEnd(), Cohort);
        Parent.Send(Supervisor, new SupervisionProtocol.CloseRound(Id(1), null));
        Lines.Cut = (hospital, message) => hospital == Cohort[5] && message is RoundOpen;

        Open(attempt: 2);

        var failed = ExpectFailure();
        Assert.That(failed.Number, Is.EqualTo(SumFaults.SecaggLedgerConflict));
        Assert.That(failed.Reason, Does.Contain($"{Cohort[5]} (missing this time)"));
    }

    [Test]
    public void The_same_model_is_opened_again_over_the_same_set_with_new_keys_to_the_same_bytes()
    {
        Open();
        var first = ExpectEnd();
        Parent.Send(Supervisor, new SupervisionProtocol.CloseRound(Id(1), null));

        Open(attempt: 2);

        var second = ExpectEnd();
        Assert.That(second.SumHash, Is.EqualTo(first.SumHash));
        Assert.That(Lines.Said.OfType<Advertise>().Select(advert => advert.MaskKey).Distinct().Count(),
            Is.EqualTo(2 * Hospitals));
    }

    // After a reconnect, unacknowledged messages are resent. This test omits the receipt that ended the old session.
    [Test]
    public void Resent_messages_of_a_finished_session_do_not_disturb_the_open_session(
        [ValueSource(nameof(FirstMessageOfEachPhaseOfASession))] Type phase)
    {
        Open();
        AssertSum(ExpectEnd(), Cohort);
        var over = Lines.Sent.Where(sent => sent.Message is FromCoordinator or RoundProtocol.UploadRequested)
            .ToLookup(sent => sent.Hospital, sent => sent.Message);
        Lines.Before = (hospital, message) =>
        {
            if (!phase.IsInstanceOfType(message))
                return;
            foreach (var again in over[hospital])
                Agents[hospital].Tell(again, ActorRefs.NoSender);
        };

        Open(attempt: 2);

        AssertSum(ExpectEnd(), Cohort);
    }

    [Test]
    public void A_restarted_hospital_still_refuses_another_set()
    {
        Rule = WithoutNoise.SameHospitals;
        Open();
        ExpectEnd();
        Parent.Send(Supervisor, new SupervisionProtocol.CloseRound(Id(1), null));
        Restart(WithoutNoise.SameHospitals);
        Lines.Cut = (hospital, message) => hospital == Cohort[0] && message is RoundOpen;

        Open(attempt: 2);

        Assert.That(ExpectFailure().Number,
            Is.EqualTo(SumFaults.SecaggLedgerConflict));
    }

    [Test]
    public void No_hospital_sends_a_plain_update_even_on_request()
    {
        // The probe plays an aggregator that requests the upload at every step of the session.
        var asker = CreateTestProbe();
        Lines.Before = (hospital, message) =>
        {
            if (message is SignedMessage)
                Agents[hospital].Tell(new RoundProtocol.UploadRequested(Id(1), 0, 1000), asker);
        };
        Open();
        AssertSum(ExpectEnd(), Cohort);

        var sent = asker.ReceiveWhile<object>(_ => true, TimeSpan.FromMilliseconds(100));
        var plain = Sites.Select(site => Convert.ToHexString(Encoded(site))).ToArray();
        var masked = sent.OfType<MaskedChunk>().Select(chunk => Convert.ToHexString(chunk.Bytes.Span)).ToArray();
        Assert.That(masked, Is.Not.Empty);
        Assert.That(masked.Intersect(plain), Is.Empty);
    }

    [Test]
    public void A_hospital_trains_only_on_the_model_that_follows_from_the_sum_it_knows([Values] bool isRestarted)
    {
        Open();
        var right = Follow(ExpectEnd());
        var wrong = GlobalModel.Of([1, 2, 3, 4, 5]);
        if (isRestarted)
            Restart(WithoutNoise.AnyHospitals);

        Offer(wrong);
        Assert.That(ExpectMsg<RoundProtocol.Declined>(TimeSpan.FromSeconds(10)).Detail,
            Does.StartWith(SumFaults.SecaggModelChainBroken.Code()));
        Offer(right, attempt: 2);
        ExpectMsg<RoundProtocol.UpdateReady>(TimeSpan.FromSeconds(10));
    }

    // The sums of two models that differ by one bit would give the update of a hospital that is in one sum only.
    [Test]
    public void A_repeated_round_with_another_model_is_declined_by_every_hospital()
    {
        Open();
        ExpectEnd();
        Parent.Send(Supervisor, new SupervisionProtocol.CloseRound(Id(1), null));
        var twin = GlobalModel.Of([Math.BitIncrement(0.1), -0.2, 0.3, 0, 0.5]);
        Models.Open("small").Add(twin);

        Open(attempt: 2, model: twin);

        var failed = ExpectFailure();
        Assert.That(failed.Dropped, Has.Length.EqualTo(Hospitals));
        Assert.That(failed.Dropped.Select(drop => drop.Detail),
            Is.All.StartsWith(SumFaults.SecaggModelChainBroken.Code()));
    }

    [TestCase(true, TestName = "{m}(the hub keeps the sum to itself)")]
    [TestCase(false, TestName = "{m}(the hub leaves a round out)")]
    public void A_hospital_does_not_train_on_a_model_that_the_hub_chose(bool isSumKept)
    {
        Lines.Swallow = (hospital, message) =>
            isSumKept && hospital == Cohort[3] && message is RoundProtocol.SumPublished;
        Open();
        ExpectEnd();

        Offer(GlobalModel.Of([1, 2, 3, 4, 5]), round: isSumKept ? 2 : 3);

        var unknown = ExpectMsg<RoundProtocol.ModelUnknown>(TimeSpan.FromSeconds(10));
        Agents[Cohort[3]].Tell(new RoundProtocol.ModelProven(unknown.Id, unknown.Claim, []));
        Assert.That(ExpectMsg<RoundProtocol.Declined>(TimeSpan.FromSeconds(10)).Detail,
            Does.StartWith(SumFaults.SecaggModelChainBroken.Code()));
    }

    [Test]
    public void A_hospital_that_missed_the_sum_learns_the_next_model_from_those_who_computed_it()
    {
        var late = Cohort[3];
        Agents[late].GracefulStop(TimeSpan.FromSeconds(10)).Wait(TimeSpan.FromSeconds(10));
        // Give this hospital its own model cache, as on a separate machine. Simulated hospitals normally share one.
        var models = new ModelCaches();
        models.Open("small").Add(Model);
        StartHospital(late, models);
        Lines.Swallow = (hospital, message) => hospital == late && message is RoundProtocol.SumPublished;
        Open();
        var ended = ExpectEnd();
        Parent.Send(Supervisor, new SupervisionProtocol.CloseRound(Id(1), null));
        Lines.Swallow = null;
        var next = Follow(ended);
        Models.Open("small").Add(next);
        models.Open("small").Add(next);

        Open(model: next, round: 2, previousSum: ended.SumHash);

        Assert.That(ExpectEnd().Survivors, Is.EqualTo(Cohort));
        Assert.That(Lines.Said.OfType<RoundProtocol.ModelUnknown>().Select(unknown => unknown.Hospital),
            Is.EqualTo(new[] { late }));
    }

    [Test]
    public void A_round_ends_only_once_enough_hospitals_have_journaled_the_next_model()
    {
        Lines.Swallow = (hospital, message) => Cohort.IndexOf(hospital) > 1 && message is RoundProtocol.SumPublished;
        Open();
        Until(() => Lines.Said.OfType<RoundProtocol.SumApplied>().Count() == 2);
        AdvanceWhenAllAreDone();

        var failed = ExpectFailure();

        Assert.That(failed.Reason,
            Does.Contain("only 2 hospitals confirmed the next model").And.Contain("phase-deadline"));
    }

    [Test]
    public async Task A_round_waits_beyond_its_deadline_while_the_download_of_the_sum_makes_progress()
    {
        Lines.Swallow = (hospital, message) => Cohort.IndexOf(hospital) > 1 && message is RoundProtocol.SumPublished;
        Open();
        Until(() => Lines.Said.OfType<RoundProtocol.SumApplied>().Count() == 2);
        WaitUntilAllAreDone();

        Lines.SumBytesSent = 1;
        AdvanceWhenAllAreDone();

        var status = await Supervisor.Ask<RoundStatus>(new RoundStatusWanted());
        Assert.That(status.Phase, Is.EqualTo(RoundPhase.Unmask));
        AdvanceWhenAllAreDone();
        ExpectFailure();
    }

    [Test]
    public void A_masked_update_may_take_longer_than_the_deadline_while_it_makes_progress()
    {
        var (large, model) = Large();
        Lines.Before = (_, message) =>
        {
            // Each hospital needs 20 seconds for the second part of its update. Together they exceed the deadline.
            if (message is RoundProtocol.UploadRequested { FromOffset: 16 * ChunkSize })
                Advance(TimeSpan.FromSeconds(20));
        };

        Open(plan: large, model: model);

        Assert.That(ExpectEnd().Survivors, Is.EqualTo(Cohort));
        Assert.That(Lines.Sent.Count(sent => sent.Message is RoundProtocol.UploadRequested { FromOffset: > 0 }),
            Is.AtLeast(Hospitals));
    }

    [TestCase(WithoutNoise.AnyHospitals)]
    [TestCase(WithoutNoise.SameHospitals)]
    public void The_hospitals_rule_decides_whether_a_second_job_may_sum_another_set(WithoutNoise rule)
    {
        Restart(rule);
        Open();
        ExpectEnd();
        Parent.Send(Supervisor, new SupervisionProtocol.CloseRound(Id(1), null));
        Lines.Cut = (hospital, message) => hospital == Cohort[5] && message is RoundOpen;

        Open(attempt: 2, plan: OtherPlan);

        if (rule == WithoutNoise.AnyHospitals)
            Assert.That(ExpectEnd().Survivors, Is.EqualTo(Cohort.RemoveAt(5)));
        else
            Assert.That(ExpectFailure().Number,
                Is.EqualTo(SumFaults.SecaggLedgerConflict));
    }

    [Test]
    public void A_start_model_must_come_from_the_seed_be_listed_in_the_policy_or_be_signed_by_hospitals()
    {
        var listed = Plan;
        var seeded = Seeded.Named("seeded");
        var other = GlobalModel.Of([1, 2, 3, 4, 5]);

        Offer(Model, listed, round: 1);
        ExpectMsg<RoundProtocol.UpdateReady>(TimeSpan.FromSeconds(10));
        Offer(seeded.Open().Start(GlobalModel.None).Weights, seeded, round: 1);
        ExpectMsg<RoundProtocol.UpdateReady>(TimeSpan.FromSeconds(10));
        Offer(other, seeded.Named("another"), round: 1);
        ExpectMsg<RoundProtocol.Declined>(TimeSpan.FromSeconds(10));
        Offer(other, seeded.Named("unlisted").WithWeights(other.Hash), round: 1);
        Assert.That(ExpectMsg<RoundProtocol.ModelUnknown>(TimeSpan.FromSeconds(10)).Claim,
            Is.EqualTo(ModelClaim.OfStart(other.Hash)));
    }

    // The signatures are real, but they are about the start that the plan names.
    [Test]
    public void Signatures_for_the_start_that_a_plan_names_prove_no_other_model()
    {
        var named = GlobalModel.Of([5, 4, 3, 2, 1]);
        var claim = ModelClaim.OfStart(named.Hash);
        ImmutableArray<SurvivorSignature> signatures =
        [
            .. Cohort[..3].Select(hospital => new SurvivorSignature(
                hospital, Consortium.SecurityOf(hospital, Spools[hospital]).Key.Sign(claim.Statement()))),
        ];
        var plan = Plan.Named("crafted").WithWeights(named.Hash);

        Offer(GlobalModel.Of([1, 2, 3, 4, 5]), plan, round: 1);
        Lines.TryTell(
            Cohort[3], new RoundProtocol.ModelProven(new RoundId("crafted", 1, 1), claim, signatures), TestActor);

        Assert.That(ExpectMsg<RoundProtocol.Declined>(TimeSpan.FromSeconds(10)).Detail,
            Does.StartWith(SumFaults.SecaggModelChainBroken.Code()));
    }

    [Test]
    public void A_hospital_withdraws_from_a_session_with_weaker_thresholds_than_the_offer()
    {
        Open();
        ExpectEnd();
        var open = Lines.Sent.Select(sent => sent.Message).OfType<RoundOpen>().First();
        var weak =
            (open with { Spec = open.Spec with { Attempt = 2, Thresholds = new Thresholds(Hospitals, 1, 5, 5) } })
                .SignedBy(Consortium.Hub.Key);

        Agents[Cohort[0]].Tell(weak, TestActor);

        Assert.That(ExpectMsg<Withdrawal>(TimeSpan.FromSeconds(10)).Code, Is.EqualTo(AbortCode.PlanMismatch));
    }

    // A test case in which a hospital's correct answer is replaced by a wrong one.
    private static TestCaseData Wrong<TAnswer>(FaultNumber number, Func<TAnswer, TAnswer> change)
        where TAnswer : IWireMessage =>
        new TestCaseData(number, new Func<IWireMessage, IWireMessage>(
            said => said is TAnswer answer ? change(answer) : said)).SetArgDisplayNames($"{number}");

    // A model that is too large to send in a session's messages.
    private (SmallJob Plan, GlobalModel Model) Large()
    {
        var plan = Seeded.WithModel(model => model with { Kind = ModelKind.Mlp, Hidden = [50_000, 7] });
        var model = plan.Open().Start(GlobalModel.None).Weights;
        Models.Open("small").Add(model);
        return (plan, model);
    }

    private AggregatorNode Aggregator(Func<bool> isThere) =>
        new(Sys.ActorOf(AggregatorHost.Props(Consortium.Hub)), isThere);

    private static bool IsOf(HospitalId hospital, object @event) => @event switch
    {
        MaskingEvent.MaskedReady e => e.Message.Hospital == hospital,
        MaskingEvent.SurvivorSetSigned e => e.Message.Hospital == hospital,
        MaskingEvent.SharesReleased e => e.Message.Hospital == hospital,
        _ => false,
    };

    private static GlobalModel Follow(SupervisionProtocol.RoundEnded ended)
    {
        var round = Plan.Open().PlanRound(State.Empty with { Weights = Model }, Cohort);
        return round.Run.Fold(round, round.Code.Decode(ended.Residues.AsMemory(), ended.Survivors.Length)!).Weights;
    }

    /// <summary>A hospital's random source and spool, which can fail once with an unexpected exception.</summary>
    private sealed class Faults : IRandomSource, ISpool
    {
        private readonly MemorySpool _spool = new();
        private volatile bool _areDue;

        public void FailNext() => _areDue = true;

        public void Fill(Span<byte> bytes)
        {
            FailIfDue();
            SecureRandomSource.Instance.Fill(bytes);
        }

        public void Write(Digest name, byte[] bytes)
        {
            FailIfDue();
            _spool.Write(name, bytes);
        }

        public byte[]? Read(Digest name) => _spool.Read(name);

        public IEnumerable<ByteString> Read(Digest name, int offset, int size, int most) =>
            _spool.Read(name, offset, size, most);

        public void Remove(Digest name) => _spool.Remove(name);

        private void FailIfDue()
        {
            if (!_areDue)
                return;
            _areDue = false;
            throw new InvalidOperationException("Once.");
        }
    }
}
