//  The beginning of a key generation
//      Every pair of hospitals agrees on a link. Every hospital learns all job keys that any member has, and a new one.
//      The older keys end at the round that their holders have reached.
//  Cost:     for each other member one ECDH, one encapsulation, one decapsulation, one signature and two verifications.
//  Proof:    SecureAggregation.md, "Key generation"

using System.Collections.Immutable;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;

namespace FedActors.Protocol.Exchanges;

/// <summary>
/// One hospital's side of the <see cref="KeyProtocol"/>. Each instance handles one <see cref="Announcement"/> and at
/// most one member list. Not thread-safe.
/// </summary>
public sealed class KeyExchange : IDisposable
{
    private readonly HybridKey _key;
    private readonly Dictionary<HospitalId, Pair> _pairs = [];
    private ImmutableArray<KeyAnnouncement> _announcements = [];
    private ImmutableArray<HospitalId> _members = [];
    private SecretKey? _newKey;

    /// <inheritdoc cref="SecureSum.KeyAnnouncement" path="/param"/>
    public KeyExchange(Signer self, Digest job, int lastRound, bool reviews, SignedLedgerHead? ledger)
    {
        _key = HybridKey.Generate(self.Random);
        Announcement = new KeyAnnouncement(job, self.Hospital, _key.Public, lastRound, reviews, ledger)
            .SignedBy(self.Key);
    }

    /// <summary>This hospital's signed public keys.</summary>
    public KeyAnnouncement Announcement { get; }

    /// <summary>Gives the <see cref="KeyEnvelope.Heads"/> for one receiver, among all members.</summary>
    public Func<HospitalId, ImmutableArray<HospitalId>, ImmutableArray<RecordHead>> GetWitnessedHeads { get; set; } =
        (_, _) => [];

    /// <summary>The answer to the members; null before <see cref="Answer"/>.</summary>
    public KeyProtocol.Keys? Sent { get; private set; }

    /// <summary>Checks the members, and packs an envelope for each. The same members get the same answer
    /// again.</summary>
    /// <param name="studyHospitals">The hospitals of the job's study, sorted.</param>
    /// <exception cref="FaultException">The list is refused. Dispose this object then.</exception>
    public KeyProtocol.Keys Answer(
        KeyProtocol.Members members, ImmutableArray<HospitalId> studyHospitals, JobKeys jobKeys, Signer self)
    {
        var generation = KeyAnnouncement.ComputeGenerationId(members.Announcements);
        if (Sent?.Generation == generation)
            return Sent;
        if (Sent is not null)
            throw SumFaults.Refuse(SumFaults.SecaggEquivocation, "The hub sent two lists of members.");
        ValidateAnnouncements(members.Announcements, studyHospitals, self.Roster);
        _announcements = members.Announcements;
        _members = [.. _announcements.Select(announcement => announcement.Hospital)];
        if (_announcements[0].Hospital == self.Hospital)
            _newKey = SecretKey.Generate(self.Random);
        var keyId = _newKey?.ComputeKeyId() ?? default;
        using var keys = jobKeys.Export(_newKey);
        ImmutableArray<KeyEnvelope> envelopes =
            [.. Others.Select(other => CreateEnvelope(other, generation, keyId, keys, self))];
        return Sent = new KeyProtocol.Keys(members.Id, self.Hospital, generation, keyId, envelopes);
    }

    /// <summary>Opens the envelopes of all other members. Dispose this object afterwards.</summary>
    /// <param name="jobKeys">Gets all keys from the envelopes, and the last rounds of all but the new one. Store them
    /// before the key generation's first upload.</param>
    /// <exception cref="FaultException">An envelope is missing or wrong.</exception>
    public KeyGeneration Complete(ImmutableArray<KeyEnvelope> envelopes, JobKeys jobKeys, Signer self)
    {
        var generation = Sent!.Generation;
        if (!envelopes.Select(envelope => envelope.From).SequenceEqual(Others.Select(other => other.Hospital)))
            throw SumFaults.Refuse(SumFaults.SecaggViewMismatch, "The keys of a member are missing.");
        foreach (var keyEnvelope in envelopes)
            OpenEnvelope(keyEnvelope, generation, self);
        var keyId = _newKey is null ? CheckNewKey(envelopes[0], jobKeys) : Sent.KeyId;
        using var olderKeys = CollectOlderKeys(jobKeys);
        jobKeys.Import(olderKeys.Span);
        jobKeys.Add(_newKey is null ? _pairs[envelopes[0].From].Keys![^SecretKey.Size..] : _newKey.Span);
        var links = _pairs.ToDictionary(
            pair => pair.Key, pair => pair.Value.DeriveLink(generation, self.Hospital < pair.Key));
        return new KeyGeneration(generation, keyId, _announcements, links, self);
    }

    /// <summary>Erases the secrets.</summary>
    public void Dispose()
    {
        _key.Dispose();
        _newKey?.Dispose();
        foreach (var pair in _pairs.Values)
            pair.Dispose();
    }

    /// <summary>A name without any secret.</summary>
    public override string ToString() => "key exchange";

    private IEnumerable<KeyAnnouncement> Others =>
        _announcements.Where(announcement => announcement.Hospital != Announcement.Hospital);

    private void ValidateAnnouncements(
        ImmutableArray<KeyAnnouncement> announcements, ImmutableArray<HospitalId> studyHospitals, Roster roster)
    {
        ImmutableArray<HospitalId> names = [.. announcements.Select(announcement => announcement.Hospital)];
        if (names.Length > Thresholds.MaxHospitals || !HospitalSet.IsSortedSubset(names, studyHospitals))
            throw SumFaults.Refuse(
                SumFaults.SecaggNotInvited, "The members are not hospitals of the study, or one is named twice.");
        if (!announcements.Contains(Announcement))
            throw SumFaults.Refuse(SumFaults.SecaggOwnKeyAltered, "The members lack this hospital's newest key.");
        if (announcements.FirstOrDefault(keyAnnouncement =>
            keyAnnouncement.Job != Announcement.Job || !keyAnnouncement.HasValidSignature(roster)) is { } forged)
            throw SumFaults.Refuse(
                SumFaults.SecaggBadSignature, $"{forged.Hospital} has not signed its key for this job.");
    }

