using System.Net;
using System.Text.Json.Nodes;
using FedActors.Simulation.Rehearsals;

namespace FedActors.Node.Tests.Consoles;

/// <summary>People hear when they are needed.</summary>
// All nodes of a test process share its meters.
[NonParallelizable]
[Category("Slow")]
public sealed class WebhookTests : StudyFixture
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(3);

    [Test]
    public async Task Each_officer_hears_of_a_new_study_and_the_operator_of_the_job_that_waits_for_them()
    {
        var address = $"http://127.0.0.1:{FreePorts.Reserve()}/";
        using var receiver = new HttpListener { Prefixes = { address } };
        receiver.Start();
        var port = FreePorts.Reserve();
        await StartAsync(hubSection: $"stuck-after = 1s, management.port = {port}", node: $"webhook = \"{address}\"");

        Propose("table", "analysis = describe", purpose: "A secret purpose.");
        Research($"job submit {In("table.conf")} --study trial");

        var messages = new List<JsonNode>();
        while (messages.Count < 4)
            messages.Add(await ReceiveAsync(receiver));
        Assert.That(
            messages.Select(message => $"{message["site"]} {message["kind"]} {message["name"]}"), Is.EquivalentTo(
            SmallFederation.Hospitals.Select(site => $"{site} study-approval trial").Append("hub job trial.table")));
        Assert.That(messages.Select(message => $"{message}"), Has.None.Contain("secret"));
        using var http = new HttpClient();
        Assert.That(await http.GetStringAsync($"http://127.0.0.1:{port}/metrics"),
            Does.Contain("fedactors_waiting{kind=\"job\"} 1\n"));
    }

    [Test]
    public async Task A_hospital_counts_the_studies_that_wait_for_its_officer()
    {
        var port = FreePorts.Reserve();
        await StartAsync();
        await Federation.StopAsync("paris");
        await Federation.StartHospital("paris", $"management.port = {port}");
        using var http = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{port}") };

        Propose("table", "analysis = describe");
        Assert.That(
            await http.GetStringAsync("metrics"), Does.Contain("fedactors_waiting{kind=\"study-approval\"} 1\n"));

        Decide("paris", "approve trial");
        Assert.That(
            await http.GetStringAsync("metrics"), Does.Contain("fedactors_waiting{kind=\"study-approval\"} 0\n"));
    }

    private static async Task<JsonNode> ReceiveAsync(HttpListener receiver)
    {
        var post = await receiver.GetContextAsync().WaitAsync(Timeout);
        var message = await JsonNode.ParseAsync(post.Request.InputStream);
        post.Response.Close();
        return message!;
    }
}
