using FedActors.Hospital.Admin.Officer;
using FedActors.Node.Roles;
using FedActors.Protocol.Faults;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace FedActors.Node.Hosting;

/// <summary>Releases each profile that the data officer approves, because the node holds the ledger's lock.</summary>
internal sealed class ProfileWatcher(HospitalRole hospital, TimeProvider clock, ILogger<ProfileWatcher> log)
    : BackgroundService
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    private FaultNumber? _problem;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        // This timer measures no time of the federation, so it does not follow the node's clock.
        using var timer = new PeriodicTimer(Interval);
        while (await timer.WaitForNextTickAsync(stoppingToken))
        {
            // A query can take minutes, so a node that stops does not wait for it.
            foreach (var dataset in ListPending())
                await Task.Run(() => ReleaseAsync(dataset), stoppingToken).WaitAsync(stoppingToken);
        }
    }

    // Empty until the node has tried to open its ledger.
    private IEnumerable<string> ListPending() => hospital.RollbackDetector is null
        ? []
        : hospital.StudyLog.Read().Profiles.Where(entry => entry.Value.Pending is not null).Select(entry => entry.Key);

    private async Task ReleaseAsync(string dataset)
    {
        try
        {
            var privacy = hospital.Privacy;
            await new DataOfficer(hospital.Started.ReadAgain(), officer: "", clock).Profiles
                .CarryOutAsync(dataset, privacy?.Ledger, privacy?.Unavailable);
            _problem = null;
        }
        catch (FaultException e)
        {
            if (_problem != e.Faults[0].Number)
                log.LogWarning("The profile of dataset {Dataset} is waiting: {Fault}", dataset, e.Faults[0]);
            _problem = e.Faults[0].Number;
        }
    }
}
