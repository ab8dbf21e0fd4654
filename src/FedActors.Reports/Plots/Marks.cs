using FedActors.Analyses.Numerics;

namespace FedActors.Reports.Plots;

/// <summary>A line of a plot.</summary>
/// <param name="Points">Each begins with x and y. Points that are not finite are left out.</param>
/// <param name="Style">A class of the page's style, which gives the colour.</param>
/// <param name="Name">Stands at the end of the line.</param>
/// <param name="IsStep">Whether the value stays the same until the next point.</param>
public sealed record Line(IEnumerable<double[]> Points, string Style, string Name = "", bool IsStep = false)
{
    /// <summary>A shaded interval around a line of steps. Each point has x, the low end and the high end.</summary>
    public IReadOnlyList<double[]> Band { get; init; } = [];
}

/// <summary>A dot of a plot, with a bar for its interval.</summary>
public sealed record Dot(double X, double Y, Interval? Bar = null, string Note = "");

/// <summary>A line of numbers below a survival curve.</summary>
/// <param name="CountAt">The patients under observation at a time.</param>
public sealed record RiskLine(string Style, Func<double, double> CountAt, string Name = "");
