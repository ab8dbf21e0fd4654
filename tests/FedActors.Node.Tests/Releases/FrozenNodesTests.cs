using System.Runtime.Versioning;
using System.Text.Json.Nodes;
using FedActors.Analyses;
using FedActors.Node.Backups;
using static FedActors.Node.Tests.Releases.FrozenFederation;

namespace FedActors.Node.Tests.Releases;

/// <summary>Today's nodes start from the folders, databases and backups of an earlier release.</summary>
[Category("Slow")]
[SupportedOSPlatform("linux")]
[TestFixtureSource(nameof(ListFederations))]
public sealed class FrozenNodesTests(string release, string storage)
{
    private FrozenFederation _frozen = null!;
    private Postgres? _server;

    [SetUp]
    public void Unpack()
    {
        _frozen = new FrozenFederation(release, storage);
        _server = storage == Postgresql ? Postgres.Start() : null;
        foreach (var hospital in Hospitals)
            _frozen.DeleteEncoderKeys(hospital);
    }

    [TearDown]
    public void Remove()
    {
        _frozen.Dispose();
        _server?.Dispose();
    }

    [Test]
    public void A_study_keeps_its_records_and_finishes_without_an_officer()
    {
        Assert.That(
            _frozen.ListChangedAnswers("stopped", "privacy", "study", "releases", "findings", "incidents"), Is.Empty);
        _frozen.RenewMembers();
        foreach (var node in Nodes)
            LoadDatabase(node);

        // No job can change until the hospitals connect.
        _frozen.Start("hub");
        ForgetWhatMustChange(_frozen.Record["running"]!);
        Assert.That(
            _frozen.ListChangedAnswers("running", "members", "study show", "job", "rounds", "audit"), Is.Empty);
        _frozen.Start(Hospitals);

        WaitForHospitals(Hospitals);
        Assert.That(_frozen.ListChangedAnswers("running", "study list"), Is.Empty);
        Assert.That(_frozen.Try("job list --identity revoked").ExitCode, Is.Not.Zero);
        AssertThatFinishedJobsExport();
        if (release == Migrated)
            AssertThatUnfinishedJobsEndWithAResultOrAReason();
        else
        {
            AssertThatJobFilesReturnTheirResults();
            AssertThatPlannedJobsFinish();
            AssertThatPausedTrainingEnds();
        }
        _frozen.Run("audit verify --identity operator");
    }

    [Test]
    public void A_hub_and_a_hospital_start_from_their_backups()
    {
        foreach (var node in (string[])["hub", "bern"])
            Restore(node);
        _frozen.RenewMembers();

        _frozen.Start("hub", "bern");

        WaitForHospitals(["bern"]);
        // The backup is older than the amendment, so its author has to send that again.
        _frozen.Run("study propose researcher/studies/main/version-2.signed --identity researcher");
        _frozen.Run("job export private --out ./exported --identity researcher");
        AssertSameResult("private", "exported");
        _frozen.Run("audit verify --identity operator");
        var grants = _frozen.Ask("privacy status --ledger bern/patients.ledger")["jobs"]!.AsArray();
        var recorded = _frozen.Record["stopped"]!["privacy status --ledger bern/patients.ledger"]!["jobs"]![0];
        Assert.That(RecordedAnswer.ListDifferences(recorded, grants.Single(), "grant"), Is.Empty);
        Assert.That(_frozen.Ask("releases list --config bern/node.conf")["gaps"]!.AsArray(), Has.Count.EqualTo(1));
        var study = _frozen.Ask("study list --config bern/node.conf")["studies"]!.AsArray().Single()!;
        Assert.That((string?)study["study"], Is.EqualTo("main"));
    }

    private static IEnumerable<TestFixtureData> ListFederations()
    {
        foreach (var release in FrozenFederation.Releases)
        {
            yield return new TestFixtureData(release, Sqlite);
            var onServer = new TestFixtureData(release, Postgresql);
            onServer.Properties.Add("Category", Needs.Programs);
            yield return onServer;
        }
    }

    private static void ForgetWhatMustChange(JsonNode answers)
    {
        // The office has renewed the members file.
        var members = answers["members list --identity researcher"]!.AsObject();
        foreach (var key in (string[])["version", "expires", "hubs"])
            members.Remove(key);
        foreach (var member in members["members"]!.AsArray())
            member!.AsObject().Remove("until");
        // The hospitals are still offline, and 'study list' has the same answers.
        answers["study show main --identity researcher"]!.AsObject().Remove("hospitals");
        // An approval's reason lists today's obstacles, such as the network's missing Python. Only 4.0 had a diary.
        var studies = answers["study list --identity researcher"]!["studies"]!.AsArray();
        foreach (var hospital in studies.SelectMany(study => study!["hospitals"]!.AsArray()))
        {
            if ((string?)hospital!["answer"] == "approved")
                hospital.AsObject().Remove("reason");
            hospital["use"]?.AsObject().Remove("diary");
        }
        // The last entry is the command that listed the log, which had not ended yet.
        answers["audit list --identity auditor"]!["entries"]!.AsArray()[^1]!.AsObject().Remove("outcome");
    }

    private void AssertThatFinishedJobsExport()
    {
        foreach (var job in _frozen.FinishedJobs)
        {
            _frozen.Run($"job export {job} --out exported/{job} --identity researcher");
            AssertSameResult(job, $"exported/{job}");
        }
    }

