using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using FedActors.Cli.Commands;
using FedActors.Cli.Output;
using FedActors.Cli.Shell;
using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Reports.Comparisons;
using FedActors.Simulation.Patients;
using FedActors.Simulation.Runs;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Patients;
using Microsoft.Extensions.Time.Testing;
using Spectre.Console;

namespace FedActors.Cli.Tests;

/// <summary>Drives the command line with made-up rounds; nobody trains here.</summary>
public sealed class CommandLineTests
{
    private static readonly string Job = Path.Combine(Checkout.Root, "samples", "breast-tumour", "job.conf");

    private readonly FakeTimeProvider _clock = new();
    private readonly Dictionary<string, string> _variables = [];
    private StringWriter _output = null!;
    private StringWriter _progress = null!;
    private SimulationOptions? _asked;

    [SetUp]
    public void Clear()
    {
        (_output, _progress, _asked) = (new StringWriter(), new StringWriter(), null);
        _variables.Clear();
    }

    [Test]
    public async Task A_piped_run_prints_milestones_and_dropouts_on_standard_error()
    {
        var exit = await Run("simulate", Job);

        Assert.That(exit, Is.Zero);
        var lines = Lines(_progress);
        Assert.That(lines[0], Is.EqualTo("breast-tumour: fedavg, 5 hospitals, 60 rounds"));
        int[] shown = [1, 2, 5, 7, 9, 10, 20, 21, 22, 30, 40, 50, 60];
        Assert.That(lines.Skip(1).Select(line => line.Split(',')[0]),
            Is.EqualTo(shown.Select(round => $"training round {round} of 60")));
        Assert.That(lines[3], Is.EqualTo("training round 5 of 60, 5 of 5 hospitals, loss 0.387, 2 min left"));
        Assert.That(lines[4], Is.EqualTo("training round 7 of 60, 4 of 5 hospitals, loss 0.330, 2 min left"));
        Assert.That(_output.ToString(), Does.Not.Match(@"training round \d").And.Not.Contain("\u001b"));
    }

    [Test]
    public async Task A_piped_run_with_slow_rounds_prints_each_round()
    {
        await Run(["simulate", Job], (observer, clock) => Train(observer, clock, TimeSpan.FromSeconds(40)));

        Assert.That(Lines(_progress), Has.Exactly(60).StartsWith("training round "));
    }

    [Test]
    public async Task A_piped_run_that_ends_early_prints_its_last_round()
    {
        await Run(["simulate", Job], TrainFourRounds);

        Assert.That(Lines(_progress).Skip(1).Select(line => line.Split(',')[0]),
            Is.EqualTo((string[])["training round 1 of 60", "training round 2 of 60", "training round 4 of 60"]));

        static ComparedRun TrainFourRounds(IRunObserver observer, FakeTimeProvider clock)
        {
            observer.Started(MadeUpSimulation.Header);
            foreach (var progress in MadeUpSimulation.ListProgress().Take(4))
                observer.Progressed(progress);
            return MadeUpSimulation.Outcome;
        }
    }

    [Test]
    public async Task The_comparison_shows_each_model_on_the_same_held_out_patients_in_words_of_the_job()
    {
        await Run("simulate", Job);

        var lines = Lines(_output);
        Assert.That(lines[0], Is.EqualTo("breast-tumour: 5 simulated hospitals, 60 training rounds in 3.1 s"));
        Assert.That(lines[1], Is.EqualTo("Test set: 369 held-out biopsies (122 malignant cases, 247 others)"));
        Assert.That(Row("Model"), Is.EqualTo((string[])["Model", "Patients", "AUROC", "95% CI", "Log loss"]));
        Assert.That(Row("berlin alone"), Is.EqualTo((string[])["berlin alone", "40", "0.989", "0.279"]));
        Assert.That(Row("Federated model"),
            Is.EqualTo((string[])["Federated model", "200", "0.992", "0.985–0.996", "0.109"]));
        Assert.That(Row("All data pooled"), Is.EqualTo((string[])["All data pooled", "200", "0.994", "0.101"]));
        Assert.That(lines[^3], Does.StartWith("Judged by log loss, the federated model outperforms 3 of the 5"));
        Assert.That(lines[^2], Does.StartWith("Privacy: no differential privacy"));
        Assert.That(lines[^1], Is.EqualTo($"Report: {Path.Combine("out/breast-tumour", "report.html")}"));
    }

