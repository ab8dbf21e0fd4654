using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace FedActors.Infrastructure.Api;

/// <summary>
/// A committed round, and the reply to <c>rounds show</c>. The hub omits everything derived from the sum, which the
/// researcher's client fills in from the hospitals' encrypted progress reports.
/// </summary>
public sealed record CommittedRound : HubReply
{
    public required string Job { get; init; }

    public required int Round { get; init; }

    public required int Attempt { get; init; }

    /// <summary>For a round that improves the model: its number among such rounds, from 1. Otherwise 0.</summary>
    public required int Iteration { get; init; }

    /// <summary>Whether the hospitals dealt secret shares, so that the attempt could survive dropouts.</summary>
    public required bool Guarded { get; init; }

    public required ImmutableArray<string> Included { get; init; }

    public required ImmutableArray<DroppedHospital> Dropped { get; init; }

    public required long BytesUp { get; init; }

    public required long BytesDown { get; init; }

    public required double DurationMs { get; init; }

    /// <summary>The name of the analysis's step. Null if the caller has no letter about this round. All further values
    /// are unknown then too.</summary>
    public string? Step { get; init; }

    public double? Loss { get; init; }

    /// <summary>The number of hospitals whose training failed.</summary>
    public int Failed { get; init; }

    /// <summary>The hospitals' metrics by their keys. Each value is a number, or an interval of two numbers.</summary>
    public JsonElement? ByHospitals { get; init; }

    /// <summary>The main one of these metrics in words, with the model that was tested.</summary>
    public string? Tested { get; init; }

    /// <summary>The hash of the model after the round; null if the job has none.</summary>
    public string? WeightsSha256 { get; init; }

    /// <summary>The number of hospitals that scaled their update down.</summary>
    [JsonIgnore]
    public int Shortened { get; init; }

    /// <summary>The tensors that exceeded their range.</summary>
    [JsonIgnore]
    public ImmutableArray<string> OutOfRangeTensors { get; init; } = [];

    /// <summary>The round with only what the hub can know.</summary>
    public CommittedRound WithoutFigures() => this with
    {
        Step = null,
        Loss = null,
        Failed = 0,
        ByHospitals = null,
        Tested = null,
        WeightsSha256 = null,
    };
}
