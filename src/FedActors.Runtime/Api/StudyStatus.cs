using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace FedActors.Runtime.Api;

/// <summary>A study, and each hospital's answer.</summary>
public record StudyStatus : HubReply
{
    [JsonPropertyName("study")]
    public required string Name { get; init; }

    public required string Author { get; init; }

    public required string Purpose { get; init; }

    public required ImmutableArray<string> People { get; init; }

    public required string Dataset { get; init; }

    /// <summary>The last day, such as 2027-01-31.</summary>
    public required string Ends { get; init; }

    public required DateTimeOffset ProposedAt { get; init; }

    public required ImmutableArray<Approval> Hospitals { get; init; }

    /// <summary>Whether a job without noise must hold all hospitals in every sum. True until a hospital has answered.
    /// </summary>
    public bool NeedsAll { get; init; }

    /// <param name="Away">Whether the hospital is away or suspended. Its answer may then be old.</param>
    public sealed record Approval(string Hospital, string Answer, string? Reason, bool Away);

    /// <summary>The hospitals that have given this answer.</summary>
    public string[] List(string answer) =>
        [.. Hospitals.Where(one => one.Answer == answer).Select(one => one.Hospital)];
}
