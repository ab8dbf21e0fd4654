//  A query on a database server
//      Every database with a .NET driver can answer the query. PostgreSQL gets more checks: the query must be a single
//      statement, it runs read-only, and the privacy check knows the server's own aggregates. For other drivers,
//      only the words of the query are checked.

using System.Data;
using System.Data.Common;
using System.Text.RegularExpressions;
using FedActors.Datasets.Faults;
using FedActors.Protocol.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Queries;

/// <summary>Opens a database server for one query.</summary>
internal static partial class QueryServer
{
    private const string PostgreSql = "postgresql";

    // Matches string literals, quoted names and comments, so that their semicolons are skipped. The group "end" matches
    // a semicolon that only whitespace, semicolons and comments follow, as in "SELECT 1; -- done".
    [GeneratedRegex("""\b[Ee]'(\\.|''|[^'\\])*'|'[^']*'|"[^"]*"|\$(?<tag>\w*)\$[\s\S]*?\$\k<tag>\$"""
        + @"|--.*|/\*[\s\S]*?\*/|(?<end>;)(?=(?>[\s;]|--.*|/\*[\s\S]*?\*/)*\z)")]
    private static partial Regex TrailingSemicolonPattern();

    // A string literal, a quoted name or a comment: 'a', "b", `c`, [d], -- e, /* f */.
    [GeneratedRegex("""'[^']*'|"[^"]*"|`[^`]*`|\[[^\]]*\]|--.*|/\*[\s\S]*?\*/""")]
    private static partial Regex LiteralOrCommentPattern();

    // Matches a text that does not start with SELECT or WITH, has a second statement, or has a keyword that writes. The
    // keywords matter because SQL Server needs no semicolon between statements.
    [GeneratedRegex(@"(?i)\A(?![\s(;]*(SELECT|WITH)\b)|\w[^;]*;[\s;]*[^\s;]"
        + @"|\b(INSERT|UPDATE|DELETE|INTO|DROP|ALTER|CREATE|GRANT|EXEC|EXECUTE|TRUNCATE\s+TABLE)\b")]
    private static partial Regex NotSingleSelectPattern();

    /// <summary>Whether the driver is neither that of DuckDB nor that of PostgreSQL.</summary>
    public static bool HasOtherDriver(PatientSource source) =>
        source.Database is not (PatientSource.Files or PostgreSql);

    /// <exception cref="FaultException">FA-7130: the server cannot be reached.</exception>
    public static OpenQuery Open(PatientSource source)
    {
        if (HasOtherDriver(source)
            && NotSingleSelectPattern().IsMatch(LiteralOrCommentPattern().Replace(source.Query, " ")))
            throw new FaultException(new Fault(DataFaults.QueryFailed, "The query could change the database.",
                source.Where, "Write a single SELECT and nothing else. Put a name such as update in quotes."));
        if (HasOtherDriver(source) && source.TimeZone is not null)
            throw new FaultException(new Fault(InputFaults.NotAllowedTogether,
                "FedActors cannot set the time zone of this database.", source.Where,
                $"Remove {PatientSource.TimeZoneKey}, and convert the times to the hospital's zone in the query."));
        // For PostgreSQL, this check runs after the server has parsed the query, because the server reports typos
        // better.
        if (source.KeepsPatientsApart && source.Database != PostgreSql)
            QueryRules.Check(source);
        try
        {
            return Connect(source, DatabaseDrivers.FindFactory(source).CreateConnection()!);
        }
        catch (Exception e) when (DatabaseDrivers.IsLoadFailure(e))
        {
            throw DatabaseDrivers.Refuse(source, e);
        }
    }

