using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Hocon;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;

namespace FedActors.Infrastructure.Membership;

/// <summary>
/// The file that the office gives to a prospective member. Its one-time key proves to the office that a request comes
/// from the invitee, so it is secret and must never pass through the hub's operator.
/// </summary>
/// <param name="Federation">The federation's name.</param>
/// <param name="Root">The certificate of the office's root, in Base64.</param>
/// <param name="Certificate">The certificate of the one-time key, in Base64.</param>
/// <param name="OneTimeKey">PKCS #8 in Base64.</param>
public sealed record InvitationFile(
    string Federation, string Name, Role Role, ImmutableArray<HostPort> Hubs, string Root, string Certificate,
    string OneTimeKey)
{
    /// <summary>Reads an invitation, and checks that its parts fit together. An expired invitation passes.</summary>
    /// <exception cref="FaultException">FA-7203.</exception>
    public static InvitationFile Read(string path)
    {
        var unusable =
            new Fault(InfrastructureFaults.InvitationUnusable, "This file is missing, or is not an invitation.",
            path, "Specify the file that 'fedactors office invite' wrote.");
        var invitation = MembershipJson.Read<InvitationFile>(path, unusable);
        try
        {
            using var root = Certificates.Parse(invitation.Root);
            using var certificate = invitation.LoadCertificate();
            if (invitation.HasPlainNames() && Certificates.GetName(certificate) == invitation.Name)
                return invitation;
        }
        catch (Exception e) when (MembershipJson.IsMalformed(e))
        {
            throw new FaultException(unusable);
        }
        throw new FaultException(unusable);
    }

    /// <summary>The certificate with the one-time key. The caller disposes it.</summary>
    public X509Certificate2 LoadCertificate()
    {
        using var certificate = Certificates.Parse(Certificate);
        using var key = ECDsa.Create();
        key.ImportPkcs8PrivateKey(Convert.FromBase64String(OneTimeKey), out _);
        return Certificates.PrepareForTls(certificate, key);
    }

    /// <summary>Leaves out the key.</summary>
    public override string ToString() => $"invitation of {Name}";

    // The names become parts of paths and of the node file.
    private bool HasPlainNames() => HospitalId.IsPlain(Name) && HospitalId.IsPlain(Federation) && !Hubs.IsEmpty
        && Hubs.All(hub => hub is not null && HostPort.TryParse($"{hub}") is not null);
}
