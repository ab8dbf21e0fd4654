using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Randomness;

namespace FedActors.Protocol.SecureSum;

/// <summary>A hospital's identity in the protocol: its name, signing key, trusted roster and random source.</summary>
/// <param name="Key">Its signing key.</param>
/// <param name="Roster">The members that it trusts now.</param>
/// <param name="Random">The source of keys, seeds and shares.</param>
public sealed record Signer(HospitalId Hospital, SigningKey Key, Roster Roster, IRandomSource Random);
