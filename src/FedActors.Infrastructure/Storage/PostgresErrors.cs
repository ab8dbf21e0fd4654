using System.Net.Sockets;
using System.Security.Authentication;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Hocon;
using FedActors.Protocol.Faults;
using Npgsql;

namespace FedActors.Infrastructure.Storage;

/// <summary>Turns the errors of a PostgreSQL server into faults that name a key of the node file.</summary>
internal static class PostgresErrors
{
    public static FaultException Translate(PostgresOptions options, NpgsqlException e) =>
        e is PostgresException refused ? TranslateServerError(options, refused) : TranslateConnectionError(options, e);

    public static FaultException CreateException(
        PostgresOptions options, FaultNumber number, string what, string key, string fix) =>
        new(new Fault(number, what, $"{options.Place}.{key}", fix));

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
            PostgresErrorCodes.ProtocolViolation when e.MessageText.Contains("options", StringComparison.Ordinal) =>
                CreateException(options, InfrastructureFaults.DatabaseUnsupported,
                    "A connection pooler refuses the node's start-up options.", "host",
                    "Set ignore_startup_parameters = options in pgbouncer.ini, or connect to the server directly."),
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
}
