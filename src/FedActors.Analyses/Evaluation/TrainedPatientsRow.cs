using FedActors.Core.Results;

namespace FedActors.Analyses.Evaluation;

/// <summary>One column, or one of its values, in the Table 1 of a training.</summary>
public sealed record TrainedPatientsRow(
    string Column, string Value, string Unit, double Patients, double Share, double Mean, double Deviation)
{
    public static TableSchema<TrainedPatientsRow> Table { get; } = new("patients");
}
