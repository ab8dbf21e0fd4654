using System.Text.Json;
using System.Text.Json.Nodes;
using FedActors.Infrastructure.Api;

namespace FedActors.TestKit;

/// <summary>Lets a test pin the documented keys of a reply.</summary>
public static class ReplyKeys
{
    /// <summary>The document as <c>--json</c> prints it, after a client has read the reply.</summary>
    public static JsonNode ReadJson(this HubReply reply)
    {
        var received = JsonSerializer.Deserialize<OperatorReply>(JsonSerializer.Serialize(new OperatorReply(reply)))!;
        return JsonNode.Parse(received.Document.ToJson().GetRawText())!;
    }
}
