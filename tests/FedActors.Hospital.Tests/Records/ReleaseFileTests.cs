using FedActors.Hospital.Faults;
using FedActors.Hospital.Records;
using FedActors.Hospital.Releases;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;

namespace FedActors.Hospital.Tests.Records;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class ReleaseFileTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory().FullName;

    // Each use is a new object, as in another process or after a restart.
    private ReleaseFile Record => new(_folder, TimeProvider.System);

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Test]
    public void Entries_come_back_in_their_order_with_the_links_that_their_writers_got()
    {
        var first = Record.Append(Vector(1));
        Record.RecordDeletion("heparin", Digest.Of([1]), "The study\nhas ended.", "Dr. Ärmel");

        var lines = ReadAll();

        Assert.That(lines.Select(line => line.Number), Is.EqualTo((long[])[1, 2]));
        Assert.That(lines[0].Link, Is.EqualTo(first));
        Assert.That(lines[0].Entry.Columns, Is.EqualTo((string[])["age", "sex"]));
        Assert.That(lines[1].Entry, Has.Property("Person").EqualTo("Dr. Ärmel")
            .And.Property("Note").EqualTo("The study\nhas ended.").And.Property("Kind").EqualTo(ReleaseKind.Deletion));
    }

    [Test]
    public void Writers_that_share_only_the_folder_lose_no_entry_while_somebody_reads()
    {
        Parallel.For(0, 4, writer =>
        {
            for (var round = 0; round < 10; round++)
            {
                Record.Append(Vector(10 * writer + round));
                ReadAll();
            }
        });

        Assert.That(ReadAll().Select(line => line.Entry.Round), Is.EquivalentTo(Enumerable.Range(0, 40)));
    }

    [Test]
    public void A_change_of_any_byte_is_found()
    {
        Fill(2);
        var head = Record.Verify(_ => { });
        var longLived = Record;
        foreach (var path in (string[])[Record.LinesPath, Record.HeadPath])
        {
            Assert.That(longLived.IsUnchangedUpTo(head), Is.True);
            var sound = File.ReadAllBytes(path);
            for (var at = 0; at < sound.Length; at++)
            {
                byte[] changed = [.. sound];
                changed[at] ^= 1;
                File.WriteAllBytes(path, changed);
                AssertDamaged(() => ReadAll());
                AssertDamaged(() => Record.Verify(_ => { }, after: Record.IsUnchangedUpTo(head) ? head : default));
                Assert.That(longLived.IsUnchangedUpTo(head), Is.EqualTo(Record.IsUnchangedUpTo(head)));
            }
            File.WriteAllBytes(path, sound);
        }
    }

    [TestCase("1 2")]
    [TestCase("0 2")]
    [TestCase("0 1")]
    [TestCase("")]
    [TestCase("0 2 1")]
    [TestCase("0 1 1 2")]
    public void Removed_moved_and_repeated_entries_are_found_and_stop_the_writer(string kept)
    {
        Fill(3);
        var lines = File.ReadAllLines(Record.LinesPath);
        var indexes = kept.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(int.Parse);
        File.WriteAllText(Record.LinesPath, string.Concat(indexes.Select(index => $"{lines[index]}\n")));

        AssertDamaged(() => ReadAll());
        AssertDamaged(() => Record.Append(Vector(4)));
    }

    [Test]
    public void A_record_without_one_of_its_files_is_damaged_until_both_are_archived([Values] bool losesHead)
    {
        Fill(2);
        File.Delete(losesHead ? Record.HeadPath : Record.LinesPath);
        AssertDamaged(() => ReadAll());
        AssertDamaged(Record.RequireWritable);

        File.Delete(losesHead ? Record.LinesPath : Record.HeadPath);
        Fill(1);

        Assert.That(ReadAll(), Has.Count.EqualTo(1));
    }

    [Test]
    public void A_node_that_has_run_must_have_a_record()
    {
        Assert.That(ReadAll(), Is.Empty);

        File.WriteAllText(Path.Combine(_folder, "state.db"), "");

        AssertDamaged(() => ReadAll());
    }

    [Test]
    public void A_crash_within_a_line_or_before_its_head_leaves_a_sound_record()
    {
        Fill(1);
        var head = File.ReadAllBytes(Record.HeadPath);
        var before = (int)new FileInfo(Record.LinesPath).Length;
        Fill(1);
        var lines = File.ReadAllBytes(Record.LinesPath);
        int[] lengths = [before, before + 1, (before + lines.Length) / 2, lines.Length - 1, lines.Length];

        foreach (var length in lengths)
        {
            File.WriteAllBytes(Record.HeadPath, head);
            File.WriteAllBytes(Record.LinesPath, lines[..length]);
            var whole = length == lines.Length ? 2 : 1;
            Assert.That(ReadAll(), Has.Count.EqualTo(whole));

            Fill(1);

            Assert.That(ReadAll(), Has.Count.EqualTo(whole + 1));
        }
    }

    [Test]
    public void A_full_disk_refuses_the_entry_and_the_record_goes_on_afterwards()
    {
        Fill(1);
        var full = new ReleaseFile(_folder, TimeProvider.System)
        {
            WriteLine = (lines, bytes) =>
            {
                lines.Write(bytes, 0, bytes.Length / 2);
                throw new IOException("No space left on device.");
            },
        };

        var refused = Assert.Throws<FaultException>(() => full.Append(Vector(2)))!;
        Record.Append(Vector(3));

        Assert.That(refused.Message, Does.StartWith("FA-8200").And.Contain("No space left"));
        Assert.That(ReadAll().Select(line => line.Entry.Round), Is.EqualTo((int[])[1, 3]));
    }

    [Test]
    public void A_writer_reads_no_earlier_line()
    {
        Fill(3);
        using (var lines = File.OpenWrite(Record.LinesPath))
            lines.Write("damage"u8);

        Assert.DoesNotThrow(() => Record.Append(Vector(4)));
        AssertDamaged(() => ReadAll());
    }

    private static ReleaseEntry Vector(int round) =>
        new(ReleaseKind.Vector, "ada", "heparin", "table-1", "ab12") { Round = round, Columns = ["age", "sex"] };

    private static void AssertDamaged(Action use)
    {
        var refused = Assert.Throws<FaultException>(() => use())!;
        Assert.That(refused.Faults[0].Number, Is.EqualTo(HospitalFaults.ReleaseRecordDamaged));
        Assert.That(refused.ExitCode, Is.EqualTo(ExitCode.VerificationFailed));
    }

    private void Fill(int entries)
    {
        for (var round = 1; round <= entries; round++)
            Record.Append(Vector(round));
    }

    private List<ChainedEntry<ReleaseEntry>> ReadAll()
    {
        var lines = new List<ChainedEntry<ReleaseEntry>>();
        Record.Verify(lines.Add);
        return lines;
    }
}
