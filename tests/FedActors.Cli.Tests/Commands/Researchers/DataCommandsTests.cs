using System.Globalization;
using System.Text.Json.Nodes;

namespace FedActors.Cli.Tests.Commands.Researchers;

/// <summary>The commands that take a researcher from her own files to predictions for new patients.</summary>
[Category("Slow")]
public sealed class DataCommandsTests
{
    private string _folder = "";

    [SetUp]
    public void MakeFolder() => _folder = Directory.CreateTempSubdirectory("fedactors-data-").FullName;

    [TearDown]
    public void RemoveFolder() => Directory.Delete(_folder, recursive: true);

    [Test]
    public void A_folder_with_one_file_for_each_hospital_gives_a_model_that_predicts()
    {
        string[] hospitals = ["bonn", "kiel", "ulm"];
        foreach (var hospital in hospitals)
            WritePatients($"exports/{hospital}/patients.csv");

        Assert.That(Run("data", "describe", In("exports"), "--write", In("job.conf"), "--target", "died"),
            Does.Contain("300 rows, 3 columns").And.Not.Contain("simulates three"));
        Run("simulate", In("job.conf"), "--out", In("out"), "--rounds", "10");
        File.WriteAllText(In("new.csv"), "age,sex\n42,F\n78,F\n");
        Run("predict", In("out"), "--data", In("new.csv"), "--out", In("answers.csv"), "--json");

        var summary = JsonNode.Parse(File.ReadAllText(In("out/summary.json")))!;
        Assert.That(
            summary["alone"]!["byHospital"]!.AsArray().Select(one => (string)one!["hospital"]!), Is.EqualTo(hospitals));
        var answers = File.ReadAllLines(In("answers.csv")).Select(line => line.Split(',')).ToList();
        Assert.That(answers[0][..3], Is.EqualTo((string[])["age", "sex", "prediction"]));
        Assert.That(double.Parse(answers[1][2], CultureInfo.InvariantCulture), Is.InRange(0, 0.2));
        Assert.That(double.Parse(answers[2][2], CultureInfo.InvariantCulture), Is.InRange(0.8, 1));
    }

    [TestCase("0", "yes", "75% yes")]
    [TestCase("no", "yes", "75% yes")]
    [TestCase("1", "no", "25% yes")]
    [TestCase("x", "no", "25% yes")]
    public void The_advice_for_one_value_among_empty_cells_keeps_its_meaning(string value, string empty, string share)
    {
        File.WriteAllText(In("forms.csv"), $"age,complete\n50,{value}\n61,\n72,\n43,\n");

        var remark = DescribeLastColumn(In("forms.csv"), "remark");

        Assert.That(remark, Does.Contain($"If empty means {empty},"));
        Assert.That(remark.Contains("IS NOT NULL"), Is.EqualTo(value == "x"));
        var query = $"{remark.Split("write: ")[1].TrimEnd('.')} FROM '{In("forms.csv")}'";
        Assert.That(DescribeLastColumn($"--query={query}", "values"), Is.EqualTo(share));

        static string DescribeLastColumn(string table, string key) =>
            (string)JsonNode.Parse(Run("data", "describe", table, "--json"))!["columns"]!.AsArray()[^1]![key]!;
    }

    [Test]
    public void Results_jobs_and_hidden_files_in_a_folder_are_not_tables()
    {
        WritePatients("patients.csv");
        Run("data", "describe", In("."), "--write", In("job.conf"), "--target", "died");
        Run("simulate", In("job.conf"), "--out", In("out"), "--rounds", "2");
        File.WriteAllText(In(".DS_Store"), "");
        File.WriteAllText(In("README.txt"), "Exported on Monday.");
        WritePatients("kiel/patients.csv");
        File.WriteAllText(In("kiel/report.html"), "The quality of the data");

        Assert.That(Run("data", "describe", In(".")), Does.Contain("200 rows, 3 columns"));
    }

    [Test]
    public void A_prediction_takes_only_a_declared_code_for_a_missing_value()
    {
        WritePatients("patients.csv");
        Run("data", "describe", In("patients.csv"), "--write", In("job.conf"), "--target", "died");
        File.AppendAllText(In("job.dictionary.conf"), "dictionary.age.missing = [999]");
        Run("simulate", In("job.conf"), "--out", In("out"), "--no-comparison");

        string Predict(string age) =>
            Run("predict", In("out"), "--json", "--query", $"SELECT {age} AS age, 'F' AS sex");

        Assert.That(Predict("999"), Is.EqualTo(Predict("NULL::int")));
        Assert.That(Predict("888"), Does.Contain("are used unchanged"));
    }

    [Test]
    public void A_first_job_says_that_it_makes_up_hospitals_and_never_replaces_a_file()
    {
        WritePatients("patients.csv");
        string[] command = ["data", "describe", In("patients.csv"), "--write", In("job.conf"), "--target", "died"];
        Assert.That(Run(command), Does.Contain("the job simulates three"));
        File.WriteAllText(In("job.conf"), "my changes");
        Assert.That(Fedactors.RunHere(command).Error, Does.Contain("already exists"));
        Assert.That(File.ReadAllText(In("job.conf")), Is.EqualTo("my changes"));
    }

