using System.Data.Common;
using FedActors.Infrastructure.Faults;
using FedActors.Protocol.Faults;
using Microsoft.Data.Sqlite;

namespace FedActors.Infrastructure.Storage;

/// <summary>
/// The format version of everything in a node's database (events, blobs and the hashes in them), stored in the
/// <c>journal_format</c> table. A database with a different version is refused before anything is written to it.
/// </summary>
public static class JournalFormat
{
    /// <summary>Raise this number if stored bytes change their shape or their meaning.</summary>
    public const int Version = 12;

    private const string Table = "journal_format";

    // The version of a database that has our other tables, but not this one.
    private const int Unmarked = 1;

    /// <summary>SQL that gives a new database its version. It must run before any other table is created.</summary>
    public static string CreateTable { get; } = $"CREATE TABLE IF NOT EXISTS {Table} AS SELECT {Version} AS version";

    /// <summary>Checks a SQLite file, if it exists.</summary>
    /// <exception cref="FaultException">FA-3009: the file has another version.</exception>
    /// <exception cref="SqliteException">The file cannot be read.</exception>
    public static void RequireCompatibleFile(string path)
    {
        if (!File.Exists(path))
            return;
        var settings = new SqliteConnectionStringBuilder { DataSource = path, Pooling = false };
        // A writer would move an existing write-ahead log into the file. A reader would leave a new, empty log behind.
        if (File.Exists($"{path}-wal"))
            settings.Mode = SqliteOpenMode.ReadOnly;
        using var connection = new SqliteConnection(settings.ToString());
        RequireCompatible(connection, "SELECT name FROM sqlite_master", path);
    }

    /// <summary>Opens the connection and checks its database. An empty database passes.</summary>
    /// <param name="listTables">SQL that returns the names of the database's tables.</param>
    /// <exception cref="FaultException">FA-3009: the database has another version.</exception>
    public static void RequireCompatible(DbConnection connection, string listTables, string where)
    {
        connection.Open();
        var found = ReadVersion(connection, listTables);
        if (found is null or Version)
            return;
        throw new FaultException(new Fault(InfrastructureFaults.JournalOfAnotherVersion,
            $"Another version of FedActors wrote this journal. It has format {found}, and this program reads only "
                + $"format {Version}. The journal was not changed.",
            where,
            "Use the version that wrote it. For a simulation, you can also choose another folder with --out. A node "
                + "with an empty journal would forget its earlier rounds, so read docs/reference/errors.md before you "
                + "give it one."));
    }

    private static long? ReadVersion(DbConnection connection, string listTables)
    {
        var tables = ReadNames(connection, listTables);
        if (tables.Contains(Table))
        {
            using var command = connection.Command($"SELECT version FROM {Table}");
            return Convert.ToInt64(command.ExecuteScalar(), null);
        }
        return tables.Overlaps(["journal", "blobs"]) ? Unmarked : null;
    }

    private static HashSet<string> ReadNames(DbConnection connection, string sql)
    {
        using var command = connection.Command(sql);
        using var rows = command.ExecuteReader();
        var names = new HashSet<string>();
        while (rows.Read())
            names.Add(rows.GetString(0));
        return names;
    }
}
