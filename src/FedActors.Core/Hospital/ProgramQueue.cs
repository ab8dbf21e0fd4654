using FedActors.Core.Identity;
using FedActors.Core.Machines;
using FedActors.Core.Rounds;

namespace FedActors.Core.Hospital;

/// <summary>Limits how many jobs run a hospital's own program at the same time. A job has its turn for one round. The
/// other jobs wait in the order of their offers, and the hub moves their deadlines.</summary>
internal sealed class ProgramQueue(HospitalId hospital, int atOnce, ReactionBuilder effects)
{
    private readonly List<RoundProtocol.RoundOffered> _running = [];
    private readonly List<Turn> _waiting = [];

    /// <summary>Sends the task to its trainer, now or when it has its turn.</summary>
    /// <param name="hub">Hears that the hospital waits.</param>
    public void Add(JobTrainer.Train task, Peer trainer, Peer hub)
    {
        var turn = new Turn(task, trainer, hub);
        if (_running.Count < atOnce)
        {
            Start(turn);
            return;
        }
        _waiting.Add(turn);
        effects.Info("{Hospital} trains {RoundId} after {Other}, because node.hospital.programs-at-once is {Limit}",
            hospital, task.Offer.Id, _running[0].Id, atOnce);
        effects.Send(hub, new RoundProtocol.Queued(task.Offer.Id, hospital, HasStarted: false));
    }

    /// <summary>The hub has offered the round again. If the round still waits, the new sender hears of it.</summary>
    public void Repeat(string job, Peer hub)
    {
        var index = _waiting.FindIndex(turn => turn.Task.Offer.Id.Job == job);
        if (index < 0)
            return;
        _waiting[index] = _waiting[index] with { Hub = hub };
        effects.Send(hub, new RoundProtocol.Queued(_waiting[index].Task.Offer.Id, hospital, HasStarted: false));
    }

    /// <summary>The job's round is over. If its program runs, the turn ends only with the trainer's answer.</summary>
    public void Cancel(string job) => _waiting.RemoveAll(turn => turn.Task.Offer.Id.Job == job);

    /// <summary>A trainer has answered this offer.</summary>
    public void Release(RoundProtocol.RoundOffered offer)
    {
        var index = _running.FindIndex(running => ReferenceEquals(running, offer));
        if (index < 0)
            return;
        _running.RemoveAt(index);
        if (_waiting is not [var next, ..])
            return;
        _waiting.RemoveAt(0);
        Start(next);
        effects.Send(next.Hub, new RoundProtocol.Queued(next.Task.Offer.Id, hospital, HasStarted: true));
    }

    private void Start(Turn turn)
    {
        _running.Add(turn.Task.Offer);
        effects.Send(turn.Trainer, turn.Task);
    }

    private sealed record Turn(JobTrainer.Train Task, Peer Trainer, Peer Hub);
}
