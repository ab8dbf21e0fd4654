using System.Net;
using FedActors.Client.Connection;
using FedActors.Infrastructure.Commands;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Membership;
using FedActors.Protocol.Faults;
using FedActors.Simulation.Rehearsals;

namespace FedActors.Node.Tests.Management;

public sealed class ManagementTokenTests : IAsyncDisposable
{
    private readonly SmallFederation _federation = new();
    private readonly int _port = FreePorts.Reserve();
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    [OneTimeSetUp]
    public Task StartHub() => _federation.StartHub($"management.port = {_port}");

    public ValueTask DisposeAsync()
    {
        _http.Dispose();
        return _federation.DisposeAsync();
    }

    [Test]
    public async Task Without_the_token_only_the_probes_answer()
    {
        foreach (var route in OpenApiDocument.ListOperations("commands"))
        {
            var words = route.Split(' ');
            using var request = new HttpRequestMessage(new HttpMethod(words[0]), Locate(words[1]));
            request.Headers.Add("Authorization", new ManagementToken("wrong").Authorization);
            using var refusal = await _http.SendAsync(request);
            Assert.That(refusal.StatusCode, Is.EqualTo(HttpStatusCode.Unauthorized), route);
        }
        Assert.That(await _http.GetStringAsync(Locate("/livez")), Is.EqualTo("ok\n"));
        Assert.That(await _http.GetStringAsync(Locate("/metrics")), Does.Contain("fedactors_"));
    }

    [TestCase("127.0.0.1")]
    [TestCase("localhost")]
    public void The_hubs_account_finds_the_token_by_itself(string host)
    {
        var node = $"{host}:{_port}";

        var (exit, _, error) = Fedactors.RunHere("hospitals", "suspend", "paris", "--reason", "test", "--node", node);

        Assert.That(exit, Is.Zero, error);
    }

    [Test]
    public async Task An_account_that_cannot_read_the_file_needs_the_token()
    {
        var file = Path.Combine(_federation.HubData, ManagementToken.FileName);
        var token = await File.ReadAllTextAsync(file);
        File.Move(file, $"{file}.hidden");
        try
        {
            var refusal = Assert.ThrowsAsync<FaultException>(() => ListJobsAsync(_port, token: null))!.Faults.Single();
            Assert.That((refusal.Number, refusal.Where), Is.EqualTo((InfrastructureFaults.TokenMissing, file)));
            Assert.That(() => ListJobsAsync(_port, token), Throws.Nothing);
        }
        finally
        {
            File.Move($"{file}.hidden", file);
        }
    }

    [TestCase(true)]
    [TestCase(false)]
    public async Task Another_port_that_passes_on_the_hubs_proof_gets_no_token(bool namesItself)
    {
        var port = FreePorts.Reserve();
        using var other = new HttpListener { Prefixes = { $"http://127.0.0.1:{port}/" } };
        other.Start();
        var command = ListJobsAsync(port, token: null);

        var asked = await other.GetContextAsync();
        using var relayed = new HttpRequestMessage(HttpMethod.Get, Locate("/fed/job/list"));
        relayed.Headers.Add(ManagementToken.ChallengeHeader, asked.Request.Headers[ManagementToken.ChallengeHeader]);
        using var answer = await _http.SendAsync(relayed);
        foreach (var (name, values) in answer.Headers)
            asked.Response.Headers[name] = values.First();
        if (namesItself)
            asked.Response.Headers[ManagementToken.AddressHeader] = $"127.0.0.1:{port}";
        asked.Response.StatusCode = 401;
        await answer.Content.CopyToAsync(asked.Response.OutputStream);
        asked.Response.Close();

        Assert.That(await Task.WhenAny(command, other.GetContextAsync()), Is.SameAs(command), "A second request came.");
        Assert.That(asked.Request.Headers["Authorization"], Is.Null);
        Assert.That(() => command, Throws.TypeOf<FaultException>());
    }

    private static async Task ListJobsAsync(int port, string? token)
    {
        using var hub = HubEndpoint.AtLoopback($"127.0.0.1:{port}", token);
        await OperatorClient.RunSingleAsync(hub, new OperatorRequest.ListJobs(), default);
    }

    private Uri Locate(string path) => new($"http://127.0.0.1:{_port}{path}");
}
