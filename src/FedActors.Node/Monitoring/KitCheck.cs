using FedActors.Actors.Provisioning;
using FedActors.Core.Faults;

namespace FedActors.Monitoring;

/// <summary>Checks that the node's certificate is valid, and that the node runs with its newest key.</summary>
internal sealed class KitCheck(NodeIdentity identity, TimeProvider clock) : FaultCheck
{
    protected override Task FindFaultsAsync(List<Fault> faults, CancellationToken cancel)
    {
        var kit = identity.Kit;
        if (kit.FaultOf(kit.NewestCertificate, kit.IsHub, clock.GetUtcNow(), kit.Folder)
            is { Number: FaultNumber.CertificateOutOfDate } expired)
            faults.Add(expired);
        if (kit.NeedsRestart is { } newKey)
            faults.Add(newKey);
        return Task.CompletedTask;
    }
}
