using System.Data.Common;
using FedActors.Infrastructure.Faults;
using FedActors.Protocol.Faults;
using Microsoft.Data.Sqlite;

namespace FedActors.Infrastructure.Storage;

/// <summary>
/// The format version of everything in a node's database (events, blobs and the hashes in them), stored in the
/// <c>journal_format</c> table. A database that has another version, and that <see cref="JournalMigration"/> cannot
/// convert, is refused before anything is written to it.
/// </summary>
public static class JournalFormat
{
    /// <summary>Stored data is only extended, so a new event or optional field does not change this number.</summary>
    public const int Version = 12;

    /// <summary>The table whose only row holds the version.</summary>
    public const string Table = "journal_format";

    /// <summary>SQL that returns the names of a SQLite database's tables.</summary>
    internal const string ListSqliteTables = "SELECT name FROM sqlite_master";

    // The version of a database that has our other tables, but not this one.
    private const int Unmarked = 1;

    /// <summary>SQL that gives a new database its version. It must run before any other table is created.</summary>
    public static string CreateTable { get; } = $"CREATE TABLE IF NOT EXISTS {Table} AS SELECT {Version} AS version";

    /// <summary>Checks a SQLite file without changing it.</summary>
    /// <returns>The file's format; null if it is missing or empty.</returns>
    /// <exception cref="FaultException">FA-3009: this program cannot open that format.</exception>
    /// <exception cref="SqliteException">The file cannot be read.</exception>
    public static long? RequireCompatibleFile(string path) => RequireCompatible(ReadFileVersion(path), path);

    /// <summary>The format of a SQLite file; null if it is missing or empty.</summary>
    /// <exception cref="SqliteException">The file cannot be read.</exception>
    public static long? ReadFileVersion(string path)
    {
        if (!File.Exists(path))
            return null;
        var settings = new SqliteConnectionStringBuilder { DataSource = path, Pooling = false };
        // A writer would move an existing write-ahead log into the file. A reader would leave a new, empty log behind.
        if (File.Exists($"{path}-wal"))
            settings.Mode = SqliteOpenMode.ReadOnly;
        using var connection = new SqliteConnection(settings.ToString());
        connection.Open();
        return ReadVersion(connection, ListSqliteTables);
    }

    /// <summary>Whether this program can open a database of this format, at once or after a migration.</summary>
    /// <param name="format">Null for an empty database.</param>
    public static bool IsCompatible(long? format) => format is null or Version or JournalMigration.OldFormat;

    /// <returns>The format.</returns>
    /// <exception cref="FaultException">FA-3009: this program cannot open that format.</exception>
    internal static long? RequireCompatible(long? format, string where)
    {
        if (IsCompatible(format))
            return format;
        throw new FaultException(new Fault(InfrastructureFaults.JournalOfAnotherVersion,
            $"Another version of FedActors wrote this journal. It has format {format}, and this program reads only "
                + $"formats {JournalMigration.OldFormat} and {Version}. The journal was not changed.",
            where,
            "Use the version that wrote it. For a simulation, you can also choose another folder with --out. A node "
                + "with an empty journal would forget its earlier rounds, so read docs/reference/errors.md before you "
                + "give it one."));
    }

    /// <param name="listTables">SQL that returns the names of the database's tables.</param>
    /// <returns>Null for an empty database.</returns>
    internal static long? ReadVersion(DbConnection connection, string listTables)
    {
        var tables = ReadNames(connection, listTables);
        if (tables.Contains(Table))
        {
            using var command = connection.Command($"SELECT version FROM {Table}");
            return Convert.ToInt64(command.ExecuteScalar(), null);
        }
        return tables.Overlaps(["journal", "blobs"]) ? Unmarked : null;
    }

    internal static HashSet<string> ReadNames(DbConnection connection, string sql)
    {
        using var command = connection.Command(sql);
        using var rows = command.ExecuteReader();
        var names = new HashSet<string>();
        while (rows.Read())
            names.Add(rows.GetString(0));
        return names;
    }
}
