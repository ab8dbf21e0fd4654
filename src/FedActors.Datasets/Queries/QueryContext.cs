using DuckDB.NET.Data;
using FedActors.Datasets.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Tables.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Queries;

/// <summary>What the readers of one query's files share.</summary>
/// <param name="IsCopied">Whether a column should keep its spelling, if the query allows this.</param>
internal sealed record QueryContext(
    DuckDBConnection Connection, PatientSource Source, ColumnUses Uses, Func<string, bool> IsCopied,
    CancellationToken CancellationToken)
{
    /// <inheritdoc cref="Table.Notes"/>
    public List<string> Notes { get; } = [];

    /// <inheritdoc cref="OpenQuery.Suspects"/>
    public List<Func<Fault?>> Suspects { get; } = [];

    public FaultException Refuse(string what, string fix) =>
        new(new Fault(DataFaults.QueryFailed, what, Source.Where, fix));

    /// <summary>The fault of a column whose values the query cannot use as they are.</summary>
    public Fault Describe(TextField field, ValueAdvice advice)
    {
        var files = TruncatedList.Of([.. field.Reference.Paths.Select(path => Path.GetFileName(path))]);
        var what = $"In {files}, '{field.Name}' has {advice.Cause}.";
        return new Fault(AnalysisFaults.ValueNotAllowed, what, Source.Where, advice.Fix);
    }

    /// <summary>The rows of a small result. NULL is left out.</summary>
    public List<string[]> ListRows(string query)
    {
        using var command = Connection.CreateCommand();
        command.CommandText = $"SELECT COLUMNS(*)::VARCHAR FROM ({query})";
        using var rows = command.ExecuteReader();
        return [.. rows.Cast<System.Data.IDataRecord>()
            .Select(row => Enumerable.Range(0, row.FieldCount).Select(row.GetValue).OfType<string>().ToArray())];
    }

    /// <summary>The values of a small result with one column.</summary>
    public List<string> ListValues(string query) => [.. ListRows(query).SelectMany(row => row)];

    public bool IsTrue(string query) => SqlStatements.Run(Connection, query) is true;
}
