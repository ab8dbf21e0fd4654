using System.Collections.Immutable;
using FedActors.Protocol.Faults;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace FedActors.Node.Monitoring;

/// <summary>Runs the node's health checks. They run only on request, so an idle node stays idle.</summary>
internal sealed class NodeHealth(HealthCheckService checks)
{
    /// <summary>Marks the node's own checks. Its host may have others.</summary>
    public const string Tag = "fedactors";

    /// <summary>Whether the last call of <see cref="CheckAsync"/> found no fault.</summary>
    public bool WasReady { get; private set; }

    /// <summary>Finds the reasons why the node cannot do its work now. There are none if it can.</summary>
    public async Task<ImmutableArray<Fault>> CheckAsync(CancellationToken cancellationToken)
    {
        var faults = ListFaults(await checks.CheckHealthAsync(check => check.Tags.Contains(Tag), cancellationToken));
        WasReady = faults.IsEmpty;
        return faults;
    }

    private static ImmutableArray<Fault> ListFaults(HealthReport report)
    {
        var faults = new List<Fault>();
        foreach (var (name, check) in report.Entries)
        {
            if (check.Exception is FaultException found)
                faults.AddRange(found.Faults);
            else if (check.Exception is { } failure)
                faults.Add(new Fault(InternalFaults.Unexpected,
                    $"An unexpected error occurred: {UnexpectedError.Locate(failure)}.", $"health check '{name}'",
                    "Run 'fedactors doctor'. If it finds nothing, please report the error."));
        }
        return [.. faults];
    }
}
