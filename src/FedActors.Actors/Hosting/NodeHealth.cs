using System.Collections.Immutable;
using System.Data.Common;
using System.Diagnostics.Metrics;
using System.Globalization;
using System.Net.NetworkInformation;
using Akka.Actor;
using FedActors.Actors.Configuration;
using FedActors.Actors.Operations;
using FedActors.Actors.Operations.Palette;
using FedActors.Actors.Storage;
using FedActors.Actors.Transport;
using FedActors.Core.Faults;
using FedActors.Core.Numerics;

namespace FedActors.Actors.Hosting;

/// <summary>
/// Says whether a node can do its work now, and measures the node for Prometheus. It works only when it is asked, so an
/// idle node stays idle. No number and no label comes from patients.
/// </summary>
public sealed class NodeHealth : IDisposable
{
    // As in the doctor's check.
    private static readonly TimeSpan LongestSilence = TimeSpan.FromMinutes(1);

    private readonly Meter _meter = new(NodeMetrics.Name);
    private readonly NodePlan _plan;
    private readonly Node _node;
    private readonly TimeProvider _clock;
    private bool _isReady;
    private ImmutableArray<(string Hospital, bool IsConnected)> _hospitals = [];

    internal NodeHealth(NodePlan plan, Node node, TimeProvider clock)
    {
        (_plan, _node, _clock) = (plan, node, clock);
        _meter.CreateObservableGauge("fedactors.build.info", () => new Measurement<int>(1,
            Label("version", SoftwareVersion.Text), Label("role", Names.Of(plan.Role)),
            Label("site", node.Kit.Manifest.Site)), null, "The version of this node.");
        _meter.CreateObservableGauge("fedactors.ready", () => _isReady ? 1 : 0, null,
            "1 if the node can do its work. /readyz gives the reasons if it cannot.");
        _meter.CreateObservableGauge("fedactors.disk.free", FreeBytes, "By", "Free disk space for the data folder.");
        _meter.CreateObservableGauge("fedactors.certificate.expiry.timestamp",
            () => new DateTimeOffset(node.Kit.NewestCertificate.NotAfter).ToUnixTimeSeconds(), "s",
            "When the certificate of this node expires.");
        if (plan.Role == NodeRole.Hub)
            _meter.CreateObservableGauge("fedactors.hospital.connected", () => _hospitals.Select(one =>
                new Measurement<int>(one.IsConnected ? 1 : 0, Label("hospital", one.Hospital))), null,
                "1 if the hospital is connected to this hub. Only the node that leads the hub knows.");
        else
            _meter.CreateObservableGauge("fedactors.hub.contact.timestamp",
                () => (HeardAt - DateTimeOffset.UnixEpoch).TotalSeconds, "s", "When the hub was last heard.");
        if (node.Privacy is not { Policy: { Scope: var scope, Lifetime: var limit }, Ledger: { } ledger })
            return;
        _meter.CreateObservableGauge("fedactors.privacy.epsilon.spent", () => new Measurement<double>(
            RoundUp(ledger.Ledger.Spent.Epsilon), Label("scope", scope)), null,
            "Privacy budget that all jobs together have spent, rounded up.");
        _meter.CreateObservableGauge("fedactors.privacy.epsilon.limit",
            () => new Measurement<double>(limit.Epsilon, Label("scope", scope)), null,
            "The policy's limit for all jobs.");
    }

    /// <summary>Finds the reasons why the node cannot do its work now. There are none if it can.</summary>
    public async Task<ImmutableArray<Fault>> CheckAsync(CancellationToken cancel)
    {
        var faults = new List<Fault>();
        if (FreeBytes() is var free && free < Doctor.LeastFreeBytes)
            faults.Add(new Fault(
                FaultNumber.DiskLow, $"Only {free >> 20} MiB are free for the data folder.", _plan.Data,
                "Free some disk space. The node then continues by itself."));
        var kit = _node.Kit;
        if (kit.FaultOf(kit.NewestCertificate, kit.IsHub, _clock.GetUtcNow(), kit.Folder)
            is { Number: FaultNumber.CertificateOutOfDate } expired)
            faults.Add(expired);
        if (kit.NeedsRestart is { } newKey)
            faults.Add(newKey);
        var trouble = await StorageTroubleAsync(cancel);
        if (_node.Operators is { Palette: var hub })
            faults.AddRange(await CheckHubAsync(hub, trouble, cancel));
        else
            faults.AddRange(CheckHospital(trouble));
        _isReady = faults.Count == 0;
        return [.. faults];
    }

