using FedActors.Hospital.SecureAggregation;
using FedActors.Protocol.Machines;

namespace FedActors.Hospital.Agent;

/// <summary>
/// Gives each of a hospital's jobs its own <see cref="AggregationWorker"/>, so that a large job cannot delay the
/// others. A worker lives until it has answered all its tasks, so a job's next party starts only after the previous one
/// has closed.
/// </summary>
internal sealed class AggregationWorkers(ReactionBuilder effects)
{
    private readonly Dictionary<string, Worker> _workers = [];
    private long _started;

    public void Send(AggregationTask task)
    {
        var job = task.Context.JobName;
        if (!_workers.TryGetValue(job, out var worker))
        {
            worker = _workers[job] = new Worker(new Peer.Child($"aggregation-{++_started}"));
            effects.Add(new HospitalMachine.StartAggregationWorker(worker.Child));
        }
        worker.Last = task;
        effects.Send(worker.Child, task);
    }

    /// <summary>Stops the job's worker if it has closed a party, and has no further task.</summary>
    public void OnAnswered(AggregationTask task)
    {
        var job = task.Context.JobName;
        if (task.Request is not AggregationRequest.CloseParty || !_workers.TryGetValue(job, out var worker)
            || !ReferenceEquals(worker.Last, task))
            return;
        _workers.Remove(job);
        effects.Stop(worker.Child);
    }

    private sealed class Worker(Peer.Child child)
    {
        public Peer.Child Child => child;

        public AggregationTask? Last { get; set; }
    }
}
