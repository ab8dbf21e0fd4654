using System.Data.Common;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Hocon;
using FedActors.Protocol.Faults;
using Npgsql;

namespace FedActors.Infrastructure.Storage;

/// <summary>
/// A node's database on a PostgreSQL server. The connection is tested before any actor starts, so that a problem is
/// reported specifically and within seconds, rather than as a journal timeout.
/// </summary>
public sealed class PostgresDatabase : StateDatabase
{
    // Time to open a connection, in seconds. If a leader stops in the middle of a write, the server also releases its
    // locks after twice this time.
    private const int TimeoutSeconds = 5;

    private const int OldestVersion = 13;

    // A leader appends its term. Connection poolers pass this setting on, unlike start-up options.
    private const string Application = "fedactors";

    private const string ListTablesSql = "SELECT tablename FROM pg_tables WHERE schemaname = current_schema()";

    internal PostgresDatabase(string connectionString) : base(connectionString)
    {
    }

    internal override string BytesType => "BYTEA";

    // The library's name for every server from version 15 on.
    protected override string Provider => "PostgreSQL.15";

    /// <param name="mayMigrate">Only a node migrates its database. A check leaves an older format as it is.</param>
    /// <exception cref="FaultException">FA-7130 to FA-7139: the database cannot be reached or used, or is not safe for
    /// a journal. FA-3009: it has another format.</exception>
    public static StateDatabase Open(PostgresOptions options, bool mayMigrate = false)
    {
        var database = new PostgresDatabase(BuildConnectionString(options));
        try
        {
            var format = JournalFormat.RequireCompatible(database.ReadFormat(), $"{options.Place}.database");
            using var connection = database.Connect();
            RequireFitServer(options, (NpgsqlConnection)connection);
            if (mayMigrate && format == JournalMigration.OldFormat)
                Migrate(connection);
            return database;
        }
        catch (NpgsqlException e)
        {
            throw PostgresErrors.Translate(options, e);
        }
    }

    /// <summary>Runs the statements of a <see cref="Claim"/>, and rolls them back.</summary>
    /// <exception cref="FaultException">The server refuses them.</exception>
    public static void TryClaim(PostgresOptions options)
    {
        try
        {
            using var connection = new PostgresDatabase(BuildConnectionString(options)).Connect();
            using var transaction = connection.BeginTransaction();
            connection.Execute("CREATE TABLE IF NOT EXISTS journal ()");
            StartTerm(connection);
        }
        catch (NpgsqlException e)
        {
            throw PostgresErrors.Translate(options, e);
        }
    }

    private static void RequireFitServer(PostgresOptions options, NpgsqlConnection connection)
    {
        if (connection.PostgreSqlVersion.Major < OldestVersion)
            throw PostgresErrors.CreateException(options, InfrastructureFaults.DatabaseUnsupported,
                $"The server has PostgreSQL {connection.PostgreSqlVersion}.", "host",
                $"Update it to version {OldestVersion} or later.");
        if (!IsOn("fsync") || !IsOn("full_page_writes"))
            throw PostgresErrors.CreateException(options, InfrastructureFaults.DatabaseNotDurable,
                "The server does not wait for its disk, because fsync or full_page_writes is off. A power failure "
                    + "could lose committed data.", "host", "Turn both settings on in postgresql.conf.");
        if (!IsOn("synchronous_commit"))
            throw PostgresErrors.CreateException(options, InfrastructureFaults.DatabaseNotDurable,
                "A connection pooler has dropped the node's setting synchronous_commit = on. A power failure or a "
                    + "failover could lose committed data.", "host",
                $"Run ALTER ROLE {options.User} SET synchronous_commit = on, and restart the pooler.");

        bool IsOn(string setting)
        {
            using var command = connection.Command($"SHOW {setting}");
            return command.ExecuteScalar() is "on" or "remote_apply";
        }
    }

    private long? ReadFormat()
    {
        using var connection = CreateConnection();
        connection.Open();
        return JournalFormat.ReadVersion(connection, ListTablesSql);
    }

    // One transaction copies and changes the tables. If several nodes start together, the others wait for its lock.
    private static void Migrate(DbConnection connection)
    {
        using var transaction = connection.BeginTransaction();
        ExecuteWithoutTimeout(connection, $"LOCK TABLE {JournalFormat.Table} IN EXCLUSIVE MODE");
        if (JournalFormat.ReadVersion(connection, ListTablesSql) != JournalMigration.OldFormat)
            return;
        var tables = JournalFormat.ReadNames(connection, ListTablesSql);
        connection.Execute($"CREATE SCHEMA {JournalMigration.CopySchema}");
        foreach (var table in tables.Select(new NpgsqlCommandBuilder().QuoteIdentifier))
            ExecuteWithoutTimeout(connection, $"CREATE TABLE {JournalMigration.CopySchema}.{table} AS TABLE {table}");
        JournalMigration.Apply(connection, tables);
        transaction.Commit();
    }

    private static void ExecuteWithoutTimeout(DbConnection connection, string sql)
    {
        using var command = connection.Command(sql);
        command.CommandTimeout = 0;
        command.ExecuteNonQuery();
    }

    /// <summary>Whether the database has no table.</summary>
    /// <exception cref="NpgsqlException">The database cannot be reached.</exception>
    public static bool IsEmpty(PostgresOptions options)
    {
        using var connection = new NpgsqlConnection(BuildConnectionString(options));
        connection.Open();
        using var command = connection.Command(ListTablesSql);
        return command.ExecuteScalar() is null;
    }

