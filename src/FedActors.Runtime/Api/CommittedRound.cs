using System.Collections.Immutable;
using System.Text.Json;

namespace FedActors.Runtime.Api;

/// <summary>A committed round. It is also the reply to <c>rounds show</c>.</summary>
public sealed record CommittedRound : HubReply
{
    public required int Round { get; init; }

    public required int Attempt { get; init; }

    /// <summary>The name of the analysis's step.</summary>
    public required string Step { get; init; }

    public required ImmutableArray<string> Included { get; init; }

    public required ImmutableArray<DroppedHospital> Dropped { get; init; }

    /// <summary>Null if the loss is unknown, or if the caller may not read results.</summary>
    public required double? Loss { get; init; }

    /// <summary>The number of hospitals whose training failed.</summary>
    public required int Failed { get; init; }

    /// <summary>The hospitals' metrics by their keys. Each value is a number, or an interval of two numbers.</summary>
    public required JsonElement? ByHospitals { get; init; }

    public required long Records { get; init; }

    public required long BytesUp { get; init; }

    public required long BytesDown { get; init; }

    public required double DurationMs { get; init; }

    public required string WeightsSha256 { get; init; }
}
