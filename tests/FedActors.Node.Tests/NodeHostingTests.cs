using Akka.Actor;
using Akka.Hosting;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Hub.Scheduling;
using FedActors.Node.Hosting;
using FedActors.Node.Monitoring;
using FedActors.Protocol.Identity;
using FedActors.Simulation.Rehearsals;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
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

    [Test]
    [Category("Slow")]
    public async Task A_host_waits_until_the_office_has_admitted_its_node()
    {
        await using var federation = new SmallFederation();
        var request = federation.Office.Local.Join("rome", Role.Hospital);
        var waits = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Logging.AddProvider(new LogListener(line =>
        {
            if (line.Contains("is waiting for admission", StringComparison.Ordinal))
                waits.TrySetResult();
        }));
        builder.Services
            .AddAkka(NodeHosting.SystemName, (akka, services) => akka.WithFedActorsNode(services))
            .AddFedActorsNode(federation.WriteHospital("rome"));
        using var host = builder.Build();

        var start = Task.Run(() => host.StartAsync());
        await Task.WhenAny(start, waits.Task).WaitAsync(TimeSpan.FromMinutes(1));
        Assert.That(start.IsCompleted, Is.False, $"{start.Exception}");
        federation.Office.Federation.Admit([request]);
        federation.Office.Local.Publish("rome");

        await start.WaitAsync(TimeSpan.FromMinutes(2));
        await host.StopAsync();
    }

    [TestCase("train", "A summary.")]
    [TestCase("Train", "A summary.")]
    [TestCase("tr\u0430in", "A summary.")]
    [TestCase("mean-of-x", "A summary.")]
    [TestCase("mine", "Two\nlines.")]
    [TestCase("mine", "")]
    public void An_analysis_cannot_pose_as_another_or_write_its_own_approval_page(string name, string summary)
    {
        var services = new ServiceCollection().AddFedActorsAnalysis<MeanOfX>();

        Assert.That(() => services.AddFedActorsAnalysis(new Named(name, summary)), Throws.ArgumentException);
    }

    private sealed class Named(string name, string summary) : AnalysisKind<MeanOfXSettings>
    {
        public override string Name => name;

        public override string Summary => summary;

        protected override IAnalysis Create(MeanOfXSettings settings, JobContext job) =>
            throw new NotSupportedException();
    }
}
