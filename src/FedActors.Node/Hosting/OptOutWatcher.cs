using FedActors.Hospital.Admin.Officer;
using FedActors.Hospital.Approvals;
using FedActors.Node.Roles;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace FedActors.Node.Hosting;

/// <summary>
/// Runs an <see cref="OptOutRenewal"/> for each approved study when the list of opt-outs changes. The study's new jobs
/// wait in the meantime, so no opt-out depends on this watcher being quick.
/// </summary>
internal sealed class OptOutWatcher(HospitalRole hospital, TimeProvider clock, ILogger<OptOutWatcher> log)
    : IHostedService, IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMinutes(1);

    private readonly Lock _polling = new();
    private readonly Dictionary<string, Attempt> _attempts = [];
    private Timer? _timer;

    public Task StartAsync(CancellationToken cancellationToken)
    {
        // This timer measures no time of the federation, so it does not follow the node's clock.
        _timer = new Timer(_ => Poll(), null, TimeSpan.Zero, Interval);
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    // A query can take minutes, so a node that stops does not wait for it.
    public void Dispose() => _timer?.Dispose();

    private void Poll()
    {
        if (!_polling.TryEnter())
            return;
        try
        {
            var optOuts = hospital.OptOuts.ReadHash();
            var now = clock.GetUtcNow();
            var approved = hospital.StudyLog.Read().Studies.Where(study => study.FindVerdict(now) == Verdict.Approved);
            foreach (var study in approved.Where(study => !study.Follows(optOuts) && IsDue(study, optOuts)))
                _attempts[study.Plan.Name] = new Attempt(study.Approval!.Snapshot, optOuts, Apply(study.Plan.Name));
        }
        finally
        {
            _polling.Exit();
        }
    }

    private bool IsDue(StudyEntry study, Digest optOuts) => _attempts.GetValueOrDefault(study.Plan.Name) is not { } last
        || last.Snapshot != study.Approval!.Snapshot || last.OptOuts != optOuts || last.RetryAt <= clock.GetUtcNow();

    // Returns when to try again; null if only the officer can help.
    private DateTimeOffset? Apply(string study)
    {
        try
        {
            var node = hospital.Started.ReadAgain() with { Analyses = hospital.Started.Analyses };
            if (new DataOfficer(node, officer: "", clock).OptOuts.TryApply(study))
                return clock.GetUtcNow();
            log.LogWarning("New jobs of study {Study} are waiting for the data officer, because its snapshot may "
                + "contain a patient who has opted out. Run 'fedactors study show {Again} --config NODE.conf'",
                study, study);
            return null;
        }
        catch (Exception e) when (e is FaultException or IOException or UnauthorizedAccessException)
        {
            log.LogWarning("New jobs of study {Study} are waiting, because the opt-outs could not be applied: {Reason}",
                study, e.Message);
            return clock.GetUtcNow() + RetryDelay;
        }
    }

    private sealed record Attempt(Digest Snapshot, Digest OptOuts, DateTimeOffset? RetryAt);
}