    // With steps of the usual length, the model expected 77 cases instead of 17.
    [Test]
    public void The_default_training_predicts_a_rare_outcome_as_often_as_it_occurs()
    {
        var query = "SELECT 'h' || range % 3 AS hospital, (range * 37 % 101) / 50 AS x, false AS held_out, "
            + "range * 7919 % 10007 < 15 * exp(x) AS sick FROM range(10007)";
        File.WriteAllText(
            In("job.conf"),
            $$"""job { name = rare, target = sick, data.query = "{{query}} UNION ALL SELECT NULL, range, true, range = 0 FROM range(2)" }""");
        Run("simulate", In("job.conf"), "--out", In("out"), "--no-comparison");
        Run("predict", In("out"), "--query", $"SELECT x, sick::INT AS sick FROM ({query})", "--out", In("answers.csv"));
        var rows = File.ReadLines(In("answers.csv")).Skip(1).Select(line => line.Split(',')).ToList();
        double Sum(int column) => rows.Sum(row => double.Parse(row[column], CultureInfo.InvariantCulture));
        Assert.That(Sum(2), Is.EqualTo(Sum(1)).Within(15).Percent);
    }

    // Longer steps for the weights, too, let the loss of such a table go up and down, and could invert the model.
    [Test]
    public void A_few_patients_at_high_risk_do_not_make_the_training_for_a_rare_outcome_oscillate()
    {
        var inputs = string.Join(", ", Enumerable.Range(1, 8)
            .Select(k => $"hash(range * {2 * k + 31}) % 1000 / 290 + 12 * (range % 125 = 0)::INT AS x{k}"));
        File.WriteAllText(In("job.conf"), $$"""
            job { name = risk, target = sick
              data.query = "SELECT 'h' || range % 3 AS hospital, {{inputs}}, range % 625 IN (0, 125) OR range % 1999 = 7 AS sick FROM range(20000)" }
            """);
        Run("simulate", In("job.conf"), "--out", In("out"), "--no-comparison");
        Assert.That(
            File.ReadLines(In("out/rounds.jsonl")).TakeLast(20).Select(line => (double)JsonNode.Parse(line)!["loss"]!),
            Is.Ordered.Descending);
    }

    [TestCase("", "--json")]
    [TestCase("--json")]
    public void An_option_whose_variable_was_empty_is_refused(params string[] rest)
    {
        var (exit, output, _) = Fedactors.RunHere(["job", "export", "small", "--out", .. rest]);
        Assert.That((exit, output.Contains("FA-9001", StringComparison.Ordinal)), Is.EqualTo((4, false)));
    }

    [TestCase("office", "catch-up", "")]
    [TestCase("simulate", "")]
    public void An_empty_argument_is_refused(params string[] words)
    {
        var (exit, output, _) = Fedactors.RunHere([.. words, "--json"]);
        Assert.That((exit, output.Contains("has no value", StringComparison.Ordinal)), Is.EqualTo((4, true)));
    }

    [Test]
    public void A_prediction_for_a_value_that_the_model_never_saw_gets_a_note()
    {
        WritePatients("patients.csv");
        Run("data", "describe", "--write", In("job.conf"), "--target", "died",
            "--query", $"SELECT age, sex = 'M' AS male, died FROM '{In("patients.csv")}'");
        Run("simulate", In("job.conf"), "--out", In("out"), "--rounds", "3", "--no-comparison");
        Assert.That(Run("predict", In("out"), "--query", "FROM (VALUES (50, 1), (50, 2), (5000, 0)) t(age, male)"),
            Does.Contain("'male' that are far from the training data: 1.")
                .And.Contain("'age' that are far from the training data: 1."));
        Assert.That(Run("predict", In("out"), "--query", "FROM (VALUES (50, 1), (50, NULL)) t(age, male)"),
            Does.Contain("Empty cells in 'male': 1.").And.Contain("If empty means no"));
    }

    [Test]
    public void A_prediction_for_a_row_that_the_training_would_leave_out_gets_a_note()
    {
        WritePatients("patients.csv");
        File.WriteAllText(In("job.conf"), """
            job { name = age, formula = "died ~ age"
              data.query = "SELECT 'h' || row_number() OVER () % 3 AS hospital, age, died FROM 'patients.csv'" }
            """);
        Run("simulate", In("job.conf"), "--out", In("out"), "--no-comparison");
        Assert.That(Run("predict", In("out"), "--query", "FROM (VALUES (50), (NULL)) t(age)"),
            Does.Contain("Rows with no value in 'age': 1."));
    }

    [Test]
    public void Another_horizon_needs_no_other_folder_and_one_beyond_all_patients_gets_a_note()
    {
        File.WriteAllText(In("job.conf"), """
            job { name = days, target { time = days, event = died }, model.kind = cox, training.rounds = 2
              data.query = "SELECT 'h' || range % 3 AS hospital, range % 7 AS x, range / 4 AS days, range % 2 AS died FROM range(400)" }
            """);
        string Simulate(int horizon) => Fedactors.RunHere(
            "simulate", In("job.conf"), "--out", In("out"), "--no-comparison", "--set", $"job.times=[{horizon}]").Error;
        Assert.That(Simulate(1825), Does.Contain("no risk at or after time 1825"));
        Assert.That(Simulate(28), Does.Not.Contain("no risk"));
        Assert.That(Run("predict", In("out"), "--query", "SELECT 1 AS x"), Does.Contain("by 'days' = 28."));
    }

