using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Serialization;
using FedActors.Infrastructure.Faults;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;

namespace FedActors.Infrastructure.Membership;

/// <summary>
/// A public request to the office for admission. The hub forwards it, but cannot change its name or key.
/// </summary>
/// <param name="Key">The member's public key, 128 hex digits.</param>
/// <param name="Serial">The serial number of the invitation. So each request counts once.</param>
/// <param name="KeySignature">By <paramref name="Key"/>.</param>
/// <param name="InvitationSignature">By the invitation's one-time key.</param>
public sealed record JoinRequest(
    string Name, string Key, string Serial, string KeySignature, string InvitationSignature)
{
    /// <summary>A researcher's key for results, as <see cref="RecipientKey.ToText"/> writes it. Null for other members.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Reader { get; init; }

    /// <summary>Makes the request of an invited member.</summary>
    public static JoinRequest Create(InvitationFile invitation, ECDsa key, RecipientKey? reader = null)
    {
        using var root = Certificates.Parse(invitation.Root);
        using var certificate = invitation.LoadCertificate();
        using var oneTimeKey = certificate.GetECDsaPrivateKey()!;
        var fingerprint = Certificates.ComputeFingerprint(root);
        var publicKey = Certificates.FormatKey(SigningPublicKey.Of(key));
        var request = new JoinRequest(invitation.Name, publicKey, certificate.SerialNumber, "", "")
        {
            Reader = reader?.ToText(),
        };
        return request with
        {
            KeySignature = request.Sign(key, fingerprint),
            InvitationSignature = request.Sign(oneTimeKey, fingerprint),
        };
    }

    /// <summary>Reads a file of requests, as <c>join</c> and <c>members pull</c> write it.</summary>
    /// <exception cref="FaultException">FA-7025.</exception>
    public static JoinRequest[] ReadAll(string path)
    {
        var malformed = new Fault(InfrastructureFaults.RequestMalformed,
            "This file is missing, or contains no requests.",
            path, "Specify a file that 'fedactors members pull' or 'fedactors join' wrote.");
        var requests = MembershipJson.Read<JoinRequest[]>(path, malformed);
        return requests.Any(request => request is null) ? throw new FaultException(malformed) : requests;
    }

    /// <summary>
    /// The code that the member and the office compare by telephone. It has 80 bits, and follows from the root, the
    /// name and the key. So it exposes a stolen invitation as well as a forged one.
    /// </summary>
    public string ComputeCode(Digest fingerprint)
    {
        var hash = new CanonicalWriter("FA/join-code/v1").Digest(fingerprint).Text(Name).Text(Key).ToDigest();
        return string.Join('-', $"{hash}"[..20].Chunk(4).Select(digits => new string(digits)));
    }

    /// <summary>Whether the request has the signatures of its own key and of the invitation.</summary>
    /// <param name="oneTimeKey">The public key of the invitation.</param>
    public bool IsSigned(Digest fingerprint, SigningPublicKey oneTimeKey) =>
        IsSignedByItsKey(fingerprint) && Verifies(() => oneTimeKey, InvitationSignature, fingerprint);

    /// <summary>The part of <see cref="IsSigned"/> that needs no invitation.</summary>
    public bool IsSignedByItsKey(Digest fingerprint) =>
        Verifies(() => Certificates.ParseKey(Key), KeySignature, fingerprint);

    private bool Verifies(Func<SigningPublicKey> readKey, string signature, Digest fingerprint)
    {
        try
        {
            return readKey().Verify(ComputeHash(fingerprint), new Signature(Convert.FromHexString(signature)));
        }
        catch (Exception e) when (MembershipJson.IsMalformed(e))
        {
            return false;
        }
    }

    private Digest ComputeHash(Digest fingerprint) =>
        new CanonicalWriter("FA/join/v2")
        .Digest(fingerprint).Text(Name).Text(Key).Text(Serial).Text(Reader ?? "").ToDigest();

    private string Sign(ECDsa key, Digest fingerprint) =>
        Convert.ToHexStringLower(key.SignHash(ComputeHash(fingerprint).ToBytes()));
}
