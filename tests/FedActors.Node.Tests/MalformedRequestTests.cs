using System.Net;
using System.Net.Http.Headers;
using FedActors.Simulation.Rehearsals;

namespace FedActors.Node.Tests;

/// <summary>The management endpoint answers each malformed request with a numbered fault.</summary>
[Category("Slow")]
public sealed class MalformedRequestTests : IAsyncDisposable
{
    private const string Json = "application/json";

    private readonly SmallFederation _federation = new();
    private readonly int _port = FreePorts.Reserve();

    [OneTimeSetUp]
    public Task StartHub() => _federation.StartHub($"management.port = {_port}");

    public ValueTask DisposeAsync() => _federation.DisposeAsync();

    [TestCase("fed/job/lost", "not a known path")]
    [TestCase("fed/job/abort?name=small", "Use POST.")]
    [TestCase("fed/job/show", "name (required)")]
    [TestCase("fed/job/show?name=a&name=b", "is repeated")]
    [TestCase("fed/rounds/list?jbo=small", "no argument 'jbo'")]
    [TestCase("fed/rounds/show?round=first", "malformed")]
    [TestCase("fed/rounds/explain?last=perhaps", "malformed")]
    public Task A_malformed_query_is_refused(string path, string expected) =>
        ExpectRefusal(HttpMethod.Get, path, null, expected);

    [TestCase("", Json, "malformed")]
    [TestCase("null", Json, "malformed")]
    [TestCase("{", Json, "malformed")]
    [TestCase("{}", Json, "name (required)")]
    [TestCase("""{"name":null}""", Json, "malformed")]
    [TestCase("""{"name":7}""", Json, "malformed")]
    [TestCase("""{"name":"paris","name":"berlin"}""", Json, "malformed")]
    [TestCase("""{"name":"paris","raeson":"x"}""", Json, "unknown")]
    [TestCase("""{"name":"paris"}""", "application/json; charset=none", "not JSON")]
    [TestCase("""{"name":"paris"}""", "text/plain", "not JSON")]
    [TestCase("name=paris", "application/x-www-form-urlencoded", "not JSON")]
    public Task A_malformed_body_or_a_form_is_refused(string body, string type, string expected) => ExpectRefusal(
        HttpMethod.Post, "fed/hospitals/suspend", new StringContent(body, MediaTypeHeaderValue.Parse(type)), expected);

    [Test]
    public Task A_command_may_not_be_longer_than_4_MiB() => ExpectRefusal(
        HttpMethod.Post, "fed/job/submit", new StringContent(new string(' ', 5 << 20), null, Json), "too long");

    private async Task ExpectRefusal(HttpMethod method, string path, HttpContent? body, string expected)
    {
        using var http = new HttpClient(new SocketsHttpHandler { Expect100ContinueTimeout = Timeout.InfiniteTimeSpan });
        using var request = new HttpRequestMessage(method, $"http://127.0.0.1:{_port}/{path}") { Content = body };
        request.Headers.Add("Authorization", _federation.ReadManagementToken().Authorization);
        // Otherwise the endpoint could close the connection while a long body is still being sent.
        request.Headers.ExpectContinue = body is not null;

        using var response = await http.SendAsync(request);

        Assert.That(await response.Content.ReadAsStringAsync(), Does.Contain("FA-7092").And.Contain(expected));
        Assert.That(response.StatusCode, Is.EqualTo(HttpStatusCode.BadRequest));
    }
}
