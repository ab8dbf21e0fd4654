using System.Collections.Immutable;
using System.Text.Json;

namespace FedActors.Core.Results;

/// <summary>
/// Defines a table in a result, and the record type of its rows. Analyses write these records, and reports read them.
/// </summary>
/// <typeparam name="TRow">A positional record. Each parameter is a column, with the parameter's name in camelCase or
/// with a <see cref="ColumnNameAttribute"/>. A <c>string</c> is a label. A <c>double</c> is an estimate, and NaN if it
/// is undefined. A count is a <see cref="PublishedCount"/>. A <see cref="NamedValue"/> is a number whose column the job
/// names. The last parameter may be an <c>ImmutableArray</c> of those.</typeparam>
/// <param name="name">Also names the CSV file.</param>
public sealed class TableSchema<TRow>(string name)
{
    private readonly RowLayout<TRow> _layout = new(name);

    /// <summary>The table's name in the result.</summary>
    public string Name => name;

    /// <summary>Converts rows to a table, for <see cref="JobResult.Add(ResultTable)"/>.</summary>
    public ResultTable Write(params IEnumerable<TRow> rows)
    {
        var all = rows.ToList();
        return new ResultTable(name, _layout.ListColumns(all), [.. all.Select(_layout.Write)]);
    }

    /// <summary>Whether the result has this table, with or without rows.</summary>
    public bool IsIn(JobResult result) => result.FindTable(name) is not null;

    /// <summary>The rows; none if the result lacks this table.</summary>
    /// <exception cref="JsonException">The table lacks a column of the record.</exception>
    public ImmutableArray<TRow> Read(JobResult result)
    {
        if (result.FindTable(name) is not { } table)
            return [];
        return [.. table.Rows.Select(row => _layout.Read(table.Columns, row))];
    }
}
