using System.Text.Json.Serialization;

namespace FedActors.Actors.Api;

/// <summary>The reply to <c>job submit</c>.</summary>
/// <param name="New">False if nothing was changed.</param>
public sealed record JobAccepted(string Job, bool Accepted, bool New, string? Notice) : HubReply
{
    /// <summary>Whether the client must now upload the job's start weights.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool AwaitsWeights { get; init; }
}
