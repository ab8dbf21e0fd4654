using System.Collections.Immutable;
using System.Data.Common;
using FedActors.Infrastructure.Storage;

namespace FedActors.Hub.Api;

/// <summary>
/// Stores pending membership requests in the hub's database, so that they are available on every hub node and survive a
/// restart. All methods block, and throw <see cref="DbException"/> if the database fails.
/// </summary>
public sealed class RequestStore(StateDatabase database)
{
    // One invitation cannot fill the database. A second request already shows the office that it was stolen.
    private const int MaxOfOneSerial = 4;

    /// <summary>Keeps a request, unless it is known. False if too many other keys have used this serial.</summary>
    /// <param name="serial">Of the invitation that the request relies on.</param>
    /// <param name="key">The requester's public key.</param>
    /// <param name="text">The request.</param>
    public bool TryAdd(string serial, string key, string text)
    {
        using var connection = Connect();
        using var count = connection.Command(
            "SELECT COUNT(*) FROM join_requests WHERE serial = @serial AND public_key <> @key",
            ("serial", serial), ("key", key));
        if ((long)count.ExecuteScalar()! >= MaxOfOneSerial)
            return false;
        connection.Execute("INSERT INTO join_requests VALUES (@serial, @key, @text) ON CONFLICT DO NOTHING",
            ("serial", serial), ("key", key), ("text", text));
        database.ConfirmCommits();
        return true;
    }

    /// <summary>The texts of all requests.</summary>
    public ImmutableArray<string> List()
    {
        using var connection = Connect();
        using var command = connection.Command("SELECT request FROM join_requests ORDER BY serial, public_key");
        using var rows = command.ExecuteReader();
        var texts = new List<string>();
        while (rows.Read())
            texts.Add(rows.GetString(0));
        return [.. texts];
    }

    /// <summary>Forgets all requests that rely on this serial.</summary>
    public void Remove(string serial)
    {
        using var connection = Connect();
        connection.Execute("DELETE FROM join_requests WHERE serial = @serial", ("serial", serial));
    }

    private DbConnection Connect() => database.Connect("CREATE TABLE IF NOT EXISTS join_requests "
        + "(serial TEXT NOT NULL, public_key TEXT NOT NULL, request TEXT NOT NULL, PRIMARY KEY (serial, public_key))");
}
