using System.Data.Common;
using System.Text.RegularExpressions;
using DuckDB.NET.Data;
using FedActors.Core.Dictionaries;
using FedActors.Datasets.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Tables.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Queries;

/// <summary>Runs the query of a <see cref="PatientSource"/>. The query can read patients, and nothing else.</summary>
public static partial class PatientSqlQuery
{
    [GeneratedRegex(@"(?i)\b(text|(var|bp)?char|string|concat|format|printf|[lr]pad|substr|substring|left|right"
        + @"|split_part|regexp_\w+)\b|\|\||->>|\bTHEN\s*'")]
    // SQL that can produce text: x::varchar, concat(a, b), a || b, j ->> 'k', THEN 'yes'.
    private static partial Regex TextExpressionPattern();

    // SQL that can turn columns into text without naming them: all_varchar, COLUMNS(*), types = ['VARCHAR'].
    [GeneratedRegex(@"(?i)\ball_varchar\b|\bCOLUMNS\s*\(|\b(d?types|column_types)\s*:?=\s*\[")]
    private static partial Regex BulkTextPattern();

    // DuckDB's messages about values of the wrong type.
    [GeneratedRegex(@"^(Conversion Error|Binder Error.*\b(VARCHAR|BIGINT|INTEGER|DOUBLE)\b)")]
    private static partial Regex TypeErrorPattern();

    /// <param name="isIdentifier">Whether a column holds identifiers of patients or sites.</param>
    /// <exception cref="FaultException">FA-20nn: the query or one of its files cannot be used.</exception>
    public static Table Read(
        PatientSource source, Func<string, bool> isIdentifier, CancellationToken cancellationToken = default) =>
        Read(source, isIdentifier, isCopied: _ => false, (_, query) => query, cancellationToken);

    /// <summary>Reads the patients of a dictionary. A category that declares NA as a value keeps it.</summary>
    /// <inheritdoc cref="Read(PatientSource, Func{string, bool}, CancellationToken)" path="/exception"/>
    public static Table Read(
        PatientSource source, DataDictionary dictionary, CancellationToken cancellationToken = default) =>
        Read(source, PatientRoles.IsName,
            isCopied: name => dictionary.Find(name)?.Values.Any(ColumnChecks.IsMissingAmongNumbers) == true,
            (_, query) => query, cancellationToken);

    private static Table Read(
        PatientSource source, Func<string, bool> isIdentifier, Func<string, bool> isCopied,
        Func<DbConnection, string, string> rewriteQuery, CancellationToken cancellationToken)
    {
        if (source.Frame is { } frame)
            return frame.ToTable();
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(source.TimeLimit);
        var timeoutToken = timeout.Token;
        try
        {
            // Some drivers cannot cancel a query. Their query runs on until the program ends.
            return QueryServer.HasOtherDriver(source)
                ? Task.Run(Run, timeoutToken).WaitAsync(timeoutToken).GetAwaiter().GetResult()
                : Run();
        }
        catch (Exception e) when (timeout.IsCancellationRequested && !cancellationToken.IsCancellationRequested
            && e is DbException or OperationCanceledException)
        {
            throw new FaultException(new Fault(DataFaults.QueryFailed,
                Invariant($"The query took longer than {source.TimeLimit.TotalSeconds:0} s."), source.Where,
                "Simplify the query, or raise the time-limit setting next to it."));
        }
        catch (DbException e)
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw QueryFaults.Of(e, source);
        }

