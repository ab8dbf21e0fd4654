using System.Collections.Immutable;
using FedActors.Datasets;
using FedActors.Hospital.Policy;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Transport;
using FedActors.Runners.Processes;

namespace FedActors.Hospital.Admin.Setup;

/// <summary>How a hospital reaches its hub.</summary>
internal enum HubConnectionMode
{
    /// <summary>The hospital connects to the hub. It accepts no connections.</summary>
    Outbound = 1,

    /// <summary>The hospital is a member of the hub's cluster.</summary>
    Member = 2,
}

/// <summary>The section <c>node.hospital</c> of a node file.</summary>
/// <param name="Hubs">The addresses of the hub's nodes, tried in turn. Empty for those in the members file.</param>
/// <param name="Proxy">The proxy between the hospital and the hub.</param>
/// <param name="Datasets">The queries that present the patients, with their dictionaries.</param>
/// <param name="Privacy">The privacy policy and ledger. Null if the hospital declines all jobs with differential
/// privacy.</param>
/// <param name="Cluster">The hub's cluster if the hospital is a member of it; otherwise null.</param>
public sealed record HospitalOptions(
    ImmutableArray<HostPort> Hubs, ProxyOptions Proxy, ImmutableArray<DatasetOptions> Datasets,
    PrivacyFiles? Privacy = null, HubClusterOptions? Cluster = null)
{
    /// <summary>The addresses to try: those in the node file, else those that the office has published.</summary>
    public ImmutableArray<HostPort> ChooseHubs(ImmutableArray<HostPort> published) => Hubs.IsEmpty ? published : Hubs;

    /// <summary>The limits on jobs, if the hospital has no policy.</summary>
    public UpdateLimits Limits { get; init; } = PolicyFile.DefaultUpdates;

    /// <summary>The Python environments in which networks and scripts run.</summary>
    public ImmutableArray<PythonEnvironment> Environments { get; init; } = [];

    /// <summary>The file with the ids of patients who have opted out; null if there is none.</summary>
    public string? OptedOut { get; init; }

    /// <summary>How many jobs may compute with a network or a script at the same time. At least 1.</summary>
    public int ProgramsAtOnce { get; init; } = 1;

    /// <summary>The management endpoint; null if it is off.</summary>
    public ManagementOptions? Management { get; init; }

    public ConsoleOptions Console { get; init; } = new(Port: null, TimeSpan.Zero, Intranet: null);
}

/// <param name="Policy">The data officer's file.</param>
/// <param name="Ledger">The record of the privacy budget that the patients' jobs have spent.</param>
public sealed record PrivacyFiles(string Policy, string Ledger);
