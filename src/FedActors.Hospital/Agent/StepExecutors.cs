using FedActors.Hospital.Steps;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;

namespace FedActors.Hospital.Agent;

/// <summary>
/// Dispatches the work for a hospital's jobs. Whatever the hub sends, these rules hold:
/// <list type="bullet">
/// <item>A job has one executor, and its next executor starts only after the previous one has stopped.</item>
/// <item>An executor runs one task, and at most one more task from its job can be waiting.</item>
/// <item>A limited number of programs run at once, taking turns round by round in the order of their offers.</item>
/// </list>
/// </summary>
internal sealed class StepExecutors(HospitalId hospital, int programsAtOnce, ReactionBuilder effects)
{
    /// <summary>The timer's message: tell the hub that the job's program still waits.</summary>
    public sealed record ReminderDue(string Job);

    private const int RemindersPerDeadline = 3;

    private readonly OrderedDictionary<string, Executor> _executors = [];
    private readonly List<Turn> _waiting = [];
    private long _started;

    /// <summary>Sends the task to its job's executor, now or when it has its turn.</summary>
    /// <param name="hub">Hears that a program waits.</param>
    public void Add(StepExecutor.RunStep task, Peer hub)
    {
        var turn = new Turn(task, hub);
        Remove(turn.Job);
        _waiting.Add(turn);
        StartWaiting();
        if (!_waiting.Contains(turn) || !turn.IsProgram)
            return;
        if (ListPrograms().FirstOrDefault(other => other.Job != turn.Job) is { } running)
            effects.Info("{Hospital} queued {RoundId} behind {Other}, because "
                + "node.hospital.programs-at-once is {Limit}",
                hospital, task.Offer.Id, running.Task.Offer.Id, programsAtOnce);
        turn.IsAnnounced = true;
        effects.Repeat(new ReminderDue(turn.Job), task.Round.Run.Context.Participation.Deadline / RemindersPerDeadline);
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

    /// <summary>The job's task no longer waits. A running task keeps its turn until the executor answers.</summary>
    public void Cancel(string job)
    {
        Remove(job);
        StartWaiting();
    }

    /// <summary>Stops the job's executor after its task.</summary>
    public void Close(string job)
    {
        if (_executors.GetValueOrDefault(job) is not { IsClosing: false } executor)
            return;
        executor.IsClosing = true;
        effects.Send(executor.Child, new StepExecutor.CloseExecutor());
    }

    public void OnAnswered(StepExecutor.Result result)
    {
        if (_executors.TryGetValue(result.Task.Offer.Id.Job, out var executor))
            executor.Running = null;
        StartWaiting();
    }

    public void OnStopped(Peer child)
    {
        if (_executors.FirstOrDefault(pair => pair.Value.Child == child).Key is { } job)
            _executors.Remove(job);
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
        foreach (var turn in _waiting.Where(turn => HasFreeExecutor(turn.Job)).ToArray())
        {
            if (turn.IsProgram && (isProgramAhead || ListPrograms().Count() >= programsAtOnce))
                isProgramAhead = true;
            else if (HasFreeExecutor(turn.Job))
                Start(turn);
        }
    }

    private bool HasFreeExecutor(string job) => _executors.TryGetValue(job, out var executor)
        ? executor is { Running: null, IsClosing: false }
        : _executors.Count < HospitalMachine.MaxJobs;

    private IEnumerable<Turn> ListPrograms() =>
        _executors.Values.Select(executor => executor.Running).OfType<Turn>().Where(turn => turn.IsProgram);

    private void Start(Turn turn)
    {
        Remind(turn.Job);
        Remove(turn.Job);
        if (!_executors.TryGetValue(turn.Job, out var executor))
        {
            executor = _executors[turn.Job] = new Executor(new Peer.Child($"executor-{++_started}"));
            effects.Add(new HospitalMachine.StartExecutor(executor.Child));
        }
        executor.Running = turn;
        effects.Send(executor.Child, turn.Task);
    }

    private sealed class Executor(Peer.Child child)
    {
        public Peer.Child Child => child;

        public Turn? Running { get; set; }

        public bool IsClosing { get; set; }
    }

    private sealed class Turn(StepExecutor.RunStep task, Peer hub)
    {
        public StepExecutor.RunStep Task => task;

        public Peer Hub { get; set; } = hub;

        /// <summary>Whether the hub has heard that this task waits.</summary>
        public bool IsAnnounced { get; set; }

        public string Job => task.Offer.Id.Job;

        public bool IsProgram => !task.IsDryRun && !task.HasVector && task.Round.Run.Limits.StartsProcess;
    }
}
