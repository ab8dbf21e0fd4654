using FedActors.Statistics.Inference;

namespace FedActors.Reports.Plots;

/// <summary>A figure of a result. The report shows it, and a file holds it alone.</summary>
/// <param name="Name">Names its file.</param>
public abstract record Figure(string Name, string Caption)
{
    /// <summary>At this width, the text is still legible on a phone.</summary>
    public const int CompactWidth = 390;

    /// <summary>Whether it has the layout for a phone, with its names and numbers on lines of their own.</summary>
    public bool IsCompact { get; init; }
}

/// <summary>Lines and dots between two axes.</summary>
public sealed record Chart(string Name, string Caption, Axis X, Axis Y, Line[] Lines) : Figure(Name, Caption)
{
    /// <summary>The least width, in the units of the picture.</summary>
    public int Width { get; init; } = 460;

    public Dot[] Dots { get; init; } = [];

    public RiskLine[] AtRisk { get; init; } = [];

    /// <summary>Where the numbers at risk stand; empty if that is at the ticks.</summary>
    public double[] RiskTimes { get; init; } = [];
}

/// <summary>One estimate in each row.</summary>
/// <param name="NullValue">The value without an effect.</param>
public sealed record Forest(string Name, string Caption, Axis Axis, double NullValue, ForestRow[] Rows)
    : Figure(Name, Caption)
{
    /// <summary>The heads of the rows' cells.</summary>
    public string[] Heads { get; init; } = [];

    /// <summary>This many cells stand before the intervals.</summary>
    public int CellsBefore { get; init; }

    /// <summary>What an estimate below <see cref="NullValue"/> means, and then one above it. May be empty.</summary>
    public string[] Sides { get; init; } = [];

    /// <summary>The coefficient that all rows estimate, each at one hospital. Null for any other plot.</summary>
    public string? Term { get; init; }
}

/// <param name="Label">If it begins with spaces, the row belongs to a heading above.</param>
/// <param name="Cells">Numbers as texts, such as the estimate and its interval.</param>
public sealed record ForestRow(string Label, double Value, Interval Ends, string[] Cells, bool IsSummary = false);
