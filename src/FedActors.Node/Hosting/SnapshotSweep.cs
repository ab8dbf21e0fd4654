using FedActors.Hospital.Admin.Officer;
using FedActors.Node.Roles;
using FedActors.Protocol.Faults;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace FedActors.Node.Hosting;

/// <summary>
/// Saves the node's running time, and deletes the snapshots of studies whose end is confirmed. It does so at the
/// node's start and stop, every hour, and when the hub confirms a new date.
/// </summary>
internal sealed class SnapshotSweep(
    HospitalRole hospital, TimeProvider clock, ILogger<SnapshotSweep> log)
    : IHostedService, IAsyncDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromHours(1);

    private readonly DataOfficer _node =
        new(hospital.Started, officer: "", clock) { Log = text => log.LogInformation("{Deletion}", text) };

    private readonly Lock _sweeping = new();
    private readonly HashSet<string> _warnedOf = [];
    private ITimer? _timer;

    public Task StartAsync(CancellationToken cancellationToken)
    {
        _timer = clock.CreateTimer(_ => Sweep(), null, Interval, Interval);
        hospital.ClockWatch.Changed += SweepSoon;
        hospital.StudyEnded += SweepSoon;
        SweepSoon();
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        if (_timer is null)
            return;
        hospital.ClockWatch.Changed -= SweepSoon;
        hospital.StudyEnded -= SweepSoon;
        await _timer.DisposeAsync();
        Sweep();
    }

    private void SweepSoon() => _timer!.Change(TimeSpan.Zero, Interval);

    private void Sweep()
    {
        using var turn = _sweeping.EnterScope();
        try
        {
            hospital.ClockWatch.Save();
            _node.Retention.DeleteUnusedSnapshots();
            foreach (var review in _node.ListStudies())
            {
                if (review.ExplainKeptSnapshot() is { } reason && _warnedOf.Add(review.Plan.Name))
                    log.LogWarning("{Reason}", reason);
            }
        }
        catch (Exception e) when (e is FaultException or IOException or UnauthorizedAccessException)
        {
            log.LogError("Could not delete the snapshots of studies that have ended: {Reason}", e.Message);
        }
    }
}
