using System.Data.Common;
using Akka.Configuration;
using Akka.Persistence.Sql;
using Akka.Persistence.Sql.Journal;
using FedActors.Actors.Configuration;
using FedActors.Core.Faults;
using Microsoft.Data.Sqlite;

namespace FedActors.Actors.Storage;

/// <summary>The database for a node's journal and blobs: a SQLite file, a PostgreSQL server, or memory only.</summary>
public sealed class StateDatabase
{
    /// <summary>The journal library's name for SQLite.</summary>
    internal const string FileProvider = "SQLite.MS";

    private const string Memory = ":memory:";

    // One megabyte. The next writes soon use less free space than this.
    private const long LeastFreePages = 256;

    // PostgreSQL's codes unique_violation, duplicate_table and duplicate_object (appendix A of its manual).
    private static readonly string[] MadeMeanwhile = ["23505", "42P07", "42710"];

    private readonly Func<DbConnection> _connect;
    private readonly string _provider;
    private readonly string _blobTable;

    /// <param name="provider">The library's name for the database. The library does not refuse an unknown name but
    /// guesses, so only our own constants are used.</param>
    /// <param name="connect">Creates a closed connection.</param>
    /// <param name="blobTable">The SQL columns of the blob table in this database.</param>
    internal StateDatabase(string provider, string connectionString, Func<DbConnection> connect, string blobTable) =>
        (_provider, ConnectionString, _connect, _blobTable) = (provider, connectionString, connect, blobTable);

    /// <summary>A database in memory, for benchmarks and tests that resume nothing.</summary>
    public static StateDatabase InMemory { get; } = OfFile(Memory);

    public string ConnectionString { get; }

    /// <summary>Whether each write of the journal waits for the disk. Otherwise, a power failure can undo the last
    /// writes. A killed process still loses nothing.</summary>
    public bool IsFlushed { get; init; } = true;

    /// <summary>
    /// Claims the lead of the hub. Returns the database to write to, and the new epoch. A file has only one writer, so
    /// its epoch stays 0.
    /// </summary>
    internal Func<StateDatabase, (StateDatabase Database, long Epoch)> Claim { get; init; } = database => (database, 0);

    /// <summary>Opens the database from a node file. Call this before any actor needs it.</summary>
    /// <param name="folder">The node's data folder, which holds the SQLite file.</param>
    /// <exception cref="FaultException">The database cannot be opened or written, or could lose data.</exception>
    public static StateDatabase Open(StoragePlan plan, string folder) =>
        plan.Postgresql is { } server ? PostgresDatabase.Open(server) : Open(Path.Combine(folder, "state.db"));

    /// <summary>Opens or creates the SQLite file in WAL mode. Call this before any actor needs it.</summary>
    /// <param name="isFlushed">See <see cref="IsFlushed"/>.</param>
    /// <exception cref="FaultException">The file cannot be opened or written, or has another format.</exception>
    public static StateDatabase Open(string path, bool isFlushed = true)
    {
        var database = OfFile(path, isFlushed);
        try
        {
            JournalFormat.CheckFile(path);
            PrivateFile.Make(path);
            if (new FileInfo(path).Length == 0)
                database.AllowShrinking();
            using var connection = database.Connect();
            // WAL mode is stored in the file, not in the connection. A write takes 1.2 ms instead of 4.2 ms.
            connection.Execute("PRAGMA journal_mode = WAL");
        }
        catch (Exception e) when (e is SqliteException or IOException or UnauthorizedAccessException)
        {
            throw new FaultException(ExitCode.Failed, new Fault(FaultNumber.OutputUnwritable,
                $"The journal cannot be opened: {e.Message.TrimEnd('.')}.", path,
                "Choose a folder that this user may write, on a disk with free space. Committed data stay readable."));
        }
        return database;
    }

