using System.Collections.Immutable;
using System.Text.Json;

namespace FedActors.Core.Results;

/// <summary>Defines a curve in a result, and the record type of its points.</summary>
/// <typeparam name="TPoint">As the row of a <see cref="TableSchema{TRow}"/>, but without labels. It begins with x and
/// y.</typeparam>
/// <param name="name">Also names the CSV file.</param>
public sealed class CurveSchema<TPoint>(string name)
{
    private readonly RowLayout<TPoint> _layout = new(name);

    public string Name => name;

    public ResultCurve Write(IEnumerable<TPoint> points)
    {
        var all = points.ToList();
        return new ResultCurve(name, _layout.ListColumns(all), [.. all.Select(point => _layout.Write(point).Values)]);
    }

    /// <summary>The points of the curve of one group; none if the result lacks that curve.</summary>
    /// <param name="group">One of <see cref="ListGroups"/>; null for a curve without groups.</param>
    /// <exception cref="JsonException">The curve lacks a column of the record.</exception>
    public ImmutableArray<TPoint> Read(JobResult result, string? group = null)
    {
        if (result.Curves.FirstOrDefault(
            resultCurve => resultCurve.Name == name && resultCurve.Group == group) is not { } curve)
            return [];
        return [.. curve.Points.Select(point => _layout.Read(curve.Columns, new ResultRow([], point)))];
    }

    /// <summary>The groups that have this curve.</summary>
    public IEnumerable<string> ListGroups(JobResult result) =>
        result.Curves.Where(curve => curve.Name == name).Select(curve => curve.Group).OfType<string>();
}
