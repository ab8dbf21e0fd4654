using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Akka.Event;
using FedActors.Node.Configuration;
using FedActors.Node.Hosting;
using FedActors.Runners.Patients;

namespace FedActors.Node.Tests;

/// <summary>How the host starts and stops a node.</summary>
[Category("Slow")]
public sealed class NodeLifetimeTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    [Test]
    public async Task A_hospital_that_is_stopped_during_its_query_does_not_wait_and_writes_nothing()
    {
        await using var federation = new SmallFederation();
        var plan = NodeFile.Read(federation.WriteHospital("berlin"));
        using var stop = new CancellationTokenSource();
        var query = new TaskCompletionSource();
        DatasetLoader loadDatasets = (_, _, _, _) =>
        {
            stop.Cancel();
            query.Task.Wait();
            return null!;
        };

        await Task.Run(() => NodeHost.RunAsync(plan, TimeProvider.System, loadDatasets, stop.Token)).WaitAsync(Timeout);

        query.SetResult();
        Assert.That(plan.Data, Does.Not.Exist);
    }

    [Test]
    public async Task A_hospital_starts_with_a_quota_on_its_log()
    {
        await using var federation = new SmallFederation();
        var plan = NodeFile.Read(federation.WriteHospital("berlin"));
        var lines = 0;
        var end = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var node = await NodeHost.StartAsync(
            plan, TimeProvider.System, LoadedDatasets.Load, new LogListener(Count));

        for (var line = 0; line < 2000; line++)
            node.System.Log.Warning("Could not read a message from the hub: {Reason}", line);
        node.System.Log.Warning("The flood is over");

        await end.Task.WaitAsync(Timeout);
        Assert.That(lines, Is.InRange(50, 53));

        void Count(string line)
        {
            if (line.Contains("Could not read a message", StringComparison.Ordinal))
                lines++;
            else if (line.Contains("The flood is over", StringComparison.Ordinal))
                end.SetResult();
        }
    }

    [TestCase(true)]
    [TestCase(false)]
    public async Task A_node_ignores_the_settings_of_ASP_NET_and_ends_when_its_input_closes(bool waitsForStart)
    {
        await using var federation = new SmallFederation();
        // The node would fail if it tried to open this port.
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        var program = Path.Combine(AppContext.BaseDirectory, "fedactors-node.dll");
        var start = new ProcessStartInfo("dotnet", [program, "--config", federation.WriteHub(""), "--stop-with-input"])
        {
            WorkingDirectory = federation.Office.PathOf("hub"),
            RedirectStandardInput = true,
            RedirectStandardError = true,
        };
        File.WriteAllText(Path.Combine(start.WorkingDirectory, "appsettings.json"), "not JSON");
        foreach (var prefix in (string[])["", "ASPNETCORE_", "DOTNET_"])
        {
            start.Environment[$"{prefix}URLS"] = $"http://{taken.LocalEndpoint}";
            start.Environment[$"{prefix}PREFERHOSTINGURLS"] = "true";
            start.Environment[$"{prefix}Kestrel__Endpoints__More__Url"] = $"http://{taken.LocalEndpoint}";
        }
        foreach (var (name, value) in Fedactors.QuickStart)
            start.Environment[name] = value;
        using var node = Process.Start(start)!;
        try
        {
            if (waitsForStart)
                await ReadUntilListening(node).WaitAsync(Timeout);

            node.StandardInput.Close();

            var log = await node.StandardError.ReadToEndAsync().WaitAsync(Timeout);
            await node.WaitForExitAsync();
            Assert.That(node.ExitCode, Is.Zero, log);
        }
        finally
        {
            node.Kill();
        }
    }

    private static async Task ReadUntilListening(Process node)
    {
        while (await node.StandardError.ReadLineAsync() is { } line)
        {
            Assert.That(line, Does.Match(@"^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d{3} (info|warning) "));
            if (line.Contains("The management endpoint is listening", StringComparison.Ordinal))
                return;
        }
        Assert.Fail("The node ended before it listened.");
    }
}
