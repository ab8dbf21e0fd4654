using System.Data.Common;
using FedActors.Files;
using FedActors.Protocol.Faults;
using Microsoft.Data.Sqlite;

namespace FedActors.Infrastructure.Storage;

/// <summary>
/// A node's database in a SQLite file. Each commit waits for the disk, because SQLite's setting <c>synchronous</c> is
/// FULL by default. <c>fedactors doctor</c> checks this setting.
/// </summary>
public class SqliteDatabase : StateDatabase
{
    /// <summary>The journal library's name for SQLite.</summary>
    internal const string ProviderName = "SQLite.MS";

    // One megabyte. The next writes soon use less free space than this.
    private const long MinFreePages = 256;

    internal SqliteDatabase(string connectionString) : base(connectionString)
    {
    }

    internal override string BytesType => "BLOB";

    protected override string Provider => ProviderName;

    /// <summary>A new database that lives as long as one of its connections is open.</summary>
    public static SqliteDatabase InSharedMemory() => new($"Data Source={Guid.NewGuid()};Mode=Memory;Cache=Shared");

    /// <summary>Opens, migrates or creates the SQLite file in WAL mode. Call this before any actor needs it.</summary>
    /// <exception cref="FaultException">The file cannot be opened or written, or has another format.</exception>
    public static SqliteDatabase Open(string path)
    {
        var settings = new SqliteConnectionStringBuilder { DataSource = path, DefaultTimeout = 120 };
        var database = new SqliteDatabase(settings.ToString());
        if (!File.Exists(path))
        {
            // This process may have used a file of this name before. A pooled connection would still read that file.
            using var earlier = new SqliteConnection(database.ConnectionString);
            SqliteConnection.ClearPool(earlier);
        }
        try
        {
            if (JournalFormat.RequireCompatibleFile(path) == JournalMigration.OldFormat)
                database.Migrate(path + JournalMigration.CopySuffix);
            PrivateFile.EnsureFile(path);
            if (new FileInfo(path).Length == 0)
                database.AllowShrinking();
            using var connection = database.Connect();
            // WAL mode is stored in the file, not in the connection. A write takes 1.2 ms instead of 4.2 ms.
            connection.Execute("PRAGMA journal_mode = WAL");
        }
        catch (Exception e) when (e is SqliteException or IOException or UnauthorizedAccessException)
        {
            throw new FaultException(new Fault(FileFaults.OutputUnwritable,
                $"The journal cannot be opened: {e.Message.TrimEnd('.')}.", path,
                "Choose a folder that this user can write to, on a disk with free space. Committed data stay "
                    + "readable."));
        }
        return database;
    }

    /// <summary>Closes the files that this process holds open only for its pools of connections.</summary>
    public static void CloseIdleConnections() => SqliteConnection.ClearAllPools();

    internal override DbConnection CreateConnection() => new SqliteConnection(ConnectionString);

    public override void Shrink(DbConnection connection)
    {
        using var count = connection.Command("PRAGMA freelist_count");
        if ((long)count.ExecuteScalar()! < MinFreePages)
            return;
        // Changing to FULL frees all pages in one pass. The time of incremental_vacuum grows with the square of their
        // number. Staying at FULL would move a model within the file in every round.
        connection.Execute("PRAGMA auto_vacuum = FULL; PRAGMA auto_vacuum = INCREMENTAL");
        // The write-ahead log is as long as the longest write. The checkpoint must wait for a write of the journal.
        connection.Execute("PRAGMA busy_timeout = 5000; PRAGMA wal_checkpoint(TRUNCATE); PRAGMA busy_timeout = 0");
    }

    // The format changes last. After a crash at any earlier point, the next start begins again with an unchanged file.
    private void Migrate(string copy)
    {
        using var connection = CreateConnection();
        connection.Open();
        var part = $"{copy}.part";
        File.Delete($"{part}-journal");
        AtomicFile.Write(
            copy, _ => connection.Execute("VACUUM INTO $part", ("$part", part)), isFlushed: true, temporary: part);
        FolderFlush.FlushParent(copy);

        using var transaction = connection.BeginTransaction();
        JournalMigration.Apply(connection, JournalFormat.ReadNames(connection, JournalFormat.ListSqliteTables));
        transaction.Commit();
    }

    // SQLite accepts this setting only before a file has its first table.
    private void AllowShrinking()
    {
        using var connection = CreateConnection();
        connection.Open();
        connection.Execute("PRAGMA auto_vacuum = INCREMENTAL");
    }
}
