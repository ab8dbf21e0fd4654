using System.Collections.Concurrent;
using System.Collections.Immutable;
using Akka.Actor;
using Akka.TestKit;
using FedActors.Analyses.Training;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Hospital.Agent;
using FedActors.Hub.Adding;
using FedActors.Hub.Rounds;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Simulation.Federation;

namespace FedActors.Simulation.Tests.Rounds;

/// <summary>
/// One round of seven hospitals through the real actors, with lines that can be cut and a journal that can fail. The
/// quorum is 5, so two may be missing. The test plays the coordinator.
/// </summary>
[Category("Slow")]
public abstract class OneRoundTest : VirtualTimeTest
{
    protected const int Hospitals = 7;

    private volatile bool _isAnalysisBroken;

    protected static GlobalModel Model { get; } = GlobalModel.Of([0.1, -0.2, 0.3, 0, 0.5]);

    /// <summary>The job, with weights that follow from its seed.</summary>
    protected static SmallJob Seeded { get; } = Plans.Small(patients: 105, deadline: TimeSpan.FromMinutes(1));

    /// <summary>The job, which starts from <see cref="Model"/>.</summary>
    protected static SmallJob Plan { get; } = Seeded.WithWeights(Model.Hash);

    protected static Plans.SampleSite[] Sites { get; } = Plans.Sites(Hospitals);

    protected static ImmutableArray<HospitalId> Cohort { get; } = [.. Sites.Select(site => site.Hospital)];

    protected ConcurrentDictionary<Digest, ImmutableArray<byte>> Blobs { get; } = new();

    protected HospitalLines Lines { get; } = new();

    protected ModelCaches Models { get; } = new();

    protected ThrowawayConsortium Consortium { get; } = ThrowawayConsortium.Of(Cohort);

    protected Dictionary<HospitalId, MemorySpool> Spools { get; } =
        Cohort.ToDictionary(hospital => hospital, _ => new MemorySpool());

    protected Dictionary<HospitalId, IActorRef> Agents { get; } = [];

    /// <summary>Stands for the coordinator.</summary>
    protected TestProbe Parent { get; private set; } = null!;

    protected IActorRef Supervisor { get; private set; } = ActorRefs.Nobody;

    protected RemoteNode? RemoteAggregator { get; set; }

    protected int MasksWorthMoving { get; set; } = int.MaxValue;

    /// <summary>The rule of the hospitals that start next.</summary>
    protected WithoutNoise Rule { get; set; } = WithoutNoise.AnyHospitals;

    /// <summary>Whether the hospitals' analysis throws.</summary>
    protected bool IsAnalysisBroken
    {
        get => _isAnalysisBroken;
        set => _isAnalysisBroken = value;
    }

    [SetUp]
    public void Attach()
    {
        Parent = CreateTestProbe("coordinator");
        Models.Open("small").Add(Model);
        foreach (var hospital in Cohort)
            StartHospital(hospital);
    }

    protected static RoundId Id(int attempt) => new("small", 1, attempt);

    protected static byte[] Encoded(Plans.SampleSite site) => Plans.Encoded(Plan.Bind(), Model, site, Hospitals);

    protected static void AssertSum(SupervisionProtocol.RoundEnded ended, ImmutableArray<HospitalId> survivors)
    {
        Assert.That(ended.Survivors, Is.EqualTo(survivors));
        var updates = Sites.Where(site => survivors.Contains(site.Hospital)).Select(Encoded).ToArray();
        var oracle = new ModularSum(32, updates[0].Length);
        foreach (var update in updates)
            oracle.Add(update);
        Assert.That(ended.SumHash, Is.EqualTo(Digest.Of(oracle.Words)));
    }

    protected void Open(
        int attempt = 1, SmallJob? plan = null, GlobalModel? model = null, int round = 1, Digest? previousSum = null)
    {
        var id = new RoundId("small", round, attempt);
        var run = (plan ?? Plan).Open();
        var state = State.Empty with { Weights = model ?? Model, Sums = round - 1 };
        var shape = run.PlanRound(state, Cohort).Shape;
        var order = new SupervisionProtocol.OpenRound(
            id, run.Compiled, state.Weights.Hash, previousSum ?? Digest.Of([]), Cohort, shape)
        {
            State = state.Hash,
            Start = run.NameStart(),
        };
        var blobs = Sys.ActorOf(Props.Create<MemoryBlobs>(Blobs));
        var hub = new HubServices(Lines, blobs, Models, Clock, Consortium.Hub, Plans.OnlyTraining)
        {
            Aggregator = () => RemoteAggregator,
            MasksWorthMoving = MasksWorthMoving,
        };
        Supervisor = Parent.ChildActorOf(RoundSupervisor.Props(id, run.Job.Cohort, hub));
        Parent.Send(Supervisor, order);
    }

