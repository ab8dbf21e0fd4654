using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Faults;
using FedActors.Simulation.Federation;
using Microsoft.Data.Sqlite;

namespace FedActors.Node.Tests.Formats;

public sealed class JournalFormatTests
{
    private const string Older = "CREATE TABLE journal (message BLOB)";
    private const string Newer = "CREATE TABLE journal_format AS SELECT 99 AS version";

    private string _folder = "";

    private string Journal => Path.Combine(_folder, "state.db");

    [SetUp]
    public void MakeFolder() => _folder = Directory.CreateTempSubdirectory("fedactors-test-").FullName;

    [TearDown]
    public void RemoveFolder() => Directory.Delete(_folder, recursive: true);

    [TestCase(Older, "has format 1,")]
    [TestCase(Newer, "has format 99,")]
    public void A_journal_of_another_version_is_refused_and_keeps_its_bytes(string sql, string says)
    {
        Write(Journal, sql).Dispose();
        var before = File.ReadAllBytes(Journal);

        var fault = Assert.Throws<FaultException>(() => SqliteDatabase.Open(Journal))!.Faults.Single();
        Assert.Throws<FaultException>(() => SimulationStorage.In(_folder));

        Assert.That(fault.Number, Is.EqualTo(InfrastructureFaults.JournalOfAnotherVersion));
        Assert.That(fault.What, Does.Contain(says));
        Assert.That(File.ReadAllBytes(Journal), Is.EqualTo(before));
        Assert.That(Directory.GetFiles(_folder), Has.Length.EqualTo(1));
    }

    [Test]
    public void The_journal_of_a_killed_older_node_keeps_its_write_ahead_log()
    {
        var running = Path.Combine(_folder, "running.db");
        using (Write(running, Older))
        {
            File.Copy(running, Journal);
            File.Copy($"{running}-wal", $"{Journal}-wal");
        }
        string[] files = [Journal, $"{Journal}-wal"];
        var before = files.Select(File.ReadAllBytes).ToArray();

        var fault = Assert.Throws<FaultException>(() => SqliteDatabase.Open(Journal))!.Faults.Single();

        Assert.That(fault.Number, Is.EqualTo(InfrastructureFaults.JournalOfAnotherVersion));
        Assert.That(files.Select(File.ReadAllBytes), Is.EqualTo(before));
    }

    private static SqliteConnection Write(string path, string sql)
    {
        var connection = new SqliteConnection($"Data Source={path};Pooling=False");
        connection.Open();
        connection.Execute($"PRAGMA journal_mode = WAL; {sql}");
        return connection;
    }
}
