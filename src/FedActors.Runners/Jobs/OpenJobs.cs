using System.Collections.Concurrent;
using AsyncKeyedLock;
using FedActors.Core.Steps;
using FedActors.Learning.Trainers;
using FedActors.Runners.Scripts.Folders;

namespace FedActors.Runners.Jobs;

/// <summary>The jobs that are open at a hospital. A job is open at most once, because it has one folder.
/// Thread-safe.</summary>
internal sealed class OpenJobs : IAsyncDisposable
{
    // Both use the name of the job's work folder as their key.
    private readonly AsyncKeyedLocker<string> _turns = new();
    private readonly ConcurrentDictionary<string, OpenJob> _open = new();
    private readonly Lock _gate = new();
    private bool _isStopped;

    /// <summary>Waits until nobody else opens this job or cleans its folder. Then closes its former view.</summary>
    public async Task<IDisposable> AcquireAsync(AnalysisRun job, CancellationToken cancellationToken)
    {
        var name = WorkFolder.Name(job.Hash);
        var lease = await _turns.LockAsync(name, cancellationToken);
        // The caller of CloseAsync receives a failure of the former view.
        if (_open.TryGetValue(name, out var former))
            await former.CloseAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return lease;
    }

    /// <summary>Keeps a job closed until the turn ends; null if the job is open, or is being opened.</summary>
    /// <param name="name">The name of the job's work folder.</param>
    public IDisposable? TryKeepClosed(string name)
    {
        var lease = _turns.LockOrNull(name, millisecondsTimeout: 0);
        if (!_open.ContainsKey(name))
            return lease;
        lease?.Dispose();
        return null;
    }

    /// <summary>Records a job as open. The caller has the job's turn.</summary>
    /// <exception cref="OperationCanceledException">The node stops.</exception>
    public async Task<OpenJob> AddAsync(AnalysisRun job, ITrainer trainer)
    {
        var name = WorkFolder.Name(job.Hash);
        var open = new OpenJob(trainer, () => _open.TryRemove(name, out _));
        lock (_gate)
        {
            if (!_isStopped)
                return _open[name] = open;
        }
        await open.StopAsync();
        throw new OperationCanceledException("The node is stopping.");
    }

    public async ValueTask DisposeAsync()
    {
        lock (_gate)
            _isStopped = true;
        await Task.WhenAll(_open.Values.Select(job => job.StopAsync()));
    }
}
