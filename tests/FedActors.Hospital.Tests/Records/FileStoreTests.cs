using FedActors.Hospital.Approvals;
using FedActors.Hospital.Records;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.Tests.Records;

/// <summary>The files that travel with jobs: their names, their room at a hospital, and their way to its disk.
/// </summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class FileStoreTests : IDisposable
{
    private const string Study = "heparin";

    private static readonly byte[] Bytes =
        [.. Enumerable.Range(0, 2 * AttachedFile.PartBytes + 7).Select(at => (byte)(at % 251))];

    private static readonly AttachedFile Weights = AttachedFile.Of(AttachedFile.Start, Bytes);

    private readonly DirectoryInfo _data = Directory.CreateTempSubdirectory();
    private readonly List<int> _asked = [];

    private FileStore Store => new(_data.FullName);

    public void Dispose() => _data.Delete(recursive: true);

    [Test]
    public async Task A_download_continues_with_the_part_that_a_crash_has_torn()
    {
        await Store.ReceiveAsync(Study, Weights, part => part == 0 ? Serve(part) : Task.FromResult<byte[]?>(null));
        await File.AppendAllTextAsync($"{Store.Locate(Study, Weights)}.part", "half a part");
        Store.KeepOnly([MadeUpStudy.Job.Terms.Attach(Weights)]);
        Assert.That(Store.Has(Study, Weights), Is.False);

        await Store.ReceiveAsync(Study, Weights, Serve);

        Assert.That(_asked, Is.EqualTo([0, 1, 2]));
        Assert.That(Store.Read(Study, Weights)!.SequenceEqual(Bytes));
        Assert.That(Store.Has("other", Weights), Is.False);
    }

    [Test]
    public async Task Other_bytes_never_become_the_file_and_do_not_spoil_the_next_download()
    {
        Assert.ThrowsAsync<IOException>(() => Store.ReceiveAsync(Study, Weights, part => Serve(Math.Max(part, 1))));
        Assert.That(Store.Has(Study, Weights), Is.False);

        Assert.That(await Store.ReceiveAsync(Study, Weights, Serve));
    }

    [Test]
    public void The_limit_counts_an_authors_unapproved_jobs_in_all_studies_and_a_shared_file_once()
    {
        var book = StudyLog.Empty;
        foreach (var (name, author) in new[] { ("a", "ada"), ("b", "ada"), ("c", "sam") })
        {
            var job = (MadeUpStudy.Job with { Terms = MadeUpStudy.Job.Terms.Attach(Weights) }).WithStudy(name);
            var plan = MadeUpStudy.Plan(MadeUpStudy.NameHospitals(3));
            plan = plan with { Name = name, Jobs = [job, job.Rename("twin")] };
            var signed = new SignedStudy(default, plan, author, default);
            book = book.Apply(new StudyEvent.StudyReceived(default, signed, plan.Hospitals[0]));
        }

        var demands = RequiredFiles.List(book, default, _ => true, limit: Bytes.Length);

        Assert.That(demands.Where(demand => demand.IsAboveLimit).Select(demand => demand.Compiled.Terms.FullName),
            Is.EqualTo(["b.job", "b.twin"]));
    }

    [TestCase("network start nets/__init__.py nets/a-1.py nets.py", ExpectedResult = true)]
    [TestCase("../key", ExpectedResult = false)]
    [TestCase("/key", ExpectedResult = false)]
    [TestCase("a\\b", ExpectedResult = false)]
    [TestCase("a/./b", ExpectedResult = false)]
    [TestCase("com1.py", ExpectedResult = false)]
    [TestCase("a\u202Eb", ExpectedResult = false)]
    [TestCase("net.py Net.py", ExpectedResult = false)]
    [TestCase("net net/a", ExpectedResult = false)]
    public bool Valid_names_are_visible_distinct_and_within_one_folder(string names) =>
        AttachedFile.FindMistake([.. names.Split(' ').Select(name => Weights with { Name = name })]) is null;

    private Task<byte[]?> Serve(int part)
    {
        _asked.Add(part);
        return Task.FromResult<byte[]?>([.. Bytes.Skip(part * AttachedFile.PartBytes).Take(AttachedFile.PartBytes)]);
    }
}
