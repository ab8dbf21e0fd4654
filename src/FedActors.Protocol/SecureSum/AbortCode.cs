using System.Collections.Immutable;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;

namespace FedActors.Protocol.SecureSum;

/// <summary>
/// Why a message was refused or a session ended. The numbers are frozen. Code nn is explained under <c>FA-50nn</c> of
/// <see cref="FaultNumber"/>.
/// </summary>
public enum AbortCode
{
    /// <summary>Fewer hospitals are left than the quorum or the minimum, so there is no sum.</summary>
    TooFew = 1,

    /// <summary>A signature does not match the key in the roster.</summary>
    BadSignature = 3,

    /// <summary>Two hospitals have the same key or commitment.</summary>
    DuplicateKey = 4,

    /// <summary>The hub changed a hospital's own keys.</summary>
    OwnAdvertAltered = 5,

    /// <summary>A set of hospitals differs from the set that this party knows.</summary>
    ViewMismatch = 6,

    /// <summary>Thresholds, graph or ring are weaker than this hospital's policy requires.</summary>
    WeakParameters = 7,

    /// <summary>The round uses another model than this hospital received.</summary>
    ModelMismatch = 8,

    /// <summary>The model does not follow from the previous model and the published sum.</summary>
    ModelChainBroken = 9,

    /// <summary>The round or attempt is not newer than this hospital's last one.</summary>
    StaleRound = 10,

    /// <summary>Without noise, this hospital signs only the survivor set that it signed last.</summary>
    LedgerConflict = 11,

    /// <summary>A sealed envelope does not open.</summary>
    BadShare = 12,

    /// <summary>Fewer hospitals than the quorum signed the same survivors.</summary>
    NotEnoughSignatures = 13,

    /// <summary>A party made two different statements where only one is allowed.</summary>
    Equivocation = 14,

    /// <summary>A secret cannot be recovered from the available shares.</summary>
    ShareUnrecoverable = 15,

    /// <summary>The unmasked sum fails its check and is not published.</summary>
    BadSum = 16,

    /// <summary>The sum could overflow the ring.</summary>
    Overflow = 17,

    /// <summary>The message came too late.</summary>
    DeadlinePassed = 20,

    /// <summary>The message has wrong lengths, a wrong order, or a repeated name.</summary>
    Malformed = 21,

    /// <summary>The hospital is not in the roster or the cohort.</summary>
    NotInvited = 22,

    /// <summary>A public key is not a point of the curve.</summary>
    BadKey = 23,

    /// <summary>The message does not belong to the current phase.</summary>
    WrongPhase = 24,

    /// <summary>The hospital restarted and lost its secrets. It can only repeat stored messages.</summary>
    SecretsLost = 25,

    /// <summary>The bytes of an upload differ from what the hospital signed, or they are out of order.</summary>
    BadUpload = 26,

    /// <summary>The hospital approved another plan.</summary>
    PlanMismatch = 27,

    /// <summary>A hospital shows an older head of its privacy ledger than before, or none.</summary>
    LedgerBehind = 28,
}

/// <summary>Maps abort codes to pages for operators.</summary>
public static class AbortCodes
{
    /// <summary>The fault number of a code.</summary>
    public static FaultNumber ToFaultNumber(this AbortCode code) => new(5000 + (int)code, ExitCode.Failed);
}

/// <summary>The refusal of a peer's message. Refusals are never exceptions.</summary>
/// <param name="Code">The reason as a code.</param>
/// <param name="Culprits">Hospitals that are to blame or missing. Empty if the coordinator or nobody is to
/// blame.</param>
/// <param name="Sentence">What happened, for people. It may name hospitals and numbers, but never a key, a share or an
/// update.</param>
public sealed record Refusal(AbortCode Code, ImmutableArray<HospitalId> Culprits, string Sentence)
{
    internal static Refusal By(AbortCode code, string sentence) => new(code, [], sentence);

    internal static Refusal By(AbortCode code, HospitalId culprit, string sentence) => new(code, [culprit], sentence);

    /// <summary>The refusal as a fault for operators.</summary>
    /// <param name="where">Round and attempt.</param>
    public Fault ToFault(string where) => new(
        Code.ToFaultNumber(), Sentence, Culprits.IsEmpty ? where : $"{where}, {string.Join(", ", Culprits)}",
        $"See {Code.ToFaultNumber().Code()} in docs/errors.md.");

    /// <summary>Code and sentence.</summary>
    public override string ToString() => $"{Code}: {Sentence}";
}
