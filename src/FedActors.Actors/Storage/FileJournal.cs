using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Microsoft.Data.Sqlite;

namespace FedActors.Actors.Storage;

/// <summary>
/// The journal in a SQLite file. Its table is the one of Akka.Persistence.Sql, which keeps the journals on servers. For
/// a file, that library needs a tenth of the processor time of a short simulation. Events that arrive together reach
/// the disk together.
/// </summary>
public sealed class FileJournal : AsyncWriteJournal
{
    private const string Table = """
        CREATE TABLE IF NOT EXISTS journal (
          ordering INTEGER NOT NULL PRIMARY KEY AUTOINCREMENT, created INTEGER NOT NULL, deleted BIT NOT NULL,
          persistence_id TEXT NOT NULL, sequence_number INTEGER NOT NULL, message BLOB NOT NULL, manifest TEXT,
          identifier INTEGER, writer_uuid TEXT);
        CREATE UNIQUE INDEX IF NOT EXISTS journal_uq ON journal (persistence_id, sequence_number)
        """;

    private const string Insert = """
        INSERT INTO journal
          (created, deleted, persistence_id, sequence_number, message, manifest, identifier, writer_uuid)
        VALUES ($created, 0, $id, $number, $message, $manifest, $serializer, $writer)
        """;

    private const string Select = """
        SELECT sequence_number, message, identifier, manifest, writer_uuid FROM journal
        WHERE persistence_id = $id AND sequence_number BETWEEN $first AND $last ORDER BY sequence_number LIMIT $most
        """;

    private readonly string _file;
    private readonly bool _isFlushed;
    private readonly string _writer = Guid.NewGuid().ToString("N");
    private readonly Akka.Serialization.Serialization _serialization = Context.System.Serialization;
    // Events are read on other threads than they are written on.
    private readonly Lock _gate = new();
    private readonly IActorRef _self = Context.Self;
    private SqliteConnection? _connection;
    private SqliteCommand _insert = null!;
    // The end of the open transaction. Null if none is open.
    private TaskCompletionSource<IImmutableList<Exception>>? _written;

    public FileJournal(Config config) =>
        (_file, _isFlushed) = (config.GetString("connection-string"), config.GetBoolean("is-flushed", true));

    public override Task<long> ReadHighestSequenceNrAsync(
        string persistenceId, long fromSequenceNr, CancellationToken cancellationToken) => Use(connection =>
    {
        using var command = connection.Command(
            "SELECT max(sequence_number) FROM journal WHERE persistence_id = $id", ("$id", persistenceId));
        return Task.FromResult(command.ExecuteScalar() as long? ?? 0);
    });

    public override async Task ReplayMessagesAsync(
        IActorContext context, string persistenceId, long fromSequenceNr, long toSequenceNr, long max,
        Action<IPersistentRepresentation> recoveryCallback)
    {
        var events = await Use(connection =>
        {
            using var command = connection.Command(Select,
                ("$id", persistenceId), ("$first", fromSequenceNr), ("$last", toSequenceNr), ("$most", max));
            using var rows = command.ExecuteReader();
            var found = new List<(long Number, byte[] Message, int Serializer, string Manifest, string Writer)>();
            while (rows.Read())
                found.Add((rows.GetInt64(0), (byte[])rows.GetValue(1), rows.GetInt32(2),
                    rows.GetString(3), rows.GetString(4)));
            return Task.FromResult(found);
        });
        // One by one, so that a damaged event is reported by its number.
        foreach (var (number, message, serializer, manifest, writer) in events)
            recoveryCallback(new Persistent(_serialization.Deserialize(message, serializer, manifest),
                number, persistenceId, manifest, writerGuid: writer));
    }

    protected override Task<IImmutableList<Exception>> WriteMessagesAsync(
        IEnumerable<AtomicWrite> messages, CancellationToken cancellationToken)
    {
        // A fault of one event must not end the transaction of others.
        var rows = messages.SelectMany(write => (IEnumerable<IPersistentRepresentation>)write.Payload)
            .Select(RowOf).ToList();
        return Use(connection =>
        {
            if (_written is null)
            {
                connection.Execute("BEGIN IMMEDIATE");
                _written = new TaskCompletionSource<IImmutableList<Exception>>();
                // Waits behind the events that have already arrived.
                _self.Tell(new EndTransaction());
            }
            foreach (var row in rows)
            {
                for (var i = 0; i < row.Length; i++)
                    _insert.Parameters[i].Value = row[i];
                _insert.ExecuteNonQuery();
            }
            return _written.Task;
        }, isWrite: true);
    }

    private object[] RowOf(IPersistentRepresentation one)
    {
        var serializer = _serialization.FindSerializerFor(one.Payload);
        return
        [
            DateTime.UtcNow.Ticks, one.PersistenceId, one.SequenceNr, serializer.ToBinary(one.Payload),
            Akka.Serialization.Serialization.ManifestFor(serializer, one.Payload), serializer.Identifier, _writer,
        ];
    }

    protected override bool ReceivePluginInternal(object message)
    {
        if (message is not EndTransaction)
            return false;
        Use(_ => Task.FromResult(true));
        return true;
    }

    protected override Task DeleteMessagesToAsync(
        string persistenceId, long toSequenceNr, CancellationToken cancellationToken) =>
        throw new NotSupportedException("No event is ever deleted.");

    protected override void PostStop()
    {
        if (_written is not null)
            Use(_ => Task.FromResult(true));
        lock (_gate)
            Close();
        base.PostStop();
    }

    // Only a write leaves a transaction open. So nobody reads an event that is not on the disk yet.
    private Task<TResult> Use<TResult>(Func<SqliteConnection, Task<TResult>> work, bool isWrite = false)
    {
        lock (_gate)
        {
            try
            {
                var connection = _connection ?? Open();
                if (!isWrite && _written is { } written)
                {
                    connection.Execute("COMMIT");
                    _written = null;
                    written.SetResult(null!);
                }
                return work(connection);
            }
            catch (Exception e)
            {
                Close();
                _written?.SetException(e);
                _written = null;
                return Task.FromException<TResult>(e);
            }
        }
    }

    private SqliteConnection Open()
    {
        _connection = new SqliteConnection(_file);
        _connection.Open();
        _connection.Execute($"PRAGMA synchronous = {(_isFlushed ? "FULL" : "NORMAL")}; {Table}");
        _insert = _connection.CreateCommand();
        _insert.CommandText = Insert;
        string[] names = ["$created", "$id", "$number", "$message", "$manifest", "$serializer", "$writer"];
        foreach (var name in names)
            _insert.Parameters.Add(new SqliteParameter { ParameterName = name });
        return _connection;
    }

    private void Close()
    {
        _connection?.Dispose();
        _connection = null;
    }

    private sealed record EndTransaction;
}