    public void Dispose() => _meter.Dispose();

    // The node's last write can be long ago. So ask the database now.
    private async Task<Fault?> StorageTroubleAsync(CancellationToken cancel)
    {
        var storage = StorageTrouble.Of(_node.Systems[0]);
        // A new connection does not show whether a write would succeed.
        if (storage.Now is { Number: not FaultNumber.DatabaseUnreachable } trouble)
            return trouble;
        try
        {
            await Task.Run(() => _node.Database?.Connect().Dispose(), cancel);
            if (storage.Now is { Number: FaultNumber.DatabaseUnreachable })
                storage.EndWithRead();
            return null;
        }
        catch (DbException e)
        {
            return StorageTrouble.FaultOf(e);
        }
    }

    private async Task<IEnumerable<Fault>> CheckHubAsync(OperatorHub hub, Fault? trouble, CancellationToken cancel)
    {
        var faults = new List<Fault>();
        var port = (_plan.Hub!.Address ?? _node.Kit.HubAddress).Port;
        // A node that is only an aggregator has no port for hospitals.
        if (!_node.Scheduler.IsNobody()
            && !IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners().Any(one => one.Port == port))
            faults.Add(new Fault(FaultNumber.HubNotReady, $"Hospitals cannot connect: port {port} is closed.", "",
                "Start the node again."));
        // Without its database, the job scheduler does not answer.
        if (trouble is not null)
        {
            _hospitals = [];
            return faults.Append(trouble);
        }
        try
        {
            var view = await hub.AskAsync<JobScheduler.View>(new JobScheduler.ViewWanted(), cancel);
            _hospitals = [.. view.Hospitals.Select(one => ($"{one.Hospital}", IsConnected(one, view.Patience)))];
        }
        catch (FaultException e)
        {
            _hospitals = [];
            // A node that could take over is ready while another node leads.
            if (e.Faults[0].Number != FaultNumber.NodeNotLeading || !hub.Nodes().Any(node => node.IsLeader))
                faults.AddRange(e.Faults);
        }
        return faults;
    }

    // A suspended hospital is not attached to any round, but it can be connected.
    private bool IsConnected(JobScheduler.HospitalView hospital, TimeSpan patience) => hospital.IsAttached
        || hospital.Suspended is not null && _clock.GetUtcNow() - hospital.LastHeard <= patience;

    private IEnumerable<Fault> CheckHospital(Fault? trouble)
    {
        var (heard, now) = (HeardAt, _clock.GetUtcNow());
        if (now - heard > LongestSilence)
            yield return new Fault(FaultNumber.HubUnreachable, heard == DateTimeOffset.UnixEpoch
                ? "The node has not reached the hub yet."
                : $"The last contact with the hub was {RoundReport.Ago(heard, now)}.", "",
                "The node keeps trying. Its log shows why the hub does not answer.");
        if (_node.KitDifference is { } difference)
            yield return difference;
        // The original text is about a hub.
        if (trouble is not null)
            yield return new Fault(
                trouble.Number, "This hospital's database cannot be read or written.", "node.storage",
                "Read the node's log. The hospital takes part again once the database can be written.");
        if ((_node.Privacy?.Unavailable ?? _node.Privacy?.Ledger?.Refusal) is { } refusal)
            yield return refusal.ToFault(_plan.Hospital!.Privacy!.Ledger);
    }

    // The node updates this file whenever it hears the hub.
    private DateTimeOffset HeardAt
    {
        get
        {
            var mark = new FileInfo(Path.Combine(_plan.Data, HubConnection.HeardMark));
            return mark.Exists ? mark.LastWriteTimeUtc : DateTimeOffset.UnixEpoch;
        }
    }

    private long FreeBytes() => new DriveInfo(_plan.Data).AvailableFreeSpace;

    private static double RoundUp(double epsilon) =>
        epsilon > 0 ? double.Parse(NumberText.Above(epsilon, 4), CultureInfo.InvariantCulture) : 0;

    private static KeyValuePair<string, object?> Label(string name, string value) => new(name, value);
}
