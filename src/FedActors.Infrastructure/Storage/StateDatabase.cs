using System.Data.Common;
using System.Text.Json;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence.Sql;
using FedActors.Infrastructure.Hocon;
using FedActors.Protocol.Faults;

namespace FedActors.Infrastructure.Storage;

/// <summary>The database that holds a node's blobs and its Akka.Persistence.Sql journal.</summary>
public abstract class StateDatabase(string connectionString)
{
    // By default, Akka gives a journal 30 seconds and a snapshot store 20. A busy machine needs longer, and a timeout
    // would end the job. An unreachable database reports its failure much earlier. Most actors have no snapshots, so
    // none are searched.
    public const string LongTimeoutsConfig = """
        akka.persistence {
          snapshot-store.plugin = "akka.persistence.no-snapshot-store"
          journal-plugin-fallback {
            recovery-event-timeout = 30m
            circuit-breaker { max-failures = 10, call-timeout = 5m, reset-timeout = 5s }
          }
        }
        """;

    // PostgreSQL's codes unique_violation, duplicate_table and duplicate_object (appendix A of its manual).
    private static readonly string[] AlreadyExistsCodes = ["23505", "42P07", "42710"];

    /// <summary>A database in memory, for benchmarks and tests that resume nothing.</summary>
    public static StateDatabase InMemory { get; } = new MemoryDatabase();

    public string ConnectionString => connectionString;

    /// <summary>The SQL type of a column of bytes.</summary>
    internal abstract string BytesType { get; }

    /// <summary>The journal library's name for the database. The library does not refuse an unknown name but guesses.
    /// </summary>
    protected abstract string Provider { get; }

    /// <summary>Opens the database from a node file. Call this before any actor needs it.</summary>
    /// <param name="folder">The node's data folder, which holds the SQLite file.</param>
    /// <exception cref="FaultException">The database cannot be opened or written, or could lose data.</exception>
    public static StateDatabase Open(StorageOptions options, string folder)
    {
        if (options.Postgresql is { } server)
            return PostgresDatabase.Open(server, mayMigrate: true);
        return SqliteDatabase.Open(Path.Combine(folder, "state.db"));
    }

    /// <summary>
    /// Opens a connection. Creates the tables for the version, the blobs and the jobs' models if they are missing.
    /// </summary>
    /// <param name="createOwn">SQL that creates the caller's own table if it is missing.</param>
    /// <exception cref="DbException">The database cannot be reached or written.</exception>
    public DbConnection Connect(string? createOwn = null)
    {
        var connection = CreateConnection();
        try
        {
            connection.Open();
            var create = $"{JournalFormat.CreateTable}; CREATE TABLE IF NOT EXISTS blobs (sha256 TEXT NOT NULL, "
                + $"part INTEGER NOT NULL, bytes {BytesType} NOT NULL, PRIMARY KEY (sha256, part)); "
                + "CREATE TABLE IF NOT EXISTS models "
                + "(journal TEXT NOT NULL, sha256 TEXT NOT NULL, PRIMARY KEY (journal, sha256))";
            if (createOwn is not null)
                create += $"; {createOwn}";
            try
            {
                connection.Execute(create);
            }
            // If two nodes create a table at the same time, PostgreSQL refuses one of them. The table exists then.
            catch (DbException e) when (AlreadyExistsCodes.Contains(e.SqlState, StringComparer.Ordinal))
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

    /// <summary>Checks that a connection can be opened now.</summary>
    /// <exception cref="DbException">The database cannot be reached or written.</exception>
    public Task ProbeAsync() => RunOnOwnThread(() =>
    {
        using var connection = Connect();
        return connection.State;
    });

    /// <summary>Runs a blocking call. If the network drops packets, such a call waits for many seconds, and a few of
    /// them in the thread pool would delay the cluster's heartbeats.</summary>
    public static Task<T> RunOnOwnThread<T>(Func<T> call) =>
        Task.Factory.StartNew(call, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    /// <inheritdoc cref="RunOnOwnThread{T}"/>
    public static Task RunOnOwnThread(Action call) =>
        Task.Factory.StartNew(call, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    /// <summary>The settings of a second journal in this database, with its own plugin id.</summary>
    public Config JournalConfig(string pluginId) =>
        PersistenceConfig().GetConfig("akka.persistence.journal.sql").Root.AtKey(pluginId);

    /// <summary>Akka.Persistence settings for this database.</summary>
    public virtual Config PersistenceConfig()
    {
        var database = $"connection-string = {JsonSerializer.Serialize(ConnectionString)}, "
            + $"provider-name = \"{Provider}\"";
        var own = ConfigurationFactory.ParseString($$"""
            akka.persistence.journal {
              plugin = "akka.persistence.journal.sql"
              sql {
                {{database}}
                # One writer is enough: SQLite allows no more, and no actor has two writes at once.
                parallelism = 1
                # The library refuses a write if its queue is full. All hospitals of a simulation may write at once.
                buffer-size = 1000000
              }
            }
            {{DatabaseSnapshots.PluginId}} {
              class = "{{typeof(DatabaseSnapshots).FullName}}, {{typeof(DatabaseSnapshots).Assembly.GetName().Name}}"
              plugin-dispatcher = fedactors.storage-dispatcher
              {{database}}
              circuit-breaker { max-failures = 1000000, call-timeout = 5m, reset-timeout = 5s }
            }
            """);
        var patient = ConfigurationFactory.ParseString(LongTimeoutsConfig);
        return own.WithFallback(patient).WithFallback(SqlPersistence.DefaultConfiguration);
    }

    /// <summary>The server that holds this system's journal; null if there is none.</summary>
    internal static PostgresDatabase? FindServer(ActorSystem system) =>
        DatabaseSnapshots.FindPlugin(system) is [_, ..] plugin
            ? Read(system.Settings.Config.GetConfig(plugin)) as PostgresDatabase
            : null;

    /// <summary>The database that a plugin's part of <see cref="PersistenceConfig"/> names.</summary>
    internal static StateDatabase Read(Config plugin)
    {
        var connection = plugin.GetString("connection-string");
        if (plugin.GetString("provider-name") == SqliteDatabase.ProviderName)
            return new SqliteDatabase(connection);
        return new PostgresDatabase(connection);
    }

    /// <summary>Creates a closed connection.</summary>
    internal abstract DbConnection CreateConnection();

    /// <summary>
    /// Claims the lead of the hub. Returns the database to write to, and the new term. The term stays 0 in a database
    /// that only one node can use.
    /// </summary>
    public virtual (StateDatabase Database, long Term) Claim() => (this, 0);

    /// <summary>The term of the newest claim of any node. Call it only after a claim.</summary>
    /// <exception cref="DbException">The database cannot be reached.</exception>
    public virtual long ReadTerm() => 0;

    /// <summary>Returns once no failover can lose what was committed so far.</summary>
    /// <exception cref="DbException">A synchronous standby has not confirmed that in time.</exception>
    public virtual void ConfirmCommits()
    {
    }

    /// <exception cref="DbException">The database needs a standby, and none is connected.</exception>
    public virtual void RequireStandby()
    {
    }

    /// <summary>Gives free space back to the file system, unless the database does that by itself.</summary>
    /// <exception cref="DbException">The database cannot be written.</exception>
    public virtual void Shrink(DbConnection connection)
    {
    }
}
