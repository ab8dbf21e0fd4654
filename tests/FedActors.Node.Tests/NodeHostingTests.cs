using Akka.Actor;
using Akka.Hosting;
using FedActors.Hub.Scheduling;
using FedActors.Node.Hosting;
using FedActors.Node.Monitoring;
using FedActors.Simulation.Rehearsals;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;

namespace FedActors.Node.Tests;

/// <summary>A node in a host that belongs to somebody else.</summary>
public sealed class NodeHostingTests
{
    [Test]
    [Category("Slow")]
    public async Task A_hospital_takes_part_from_a_web_application_that_has_its_own_routes_and_health_checks()
    {
        await using var federation = new SmallFederation();
        var hub = await federation.StartHub("");
        await federation.StartHospital("berlin");
        await federation.StartHospital("madrid");
        var file = federation.WriteHospital("paris");
        federation.Study.Approve(file);
        var management = FreePorts.Reserve();

        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Services.AddHealthChecks().AddCheck("disk", HealthCheckResult () => throw new IOException());
        builder.Services
            .AddAkka(NodeHosting.SystemName, (akka, services) => akka.WithFedActorsNode(services))
            .AddFedActorsNode(file, $"node.hospital.management.port={management}");
        await using var application = builder.Build();
        application.MapGet("/livez", () => "the application");
        await application.StartAsync();
        federation.WriteJob();
        await federation.SubmitAsync("small");
        var ended = await hub.Scheduler.Ask<SchedulerProtocol.Ended>(
            new SchedulerProtocol.WhenEnded(), TimeSpan.FromMinutes(3));

        Assert.That(ended.Stage, Is.EqualTo(JobStage.Done), ended.Reason);
        Assert.That(federation.ReadResult("small")!.Hospitals, Does.Contain("paris"));
        using var http = new HttpClient();
        Assert.That(await http.GetStringAsync($"{application.Urls.Single()}/livez"), Is.EqualTo("the application"));
        Assert.That(await http.GetStringAsync($"http://127.0.0.1:{management}/livez"), Is.EqualTo("ok\n"));
        var faults = await application.Services.GetRequiredService<NodeHealth>().CheckAsync(default);
        Assert.That(faults.Select(fault => fault.Where), Has.None.Contain("health check"));
        await application.StopAsync();
    }

    [Test]
    public async Task The_services_of_a_node_must_follow_its_actors()
    {
        await using var federation = new SmallFederation();
        var file = federation.WriteHub("");

        Assert.That(() => new ServiceCollection().AddFedActorsNode(file), Throws.InvalidOperationException);
    }
}
