using Akka.Actor;
using Akka.Event;
using FedActors.Hub.Gateway;
using FedActors.Hub.Services;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using static FedActors.Infrastructure.Transport.SessionProtocol;

namespace FedActors.Hub.Tests.Gateway;

/// <summary>A member with a valid key attacks the gateway.</summary>
public sealed class HospitalGatewayTests : VirtualTimeTest
{
    private static readonly HospitalId Berlin = new("berlin"), Paris = new("paris");

    private static readonly MadeUpStudy Members = new([Berlin, Paris]);

    private IActorRef _gateway = ActorRefs.Nobody;
    private RemoteHospitals _hospitals = null!;
    private SessionEndpoint _berlin = null!;

    private static SigningKey Key => Members.Keys[Berlin];

    [SetUp]
    public void AttachBerlin()
    {
        var hub = new HubIdentity(Members.HubKey, Members.Roster);
        _gateway = Sys.ActorOf(HospitalGateway.Props(hub, Clock, new HospitalFiles(Path.GetTempPath())));
        _hospitals = new RemoteHospitals(() => [Berlin, Paris], TimeSpan.FromMinutes(1), Clock);
        _gateway.Tell(new GatewayMachine.Open(_hospitals, default, 0));
        var challenge = Ask<Challenge>(new SessionHello(Berlin, default) { Version = "1.0" });
        var session = ComputeSessionId(Berlin, default, challenge.HubNonce);
        _berlin = new SessionEndpoint(session, Berlin, isHospital: true, Key, Members.HubKey.Public, MaxChunkBytes);
        Ask<Acknowledged>(new Posted(Berlin, [.. WireSerializer.Seal(_berlin, 0, new Attach(default))]));
    }

    [Test]
    public void A_question_with_an_impossible_time_to_wait_is_answered(
        [Values(long.MinValue, long.MaxValue)] long ticks)
    {
        _gateway.Tell(new GatewayMachine.SendToHospital(Berlin, new WitnessProtocol.LedgersAsked([])), TestActor);
        var wanted = new MailRequested(Berlin, _berlin.Session, 0, TimeSpan.FromTicks(ticks));

        var mail = Ask<Mail>(wanted with { Signature = Key.Sign(wanted.ComputeHash()) });

        Assert.That(mail.Messages, Has.Length.EqualTo(1));
    }

    [Test]
    public void An_exception_during_one_question_does_not_shut_out_the_other_hospitals()
    {
        _gateway.Tell(
            new Posted(Berlin, [.. _berlin.Seal(0, "kind", []).Select(one => one with { Manifest = null! })]));

        Ask<Challenge>(new SessionHello(Paris, default));
    }

    [Test]
    public void A_long_batch_takes_several_questions_and_loses_nothing()
    {
        const int Count = GatewayMachine.MaxEnvelopesPerPost + 3;
        var asker = CreateTestProbe();
        _gateway.Tell(new GatewayMachine.SendToHospital(Berlin, new WitnessProtocol.LedgersAsked([])), asker);
        var answers = Enumerable.Range(1, Count).Select(i => new RoundProtocol.Ready(new("job", i, 1), Berlin));
        var pieces = answers.SelectMany(answer => WireSerializer.Seal(_berlin, 1, answer)).ToArray();

        var heard = Ask<Acknowledged>(new Posted(Berlin, [.. pieces])).Number;
        Ask<Acknowledged>(new Posted(Berlin, [.. pieces.Where(piece => piece.Number > heard)]));

        Assert.That(heard, Is.EqualTo(1 + GatewayMachine.MaxEnvelopesPerPost));
        Assert.That(asker.ReceiveN(Count), Is.EqualTo(answers));
    }

    [Test]
    public void Many_refused_messages_give_one_short_line_in_the_log()
    {
        var warnings = CreateTestProbe();
        Sys.EventStream.Subscribe(warnings, typeof(Warning));

        for (var i = 0; i < 3; i++)
            Ask<Acknowledged>(new Posted(Berlin, [.. _berlin.Seal(0, $"\nforged\e[2J{new string('a', 50_000)}", [])]));

        Assert.That($"{warnings.ExpectMsg<Warning>().Message}", Does.Contain(" forged [2J").And.Length.LessThan(3000));
        warnings.ExpectNoMsg(TimeSpan.Zero);
    }

    [Test]
    public void An_exception_during_a_message_of_the_hub_does_not_shut_out_the_hospitals()
    {
        _gateway.Tell(new MembersFileWatcher.Changed(null!));

        Ask<Challenge>(new SessionHello(Paris, default));
    }

    [Test]
    public void A_hospital_reaches_only_an_actor_that_asked_it()
    {
        var asker = CreateTestProbe();
        void Answer(int round) => Ask<Acknowledged>(new Posted(Berlin,
            [.. WireSerializer.Seal(_berlin, 1, new RoundProtocol.Ready(new("job", round, 1), Berlin))]));

        _gateway.Tell(new GatewayMachine.SendToHospital(Paris, new WitnessProtocol.LedgersAsked([])), asker);
        Answer(1);
        _gateway.Tell(new GatewayMachine.SendToHospital(Berlin, new WitnessProtocol.LedgersAsked([])), asker);
        // The open round may still wait for a hospital that an operator has just suspended.
        _hospitals.Suspend([Berlin]);
        Answer(2);

        Assert.That(asker.ExpectMsg<RoundProtocol.Ready>().Id.Round, Is.EqualTo(2));
    }

    [TestCase(null)]
    [TestCase(ProtocolVersion.Current + 1)]
    public void A_hospital_of_another_version_gets_no_challenge_and_the_log_names_it(int? protocol)
    {
        var warnings = CreateTestProbe();
        Sys.EventStream.Subscribe(warnings, typeof(Warning));

        var refused = Ask<VersionRefused>(new SessionHello(Paris, default) { Protocol = protocol });

        Assert.That(refused.Protocol, Is.EqualTo(ProtocolVersion.Current));
        Assert.That($"{warnings.ExpectMsg<Warning>().Message}",
            Does.StartWith("FA-7042: paris is running a different version"));
    }

    [Test]
    public void A_hospitals_version_brings_no_control_character_to_the_operator()
    {
        _hospitals.RecordVersion(Paris, "1.0\e[2J");

        Assert.That(_hospitals.VersionOf(Paris), Is.EqualTo("?"));
    }

    [Test]
    public void An_unsigned_hello_does_not_change_the_version_of_an_attached_hospital()
    {
        Ask<Challenge>(new SessionHello(Berlin, default) { Version = "9.9" });

        Assert.That(_hospitals.VersionOf(Berlin), Is.EqualTo("1.0"));
    }

    [Test]
    public void A_hospital_that_keeps_asking_with_other_versions_does_not_fill_the_log()
    {
        var warnings = CreateTestProbe();
        Sys.EventStream.Subscribe(warnings, typeof(Warning));

        for (var step = 1; step < 3 * GatewayMachine.LinesPerMinute; step++)
            Ask<VersionRefused>(new SessionHello(Berlin, default) { Protocol = ProtocolVersion.Current + step });

        // The minute's first line said that berlin is connected.
        var last = (Warning)warnings.ReceiveN(GatewayMachine.LinesPerMinute - 1).Last();
        Assert.That($"{last.Message}", Does.Contain("berlin").And.Contain("Similar lines will be suppressed"));
        warnings.ExpectNoMsg(TimeSpan.Zero);
    }

    private TAnswer Ask<TAnswer>(SessionProtocol.ISessionQuestion question)
    {
        _gateway.Tell(question, TestActor);
        return ExpectMsg<TAnswer>();
    }
}
