using System.Text.Json.Nodes;
using FedActors.Cli.Commands;
using FedActors.Cli.Shell;
using FedActors.Protocol.Faults;

namespace FedActors.Cli.Tests.Commands.DataOfficers;

public sealed class PolicyCommandsTests
{
    private StringWriter _output = null!;
    private StringWriter _progress = null!;
    private string _folder = null!;

    [SetUp]
    public void Begin()
    {
        (_output, _progress) = (new StringWriter(), new StringWriter());
        _folder = Directory.CreateTempSubdirectory().FullName;
    }

    [TearDown]
    public void Clean() => Directory.Delete(_folder, recursive: true);

    [Test]
    public async Task A_job_that_keeps_every_rule_is_allowed_and_its_hash_is_reported()
    {
        Assert.That(await Test("", "mode = patient-local, epsilon = 2, sampling-rate = 0.1", "--json"), Is.Zero,
            _progress.ToString());
        var document = JsonNode.Parse(_output.ToString())!;
        Assert.That((bool)document["allowed"]!, Is.True);
        Assert.That((string)document["planHash"]!, Has.Length.EqualTo(64));
        Assert.That(document["rules"]!.AsArray().Select(rule => (string)rule!["rule"]!),
            Does.Contain("epsilon-lifetime").And.Contain("maximum-rounds"));
    }

    [Test]
    public async Task A_job_is_judged_without_the_data_of_the_researcher_who_wrote_it()
    {
        const string Data = """
            patients = 200
            inputs { x {} }
            data { query = "SELECT *, ward AS hospital FROM 'not-sent.csv'" }
            """;
        Assert.That(
            await Test("", $"mode = patient-local, epsilon = 2, sampling-rate = 0.1 }}\n{Data}\nevaluation {{ "),
            Is.Zero, _progress.ToString());
        Assert.That(_output.ToString(), Does.Contain("would take part in 'small'"));
    }

    [Test]
    public async Task Every_broken_rule_is_reported_with_its_number_and_exit_code_2()
    {
        Assert.That(
            await Test("modes = [patient-distributed]\nmaximum-rounds = 10",
                "mode = patient-local, epsilon = 3, sampling-rate = 0.1"),
            Is.EqualTo((int)ExitCode.Refused));
        Assert.That(_output.ToString(),
            Does.Contain("FA-6011  modes").And.Contain("FA-6020  epsilon-per-job").And.Contain(
                "FA-6015  maximum-rounds")
            .And.Contain("holds    delta-per-job").And.Contain("3 of"));
    }

    [Test]
    public async Task A_job_without_noise_is_refused_where_noise_is_required_and_allowed_where_it_is_not()
    {
        Assert.That(await Test("", "mode = off"), Is.EqualTo((int)ExitCode.Refused));
        Assert.That(await Test("maximum-access = planned", "mode = off"), Is.Zero, "an exact fit");
        const string BySteps = "mode = off }, training { algorithm = fedavg";
        Assert.That(await Test("maximum-access = planned", BySteps), Is.EqualTo((int)ExitCode.Refused));
        Assert.That(await Test("maximum-access = trusted", BySteps), Is.Zero);
    }

    [TestCase("", "privacy { mode = patient-local, epsilon = 1 }", "private")]
    [TestCase("minimum-count = 1", "privacy { mode = patient-local, epsilon = 1 }", "private")]
    [TestCase("", "", "planned")]
    [TestCase("minimum-count = 6", "participation.minimum = 4", "planned")]
    [TestCase("", "participation { minimum = 3, require = [a, b, c, d] }", "planned")]
    [TestCase("", "participation.minimum = 3", "trusted")]
    [TestCase("", "participation.minimum = 4, training.algorithm = fedavg", "trusted")]
    [TestCase("minimum-count = 4", "", "trusted")]
    [TestCase("explore { analyses = [describe], jobs = 1 }", "", "trusted")]
    public async Task A_study_has_the_level_of_its_features_and_a_planned_policy_refuses_the_level_trusted(
        string study, string job, string level)
    {
        var exitCode = await TestStudy("maximum-access = planned", study, job);

        Assert.That(exitCode, Is.EqualTo(level == "trusted" ? 2 : 0), $"{_progress}");
        Assert.That((string?)JsonNode.Parse(_output.ToString())!["access"], Is.EqualTo(level));
    }

    [TestCase("", "", "set maximum-access = planned in", "maximum-access = planned")]
    [TestCase("", "minimum-count = 1", "set maximum-access = planned and lower minimum-count to the study's in",
        "maximum-access = planned, minimum-count = 1")]
    [TestCase("maximum-access = planned", "minimum-count = 1", "lower minimum-count to the study's in",
        "maximum-access = planned, minimum-count = 1")]
    [TestCase("", "minimum-count = 1, explore { analyses = [describe], jobs = 1 }", "set maximum-access = trusted in",
        "maximum-access = trusted")]
    public async Task A_refusal_names_the_smallest_change_of_the_policy_that_allows_the_study(
        string policy, string study, string advice, string changedPolicy)
    {
        Assert.That(await TestStudy(policy, study, job: ""), Is.EqualTo((int)ExitCode.Refused));
        Assert.That($"{_output}{_progress}".Replace("\\u0027", "'"), Does.Contain($"ask the data officer to {advice}"));
        Assert.That(await TestStudy(changedPolicy, study, job: ""), Is.Zero);
    }

