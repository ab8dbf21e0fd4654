using FedActors.Runtime.Api;

namespace FedActors.Client.Verification;

/// <summary>An answer of the hub that has passed the client's check.</summary>
/// <param name="Mark">Says which parts are only the hub's word. Show it with the text. Null if signatures cover the
/// whole answer, and on the hub's own machine.</param>
public sealed record VerifiedReply(HubReply Document, string? Mark = null)
{
    /// <summary>The document for people. It has no control characters but line breaks.</summary>
    public string Text { get; init; } = "";
}
