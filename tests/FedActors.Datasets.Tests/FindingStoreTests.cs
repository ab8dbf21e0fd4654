using FedActors.Protocol.Cryptography;
using FedActors.Tables.Questions;

namespace FedActors.Datasets.Tests;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class FindingStoreTests
{
    private static readonly Digest First = Digest.Of("first"u8), Second = Digest.Of("second"u8);
    private static readonly LocalFinding Far = new("'age' lies far.", "The mean is 7.") { Column = "age" };
    private static readonly LocalFinding Heap = Far with { Text = "'age' has a heap." };
    private static readonly FindingDismissal OfFar = new(DateTimeOffset.UnixEpoch, "Ada", "Children.", [Far.Text]);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory();

    private SnapshotStore Snapshots => field ??= new(new SnapshotFolder(_folder.FullName, _ => { }));

    private FindingStore Store => Snapshots.Findings;

    [TearDown]
    public void DeleteFolder() => _folder.Delete(recursive: true);

    [Test]
    public void A_finding_is_new_once_for_each_snapshot_and_column()
    {
        bool[] areNew =
        [
            Store.Keep(First, "s.one", Far), Store.Keep(First, "s.two", Far with { Details = "The mean is 8." }),
            Store.Keep(Second, "s.three", Far),
        ];

        Assert.That(areNew, Is.EqualTo([true, false, true]));
        Assert.That(Store.List(First).Single().Kinds, Is.EqualTo([Far]));
        Assert.That(Store.List(First).Single().Jobs, Is.EqualTo(["s.one", "s.two"]));
    }

    [Test]
    public void A_mark_covers_no_other_kind_column_or_snapshot()
    {
        Store.Keep(First, "s.one", Far);
        Store.SetMark(First, "age", OfFar);
        Assert.That(Store.List(First).Single().Mark?.Officer, Is.EqualTo("Ada"));

        Store.Keep(First, "s.two", Heap);

        Assert.That(Store.IsChecked(First, Far), Is.True);
        Assert.That(Store.IsChecked(First, Heap), Is.False);
        Assert.That(Store.IsChecked(First, Far with { Column = "weight" }), Is.False);
        Assert.That(Store.IsChecked(Second, Far), Is.False);
        Assert.That(Store.List(First).Single().Mark, Is.Null);
    }

    [Test]
    public void Findings_and_marks_are_deleted_with_their_snapshot()
    {
        Store.Keep(First, "s.one", Far);
        Store.SetMark(First, "age", OfFar);
        Store.Keep(Second, "s.two", Far);

        Snapshots.Delete(First);

        Assert.That(_folder.GetFiles().Single().Name, Does.StartWith($"{Second}"));
    }
}
