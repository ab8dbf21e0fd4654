using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;

namespace FedActors.Protocol.SecureSum;

/// <summary>
/// The hub's invitation to one attempt at a round. It contains only the hub's own choices, and no job state, state hash
/// or query.
/// </summary>
/// <param name="KeyId">The id of the key generation's job key.</param>
/// <param name="Serial">From 1. It grows with every attempt of the key generation.</param>
/// <param name="IsGuarded">Whether the hospitals deal secret shares, so that the attempt survives dropouts.</param>
/// <param name="Participants">The hospitals that the round has chosen, sorted. The code, the noise and the thresholds
/// follow from their number. So they stay the same while a hospital is away.</param>
/// <param name="Invited">The participants that are asked, sorted. All are members of the key generation.</param>
/// <param name="Draw">If the participants are a share of the hospitals: the round of training that it was drawn for.
/// Otherwise 0. </param>
public sealed record RoundOffer(
    RoundId Id, Digest Generation, Digest KeyId, long Serial, bool IsGuarded,
    ImmutableArray<HospitalId> Participants, ImmutableArray<HospitalId> Invited, int Draw = 0)
{
    private static readonly ConditionalWeakTable<RoundOffer, StrongBox<Digest>> Hashes = [];

    /// <summary>Whether the round ends the job's current stage early, because hospitals cannot pay for its next step.
    /// They then send zeros.</summary>
    public bool EndsStage { get; init; }

    /// <summary>Covers every field. Compare offers by it, because records do not compare their lists.</summary>
    public Digest Hash => Hashes.GetValue(this, offer => new(offer.ComputeHash())).Value;

    private Digest ComputeHash() => new CanonicalWriter(EndsStage ? "FA/end-offer/v1" : "FA/offer/v1")
        .Text(Id.Job).Int32(Id.Round).Int32(Id.Attempt).Digest(Generation).Digest(KeyId).Int64(Serial).Flag(IsGuarded)
        .Hospitals(Participants).Hospitals(Invited).Int32(Draw).ToDigest();
}
