using System.Runtime.Versioning;
using System.Text.RegularExpressions;
using FedActors.Core.Dictionaries;
using FedActors.Core.Settings;
using FedActors.Hub.Coordinators;
using FedActors.Hub.Scheduling;
using FedActors.Infrastructure.Storage;
using FedActors.Node.Backups;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Payloads;
using Google.Protobuf;
using Microsoft.Data.Sqlite;

namespace FedActors.Node.Tests.Releases;

/// <summary>The migration of version 4.0's journals, and the settings that only it had.</summary>
[SupportedOSPlatform("linux")]
public sealed class JournalMigrationTests
{
    private const string ReadFormat = "SELECT version FROM journal_format";
    private const string ListEvents = "SELECT group_concat(hex(message)) FROM journal";
    private const string ListOwners = "SELECT group_concat(journal || sha256) FROM models";

    private FrozenFederation _frozen = null!;

    private string Journal => _frozen.Locate("hub/state/state.db");

    private string Copy => $"{Journal}.format-11";

    [SetUp]
    public void Unpack() => _frozen = new FrozenFederation(FrozenFederation.Migrated);

    [TearDown]
    public void Remove() => _frozen.Dispose();

    [Test]
    public void A_file_is_migrated_once_and_its_old_content_stays_in_a_copy()
    {
        var events = Query(Journal, ListEvents);

        SqliteDatabase.Open(Journal);

        Assert.That(Query(Journal, ReadFormat), Is.EqualTo(12));
        Assert.That(Query(Journal, ListEvents), Is.EqualTo(events));
        Assert.That(Query(Copy, ReadFormat), Is.EqualTo(11));
        Assert.That(Query(Copy, ListEvents), Is.EqualTo(events));
        File.Delete(Copy);
        SqliteDatabase.Open(Journal);
        Assert.That(Copy, Does.Not.Exist);
    }

    [Test]
    [Category("Slow")]
    public void The_doctor_accepts_the_journal_and_does_not_migrate_it()
    {
        _frozen.RenewMembers();
        var before = File.ReadAllBytes(Journal);

        var report = _frozen.Try("doctor --config hub/node.conf");

        Assert.That(report.Output, Does.Contain("contents checked"), report.Error);
        Assert.That(File.ReadAllBytes(Journal), Is.EqualTo(before));
        Assert.That(Copy, Does.Not.Exist);
    }

    [Test]
    [Category("Slow")]
    public void A_simulation_migrates_its_journal()
    {
        var journal = _frozen.Locate("results/simulated/state.db");

        _frozen.Try("simulate jobs/private.conf --no-comparison --out results/simulated");

        Assert.That(Query(journal, ReadFormat), Is.EqualTo(12));
        Assert.That(Query($"{journal}.format-11", ReadFormat), Is.EqualTo(11));
    }

    [TestCase("policy.conf", "allowed-encoders")]
    [TestCase("scans.conf", "encoder")]
    [Category("Slow")]
    public void A_hospital_is_told_to_remove_its_keys_about_encoders(string file, string key)
    {
        _frozen.RenewMembers();

        var before = _frozen.Try("doctor --config bern/node.conf --json").Output;
        _frozen.DeleteEncoderKeys("bern");

        Assert.That(before, Does.Contain(file).And.Contain($"{key}' is not a known key").And.Contain("Remove the key"));
        Assert.That(_frozen.Try("doctor --config bern/node.conf --json").Output,
            Does.Contain("privacy ledger").And.Not.Contain("FA-1003"));
    }

    [Test]
    public void A_signed_validation_keeps_the_encoder_of_its_column()
    {
        const string Signed = """{"name":"f1","type":"number","unit":"","values":[],"encoder":"sha256 ab"}""";

        Assert.That(SettingsJson.Write(SettingsJson.Read<ColumnSemantics>(Signed)), Is.EqualTo(Signed));
    }

    [Test]
    public void A_large_model_gets_the_owner_whose_blobs_the_hub_deletes_after_the_study()
    {
        var model = AddLargeModel("main.large");

        SqliteDatabase.Open(Journal);

        Assert.That(Query(Journal, $"SELECT journal FROM models WHERE sha256 = '{model}'"),
            Is.EqualTo("model-coordinator-main.large"));
        Assert.That(Query(Journal, "SELECT count(*) FROM models WHERE journal LIKE 'model-%'"), Is.EqualTo(1));
    }

