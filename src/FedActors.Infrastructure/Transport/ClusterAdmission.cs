using System.Collections.Immutable;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Actor.Setup;
using FedActors.Infrastructure.Membership;
using FedActors.Protocol.Identity;

namespace FedActors.Infrastructure.Transport;

/// <summary>
/// Decides who may connect to this cluster node, namely the hub's nodes and the hospitals that the hub lists. Akka
/// passes it to <see cref="ClusterTransport"/> as part of the actor system's setup. Thread-safe.
/// </summary>
public sealed class ClusterAdmission(HubClusterOptions options, MemberIdentity identity, TimeProvider clock) : Setup
{
    private volatile ImmutableHashSet<string> _hospitals = [.. options.Hospitals.Select(name => $"{name}")];

    internal HubClusterOptions Options => options;

    internal MemberIdentity Identity => identity;

    /// <summary>The admission of a node that has called <see cref="HubCluster.Join"/>.</summary>
    public static ClusterAdmission Of(ActorSystem system) => system.Settings.Setup.Get<ClusterAdmission>().Value;

    /// <summary>Gives a member hospital the list of the hub's leader. Until then, it accepts only the hub.</summary>
    public void AllowHospitals(IEnumerable<string> hospitals) => _hospitals = [.. hospitals];

    /// <summary>Why the holder of a certificate may not connect; null if they may.</summary>
    internal string? FindRefusal(X509Certificate2? certificate) =>
        new PeerAuthorization(identity, IsListed, clock).FindRefusal(certificate);

    /// <summary>The node at the other end of an authenticated stream.</summary>
    internal ClusterNode Identify(SslStream stream, Address address)
    {
        var certificate = (X509Certificate2)stream.RemoteCertificate!;
        var name = Certificates.GetName(certificate);
        var role = identity.Members.List.Find(name)?.Role ?? Role.Hospital;
        var key = Certificates.FormatKey(Certificates.GetPublicKey(certificate));
        return new ClusterNode(name, role, address) { Key = key };
    }

    /// <summary>Why a peer may not use its address; null if it may. The transport asks again for each frame, so a
    /// revocation or a new list of hospitals also ends the connections that are already open.</summary>
    internal string? FindRefusal(ClusterNode peer)
    {
        if (identity.Members.List.Find(peer.Name) is not { } member || member.Key != peer.Key || !IsListed(member))
            return "it is no longer a member of the cluster";
        if (peer.Role != Role.Hub && options.Nodes.Select(HubCluster.GetAddress).Contains(peer.Address))
            return "that address belongs to the hub";
        return peer.Address == HubCluster.GetAddress(options.Self) ? "that is this node's own address" : null;
    }

    private bool IsListed(Member peer) =>
        peer.Role == Role.Hub || (peer.Role == Role.Hospital && _hospitals.Contains(peer.Name));
}
