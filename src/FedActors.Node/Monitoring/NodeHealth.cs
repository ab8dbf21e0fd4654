using System.Collections.Immutable;
using FedActors.Hospital.Faults;
using FedActors.Infrastructure.Faults;
using FedActors.Node.Configuration;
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

    /// <summary>The reasons that <c>cluster show</c> may give. A hospital's texts can name its files, studies and jobs,
    /// so only those about its link to the hub leave it. Of the others, only the number does.</summary>
    public async Task<ImmutableArray<Fault>> CheckForHubAsync(NodeRole role)
    {
        var faults = await CheckAsync(CancellationToken.None);
        return role == NodeRole.Hub ? faults : RedactForHub(faults);
    }

    /// <summary>An incident can depend on a patient, so the hub does not even learn that there is one.</summary>
    internal static ImmutableArray<Fault> RedactForHub(ImmutableArray<Fault> faults) =>
    [
        .. faults.Where(fault => !fault.Number.IsAnyOf(HospitalFaults.IncidentOpen, HospitalFaults.FitSteered))
            .Select(Redact),
    ];

    private static Fault Redact(Fault fault)
    {
        if (fault.Number.IsAnyOf(InfrastructureFaults.ClusterLinkBroken, JobFaults.HubNotReady))
            return fault;
        return new Fault(fault.Number, "The details stay at the hospital.", "",
            "Look up this number in the error reference, or ask the hospital's operator to run 'fedactors doctor'.");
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
