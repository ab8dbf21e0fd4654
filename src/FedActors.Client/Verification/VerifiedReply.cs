using FedActors.Infrastructure.Api;

namespace FedActors.Client.Verification;

/// <summary>A reply from the hub that has passed the client's verification.</summary>
/// <param name="UnverifiedNotice">A notice that names the parts of the reply that no signature covers. Show it with the
/// text. Null if signatures cover the whole reply, or if the client runs on the hub's machine.</param>
public sealed record VerifiedReply(HubReply Document, string? UnverifiedNotice = null)
{
    /// <summary>The reply formatted for display. It contains no control characters except line breaks.</summary>
    public string Text { get; init; } = "";

    /// <summary>The job's progress, if a researcher watches it and the reply is a committed aggregation.</summary>
    public JobProgress? Progress { get; init; }
}
