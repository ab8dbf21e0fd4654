using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using FedActors.Core.Dictionaries;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Settings;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;

namespace FedActors.Statistics.Evaluation.TimeToEvent;

/// <summary>Turns the linear predictor of a Cox model into risks. It is known only at the job's times.</summary>
/// <param name="Times">Ascending, in the unit of the outcome's time.</param>
/// <param name="CumulativeHazard">Until each time, of a patient whose linear predictor is the centre.</param>
/// <param name="Centre">A typical linear predictor. It keeps the hazards within the range of a double.</param>
public sealed record BaselineHazard(
    [Caption("Times of the predicted risks")]
    ImmutableArray<double> Times,
    [Caption("Baseline cumulative hazard")]
    ImmutableArray<double> CumulativeHazard,
    [Caption("Linear predictor of the baseline")]
    double Centre)
{
    /// <summary>The most times that a job can state.</summary>
    public const int MaxTimes = 10;

    /// <summary>Reads the key <c>baseline</c> of a model; null for none.</summary>
    /// <exception cref="JsonException">It is damaged.</exception>
    public static BaselineHazard? Read(JsonNode? json)
    {
        var baseline = json.Deserialize<BaselineHazard>(JsonSerializerOptions.Web);
        return baseline?.IsWellFormed() == false ? throw new JsonException("The baseline is damaged.") : baseline;
    }

    /// <summary>Checks the times at which a job estimates or tests risks. There may be none.</summary>
    /// <exception cref="FaultException">They are too many, do not rise, or do not fit the time's step.</exception>
    public static void CheckTimes(ImmutableArray<double> times, Expression time, DataDictionary dictionary)
    {
        if (times.Length > MaxTimes)
            throw SettingFault.Refuse(InputFaults.ValueOutOfRange, "times",
                $"A Cox model predicts risks at up to {MaxTimes} times.", "List fewer times.");
        if (!times.IsEmpty)
            _ = new TimeGrid(times, time, new Binder(new ExpressionSource(time.Name, "times", ""), dictionary));
    }

    /// <summary>Whether each time has one hazard, and the hazards never fall.</summary>
    public bool IsWellFormed() => !Times.IsDefaultOrEmpty && !CumulativeHazard.IsDefault
        && Times.Length == CumulativeHazard.Length && CumulativeHazard[0] >= 0
        && CumulativeHazard.SequenceEqual(CumulativeHazard.Order());

    /// <summary>The chance of the event until each time. NaN if the linear predictor is.</summary>
    public double[] PredictRisks(double score) =>
        [.. CumulativeHazard.Select(hazard => 1 - Math.Exp(-Math.Exp(Math.Log(hazard) + score - Centre)))];

    /// <summary>The key <c>baseline</c> of a model.</summary>
    public JsonNode ToJson() => JsonSerializer.SerializeToNode(this, JsonSerializerOptions.Web)!;
}
