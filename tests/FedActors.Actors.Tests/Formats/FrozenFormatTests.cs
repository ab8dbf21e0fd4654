using Akka.Actor;
using FedActors.Actors.Backups;
using FedActors.Actors.Configuration;
using FedActors.Actors.Site;
using FedActors.Actors.Storage;
using FedActors.Actors.Transport;
using FedActors.Core.Identity;
using FedActors.Core.Studies;
using Microsoft.Data.Sqlite;

namespace FedActors.Actors.Tests.Formats;

/// <summary>This version reads the files of version 1.0. If a test here fails, change the code and not the file. See
/// docs/formats.md.</summary>
public sealed class FrozenFormatTests : ActorTest
{
    private const string Passphrase = "frozen formats of 1.0";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fedactors-");

    [TearDown]
    public void RemoveFolder() => _folder.Delete(recursive: true);

    [Test]
    public void Each_message_reads_back_with_the_same_bytes()
    {
        var messages = File.ReadAllLines(Locate("messages.txt")).Select(line => line.Split(' ')).ToList();

        Assert.That(messages, Has.Count.EqualTo(56));
        foreach (var parts in messages)
        {
            var message = WireSerializer.Read(parts[0], Convert.FromHexString(parts[1]));
            Assert.That(Convert.ToHexStringLower(WireSerializer.Write(message)), Is.EqualTo(parts[1]), parts[0]);
        }
    }

    [TestCase("hub.backup", 23)]
    [TestCase("hospital.backup", 14)]
    public void Each_event_of_a_journal_reads_back_with_the_same_bytes(string backup, int events)
    {
        var file = Path.Combine(Restore(backup).Data, "state.db");
        var serializer = new JournalSerializer((ExtendedActorSystem)Sys);
        JournalFormat.CheckFile(file);

        using var connection = new SqliteConnection($"Data Source={file};Pooling=False");
        connection.Open();
        using var command = connection.Command("SELECT manifest, message FROM journal");
        using var rows = command.ExecuteReader();
        var read = 0;
        for (; rows.Read(); read++)
        {
            var bytes = (byte[])rows[1];
            Assert.That(serializer.ToBinary(serializer.FromBinary(bytes, rows.GetString(0))), Is.EqualTo(bytes));
        }
        Assert.That(read, Is.EqualTo(events));
    }

    [Test]
    public void The_ledger_has_its_charges_and_its_head()
    {
        var reading = LedgerReading.Of(Locate("patients.ledger"));

        Assert.That(reading.Damage, Is.Null);
        Assert.That($"{reading.Ledger!.Head}",
            Is.EqualTo("4:85d793032f868c3a9e464be08656cae2a2377220d6552480ad4766e55f9c8f91:0.9999999999999998:1e-6"));
    }

    [Test]
    public void The_book_of_studies_and_the_record_of_releases_are_whole()
    {
        var data = Restore("hospital.backup").Data;

        var study = new StudyBookFile(data).ReadOrThrow().Studies.Single();
        Assert.That((study.WasApproved, study.Jobs.Single().IsInBackup), Is.EqualTo((true, true)));
        Assert.That(new ReleaseFile(data, TimeProvider.System).Verify(_ => { }).Entries, Is.EqualTo(4 + 1), "a gap");
    }

    [Test]
    public void The_result_verifies_and_reads_back_with_the_same_bytes()
    {
        var fingerprint = File.ReadAllText(Locate("fingerprint.txt")).Trim();
        var bytes = File.ReadAllBytes(Path.Combine(Locate("result"), "result.json"));

        var verified = Fedactors.RunHere("result", "verify", Locate("result"), "--fingerprint", fingerprint);

        Assert.That(verified.ExitCode, Is.Zero, verified.Error);
        Assert.That(Digest.Of(JobResult.Parse(bytes).ToBytes()), Is.EqualTo(Digest.Of(bytes)));
    }

    private static string Locate(string name) =>
        Path.Combine(Checkout.Root, "tests", "FedActors.Actors.Tests", "Formats", "1.0", name);

    private NodePlan Restore(string backup) =>
        new NodeRestore(Path.Combine(_folder.FullName, "node.conf"), "test", TimeProvider.System)
            .Run(Locate(backup), Passphrase).Node;
}
