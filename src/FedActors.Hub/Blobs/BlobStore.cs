using System.Data;
using System.Data.Common;
using System.Runtime.InteropServices;
using Akka.Actor;
using Akka.Event;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Buffers;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Studies;
using static FedActors.Hub.Blobs.BlobProtocol;

namespace FedActors.Hub.Blobs;

/// <summary>
/// An actor that stores large payloads by SHA-256 in the journal database. Blobs are split into one-megabyte rows,
/// because databases copy a whole row several times. It has its own dispatcher because it blocks on the disk. Parent:
/// none. Children: none.
/// </summary>
public sealed class BlobStore : ReceiveActor
{
    private const int PartBytes = AttachedFile.PartBytes;

    private readonly StateDatabase _database;
    private readonly StorageHealth _storage = StorageHealth.Of(Context.System);

    // The connection stays open, because closing it would delete a database in memory.
    private DbConnection? _connection;

    public BlobStore(StateDatabase database)
    {
        _database = database;
        Receive<Put>(put => Store(put.Name, put.Owner, OpenBytes(put.Bytes)));
        Receive<PutFile>(put => Store(put.Name, put.Owner, put.Content));
        Receive<Get>(
            get => ExecuteAndReply(get.Name, isWrite: false, connection => ReadVerified(connection, get.Name)));
        Receive<GetPart>(get => ExecuteAndReply(get.Name, isWrite: false, connection => ReadPart(connection, get)));
        Receive<ListMissingBlobs>(list => ExecuteAndReply(name: default, isWrite: false, connection =>
            new MissingBlobs([.. list.Owner.Needed.Except(ListOwned(connection, list.Owner).Select(Digest.Parse))])));
        Receive<Prune>(FreeSpace);
    }

    public static Props Props(StateDatabase database) =>
        Akka.Actor.Props.Create<BlobStore>(database).WithDispatcher("fedactors.storage-dispatcher");

    protected override void PostStop() => _connection?.Dispose();

    private static MemoryStream OpenBytes(ByteString bytes) => MemoryMarshal.TryGetArray(bytes.AsMemory(), out var part)
        ? new MemoryStream(part.Array!, part.Offset, part.Count, writable: false)
        : new MemoryStream(bytes.Span.ToArray());

    private void Store(Digest name, OwnedBlobs owner, Stream content) =>
        ExecuteAndReply(name, isWrite: true, connection =>
    {
        using var transaction = connection.BeginTransaction();
        // Delete first, so that the new blob can use the space of the old ones.
        RegisterBlob(connection, owner, name);
        Insert(connection, name, content);
        transaction.Commit();
        return new Stored(name);
    });

    private static void Insert(DbConnection connection, Digest name, Stream content)
    {
        var parts = Math.Max(1, (content.Length + PartBytes - 1) / PartBytes);
        byte[] buffer = [];
        for (var part = 0; part < parts; part++)
        {
            var length = Math.Min(PartBytes, content.Length - content.Position);
            if (buffer.Length != length)
                buffer = new byte[length];
            content.ReadExactly(buffer);
            connection.Execute(
                "INSERT INTO blobs (sha256, part, bytes) VALUES (@name, @part, @bytes) ON CONFLICT DO NOTHING",
                ("@name", name), ("@part", part), ("@bytes", buffer));
        }
    }

    private static object ReadVerified(DbConnection connection, Digest name) =>
        Read(connection, name) is { } bytes && Digest.Of(bytes) == name
            ? new Found(name, ImmutableCollectionsMarshal.AsImmutableArray(bytes))
            : new Missing(name);

    // Null if there is no such blob. The caller checks the hash.
    private static byte[]? Read(DbConnection connection, Digest name)
    {
        using var lengthQuery =
            connection.Command("SELECT sum(length(bytes)) FROM blobs WHERE sha256 = @name", ("@name", name));
        if (lengthQuery.ExecuteScalar() is not long length || length > Array.MaxLength)
            return null;
        LargeObjectCollector.Collect(length);
        var bytes = new byte[length];
        using var command =
            connection.Command("SELECT bytes FROM blobs WHERE sha256 = @name ORDER BY part", ("@name", name));
        using var rows = command.ExecuteReader();
        var rest = bytes.AsSpan();
        while (rows.Read())
        {
            if (rows.GetValue(0) is not byte[] part || !part.AsSpan().TryCopyTo(rest))
                return null;
            rest = rest[part.Length..];
        }
        return bytes;
    }

