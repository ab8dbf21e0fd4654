using System.Text.Json.Serialization;

namespace FedActors.Infrastructure.Api;

/// <summary>A hospital's state at the hub. It is also the reply to <c>hospitals show</c>.</summary>
/// <param name="Suspended">The reason; null if the hospital is not suspended.</param>
/// <param name="Version">The version of its software.</param>
public sealed record HospitalStatus(
    [property: JsonPropertyName("hospital")] string Name, bool Attached, string? Suspended, DateTimeOffset? LastHeard,
    string Version) : HubReply
{
    /// <summary>The job that the next properties describe. Null in a list, and at a hub without jobs.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public string? Job { get; init; }

    /// <summary>The number of all committed rounds.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int? Committed { get; init; }

    /// <summary>The number of committed rounds that include the hospital.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int? Included { get; init; }

    /// <summary>How often the hospital dropped out, for each reason.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public IReadOnlyDictionary<string, int>? Lost { get; init; }
}
