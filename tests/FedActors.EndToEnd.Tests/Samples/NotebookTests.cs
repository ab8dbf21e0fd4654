using System.Diagnostics;
using System.Text.Json.Nodes;

namespace FedActors.EndToEnd.Tests.Samples;

/// <summary>The packages for Python and R, with the federation of <c>samples/notebook</c> on real nodes.</summary>
[Platform(Include = "Linux")]
[Category(Needs.Programs)]
[Parallelizable(ParallelScope.Self)]
public sealed class NotebookTests
{
    private const string R = "/usr/bin/R";

    private const string WaitingJob = """
        import fedactors as fa
        study = fa.propose({
            "name": "waits", "purpose": "A test.", "ends": "2035-12-31", "hospitals": ["berlin", "milan", "paris"],
            "dataset": "stroke", "columns": ["age", "died"], "explore": {"analyses": ["regression"], "jobs": 5}})
        print(study.glm("died ~ age", family="binomial").name)
        """;

    private static readonly string[] Hospitals = ["berlin", "milan", "paris"];
    private static readonly string Sample = Path.Combine(Checkout.Root, "samples", "notebook");

    private string _folder = "";
    private Fedactors.RunningProcess _federation;

    private string Identity => Path.Combine(_folder, "federation", "office", "people", "researcher-1");

    [OneTimeSetUp]
    public async Task StartFederationAsync()
    {
        _folder = Directory.CreateTempSubdirectory("fedactors-").FullName;
        _federation = Fedactors.Start(
            "rehearse", Path.Combine(Sample, "federation.conf"), "--keep", "--out",
            Path.Combine(_folder, "federation"));
        await _federation.HearAsync("The nodes run until");
    }

    [OneTimeTearDown]
    public async Task StopFederationAsync()
    {
        await SignalAsync(_federation, "TERM");
        _federation.Wait();
        _federation.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Test]
    public async Task The_notebook_leads_from_mock_patients_to_a_verified_report()
    {
        Needs.RequireProgram(Needs.Python, "python3-nbclient");
        const string Execute = """
            import sys, nbclient, nbformat
            print(nbclient.execute(nbformat.read(sys.argv[1], 4), startup_timeout=600))
            """;

        var notebook = await RunWithOfficersAsync(Needs.Python, "-c", Execute, Path.Combine(Sample, "heparin.ipynb"));

        Assert.That(notebook, Does.Contain("Computed by berlin, milan, paris").And.Contain("data:image/svg+xml"));
        Assert.That(ListJobs("heparin"), Has.Count.EqualTo(5), "Three jobs are planned, and two explore.");
    }

    // The vignette stops if a figure differs from glm or coxph.
    [Test]
    public async Task The_vignette_gives_the_figures_of_R_and_the_package_passes_its_check()
    {
        Needs.RequireProgram(R, "r-base-core");

        await RunWithOfficersAsync(R, "CMD", "build", Path.Combine(Checkout.Root, "r"));
        var package = Directory.GetFiles(_folder, "fedactors_*.tar.gz").Single();
        var check = await RunWithOfficersAsync("-u", "REHEARSED_ROWS", R, "CMD", "check", "--no-manual", package);

        Assert.That(ListJobs("heparin-in-r"), Has.Count.EqualTo(4), "Two jobs are planned, and two explore.");
        Assert.That(check, Does.Contain("Status: ").And.Not.Contain("WARNING").And.Not.Contain("ERROR"));
        Assert.That(File.ReadAllText(Path.Combine(_folder, "fedactors.Rcheck", "tests", "testthat.Rout")),
            Does.Contain("FAIL 0 | WARN 0 | SKIP 0"));
    }

    [Test]
    public async Task An_interrupted_job_goes_on_and_the_same_call_in_the_other_language_picks_it_up()
    {
        Needs.RequireProgram(R, "r-base-core");
        var inR = $"""
            for (file in dir("{Checkout.Root}/r/R", full.names = TRUE)) source(file)
            cat(fa_glm(died ~ age, binomial, fa_study("waits"))$name)
            """;
        string[][] calls = [[Needs.Python, "-c", WaitingJob], [R, "--no-echo", "-e", inR.ReplaceLineEndings("; ")]];
        foreach (var call in calls)
        {
            using var waiting = Start(call);
            await waiting.HearAsync(" (pending: ");
            await SignalAsync(waiting, "INT");
            Assert.That(waiting.Wait().Error, Does.Contain("will continue at the hub"));
        }

        var name = await RunWithOfficersAsync(calls[0]);

        Assert.That(ListJobs("waits"), Is.EqualTo([$"waits.{name.Trim().Split('.')[^1]}"]));
    }