    private KeyEnvelope CreateEnvelope(
        KeyAnnouncement other, Digest generation, Digest keyId, SecretBuffer keys, Signer self)
    {
        try
        {
            var encapsulated = other.Key.Encapsulate(self.Random);
            var pair = new Pair(_key.Agree(other.Key.Curve), encapsulated.Secret);
            _pairs.Add(other.Hospital, pair);
            using var boxKey = pair.DeriveEnvelopeKey(generation, pair.Sent, self.Hospital, other.Hospital);
            var box = Cipher.Encrypt(boxKey, keys.Span, self.Random);
            var heads = GetWitnessedHeads(other.Hospital, _members);
            return new KeyEnvelope(self.Hospital, other.Hospital, encapsulated.Ciphertext, box, keyId) { Heads = heads }
                .SignedBy(self.Key, generation);
        }
        catch (ArgumentException)
        {
            throw SumFaults.Refuse(SumFaults.SecaggBadKey, $"The key of {other.Hospital} is not valid.");
        }
    }

    private void OpenEnvelope(KeyEnvelope envelope, Digest generation, Signer self)
    {
        if (envelope.To != self.Hospital || !envelope.HasValidSignature(self.Roster, generation))
            throw SumFaults.Refuse(
                SumFaults.SecaggBadSignature, $"{envelope.From} has not signed its keys for this key generation.");
        if (envelope.Ciphertext.Length != MlKem.CiphertextSize)
            throw SumFaults.Refuse(SumFaults.SecaggBadKey, $"The ciphertext of {envelope.From} has the wrong length.");
        var pair = _pairs[envelope.From];
        pair.Received = _key.Decapsulate(envelope.Ciphertext);
        using var boxKey = pair.DeriveEnvelopeKey(generation, pair.Received, envelope.From, self.Hospital);
        pair.Keys = Cipher.Decrypt(boxKey, envelope.Box)
            ?? throw SumFaults.Refuse(SumFaults.SecaggBadKey, $"The job keys of {envelope.From} cannot be opened.");
    }

    // Each key ends at the highest round that a member with this key has reached. A member without the key must not
    // count: it may have gone on for many rounds since a holder of the key was revoked.
    private SecretBuffer CollectOlderKeys(JobKeys jobKeys)
    {
        using var ownKeys = jobKeys.Export();
        using var mergedKeys = new JobKeys();
        foreach (var announcement in _announcements.OrderByDescending(keyAnnouncement => keyAnnouncement.LastRound))
            mergedKeys.Import(announcement.Hospital == Announcement.Hospital
                ? ownKeys.Span : ReadOlderKeys(announcement.Hospital), announcement.LastRound);
        return mergedKeys.Export();
    }

    private Span<byte> ReadOlderKeys(HospitalId member)
    {
        var keys = _pairs[member].Keys!;
        return member == _announcements[0].Hospital ? keys[..^SecretKey.Size] : keys.Span;
    }

    // Checks that the first member has sent the key that it names, and that this key is new. Former members would know
    // an older key.
    private Digest CheckNewKey(KeyEnvelope first, JobKeys jobKeys)
    {
        var keys = _pairs[first.From].Keys!;
        using var last = keys.Length < SecretKey.Size ? null : SecretKey.Copy(keys[^SecretKey.Size..]);
        if (last?.ComputeKeyId() != first.KeyId || jobKeys.Find(first.KeyId) is not null)
            throw SumFaults.Refuse(SumFaults.SecaggBadKey, $"{first.From} has not sent the new key that it refers to.");
        return first.KeyId;
    }

    /// <summary>The secrets that this hospital shares with one other member.</summary>
    /// <param name="ecdhSecret">From ECDH.</param>
    /// <param name="sent">The ML-KEM secret that this hospital has drawn.</param>
    internal sealed class Pair(SecretKey ecdhSecret, SecretKey sent) : IDisposable
    {
        public SecretKey Sent => sent;

        /// <summary>The ML-KEM secret that the other member has drawn.</summary>
        public SecretKey? Received { get; set; }

        /// <summary>The content of the other member's box.</summary>
        public SecretBuffer? Keys { get; set; }

        public SecretKey DeriveEnvelopeKey(Digest generation, SecretKey kemSecret, HospitalId from, HospitalId to)
        {
            using var root = SecretKey.Extract(generation, WriteSecrets().Bytes(kemSecret.Span));
            return root.Derive(new CanonicalWriter("FA/ring/v1").Hospital(from).Hospital(to));
        }

        /// <param name="isFirst">Whether this hospital's name comes before the other one's.</param>
        public SecretKey DeriveLink(Digest generation, bool isFirst)
        {
            var (first, second) = isFirst ? (sent, Received!) : (Received!, sent);
            using var root = SecretKey.Extract(generation, WriteSecrets().Bytes(first.Span).Bytes(second.Span));
            return root.Derive(new CanonicalWriter("FA/chain/v1"));
        }

        public void Dispose()
        {
            ecdhSecret.Dispose();
            sent.Dispose();
            Received?.Dispose();
            Keys?.Dispose();
        }

        private CanonicalWriter WriteSecrets() => new CanonicalWriter("FA/secrets/v1").Bytes(ecdhSecret.Span);
    }
}
