using FedActors.Statistics.Inference;

namespace FedActors.Reports.Plots;

/// <summary>A line of a plot.</summary>
/// <param name="Points">Points that are not finite are left out.</param>
/// <param name="Style">A class of the page's style, which gives the colour.</param>
/// <param name="Name">Stands at the end of the line.</param>
/// <param name="IsStep">Whether the value stays the same until the next point.</param>
public sealed record Line(IEnumerable<PlotPoint> Points, string Style, string Name = "", bool IsStep = false)
{
    /// <summary>A shaded interval around the line.</summary>
    public IReadOnlyList<BandPoint> Band { get; init; } = [];
}

/// <summary>A point of a line, in the units of the axes.</summary>
public readonly record struct PlotPoint(double X, double Y)
{
    public bool IsFinite => double.IsFinite(X + Y);
}

/// <summary>The ends of a band from one place on.</summary>
public readonly record struct BandPoint(double X, double Low, double High);

/// <summary>A dot of a plot, with a bar for its interval.</summary>
public sealed record Dot(double X, double Y, Interval? Bar = null, string Note = "");

/// <summary>A line of numbers below a survival curve.</summary>
/// <param name="CountAt">The patients under observation at a time.</param>
public sealed record RiskLine(string Style, Func<double, string> CountAt, string Name = "");
