using System.Text.Json.Nodes;

namespace FedActors.Attacks.Tests.LyingHub;

/// <summary>Answers one command from the recording. It also knows the true answers of all other scenes, so a command
/// that a lie leads astray gets what it asks for.</summary>
/// <param name="script">The scene's exchanges. At most one of them is a lie.</param>
internal sealed class ReplayedHub(List<Exchange> script, Scene scene, List<Scene> description)
{
    private readonly List<Exchange> _unused = [.. script];

    /// <summary>Each request that has a body.</summary>
    public HashSet<string> Sent { get; } = [];

    public HttpMessageHandler Intercept(HttpMessageHandler real) => new Handler(this, real);

    // A person's signature differs each time.
    private static string RemoveSignature(string body)
    {
        if (!body.StartsWith('{'))
            return body;
        var request = JsonNode.Parse(body)!.AsObject();
        if (request["signed"] is { } signed)
            request["signed"] = RemoveSignature($"{signed}");
        foreach (var key in (string[])["signature", "keySignature", "invitationSignature", "reader"])
            request.Remove(key);
        // The hub only gets its own number back, unsigned.
        request.Remove("known-ends");
        return request.ToJsonString();
    }

    private Exchange Answer(string request, string? body)
    {
        lock (_unused)
        {
            if (body is not null)
                Sent.Add($"{request} {RemoveSignature(body)}");
            if (_unused.Find(exchange => exchange.Request == request) is { } next)
            {
                _unused.Remove(next);
                return next;
            }
        }
        var unknown = new Exchange(request, Status: 404, MediaType: null, Body: []);
        return scene.Exchanges.FindLast(exchange => exchange.Request == request)
            ?? description.SelectMany(other => other.Exchanges).LastOrDefault(exchange => exchange.Request == request)
            ?? scene.Exchanges.FindLast(exchange => exchange.Path == unknown.Path)
            ?? unknown;
    }

    private sealed class Handler(ReplayedHub hub, HttpMessageHandler real) : DelegatingHandler(real)
    {
        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            var body = request.Content is { } content ? await content.ReadAsStringAsync(cancellationToken) : null;
            return hub.Answer(Exchange.Name(request), body).ToResponse();
        }
    }
}