    [Test]
    public async Task All_calls_of_a_notebook_share_one_connection_and_a_stale_one_is_replaced()
    {
        Needs.RequireProgram(R, "r-base-core");
        const string InPython = """
            import fedactors as fa
            study = fa.propose({
                "name": "kept", "purpose": "A test.", "ends": "2035-12-31", "hospitals": ["berlin", "milan", "paris"],
                "dataset": "stroke", "columns": ["age", "died"], "explore": {"analyses": ["regression"], "jobs": 5}})
            study.glm("died ~ age", family="binomial")
            study.glm("died ~ age")
            open("restart", "w").close()
            study.glm("died ~ age")
            """;
        var inR = $"""
            for (file in dir("{Checkout.Root}/r/R", full.names = TRUE)) source(file)
            fit <- fa_glm(age ~ died, gaussian, fa_study("kept"))
            fit <- fa_glm(died ~ age, binomial, fa_study("kept"))
            file.create("restart")
            fit <- fa_glm(died ~ age, binomial, fa_study("kept"))
            """;
        string[][] calls = [[Needs.Python, "-c", InPython], [R, "--no-echo", "-e", inR.ReplaceLineEndings("; ")]];
        foreach (var call in calls)
        {
            using var proxy = new CountingProxy(Path.Combine(_folder, "restart"));

            await RunWithOfficersAsync([$"https_proxy={proxy.Address}", "no_proxy=", "NO_PROXY=", .. call]);

            Assert.That(proxy.ConnectionsBeforeRestart, Is.EqualTo(1), call[0]);
        }
    }

    [Test]
    public async Task An_epsilon_from_R_is_charged_to_the_ledger_of_each_hospital()
    {
        Needs.RequireProgram(R, "r-base-core");
        var inR = $"""
            for (file in dir("{Checkout.Root}/r/R", full.names = TRUE)) source(file)
            plan <- list(name = "private", purpose = "A test.", ends = "2035-12-31", dataset = "stroke")
            plan$hospitals <- c("berlin", "milan", "paris")
            plan$columns <- c("age", "died")
            plan$privacy <- list(epsilon = 2, delta = 1e-5, "unplanned-jobs" = 1)
            table <- fa_table_one("age", fa_propose(plan), epsilon = 1)
            """;
        Assert.That(Hospitals.Select(ReadSpentEpsilon), Is.All.Zero);

        await RunWithOfficersAsync(R, "--no-echo", "-e", inR.ReplaceLineEndings("; "));

        Assert.That(Hospitals.Select(ReadSpentEpsilon), Is.All.InRange(0.5, 1.0));
    }

    private double ReadSpentEpsilon(string hospital)
    {
        var ledger = Path.Combine(_folder, "federation", "nodes", hospital, "patients.ledger");
        return (double)Ask("privacy", "status", "--ledger", ledger)["spent"]!["epsilon"]!;
    }

    private static Task SignalAsync(Fedactors.RunningProcess process, string signal) =>
        Process.Start("kill", [$"-{signal}", $"{process.Id}"]).WaitForExitAsync();

    // Each data officer approves whatever waits.
    private async Task<string> RunWithOfficersAsync(params string[] command)
    {
        using var researcher = Start(command);
        var ended = Task.Run(() => researcher.Wait(TimeSpan.FromMinutes(15)));
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1));
        while (await timer.WaitForNextTickAsync() && !ended.IsCompleted)
            Array.ForEach(Hospitals, ApprovePending);
        var (exitCode, output, error) = await ended;
        Assert.That(exitCode, Is.Zero, output + error);
        return output;
    }

    private void ApprovePending(string hospital)
    {
        var config = Path.Combine(_folder, "federation", "nodes", hospital, "node.conf");
        var studies = Ask("study", "list", "--config", config)["studies"]!.AsArray();
        foreach (var study in studies.Where(study => $"{study!["verdict"]}" == "pending"))
        {
            var name = $"{study!["study"]}";
            var page = Ask("study", "show", name, "--config", config);
            Ask("study", "approve", name, "--config", config, "--study-version", $"{page["version"]}");
        }
    }

    private List<string> ListJobs(string study) =>
        [.. Ask("study", "show", study, "--identity", Identity)["jobs"]!.AsArray().Select(job => $"{job!["job"]}")];

    private static JsonNode Ask(params string[] arguments)
    {
        var (exitCode, output, _) = Fedactors.RunHere([.. arguments, "--json"]);
        Assert.That(exitCode, Is.Zero, output);
        return JsonNode.Parse(output)!;
    }

    // A process in the background of a shell ignores Ctrl+C, and so would its children.
    private Fedactors.RunningProcess Start(string[] command) => new(
        "/usr/bin/env", ["--default-signal=INT", "--chdir", _folder, .. command],
        ("FEDACTORS_PROGRAM", Path.Combine(AppContext.BaseDirectory, "fedactors")),
        ("FEDACTORS_IDENTITY", Identity),
        ("FINGERPRINT", _federation.Heard.Split("--fingerprint ")[1][..64]),
        ("REHEARSED_ROWS", Path.Combine(Sample, "made-up.csv")),
        ("PYTHONPATH", Path.Combine(Checkout.Root, "python")),
        ("PATH", $"/usr/bin:{Environment.GetEnvironmentVariable("PATH")}"),
        ("LC_ALL", "C.UTF-8"));
}
