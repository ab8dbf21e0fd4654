using FedActors.Protocol.Faults;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace FedActors.Node.Monitoring;

/// <summary>A health check whose reasons are numbered faults.</summary>
internal abstract class FaultHealthCheck : IHealthCheck
{
    public async Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        var faults = new List<Fault>();
        await FindFaultsAsync(faults, cancellationToken);
        if (faults.Count == 0)
            return HealthCheckResult.Healthy();
        return HealthCheckResult.Unhealthy(exception: new FaultException(faults));
    }

    /// <summary>Adds the reasons why the node cannot do its work now.</summary>
    protected abstract Task FindFaultsAsync(List<Fault> faults, CancellationToken cancellationToken);
}
