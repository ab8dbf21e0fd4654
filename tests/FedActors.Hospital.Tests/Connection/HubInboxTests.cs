using System.Collections.Concurrent;
using Akka.Actor;
using FedActors.Hospital.Agent;
using FedActors.Hospital.Connection;
using FedActors.Hospital.Site;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Payloads;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.SecureSum;
using InboxMessage = FedActors.Hospital.Connection.ConnectionMachine.InboxMessage;
using static FedActors.Protocol.Messages.RoundProtocol;

namespace FedActors.Hospital.Tests.Connection;

/// <summary>What a hub can make a hospital fetch and queue. The test plays the connection.</summary>
public sealed class HubInboxTests() : VirtualTimeTest("akka.loglevel = ERROR")
{
    private static readonly RoundId Round = new("study.small", 1, 1);
    private static readonly byte[] Bytes = new byte[70_000];
    private static readonly StartSent Announced = new(Round, Payload.Of(new(Bytes)).WithoutBytes());

    private readonly Files _files = new();

    // The audit's flood. Each download grew to 50 MB, and stayed on the disk.
    [Test]
    public void Files_for_jobs_that_do_not_exist_are_never_fetched()
    {
        using var hub = new PlayedHub(TestPlans.Small());
        hub.Approve(0, MadeUpSite.Lenient);
        var inbox = Open(Sys.ActorOf(HospitalAgent.Props(hub[0].Site)));

        for (var file = 0; file < 20; file++)
        {
            inbox.Tell(new InboxMessage(1, Announced with { Id = Round with { Job = $"invented-{file}" } }));
            Assert.That(ExpectMsg<InboxMessage>().Message, Is.InstanceOf<Declined>());
        }

        Assert.That(_files.Fetched, Is.Empty);
    }

    [Test]
    public void An_expected_file_is_fetched_at_the_expected_length_and_delivered()
    {
        var agent = CreateTestProbe();
        Open(agent).Tell(new InboxMessage(1, Announced with { Start = Announced.Start with { Length = 1 << 30 } }));

        var message = agent.ExpectMsg<StartSent>();
        agent.LastSender.Tell(new ExpectedFile(message, Bytes.Length));

        Assert.That(agent.ExpectMsg<StartSent>().Start.Bytes.Length, Is.EqualTo(Bytes.Length));
    }

    [Test]
    public void Start_weights_with_another_hash_than_their_name_are_not_delivered()
    {
        var agent = CreateTestProbe();
        var other = Announced with { Start = Announced.Start with { FileHash = Digest.Of([1]) } };
        Open(agent).Tell(new InboxMessage(1, other));
        var message = agent.ExpectMsg<StartSent>();

        EventFilter.Error(contains: "arrived damaged")
            .ExpectOne(() => agent.LastSender.Tell(new ExpectedFile(message, Bytes.Length)));

        Assert.That(agent.HasMessages, Is.False);
    }

    [Test]
    public void A_download_that_does_not_end_delays_no_later_message()
    {
        _files.Hangs = true;
        var agent = CreateTestProbe();
        var inbox = Open(agent);
        inbox.Tell(new InboxMessage(1, Announced));
        var message = agent.ExpectMsg<StartSent>();
        agent.LastSender.Tell(new ExpectedFile(message, Bytes.Length));

        inbox.Tell(new InboxMessage(1, new AttemptClosed(Round)));

        agent.ExpectMsg<AttemptClosed>();
    }

    [Test]
    public void A_message_whose_job_has_no_plain_name_reaches_nobody()
    {
        var agent = CreateTestProbe();
        var inbox = Open(agent);

        inbox.Tell(new InboxMessage(1, new AttemptClosed(Round with { Job = new string('x', 100_000) })));
        inbox.Tell(new InboxMessage(1, new AttemptClosed(Round)));

        Assert.That(agent.ExpectMsg<AttemptClosed>().Id, Is.EqualTo(Round));
    }

    [Test]
    public async Task A_busy_agent_gets_no_more_than_the_backlog_even_if_the_hub_replaces_the_inbox()
    {
        var agent = CreateTestProbe();
        var backlog = new MailboxBackpressure(Clock);
        var letter = new InboxMessage(1, new StudyProtocol.DatasetsRequested(), Bytes: 1 << 20);

        for (var restart = 0; restart < 3; restart++)
        {
            var inbox = Open(agent, backlog);
            for (var sent = 0; sent < 100; sent++)
                inbox.Tell(letter);
            await Received(inbox);
        }

        agent.Ref.Tell("end");
        var waiting = new List<object>();
        while (agent.ExpectMsg<object>() is var next and not "end")
            waiting.Add(next);
        Assert.That(waiting.OfType<IWireMessage>().Count(), Is.EqualTo(MailboxBackpressure.MaxBytes / letter.Bytes));
        waiting.OfType<MailboxBackpressure.Receipt>().Last().Confirm();
        Assert.That(backlog.TryAdd(MailboxBackpressure.MaxBytes));
    }

    [Test]
    public void A_receipt_that_a_restart_of_the_agent_has_lost_is_repeated()
    {
        var backlog = new MailboxBackpressure(Clock);
        backlog.TryAdd(MailboxBackpressure.MaxBytes);
        backlog.TakeReceipt();
        Assert.That(
            (backlog.TryAdd(1), backlog.TakeReceipt()), Is.EqualTo((false, (MailboxBackpressure.Receipt?)null)));

        Advance(TimeSpan.FromMinutes(1));
        backlog.TakeReceipt()!.Confirm();

        Assert.That(backlog.TryAdd(1));
    }

    [Test]
    public void The_agent_confirms_a_receipt_only_after_its_workers_have_answered()
    {
        using var hub = new PlayedHub(TestPlans.Small());
        hub.Approve(0, MadeUpSite.Lenient);
        var agent = Sys.ActorOf(HospitalAgent.Props(hub[0].Site));
        var test = TestActor;

        for (var sent = 0; sent < 100; sent++)
            agent.Tell(new StudyProtocol.AnswersRequested(sent, [hub.Authorization.SignedJob.Hash]), test);
        agent.Tell(new MailboxBackpressure.Receipt(() => test.Tell("confirmed")));

        Assert.That(ReceiveN(100), Is.All.InstanceOf<StudyProtocol.Answered>());
        ExpectMsg("confirmed");
    }

    private IActorRef Open(IActorRef agent, MailboxBackpressure? backlog = null)
    {
        var settings =
            new HubConnection.ConnectionSettings(default, null!, null!, _files, SecureRandomSource.Instance, Clock);
        return ChildActorOf(Props.Create<HubInbox>(settings, agent, backlog ?? new MailboxBackpressure(Clock)));
    }

    /// <summary>Sends far more bytes than it has announced.</summary>
    private sealed class Files : IHubClient
    {
        public ConcurrentQueue<Download> Fetched { get; } = new();

        public bool Hangs { get; set; }

        public Task FetchAsync(Download file, CancellationToken cancellationToken)
        {
            Fetched.Enqueue(file);
            if (Hangs)
                return Task.Delay(Timeout.Infinite, cancellationToken);
            return file.ReadAsync(new MemoryStream(new byte[1 << 20]), () => { }, cancellationToken);
        }

        public Task<IWireMessage> AskAsync(
            SessionProtocol.ISessionQuestion question, TimeSpan timeout, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public Task SendAsync(
            Digest name, long total, Func<long, ByteString> getChunkAt, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public void Dispose() { }
    }
}
