using System.Data.Common;
using System.Runtime.Serialization;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Studies;
using Google.Protobuf;

namespace FedActors.Infrastructure.Storage;

/// <summary>
/// Migrates a database of version 4.0 to <see cref="JournalFormat.Version"/>. No event is rewritten, so the seals and
/// the audit chains stay valid. Each kind of database first keeps a copy of its old content.
/// </summary>
public static class JournalMigration
{
    /// <summary>The format that version 4.0 wrote.</summary>
    public const int OldFormat = 11;

    /// <summary>The copy of a SQLite file has the file's name and this ending.</summary>
    public const string CopySuffix = ".format-11";

    /// <summary>The PostgreSQL schema that holds a copy of each table.</summary>
    public const string CopySchema = "format_11";

    private const string ResultManifest = "result-released/1";

    private static readonly RecordSchema Events = new(
        [RecordSchema.Message<ResultEvent>(ResultManifest, "At", "Result"), .. ProtocolRecords.Parts]);

    /// <summary>Changes the tables. Call it within a transaction, so that a crash leaves the old format.</summary>
    internal static void Apply(DbConnection connection, IReadOnlySet<string> tables)
    {
        // A snapshot only saves time, and the scheduler's has gained a field.
        if (tables.Contains("snapshots"))
            connection.Execute("DELETE FROM snapshots");
        if (tables.Contains("journal"))
            SeparateModelsFromResults(connection);
        connection.Execute($"UPDATE {JournalFormat.Table} SET version = {JournalFormat.Version}");
    }

    // The hub keeps a result forever, but must delete its model after the study. So the model needs its own owner.
    private static void SeparateModelsFromResults(DbConnection connection)
    {
        foreach (var model in ListModels(connection))
            connection.Execute(
                "UPDATE models SET journal = 'model-' || substr(journal, length('result-') + 1) "
                    + "WHERE journal LIKE 'result-%' AND sha256 = @model",
                ("@model", model));
    }

    private static List<Digest> ListModels(DbConnection connection)
    {
        using var command =
            connection.Command("SELECT message FROM journal WHERE manifest = @manifest", ("@manifest", ResultManifest));
        command.CommandTimeout = 0;
        using var rows = command.ExecuteReader();
        var models = new List<Digest>();
        while (rows.Read())
        {
            if (FindModel((byte[])rows.GetValue(0)) is { } model)
                models.Add(model);
        }
        return models;
    }

    private static Digest? FindModel(byte[] message)
    {
        try
        {
            var content = new CodedInputStream(message, 0, message.Length - JournalSerializer.ChecksumBytes);
            var released = (ResultEvent)Events.Find(ResultManifest)!.Read(content);
            return released.Result.Model.FileHash;
        }
        // One damaged job must not stop the hub. Reading that job's journal reports the damage.
        catch (Exception e) when (
            e is SerializationException or InvalidProtocolBufferException or ArgumentException or OverflowException)
        {
            return null;
        }
    }

    /// <summary>The first fields of the hub's event.</summary>
    private sealed record ResultEvent(DateTimeOffset At, ReleasedResult Result);
}
