using FedActors.Core.Identity;
using FedActors.Core.Machines;
using FedActors.Core.Rounds;

namespace FedActors.Core.Hospital;

/// <summary>Limits how many jobs run a hospital's own program at the same time. A job has its turn for one round. The
/// other jobs wait in the order of their offers, and the hub moves their deadlines.</summary>
internal sealed class ProgramQueue(HospitalId hospital, int atOnce, ReactionBuilder effects)
{
    /// <summary>The timer's message: tell the hub that the job still waits.</summary>
    public sealed record ReminderDue(string Job);

    private const int RemindersPerDeadline = 3;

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
        effects.Repeat(new ReminderDue(turn.Job), task.Offer.Plan.Cohort.Deadline / RemindersPerDeadline);
        Remind(turn.Job);
    }

    /// <summary>If the job's round waits, tells the hub.</summary>
    /// <param name="hub">Who has offered the round again; null for the last sender.</param>
    public void Remind(string job, Peer? hub = null)
    {
        if (_waiting.Find(turn => turn.Job == job) is not { } waiting)
            return;
        waiting.Hub = hub ?? waiting.Hub;
        effects.Send(waiting.Hub, new RoundProtocol.Queued(waiting.Task.Offer.Id, hospital));
    }

    /// <summary>The job no longer waits. If its program runs, the turn ends only with the trainer's answer.</summary>
    public void Cancel(string job)
    {
        if (_waiting.RemoveAll(turn => turn.Job == job) > 0)
            effects.CancelTimer(new ReminderDue(job));
    }

    /// <summary>A trainer has answered this offer.</summary>
    public void Release(RoundProtocol.RoundOffered offer)
    {
        var index = _running.FindIndex(running => ReferenceEquals(running, offer));
        if (index < 0)
            return;
        _running.RemoveAt(index);
        if (_waiting is not [var next, ..])
            return;
        Remind(next.Job);
        Cancel(next.Job);
        Start(next);
    }

    private void Start(Turn turn)
    {
        _running.Add(turn.Task.Offer);
        effects.Send(turn.Trainer, turn.Task);
    }

    private sealed record Turn(JobTrainer.Train Task, Peer Trainer, Peer Hub)
    {
        public Peer Hub { get; set; } = Hub;

        public string Job => Task.Offer.Id.Job;
    }
}
