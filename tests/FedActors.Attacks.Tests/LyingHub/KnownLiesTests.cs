using System.Text;
using FedActors.Infrastructure.Api;
using FedActors.Protocol.Studies;

namespace FedActors.Attacks.Tests.LyingHub;

/// <summary>The lies that fooled version 2.0, and others that need more than one false field.</summary>
[Category("Slow")]
public sealed class KnownLiesTests
{
    private List<Scene> _description;
    private LyingHubFuzzer _fuzzer;

    [OneTimeSetUp]
    public async Task RecordAsync()
    {
        _description = await TrueStory.ReadAsync();
        _fuzzer = new LyingHubFuzzer(_description);
    }

    [OneTimeTearDown]
    public async Task CloseAsync() => await _fuzzer.DisposeAsync();

    [Test]
    public async Task No_job_is_signed_if_the_hub_changes_the_planned_jobs()
    {
        var outcome = await LieAsync<StudyDetails>("study run one", study =>
        {
            var plan = study.Signed.Plan;
            var jobs = plan.Jobs.Select(job => CompiledJob.Create(job.Terms with { Seed = 7 }, job.Settings));
            return study with { Signed = study.Signed with { Plan = plan with { Jobs = [.. jobs] } } };
        });

        AssertRefused(outcome, "FA-8213");
        Assert.That(outcome.Sent, Is.Empty);
    }

    [Test]
    public async Task No_model_is_sent_if_the_hub_hides_the_versions_of_the_study()
    {
        var outcome = await LieAsync<StudyDetails>(
            "job submit ~/test.conf --study one", study => study with { Versions = [] });

        AssertRefused(outcome, "FA-8213");
        Assert.That(outcome.Sent, Is.Empty);
    }

    [Test]
    public async Task A_notebook_gets_no_result_if_the_hub_confirms_another_job()
    {
        var outcome = await LieAsync<JobAccepted>("notebook run", accepted => accepted with { Job = "one.table" });

        AssertRefused(outcome, "FA-8213");
    }

    [Test]
    public async Task The_text_of_the_hub_is_marked_and_has_no_escape_codes()
    {
        var outcome = await LieAsync<JobListing>("job list", listing =>
            new JobListing([.. listing.Jobs.Select(job => job with { Reason = "\e]52;c;aGVsbG8=\a\e[2J" })]));

        Assert.That(outcome.HasStopped, Is.False);
        Assert.That(outcome.Shown, Does.Contain("is unverified").And.Contain("one.fit"));
        Assert.That(outcome.Shown.Where(char.IsControl), Is.All.EqualTo('\n'));
    }

    [Test]
    public async Task A_version_that_is_older_than_one_that_this_machine_has_seen_is_refused()
    {
        var first = FindReply<StudyDetails>("study show two --json");

        var outcome = await LieAsync<StudyDetails>("study run two --out ~/out", _ => first);

        AssertRefused(outcome, "FA-8216");
        Assert.That(outcome.Sent, Is.Empty);
    }

    [TestCase("job export fit", "job export one.table")]
    [TestCase("job export one.table", "job export two.table --signatures")]
    public async Task The_true_result_of_another_job_is_refused(string command, string other)
    {
        var outcome = await LieAsync<SealedExport>(command, _ => FindReply<SealedExport>(other));

        AssertRefused(outcome, "FA-8213");
    }

    [Test]
    public async Task A_result_that_only_one_hospital_has_signed_is_refused()
    {
        var outcome = await LieAsync<SealedExport>("job export fit", export =>
            export with { Result = export.Result with { Verdicts = export.Result.Verdicts[..1] } });

        AssertRefused(outcome, "FA-8211");
    }

    [Test]
    public async Task A_hospital_whose_signature_is_withheld_is_named_whatever_the_hub_lists()
    {
        var outcome = await LieAsync<SealedExport>("job export fit", export =>
        {
            var (hospitals, verdicts) = (export.Result.Hospitals, export.Result.Verdicts);
            return export with { Result = export.Result with { Hospitals = hospitals[..2], Verdicts = verdicts[..2] } };
        });

        Assert.That(outcome.Shown, Does.Contain("paris has not signed"));
    }

    [Test]
    public async Task A_loss_that_the_hub_has_made_up_is_not_shown()
    {
        var outcome = await LieAsync<CommittedRound>(
            "rounds show 1 --job one.table --json", round => round with { Attempt = 9, Loss = 0.123456 });

        Assert.That(outcome.Shown, Does.Contain("\"loss\": null"));
    }

    [TestCase("""{"kind":"job-listing","document":{"jobs":[null]}}""")]
    [TestCase("""{"kind":"job-listing","document":{"jobs":null}}""")]
    [TestCase("""{"kind":"job-changed","document":{"job":"\ud800","new":true}}""")]
    [TestCase("""{"kind":"job-listing","document":null}""")]
    [TestCase("null")]
    [TestCase("")]
    public async Task A_reply_that_no_record_can_hold_stops_the_command_without_a_crash(string json)
    {
        var scene = FindScene("job list");
        var script = scene.Exchanges.ConvertAll(exchange =>
            exchange.Path == "/fed/job/list" ? exchange with { Body = Encoding.UTF8.GetBytes(json) } : exchange);

        var outcome = await _fuzzer.RunAsync(scene, script);

        AssertRefused(outcome, "FA-8213");
    }

    private static void AssertRefused(Outcome outcome, string code)
    {
        Assert.That(outcome.HasStopped, outcome.Shown);
        Assert.That(outcome.Shown, Does.Contain(code));
        Assert.That(outcome.Saved, Is.Empty);
    }

    private Scene FindScene(string command) =>
        _description.Last(scene => scene.Command.StartsWith(command, StringComparison.Ordinal));

    private T FindReply<T>(string command) => FindScene(command).Exchanges.SelectMany(Message.ReadAll)
        .Select(message => message.Content).OfType<T>().First();

    // Changes each reply of this kind in the last scene with this command.
    private Task<Outcome> LieAsync<T>(string command, Func<T, T> change) where T : class
    {
        var scene = FindScene(command);
        var script = scene.Exchanges.ConvertAll(exchange =>
            Message.ReadAll(exchange).FirstOrDefault(message => message.Content is T) is { } message
                ? exchange with { Body = message.Write(change((T)message.Content)) }
                : exchange);
        return _fuzzer.RunAsync(scene, script);
    }
}
