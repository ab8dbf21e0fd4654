using System.Collections.Immutable;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Studies;

namespace FedActors.Protocol.SecureSum;

/// <summary>
/// A hospital's fresh public keys for one key generation, with the facts about it that the other members need.
/// </summary>
/// <param name="Job">As <see cref="SignedJob.Hash"/>.</param>
/// <param name="LastRound">The last round of the job that the hospital has answered or folded; 0 if there is none.
/// </param>
/// <param name="Reviews">Whether its officer sees a result before any researcher does.</param>
/// <param name="Ledger">The head of its privacy ledger; null in a job without differential privacy.</param>
public sealed record KeyAnnouncement(
    Digest Job, HospitalId Hospital, HybridPublicKey Key, int LastRound, bool Reviews, SignedLedgerHead? Ledger)
{
    /// <summary>The hospital's signature of all other fields.</summary>
    public Signature Signature { get; init; }

    /// <summary>The name of the key generation with these members.</summary>
    public static Digest ComputeGenerationId(ImmutableArray<KeyAnnouncement> announcements)
    {
        var writer = new CanonicalWriter("FA/epoch/v1").Int32(announcements.Length);
        foreach (var announcement in announcements)
            writer.Digest(announcement.ComputeHash());
        return writer.ToDigest();
    }

    /// <summary>Signs the key announcement with the hospital's key.</summary>
    public KeyAnnouncement SignedBy(SigningKey key) => this with { Signature = key.Sign(ComputeHash()) };

    /// <summary>Whether the hospital of this name has signed the key announcement.</summary>
    public bool HasValidSignature(Roster roster) => roster.KeyOf(Hospital)?.Verify(ComputeHash(), Signature) == true;

    private Digest ComputeHash()
    {
        var writer = new CanonicalWriter("FA/hello/v1").Digest(Job).Hospital(Hospital);
        Key.WriteTo(writer).Int32(LastRound).Flag(Reviews);
        return SignedLedgerHead.Write(Ledger, writer).ToDigest();
    }
}

/// <summary>
/// The key material that one member of a key generation sends to another. Each envelope is signed separately, so a
/// hospital needs only those addressed to it.
/// </summary>
/// <param name="Ciphertext">The ML-KEM ciphertext.</param>
/// <param name="Box">All job keys that the sender has, encrypted.</param>
/// <param name="KeyId">From the first member: the id of the key generation's job key. Otherwise default.</param>
public sealed record KeyEnvelope(HospitalId From, HospitalId To, ByteString Ciphertext, ByteString Box, Digest KeyId)
{
    /// <summary>The sender's own head, and the heads that it remembers of the receiver. The hub cannot remove them.
    /// </summary>
    public ImmutableArray<RecordHead> Heads { get; init; } = [];

    /// <summary>The sender's signature of all other fields, and of the key generation's name.</summary>
    public Signature Signature { get; init; }

    /// <summary>Signs the envelope for one key generation with the sender's key.</summary>
    public KeyEnvelope SignedBy(SigningKey key, Digest generation) =>
        this with { Signature = key.Sign(ComputeHash(generation)) };

    /// <summary>Whether the sender has signed the envelope for this key generation.</summary>
    public bool HasValidSignature(Roster roster, Digest generation) =>
        roster.KeyOf(From)?.Verify(ComputeHash(generation), Signature) == true;

    private Digest ComputeHash(Digest generation)
    {
        var writer = new CanonicalWriter("FA/parcel/v1").Digest(generation).Hospital(From).Hospital(To);
        writer.Bytes(Ciphertext).Bytes(Box).Digest(KeyId).Int32(Heads.Length);
        foreach (var head in Heads)
            writer.Digest(head.ComputeHash()).Bytes(head.Signature.Span);
        return writer.ToDigest();
    }
}
