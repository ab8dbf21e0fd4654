using System.Collections.Immutable;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Protocol.Messages;

/// <summary>
/// Coordinator ↔ HospitalAgent, after the last round of a study's job:
/// <code>
///   coordinator                          hospital
///      │ ── ResultOffered ───────────────▶ │   computes the result itself, compares, records, signs
///      │ ◀──────────────── ResultAnswered │
///      │ ── JobClosed ───────────────────▶ │   after the hub has journaled the answers
/// </code>
/// </summary>
public static class SigningProtocol
{
    /// <summary>Coordinator → hospital. Say what you know about this result.</summary>
    /// <param name="Id">The attempt that would come next.</param>
    /// <param name="Result">The bytes of <c>result.json</c>.</param>
    /// <param name="Model">As <see cref="ResultClaim.Model"/>.</param>
    /// <param name="Rounds">The committed rounds. A hospital takes from them only what it did not see itself.</param>
    public sealed record ResultOffered(
        RoundId Id, ImmutableArray<byte> Result, Digest Model, ImmutableArray<RoundRecord> Rounds)
        : RoundProtocol.IRoundMessage;

    /// <summary>Hospital → coordinator.</summary>
    /// <param name="Result">The SHA-256 of the offered result.</param>
    public sealed record ResultAnswered(RoundId Id, Digest Result, ResultAnswer Answer)
        : RoundProtocol.IRoundMessage, IFromHospital
    {
        public HospitalId Hospital => Answer.Hospital;
    }
}
