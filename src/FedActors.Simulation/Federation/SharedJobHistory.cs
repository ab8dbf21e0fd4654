using FedActors.Core.Steps;
using FedActors.Hospital.Site;
using FedActors.Protocol.SecureSum;

namespace FedActors.Simulation.Federation;

/// <summary>The one history of all simulated hospitals. The first hospital that gets a sum opens and folds it for all.
/// </summary>
/// <param name="job">The job's full name.</param>
/// <param name="tell">Receives each longer history, in their order.</param>
internal sealed class SharedJobHistory(string job, IJobStore store, Action<JobHistory> tell) : IJobHistoryCache
{
    private readonly Lock _gate = new();
    private volatile JobHistory? _newest;
    private long _unstoredBytes;

    public JobHistory? Newest => _newest;

    public JobHistory Begin(Func<JobHistory> begin)
    {
        lock (_gate)
            return _newest ?? Keep(begin());
    }

    public JobHistory? Update(JobHistory before, SealedSum sum, Func<ReadOnlyMemory<byte>?> open)
    {
        lock (_gate)
        {
            if (_newest!.NextRound > before.NextRound)
                return _newest.NextRound == before.NextRound + 1 ? _newest : Fold();
            if (Fold() is not { } next)
                return null;
            if (sum.Vector.Words.IsLarge)
                Store(next, sum.Vector.Words.Length);
            return Keep(next);
        }

        JobHistory? Fold() => open() is { } words ? before.Update(sum, words) : null;
    }

    // The hub keeps only its newest large sums. A run that continues needs the state before them.
    private void Store(JobHistory history, long bytes)
    {
        _unstoredBytes += bytes;
        if (_unstoredBytes < IJobStore.BytesBetweenStates || !history.CanBeStored)
            return;
        store.Write(job, JobFileKind.State, history.Write());
        _unstoredBytes = 0;
    }

    private JobHistory Keep(JobHistory history)
    {
        _newest = history;
        tell(history);
        return history;
    }
}
