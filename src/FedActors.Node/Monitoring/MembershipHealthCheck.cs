using FedActors.Infrastructure.Membership;
using FedActors.Protocol.Faults;

namespace FedActors.Node.Monitoring;

/// <summary>Checks that the node's certificate and its members file are valid.</summary>
internal sealed class MembershipHealthCheck(MemberIdentity identity, TimeProvider clock) : FaultHealthCheck
{
    protected override Task FindFaultsAsync(List<Fault> faults, CancellationToken cancellationToken)
    {
        var now = clock.GetUtcNow();
        if (identity.CheckCertificate(now) is { } invalid)
            faults.Add(invalid);
        if (identity.Members.CheckExpiry(now) is { } expired)
            faults.Add(expired);
        return Task.CompletedTask;
    }
}
