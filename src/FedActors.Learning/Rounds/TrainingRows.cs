using FedActors.Core.Results;

namespace FedActors.Learning.Rounds;

/// <summary>The rounds of training whose sum includes a hospital.</summary>
public sealed record ParticipationRow(string Hospital, double Rounds)
{
    public static TableSchema<ParticipationRow> Table { get; } = new("participation");
}

/// <summary>The model after a round of training.</summary>
/// <param name="Metric">Its column names a declared metric, or is <see cref="FirstMetric"/>.</param>
public sealed record TrainingPoint(double Round, double Loss, NamedValue Metric)
{
    /// <summary>Stands for the first metric of the target.</summary>
    public const string FirstMetric = "metric";

    public static CurveSchema<TrainingPoint> Curve { get; } = new("training");
}