    private static OpenQuery Connect(PatientSource source, DbConnection connection)
    {
        try
        {
            connection.ConnectionString = source.Connection.Trim();
            connection.Open();
            if (source.Database == PostgreSql)
            {
                // Never committed: even a read-only transaction can write large objects, or EXPLAIN ANALYZE a CREATE.
                connection.BeginTransaction();
                SqlStatements.Run(connection, "SET TRANSACTION READ ONLY");
            }
            return new OpenQuery(connection, source.Query, GuessesTypes: false);
        }
        catch (Exception e) when (e is DbException or ArgumentException or InvalidOperationException
            or FormatException)
        {
            connection.Dispose();
            // The message of a faulty connection string can contain the password. So can the names in the server's
            // message: role "reader:secret" does not exist.
            var cause = (e as DbException)?.SqlState switch
            {
                "28P01" => ": the server rejected the user name or password.",
                "28000" => ": the server rejected the user. Either the user is unknown, or pg_hba.conf does not allow "
                    + "this host, this database or a connection without TLS.",
                "3D000" => ": the server has no database with this name.",
                _ => e is DbException && !Fault.MayHoldPassword(e.Message) ? $": {e.Message}" : ".",
            };
            throw new FaultException(new Fault(PeerFaults.DatabaseUnreachable,
                $"The patient database cannot be reached{cause}",
                source.Where, "Check that the server is running, and check the connection-file next to the query. "
                    + (source.Database == PostgreSql
                        ? "Its format is Host=db;Database=omop;Username=reader;Password=..., with semicolons, not a "
                            + "URL."
                        : "Its settings are separated by semicolons.")));
        }
    }

    /// <summary>Lets PostgreSQL check the query, and returns the text to run. Other databases get the query as it is.
    /// </summary>
    /// <param name="command">Has the time limit. Later runs the returned text.</param>
    /// <param name="isIdentifier">Whether a column holds identifiers, which must not be rounded.</param>
    /// <exception cref="FaultException">FA-20nn: the query returns no table, or it mixes patients.</exception>
    public static string ValidateAndRewrite(
        DbCommand command, string query, PatientSource source, Func<string, bool> isIdentifier)
    {
        if (source.Database != PostgreSql)
            return query;
        TimeZones.Apply(command.Connection!, source);
        // The driver splits a text into statements, unless the command has a parameter without a name. The server
        // refuses a text with several statements. The parameter is a blob, so that a stray $1 usually fails.
        var dummyParameter = command.CreateParameter();
        dummyParameter.Value = Array.Empty<byte>();
        command.Parameters.Add(dummyParameter);
        command.CommandText = query;
        List<(string Name, bool IsDecimal)> columns;
        using (var result = command.ExecuteReader(CommandBehavior.SchemaOnly))
            columns = [.. Enumerable.Range(0, result.FieldCount).Select(k => (result.GetName(k),
                result.GetDataTypeName(k).Split('(')[0] is "numeric" or "money"))];
        if (columns.Count == 0)
            throw new FaultException(new Fault(DataFaults.QueryFailed, "The query returns no table.", source.Where,
                "Write a single SELECT and nothing else."));
        TimeZones.CheckServerColumns(command.Connection!, source);
        if (source.KeepsPatientsApart)
            QueryRules.Check(source, (string[])SqlStatements.Run(command.Connection!,
                "SELECT array_agg(DISTINCT proname::text) FROM pg_catalog.pg_proc WHERE prokind = 'a'")!);
        // The type numeric can have more digits than the driver reads, for example after a division.
        if (!columns.Exists(column => column.IsDecimal))
            return query;
        var selectList = columns.Select((column, k) => $"{SelectExpression(column, k)} AS {Sql.Name(column.Name)}");
        var subquery = TrailingSemicolonPattern()
            .Replace(query, match => match.Groups["end"].Success ? "" : match.Value);
        var aliases = columns.Select((_, k) => $"c{k}");
        return $"""
            SELECT {string.Join(", ", selectList)}
            FROM ({subquery}
            ) AS patients ({string.Join(", ", aliases)})
            """;

        string SelectExpression((string Name, bool IsDecimal) column, int k)
        {
            if (!column.IsDecimal)
                return $"c{k}";
            if (isIdentifier(column.Name))
                return $"trim_scale(c{k}::numeric)::text";
            return $"c{k}::numeric::float8";
        }
    }
}
