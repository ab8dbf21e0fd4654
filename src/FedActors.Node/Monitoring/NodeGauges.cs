using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Globalization;
using FedActors.Hub.RoundSupervisors;
using FedActors.Hub.Scheduling;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Membership;
using FedActors.Node.Configuration;
using FedActors.Node.Roles;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Text;
using Microsoft.Extensions.Hosting;

namespace FedActors.Node.Monitoring;

/// <summary>Measures a node for Prometheus. No number and no label comes from patients.</summary>
/// <param name="hub">Null at a hospital.</param>
/// <param name="hubRole">Null at a hospital.</param>
/// <param name="hospital">Null at a hub.</param>
internal sealed class NodeGauges(
    NodeOptions options, MemberIdentity identity, NodeHealth health, IMeterFactory meters, IAlertSource needs,
    TimeProvider clock, HubHealthCheck? hub = null, HubRole? hubRole = null, HospitalRole? hospital = null)
    : IHostedService
{
    // Finer steps would follow the rounds of a job, or the size of a hospital's snapshot.
    private const long DiskStepBytes = 100 << 20;
    private const long ContactStepSeconds = 60;

    private readonly Meter _meter = meters.Create(NodeMetrics.Name);
    private volatile IReadOnlyList<Alert>? _alerts;
    private volatile SchedulerProtocol.View? _leaderView;

    public Task StartAsync(CancellationToken cancellationToken)
    {
        _meter.CreateObservableGauge("fedactors.build.info", () => new Measurement<int>(1,
            Label("version", SoftwareVersion.Text), Label("role", EnumNames.Of(options.Role)),
            Label("site", identity.Name)), null, "The version of this node.");
        var startedAt = ReadProcessStart();
        _meter.CreateObservableGauge(
            "fedactors.process.start.time", () => startedAt, "s", "When the node's process started.");
        _meter.CreateObservableGauge("fedactors.ready", () => health.WasReady ? 1 : 0, null,
            "1 if the node can do its work. /readyz gives the reasons if it cannot.");
        _meter.CreateObservableGauge("fedactors.disk.free",
            () => RoundDown(new DriveInfo(options.Data).AvailableFreeSpace, DiskStepBytes), "By",
            "Free disk space for the data folder, rounded down to 100 MiB.");
        _meter.CreateObservableGauge("fedactors.certificate.expiry.timestamp",
            () => new DateTimeOffset(identity.Certificate.NotAfter).ToUnixTimeSeconds(), "s",
            "When the certificate of this node expires.");
        _meter.CreateObservableGauge("fedactors.members.expiry.timestamp",
            () => identity.Members.List.Expires.ToUnixTimeSeconds(), "s", "When this node's members file expires.");
        _meter.CreateObservableGauge("fedactors.waiting", () => MeasureNeeds(waiting => waiting.Count), null,
            "The approvals that are waiting for the data officer, or the jobs that are waiting or stuck at the hub.");
        _meter.CreateObservableGauge("fedactors.waiting.longest", () => MeasureNeeds(waiting =>
            waiting.Select(alert => (clock.GetUtcNow() - alert.Since).TotalSeconds).DefaultIfEmpty().Max()), "s",
            "How long the oldest of them has waited.");
        if (hub is not null)
            MeasureHub(hub);
        if (hospital is not null)
            MeasureHospital(hospital);
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>
    /// Looks at what waits and at the hub's jobs, for the next measurement. The gauges are absent while the node cannot
    /// tell.
    /// </summary>
    public Task RefreshAsync() => Task.WhenAll(RefreshAlertsAsync(), RefreshJobsAsync());

    private async Task RefreshJobsAsync()
    {
        if (hubRole is null)
            return;
        try
        {
            _leaderView = await hubRole.Operators.GetCurrentViewAsync(CancellationToken.None);
        }
        catch (FaultException)
        {
            _leaderView = null;
        }
    }

    private async Task RefreshAlertsAsync()
    {
        try
        {
            _alerts = await needs.ListAsync(CancellationToken.None);
        }
        catch (FaultException)
        {
            _alerts = null;
        }
    }

    private IEnumerable<Measurement<double>> MeasureNeeds(Func<List<Alert>, double> measure) => _alerts is { } all
        ? needs.Kinds.Select(kind =>
            new Measurement<double>(measure([.. all.Where(alert => alert.Kind == kind)]), Label("kind", kind)))
        : [];

    private void MeasureHub(HubHealthCheck check)
    {
        _meter.CreateObservableGauge("fedactors.hospital.connected",
            () => check.Connections.Select(
                connection => new Measurement<int>(connection.Value ? 1 : 0, Label("hospital", $"{connection.Key}"))),
            null, "1 if the hospital is connected to this hub. Only the node that leads the hub knows.");
        _meter.CreateObservableGauge("fedactors.hub.leader", () => _leaderView is null ? 0 : 1, null,
            "1 if this node leads the hub, and its job scheduler answers.");
        _meter.CreateObservableGauge("fedactors.job.progress.rounds", MeasureProgress, null,
            "The training rounds that each unfinished job has committed. A job under review is left out.");
    }

    // Prometheus uses the label "job" itself.
    private IEnumerable<Measurement<int>> MeasureProgress()
    {
        foreach (var job in _leaderView?.Jobs ?? [])
        {
            if (job.PublicRounds is { } rounds)
                yield return new Measurement<int>(rounds, Label("name", job.Name));
        }
    }

    private void MeasureHospital(HospitalRole role)
    {
        _meter.CreateObservableGauge("fedactors.hub.contact.timestamp",
            () => RoundDown(role.Connectivity.LastContactAt?.ToUnixTimeSeconds() ?? 0, ContactStepSeconds), "s",
            "The minute in which the hub was last heard.");
        if (role.Privacy is not { Policy.Scope: var scope, Ledger: { } ledger })
            return;
        _meter.CreateObservableGauge("fedactors.privacy.epsilon.spent", () => new Measurement<double>(
            RoundUp(ledger.Ledger.SpentUnder(role.Privacy.Policy.Lifetime).Epsilon), Label("scope", scope)), null,
            "Privacy budget that all jobs together have spent, rounded up.");
        _meter.CreateObservableGauge("fedactors.privacy.epsilon.limit",
            () => new Measurement<double>(role.Privacy.Policy.Lifetime.Epsilon, Label("scope", scope)), null,
            "The policy's limit for all jobs.");
    }

    private static long ReadProcessStart()
    {
        using var process = Process.GetCurrentProcess();
        return new DateTimeOffset(process.StartTime).ToUnixTimeSeconds();
    }

    private static long RoundDown(long value, long step) => value - value % step;

    private static double RoundUp(double epsilon) =>
        epsilon > 0 ? double.Parse(NumberText.RoundUp(epsilon, 4), CultureInfo.InvariantCulture) : 0;

    private static KeyValuePair<string, object?> Label(string name, string value) => new(name, value);
}
