using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

namespace FedActors.Core.Studies;

/// <summary>
/// What a job publishes. It holds no time, path or open sum. A part that does not apply is null or empty. A hidden or
/// undefined number is null.
/// </summary>
/// <param name="Hospitals">The hospitals that are in at least one sum, sorted.</param>
public sealed record JobResult(string Job, string Analysis, ImmutableArray<string> Hospitals)
{
    private static readonly JsonSerializerOptions Stored =
        new() { NumberHandling = JsonNumberHandling.AllowNamedFloatingPointLiterals };

    /// <summary>Whether a fit has reached its optimum; null if nothing has checked this.</summary>
    public bool? Converged { get; init; }

    /// <summary>On the scale of the linear predictor, for one unit of the column, and named as R names them.</summary>
    public ImmutableArray<Term> Terms { get; init; } = [];

    /// <summary>Sentences that say how the figures were computed, for a paper's methods.</summary>
    public ImmutableArray<string> Methods { get; init; } = [];

    public ImmutableArray<Warning> Warnings { get; init; } = [];

    /// <summary>Everything that a prediction needs except the weights; null for a job without a model.</summary>
    public JsonNode? Model { get; init; }

    /// <summary>The description of the patients; null if the job has none.</summary>
    public JsonNode? Description { get; init; }

    /// <summary>Identifies the weights; null for a job without a model.</summary>
    public string? ModelSha256 { get; init; }

    /// <summary>The round of training with the best model, if the job keeps that one; 0 is the initial model.</summary>
    public int? KeptRound { get; init; }

    /// <summary>Reads <see cref="ToBytes"/>.</summary>
    public static JobResult Parse(ReadOnlySpan<byte> bytes) => JsonSerializer.Deserialize<JobResult>(bytes, Stored)!;

    /// <summary>The form in the hub's database.</summary>
    public byte[] ToBytes() => JsonSerializer.SerializeToUtf8Bytes(this, Stored);

    /// <summary>The result with one more warning.</summary>
    public JobResult Warn(Faults.FaultNumber number, string text) =>
        this with { Warnings = Warnings.Add(new Warning(Faults.FaultNumbers.Code(number), text)) };

    /// <summary>One coefficient, with its 95 % interval and its two-sided p-value.</summary>
    public sealed record Term(
        string Name, double? Estimate, double? StandardError, double? Low, double? High, double? P);

    /// <param name="Code">FA-nnnn.</param>
    public sealed record Warning(string Code, string Text);
}
