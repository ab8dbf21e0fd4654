using System.Collections.Immutable;
using FedActors.Hub.RoundSupervisors;
using FedActors.Hub.Services;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using static FedActors.Protocol.Messages.KeyProtocol;

namespace FedActors.Hub.Coordinators;

/// <summary>
/// The hub's side of the <see cref="KeyProtocol"/>, which only sorts and relays messages. A key generation needs keys
/// from all its members, so if one fails after its announcement, the others start again without it.
/// </summary>
internal sealed class KeyAgreementRelay(RoundId id, RunningJob job, HubContext hub, ReactionBuilder effects)
{
    private const int MaxTries = 4;

    private readonly SortedDictionary<HospitalId, KeyAnnouncement> _announcements = [];
    private readonly SortedDictionary<HospitalId, Keys> _keys = [];
    private readonly SortedDictionary<HospitalId, Dropout> _excluded = [];
    private PendingHospitals _pending = null!;
    private Digest? _generation;                                                     // once the members are sent
    private long _ticket;
    private int _tries;
    private bool _hasNewHeads;

    public DateTimeOffset OpenedAt { get; private set; }

    /// <summary>Whether the key generation has begun, or cannot begin.</summary>
    public bool IsOver { get; private set; }

    /// <summary>Null unless the key generation has begun.</summary>
    public GenerationName? Generation { get; private set; }

    /// <summary>Whether the officer of a member sees the result before any researcher does.</summary>
    public bool HasReviewer => _announcements.Values.Any(announcement => announcement.Reviews);

    /// <summary>The hospitals that are no members, with the reasons.</summary>
    public ImmutableArray<Dropout> Excluded => [.. _excluded.Values];

    /// <summary>The question that begins a key generation for one hospital.</summary>
    public static AnnouncementRequested CreateQuestion(RoundId id, long ticket, RunningJob job, HospitalId hospital)
    {
        var signed = job.Signed;
        var ledgers = signed.Outline.HasNoise ? job.Witness.GetHeads(hospital) : [];
        return new(id, ticket, signed.Hash, job.Start.NominalPatients, [.. ledgers])
        {
            Submission = signed.Signature,
            Revision = job.Revisions.Current,
        };
    }

    public void Begin(IEnumerable<HospitalId> candidates, DateTimeOffset now)
    {
        OpenedAt = now;
        AskForAnnouncements(candidates, now);
    }

    public RoundStatus Describe(ImmutableArray<HospitalId> roster) =>
        new(id, RoundPhase.Keys, OpenedAt, _pending.Deadline, roster, Ready: [], Excluded);

    /// <summary>Takes an answer of a hospital, or the message of a timer.</summary>
    public void Receive(object input, DateTimeOffset now)
    {
        switch (input)
        {
            case AnnouncementSent sent
                when _generation is null && sent.Ticket == _ticket && _pending.Take(sent.Hospital):
                OnAnswer(sent);
                break;
            case Keys keys when keys.Generation == _generation && _pending.Take(keys.Hospital):
                Take(keys);
                break;
            // Without a question about keys, this is a late answer to an earlier question.
            case RoundProtocol.Declined { Reason: DropReason.NeedsKeys } when _generation is null:
                return;
            case RoundProtocol.Declined declined when declined.Id == id && _pending.Awaited.Contains(declined.Hospital):
                _hasNewHeads |= RecordLedgerHead(declined.Ledger);
                _pending.Drop(_pending.Describe(declined));
                break;
            case Signal.Undelivered { Message: AnnouncementRequested or Members } lost
                when _pending.Awaited.Contains(lost.Hospital):
                _pending.DropAbsent(lost.Hospital);
                break;
            case PendingHospitals.Due:
            case PendingHospitals.Tick when _pending.AwaitsOnlyGone:
                _pending.DropSilent();
                break;
        }
        AdvanceStep(now);
    }

    /// <summary>Stops the timers.</summary>
    public void Cancel() => _pending.End();

    private void AskForAnnouncements(IEnumerable<HospitalId> candidates, DateTimeOffset now)
    {
        var hospitals = candidates.ToList();
        _tries++;
        _ticket = now.UtcTicks + _tries;
        _generation = null;
        _hasNewHeads = false;
        _announcements.Clear();
        _keys.Clear();
        _pending = new PendingHospitals(id.Job, job.Terms.PhaseDeadline, hub.Hospitals, effects);
        _pending.Begin(RoundPhase.Keys, hospitals, job.Terms.PhaseDeadline, now);
        foreach (var hospital in hospitals)
            effects.Tell(hospital, CreateQuestion(id, _ticket, job, hospital));
        AdvanceStep(now);
    }

