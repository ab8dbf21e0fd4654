using FedActors.Core.Results;

namespace FedActors.Statistics.Survival;

/// <summary>A point of a Kaplan-Meier curve, or of a cumulative incidence.</summary>
/// <param name="AtRisk">The patients who enter the interval that ends at this time.</param>
/// <param name="Remaining">The patients who are observed beyond this time.</param>
/// <param name="Observed">The patients who are at risk at this very time: R's <c>n.risk</c>.</param>
public sealed record SurvivalPoint(
    double Time, [ColumnName(ColumnNameAttribute.OfTable)] double Share, double StandardError, double Low, double High,
    PublishedCount AtRisk, PublishedCount Remaining, PublishedCount Observed)
{
    /// <summary>The numbers that a point publishes beside its time.</summary>
    public const int Cells = 7;

    public static CurveSchema<SurvivalPoint> Survival { get; } = new("survival");

    public static CurveSchema<SurvivalPoint> Incidence { get; } = new("incidence");
}

/// <summary>An exact point for the figure of a curve. There is one at every <c>minimum-count</c>-th event.</summary>
public sealed record DrawnPoint(double Time, double Share, double Low, double High)
{
    /// <inheritdoc cref="SurvivalPoint.Cells"/>
    public const int Cells = 3;

    public static CurveSchema<DrawnPoint> Curve { get; } = new("drawn-curve");
}

/// <summary>The median survival of one group, with its 95% interval. A time that is not reached is NaN.</summary>
public sealed record MedianRow(string Group, double Median, double Lower, double Upper)
{
    /// <summary>The numbers of a row.</summary>
    public const int Cells = 3;

    public static TableSchema<MedianRow> Table { get; } = new("medians");
}

/// <summary>The events of one cause in one group, and those that the log-rank test expects.</summary>
public sealed record LogRankRow(
    string Group, string Event, PublishedCount Patients, PublishedCount Observed, double Expected)
{
    public static TableSchema<LogRankRow> Table { get; } = new("log-rank");
}

/// <summary>The hazard of a group against that of the first, within hospitals, with its 95% interval. A result has
/// these rows only if its pooled curves would mislead. NaN if no hospital can compare the two.</summary>
public sealed record HazardRatioRow(
    string Group, string Reference, string Event, double HazardRatio, double Low, double High)
{
    public static TableSchema<HazardRatioRow> Table { get; } = new("within-hospitals");
}
