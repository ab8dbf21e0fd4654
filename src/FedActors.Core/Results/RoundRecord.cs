using System.Collections.Immutable;
using System.Text.Json.Serialization;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;

namespace FedActors.Core.Results;

/// <summary>
/// A hospital's record of a round, written when it applies the sum. Researchers receive it encrypted, whereas the hub
/// has only a <see cref="CommittedSum"/>.
/// </summary>
/// <param name="Model">SHA-256 of the job's weights after the round.</param>
public sealed record RoundRecord(
    RoundId Id, ImmutableArray<HospitalId> Included, ImmutableArray<Dropout> Dropped, Digest Model)
{
    /// <summary>The name of the round's step, such as prepare, train or evaluate.</summary>
    public string Step { get; init; } = "";

    /// <summary>For a step that improves the model: its number among such steps, from 1. Otherwise 0.</summary>
    public int Iteration { get; init; }

    /// <summary>For a step that improves the model: the planned number of such steps, if there is one. Otherwise 0.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int PlannedIterations { get; init; }

    /// <summary>Whether the job has steps that improve a model.</summary>
    public bool Trains { get; init; }

    /// <summary>The number of the study's hospitals, including those that are offline.</summary>
    public int Members { get; init; }

    /// <summary>The epsilon of all attempts up to this round; 0 without noise. It is an upper bound, because a failed
    /// attempt may have cost nothing.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public double SpentEpsilon { get; init; }

    /// <summary>The epsilon of the job's whole budget; 0 without noise.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public double TotalEpsilon { get; init; }

    /// <summary>The parts of the budget that the failed attempts up to this round may have cost.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long LostParts { get; init; }

    /// <summary>The sum of the hospitals' weights.</summary>
    public long TotalWeight { get; init; }

    /// <summary>The parts of the job's privacy budget that each attempt of the round has cost; 0 without noise.
    /// </summary>
    public int BudgetParts { get; init; }

    /// <summary>Mean training loss of the model at the start of the round, over the patients of the survivors that sent
    /// a loss. NaN if none did; infinite if a loss was beyond 1e9.</summary>
    public double Loss { get; init; } = double.NaN;

    /// <summary>What the analysis has measured in this round.</summary>
    public ImmutableArray<RoundFigure> Figures { get; init; } = [];

    /// <summary>How many survivors had an update beyond the range. Such an update is shortened as a whole. Not
    /// counted with differential privacy.</summary>
    public int Shortened { get; init; }

    /// <summary>The names of tensors that exceeded their range at a survivor. Empty with noise.</summary>
    [JsonPropertyName("TensorsBeyond")]
    public ImmutableArray<string> OutOfRangeTensors { get; init; } = [];

    /// <summary>How many survivors failed to train: weights or loss were not finite. Not counted with differential
    /// privacy.</summary>
    public int Failed { get; init; }

    /// <summary>Payload bytes from the hospitals.</summary>
    public long BytesUp { get; init; }

    /// <summary>Payload bytes to the hospitals: one sum for each.</summary>
    public long BytesDown { get; init; }

    public TimeSpan Duration { get; init; }

    /// <summary>The figure with this key; null if the round has none.</summary>
    public RoundFigure? FindFigure(string key) => Figures.FirstOrDefault(figure => figure.Key == key);

    /// <summary>The record with what only the hub knows: why hospitals dropped out, the traffic and the time.</summary>
    public RoundRecord Complete(CommittedSum known) => this with
    {
        Included = known.Included,
        Dropped = known.Dropped,
        BytesUp = known.BytesUp,
        BytesDown = known.BytesDown,
        Duration = known.Duration,
    };

    /// <summary>The rounds that improved the model, numbered from 1.</summary>
    public static ImmutableArray<RoundRecord> ListIterations(IEnumerable<RoundRecord> rounds) =>
    [
        .. rounds.Where(record => record.Iteration > 0)
            .Select(record => record with { Id = record.Id with { Round = record.Iteration } }),
    ];
}

/// <summary>One metric from a round, whose meaning is defined by the analysis.</summary>
/// <param name="Key">Says who measured. It is also the key of the details in JSON for people.</param>
/// <param name="Round">The round of training that gave the measured model; 0 for the start model.</param>
/// <param name="Name">The name of the main figure, for people.</param>
/// <param name="Value">The main figure; NaN if it is undefined.</param>
/// <param name="Details">All figures, as a JSON object.</param>
public sealed record RoundFigure(string Key, int Round, string Name, double Value, string Details)
{
    /// <summary>The key of the hospitals' own test between two rounds of training.</summary>
    public const string ByHospitals = "byHospitals";
}