    [Test]
    public void A_migration_that_stops_at_its_last_step_changes_nothing_and_runs_again()
    {
        AddLargeModel("main.large");
        var owners = Query(Journal, ListOwners);
        Query(Journal, "CREATE TRIGGER crash BEFORE UPDATE ON journal_format BEGIN SELECT raise(FAIL, 'crash'); END");

        Assert.Throws<FaultException>(() => SqliteDatabase.Open(Journal));

        Assert.That(Query(Journal, ReadFormat), Is.EqualTo(11));
        Assert.That(Query(Journal, ListOwners), Is.EqualTo(owners));
        Query(Journal, "DROP TRIGGER crash");
        SqliteDatabase.Open(Journal);
        Assert.That(Query(Journal, ListOwners), Is.Not.EqualTo(owners));
        Assert.That(Query(Copy, ListOwners), Is.EqualTo(owners));
    }

    [Test]
    public void Half_a_copy_from_a_killed_node_is_replaced()
    {
        File.WriteAllBytes($"{Copy}.part", File.ReadAllBytes(Journal)[..10_000]);

        SqliteDatabase.Open(Journal);

        Assert.That(Query(Copy, "PRAGMA integrity_check"), Is.EqualTo("ok"));
        Assert.That($"{Copy}.part", Does.Not.Exist);
    }

    [Test]
    public void A_damaged_result_and_an_old_snapshot_do_not_stop_the_migration()
    {
        Query(Journal, "UPDATE journal SET message = x'ff' WHERE manifest = 'result-released/1'");
        Query(Journal, "DROP TABLE IF EXISTS snapshots; CREATE TABLE snapshots AS SELECT 1");

        SqliteDatabase.Open(Journal);

        Assert.That(Query(Journal, ReadFormat), Is.EqualTo(12));
        Assert.That(Query(Journal, "SELECT count(*) FROM snapshots"), Is.Zero);
    }

    [Test]
    [Category(Needs.Programs)]
    public void Nodes_that_start_together_migrate_a_server_once_and_the_guide_undoes_it()
    {
        const string CountEvents = "SELECT count(*) FROM journal";
        using var frozen = new FrozenFederation(FrozenFederation.Migrated, FrozenFederation.Postgresql);
        using var server = Postgres.Start();
        server.CreateDatabase("hub");
        DatabaseCopy.Load(frozen.Locate("hub/database.dump"), server.Plan("hub"));
        var events = server.Scalar("hub", CountEvents);
        PostgresDatabase.Open(server.Plan("hub"));
        Assert.That(server.Scalar("hub", ReadFormat), Is.EqualTo(11));

        Parallel.For(0, 3, _ => PostgresDatabase.Open(server.Plan("hub"), mayMigrate: true));

        Assert.That(server.Scalar("hub", ReadFormat), Is.EqualTo(12));
        using (var leader = PostgresDatabase.Open(server.Plan("hub")).Claim().Database.Connect())
            leader.Execute("DELETE FROM journal");
        var guide = File.ReadAllText(Path.Combine(Checkout.Root, "docs", "deploy", "update.md"));
        server.Execute("hub", Regex.Match(guide, "```sql(.*?)```", RegexOptions.Singleline).Groups[1].Value);
        Assert.That(server.Scalar("hub", ReadFormat), Is.EqualTo(11));
        Assert.That(server.Scalar("hub", CountEvents), Is.EqualTo(events));
        PostgresDatabase.Open(server.Plan("hub"), mayMigrate: true);
        Assert.That(server.Scalar("hub", ReadFormat), Is.EqualTo(12));
    }

    // The frozen models are so small that they stay in their events.
    private Digest AddLargeModel(string job)
    {
        const string Manifest = "result-released/1";
        var codec = HubJournal.Records.Find(Manifest)!;
        var stored = (byte[])Query(Journal, $"SELECT message FROM journal WHERE manifest = '{Manifest}'")!;
        var released = (FederationEvent.ResultReleased)codec.Read(
            new CodedInputStream(stored, 0, stored.Length - JournalSerializer.ChecksumBytes));
        var name = Digest.Of([1]);
        var result = released.Result with { Model = new Payload.Plain(1 << 20, default, name) };
        byte[] message = [.. codec.ToBytes(released with { Result = result }), .. stored[^8..]];
        Query(Journal, $"""
            UPDATE journal SET message = x'{Convert.ToHexString(message)}'
              WHERE message = x'{Convert.ToHexString(stored)}';
            INSERT INTO models VALUES ('result-coordinator-{job}', '{name}')
            """);
        return name;
    }

    private static object? Query(string file, string sql)
    {
        using var connection = new SqliteConnection($"Data Source={file};Pooling=False");
        connection.Open();
        using var command = connection.Command(sql);
        return command.ExecuteScalar();
    }
}
