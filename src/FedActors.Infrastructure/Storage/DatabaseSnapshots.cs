using System.Data.Common;
using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Persistence;
using Akka.Persistence.Snapshot;

namespace FedActors.Infrastructure.Storage;

/// <summary>
/// An Akka snapshot store that keeps each long-lived actor's newest snapshot in the journal database. Events are never
/// deleted, so snapshots only save time: an unreadable one counts as missing, and the actor replays its journal. The
/// plugin has its own thread because it blocks on the disk.
/// </summary>
public sealed class DatabaseSnapshots(Config config) : SnapshotStore
{
    /// <summary>The path of the plugin's settings.</summary>
    public const string PluginId = "fedactors.snapshots";

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly Akka.Serialization.Serialization _serializers = Context.System.Serialization;
    private readonly StateDatabase _database = StateDatabase.Read(config);

    /// <summary>The plugin's id; empty if the node's journal is not in a database.</summary>
    public static string FindPlugin(ActorSystem system) => system.Settings.Config.HasPath(PluginId) ? PluginId : "";

    protected override Task<SelectedSnapshot?> LoadAsync(
        string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken)
    {
        try
        {
            return Task.FromResult(Load(persistenceId));
        }
        catch (SerializationException e)
        {
            _log.Warning("The snapshot of {Id} is damaged, so its whole journal will be replayed: {Reason}",
                persistenceId, e.Message);
        }
        catch (DbException)
        {
            // There is no snapshot yet. Or the database has failed, and the journal reports that.
        }
        return Task.FromResult<SelectedSnapshot?>(null);
    }

    protected override Task SaveAsync(SnapshotMetadata metadata, object snapshot, CancellationToken cancellationToken)
    {
        using var connection = Connect();
        connection.Execute("CREATE TABLE IF NOT EXISTS snapshots (persistence_id TEXT NOT NULL PRIMARY KEY, "
            + "sequence_number BIGINT NOT NULL, serializer INTEGER NOT NULL, manifest TEXT NOT NULL, "
            + $"bytes {_database.BytesType} NOT NULL)");
        var serializer = (JournalSerializer)_serializers.FindSerializerFor(snapshot);
        connection.Execute(
            """
            INSERT INTO snapshots VALUES (@id, @number, @serializer, @manifest, @bytes) ON CONFLICT (persistence_id)
            DO UPDATE SET sequence_number = @number, serializer = @serializer, manifest = @manifest, bytes = @bytes
            """,
            ("@id", metadata.PersistenceId), ("@number", metadata.SequenceNr), ("@serializer", serializer.Identifier),
            ("@manifest", serializer.Manifest(snapshot)), ("@bytes", serializer.ToBinary(snapshot)));
        return Task.CompletedTask;
    }

    protected override Task DeleteAsync(SnapshotMetadata metadata, CancellationToken cancellationToken) =>
        throw new NotSupportedException("A new snapshot replaces the old one.");

    protected override Task DeleteAsync(
        string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken) =>
        throw new NotSupportedException("A new snapshot replaces the old one.");

    // A snapshot counts only if the journal has its last event. Otherwise somebody has restored only the journal.
    private SelectedSnapshot? Load(string id)
    {
        using var connection = Connect();
        using var command = connection.Command(
            """
            SELECT sequence_number, manifest, bytes, serializer FROM snapshots WHERE persistence_id = @id AND EXISTS (
              SELECT 1 FROM journal WHERE persistence_id = @id AND journal.sequence_number = snapshots.sequence_number)
            """,
            ("@id", id));
        using var rows = command.ExecuteReader();
        if (!rows.Read() || rows.GetValue(2) is not byte[] bytes)
            return null;
        var metadata = new SnapshotMetadata(id, rows.GetInt64(0), DateTime.MinValue);
        return new SelectedSnapshot(metadata, _serializers.Deserialize(bytes, rows.GetInt32(3), rows.GetString(1)));
    }

    private DbConnection Connect()
    {
        var connection = _database.CreateConnection();
        try
        {
            connection.Open();
            return connection;
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }
}
