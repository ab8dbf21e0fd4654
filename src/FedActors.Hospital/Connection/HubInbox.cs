using Akka.Actor;
using FedActors.Core.Steps;
using FedActors.Hospital.Agent;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;

namespace FedActors.Hospital.Connection;

/// <summary>
/// Passes the hub's messages to a hospital's agent, and the agent's answers to the connection. The messages of each job
/// go through that job's <see cref="JobInbox"/>, so one job's download delays no other job. The inbox is replaced when
/// the hub restarts. Parent: the <see cref="HubConnection"/>. Children: a <see cref="JobInbox"/> for each job.
/// </summary>
internal sealed class HubInbox : ReceiveActor
{
    /// <summary>Connection → inbox: a message of the hub. Inbox → connection: the agent's answer.</summary>
    /// <param name="Conversation">Stands for the hub's actor that asked.</param>
    public sealed record Letter(long Conversation, IWireMessage Message);

    /// <summary>Job's inbox → inbox. The job is closed, and the job's inbox has nothing left to do.</summary>
    /// <param name="Letters">How many letters the job's inbox has got.</param>
    public sealed record Drained(string Job, long Letters);

    private sealed record Answer(Letter Letter);

    // The hub's word that a job is closed can get lost.
    private static readonly TimeSpan LongestSilence = TimeSpan.FromDays(1);

    private readonly HubConnection.Settings _settings;
    private readonly IActorRef _agent;
    private readonly ModelCaches _models;
    private readonly string _downloads;
    private readonly Dictionary<string, OpenJob> _jobs = [];

    /// <param name="downloads">The folder for unfinished downloads.</param>
    public HubInbox(HubConnection.Settings settings, IActorRef agent, ModelCaches models, string downloads)
    {
        _settings = settings;
        _agent = agent;
        _models = models;
        _downloads = downloads;
        foreach (var job in models.Jobs)
            Open(job);
        Receive<Letter>(Route);
        Receive<Answer>(answer => Context.Parent.Tell(answer.Letter));
        Receive<Drained>(drained =>
        {
            if (_jobs.GetValueOrDefault(drained.Job)?.Letters == drained.Letters)
                Close(drained.Job);
        });
    }

    /// <summary>The sender that the agent sees for a letter. Answers to it go back into the same conversation.
    /// </summary>
    public static IActorRef CreateRelay(IActorRef inbox, long conversation) => new Relay(inbox, conversation);

    // Only the messages of a round need files. Those of a secure session name no job, and follow the agent's answers.
    private void Route(Letter letter)
    {
        if (letter.Message is not RoundProtocol.IRoundMessage { Id.Job: var name })
        {
            _agent.Tell(letter.Message, CreateRelay(Self, letter.Conversation));
            return;
        }
        if (!_jobs.TryGetValue(name, out var job))
        {
            CloseSilentJobs();
            job = Open(name);
        }
        _jobs[name] = job with { Letters = job.Letters + 1, LastHeard = _settings.Clock.GetUtcNow() };
        job.Inbox.Tell(letter);
    }

    private OpenJob Open(string job)
    {
        var props = Props.Create<JobInbox>(job, _settings, _agent, _models.Open(job), NameFolder(job));
        return _jobs[job] = new OpenJob(Context.ActorOf(props), 0, _settings.Clock.GetUtcNow());
    }

    // The hub chooses the job's name, so the name is no safe path.
    private string NameFolder(string job) =>
        Path.Combine(_downloads, Digest.Of(System.Text.Encoding.UTF8.GetBytes(job)).ToString()[..16]);

    private void CloseSilentJobs()
    {
        var now = _settings.Clock.GetUtcNow();
        foreach (var (name, job) in _jobs.OrderBy(pair => pair.Value.LastHeard).ToArray())
        {
            if (now - job.LastHeard > LongestSilence || _jobs.Count >= HospitalMachine.MostJobs)
                Close(name);
        }
    }

    private void Close(string name)
    {
        _jobs.Remove(name, out var job);
        _models.Forget(name);
        Context.Stop(job!.Inbox);
        Download.DeleteFolder(NameFolder(name));
    }

    private sealed record OpenJob(IActorRef Inbox, long Letters, DateTimeOffset LastHeard);

    /// <summary>Represents one of the hub's actors at the hospital. It is no actor, so it needs no end: a round of two
    /// days can still answer after thousands of other conversations.</summary>
    private sealed class Relay(IActorRef inbox, long conversation) : MinimalActorRef
    {
        public override ActorPath Path { get; } = inbox.Path / $"conversation-{inbox.Path.Uid}-{conversation}";

        public override IActorRefProvider Provider => ((IInternalActorRef)inbox).Provider;

        protected override void TellInternal(object message, IActorRef sender) =>
            inbox.Tell(new Answer(new Letter(conversation, (IWireMessage)message)), sender);
    }
}
