using FedActors.Core.Results;

namespace FedActors.Statistics.NoisySums;

/// <summary>How much the noise of differential privacy widens one confidence interval.</summary>
/// <param name="NoiseShare">Of the interval's width, from 0 to 1.</param>
public sealed record NoiseRow(string Figure, double StandardError, double NoiseShare)
{
    public static TableSchema<NoiseRow> Table { get; } = new("noise");
}