    /// <summary>
    /// Opens a connection. Creates the tables for the version, the blobs and the jobs' models if they are missing.
    /// </summary>
    /// <param name="createOwn">SQL that creates the caller's own table if it is missing.</param>
    /// <exception cref="DbException">The database cannot be reached or written.</exception>
    public DbConnection Connect(string? createOwn = null)
    {
        var connection = _connect();
        try
        {
            connection.Open();
            var create = $"{JournalFormat.CreateTable}; CREATE TABLE IF NOT EXISTS blobs {_blobTable}; "
                + "CREATE TABLE IF NOT EXISTS models "
                + "(journal TEXT NOT NULL, sha256 TEXT NOT NULL, PRIMARY KEY (journal, sha256))";
            if (createOwn is not null)
                create += $"; {createOwn}";
            try
            {
                connection.Execute(create);
            }
            // If two nodes create a table at the same time, PostgreSQL refuses one of them. The table exists then.
            catch (DbException e) when (MadeMeanwhile.Contains(e.SqlState, StringComparer.Ordinal))
            {
                connection.Execute(create);
            }
            return connection;
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }

    /// <summary>Gives the free space of a SQLite file back to the file system. PostgreSQL vacuums by itself.</summary>
    /// <exception cref="DbException">The database cannot be written.</exception>
    internal void Shrink(DbConnection connection)
    {
        if (_provider != FileProvider)
            return;
        using var count = connection.Command("PRAGMA freelist_count");
        if ((long)count.ExecuteScalar()! < LeastFreePages)
            return;
        // Changing to FULL frees all pages in one pass. The time of incremental_vacuum grows with the square of their
        // number. Staying at FULL would move a model within the file in every round.
        connection.Execute("PRAGMA auto_vacuum = FULL; PRAGMA auto_vacuum = INCREMENTAL");
        // The write-ahead log is as long as the longest write. The checkpoint must wait for a write of the journal.
        connection.Execute("PRAGMA busy_timeout = 5000; PRAGMA wal_checkpoint(TRUNCATE); PRAGMA busy_timeout = 0");
    }

    // SQLite accepts this setting only before a file has its first table.
    private void AllowShrinking()
    {
        using var connection = _connect();
        connection.Open();
        connection.Execute("PRAGMA auto_vacuum = INCREMENTAL");
    }

    /// <summary>The settings of a second journal in this database, with its own plugin id.</summary>
    public Config JournalConfig(string pluginId) =>
        PersistenceConfig().GetConfig("akka.persistence.journal.sql").Root.AtKey(pluginId);

    // By default, Akka gives a journal 30 seconds and a snapshot store 20. A busy machine needs longer, and a timeout
    // would end the job. An unreachable database reports its failure much earlier. Most actors have no snapshots, so none
    // are searched.
    internal const string Patient = """
        akka.persistence {
          snapshot-store.plugin = "akka.persistence.no-snapshot-store"
          journal-plugin-fallback {
            recovery-event-timeout = 30m
            circuit-breaker { max-failures = 10, call-timeout = 5m, reset-timeout = 5s }
          }
        }
        """;

    /// <summary>Akka.Persistence settings for this database.</summary>
    public Config PersistenceConfig()
    {
        if (this == InMemory)
            return ConfigurationFactory.ParseString("akka.persistence.journal.plugin = akka.persistence.journal.inmem")
                .WithFallback(ConfigurationFactory.ParseString(Patient));
        var quoted = System.Text.Json.JsonSerializer.Serialize(ConnectionString);
        var isFile = _provider == FileProvider;
        var journal = isFile ? typeof(FileJournal) : typeof(SqlWriteJournal);
        var config = ConfigurationFactory.ParseString($$"""
            akka.persistence {
              journal {
                plugin = "akka.persistence.journal.sql"
                sql {
                  class = "{{journal.FullName}}, {{journal.Assembly.GetName().Name}}"
                  connection-string = {{quoted}}, provider-name = "{{_provider}}", is-flushed = {{(IsFlushed ? "on" : "off")}}
                  # One writer is enough: SQLite allows no more, and no actor has two writes at once.
                  parallelism = 1
                }
              }
            }
            {{DatabaseSnapshots.PluginId}} {
              class = "{{typeof(DatabaseSnapshots).FullName}}, {{typeof(DatabaseSnapshots).Assembly.GetName().Name}}"
              plugin-dispatcher = fedactors.storage-dispatcher
              connection-string = {{quoted}}, provider-name = "{{_provider}}"
              circuit-breaker { max-failures = 1000000, call-timeout = 5m, reset-timeout = 5s }
            }
            """)
            .WithFallback(ConfigurationFactory.ParseString(Patient));
        return isFile ? config : WithLibrary(config);
    }

    // A method of its own, so that a node with a file never loads the library.
    private static Config WithLibrary(Config config) => config.WithFallback(SqlPersistence.DefaultConfiguration);

    private static StateDatabase OfFile(string path, bool isFlushed = true)
    {
        var connection = new SqliteConnectionStringBuilder { DataSource = path, DefaultTimeout = 120 }.ToString();
        return new StateDatabase(
            FileProvider, connection, () => new SqliteConnection(connection),
            "(sha256 TEXT NOT NULL, part INTEGER NOT NULL, bytes BLOB NOT NULL, PRIMARY KEY (sha256, part))")
        {
            IsFlushed = isFlushed,
        };
    }
}
