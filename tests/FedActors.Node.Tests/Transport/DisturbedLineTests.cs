using System.Collections.Concurrent;
using System.Collections.Immutable;
using Akka.Actor;
using FedActors.Hospital.Agent;
using FedActors.Hospital.Connection;
using FedActors.Hospital.Site;
using FedActors.Hub.Coordinators;
using FedActors.Hub.Gateway;
using FedActors.Hub.Services;
using FedActors.Learning.Models;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Randomness;
using FedActors.Simulation.Federation;

namespace FedActors.Node.Tests.Transport;

/// <summary>
/// A whole job between a hub and its hospitals, over connections that lose questions, repeat them and lose their
/// answers. Only the test moves the time.
/// </summary>
// Time does not wait for the journal, so a slow recovery must not time out.
[Category("Slow")]
public sealed class DisturbedLineTests() : VirtualTimeTest("fedactors.tests.faulty-journal.recovery-event-timeout = 2d")
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(300);

    // Time also passes while other threads train and mask. On a busy machine, a job took half an hour of it.
    private static readonly TimeSpan Timeout = TimeSpan.FromDays(1);

    // Each vector, each sum and the model travel as a file.
    private static readonly ModelSettings Large = new() { Kind = ModelKind.Mlp, Hidden = [130, 130] };

    private readonly ConcurrentDictionary<Digest, ImmutableArray<byte>> _blobs = new();

    [Test]
    public async Task A_job_ends_with_the_undisturbed_model_and_one_commit_a_round([Values(1, 2, 3)] int seed)
    {
        var plan = TestPlans.Small(patients: 39, deadline: Timeout);
        plan = plan with { Train = plan.Train with { Model = Large } };
        var sites = TestPlans.Sites(3);
        ImmutableArray<HospitalId> cohort = [.. sites.Select(site => site.Hospital)];
        var consortium = EphemeralKeys.Create(cohort);
        var hospitals = new RemoteHospitals(() => cohort, Timeout, Clock);
        var files = new HospitalFiles(Path.GetTempPath());
        var gateway = Sys.ActorOf(HospitalGateway.Props(consortium.Hub, Clock, files), "hospitals");
        hospitals.Open(gateway);
        gateway.Tell(new GatewayMachine.Open(hospitals, Digest.Of("hub"u8), Term: 0));
        var blobs = Sys.ActorOf(Props.Create<MemoryBlobs>(_blobs));
        var hub = new HubServices(hospitals, blobs, Clock, new HubContext(hospitals, consortium.Hub));
        var permit = new PaperStudy(consortium.Hub).Allow(plan);
        var stores = new List<IJobStore>();
        var actors = new List<IActorRef> { Sys.ActorOf(Coordinator.Props(hub, "coordinator"), "coordinator"), gateway };
        var lines = new List<LocalHub>();
        var disturbed = new int[3];
        foreach (var (site, index) in sites.Select((site, index) => (site, index)))
        {
            var security = consortium.GetSecureAggregationOptions(site.Hospital);
            var own =
                new HospitalSite(
                    site.Hospital, site.ToData(), security, TestPlans.OnlyTraining)
                { FixedAuthorization = permit };
            stores.Add(own.Store);
            var agent = Sys.ActorOf(HospitalAgent.Props(own));
            var line = new LocalHub(gateway, files, site.Hospital).Disturb((ulong)(10 * seed + index), disturbed);
            lines.Add(line);
            var settings = new HubConnection.ConnectionSettings(
                site.Hospital, security.Key, () => consortium.Hub.Roster, line, SecureRandomSource.Instance, Clock);
            actors.AddRange([agent, Sys.ActorOf(HubConnection.Props(settings, agent))]);
        }

        var start = PaperStudy.Start(permit) with { SubmittedAt = Clock.GetUtcNow() };
        var told = await FollowAsync(actors, lines, start);

        Assert.That(told[^1], Is.InstanceOf<JobProtocol.JobFinished>(), string.Join(Environment.NewLine, told));
        Assert.That(told.OfType<JobProtocol.RoundReported>().Select(round => round.Record.Id.Round),
            Is.EqualTo(Enumerable.Range(1, plan.Train.Training.Rounds)));
        Assert.That(stores.Select(store => Digest.Of(store.Read("study.small", JobFileKind.Model)![0])),
            Is.All.EqualTo(await UndisturbedAsync(plan, sites)));
        TestContext.Progress.WriteLine(
            $"Lost questions, repeated questions, lost answers: {string.Join(", ", disturbed)}");
        Assert.That(disturbed, Has.Some.Positive, "Not everything was disturbed.");
    }

    // Advances time only after all messages are handled, so that a busy actor does not time out.
    private async Task<List<object>> FollowAsync(
        List<IActorRef> actors, List<LocalHub> lines, JobProtocol.StartJob start)
    {
        actors[0].Tell(start, TestActor);
        var told = new List<object>();
        for (var passed = TimeSpan.Zero; passed < Timeout; passed += Interval)
        {
            do
            {
                await Task.Yield();
                foreach (var actor in actors)
                    await Received(actor);
            }
            while (lines.Any(line => line.IsBusy));
            while (ReceiveOne(TimeSpan.Zero) is { } message)
            {
                told.Add(message);
                if (message is JobProtocol.JobFinished or JobProtocol.JobFailed)
                    return told;
                // As the hub's scheduler does: a job waits for its hospitals.
                if (message is JobProtocol.JobWaits)
                    actors[0].Tell(start, TestActor);
            }
            Advance(Interval);
        }
        Assert.Fail($"The job did not end in {Timeout}. It said: {string.Join("; ", told)}");
        return told;
    }

    private static async Task<Digest> UndisturbedAsync(SmallJob job, TestPlans.SampleSite[] sites)
    {
        var hospitals = sites.ToDictionary(site => site.Hospital, site => site.ToData());
        var setup = new FederationSetup { Analyses = TestPlans.OnlyTraining };
        return (await InProcessFederation.AnalyseAsync(job.Compile(), hospitals, setup)).Weights.Hash;
    }
}
