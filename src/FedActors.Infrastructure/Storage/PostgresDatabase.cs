using System.Data.Common;
using System.Net.Sockets;
using System.Security.Authentication;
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

    private const string TermSetting = "fedactors.term";

    private const string ListTablesSql = "SELECT tablename FROM pg_tables WHERE schemaname = current_schema()";

    internal PostgresDatabase(string connectionString) : base(connectionString)
    {
    }

    internal override string BytesType => "BYTEA";

    // The library's name for every server from version 15 on.
    protected override string Provider => "PostgreSQL.15";

    /// <param name="mayMigrate">Only a node migrates its database. A check leaves an older format as it is.</param>
    /// <exception cref="FaultException">FA-7130 to FA-7137: the database cannot be reached or used, or is not safe for
    /// a journal. FA-3009: it has another format.</exception>
    public static StateDatabase Open(PostgresOptions options, bool mayMigrate = false)
    {
        var database = new PostgresDatabase(BuildConnectionString(options));
        try
        {
            var format = JournalFormat.RequireCompatible(database.ReadFormat(), $"{options.Place}.database");
            using var connection = database.Connect();
            using var command =
                connection.Command("SELECT current_setting('fsync') || '/' || current_setting('full_page_writes')");
            if (command.ExecuteScalar() is not "on/on")
                throw CreateException(options, InfrastructureFaults.DatabaseNotDurable,
                    "The server does not wait for its disk, because fsync or full_page_writes is off. A power failure "
                        + "could lose committed data.",
                    "host",
                    "Turn both settings on in postgresql.conf.");
            if (mayMigrate && format == JournalMigration.OldFormat)
                Migrate(connection);
            return database;
        }
        catch (PostgresException e)
        {
            throw TranslateServerError(options, e);
        }
        catch (NpgsqlException e)
        {
            throw TranslateConnectionError(options, e);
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

    private static FaultException TranslateServerError(PostgresOptions options, PostgresException e) =>
        e.SqlState switch
        {
            PostgresErrorCodes.InvalidPassword or PostgresErrorCodes.InvalidAuthorizationSpecification =>
                CreateLoginException(options, e.MessageText),
            PostgresErrorCodes.InvalidCatalogName => CreateException(options, InfrastructureFaults.DatabaseMissing,
                $"The server has no database '{options.Database}'.", "database",
                $"Create the database with 'createdb --owner={options.User} {options.Database}', or correct the name."),
            PostgresErrorCodes.InsufficientPrivilege =>
                CreateException(options, InfrastructureFaults.DatabaseRightsMissing,
                $"User '{options.User}' may not create or write tables in the database: {e.MessageText}.", "user",
                $"Make the user the owner of the database: ALTER DATABASE {options.Database} OWNER TO {options.User}."),
            PostgresErrorCodes.ReadOnlySqlTransaction => CreateException(options, InfrastructureFaults.DatabaseFailed,
                "The database is read-only, as on a standby server.", "host",
                "List the primary and all its standbys, separated by commas. The node then finds the primary."),
            PostgresErrorCodes.CannotConnectNow => CreateUnreachableException(options, e.MessageText),
            _ => CreateException(options, InfrastructureFaults.DatabaseFailed,
                $"The database reported an error: {e.MessageText} ({e.SqlState}).", "host",
                "Read the server's log. The node needs a database that it can write to."),
        };

    private static FaultException TranslateConnectionError(PostgresOptions options, NpgsqlException e)
    {
        var cause = e.GetBaseException();
        if (cause is SocketException or TimeoutException)
            return CreateUnreachableException(options, cause.Message);
        // Npgsql's words for a list of servers that all are standbys, as during a failover.
        if (e.Message.StartsWith("No suitable host", StringComparison.Ordinal))
            return CreateUnreachableException(options, "none of these servers is the primary");
        if (cause is AuthenticationException || e.Message.Contains("SSL", StringComparison.Ordinal))
            return CreateException(options, InfrastructureFaults.DatabaseTlsFailed,
                $"The TLS connection to the server failed: {cause.Message.TrimEnd('.')}.", "tls",
                "Set root-certificate to the root of the server's certificate. Set host to the name "
                    + "in that certificate. For a server on this machine, you can set tls = off instead.");
        if (e.Message.Contains("password", StringComparison.Ordinal))
            return CreateLoginException(options, "the server needs a password, but none is set");
        return CreateException(options, InfrastructureFaults.DatabaseFailed,
            $"The database cannot be used: {e.Message.TrimEnd('.')}.", "host",
            "Read the server's log. The node needs a database that it can write to.");
    }

    private static FaultException CreateUnreachableException(PostgresOptions options, string reason) =>
        CreateException(options, PeerFaults.DatabaseUnreachable,
            $"The database is not responding at {options.DescribeServers()}: {reason.TrimEnd('.')}.", "host",
            "Check that the server is running and listening on this address, and that no firewall blocks the "
                + "connection.");

    private static FaultException CreateLoginException(PostgresOptions options, string reason) =>
        CreateException(options, InfrastructureFaults.DatabaseLoginRefused,
            $"The server refused the login of '{options.User}': {reason.TrimEnd('.')}.",
            options.PasswordFile.Length > 0 ? "password-file" : "user",
            "Write the user's password to the file in password-file. Check that pg_hba.conf allows this "
                + "user from this machine.");

    private static FaultException CreateException(
        PostgresOptions options, FaultNumber number, string what, string key, string fix) =>
        new(new Fault(number, what, $"{options.Place}.{key}", fix));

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
        // Each write holds a shared lock on the term's row until it commits. A claim waits for this lock. A write that
        // waited for a claim then reads the new term.
        connection.Execute($$"""
            SELECT pg_advisory_xact_lock(hashtext('fedactors-leader'));
            CREATE TABLE IF NOT EXISTS leader (id int PRIMARY KEY CHECK (id = 1), term bigint NOT NULL);
            INSERT INTO leader VALUES (1, 0) ON CONFLICT DO NOTHING;
            CREATE OR REPLACE FUNCTION refuse_other_terms() RETURNS trigger LANGUAGE plpgsql AS $$
            DECLARE
              held bigint;
              own bigint := nullif(current_setting('{{TermSetting}}', true), '')::bigint;
            BEGIN
              SELECT term INTO held FROM leader FOR SHARE;
              IF own IS DISTINCT FROM held THEN
                RAISE EXCEPTION 'Another node leads this hub: the term is %, this write is of %.', held, own;
              END IF;
              RETURN NULL;
            END $$;
            CREATE OR REPLACE TRIGGER refuse_other_terms BEFORE INSERT OR UPDATE OR DELETE ON journal
              FOR EACH STATEMENT EXECUTE FUNCTION refuse_other_terms();
            CREATE OR REPLACE TRIGGER refuse_other_terms BEFORE INSERT OR UPDATE OR DELETE ON blobs
              FOR EACH STATEMENT EXECUTE FUNCTION refuse_other_terms();
            """);
        // Hospitals ignore a leader whose term is lower than the last one they saw. The term also follows the clock,
        // so it still grows after the database was restored from an old copy.
        using var command = connection.Command("""
            UPDATE leader SET term = greatest(term + 1, extract(epoch FROM clock_timestamp())::bigint) RETURNING term
            """);
        var term = (long)command.ExecuteScalar()!;
        transaction.Commit();
        var builder = new NpgsqlConnectionStringBuilder(ConnectionString);
        builder.Options += $" -c {TermSetting}={term}";
        return (new PostgresDatabase(builder.ToString()), term);
    }

    public override long ReadTerm()
    {
        using var connection = CreateConnection();
        connection.Open();
        using var command = connection.Command("SELECT term FROM leader");
        return (long)command.ExecuteScalar()!;
    }

    internal override DbConnection CreateConnection() => new NpgsqlConnection(ConnectionString);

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
        ApplicationName = "fedactors",
        Timeout = TimeoutSeconds,
        CommandTimeout = 2 * TimeoutSeconds,
        // Finds idle connections that a restart of the server has ended. Otherwise the next command would fail.
        KeepAlive = TimeoutSeconds,
        // The server's own setting may acknowledge a write before it is on the disk.
        Options = $"-c synchronous_commit=on -c idle_in_transaction_session_timeout={2 * TimeoutSeconds}s",
    }.ToString();
}
