using Akka.Actor;
using FedActors.Hub.Scheduling;
using FedActors.Learning.Rounds;

namespace FedActors.Node.Tests;

[Category("Slow")]
public sealed class BestModelTests
{
    [Test]
    public async Task The_best_model_of_an_early_round_survives_a_restart_of_all_nodes()
    {
        await using var federation = new SmallFederation();
        // Such steps overshoot, so later models are worse than an early one.
        federation.WriteJob(keys: """
            training { rounds = 12, learning-rate = 10 }, secure-aggregation.range = 16, minimum-count = 1
            evaluation { every = 1, keep = best, metric = log-loss, minimum-patients = 1, validation = 0.4 }
            """);
        federation.Study.MinimumCount = 1;
        var hub = await federation.StartHubWith("small");
        federation.Brake.HoldAt(13);
        await StartHospitalsAsync(federation);
        await federation.Brake.WhenHeldAsync();
        foreach (var hospital in SmallFederation.Hospitals)
            await federation.StopAsync(hospital);
        Assert.That(federation.ReadResult("small"), Is.Null, "The job must not be done yet.");
        await federation.StopAsync("hub");

        federation.Brake.Release();
        hub = await federation.StartHub("");
        await StartHospitalsAsync(federation);

        var ended = await hub.Scheduler.Ask<SchedulerProtocol.Ended>(new SchedulerProtocol.WhenEnded(),
            TimeSpan.FromMinutes(2));
        Assert.That(ended.Stage, Is.EqualTo(JobStage.Done), ended.Reason);
        var result = federation.ReadResult("small")!;
        Assert.That(result.KeptRound, Is.LessThan(3));
        var model = await federation.Study.FetchWeightsAsync("small");
        Assert.That($"{model.Hash}", Is.EqualTo(result.WeightsSha256));
    }

    private static async Task StartHospitalsAsync(SmallFederation federation)
    {
        foreach (var hospital in SmallFederation.Hospitals)
            await federation.StartHoldingOut(hospital, "false");
    }
}
