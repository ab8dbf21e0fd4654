using FedActors.Core.Results;

namespace FedActors.Statistics.Fits;

/// <summary>A statistic of a whole fit or validation, such as its log-likelihood.</summary>
public sealed record StatisticRow(string Statistic, double Value)
{
    /// <summary>The standard deviation of a random intercept.</summary>
    public const string HospitalSd = "hospitalSd";

    public static TableSchema<StatisticRow> Fit { get; } = new("fit");

    public static TableSchema<StatisticRow> Validation { get; } = new("validation");
}
