using System.Collections.Immutable;
using System.Security.Cryptography;
using FedActors.Core.Privacy.Ledgers;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Hospital.Releases;
using FedActors.Hospital.Site;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Exchanges;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hospital.SecureAggregation;

/// <summary>
/// A hospital's secure aggregation client for one job. It holds the job keys from the key file, the current key
/// generation and the open attempt. See SecureAggregation.md.
/// </summary>
internal sealed class SecureAggregationClient : ISumProtection
{
    private JobKeys? _keys;

    // The hospitals whose newest announcement says that they review no result. The key file holds them too.
    private ImmutableSortedSet<HospitalId> _nonReviewingHospitals = [];
    private Handshake? _handshake;
    private KeyGeneration? _generation;
    private GuardedAttempt? _guarded;

    public void HandleKeyMessage(IRoundMessage message, int lastRound, AggregationContext context)
    {
        if (message is KeyProtocol.AnnouncementRequested request)
        {
            context.Reply(BeginKeyExchange(request, lastRound, context));
            return;
        }

        // Connections repeat messages.
        if (message is KeyProtocol.AllKeys { Generation: var named } && named != _handshake?.Exchange.Sent?.Generation)
            return;
        var handshake = _handshake ?? throw CreateMissingKeysException();
        try
        {
            if (message is KeyProtocol.Members members)
                context.Reply(Answer(members, handshake, context));
            else
                Complete((KeyProtocol.AllKeys)message, handshake, context);
        }
        catch (Exception e) when (e is FaultException or RoundRefusedException)
        {
            EndKeyExchange();
            throw;
        }
    }

    public SecretKey RequireGeneration(Digest generation, AggregationContext context) =>
        GetGeneration(context).Id == generation ? _keys!.Find(_generation!.KeyId)! : throw CreateMissingKeysException();

    public void RequireValidOffer(RoundOffer offer, RoundTask round, LastRelease last, AggregationContext context)
    {
        GetGeneration(context).RequireUnusedLinks(offer);
        if (OfferRules.Check(offer, round, last, context.SignedJob, context.StudyHospitals) is { } refusal)
            throw new RoundRefusedException(refusal);
    }

    public ReadOnlyMemory<byte>? Open(SealedSum sum, SumShape shape, AggregationContext context, out bool isWellFormed)
    {
        var offer = sum.Offer;
        GetGeneration(context);
        if (_keys!.FindValid(offer) is not { } key)
            throw new RoundRefusedException(DropReason.CannotCatchUp, SumFaults.CannotCatchUp,
                $"No other hospital has given this hospital a key for the sum of aggregation {offer.Id.Round}.");
        var cipher = new SumCipher(key, offer, shape);
        isWellFormed = cipher.MatchesOffer(sum)
            && OfferRules.CheckHospitals(offer, context.SignedJob, context.StudyHospitals) is null;
        if (!isWellFormed || cipher.Open(sum) is not { } words)
            return null;
        return words;
    }

    public IRoundAnswer Mask(RoundOffer offer, SumShape shape, byte[] vector, AggregationContext context)
    {
        EndAttempt();
        var cipher = new SumCipher(RequireGeneration(offer.Generation, context), offer, shape);
        var keys = _generation!.Use(offer, cipher);
        var ledgerHead = context.SignedJob.Outline.HasNoise ? context.Site.SignLedgerHead() : null;
        var padded = Pad(vector, shape);
        if (!offer.IsGuarded)
            return keys.MaskDirectly(padded, ledgerHead);
        _guarded = new GuardedAttempt(keys, padded, ledgerHead, context.Random);
        return _guarded.Deal;
    }

    public IRoundAnswer Answer(IRoundMessage question, AggregationContext context)
    {
        GetGeneration(context);
        if (_guarded is not { } attempt || attempt.Id != question.Id)
            throw CreateMissingKeysException();
        try
        {
            return question switch
            {
                RoundProtocol.Inbox inbox => attempt.Answer(inbox),
                RoundProtocol.Survivors survivors => attempt.Answer(survivors, context.Site.Security.Key),
                _ => attempt.Answer((RoundProtocol.UnmaskRequest)question, context.Roster),
            };
        }
        catch (FaultException)
        {
            EndAttempt();
            throw;
        }
    }