    [Test]
    public void The_comparison_fits_one_screen_and_highlights_the_federated_row([Values(5, 1000)] int hospitals)
    {
        var one = MadeUpRun.Summary.Alone.ByHospital[0] with { TrainedOn = 12_345, AurocInterval = new(0.1, 0.9) };
        var alone = Enumerable.Range(0, hospitals).Select(k => one with { Hospital = $"{k}{new string('x', 60)}" });
        var summary = MadeUpRun.Summary with { Alone = AloneSummary.Create([.. alone]), WithoutNoise = one };
        var console = AnsiConsole.Create(new AnsiConsoleSettings
        {
            Out = new AnsiConsoleOutput(_output),
            Ansi = AnsiSupport.Yes,
            ColorSystem = ColorSystemSupport.Standard,
        });
        console.Profile.Width = 80;

        ComparisonText.Print(console, MadeUpSimulation.Outcome with { Summary = summary });

        // The command, the report's path and the next prompt need three more lines.
        var lines = $"{_output}".TrimEnd().Split('\n');
        Assert.That(lines, Has.Length.AtMost(21), $"{_output}");
        Assert.That(lines.Count(line => line.Contains("0.100–0.900")), Is.EqualTo(hospitals == 5 ? 6 : 3));
        Assert.That(lines.Single(line => line.Contains('\u001b')), Does.Contain("Federated model"));
    }

    [Test]
    public async Task The_line_on_privacy_rounds_epsilon_up_and_admits_missing_masks()
    {
        var outcome = MadeUpSimulation.Outcome with
        {
            Summary = MadeUpRun.Summary with
            {
                SecureAggregation = new SecureAggregationSummary(false, 0, 64, 4, 0),
                Privacy = new PrivacySummary("patient-distributed", 1.00001, 1e-5, 0.8, []),
            },
        };

        await Run(["simulate", Job], (_, _) => outcome);

        Assert.That(Lines(_output),
            Does.Contain("Privacy: epsilon 1.001 and delta 1e-5 per patient; masking was not simulated."));
    }

    [TestCase(true, 60, "was already finished")]
    [TestCase(false, 12, "60 training rounds, resumed after round 12")]
    public async Task A_finished_or_resumed_run_says_so(bool alreadyFinished, int resumedAfterRound, string expected)
    {
        var outcome = MadeUpSimulation.Outcome with
        {
            AlreadyFinished = alreadyFinished,
            ResumedAfterRound = resumedAfterRound,
        };
        Assert.That(await Run(["simulate", Job], (_, _) => outcome), Is.Zero);
        Assert.That(Lines(_output)[0], Does.Contain(expected));
    }

    [Test]
    public async Task With_json_standard_output_is_the_summary_and_nothing_else()
    {
        await Run("simulate", Job, "--json");

        var document = JsonNode.Parse(_output.ToString())!.AsObject();
        var summary = JsonSerializer.SerializeToNode(MadeUpRun.Summary, MetricsJson.Compact)!.AsObject();
        Assert.That(document.Select(pair => pair.Key), Is.EqualTo(
            summary.Select(pair => pair.Key).Concat(["out", "alreadyFinished", "resumedAfterRound", "warning"])));
        foreach (var (key, value) in summary)
            Assert.That(JsonNode.DeepEquals(document[key], value), Is.True, key);
        Assert.That(Lines(_progress), Has.Length.EqualTo(14), "progress stays on standard error");
    }

    [Test]
    public async Task Options_reach_the_simulation_and_the_last_override_wins()
    {
        await Run(
            "simulate", Job, "--data", "d", "--out", "o", "--rounds", "7", "--seed", "-3", "--fresh",
            "--set", "job.target=d6", "--set", "job.name= \"a=b\" ");

        Assert.That(_asked, Is.Not.Null);
        Assert.That((_asked!.JobFile, _asked.DataDirectory, _asked.OutDirectory, _asked.Fresh),
            Is.EqualTo((Job, "d", "o", true)));
        Assert.That(_asked.Overrides.Select(pair => $"{pair.Key}={pair.Value}"), Is.EqualTo(
            (string[])["job.target=d6", "job.name=\"a=b\"", "job.seed=-3", "job.training.rounds=7"]));
    }

    [Test]
    public async Task Options_left_out_are_left_to_the_job()
    {
        await Run("simulate", Job);

        Assert.That((_asked!.DataDirectory, _asked.OutDirectory, _asked.Fresh, _asked.Overrides.Length),
            Is.EqualTo(((string?)null, (string?)null, false, 0)));
    }

    [Test]
    public async Task All_faults_are_reported_together_with_number_place_and_remedy()
    {
        var exit = await Run(["simulate", Job], (_, _) => throw TwoFaults());

        Assert.That(exit, Is.EqualTo(4), "the first fault decides");
        Assert.That(Lines(_progress), Is.EqualTo((string[])
        [
            "FA-1005  0 is out of range.",
            "         where: job.conf: job.training.rounds",
            "         fix:   Write a whole number from 1 to 10.",
            "FA-4001  Only 2 hospitals are left.",
            "         fix:   Lower the minimum.",
        ]));
        Assert.That(_output.ToString(), Is.Empty);
    }

