using FedActors.Core.Results;

namespace FedActors.Statistics.Regression;

/// <summary>One hospital's own estimate of a coefficient, and its weight in the meta-analysis.</summary>
public sealed record HospitalEstimateRow(
    string Term, string Hospital, double Estimate, double StandardError, double Low, double High, double Weight)
{
    public static TableSchema<HospitalEstimateRow> Table { get; } = new("by-hospital");
}

/// <summary>The random-effects meta-analysis of a coefficient over the hospitals.</summary>
public sealed record HeterogeneityRow(
    string Term, double Estimate, double StandardError, double Low, double High, double P, double Tau2,
    [ColumnName("I2")] double I2Percent, [ColumnName("Q")] double Q, double POfQ, double Hospitals)
{
    public static TableSchema<HeterogeneityRow> Table { get; } = new("heterogeneity");
}

/// <summary>The means of a term in both arms and their standardised difference, before and after weighting.</summary>
public sealed record BalanceRow(
    string Term, double Untreated, double Treated, double SmdBefore,
    double UntreatedWeighted, double TreatedWeighted, double SmdAfter)
{
    public static TableSchema<BalanceRow> Table { get; } = new("balance");

    /// <summary>A row without any number.</summary>
    public static BalanceRow Hide(string term) =>
        new(term, double.NaN, double.NaN, double.NaN, double.NaN, double.NaN, double.NaN);
}

/// <summary>The size of an arm before and after weighting by the propensity score.</summary>
public sealed record ArmSizeRow(string Group, PublishedCount Rows, double EffectiveSize)
{
    public const string Untreated = "untreated", Treated = "treated";

    public static TableSchema<ArmSizeRow> Table { get; } = new("weights");
}