    /// <summary>
    /// Whether a write failed because another node has claimed the lead. Only the database function from <see
    /// cref="Claim"/> raises this kind of exception.
    /// </summary>
    public static bool IsStaleTermError(Exception refusal) =>
        refusal.GetBaseException() is PostgresException { SqlState: PostgresErrorCodes.RaiseException };

    /// <summary>
    /// Claims the lead of the hub. Starts a new term in the database and returns a database with this term. Each
    /// write checks the term within its own transaction. So a later write of a former leader is always refused, even
    /// if that leader was only paused.
    /// </summary>
    /// <remarks>The database must already have its tables. The journal creates them at its first use.</remarks>
    /// <exception cref="NpgsqlException">The database cannot be reached. Then no node leads.</exception>
    public override (StateDatabase Database, long Term) Claim()
    {
        using var connection = Connect();
        using var transaction = connection.BeginTransaction();
        var term = StartTerm(connection);
        transaction.Commit();
        ConfirmCommits();
        var builder = new NpgsqlConnectionStringBuilder(ConnectionString) { ApplicationName = $"{Application} {term}" };
        return (new PostgresDatabase(builder.ToString()), term);
    }

    public override void ConfirmCommits() => Ask(SynchronousStandby.Confirm);

    public override void RequireStandby() => Ask(SynchronousStandby.RequireConnected);

    public override long ReadTerm()
    {
        using var connection = CreateConnection();
        connection.Open();
        using var command = connection.Command("SELECT term FROM leader");
        return (long)command.ExecuteScalar()!;
    }

    internal override DbConnection CreateConnection() => new NpgsqlConnection(ConnectionString);

    private void Ask(Action<NpgsqlConnection> question)
    {
        using var connection = new NpgsqlConnection(ConnectionString);
        connection.Open();
        question(connection);
    }

    // Each write holds a shared lock on the term's row until it commits. A claim waits for this lock. A write that
    // waited for a claim then reads the new term. Both limit their idle time themselves, which a pooler cannot undo.
    private static long StartTerm(DbConnection connection)
    {
        var limitIdleTime = $"set_config('idle_in_transaction_session_timeout', '{2 * TimeoutSeconds}s', true)";
        connection.Execute($$"""
            SELECT {{limitIdleTime}}, pg_advisory_xact_lock(hashtext('fedactors-leader'));
            CREATE TABLE IF NOT EXISTS leader (id int PRIMARY KEY CHECK (id = 1), term bigint NOT NULL);
            INSERT INTO leader VALUES (1, 0) ON CONFLICT DO NOTHING;
            CREATE OR REPLACE FUNCTION refuse_other_terms() RETURNS trigger LANGUAGE plpgsql AS $$
            DECLARE
              held bigint;
              own bigint := substring(current_setting('application_name') FROM '^{{Application}} ([0-9]+)')::bigint;
            BEGIN
              PERFORM {{limitIdleTime}};
              SELECT term INTO held FROM leader FOR SHARE;
              IF own IS DISTINCT FROM held THEN
                RAISE EXCEPTION 'Another node leads this hub: the term is %, this write is of %.', held, own;
              END IF;
              RETURN NULL;
            END $$;
            DO $$ DECLARE guarded text; BEGIN
              FOREACH guarded IN ARRAY ARRAY['journal', 'blobs'] LOOP
                CONTINUE WHEN EXISTS (
                  SELECT FROM pg_trigger WHERE tgrelid = guarded::regclass AND tgname = 'refuse_other_terms');
                EXECUTE format('CREATE TRIGGER refuse_other_terms BEFORE INSERT OR UPDATE OR DELETE ON %I '
                  'FOR EACH STATEMENT EXECUTE FUNCTION refuse_other_terms()', guarded);
              END LOOP;
            END $$;
            """);
        // Hospitals ignore a leader whose term is lower than the last one they saw. The term also follows the clock,
        // so it still grows after the database was restored from an old copy.
        using var command = connection.Command("""
            UPDATE leader SET term = greatest(term + 1, extract(epoch FROM clock_timestamp())::bigint) RETURNING term
            """);
        return (long)command.ExecuteScalar()!;
    }

    private static string BuildConnectionString(PostgresOptions options) => new NpgsqlConnectionStringBuilder
    {
        Host = string.Join(',', options.Host.Split(',', StringSplitOptions.TrimEntries)),
        Port = options.Port,
        // After a failover, the first server that answers may be a standby.
        TargetSessionAttributes = options.ListServers().Count > 1 ? "read-write" : null,
        Database = options.Database,
        Username = options.User,
        Password = options.PasswordFile.Length > 0 ? PrivateFile.ReadPassword(options.PasswordFile) : null,
        SslMode = options.Tls ? SslMode.VerifyFull : SslMode.Disable,
        RootCertificate = options.RootCertificate.Length > 0 ? options.RootCertificate : null,
        ApplicationName = Application,
        // Sessions keep no state. Behind a pooler, a reset would take the term from the application's name.
        NoResetOnClose = true,
        Timeout = TimeoutSeconds,
        CommandTimeout = 2 * TimeoutSeconds,
        // Finds idle connections that a restart of the server has ended. Otherwise the next command would fail.
        KeepAlive = TimeoutSeconds,
        // The server's own setting may acknowledge a write before it is on the disk.
        Options = $"-c synchronous_commit=on -c idle_in_transaction_session_timeout={2 * TimeoutSeconds}s",
    }.ToString();
}
