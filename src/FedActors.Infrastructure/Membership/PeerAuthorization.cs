using System.Security.Cryptography.X509Certificates;
using FedActors.Infrastructure.Faults;

namespace FedActors.Infrastructure.Membership;

/// <summary>Decides from a peer's certificate and the newest members file whether the peer may connect.</summary>
/// <param name="Identity">This member.</param>
/// <param name="IsAllowed">Says which members may connect here.</param>
public sealed record PeerAuthorization(MemberIdentity Identity, Func<Member, bool> IsAllowed, TimeProvider Clock)
{
    /// <summary>
    /// The reason to refuse a peer, or null if the peer is accepted. The certificate needs the office's signature.
    /// The members file must have its key under its name.
    /// </summary>
    public string? FindRefusal(X509Certificate2? certificate)
    {
        if (certificate is null)
            return "it presented no certificate";
        var members = Identity.Members;
        var now = Clock.GetUtcNow();
        if (Certificates.ValidateIgnoringExpiry(
            certificate, members.Root, Certificates.ClientUsage, now, "") is { } fault)
            return fault.ToString();
        var name = Certificates.GetName(certificate);
        var key = Certificates.GetPublicKey(certificate);
        if (members.IsRevoked(key))
            return $"{InfrastructureFaults.CertificateRevoked}: the office has revoked or "
                + $"replaced this key of '{name}'";
        if (members.Find(name, key) is not { } member)
            return $"the members file does not list '{name}' with this key";
        return IsAllowed(member) ? null : $"'{name}' is not allowed to connect here";
    }
}