    public void EndAttempt()
    {
        _guarded?.Dispose();
        _guarded = null;
    }

    // A hospital whose announcement this hospital has never seen counts as reviewing. The voters come from the first
    // sum, because the results of all rounds share it.
    public ReleaseRule ChooseReleaseRule(JobHistory history, AggregationContext context)
    {
        var reviewers = history.Hospitals.Except(_nonReviewingHospitals);
        var hasVoters = !context.SignedJob.Outline.HasNoise && !history.Rounds.IsEmpty;
        return new ReleaseRule([.. reviewers], hasVoters ? history.Rounds[0].Included : []);
    }

    public void Dispose()
    {
        EndKeyExchange();
        EndGeneration();
        _keys?.Dispose();
        _keys = null;
    }

    private static RoundRefusedException CreateMissingKeysException() => new(
        DropReason.NeedsKeys, SumFaults.SecaggSecretsLost, "The hospital was restarted during the job.");

    // The masks cover the zeros too.
    private static byte[] Pad(byte[] vector, SumShape shape)
    {
        if (vector.Length == shape.Bytes)
            return vector;
        var padded = new byte[shape.Bytes];
        vector.CopyTo(padded, 0);
        CryptographicOperations.ZeroMemory(vector);
        return padded;
    }

    private KeyProtocol.AnnouncementSent BeginKeyExchange(
        KeyProtocol.AnnouncementRequested request, int lastRound, AggregationContext context)
    {
        if (_handshake?.Ticket != request.Ticket)
        {
            EndKeyExchange();
            _keys ??= LoadKeys(context);
            var head = context.SignedJob.Outline.HasNoise ? VerifyAndSignLedgerHead(request, context) : null;
            var reviews = context.Site.ReviewsResults;
            var exchange = new KeyExchange(context.Site.ToSigner(), context.SignedJob.Hash, lastRound, reviews, head);
            _handshake = new Handshake(request.Ticket, exchange, context.Witness);
        }
        return new KeyProtocol.AnnouncementSent(request.Id, request.Ticket, _handshake.Exchange.Announcement)
        {
            Revision = context.Authorization.Revision,
        };
    }

    // The ledger must contain every head that this hospital has signed.
    private static SignedLedgerHead VerifyAndSignLedgerHead(
        KeyProtocol.AnnouncementRequested request, AggregationContext context)
    {
        var rules = context.Site.Privacy;
        var refusal = rules?.ForRound(context.Site.Security.Key.Public) is { } privacy
            ? privacy.CheckWitnessedHeads(request.Ledgers, context.Hospital)
            : rules?.Unavailable ?? new PrivacyRefusal.PolicyMissing();
        if (refusal is not null)
            throw new RoundRefusedException(RoundRefusal.Of(refusal));
        return context.Site.SignLedgerHead()!;
    }

    private KeyProtocol.Keys Answer(KeyProtocol.Members members, Handshake handshake, AggregationContext context)
    {
        if (context.Site.RollbackDetector is { } rollbackDetector)
        {
            var ownHead = context.UseDisk(rollbackDetector.Sign);
            handshake.Exchange.GetWitnessedHeads = (receiver, all) =>
                rollbackDetector.ListHeadsFor(ownHead, receiver, all);
        }
        var keys = handshake.Exchange.Answer(members, context.StudyHospitals, _keys!, context.Site.ToSigner());
        if (!context.SignedJob.Outline.HasNoise)
            return keys;
        foreach (var announcement in members.Announcements.Where(
            keyAnnouncement => keyAnnouncement.Hospital != context.Hospital))
            CheckLedger(announcement, handshake.Witness, context.Roster);
        return keys;
    }

