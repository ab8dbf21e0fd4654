using System.Globalization;
using System.Net;
using FedActors.Analyses;
using Microsoft.Extensions.Time.Testing;

namespace FedActors.Node.Tests.Releases;

/// <summary>What an earlier release stored opens without a running node.</summary>
[Category("Slow")]
[TestFixtureSource(typeof(FrozenFederation), nameof(FrozenFederation.Releases))]
public sealed class FrozenFilesTests(string release)
{
    private FrozenFederation _frozen = null!;

    [SetUp]
    public void Unpack() => _frozen = new FrozenFederation(release);

    [TearDown]
    public void Remove() => _frozen.Dispose();

    [Test]
    public void Every_signed_result_verifies_until_a_number_is_changed()
    {
        var fingerprint = _frozen.Fingerprint;
        foreach (var job in _frozen.FinishedJobs)
            _frozen.Run($"result verify results/{job} --fingerprint {fingerprint}");

        var table = _frozen.Locate("results/odds/estimates.csv");
        File.WriteAllText(table, File.ReadAllText(table).Replace("0.", "1.", StringComparison.Ordinal));

        Assert.That(_frozen.Try($"result verify results/odds --fingerprint {fingerprint}").ExitCode, Is.EqualTo(6));
    }

    [Test]
    public void Every_model_predicts_as_it_did()
    {
        var models = Directory.GetFiles(_frozen.Locate("predictions")).Select(Path.GetFileNameWithoutExtension);

        Assert.That(models, Is.SupersetOf((string[])["private", "odds", "simulated", "adapted"]));
        foreach (var model in models.Except(["network"]))
            AssertSamePredictions(model!, tolerance: 1e-12);
    }

    [Test]
    [Category(Needs.Programs)]
    public void A_network_predicts_as_it_did()
    {
        Needs.RequireProgram(Needs.TorchPython, "tests/environment.yml");
        Environment.SetEnvironmentVariable("FEDACTORS_PYTHON", Needs.TorchPython);

        AssertSamePredictions("network", tolerance: 1e-5);
    }

    [Test]
    public void A_model_adapts_again()
    {
        _frozen.Run("adapt results/private --data jobs/new.csv --out ./again");

        Assert.That(ReadPredictions(_frozen.Run("predict ./again --data jobs/new.csv")),
            Has.Length.EqualTo(120).And.All.InRange(0, 1));
    }

    [Test]
    public void A_finished_simulation_keeps_its_model_and_is_not_charged_again()
    {
        var ledger = _frozen.Locate("results/simulated.ledgers/bern.ledger");
        var charges = File.ReadAllBytes(ledger);
        var revision = (int)_frozen.ReadJson("results/simulated/result.json")["revision"]!;

        var again = _frozen.Try("simulate jobs/private.conf --no-comparison --out results/simulated");

        // A later revision would train another model, so it asks for another folder.
        if (revision == AnalysisCatalog.BuiltIn.Find("train")!.Revision)
            Assert.That(again.ExitCode, Is.Zero, again.Error);
        else
            Assert.That(again.Error, Does.Contain("FA-3003"));
        Assert.That(File.ReadAllBytes(ledger), Is.EqualTo(charges));
        AssertSamePredictions("simulated", tolerance: 1e-12);
    }

    [Test]
    public void A_notebook_finds_its_simulation_unless_the_analysis_has_been_revised()
    {
        var request = _frozen.ReadJson("jobs/notebook.json");
        request["folder"] = _frozen.Locate("notebook");
        File.WriteAllText(_frozen.Locate("jobs/notebook.json"), request.ToJsonString());
        var folder = Directory.GetDirectories(_frozen.Locate("notebook")).Single();
        var stored = _frozen.ReadJson($"{folder}/result.json");

        var answer = _frozen.Ask("notebook run jobs/notebook.json");

        var hasSameRevision = (int)answer["json"]!["revision"]! == (int)stored["revision"]!;
        Assert.That((string?)answer["folder"] == folder, Is.EqualTo(hasSameRevision));
        Assert.That(_frozen.ReadJson($"{folder}/result.json").ToJsonString(), Is.EqualTo(stored.ToJsonString()));
    }

    [Test]
    public void An_open_invitation_admits_its_member_at_the_office()
    {
        // An invitation lasts only for days.
        _frozen.Clock = new FakeTimeProvider(((DateTimeOffset)_frozen.Record["frozenAt"]!).AddDays(1));
        _frozen.Intercept = _ => new OfflineHub();

        _frozen.Run("join ./invited.invite --identity invited");
        _frozen.Run("office admit invited/request.json --office ./office --out ./members.json");
        _frozen.Run("members import ./members.json --identity invited");

        var members = _frozen.ReadJson("invited/members.json")["list"]!["members"]!.AsArray();
        Assert.That(members.Select(member => (string?)member!["name"]), Is.SupersetOf((string[])["invited", "bern"]));
    }

    private void AssertSamePredictions(string model, double tolerance)
    {
        var recorded = ReadPredictions(File.ReadAllText(_frozen.Locate($"predictions/{model}.csv")));

        var today = ReadPredictions(_frozen.Run($"predict results/{model} --data jobs/new.csv"));

        Assert.That(today, Is.Not.Empty.And.EqualTo(recorded).Within(tolerance), model);
    }

    private static double[] ReadPredictions(string table)
    {
        var rows = table.Trim().Split('\n').Select(line => line.Trim().Split(',')).ToList();
        var column = Array.IndexOf(rows[0], "prediction");
        return [.. rows.Skip(1).Select(row => double.Parse(row[column], CultureInfo.InvariantCulture))];
    }

    // The invitation has the port that the hub had when it was frozen.
    private sealed class OfflineHub : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken) =>
            Task.FromResult(new HttpResponseMessage(HttpStatusCode.ServiceUnavailable));
    }
}
