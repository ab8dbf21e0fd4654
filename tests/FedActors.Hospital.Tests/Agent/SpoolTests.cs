using FedActors.Hospital.Agent;
using FedActors.Protocol.Identity;

namespace FedActors.Hospital.Tests.Agent;

public sealed class SpoolTests
{
    private static readonly Digest Name = Digest.Of("one"u8), Other = Digest.Of("other"u8);

    private string _folder = "";

    [SetUp]
    public void MakeFolder() => _folder = Directory.CreateTempSubdirectory("fedactors-spool-").FullName;

    [TearDown]
    public void RemoveFolder() => Directory.Delete(_folder, recursive: true);

    [Test]
    public void Written_bytes_can_be_read_in_pieces_from_any_offset(
        [Values] bool inMemory, [Values(0, 3, 9, 12)] int offset)
    {
        var spool = Spool(inMemory);
        spool.Write(Name, [.. Enumerable.Range(0, 10).Select(i => (byte)i)]);

        var pieces = spool.Read(Name, offset, size: 3, most: 100).ToArray();

        Assert.That(pieces.SelectMany(piece => piece.Span.ToArray()), Is.EqualTo(Enumerable.Range(0, 10).Skip(offset)));
        Assert.That(pieces.SkipLast(1).Select(piece => piece.Length), Is.All.EqualTo(3));
        Assert.That(spool.Read(Name, offset, size: 3, most: 1).Count(), Is.EqualTo(Math.Min(1, pieces.Length)));
        Assert.That(spool.Read(Name), Has.Length.EqualTo(10));
    }

    [Test]
    public void A_removed_or_unknown_entry_has_no_pieces([Values] bool inMemory)
    {
        var spool = Spool(inMemory);
        spool.Write(Name, [1, 2, 3]);
        spool.Remove(Name);
        spool.Remove(Other);

        Assert.That(spool.Read(Name, 0, 2, 9).Concat(spool.Read(Other, 0, 2, 9)), Is.Empty);
        Assert.That(spool.Read(Name), Is.Null);
    }

    [Test]
    public void Nothing_is_left_of_bytes_that_could_not_be_kept()
    {
        Directory.CreateDirectory(Path.Combine(_folder, $"{Name}.masked", "in the way"));

        Assert.That(() => Spool(inMemory: false).Write(Name, [1, 2, 3]), Throws.InstanceOf<IOException>());

        Assert.That(Directory.GetFiles(_folder), Is.Empty);
    }

    [Test]
    public void The_first_write_deletes_the_unfinished_file_of_a_crash()
    {
        Directory.CreateDirectory(_folder);
        File.WriteAllBytes(Path.Combine(_folder, $"{Other}.masked.tmp"), [1]);

        Spool(inMemory: false).Write(Name, [1, 2, 3]);

        Assert.That(Directory.GetFiles(_folder).Select(Path.GetFileName), Is.EqualTo(new[] { $"{Name}.masked" }));
    }

    private ISpool Spool(bool inMemory) => inMemory ? new MemorySpool() : new FileSpool(_folder, isFlushed: false);
}
