using FedActors.Hospital.Connection;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using static FedActors.Hospital.Connection.ConnectionMachine;
using static FedActors.Infrastructure.Transport.SessionProtocol;

namespace FedActors.Hospital.Tests.Connection;

/// <summary>The test plays the hub's leaders.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class ConnectionMachineTests : IDisposable
{
    private static readonly HospitalId Berlin = new("berlin");
    private static readonly MadeUpStudy Members = new([Berlin]);
    private static readonly NoAnswer Silence =
        new(new Fault(InfrastructureFaults.HubUnreachable, "Away.", "", ""), false);

    private static readonly ConnectionMachine.InboxMessage Ready =
        new(1, new RoundProtocol.Ready(new("job", 1, 1), Berlin));

    private readonly ConnectionMachine _machine;
    private readonly List<Effect> _effects = [];
    private Roster _roster = Members.Roster;

    public ConnectionMachineTests()
    {
        _machine = new ConnectionMachine(Berlin, Members.Keys[Berlin], () => _roster, new SeededSource(1), () => null);
        Handle(new StartConnection());
    }

    private Peer Inbox => _effects.OfType<StartHubInbox>().Last().Child;

    public void Dispose() => _machine.Dispose();

    [Test]
    public void An_unconfirmed_answer_is_sent_again_only_to_the_leader_that_asked([Values(1, 2)] int nextTerm)
    {
        AttachTo(term: 1);
        Handle(Ready, Inbox);
        Answer<Posted>(new Broken(default));

        Challenge(nextTerm);

        // The first piece begins the session.
        Assert.That(Last<Posted>().Messages, Has.Length.EqualTo(nextTerm == 1 ? 2 : 1));
    }

    [Test]
    public void An_answer_does_not_wait_for_the_confirmation_of_an_earlier_one_and_may_overtake_it()
    {
        AttachTo(term: 1);
        Handle(Ready, Inbox);
        var first = Last<Posted>();

        Handle(Ready, Inbox);

        Assert.That(Last<Posted>().Messages.Select(piece => piece.Number), Is.EqualTo([2, 3]));
        Assert.That(Answer<Posted>(new Acknowledged(3)), Has.None.InstanceOf<AskHub>());
        Assert.That(Handle(new HubAnswered(first, new Acknowledged(2), default)), Has.None.InstanceOf<AskHub>());
    }

    [Test]
    public void Of_several_failed_posts_one_is_repeated_and_no_message_is_lost()
    {
        AttachTo(term: 1);
        Handle(Ready, Inbox);
        var first = Last<Posted>();
        Handle(Ready, Inbox);

        Assert.That(Answer<Posted>(Silence), Has.None.InstanceOf<Effect.StartTimer>());
        Assert.That(Handle(new HubAnswered(first, Silence, default)), Has.One.InstanceOf<Effect.StartTimer>());
        Assert.That(Handle(new HubAnswered(first, new Acknowledged(2), default)), Has.One.InstanceOf<AskHub>());
        Assert.That(Last<Posted>().Messages.Single().Number, Is.EqualTo(3));
    }

    [Test]
    public void A_hub_that_confirms_nothing_has_at_most_three_open_posts()
    {
        AttachTo(term: 1);

        var effects = Enumerable.Range(0, 10).SelectMany(_ => Handle(Ready, Inbox));

        Assert.That(effects.OfType<AskHub>().ToList(), Has.Count.EqualTo(3));
        Assert.That(Answer<Posted>(new Acknowledged(4)), Has.One.InstanceOf<AskHub>());
    }

    [Test]
    public void A_late_answer_of_a_former_leaders_inbox_does_not_reach_the_new_leader()
    {
        AttachTo(term: 1);
        var former = Inbox;
        Answer<MailRequested>(new Broken(default));
        AttachTo(term: 2);

        Assert.That(Handle(Ready, former), Is.Empty);
        Assert.That(Handle(Ready, Inbox), Has.One.InstanceOf<AskHub>());
    }

    [Test]
    public void A_former_leader_gets_no_session()
    {
        AttachTo(term: 2);
        Answer<MailRequested>(new Broken(default));

        Assert.That(Challenge(term: 1), Has.None.InstanceOf<AskHub>().And.One.InstanceOf<Effect.StartTimer>());
    }

    [Test]
    public void The_end_of_a_question_of_an_earlier_session_changes_nothing()
    {
        AttachTo(term: 1);
        Handle(Ready, Inbox);
        var retry = Answer<Posted>(Silence).OfType<Effect.StartTimer>().Single().Message;
        Answer<MailRequested>(new Broken(default));

        Assert.That(Handle(retry), Is.Empty);
        Assert.That(Answer<Posted>(new Acknowledged(2)), Is.Empty);
    }

    [Test]
    public void The_pauses_grow_to_a_limit_and_the_log_gets_one_line()
    {
        var pauses = new List<double>();
        for (var failures = 0; failures < 20; failures++)
            pauses.Add(Answer<SessionHello>(Silence).OfType<Effect.StartTimer>().Single().After.TotalSeconds);

        Assert.That(pauses[0], Is.LessThan(0.2));
        Assert.That(pauses[10..], Is.All.InRange(1, 3));
        Assert.That(_effects, Has.One.InstanceOf<Effect.Log>());
    }

    [Test]
    public void A_new_key_of_the_hub_ends_the_session_and_its_inbox()
    {
        AttachTo(term: 1);
        var former = Inbox;
        _roster = new Roster(Members.Researcher.Public, [KeyValuePair.Create(Berlin, Members.Keys[Berlin].Public)]);

        var effects = Handle(new MembersChanged());

        Assert.That(effects, Does.Contain(new Effect.Stop(former)));
        Assert.That(effects.OfType<AskHub>().Single().Question, Is.InstanceOf<SessionHello>());
    }

    [Test]
    [NonParallelizable]
    [CappedCost]
    public void Only_a_message_past_the_limit_ends_the_session()
    {
        AttachTo(term: 1);
        var session = Last<MailRequested>().Session;
        var peer = Members.Keys[Berlin].Public;
        var hub = new SessionEndpoint(session, Berlin, isHospital: false, Members.HubKey, peer, cap: 0);
        Assert.That(Deliver(4 << 20).OfType<AskHub>().Single().Question, Is.InstanceOf<MailRequested>());

        var effects = Deliver((4 << 20) + 1);

        Assert.That(effects.OfType<AskHub>().Single().Question, Is.InstanceOf<SessionHello>());
        var logged = effects.OfType<Effect.Log>().First();
        LimitsPage.AssertNames($"{logged.Values[^1]}", "4 MiB", wording: "4,194,304 bytes");

        Effect[] Deliver(int bytes) => Answer<MailRequested>(new Mail([.. hub.Seal(1, "kind", new byte[bytes])]));
    }

    private void AttachTo(int term)
    {
        Challenge(term);
        Answer<Posted>(new Acknowledged(1));
    }

    private Effect[] Challenge(int term)
    {
        var challenge = new Challenge(Berlin, Last<SessionHello>().Nonce, Digest.Of([(byte)term]), term);
        return Answer<SessionHello>(challenge with { Signature = Members.HubKey.Sign(challenge.ComputeHash()) });
    }

    private T Last<T>() => _effects.OfType<AskHub>().Select(ask => ask.Question).OfType<T>().Last();

    private Effect[] Answer<T>(object reply) where T : ISessionQuestion =>
        Handle(new HubAnswered(Last<T>(), reply, default));

    private Effect[] Handle(object input, Peer? sender = null)
    {
        var effects = _machine.Handle(input, sender ?? Peer.Nobody, DateTimeOffset.UnixEpoch).Effects;
        _effects.AddRange(effects);
        return [.. effects];
    }
}