    [Test]
    public async Task With_json_faults_are_one_document_on_standard_output()
    {
        var exit = await Run(["simulate", Job, "--json"], (_, _) => throw TwoFaults());

        Assert.That(exit, Is.EqualTo(4), "the first fault decides");
        var expected = JsonNode.Parse("""
            { "error": { "faults": [
                { "code": "FA-1005", "what": "0 is out of range.", "where": "job.conf: job.training.rounds", "fix": "Write a whole number from 1 to 10." },
                { "code": "FA-4001", "what": "Only 2 hospitals are left.", "where": "", "fix": "Lower the minimum." } ],
              "exitCode": 4 } }
            """);
        Assert.That(JsonNode.DeepEquals(JsonNode.Parse(_output.ToString()), expected), Is.True, _output.ToString());
    }

    [TestCase("'--sed' is not a known option or command.|Did you mean '--seed'?", "simulate", "job.conf", "--sed", "3")]
    [TestCase("'--fresch' is not a known option or command.|Did you mean '--fresh'?", "simulate", "--fresch")]
    [TestCase("'simlate' is not a known option or command.|Did you mean 'simulate'?", "simlate", "job.conf")]
    [TestCase("'two.conf' is not a known option or command.|simulate --help", "simulate", "job.conf", "two.conf")]
    [TestCase("Required argument 'JOB.conf' missing|fedactors simulate --help", "simulate")]
    [TestCase("Required command was not provided.|fedactors --help")]
    [TestCase("'--rounds many': the value must be a whole number.|--help", "simulate", "job.conf", "--rounds", "many")]
    [TestCase("Required argument missing for option: '--out'.|--help", "simulate", "job.conf", "--out")]
    [TestCase("'--set l2' does not have the form path=value.|--set job.training.l2=0.5",
        "simulate", "job.conf", "--set", "l2")]
    [TestCase("'--set =1' does not have the form path=value.|--set job.training.l2=0.5",
        "simulate", "job.conf", "--set", "=1")]
    public async Task A_mistake_on_the_command_line_is_one_fault_with_exit_code_4_and_a_hint(
        string expected, params string[] args)
    {
        Assert.That(await Run(args), Is.EqualTo(4));

        var text = _progress.ToString();
        Assert.That(text, Does.StartWith("FA-1010").And.Contain("where: command line"));
        foreach (var part in expected.Split('|'))
            Assert.That(text, Does.Contain(part));
        Assert.That(Lines(_progress), Has.Length.EqualTo(3), "one fault");
        Assert.That(_asked, Is.Null);
    }

    [Test]
    public async Task A_mistake_on_a_command_line_with_json_is_reported_in_json()
    {
        Assert.That(await Run("simulate", "--json", Job, "--sed"), Is.EqualTo(4));
        Assert.That((string?)JsonNode.Parse(_output.ToString())!["error"]!["faults"]![0]!["code"],
            Is.EqualTo("FA-1010"));
        Assert.That(_progress.ToString(), Is.Empty);
    }

    [Test]
    public async Task An_unforeseen_exception_is_reported_without_its_text_and_without_a_trace()
    {
        var exit =
            await Run(["simulate", Job], (_, _) => throw new InvalidOperationException("patient 17 has 3"));

        Assert.That(exit, Is.EqualTo(1));
        Assert.That(Lines(_progress), Has.Length.EqualTo(2));
        Assert.That(_progress.ToString(),
            Does.StartWith("FA-9001").And.Contain("InvalidOperationException").And.Contain("FEDACTORS_TRACE=1"));
        Assert.That(_progress.ToString(), Does.Not.Contain("patient 17").And.Not.Contain("   at "));
    }

    [Test]
    public async Task An_unforeseen_exception_about_a_file_keeps_its_text()
    {
        await Run(["simulate", Job], (_, _) => throw new IOException("No space left on device : '/full/x'"));
        Assert.That(_progress.ToString(), Does.Contain("No space left on device : '/full/x'"));
    }

    [Test]
    public void With_tracing_an_unforeseen_exception_is_rethrown()
    {
        _variables["FEDACTORS_TRACE"] = "1";
        Assert.ThrowsAsync<InvalidOperationException>(() =>
            Run(["simulate", Job], (_, _) => throw new InvalidOperationException()));
    }

    [Test]
    public async Task An_interrupted_run_says_that_it_can_go_on()
    {
        Assert.That(await Run(["simulate", Job], (_, _) => throw new OperationCanceledException()),
            Is.EqualTo(1));
        Assert.That(_progress.ToString(), Does.StartWith("FA-4006").And.Contain("Run the same command again"));
    }

