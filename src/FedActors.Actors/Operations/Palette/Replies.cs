using System.Text.Json.Nodes;
using FedActors.Core.Faults;
using FedActors.Core.Hub;

namespace FedActors.Actors.Operations.Palette;

/// <summary>Replies that several commands build in the same way.</summary>
internal static class Replies
{
    /// <summary>A reply whose document is a single list.</summary>
    public static OperatorReply ListOf(string key, IEnumerable<JsonObject> items, string text) =>
        new(new JsonObject { [key] = new JsonArray([.. items]) }, text);

    /// <summary>Sends a change to the scheduler, and says whether it has changed anything.</summary>
    /// <param name="key">The document's key for the name of the job or the hospital.</param>
    public static async Task<OperatorReply> ChangeAsync(
        OperatorHub hub, object change, string key, string changed, string unchanged, CancellationToken cancel)
    {
        var (name, wasNew) = await hub.AskAsync<Scheduling.Accepted>(change, cancel);
        return new OperatorReply(new JsonObject { [key] = name, ["new"] = wasNew }, wasNew ? changed : unchanged);
    }

    public static string ReasonOrDefault(string? reason) =>
        string.IsNullOrEmpty(reason) ? "No reason given." : PeerText.Safe(reason);
}