    private static void CheckLedger(KeyAnnouncement announcement, LedgerWitness witness, Roster roster)
    {
        var isShown = announcement.Ledger is { } head && head.Hospital == announcement.Hospital
            && head.IsSignedBy(roster.KeyOf(announcement.Hospital)!);
        var conflictingHead = witness.FindConflictingHead(announcement.Hospital, announcement.Ledger);
        if (isShown && conflictingHead is null)
            return;
        var refusal = RoundRefusal.Of(DropReason.Withdrew, SumFaults.SecaggLedgerBehind,
            $"The privacy ledger of {announcement.Hospital} is missing, or lacks a record that this hospital has "
                + "seen.");
        throw new RoundRefusedException(refusal with { Ledger = conflictingHead });
    }

    private void Complete(KeyProtocol.AllKeys all, Handshake handshake, AggregationContext context)
    {
        var generation = handshake.Exchange.Complete(all.Envelopes, _keys!, context.Site.ToSigner());
        EndKeyExchange();
        EndGeneration();
        context.Tell(new AggregationNotification.NewGeneration());
        var reviewing = generation.Announcements.Where(announcement => announcement.Reviews)
            .Select(keyAnnouncement => keyAnnouncement.Hospital);
        _nonReviewingHospitals = _nonReviewingHospitals.Union(generation.Members).Except(reviewing);
        // Without its key file, the hospital must not upload.
        try
        {
            // If a member remembers a lost head, the machine leaves the job before it hears of this key generation.
            context.UseDisk(() => context.Site.RollbackDetector?.Receive(all.Envelopes));
            SaveKeys(context);
            _generation = generation;
        }
        catch (RoundRefusedException)
        {
            generation.Dispose();
            throw;
        }

        ImmutableArray<SignedLedgerHead> heads =
            [.. generation.Announcements.Select(announcement => announcement.Ledger).OfType<SignedLedgerHead>()];
        if (context.Witness.SelectNewVerifiedHeads(
            heads.RemoveAll(head => head.Hospital == context.Hospital), context.Roster) is [_, ..] newHeads)
            context.Effects.Write(new LedgerHeadsSeen(newHeads));
    }

    private JobKeys LoadKeys(AggregationContext context) =>
        context.Read(context.JobName, JobFileKind.Keys, ImportKeys) ?? new JobKeys();

    private JobKeys? ImportKeys(IReadOnlyList<byte[]> parts)
    {
        if (parts is not [var secret, var json] || OutcomeJson.Read<HospitalId[]>(json) is not { } nonReviewing)
            return null;
        var keys = new JobKeys();
        keys.Import(secret);
        CryptographicOperations.ZeroMemory(secret);
        _nonReviewingHospitals = [.. nonReviewing];
        return keys;
    }

    private void SaveKeys(AggregationContext context)
    {
        using var exported = _keys!.Export();
        var secret = exported.Span.ToArray();
        try
        {
            context.Write(
                context.JobName, JobFileKind.Keys, secret, OutcomeJson.Write(_nonReviewingHospitals.ToArray()));
        }
        finally
        {
            CryptographicOperations.ZeroMemory(secret);
        }
    }

    private KeyGeneration GetGeneration(AggregationContext context)
    {
        if (_generation?.HasSameMembers(context.Roster) == false)
        {
            EndGeneration();
            throw new RoundRefusedException(new RoundRefusal(DropReason.NeedsKeys, "The job's members have changed."));
        }
        return _generation ?? throw CreateMissingKeysException();
    }

    private void EndKeyExchange()
    {
        _handshake?.Exchange.Dispose();
        _handshake = null;
    }

    private void EndGeneration()
    {
        EndAttempt();
        _generation?.Dispose();
        _generation = null;
    }

    /// <param name="Witness">As it was before this hospital's announcement. A head from another job's later round would
    /// make the other announcements look old.</param>
    private sealed record Handshake(long Ticket, KeyExchange Exchange, LedgerWitness Witness);
}
