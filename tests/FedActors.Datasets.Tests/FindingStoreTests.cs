using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Tables.Checks;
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

    private SnapshotStore Snapshots => field ??= new(new SnapshotFolder(_folder.FullName));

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
        Assert.That(Store.List(First).Single().Kinds.Single().Details, Is.EqualTo(Far.Details));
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
    public void A_mark_survives_rewording_but_not_another_outcome()
    {
        var finding = new DataFinding(DataDiscrepancy.Relation, "");
        var reworded = finding with { Kind = finding.Kind with { Says = "has an unusual link to {0}" } };
        var read = finding.DescribeColumn("age", "died");
        Store.Keep(First, "s.one", read);
        Store.SetMark(First, "age", OfFar with { Texts = ["Any words."], Keys = [read.Key] });

        Assert.That(Store.Keep(First, "s.two", reworded.DescribeColumn("age", "died")), Is.False);
        Assert.That(Store.IsChecked(First, reworded.DescribeColumn("age", "died")), Is.True);
        Assert.That(Store.List(First).Single().Mark, Is.Not.Null);
        Assert.That(Store.IsChecked(First, reworded.DescribeColumn("age", "bled")), Is.False);
    }

    [TestCase("Empty", "'age' is empty or nearly empty.")]
    [TestCase("Constant", "'age' is constant.")]
    [TestCase("Heap", "'age' has a spike at one value.")]
    [TestCase("Far", "'age' is far from the values at the other hospitals.")]
    [TestCase("Mirrored", "'age' differs from the other hospitals in the distribution of its values.")]
    [TestCase("Shares", "'age' has values that are frequent at some hospitals and rare at others.")]
    [TestCase("Outliers", "'age' has values that are far from the rest.")]
    [TestCase("Relation", "'age' does not relate to the outcome 'has died' as it does at the other hospitals.")]
    [TestCase("Contradiction", "The outcome 'has died' contradicts the model of the other hospitals.")]
    [TestCase("Timing", "The outcome 'has died' has different event times from the other hospitals.")]
    [TestCase("Brightness", "'age' has images that are much darker or brighter than those of the other hospitals.")]
    [TestCase("MaskArea", "'age' has masks that cover much more or much less than those of the other hospitals.")]
    [TestCase("SharedImage", "'age' has the same image for different patients.")]
    public void A_mark_that_version_5_stored_survives_rewording(string name, string sentence)
    {
        var kind = (DataDiscrepancy)typeof(DataDiscrepancy).GetProperty(name)!.GetValue(null)!;
        var reworded = new DataFinding(kind with { Says = "looks odd" }, "");
        Store.SetMark(First, "age", OfFar);
        File.WriteAllText(_folder.GetFiles().Single().FullName,
            $$"""{"at":"2026-01-01T00:00:00+00:00","officer":"Ada","reason":"Children.","texts":["{{sentence}}"]}""");

        var finding = DataDiscrepancy.OutcomeKinds.Contains(kind)
            ? reworded.DescribeOutcome("age", "has died")
            : reworded.DescribeColumn("age", "has died");

        Assert.That(Store.IsChecked(First, finding), Is.True);
    }

    [Test]
    public void A_mark_without_keys_covers_a_finding_with_the_same_sentence()
    {
        Store.Keep(First, "s.one", Far);
        Store.SetMark(First, "age", OfFar);

        Assert.That(Store.Keep(First, "s.one", Far with { Key = "far" }), Is.False);
        Assert.That(Store.IsChecked(First, Far with { Key = "far" }), Is.True);
    }

    [Test]
    public void Unreadable_fingerprints_are_reported_and_missing_ones_are_not([Values("", "cut off")] string content)
    {
        Assert.That(Snapshots.FindFingerprints(First), Is.Null);
        File.WriteAllText(Path.Combine(_folder.FullName, $"{First}.marks"), content);

        AssertUnreadable(() => Snapshots.FindFingerprints(First));
    }

    [Test]
    public void Unreadable_findings_are_reported_and_not_overwritten([Values("", "null", "[{}]")] string content)
    {
        Store.Keep(First, "s.one", Far);
        var file = _folder.GetFiles().Single().FullName;
        File.WriteAllText(file, content);

        AssertUnreadable(() => Store.Keep(First, "s.two", Heap));
        Assert.That(Store.ListForOfficer(First).Single().Kinds.Single().Text, Does.StartWith("FA-3020"));
        Assert.That(File.ReadAllText(file), Is.EqualTo(content));
    }

    [Test]
    public void An_unreadable_mark_or_evaluation_is_reported()
    {
        Store.SetMark(First, "age", OfFar);
        Snapshots.SaveEvaluation("s.one", Far);
        foreach (var file in _folder.GetFiles())
            File.WriteAllText(file.FullName, "{");

        AssertUnreadable(() => Store.IsChecked(First, Far));
        AssertUnreadable(() => Snapshots.FindEvaluation<LocalFinding>("s.one"));
        AssertUnreadable(() => Snapshots.SaveEvaluation("s.one", Far));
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

    private static void AssertUnreadable(Action read) =>
        Assert.That(Assert.Throws<FaultException>(() => read())!.Faults[0].Number,
            Is.EqualTo(FileFaults.RecordUnreadable));
}
