//  Commits that the standby has not confirmed
//      PostgreSQL commits on its own disk first, and then waits for its synchronous standby. If that wait is cancelled,
//      as it is when a command times out, the server only warns and reports success. A failover would lose the commit.
//      The standby confirms the log in order, so one later commit without that warning vouches for all earlier ones.

using System.Data.Common;
using Npgsql;

namespace FedActors.Infrastructure.Storage;

/// <summary>The database waits for a standby that does not answer.</summary>
internal sealed class StandbyMissingException(string message) : DbException(message);

/// <summary>Asks a primary about its synchronous standby. A server that needs none always passes.</summary>
internal static class SynchronousStandby
{
    private const string Names = "current_setting('synchronous_standby_names')";

    /// <summary>Returns once the standby has everything that was committed so far.</summary>
    /// <exception cref="DbException">It has not confirmed that in time, or the primary cannot be reached.</exception>
    public static void Confirm(NpgsqlConnection connection)
    {
        var hasWarned = false;
        connection.Notice += (_, heard) => hasWarned |= heard.Notice.InvariantSeverity == "WARNING";
        connection.Execute($"UPDATE {JournalFormat.Table} SET version = version WHERE {Names} <> ''");
        if (hasWarned)
            throw Describe(connection);
    }

    /// <exception cref="DbException">No standby is connected, so the next commit would wait.</exception>
    public static void RequireConnected(NpgsqlConnection connection)
    {
        using var command = connection.Command($"SELECT {Names} = '' OR EXISTS (SELECT FROM pg_stat_replication)");
        if (command.ExecuteScalar() is not true)
            throw Describe(connection);
    }

    private static StandbyMissingException Describe(NpgsqlConnection connection)
    {
        using var names = connection.Command($"SELECT {Names}");
        var settings = new NpgsqlConnectionStringBuilder(connection.ConnectionString);
        var primary = $"{connection.Host}:{connection.Port}";
        var others = settings.Host!.Split(',')
            .Select(server => server.Contains(':', StringComparison.Ordinal) ? server : $"{server}:{settings.Port}")
            .Where(server => server != primary).ToList();
        var standby = others.Count == 0 ? "" : $" {string.Join(" or ", others)}";
        return new StandbyMissingException($"The database at {primary} is waiting for its synchronous standby{standby} "
            + $"(synchronous_standby_names = '{names.ExecuteScalar()}'), so nothing can be committed.");
    }
}
