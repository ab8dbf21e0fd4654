using System.Collections.Immutable;
using System.Data.Common;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Storage;

namespace FedActors.Hub.Api;

/// <summary>
/// Records who did what in the hub's database. Every hub node writes to it, whether or not it is the leader. All
/// methods block, and throw <see cref="DbException"/> if the database fails.
/// </summary>
public sealed class AuditTrail(StateDatabase database)
{
    /// <summary>Adds an entry. If the entry is known, records its outcome.</summary>
    public void Write(TrailEntry entry)
    {
        using var connection = Connect();
        connection.Execute(
            "INSERT INTO audit_trail VALUES (@id, @ticks, @person, @role, @command, @object, @outcome) "
                + "ON CONFLICT (id) DO UPDATE SET object = @object, outcome = @outcome",
            ("id", entry.Id), ("ticks", entry.At.UtcTicks), ("person", entry.Person), ("role", entry.Role),
            ("command", entry.Command), ("object", entry.Object), ("outcome", entry.Outcome));
    }

    /// <summary>The entries from a time on, oldest first.</summary>
    /// <param name="person">Null for all people.</param>
    public ImmutableArray<TrailEntry> List(DateTimeOffset since, string? person)
    {
        using var connection = Connect();
        using var command = connection.Command(
            "SELECT ticks, person, role, command, object, outcome, id FROM audit_trail "
                + "WHERE ticks >= @since AND (@person = '' OR LOWER(person) = LOWER(@person)) ORDER BY ticks, id",
            ("since", since.UtcTicks), ("person", person ?? ""));
        using var rows = command.ExecuteReader();
        var entries = new List<TrailEntry>();
        while (rows.Read())
        {
            var at = new DateTimeOffset(rows.GetInt64(0), TimeSpan.Zero);
            var entry = new TrailEntry(
                at, rows.GetString(1), rows.GetString(2), rows.GetString(3), rows.GetString(4), rows.GetString(5));
            entries.Add(entry with { Id = rows.GetString(6) });
        }
        return [.. entries];
    }

    private DbConnection Connect() => database.Connect(
        "CREATE TABLE IF NOT EXISTS audit_trail (id TEXT PRIMARY KEY, ticks BIGINT NOT NULL, person TEXT NOT NULL, "
        + "role TEXT NOT NULL, command TEXT NOT NULL, object TEXT NOT NULL, outcome TEXT NOT NULL)");
}
