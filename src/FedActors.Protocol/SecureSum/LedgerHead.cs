using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Text;

namespace FedActors.Protocol.SecureSum;

/// <summary>
/// A privacy ledger's current position: its last record and the total budget granted. Hospitals send it with every
/// release, and witnesses store it.
/// </summary>
/// <param name="Sequence">Number of the last record, from 0.</param>
/// <param name="Hash">SHA-256 of the last record. It also covers all earlier records, because they are chained.</param>
/// <param name="Spent">Total of all jobs that were ever granted, including what they have returned since.</param>
public readonly record struct LedgerHead(long Sequence, Digest Hash, PrivacyBudget Spent)
{
    /// <summary>The form that <c>privacy reconcile --witness</c> reads.</summary>
    public override string ToString() =>
        $"{Sequence}:{Hash}:{NumberText.Of(Spent.Epsilon)}:{NumberText.Of(Spent.Delta)}";
}

/// <summary>A privacy ledger head, signed by the hospital that owns the ledger.</summary>
public sealed record SignedLedgerHead(HospitalId Hospital, string Scope, LedgerHead Head, Signature Signature)
{
    /// <summary>The most characters in a scope.</summary>
    public const int MaxScopeLength = 200;

    /// <summary>Signs the head of <paramref name="hospital"/>'s ledger for <paramref name="scope"/>.</summary>
    public static SignedLedgerHead Sign(SigningKey key, HospitalId hospital, string scope, LedgerHead head) =>
        new(hospital, scope, head, key.Sign(ComputeHash(hospital, scope, head)));

    /// <summary>Whether this head has a possible scope and was signed with <paramref name="key"/>.</summary>
    public bool IsSignedBy(SigningPublicKey key) =>
        Scope.Length <= MaxScopeLength && key.Verify(ComputeHash(Hospital, Scope, Head), Signature);

    /// <summary>Writes a head and its signature into a message that may contain one.</summary>
    public static CanonicalWriter Write(SignedLedgerHead? head, CanonicalWriter writer)
    {
        writer.Flag(head is not null);
        if (head is not null)
            writer.Digest(ComputeHash(head.Hospital, head.Scope, head.Head)).Bytes(head.Signature.Span);
        return writer;
    }

    private static Digest ComputeHash(HospitalId hospital, string scope, LedgerHead head) =>
        new CanonicalWriter("FA/ledger-head/v1").Hospital(hospital).Text(scope)
            .Int64(head.Sequence).Digest(head.Hash).Double(head.Spent.Epsilon).Double(head.Spent.Delta).ToDigest();
}
