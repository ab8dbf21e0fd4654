using System.Text.Json.Nodes;

namespace FedActors.Cli.Tests;

/// <summary>A researcher runs one job several times: over parts, seeds and settings, or from an earlier
/// result.</summary>
[Category("Slow")]
public sealed class StudyTests
{
    private const int Patients = 240;

    private string _folder = "";

    [SetUp]
    public void WriteJob()
    {
        _folder = Directory.CreateTempSubdirectory("fedactors-study-").FullName;
        File.WriteAllText(Path.Combine(_folder, "job.conf"), $$""""
            job {
              name = study, seed = 7, target = ill, model.kind = logistic-regression, training { algorithm = fedavg, rounds = 3 }
              data.query = """
                SELECT range AS patient, 'h' || range % 3 AS hospital, range % 41 AS age, age % 2 AS male,
                       1 - male AS female, age + range % 23 > 30 AS ill FROM range({{Patients}})
              """
            }
            """");
    }

    [TearDown]
    public void RemoveFolder() => Directory.Delete(_folder, recursive: true);

    [Test]
    public void A_study_does_not_count_an_earlier_run_with_more_rounds()
    {
        Rows("--repeat", "2");
        Assert.That(Simulate("--repeat", "2", "--rounds", "1").Error, Does.Contain("FA-3003"));
    }

    [TestCase(2 * Patients, true)]
    [TestCase(Patients, false)]
    public void A_sweep_over_queries_says_if_they_test_different_patients(int others, bool differs)
    {
        static string Query(int patients, int limit) => "\"SELECT range AS patient, 'h' || range % 3 AS hospital, "
            + $"range % 41 AS age, age + range % 23 > {limit} AS ill FROM range({patients})\"";
        var (exit, output, error) = Simulate("--sweep", $"job.data.query={Query(Patients, 30)},{Query(others, 31)}");
        Assert.That(exit, Is.Zero, error);
        Assert.That(output.Contains("evaluated on different patients", StringComparison.Ordinal), Is.EqualTo(differs));
    }

    [Test]
    public void Each_patient_tests_once_and_the_table_gives_the_mean_of_the_parts_with_its_interval()
    {
        var auroc = Rows("--folds", "3").Single()!["federated"]!["auroc"]!;

        var parts = Enumerable.Range(1, 3).Select(part => Summary($"seed7-part{part}of3")["federated"]!).ToList();
        Assert.That(parts.Sum(part => (int)part["n"]!), Is.EqualTo(Patients));
        var values = parts.ConvertAll(part => (double)part["auroc"]!);
        var mean = values.Average();
        // 4.30265 is the 97.5 % point of Student's distribution with two degrees of freedom. The runs share patients:
        // Nadeau and Bengio add the ratio of test to training patients, 1/2.
        var half = 4.30265 * Math.Sqrt(values.Sum(value => (value - mean) * (value - mean)) / 2 * (1 / 3.0 + 1 / 2.0));
        Assert.That((double)auroc["mean"]!, Is.EqualTo(mean).Within(1e-12));
        Assert.That((double)auroc["interval"]![0]!, Is.EqualTo(mean - half).Within(1e-5));
    }

    [Test]
    public void A_patient_with_a_further_row_of_no_hospital_tests_once_and_each_report_names_its_part()
    {
        Rows("--folds", "3", "--set", $"job.data.query=SELECT range % {Patients} AS patient, patient % 41 AS age, "
            + $"if(range < {Patients}, 'h' || range % 3, NULL) AS hospital, age + patient % 23 > 30 AS ill FROM "
            + $"range({Patients + 50})");
        Assert.That(Enumerable.Range(1, 3).Sum(part => (int)Summary($"seed7-part{part}of3")["federated"]!["n"]!),
            Is.EqualTo(Patients));
        Assert.That(File.ReadAllText(Directory.GetFiles(_folder, "report.html", SearchOption.AllDirectories)
            .Single(file => file.Contains("part2of3"))), Does.Contain("--folds 3  # part 2"));
    }

    [TestCase("--repeat", "2", "seed7", "seed8")]
    [TestCase("--sweep", "job.seed=3,4", "seed=3-seed3", "seed=4-seed4")]
    public void Seeds_begin_with_the_seed_of_the_job_and_give_different_models(
        string option, string value, string first, string second)
    {
        Rows(option, value);
        Assert.That((string?)Summary(first)["weightsSha256"],
            Is.Not.EqualTo((string?)Summary(second)["weightsSha256"]));
    }

    [TestCase("--seed", "3", "--set", "job.seed=4")]
    [TestCase("--set", "job.seed=3", "--sweep", "job.seed=4,5")]
    [TestCase("--seed", "3", "--sweep", "job.seed=4,5")]
    public void Two_options_that_set_the_same_key_are_refused(params string[] options)
    {
        var (exit, _, error) = Simulate(options);

        Assert.That(exit, Is.EqualTo(4));
        Assert.That(error, Does.Contain("Two options set job.seed"));
    }

    [Test]
    public void A_setting_that_fails_has_its_row_and_the_other_settings_still_run()
    {
        var (exit, output, error) = Simulate("--sweep", "job.inputs=[age,unknown],[age,male]", "--json");
        Assert.That(exit, Is.EqualTo(4), error);
        Assert.That(JsonNode.Parse(output)!.AsArray()
            .Select(row => ((string?)row!["setting"], (int)row["runs"]!, (string?)row["failed"])),
            Is.EqualTo(new[] { ("job.inputs=[age,unknown]", 0, "FA-2003"), ("job.inputs=[age,male]", 1, null) }));
    }

    [TestCase("logistic-regression", "ill")]
    [TestCase("linear-regression", "age")]
    [TestCase("mlp", "age")]
    [TestCase("cox", "{ time = age, event = ill }")]
    [TestCase("softmax", "{ column = male, classes = [\"0\", \"1\"] }")]
    public void A_finished_study_gives_the_same_table_again(string kind, string target)
    {
        string[] options = ["--set", $"job.model.kind={kind}", "--set", $"job.target={target}", "--folds", "2"];
        if (kind == "cox")
            options = [.. options, "--set", "job.training={ algorithm = newton, rounds = 30 }"];
        var first = Rows(options).ToJsonString();
        Assert.That(Rows(options).ToJsonString(), Is.EqualTo(first));
    }

    [Test]
    public void Sweeps_get_separate_folders_for_other_keys_and_for_values_with_special_characters()
    {
        Rows("--sweep", "job.training.l2=0.1,1");
        Rows("--sweep", "job.training.learning-rate=0.1,1");
        Assert.That(Rows("--sweep", "job.data.title=\"年, 齢\",\"血, 圧\""), Has.Count.EqualTo(2));
        Assert.That(Directory.GetDirectories(Path.Combine(_folder, "out")), Has.Length.EqualTo(6));
    }

    [Test]
    public void The_table_compares_the_models_and_says_if_some_runs_lack_a_metric()
    {
        var job = Path.Combine(_folder, "job.conf");
        File.WriteAllText(
            job, File.ReadAllText(job).Replace("age + range % 23 > 30", "range < 3", StringComparison.Ordinal));
        var (exit, output, error) = Fedactors.RunHere(
            "simulate", job, "--out", Path.Combine(_folder, "out"), "--folds", "4", "--set", "job.minimum-count=1");
        Assert.That(exit, Is.Zero, error);
        Assert.That(error, Does.Not.Contain("a minimum-count below the policy's"));
        Assert.That(output, Does.Contain("pooled").And.Contain("alone").And.Match(@"\d\)? from [123]\b"));
    }

    [Test]
    public void A_wrong_value_is_refused_before_the_first_run()
    {
        var (exit, _, error) = Simulate("--sweep", "job.training.l2=1,-1");
        Assert.That((exit, Directory.Exists(Path.Combine(_folder, "out"))), Is.EqualTo((4, false)), error);
    }

    [TestCase("--seed 8", "Set job.seed to 7.")]
    [TestCase("--folds 2", "--folds")]
    [TestCase("--set job.inputs=[male]", "the input 'age'")]
    public void A_job_cannot_start_from_a_model_with_other_test_patients_or_other_inputs(string options, string why)
    {
        Simulate();
        var (exit, _, error) = Further(options.Split(' '));
        Assert.That(exit, Is.EqualTo(4));
        Assert.That(error, Does.Contain("FA-4008").And.Contain(why));
    }

    [Test]
    public void Epsilon_says_that_it_does_not_cover_the_model_that_the_job_started_from()
    {
        string[] scaled = ["--set", "job.inputs=[age]"];
        Simulate(scaled);
        var (_, output, error) = Further([.. scaled, "--set", "job.privacy={ mode = patient-local, epsilon = 1 }"]);
        Assert.That(output, Does.Contain("Epsilon does not cover the model of 'out'"), error);
    }

    [Test]
    public void A_finished_run_gets_its_comparison_later_and_is_not_reused_for_other_held_out_patients()
    {
        var job = Path.Combine(_folder, "job.conf");
        File.WriteAllText(job,
            File.ReadAllText(job).Replace(" AS ill", " AS ill, range >= 150 AS held_out", StringComparison.Ordinal));
        Simulate();
        var model = (string?)Summary("")["weightsSha256"];
        Assert.That(Summary("")["warnings"]!.ToJsonString(), Does.Contain("FA-4033"));

        Fedactors.RunHere("simulate", job, "--out", Path.Combine(_folder, "out"));
        Assert.That((double?)Summary("")["pooled"]!["auroc"], Is.GreaterThan(0.5));

        File.WriteAllText(
            job, File.ReadAllText(job).Replace($"range({Patients})", "range(200)", StringComparison.Ordinal));
        // The hospitals have evaluated the model on these patients, so the journal belongs to other data.
        Assert.That(Simulate().Error, Does.Contain("FA-3003").And.Contain("--fresh"));
        Assert.That((string?)Summary("")["weightsSha256"], Is.EqualTo(model));
    }

    [Test]
    public void The_interval_of_a_linear_regression_follows_Students_distribution()
    {
        var job = Path.Combine(_folder, "job.conf");
        File.WriteAllText(job,
            File.ReadAllText(job).Replace(" AS ill", " AS ill, range >= 12 AS held_out", StringComparison.Ordinal));
        Simulate("--set", "job={ model.kind = linear-regression, target = age, inputs = [male] }",
            "--set", "job.training={ algorithm = newton, l2 = 0 }");
        var male = ReadLastTerm();
        // The ages 0 to 11 give the estimate 1 and the error sqrt(14 / 3). 2.228139 is the 97.5 % point for 10 degrees.
        Assert.That((double)male["high"]!, Is.EqualTo(1 + 2.228139 * Math.Sqrt(14 / 3.0)).Within(1e-4));
    }

    [Test]
    public void Newton_finds_the_pooled_fit_although_one_small_hospital_has_unusual_patients()
    {
        const int All = 600;
        static double X(int row) => row % 17 + (row < 12 ? 300 : 0);
        static double Y(int row) => row % 5 + (row < 12 ? 2 : row % 17);
        Simulate("--set", "job={ model.kind = linear-regression, target = y, inputs = [x] }",
            "--set", "job.training={ algorithm = newton, l2 = 0 }",
            "--set", "job.data.query=SELECT range AS patient, if(range < 12, 'renal', 'h' || range % 3) AS hospital, "
                + "range % 17 + if(range < 12, 300, 0) AS x, range % 5 + if(range < 12, 2, range % 17) AS y, "
                + $"range >= {All} AS held_out FROM range({All + 50})");

        var rows = Enumerable.Range(0, All).ToList();
        var mean = rows.Average(X);
        var slope = rows.Sum(row => (X(row) - mean) * Y(row)) / rows.Sum(row => (X(row) - mean) * (X(row) - mean));
        // The hospital confounds x, so only the predictions show its slope.
        var line = MadeUpClinic.Run(
            "predict", Path.Combine(_folder, "out"), "--query", "FROM (VALUES (0), (100)) t(x)")["predictions"]!;
        Assert.That(((double)line[1]! - (double)line[0]!) / 100, Is.EqualTo(slope).Within(1e-4).Percent);
        Assert.That(ReadLastTerm()["estimate"], Is.Null);
    }

    [Test]
    public void Newton_finds_the_hazard_ratio_of_a_rare_input_with_a_strong_effect()
    {
        var (exit, _, error) = Simulate("--set", "job={ model.kind = cox, target { time = days, event = died } }",
            "--set", "job.training={ algorithm = newton, l2 = 0, rounds = 15 }",
            "--set", "job.data.query=SELECT range AS patient, 'h' || range % 3 AS hospital, range % 37 = 0 AS shock, "
                + "-ln((hash(range) % 9973 + 1) / 9974) * if(shock, 5, 100) AS days, range % 4 > 0 AS died FROM "
                + "range(3000)");
        Assert.That(exit, Is.Zero, error);
        Assert.That((double)ReadLastTerm()["estimate"]!, Is.EqualTo(Math.Log(20)).Within(0.4));
        Assert.That(Summary("")["warnings"]!.AsArray(), Is.Empty);
    }

    [TestCase(6, true)]
    [TestCase(40, false)]
    public void An_input_of_few_patients_with_several_records_has_no_reliable_interval(int treated, bool warns)
    {
        Simulate("--set",
            $"job.data.query=SELECT range // 8 AS patient, 'h' || patient % 3 AS hospital, patient % 41 AS age, "
            + $"patient < {treated} AS drug, hash(range) % 2 = 0 AS ill, patient > 150 AS held_out FROM range(1600)");
        Assert.That(Summary("")["warnings"]!.ToJsonString().Contains("FA-4065"), Is.EqualTo(warns));
    }

    private (int Exit, string Output, string Error) Further(params string[] options) => Fedactors.RunHere(
    [
        "simulate", Path.Combine(_folder, "job.conf"), "--out", Path.Combine(_folder, "further"), "--no-comparison",
        "--set", "job.name=further", "--set", "job.start-from=out", .. options,
    ]);

    private (int Exit, string Output, string Error) Simulate(params string[] options) => Fedactors.RunHere(
        ["simulate", Path.Combine(_folder, "job.conf"), "--out", Path.Combine(_folder, "out"), "--no-comparison",
            .. options]);

    private JsonArray Rows(params string[] options)
    {
        var (exit, output, error) = Simulate([.. options, "--json"]);
        Assert.That(exit, Is.Zero, error);
        return JsonNode.Parse(output)!.AsArray();
    }

    private JsonNode ReadLastTerm() =>
        JsonNode.Parse(File.ReadAllText(Path.Combine(_folder, "out", "result.json")))!["terms"]!.AsArray()[^1]!;

    private JsonNode Summary(string run) =>
        JsonNode.Parse(File.ReadAllText(Path.Combine(_folder, "out", run, "summary.json")))!;
}
