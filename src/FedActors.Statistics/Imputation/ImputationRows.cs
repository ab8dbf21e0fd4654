using FedActors.Core.Results;

namespace FedActors.Statistics.Imputation;

/// <summary>The patients whose value of a column was imputed.</summary>
public sealed record ImputedRow(string Column, PublishedCount Patients)
{
    public static TableSchema<ImputedRow> Table { get; } = new("missing");
}

/// <summary>The share of a coefficient's variance that lies between the imputations.</summary>
public sealed record ImputationRow(string Name, double ShareOfVarianceBetween)
{
    public static TableSchema<ImputationRow> Table { get; } = new("imputation");
}