    private static object ReadPart(DbConnection connection, GetPart get)
    {
        using var command = connection.Command(
            "SELECT bytes FROM blobs JOIN models USING (sha256) "
            + "WHERE sha256 = @name AND part = @part AND journal = @journal",
            ("@name", get.Name), ("@part", get.Part), ("@journal", get.Owner.Journal));
        if (command.ExecuteScalar() is not byte[] bytes)
            return new Missing(get.Name);
        return new Found(get.Name, ImmutableCollectionsMarshal.AsImmutableArray(bytes));
    }

    private void FreeSpace(Prune prune)
    {
        try
        {
            var connection = Connect();
            using (var transaction = connection.BeginTransaction())
            {
                foreach (var owner in prune.Owners)
                    DeleteUnneededBlobs(connection, owner);
                transaction.Commit();
            }
            _database.Shrink(connection);
        }
        catch (DbException e)
        {
            Context.GetLogger().Warning("Could not delete old sums, so they still take up space: {Reason}", e.Message);
        }
    }

    private DbConnection Connect()
    {
        if (_connection is { State: ConnectionState.Open })
            return _connection;
        _connection?.Dispose();
        return _connection = _database.Connect();
    }

    // The table "models" records which journal owns which blob. A blob is deleted only when its last owner releases it,
    // because another job may have stored the same bytes.
    private static void Delete(DbConnection connection, string journal, string name)
    {
        connection.Execute("DELETE FROM models WHERE journal = @journal AND sha256 = @name",
            ("@journal", journal), ("@name", name));
        connection.Execute("DELETE FROM blobs WHERE sha256 = @name "
            + "AND NOT EXISTS (SELECT 1 FROM models WHERE models.sha256 = blobs.sha256)", ("@name", name));
    }

    private void ExecuteAndReply(Digest name, bool isWrite, Func<DbConnection, object> work)
    {
        try
        {
            var answer = work(Connect());
            // Note the success before answering. Otherwise the note could erase a failure of the sender's next write.
            if (isWrite)
                _storage.RecordSuccessfulWrite();
            else
                _storage.RecordSuccessfulRead();
            Sender.Tell(answer);
        }
        catch (DbException e)
        {
            _storage.RecordFailure(e);
            Sender.Tell(new BlobFailed(name, e.Message));
            LeaderFencing.StopNodeIfFenced(e, Context.System);
        }
        // The requester closes its file if it has waited too long.
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            Sender.Tell(new BlobFailed(name, e.Message));
        }
    }

    // This runs in the same transaction as the write to the blobs. So a server that refuses a former leader's write
    // also refuses this one.
    private static void RegisterBlob(DbConnection connection, OwnedBlobs owner, Digest newest)
    {
        connection.Execute("INSERT INTO models (journal, sha256) VALUES (@journal, @name) ON CONFLICT DO NOTHING",
            ("@journal", owner.Journal), ("@name", newest));
        DeleteUnneededBlobs(connection, owner with { Needed = owner.Needed.Add(newest) });
    }

    private static void DeleteUnneededBlobs(DbConnection connection, OwnedBlobs owner)
    {
        foreach (var name in ListOwned(connection, owner).Except(owner.Needed.Select(needed => $"{needed}")))
            Delete(connection, owner.Journal, name);
    }

    private static string[] ListOwned(DbConnection connection, OwnedBlobs owner)
    {
        using var command =
            connection.Command("SELECT sha256 FROM models WHERE journal = @journal", ("@journal", owner.Journal));
        using var rows = command.ExecuteReader();
        return [.. rows.Cast<IDataRecord>().Select(row => row.GetString(0))];
    }
}