    private Task<int> TestStudy(string policy, string study, string job)
    {
        File.WriteAllText(In("policy.conf"), $"policy {{ scope = ward, nominal-patients = 900\n{policy} }}");
        File.WriteAllText(In("job.conf"), $$"""
            job {
              name = fit, target = y, inputs = [x]
              dictionary { x { type = number, minimum = 0, maximum = 9 }, y.type = boolean }
              {{job}}
            }
            """);
        File.WriteAllText(In("study.conf"), $$"""
            study {
              name = trial, purpose = Testing, ends = 2099-01-01, people = [ada], hospitals = [a, b, c, d]
              dataset = ward, columns = [x, y], jobs = [job.conf], privacy { epsilon = 2, delta = 1e-6 }
              {{study}}
            }
            """);

        return Run("policy", "test", "--policy", In("policy.conf"), "--study", In("study.conf"), "--json");

        string In(string file) => Path.Combine(_folder, file);
    }

    [Test]
    public async Task A_job_beyond_the_lifetime_is_refused_as_the_ledger_would()
    {
        Assert.That(
            await Test("epsilon-lifetime = 1\nepsilon-per-job = 1",
                "mode = patient-local, epsilon = 2, sampling-rate = 0.1"),
            Is.EqualTo((int)ExitCode.Refused));
        Assert.That(_output.ToString(), Does.Contain("FA-6010  epsilon-lifetime"));
    }

    [Test]
    public async Task A_policy_that_is_not_there_allows_nothing()
    {
        File.WriteAllText(Path.Combine(_folder, "job.conf"), "job { name = small, target = y }");
        Assert.That(
            await Run("policy", "test", "--policy", "no-policy.conf", "--job", Path.Combine(_folder, "job.conf")),
            Is.EqualTo((int)ExitCode.Refused));
        Assert.That(_progress.ToString(), Does.Contain("FA-6034"));
    }

    [Test]
    [Category("Slow")]
    public async Task A_plan_says_noise_epsilon_by_round_and_what_it_means()
    {
        File.WriteAllText(Path.Combine(_folder, "job.conf"),
            "job { name = small, target = y, privacy { mode = patient-local, epsilon = 2, sampling-rate = 0.1 }\n"
                + "training.algorithm = dp-sgd }");
        Assert.That(await Run("privacy", "plan", Path.Combine(_folder, "job.conf"), "--json"), Is.Zero,
            _progress.ToString());
        var document = JsonNode.Parse(_output.ToString())!;
        Assert.That((double)document["epsilon"]!, Is.InRange(1.999, 2));
        Assert.That((double)document["found"]!, Is.InRange(0.01, 0.05));
        Assert.That((long)document["releases"]!, Is.EqualTo(74), "60 rounds, 2 counts, 5 for the mean risk, 7 spare");
        Assert.That(document["signalToNoise"], Is.Null);

        Assert.That(await Run("privacy", "plan", Path.Combine(_folder, "job.conf"), "--set", "job.privacy.mode=off"),
            Is.EqualTo((int)ExitCode.BadInput));
        Assert.That(_progress.ToString(), Does.Contain("note: The file's job.privacy.epsilon is ignored"));
    }

    [TestCase("", "would take part", ExitCode.Done)]
    [TestCase("minimum-patients = 100", "no number of patients (job.patients)", ExitCode.Refused)]
    [TestCase("algorithms = [fedavg]", "sum, in the job's sums of counts", ExitCode.Refused)]
    [TestCase("nominal-patients = 5000", "would take part", ExitCode.Done)]
    [TestCase("maximum-rounds = 5", "FA-6015", ExitCode.Refused)]
    public async Task A_job_that_leaves_its_inputs_open_gets_the_answer_of_the_node(
        string rule, string says, ExitCode expected)
    {
        var (policy, job) = (Path.Combine(_folder, "policy.conf"), Path.Combine(_folder, "job.conf"));
        File.WriteAllText(policy,
            $"policy {{ scope = ward, nominal-patients = 2000, maximum-access = trusted\n{rule} }}");
        File.WriteAllText(job, "job { name = small, target = y, inputs = [age], training.algorithm = fedavg }");

        var exit = await Run("policy", "test", "--policy", policy, "--job", job);

        Assert.That((ExitCode)exit, Is.EqualTo(expected), $"{_output}{_progress}");
        Assert.That(_output.ToString(), Does.Contain(says));
    }

    [Test]
    public async Task Help_ends_with_an_example([Values("plan", "create", "status", "reconcile")] string command)
    {
        Assert.That(await Run("privacy", command, "--help"), Is.Zero);
        Assert.That(_output.ToString(), Does.Contain($"Example:\n  fedactors privacy {command}"));
    }

    private Task<int> Test(string rules, string privacy, params string[] more)
    {
        var (policy, job) = (Path.Combine(_folder, "policy.conf"), Path.Combine(_folder, "job.conf"));
        File.WriteAllText(policy, $"policy {{\nscope = ward\nnominal-patients = 2000\n{rules}\n}}");
        var training = privacy.Contains("sampling-rate", StringComparison.Ordinal) ? "training.algorithm = dp-sgd" : "";
        File.WriteAllText(
            job, $"job {{ name = small, target = y, patients = 2000, privacy {{ {privacy} }}\n{training} }}");
        return Run(["policy", "test", "--policy", policy, "--job", job, .. more]);
    }

    private Task<int> Run(params string[] arguments)
    {
        _output.GetStringBuilder().Clear();
        var terminal = new Terminal(
            Terminal.CreateConsole(_output, plain: true, colours: false),
            Terminal.CreateConsole(_progress, plain: true, colours: false), IsLive: false,
            _ => null, TimeProvider.System);
        return new AllCommands(terminal, (_, _, _, _) => throw new InvalidOperationException("Nobody trains here."))
            .RunAsync(arguments);
    }
}
