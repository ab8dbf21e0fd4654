using System.Data.Common;
using System.Text.RegularExpressions;
using FedActors.Datasets.Faults;
using FedActors.Protocol.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Queries;

/// <summary>Keeps the time zone of a machine or a server out of every query.</summary>
internal static partial class TimeZones
{
    // The columns with offsets in the tables and views that PostgreSQL has locked for a query, and those views' texts.
    private const string ListLockedColumns = """
        SELECT coalesce(array_agg(attname::text), '{}') FROM pg_catalog.pg_attribute
        WHERE atttypid IN ('timestamptz'::regtype, 'timetz'::regtype) AND attrelid IN
        """ + Locked;

    private const string JoinLockedViews = """
        SELECT coalesce(string_agg(pg_catalog.pg_get_viewdef(oid), ' '), '') FROM pg_catalog.pg_class
        WHERE relkind = 'v' AND oid IN
        """ + Locked;

    // Lower numbers belong to the server's own tables.
    private const string Locked =
        " (SELECT relation FROM pg_catalog.pg_locks WHERE pid = pg_catalog.pg_backend_pid() AND relation >= 16384)";

    /// <summary>Sets the source's zone for a connection. Without one, UTC decides what today is.</summary>
    public static void Apply(DbConnection connection, PatientSource source)
    {
        if (InstantPattern().IsMatch(SqlLiterals.MaskComments(source.Query)))
            Require(source, "The query computes times with an offset from UTC");
        var scope = source.Database == PatientSource.Files ? "GLOBAL" : "LOCAL";
        SqlStatements.Run(connection, $"SET {scope} TimeZone = {Sql.Text(source.TimeZone ?? "UTC")}");
    }

    /// <summary>Checks the columns of a query that PostgreSQL has just parsed.</summary>
    public static void CheckServerColumns(DbConnection connection, PatientSource source)
    {
        if (source.TimeZone is not null)
            return;
        var columns = (string[])SqlStatements.Run(connection, ListLockedColumns)!;
        var text = columns.Length == 0 ? "" : $"{source.Query} {SqlStatements.Run(connection, JoinLockedViews)}";
        if (Array.Find(columns, column => SqlLiterals.Mentions(text, column)) is { } used)
            Require(source, $"'{used}' has times with an offset from UTC");
    }

    /// <exception cref="FaultException">FA-2051: the source declares no zone.</exception>
    public static void Require(PatientSource source, string cause)
    {
        if (source.TimeZone is null)
            throw new FaultException(new Fault(DataFaults.TimeZoneMissing,
                $"{cause}, so hours and days depend on the time zone.", source.Where,
                $"Add the hospital's zone beside the query, such as {PatientSource.TimeZoneKey} = \"Europe/Berlin\". "
                    + $"With --query, pass --{PatientSource.TimeZoneKey} Europe/Berlin."));
    }

    [GeneratedRegex(@"(?i:\b(to_timestamp\s*\([^,()]*\)|(make_)?timestamptz\b|with\s+time\s+zone\b))|%z")]
    private static partial Regex InstantPattern();
}