    protected RoundProtocol.RoundOffered CreateOffer(SmallJob plan, GlobalModel model, int round, int attempt) =>
        new(new RoundId(plan.Terms.Name, round, attempt), plan.Compile(), model.Hash, Cohort)
        {
            Roster = Consortium.Hub.Roster.HashKeys(Cohort),
        };

    /// <summary>Plays the hub, and sends an offer to one hospital.</summary>
    protected void Offer(GlobalModel model, SmallJob? plan = null, int attempt = 1, int round = 2)
    {
        var offer = CreateOffer(plan ?? Plan, model, round, attempt);
        Models.Open(offer.Id.Job).Add(model);
        Lines.TryTell(Cohort[3], offer, TestActor);
    }

    protected SupervisionProtocol.RoundEnded ExpectEnd() =>
        Parent.ExpectMsg<SupervisionProtocol.RoundEnded>(TimeSpan.FromSeconds(20));

    protected SupervisionProtocol.RoundFailed ExpectFailure() =>
        Parent.ExpectMsg<SupervisionProtocol.RoundFailed>(TimeSpan.FromSeconds(20));

    /// <summary>Polls every 10 ms. By default, the TestKit checks only ten times in total.</summary>
    protected void Until(Func<bool> condition) =>
        AwaitCondition(condition, TimeSpan.FromSeconds(20), TimeSpan.FromMilliseconds(10));

    protected void Restart(WithoutNoise rule)
    {
        Rule = rule;
        foreach (var hospital in Cohort)
        {
            Agents[hospital].GracefulStop(TimeSpan.FromSeconds(10)).Wait(TimeSpan.FromSeconds(10));
            StartHospital(hospital);
        }
    }

    protected void StartHospital(
        HospitalId hospital, ModelCaches? models = null, Func<SiteSecurity, SiteSecurity>? change = null)
    {
        var security = Consortium.SecurityOf(hospital, Spools[hospital]) with
        {
            Policy = new MaskingPolicy(WithoutNoise: Rule),
        };
        var data = Sites.Single(site => site.Hospital == hospital).ToData();
        var site = new HospitalSite(hospital, data, change?.Invoke(security) ?? security, Analyse)
        {
            AllowsStart = start => start == Model.Hash,
        };
        Agents[hospital] = Sys.ActorOf(HospitalAgent.Props(site, models ?? Models));
        Lines.Attach(hospital, Sys.ActorOf(Props.Create<Eavesdropper>(Agents[hospital], Lines)));
    }

    /// <summary>Virtual deadlines must not expire while an answer is in flight.</summary>
    protected void AdvanceWhenAllAreDone()
    {
        WaitUntilAllAreDone();
        Advance(TimeSpan.FromSeconds(61));
    }

    /// <summary>A message passes through at most four actors before it is answered, and the trainer can be slow.
    /// </summary>
    protected void WaitUntilAllAreDone()
    {
        for (var turn = 0; turn < 50; turn++)
        {
            foreach (var agent in Agents.Values)
            {
                Received(agent).Wait(TimeSpan.FromSeconds(10));
                Sys.ActorSelection(agent.Path / "trainer")
                    .Ask<ActorIdentity>(new Identify(null), TimeSpan.FromSeconds(10)).Wait();
            }
            Received(Supervisor).Wait(TimeSpan.FromSeconds(10));
        }
    }

    private TrainingRounds Analyse(JobContext context)
    {
        var job = TrainKind.Bind(context);
        return new TrainingRounds(job, _ => IsAnalysisBroken ? throw new IOException() : job);
    }

    /// <summary>Stands between hub and hospital, and remembers what the hospital said.</summary>
    private sealed class Eavesdropper : ReceiveActor
    {
        private IActorRef _hub = ActorRefs.Nobody;
        private readonly Dictionary<string, IActorRef> _askers = [];

        public Eavesdropper(IActorRef agent, HospitalLines lines)
        {
            Receive<IWireMessage>(message => Sender.Equals(agent), message =>
            {
                lines.Said.Enqueue(message);
                var hub = message is RoundProtocol.UpdateReady or RoundProtocol.Declined or RoundProtocol.ModelUnknown
                    or RoundProtocol.ModelSigned ? _hub : _askers["session"];
                foreach (var heard in lines.Say?.Invoke(message) ?? [message])
                    hub.Tell(heard);
            });
            Receive<IWireMessage>(message =>
            {
                // An earlier round's supervisor may close its round after the next one has begun.
                if (message is RoundProtocol.RoundOffered
                    or RoundProtocol.SignatureWanted or RoundProtocol.ModelProven)
                    _hub = Sender;
                else if (message is not RoundProtocol.RoundClosed)
                    _askers["session"] = Sender;
                agent.Tell(message);
            });
        }
    }
}