    [Test]
    public void A_prediction_reads_yes_and_no_beside_other_words_and_names_points_that_separate_thousands()
    {
        WritePatients("patients.csv");
        Run("data", "describe", "--write", In("job.conf"), "--target", "died",
            "--query", $"SELECT age, sex = 'M' AS male, died FROM '{In("patients.csv")}'");
        Run("simulate", In("job.conf"), "--out", In("out"), "--rounds", "3", "--no-comparison");
        File.WriteAllText(In("numbers.csv"), "age,male\n50,1\n50,0\n50,\n");
        File.WriteAllText(In("words.csv"), "age,male\n50,yes\n50,no\n50,NA\n");
        File.WriteAllText(In("german.csv"), "age;male;crea\n1.125;1;0,9\n");
        string Answers(string file) => Fedactors.RunHere("predict", In("out"), "--data", In(file), "--json").Output;

        Assert.That(Answers("words.csv"), Is.EqualTo(Answers("numbers.csv")).And.Not.Empty);
        Assert.That(Fedactors.RunHere("predict", In("out"), "--data", In("german.csv")).Error,
            Does.Contain("FA-2005").And.Contain("separate thousands"));
    }

    [Test]
    public void Several_JSON_files_are_described_by_their_names_or_by_their_folder()
    {
        string[] files = [In("exports/a.ndjson"), In("exports/b.ndjson")];
        Directory.CreateDirectory(In("exports"));
        File.WriteAllText(In("exports/README.md"), "Exported on Monday.");
        foreach (var file in files)
            File.WriteAllLines(
                file, Enumerable.Range(0, 30).Select(i => $$"""{"age": {{40 + i % 7}}, "died": {{i % 2}}}"""));

        Assert.That(Run(["data", "describe", .. files]), Does.Contain("60 rows, 2 columns"));
        Assert.That(Run("data", "describe", In("exports"), "--write", In("job.conf"), "--target", "died"),
            Does.Contain("60 rows, 2 columns"));
        Run("simulate", In("job.conf"), "--set", "job.analysis=describe", "--out", In("out"));
        Assert.That(File.ReadAllText(In("job.conf")),
            Does.Contain("true) AS hospital").And.Not.Contain("participation.minimum"));
    }

    [Test]
    public void A_prediction_repeats_the_ids_of_a_JSON_file_as_they_are()
    {
        WritePatients("patients.csv");
        Run("data", "describe", "--write", In("job.conf"), "--target", "died", "--query",
            $"SELECT age, died FROM '{In("patients.csv")}'");
        Run("simulate", In("job.conf"), "--out", In("out"), "--rounds", "3", "--no-comparison");
        File.WriteAllText(In("new.ndjson"), """
            {"id": "01-02-03", "case": 123456789012345678901234, "key": "AB000000-0000-0000-0000-000000000000", "age": 50}
            """);
        Assert.That(Run("predict", In("out"), "--data", In("new.ndjson")),
            Does.Contain("01-02-03,123456789012345678901234,AB000000-0000-0000-0000-000000000000,50,0."));
    }

    [Test]
    public void Rows_that_a_join_has_repeated_get_a_note()
    {
        File.WriteAllText(In("job.conf"), """"
            job { name = twice, target = died, training.rounds = 1, data.query = """
              SELECT a.range AS patient, 'h' || a.range % 3 AS hospital, a.range % 17 AS x, a.range % 2 AS died
              FROM range(90) a, range(2)""" }
            """");
        Assert.That(Run("simulate", In("job.conf"), "--out", In("out"), "--no-comparison"),
            Does.Contain("90 rows are exact copies of another row of the same patient"));
    }

    [Test]
    public void A_horizon_for_a_model_without_times_is_refused()
    {
        WritePatients("patients.csv");
        Run("data", "describe", In("patients.csv"), "--write", In("job.conf"), "--target", "died");
        Assert.That(Fedactors.RunHere("simulate", In("job.conf"), "--out", In("out"), "--set", "job.times=[5]").Error,
            Does.Contain("Only cox predicts a risk by a given time"));
    }

    private string In(string name) => Path.Combine(_folder, name);

    // Most patients above 60 have died.
    private void WritePatients(string name)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(In(name))!);
        File.WriteAllLines(In(name), Enumerable.Range(0, 100)
            .Select(i => $"{40 + i % 41};{"FM"[i % 2]};{(i % 41 + i % 11 > 25 ? "yes" : "no")}")
            .Prepend("age;sex;died"));
    }

    private static string Run(params string[] arguments)
    {
        var (exit, output, error) = Fedactors.RunHere(arguments);
        Assert.That(exit, Is.Zero, error);
        return output + error;
    }
}