    [TestCase("simulate --help", "fedactors simulate samples/cancer-prognosis/job.conf")]
    [TestCase("simulate --help", "Example:")]
    [TestCase("simulate --help", "--json")]
    [TestCase("job --help", "fedactors job run")]
    public async Task Help_ends_with_an_example(string args, string expected)
    {
        Assert.That(await Run(args.Split(' ')), Is.Zero);
        Assert.That(_output.ToString(), Does.Contain(expected));
        Assert.That(_output.ToString().TrimEnd(), Does.Match(@"Examples?:(\n  fedactors .*)+$"));
    }

    [Test]
    public async Task Help_of_everything_fits_one_screen()
    {
        await Run("--help");

        Assert.That(Lines(_output), Has.Length.AtMost(24));
        Assert.That(Lines(_output).Max(line => line.Length), Is.AtMost(100));
    }

    [Test]
    public async Task A_broken_pipe_is_not_a_failure()
    {
        const int brokenPipe = 32;
        Assert.That(await Run(["simulate", Job], (_, _) => throw new IOException("Broken pipe", brokenPipe)),
            Is.Zero);
        Assert.That(_progress.ToString(), Is.Empty);
    }

    [Test]
    [Category("Slow")]
    public async Task A_terminal_shows_a_live_bar_of_two_lines()
    {
        await Run(["simulate", Job], Train, live: true);

        var frames = _progress.ToString().Split("\r\e[2K\e[1A\e[2K");
        Assert.That(frames[30].Split('\n'), Has.Length.EqualTo(2).And.All.Length.LessThan(80));
        Assert.That(frames[30], Does.Match("^training round 30 of 60 +█{18}░{18}  6. s left\n5 of 5 hospitals, loss"));
    }

    [Test]
    public async Task A_terminal_is_redrawn_at_most_a_dozen_times_a_second()
    {
        await Run(["simulate", Job], (observer, clock) =>
            Train(observer, clock, TimeSpan.FromMilliseconds(1)), live: true);

        Assert.That(_progress.ToString().Split("training round"), Has.Length.LessThanOrEqualTo(3));
        Assert.That(_progress.ToString(), Does.Contain("60 of 60"), "but the last round is always drawn");
        Assert.That(_progress.ToString(), Does.EndWith("\e[2K\e[1A\e[2K"), "and then erased");
    }

    [Test]
    public async Task A_fault_before_the_first_round_draws_no_bar()
    {
        await Run(["simulate", Job], (_, _) => throw TwoFaults(), live: true);
        Assert.That(_progress.ToString(), Does.Not.Contain("preparing").And.Contain("FA-1005"));
    }

    private Task<int> Run(params string[] args) => Run(args, Train);

    private async Task<int> Run(
        string[] args, Func<IRunObserver, FakeTimeProvider, ComparedRun> train, bool live = false)
    {
        var progress = live
            ? AnsiConsole.Create(
                new AnsiConsoleSettings
                {
                    Out = new AnsiConsoleOutput(_progress),
                    Ansi = AnsiSupport.Yes,
                    Interactive = InteractionSupport.Yes
                })
            : Terminal.CreateConsole(_progress, plain: true, colours: false);
        progress.Profile.Width = 160;
        var terminal = new Terminal(
            Terminal.CreateConsole(_output, plain: true, colours: false), progress, live, name =>
                _variables.GetValueOrDefault(name), _clock);
        return await new AllCommands(
            terminal,
            (_, options, observer, _) =>
            {
                _asked = options;
                var outcome = new RunOutcome(MadeUpRun.Result, DataDescription.None, MadeUpSimulation.Folder);
                return Task.FromResult(outcome with { Comparison = train(observer, _clock) });
            }).RunAsync(args);
    }

    private static ComparedRun Train(IRunObserver observer, FakeTimeProvider clock) =>
        Train(observer, clock, TimeSpan.FromSeconds(2));

    private static ComparedRun Train(IRunObserver observer, FakeTimeProvider clock, TimeSpan perRound)
    {
        observer.Started(MadeUpSimulation.Header);
        foreach (var progress in MadeUpSimulation.ListProgress())
        {
            clock.Advance(perRound);
            observer.Progressed(progress);
        }
        return MadeUpSimulation.Outcome;
    }

    private static FaultException TwoFaults() => new(
        new Fault(InputFaults.ValueOutOfRange, "0 is out of range.",
            "job.conf: job.training.rounds", "Write a whole number from 1 to 10."),
        new Fault(JobFaults.TooFewHospitals, "Only 2 hospitals are left.", "", "Lower the minimum."));

    private string[] Row(string start) =>
        Lines(_output).First(line => line.TrimStart().StartsWith(start, StringComparison.Ordinal))
            .Split("  ", StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    private static ImmutableArray<string> Lines(StringWriter writer) =>
        [.. writer.ToString().ReplaceLineEndings("\n").TrimEnd('\n').Split('\n').Select(line => line.TrimEnd())];
}