        Table Run()
        {
            var query = source.Database == PatientSource.Files
                ? QueryFiles.Open(source, isCopied, timeoutToken)
                : QueryServer.Open(source);
            using var connection = query.Connection;
            using var command = connection.CreateCommand();
            if (command is DuckDBCommand files)
                files.UseStreamingMode = true;
            // Servers stop after 30 s, unless they are told otherwise. The driver for files knows only Cancel().
            command.CommandTimeout = (int)Math.Ceiling(source.TimeLimit.TotalSeconds);
            using var interrupter = new QueryInterrupter(command, timeoutToken);
            try
            {
                command.CommandText =
                    rewriteQuery(connection, QueryServer.ValidateAndRewrite(command, query.Text, source, isIdentifier));
                var table = QueryReader.Read(command, isIdentifier, source, timeoutToken);
                return Complete(table, query, source, isIdentifier);
            }
            catch (DbException e) when (TypeErrorPattern().IsMatch(e.Message))
            {
                var fault = query.Suspects.Select(find => find()).FirstOrDefault(found => found is not null);
                throw fault is null ? QueryFaults.Of(e, source) : new FaultException(fault with
                {
                    What = $"{fault.What} {QueryFaults.Of(e, source).Faults[0].What.Split('\n')[0]}",
                });
            }
        }
    }

    private static Table Complete(Table table, OpenQuery query, PatientSource source, Func<string, bool> isIdentifier)
    {
        if (table.Columns.IsEmpty || table.Rows == 0)
            throw new FaultException(new Fault(AnalysisFaults.EmptyHospital,
                string.Join(' ', query.Notes.Prepend("The query returns no rows.")), source.Where,
                "Check its conditions and its files. 'fedactors data describe FILE' shows a file."));
        if (query.ReadsCsv)
            table = table with { Columns = [.. table.Columns.Select(column => Unescape(column, isIdentifier))] };
        var hospitals = table.Find(PatientRoles.Hospital);
        table = table.WithTexts(column => column == hospitals, column => LetterCase.Unify(column, table.Rows));
        if (source.KeepsPatientsApart)
            QueryRules.Check(table, source, query.GuessesTypes);
        else if (query.GuessesTypes)
            table = table.WithTexts(
                column => !MayMakeText(source.Query, column.Name), column => column.AsInferredText());
        return table with { Notes = query.Notes };
    }

    // Undoes the escape of our own CSV files. An ID keeps its spelling, which the opt-out list must match.
    private static Column Unescape(Column column, Func<string, bool> isIdentifier)
    {
        var isEscaped = column.DistinctValues.Any(word => CsvCell.Unescape(word) != word);
        if (isEscaped && !isIdentifier(column.Name))
            column = column.MapValues(CsvCell.Unescape);
        return column.Rename(CsvCell.Unescape(column.Name));
    }

    // A conservative test of whether the query itself, rather than type inference, may have made this column text.
    private static bool MayMakeText(string query, string column) =>
        query.Contains(column, StringComparison.OrdinalIgnoreCase) && TextExpressionPattern().IsMatch(query)
        || BulkTextPattern().IsMatch(query);

    /// <summary>Reads an arbitrary table from files. Columns that are neither numbers nor strings, such as dates, are
    /// converted to text.</summary>
    /// <param name="isCopied">Whether the caller only copies a column to its output. Such a column is read as text, so
    /// that no number is rounded. Null if the caller copies no column.</param>
    /// <returns>The table, and the type of each column that became text.</returns>
    /// <inheritdoc cref="Read(PatientSource, Func{string, bool}, CancellationToken)"/>
    public static (Table Table, IReadOnlyDictionary<string, string> Others) ReadAny(
        PatientSource source, Func<string, bool>? isCopied = null, CancellationToken cancellationToken = default)
    {
        var convertedTypes = new Dictionary<string, string>();
        return (Read(source, _ => false, isCopied ?? (_ => false), WithCasts, cancellationToken), convertedTypes);

        string WithCasts(DbConnection connection, string query)
        {
            foreach (var (name, type) in SqlStatements.GetColumnTypes(connection, query))
            {
                if (!IsDirectlyReadable(type) || isCopied is not null && isCopied(name))
                    convertedTypes[name] = type;
            }
            var casts =
                string.Join(", ", convertedTypes.Keys.Select(Sql.Name).Select(name => $"{name}::VARCHAR AS {name}"));
            return convertedTypes.Count == 0 ? query : $"SELECT * REPLACE ({casts}) FROM query({Sql.Text(query)})";
        }
    }

    /// <summary>The function with which a query reads this file, such as read_csv.</summary>
    public static string GetReaderFunction(string file) => FileReaders.Choose(file);

    private static bool IsDirectlyReadable(string type) =>
        type is "VARCHAR" or "BOOLEAN" or "DOUBLE" or "FLOAT" or "UUID"
        || type.EndsWith("INT", StringComparison.Ordinal) || type.EndsWith("INTEGER", StringComparison.Ordinal)
        || type.StartsWith("DECIMAL", StringComparison.Ordinal) || type.StartsWith("ENUM", StringComparison.Ordinal);
}
