using System.Globalization;
using System.Text.Json.Nodes;
using FedActors.Cli.Commands;
using FedActors.Cli.Shell;
using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Privacy.Ledgers;
using FedActors.Protocol.Faults;

namespace FedActors.Cli.Tests.Commands.DataOfficers;

public sealed class PrivacyCommandsTests
{
    private StringWriter _output = null!;
    private StringWriter _progress = null!;
    private string _file = null!;

    [SetUp]
    public void Begin() =>
        (_output, _progress, _file) = (new StringWriter(), new StringWriter(), Path.GetTempFileName());

    [TearDown]
    public void Clean() => File.Delete(_file);

    [TestCase("rdp")]
    [TestCase("rdp-integer")]
    public async Task Epsilon_is_what_the_named_accountant_says(string name)
    {
        var exit = await Run(
            "epsilon", "--sampling-rate", "0.01", "--noise-multiplier", "1.1", "--steps", "1000", "--delta", "1e-6",
            "--accountant", name, "--json");

        var accountant = name == "rdp" ? RdpAccountant.Standard : RdpAccountant.Integer;
        var spent = accountant.Compose(new DpEvent.SampledGaussian(0.01, 1.1, 1000)).ComputeSpent(1e-6);
        var document = JsonNode.Parse(_output.ToString())!;
        Assert.That(exit, Is.Zero);
        Assert.That((double)document["epsilon"]!, Is.EqualTo(spent.Epsilon));
        Assert.That((double)document["delta"]!, Is.EqualTo(1e-6));
        Assert.That((string)document["accountant"]!, Is.EqualTo(name));
        Assert.That((double?)document["order"], Is.EqualTo(spent.Order));
    }

    [Test]
    public async Task Results_are_appended_to_the_columns_of_the_input_file_and_numbers_round_trip()
    {
        File.WriteAllText(_file,
            "note,sampling_rate,noise_multiplier,steps,delta\n\"a, b\",0.01,1.1,1000,1e-6\nplain,1,2,10,1e-5\n");
        var exit = await Run("epsilon", "--from", _file);

        var lines = _output.ToString().TrimEnd('\n').Split('\n');
        Assert.That(exit, Is.Zero);
        Assert.That(lines, Has.Length.EqualTo(3));
        Assert.That(lines[0], Is.EqualTo("note,sampling_rate,noise_multiplier,steps,delta,epsilon,accountant,order"));
        Assert.That(lines[1], Does.StartWith("\"a, b\",0.01,1.1,1000,1e-6,"));
        Assert.That(
            double.Parse(lines[2].Split(',')[5], CultureInfo.InvariantCulture),
            Is.EqualTo(
                RdpAccountant.Standard.Compose(new DpEvent.SampledGaussian(1, 2, 10)).ComputeSpent(1e-5).Epsilon));
    }

    [Test]
    public async Task The_events_of_a_ledger_and_of_a_plan_as_a_file_give_the_epsilon_that_was_charged()
    {
        var release = new DpEvent.SampledGaussian(0.1, 2, 5);
        var terms = PrivacyTerms.Of(release, 3, 1e-6);
        File.WriteAllText(_file,
            "job { name = small, target = y, privacy { mode = patient-local, epsilon = 2, sampling-rate = 0.1 }\n"
                + "training.algorithm = dp-sgd }");
        Assert.That(await Run("plan", _file, "--json"), Is.Zero, _progress.ToString());
        var plan = JsonNode.Parse(_output.ToString())!;
        _output.GetStringBuilder().Clear();
        File.WriteAllLines(_file,
        [
            "sampling_rate,noise_multiplier,steps,delta,accountant",
            Line(release.SamplingRate, release.NoiseMultiplier, terms.Releases * release.Steps, 1e-6, "rdp-integer"),
            Line((double)plan["samplingRate"]!, (double)plan["noiseMultiplier"]!,
                (long)plan["releases"]! * (long)plan["stepsPerRound"]!, (double)plan["delta"]!, "rdp-integer"),
        ]);

        Assert.That(await Run("epsilon", "--from", _file), Is.Zero, _progress.ToString());

        Assert.That(Rows().Select(row => double.Parse(row[5], CultureInfo.InvariantCulture)),
            Is.EqualTo(new[] { terms.Cost.Epsilon, (double)plan["epsilon"]! }).Within(1e-8));

        static string Line(double rate, double noise, long steps, double delta, string accountant) =>
            string.Create(CultureInfo.InvariantCulture, $"{rate:R},{noise:R},{steps},{delta:R},{accountant}");
    }

    // The printed rows, without the header.
    private string[][] Rows() =>
        [.. _output.ToString().TrimEnd('\n').Split('\n').Skip(1).Select(line => line.Split(','))];

    [Test]
    public async Task Every_bad_row_is_reported_with_its_line_and_column_and_nothing_is_printed()
    {
        File.WriteAllText(_file, "steps,delta\n1,1e-5\n-1,1e-5\n1,word\n1,1e-5,9\n");
        var exit = await Run("epsilon", "--sampling-rate", "1", "--noise-multiplier", "1", "--from", _file);

        Assert.That(exit, Is.EqualTo((int)ExitCode.BadInput));
        Assert.That(_output.ToString(), Is.Empty);
        Assert.That(_progress.ToString(),
            Does.Contain("line 3, column 'steps'").And.Contain("line 4, column 'delta'").And.Contain("line 5"));
    }

    [TestCase("sampling-rate", "0", "FA-6003")]
    [TestCase("noise-multiplier", "-1", "FA-6004")]
    [TestCase("steps", "0", "FA-6005")]
    [TestCase("steps", "1.5", "FA-6005")]
    [TestCase("delta", "1", "FA-6002")]
    [TestCase("delta", "NaN", "FA-6002")]
    [TestCase("accountant", "pld", "FA-1007")]
    public async Task A_bad_value_is_refused_with_its_number_and_exit_code_4(string option, string value, string code)
    {
        var given = new Dictionary<string, string> { ["sampling-rate"] = "0.1", ["steps"] = "10", ["delta"] = "1e-5" };
        given["noise-multiplier"] = "2";
        given[option] = value;
        var exit = await Run(["epsilon", .. given.SelectMany(pair => new[] { $"--{pair.Key}", pair.Value })]);

        Assert.That(exit, Is.EqualTo((int)ExitCode.BadInput));
        Assert.That(_progress.ToString(), Does.Contain(code).And.Contain($"--{option}"));
    }

    [Test]
    public async Task A_missing_option_or_file_is_named()
    {
        Assert.That(await Run("epsilon", "--steps", "1"), Is.EqualTo((int)ExitCode.BadInput));
        Assert.That(_progress.ToString(), Does.Contain("--delta"));
        Assert.That(await Run("epsilon", "--from", "no-such.csv"), Is.EqualTo((int)ExitCode.BadInput));
        Assert.That(_progress.ToString(), Does.Contain("FA-2001"));
    }

    private Task<int> Run(params string[] arguments)
    {
        var terminal = new Terminal(
            Terminal.CreateConsole(_output, plain: true, colours: false),
            Terminal.CreateConsole(_progress, plain: true, colours: false), IsLive: false,
            _ => null, TimeProvider.System);
        return new AllCommands(terminal, (_, _, _, _) => throw new InvalidOperationException("Nobody trains here."))
            .RunAsync(["privacy", .. arguments]);
    }
}