    private void AssertThatJobFilesReturnTheirResults()
    {
        foreach (var job in (string[])["odds", "private"])
        {
            var releases = CountReleases(job);
            _frozen.Run($"job run jobs/{job}.conf --study main --out again/{job} --identity researcher");
            AssertSameResult(job, $"again/{job}");
            Assert.That(CountReleases(job), Is.EqualTo(releases), job);
        }
    }

    private void AssertThatPlannedJobsFinish()
    {
        string[] jobs = ["interrupted", "planned", "planned-private", "added"];
        foreach (var job in jobs)
            _frozen.Run($"job run jobs/{job}.conf --study main --out results/{job} --identity researcher");

        Assert.That(jobs.Select(job => (string?)ShowJob(job)["stage"]), Is.All.EqualTo("done"));
        // Lyon's officer has checked the finding that this job would warn about.
        Assert.That($"{_frozen.ReadJson("results/odds/result.json")}", Does.Contain("FA-4108"));
        Assert.That($"{_frozen.ReadJson("results/planned/result.json")}", Does.Not.Contain("FA-4108"));
        var grants = _frozen.Ask("privacy status --ledger bern/patients.ledger")["jobs"]!.AsArray();
        Assert.That(grants.Select(grant => (string?)grant!["job"]), Is.Unique.And.Contains("main.planned-private"));
    }

    // With a later revision, the hub ends a private training by itself, and releases its last model if it can.
    private void AssertThatPausedTrainingEnds()
    {
        var revision = (int)_frozen.ReadJson("results/private/result.json")["revision"]!;
        var isRevised = revision != AnalysisCatalog.BuiltIn.Find("train")!.Revision;
        if (!isRevised)
            _frozen.Run("job resume paused --identity operator");

        var job = WaitForEnd("paused");

        Assert.That((string?)job["code"], Is.EqualTo(isRevised ? "FA-8136" : null), $"{job}");
        if (isRevised && (string?)job["stage"] == "failed")
            return;
        _frozen.Run("job export paused --out results/paused --identity researcher");
        _frozen.Run("predict results/paused --data jobs/new.csv");
    }

    private void AssertThatUnfinishedJobsEndWithAResultOrAReason()
    {
        // The hub may have ended the job already.
        _frozen.Try("job resume paused --identity operator");
        foreach (var job in ((string[])["paused", "interrupted"]).Select(WaitForEnd))
        {
            if ((string?)job["stage"] == "done")
                _frozen.Run($"job export {job["job"]} --out results/{job["job"]} --identity researcher");
            else
                Assert.That((string?)job["code"], Is.AnyOf("FA-8133", "FA-8136"), $"{job}");
        }
    }

    private void AssertSameResult(string job, string folder)
    {
        _frozen.Run($"result verify ./{folder} --fingerprint {_frozen.Fingerprint}");
        var weights = Directory.GetFiles(_frozen.Locate($"results/{job}"), "model.safetensors");
        foreach (var file in weights.Select(Path.GetFileName).Append("result.json"))
            Assert.That(File.ReadAllBytes(_frozen.Locate($"{folder}/{file}")),
                Is.EqualTo(File.ReadAllBytes(_frozen.Locate($"results/{job}/{file}"))), $"{job}/{file}");
    }

    private JsonNode ShowJob(string job) => _frozen.Ask($"job show {job} --identity operator");

    private JsonNode WaitForEnd(string job)
    {
        _frozen.WaitUntil(() => (string?)ShowJob(job)["stage"] is "done" or "failed", $"The job {job} does not end.");
        return ShowJob(job);
    }

    private int CountReleases(string job) =>
        _frozen.Ask($"releases list --job {job} --config bern/node.conf")["entries"]!.AsArray().Count;

    private void WaitForHospitals(string[] hospitals)
    {
        _frozen.WaitUntil(() => ListHospitals().Count(IsAttached) == hospitals.Length, "A hospital does not connect.");

        JsonArray ListHospitals() => _frozen.Ask("hospitals list --identity operator")["hospitals"]!.AsArray();

        static bool IsAttached(JsonNode? hospital) => (bool)hospital!["attached"]!;
    }

    // The node has lost everything but its patients.
    private void Restore(string node)
    {
        var lost = _frozen.Locate($"{node}.lost");
        Directory.Move(_frozen.Locate(node), lost);
        Directory.CreateDirectory(_frozen.Locate(node));
        foreach (var file in Directory.GetFiles(lost, "*.csv").Concat(Directory.GetFiles(lost, "*.txt")))
            File.Copy(file, _frozen.Locate($"{node}/{Path.GetFileName(file)}"));
        if (_server is not null)
        {
            File.Copy(Path.Combine(lost, "node.conf"), _frozen.Locate($"{node}/node.conf"));
            CreateDatabase(node);
        }
        _frozen.Run($"restore ./{node}.backup --config {node}/node.conf");
        _frozen.DeleteEncoderKeys(node);
    }

    private void LoadDatabase(string node)
    {
        if (_server is null)
            return;
        CreateDatabase(node);
        DatabaseCopy.Load(_frozen.Locate($"{node}/database.dump"), _server.Plan(node));
    }

    private void CreateDatabase(string node)
    {
        _server!.CreateDatabase(node);
        File.AppendAllText(_frozen.Locate($"{node}/node.conf"), $"node {{ {_server.Section(node)} }}\n");
    }
}
