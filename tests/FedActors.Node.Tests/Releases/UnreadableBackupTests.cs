using System.Runtime.Versioning;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Storage;
using FedActors.Node.Backups;
using FedActors.Node.Configuration;
using FedActors.Node.Faults;
using FedActors.Protocol.Faults;
using Microsoft.Data.Sqlite;

namespace FedActors.Node.Tests.Releases;

/// <summary>A backup whose encryption is intact can still have content that this version cannot open.</summary>
[Category("Slow")]
[SupportedOSPlatform("linux")]
public sealed class UnreadableBackupTests
{
    private FrozenFederation _frozen = null!;
    private BackupFolder _content = null!;
    private BackupManifest _manifest = null!;

    [SetUp]
    public void Unpack()
    {
        _frozen = new FrozenFederation("5.0.0");
        _content = new BackupFolder(_frozen.Locate("."));
        _manifest = _content.Open(_frozen.Locate("bern.backup"), FrozenFederation.Passphrase);
    }

    [TearDown]
    public void Remove()
    {
        _content.Dispose();
        _frozen.Dispose();
    }

    [Test]
    public void A_journal_of_another_format_is_refused_before_anything_is_written()
    {
        using (var connection = new SqliteConnection($"Data Source={_content.Database};Pooling=False"))
        {
            connection.Open();
            connection.Execute("UPDATE journal_format SET version = 10");
        }

        AssertRefused(_manifest, "format 10");
    }

    [Test]
    [Category(Needs.Programs)]
    public void A_dump_of_another_format_is_refused_before_anything_is_written()
    {
        using var server = Postgres.Start();
        server.Execute("postgres", "CREATE TABLE journal_format AS SELECT 10 AS version");
        var node = NodeFile.ReadPaths(_frozen.Locate("hub/node.conf"));
        File.Delete(_content.Database);
        DatabaseCopy.Write(node with { Storage = node.Storage with { Postgresql = server.Plan("postgres") } },
            _content.Database);

        AssertRefused(_manifest with { Storage = StorageProvider.Postgresql }, "format 10");
    }

    [Test]
    public void A_backup_of_a_later_release_is_refused_before_anything_is_written() =>
        AssertRefused(_manifest with { Version = "99.0.0" }, "99.0.0");

    [TestCase("data/studies/book.jsonl")]
    [TestCase("data/releases.jsonl")]
    [TestCase("ledger")]
    public void An_unreadable_record_is_refused_before_anything_is_written(string part)
    {
        var file = Path.Combine(Path.GetDirectoryName(_content.Data)!, part);
        var bytes = File.ReadAllBytes(file);
        bytes[bytes.Length / 2] ^= 1;
        File.WriteAllBytes(file, bytes);

        AssertRefused(_manifest, "cannot open this backup");
    }

    private void AssertRefused(BackupManifest manifest, string says)
    {
        var backup = _frozen.Locate("changed.backup");
        _content.Seal(manifest, backup, FrozenFederation.Passphrase, overwrite: false);
        var restore = new NodeRestore(_frozen.Locate("restored/node.conf"), "test", TimeProvider.System);

        var fault = Assert.Throws<FaultException>(() => restore.Run(backup, FrozenFederation.Passphrase))!.Faults[0];

        Assert.That(fault.Number, Is.EqualTo(NodeFaults.BackupUnreadable));
        Assert.That(fault.What, Does.Contain(says));
        Assert.That(Directory.GetFileSystemEntries(_frozen.Locate("restored")), Is.Empty);
    }
}