    private void OnAnswer(AnnouncementSent sent)
    {
        var announcement = sent.Announcement;
        job.Revisions.Remember(sent);
        if (hub.HospitalsUseMasks
            && (announcement.Job != job.Signed.Hash || !announcement.HasValidSignature(hub.Identity.Roster)))
            _pending.Drop(
                announcement.Hospital, SumFaults.SecaggBadSignature, "It has not signed its key for this job.");
        else if (!job.IsConcluding && job.Revisions.Check(sent) is { } mismatch)
            _pending.Drop(mismatch);
        else
            _announcements[announcement.Hospital] = announcement;
    }

    private void Take(Keys keys)
    {
        var others = _announcements.Keys.Where(member => member != keys.Hospital);
        if (keys.Envelopes.Select(envelope => envelope.To).SequenceEqual(others)
            && keys.Envelopes.All(keyEnvelope => keyEnvelope.From == keys.Hospital))
            _keys[keys.Hospital] = keys;
        else
            _pending.Drop(keys.Hospital, SumFaults.SecaggMalformed, "It has not sent one parcel for each member.");
    }

    private bool RecordLedgerHead(SignedLedgerHead? head)
    {
        var newHeads = job.Witness.SelectNewVerifiedHeads(head is null ? [] : [head], hub.Identity.Roster);
        job.Witness = job.Witness.Remember(newHeads);
        return !newHeads.IsEmpty;
    }

    private void AdvanceStep(DateTimeOffset now)
    {
        if (IsOver || _pending.Awaited.Count > 0)
            return;
        if (_generation is null)
            SendMembers(now);
        else if (_keys.Count == _announcements.Count)
            SendKeys();
        else
            TryAgain(now);
    }

    private void SendMembers(DateTimeOffset now)
    {
        foreach (var dropout in _pending.Dropped)
            _excluded[dropout.Hospital] = dropout;
        ImmutableArray<KeyAnnouncement> announcements = [.. _announcements.Values];
        if (announcements.IsEmpty)
            End(generation: null);
        else if (!hub.HospitalsUseMasks)
            End(CreateGenerationName(id: default, keyId: default));
        else if (announcements.All(announcement => announcement.LastRound < id.Round - 1))
            ExcludeAll(announcements);
        else
        {
            _generation = KeyAnnouncement.ComputeGenerationId(announcements);
            _pending.Begin(RoundPhase.Keys, _announcements.Keys, job.Terms.PhaseDeadline, now);
            var members = new Members(id, announcements);
            foreach (var member in _announcements.Keys)
                effects.Tell(member, members);
        }
    }

    // None of these hospitals took part in the last sum. A key generation among them would permanently expire the job's
    // keys before that sum, and no hospital could catch up afterwards.
    private void ExcludeAll(ImmutableArray<KeyAnnouncement> announcements)
    {
        foreach (var hospital in announcements.Select(announcement => announcement.Hospital))
            _excluded[hospital] = Dropout.NotAsked(hospital, RoundPhase.Keys, "it needs a hospital of the last sum");
        End(generation: null);
    }

    private void SendKeys()
    {
        var envelopes = _keys.Values.SelectMany(keys => keys.Envelopes).ToLookup(envelope => envelope.To);
        foreach (var member in _announcements.Keys)
            effects.Tell(member, new AllKeys(id, _generation!.Value, [.. envelopes[member]]));
        End(CreateGenerationName(_generation!.Value, _keys.Values.First().KeyId));
    }

    // A hospital that has restarted gets another question. So do all, if one has shown that a ledger is behind.
    private void TryAgain(DateTimeOffset now)
    {
        var failed = _pending.Dropped.Where(dropout => _announcements.ContainsKey(dropout.Hospital)).ToList();
        var isLast = _tries >= MaxTries;
        foreach (var dropout in failed.Where(dropout => isLast || !MayTryAgain(dropout)))
            _excluded[dropout.Hospital] = dropout;
        if (isLast)
            End(generation: null);
        else
            AskForAnnouncements(_announcements.Keys.Except(_excluded.Keys), now);
    }

    private bool MayTryAgain(Dropout dropout) =>
        dropout.Reason == DropReason.NeedsKeys
        || dropout.Number == SumFaults.SecaggOwnKeyAltered
        || (_hasNewHeads && dropout.Number == SumFaults.SecaggLedgerBehind);

    private GenerationName CreateGenerationName(Digest id, Digest keyId)
    {
        ImmutableArray<HospitalId> members = [.. _announcements.Keys];
        return new GenerationName(id, keyId, members, hub.Identity.Roster.HashKeys(members));
    }

    private void End(GenerationName? generation)
    {
        Generation = generation;
        IsOver = true;
        _pending.End();
    }
}
