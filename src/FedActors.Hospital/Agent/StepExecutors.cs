using FedActors.Hospital.Steps;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;

namespace FedActors.Hospital.Agent;

/// <summary>
/// Hands out the work of a hospital's jobs. Whatever the hub sends, these rules hold:
/// <list type="bullet">
/// <item>A job has one trainer. Its next trainer starts only when the last one has stopped.</item>
/// <item>A trainer has one task. At most one more task of its job waits.</item>
/// <item>Only so many programs run at once. They take turns, round by round, in the order of their offers.</item>
/// </list>
/// </summary>
internal sealed class StepExecutors(HospitalId hospital, int programsAtOnce, ReactionBuilder effects)
{
    /// <summary>The timer's message: tell the hub that the job's program still waits.</summary>
    public sealed record ReminderDue(string Job);

    private const int RemindersPerDeadline = 3;

    private readonly OrderedDictionary<string, Trainer> _trainers = [];
    private readonly List<Turn> _waiting = [];
    private long _started;

    /// <summary>Sends the task to its job's trainer, now or when it has its turn.</summary>
    /// <param name="hub">Hears that a program waits.</param>
    public void Add(StepExecutor.Train task, Peer hub)
    {
        var turn = new Turn(task, hub);
        Remove(turn.Job);
        _waiting.Add(turn);
        StartWaiting();
        if (!_waiting.Contains(turn) || !turn.IsProgram)
            return;
        if (ListPrograms().FirstOrDefault(other => other.Job != turn.Job) is { } running)
            effects.Info("{Hospital} trains {RoundId} after {Other}. node.hospital.programs-at-once is {Limit}",
                hospital, task.Offer.Id, running.Task.Offer.Id, programsAtOnce);
        turn.IsAnnounced = true;
        effects.Repeat(new ReminderDue(turn.Job), task.Round.Run.Job.Participation.Deadline / RemindersPerDeadline);
        Remind(turn.Job);
    }

    /// <summary>If the job's program waits, tells the hub.</summary>
    /// <param name="hub">Who has offered the round again; null for the last sender.</param>
    public void Remind(string job, Peer? hub = null)
    {
        if (_waiting.Find(turn => turn.Job == job) is not { IsAnnounced: true } waiting)
            return;
        waiting.Hub = hub ?? waiting.Hub;
        effects.Send(waiting.Hub, new RoundProtocol.Queued(waiting.Task.Offer.Id, hospital));
    }

    /// <summary>The job's task no longer waits. A running task keeps its turn until the trainer answers.</summary>
    public void Cancel(string job)
    {
        Remove(job);
        StartWaiting();
    }

    /// <summary>Stops the job's trainer after its task.</summary>
    public void Close(string job)
    {
        if (_trainers.GetValueOrDefault(job) is not { IsClosing: false } trainer)
            return;
        trainer.IsClosing = true;
        effects.Send(trainer.Child, new StepExecutor.CloseExecutor());
    }

    public void OnAnswered(StepExecutor.Result result)
    {
        if (_trainers.TryGetValue(result.Task.Offer.Id.Job, out var trainer))
            trainer.Running = null;
        StartWaiting();
    }

    public void OnStopped(Peer child)
    {
        if (_trainers.FirstOrDefault(pair => pair.Value.Child == child).Key is { } job)
            _trainers.Remove(job);
        StartWaiting();
    }

    private void Remove(string job)
    {
        if (_waiting.Find(turn => turn.Job == job) is not { } waiting)
            return;
        _waiting.Remove(waiting);
        if (waiting.IsAnnounced)
            effects.CancelTimer(new ReminderDue(job));
    }

    private void StartWaiting()
    {
        if (_waiting.Count == 0)
            return;
        var isProgramAhead = false;
        foreach (var turn in _waiting.Where(turn => HasFreeTrainer(turn.Job)).ToArray())
        {
            if (turn.IsProgram && (isProgramAhead || ListPrograms().Count() >= programsAtOnce))
                isProgramAhead = true;
            else if (HasFreeTrainer(turn.Job))
                Start(turn);
        }
    }

    private bool HasFreeTrainer(string job) => _trainers.TryGetValue(job, out var trainer)
        ? trainer is { Running: null, IsClosing: false }
        : _trainers.Count < HospitalMachine.MaxJobs;

    private IEnumerable<Turn> ListPrograms() =>
        _trainers.Values.Select(trainer => trainer.Running).OfType<Turn>().Where(turn => turn.IsProgram);

    private void Start(Turn turn)
    {
        Remind(turn.Job);
        Remove(turn.Job);
        if (!_trainers.TryGetValue(turn.Job, out var trainer))
        {
            trainer = _trainers[turn.Job] = new Trainer(new Peer.Child($"trainer-{++_started}"));
            effects.Add(new HospitalMachine.StartTrainer(trainer.Child));
        }
        trainer.Running = turn;
        effects.Send(trainer.Child, turn.Task);
    }

    private sealed class Trainer(Peer.Child child)
    {
        public Peer.Child Child => child;

        public Turn? Running { get; set; }

        public bool IsClosing { get; set; }
    }

    private sealed class Turn(StepExecutor.Train task, Peer hub)
    {
        public StepExecutor.Train Task => task;

        public Peer Hub { get; set; } = hub;

        /// <summary>Whether the hub has heard that this task waits.</summary>
        public bool IsAnnounced { get; set; }

        public string Job => task.Offer.Id.Job;

        public bool IsProgram => !task.AsksOnly && !task.HasVector && task.Round.Run.Limits.StartsProcess;
    }
}
