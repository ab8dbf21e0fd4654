using FedActors.Core.Results;

namespace FedActors.Statistics.Effects;

/// <summary>TEMPORARY.</summary>
public sealed record ArmRow(string Arm, double Patients, double Events, double Risk, double Low, double High)
{
    public static TableSchema<ArmRow> Table { get; } = new("arms");
}
