using System.Security.Cryptography;
using FedActors.Actors.Configuration;
using FedActors.Actors.Storage;
using FedActors.Core.Faults;
using FedActors.Core.Identity;

namespace FedActors.Actors.Provisioning;

/// <summary>A node's kit and its private key. The key signs messages and opens TLS connections.</summary>
public sealed class NodeIdentity : IDisposable
{
    private NodeIdentity(Kit kit, ECDsa tlsKey, SiteKey siteKey) => (Kit, TlsKey, SiteKey) = (kit, tlsKey, siteKey);

    public Kit Kit { get; }

    public ECDsa TlsKey { get; }

    public SiteKey SiteKey { get; }

    /// <exception cref="FaultException">The kit or the key is invalid, or belongs to another node.</exception>
    public static NodeIdentity Open(NodePlan plan, TimeProvider clock)
    {
        var kit = Kit.Open(plan.Kit);
        var key = PrivateFile.Read(plan.Key);
        var faults = Faults(plan, kit, key, clock.GetUtcNow());
        if (kit.FaultIfOlder(plan.Data) is { } older)
            faults.Add(older);
        // After a boot, the clock can be wrong for a moment. A service manager may start the node again.
        if (faults is [{ Number: FaultNumber.CertificateOutOfDate }] && clock.GetUtcNow() < kit.Certificate.NotBefore)
            throw new FaultException(ExitCode.NotReady, faults);
        if (faults.Count > 0)
            throw new FaultException(faults);
        return new NodeIdentity(kit, key, SiteKey.Own(PrivateFile.Read(plan.Key)));
    }

    /// <summary>The problems with this kit and this key at this node.</summary>
    internal static List<Fault> Faults(NodePlan plan, Kit kit, ECDsa key, DateTimeOffset now)
    {
        var faults = kit.Faults(key, now).ToList();
        if (kit.IsHub != (plan.Role == NodeRole.Hub))
            faults.Add(new Fault(FaultNumber.KitOfAnotherSite,
                $"The kit was made for a {(kit.IsHub ? "hub" : "hospital")}.", $"{plan.File}: node.role",
                "Set node.role to the kit's role, or give the path of this node's own kit."));
        return faults;
    }

    public void Dispose()
    {
        TlsKey.Dispose();
        SiteKey.Dispose();
    }
}
