using Akka.Actor;
using FedActors.Hub.Api;
using FedActors.Hub.Coordinators;
using FedActors.Hub.Scheduling;
using FedActors.Hub.Services;
using FedActors.PetabridgeCmd;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using Petabridge.Cmd;
using Host = Petabridge.Cmd.Host.PetabridgeCmd;

namespace FedActors.Node.Tests.Management;

/// <summary>
/// The adapter against a stub of the package's public types: not against the package, and not against <c>pbm</c>.
/// </summary>
[Category("Slow")]
public sealed class FedPaletteHandlerTests : ActorTest
{
    private static readonly DateTimeOffset At = new(2026, 11, 24, 12, 0, 0, TimeSpan.Zero);

    [Test]
    public void The_palette_is_registered_as_fed_with_every_command_of_an_operator()
    {
        FedPaletteHandler.Start(Sys, Hub(JobStage.Done));

        var pbm = Host.Get(Sys);
        Assert.That(pbm.IsStarted, Is.True);
        var palette = pbm.Registered.Single().Palette;
        Assert.That(palette.ModuleName, Is.EqualTo("fed"));
        Assert.That(palette.Commands.Select(command => command.Name),
            Does.Contain("rounds-watch").And.Contain("hospitals-suspend").And.Not.Contain("job-export"));
    }

    [Test]
    public void A_switch_is_part_of_the_name_and_takes_no_value()
    {
        var explain = FedCommands.All.Where(one => one.Command.Name == "explain" && one.Command.Group == "rounds")
            .ToDictionary(one => one.Definition.Name, one => (one.On?.Name, one.Definition.ArgumentsByName.Keys));

        Assert.That(explain.Keys, Is.EqualTo(["rounds-explain", "rounds-explain-last"]));
        Assert.That(explain.Values.Select(one => one.Name), Is.EqualTo([null, "last"]));
        Assert.That(explain.Values.SelectMany(one => one.Keys), Has.None.EqualTo("last"));
    }

    [Test]
    public async Task A_hub_has_no_port_for_pbm_unless_its_file_sets_one()
    {
        await using var federation = new SmallFederation();

        var hub = await federation.StartHub("");

        Assert.That(hub.System.Settings.Config.HasPath("petabridge.cmd.port"), Is.False);
    }

    // By default, the package listens on all addresses and has no authentication.
    [Test]
    public async Task A_hub_listens_for_pbm_on_loopback_at_the_configured_port()
    {
        await using var federation = new SmallFederation();
        var hub = await federation.StartHub("petabridge-port = 9111");

        var pbm = hub.System.Settings.Config.GetConfig("petabridge.cmd");

        Assert.That((pbm.GetString("host"), pbm.GetInt("port")), Is.EqualTo(("127.0.0.1", 9111)));
    }

    [Test]
    public void Rounds_watch_prints_a_line_for_each_round_and_ends_with_the_job()
    {
        var handler = Connect(Hub(JobStage.Done));

        handler.Tell(new Command("rounds-watch", []), TestActor);

        Assert.That(ExpectMsg<CommandResponse>().Msg, Does.StartWith("This is job small."));
        Assert.That(ExpectMsg<CommandResponse>().Msg,
            Does.StartWith("Aggregation 1 committed: 2 hospitals included, 0 dropped"));
        Assert.That(ExpectMsg<CommandResponse>(), Is.EqualTo(new CommandResponse("Job small: done, its model", false)));
        Assert.That(ExpectMsg<CommandResponse>().Final, Is.True);
    }

    [Test]
    public void Commands_take_options_and_report_missing_or_refused_values_with_a_fault_number()
    {
        var handler = Connect(Hub(JobStage.Done));

        handler.Tell(new Command("job-show", [Tuple.Create("--name", "small")]), TestActor);
        Assert.That(ExpectMsg<CommandResponse>(), Is.EqualTo(new CommandResponse("Job small: done", false)));
        Assert.That(ExpectMsg<CommandResponse>(), Is.EqualTo(new CommandResponse("its model", false)));
        while (!ExpectMsg<CommandResponse>().Final)
        {
        }
        handler.Tell(new Command("job-show", []), TestActor);
        Assert.That(ExpectMsg<ErroredCommandResponse>().Err, Does.StartWith("FA-7092").And.Contains("--name"));
        handler.Tell(new Command("job-show", [Tuple.Create("--name", "other")]), TestActor);
        Assert.That(ExpectMsg<ErroredCommandResponse>().Err, Does.StartWith("FA-7093"));
    }

    [Test]
    public void A_client_that_disconnects_stops_following()
    {
        var asked = CreateTestProbe();
        var handler = Connect(Hub(JobStage.Waiting, asked));
        handler.Tell(new Command("rounds-watch", []), TestActor);
        asked.ExpectMsg<SchedulerProtocol.ViewRequested>();
        Assert.That(ExpectMsg<CommandResponse>().Msg, Does.Contain("is waiting for hospitals"));

        Watch(handler);
        Sys.Stop(handler);
        ExpectTerminated(handler);

        while (asked.HasMessages)
            asked.ReceiveOne(TimeSpan.Zero);
        asked.ExpectNoMsg(TimeSpan.FromMilliseconds(600));
    }

    private IActorRef Connect(OperatorHub hub)
    {
        var handler = new FedPaletteHandler(hub);
        handler.OnRegister(new Host(Sys));
        return Sys.ActorOf(handler.HandlerProps);
    }

    private OperatorHub Hub(JobStage stage, IActorRef? asked = null) =>
        new(Sys.ActorOf(Props.Create<Scheduler>(stage, asked ?? ActorRefs.Nobody)), () => [], TimeProvider.System);

    private sealed class Scheduler : ReceiveActor
    {
        public Scheduler(JobStage stage, IActorRef asked)
        {
            var record = new CommittedSum(new RoundId("small", 1, 1), [new("berlin"), new("paris")], []);
            var signed = MadeUpStudy.Wrap(MadeUpStudy.Job);
            var job = new ScheduledJob("small", signed, At, stage, stage == JobStage.Done ? "its model" : "", false);
            Receive<SchedulerProtocol.ViewRequested>(wanted =>
            {
                asked.Tell(wanted);
                Sender.Tell(new SchedulerProtocol.View(
                    [new SchedulerProtocol.JobView(job, stage)],
                        [new HospitalView(new HospitalId("berlin"), false, null, null)]));
            });
            Receive<SchedulerProtocol.StudiesRequested>(_ => Sender.Tell(new SchedulerProtocol.Studies([])));
            Receive<SchedulerProtocol.Ask>(ask => Sender.Tell(ask.Job == "small"
                ? new JobProtocol.JobRecords(stage == JobStage.Done ? [record] : [], [])
                : new SchedulerProtocol.CommandRefused([])));
        }
    }
}
