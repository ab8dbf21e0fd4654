using System.Text.Json.Nodes;
using FedActors.Cli.Output;
using FedActors.Cli.Shell;
using FedActors.Client.JobFiles;
using FedActors.Core.Results;
using FedActors.Hospital.Records;
using FedActors.Learning.Plans;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Measures;

namespace FedActors.Cli.Tests.Results;

/// <summary>What <c>result.json</c> says about patients, and what it must not say.</summary>
[Category("Slow")]
public sealed class JobResultTests
{
    private const string Tuned = "training { algorithm = dp-sgd, learning-rate = 1 }";
    private const string Noise = "privacy { mode = patient-local, epsilon = 8 }, training.rounds = 10";

    // The first hospital is larger than the weight cap. The sick are one in five, and one in two of the treated.
    private const string Large = "SELECT if(i < 4800, 'a', if(i < 5400, 'b', 'c')) AS hospital, i % 2 = 0 AS treated, "
        + "i % 20 IN (0, 2, 4, 6, 8, 1, 3) AS sick, i % 100 < 20 AS held_out FROM range(6000) t(i)";

    [Test]
    public void Without_held_out_patients_the_counts_are_uncapped_and_the_metrics_say_where_they_come_from()
    {
        using var job = Write(Large, "training.l2 = 0, evaluation.held-out = 0");

        var result = Simulate(job);

        Assert.That(ReadCounts(job),
            Is.EqualTo("""{"total":6000,"used":6000,"heldOut":0,"events":2100,"leftOut":[],"hospitals":3}"""));
        Assert.That(result.Evaluation,
            Is.EqualTo(new EvaluatedPatients(HeldOut: false, PublishedCount.Unrounded(6000))));
        Assert.That(result.Metrics!.Auroc, Is.EqualTo((5 / 7.0 + 8 / 13.0) / 2).Within(1e-12));
        Assert.That(result.Warnings.Select(warning => warning.Code), Is.EqualTo(["FA-4081"]));
        // The odds ratio of a table of four counts, with Woolf's interval.
        Assert.That(ReadReport(job), Does.Contain("4.003.57 to 4.49").And.Contain("6,000 training patients"));
        Assert.That(File.ReadAllLines(job.PathOf("out", "patients.csv")), Does.Contain("treated,yes,patients,3000"));
    }

    [Test]
    public void Counts_are_of_persons_and_say_who_was_left_out()
    {
        using var job =
            Write("SELECT 'h' || i % 3 AS hospital, i AS patient, 20 + i // 5 AS age, i >= 250 AS held_out, "
            + "if(i BETWEEN 50 AND 59, NULL, i % 2 = 0) AS sick FROM range(300) t(i), range(2)",
            "where = \"age >= 30\"");

        var result = Simulate(job);

        var flow = result.Patients!;
        double?[] counts = [flow.Total, flow.Used, flow.HeldOut, flow.Events, flow.Rows, flow.Hospitals];
        Assert.That(counts, Is.EqualTo([300, 190, 50, 95, 380, 3]));
        Assert.That(result.Patients!.LeftOut.Select(one => $"{one.Reason}: {one.Patients}"),
            Is.EqualTo(["where: 50", "no value in the target 'sick': 10"]));
        Assert.That((result.Evaluation!.Patients.Value, result.Metrics!.N), Is.EqualTo((50, 100)));
        Assert.That(ReadReport(job), Does.Contain("Only patients with age"));
    }

    [TestCase("train", 20, "about 40 rows from about 20 patients: no value in the target 'sick'")]
    [TestCase("train", 3, "≤7 rows from ≤7 patients")]
    [TestCase("describe", 20, "about 40 rows from about 20 patients: no value in the target 'sick'")]
    public void Lost_rows_of_patients_who_stay_are_named(string analysis, int patients, string says)
    {
        using var job = Write("SELECT 'h' || i % 3 AS hospital, i AS patient, 20 + i % 47 AS age, "
            + $"if(i < {patients} AND k > 0 OR i > 290, NULL, i % 2 = 0) AS sick FROM range(300) t(i), range(3) u(k)",
            $"analysis = {analysis}");

        var warning = Simulate(job).Warnings.Single(one => one.Code == "FA-4093");

        Assert.That(warning.Text, Does.Contain(says));
        Assert.That(warning.Columns, Is.EqualTo(["sick"]));
    }

    [Test]
    public void The_tables_of_an_export_say_that_their_counts_are_rounded()
    {
        var result = new JobResult("job", "regression", []) { MinimumCount = 5 };
        using var text = new StringWriter();

        ResultTablePrinter.PrintTables(Terminal.CreateConsole(text, plain: true, colours: false), result);

        Assert.That($"{text}", Does.Contain("are rounded"));
    }

    [TestCase("if(i = 7, NULL, i % 47)", "", "FA-4094: Missing values of 'x' were replaced by the mean")]
    [TestCase("if(i < 4, NULL, if(i % 7 < 5, 'a', 'b'))", "", "FA-4094: Missing values of 'x' count as the reference")]
    [TestCase("if(i < 6, 999, i % 47)", "", "FA-4086: At 3 hospitals, 'x' has values that are far from the rest")]
    [TestCase("(30 + i % 47) * if(i % 3 = 0, 12, 1)", "", "FA-4108: At one hospital, 'x' is far")]
    [TestCase("300 + i % 47", "", null)]
    public void Filled_in_and_doubtful_values_reach_the_result(string column, string settings, string? says)
    {
        using var job = Write($"SELECT 'h' || i % 3 AS hospital, {column} AS x, i % 2 = 0 AS sick FROM range(300) t(i)",
            settings);

        Assert.That(string.Concat(Simulate(job).Warnings),
            says is null ? Does.Not.Match("FA-4086|FA-4094|FA-4108") : Does.Contain(says));
    }

    [TestCase("i < 4", false)]
    [TestCase("i >= 4", false)]
    [TestCase("i < 5", true)]
    public void An_input_of_yes_and_no_needs_enough_patients_on_each_side(string flag, bool isInput)
    {
        using var job = Write($"SELECT 'h' || i % 3 AS hospital, i AS patient, i % 47 AS age, {flag} AS flag, "
            + "i % 2 = 0 AS sick FROM range(300) t(i), range(3)", "evaluation.held-out = 0");

        var result = Simulate(job);

        Assert.That(result.Model!.ToJsonString().Contains("flag"), Is.EqualTo(isInput));
        Assert.That(string.Concat(result.Warnings).Contains("'flag' is left out"), Is.Not.EqualTo(isInput));
    }

    [Test]
    public void A_description_is_grouped_by_a_column_also_in_the_job_for_a_hub()
    {
        using var job = Write(Large, "analysis = describe, inputs = [treated], by = sick");
        Assert.That(Fedactors.RunHere("simulate", job.JobFile, "--out", job.Out).Error, Does.Contain("by or target"));
        File.WriteAllText(job.JobFile, File.ReadAllText(job.JobFile).Replace("target = sick,", ""));

        Assert.That((string?)Simulate(job).Description!["target"], Is.EqualTo("sick"));
        var sent = JobFile.Open(job.JobFile, []).Read().Settings.Own;
        Assert.That(sent.GetProperty("by").GetString(), Is.EqualTo("sick"));
    }

    [Test]
    public void The_warning_about_lost_patients_names_only_the_columns_with_gaps()
    {
        using var job = Write("SELECT 'h' || i % 3 AS hospital, if(i < 20, NULL, i % 47) AS age, i % 2 = 0 AS sick "
            + "FROM range(300) t(i)", outcome: "formula = \"sick ~ age\"");

        Assert.That(Simulate(job).Warnings.Single(one => one.Code == "FA-4034").Text,
            Is.EqualTo("Training left out some patients: no value in 'age'."));
    }

    [TestCase(0.5, true)]
    [TestCase(0.2, false)]
    [TestCase(0, false)]
    public void A_node_refuses_a_held_out_share_that_its_column_overrules(double share, bool isRefused)
    {
        using var job = Write("SELECT i % 2 = 0 AS sick, i < 9 AS held_out FROM range(90) t(i)",
            "dictionary.sick.type = boolean");
        var file = JobFile.Open(job.JobFile, []);
        var snapshot = PaperStudy.TakeSnapshot(
            file.ReadPatients([]), new(file.Read().Dictionary), holdoutKey: [1]);

        Assert.That(() => snapshot.HoldOut(share),
            isRefused ? Throws.Exception.With.Message.Contains("held-out has no effect") : Throws.Nothing);
    }

    [Test]
    public void A_hospital_without_held_out_patients_adds_no_training_patient_to_the_test()
    {
        using var job = Write($"SELECT * REPLACE (held_out AND hospital = 'b' AS held_out) FROM ({Large})");

        Assert.That(Simulate(job).Evaluation,
            Is.EqualTo(new EvaluatedPatients(HeldOut: true, PublishedCount.Unrounded(120))));
    }

    [Test]
    public void A_small_count_is_null_unless_the_study_has_exact_counts(
        [Values("train", "describe")] string analysis, [Values(1, 5)] int minimum)
    {
        using var job = Write("SELECT 'h' || i % 3 AS hospital, 20 + i % 50 AS age, "
            + "if(i < 3, NULL, i % 2 = 0) AS sick FROM range(300) t(i)",
            $"analysis = {analysis}, minimum-count = {minimum}");

        var result = Simulate(job);

        Assert.That(ReadCounts(job), Does.Match($"total\":300.*patients\":{(minimum == 1 ? "3" : "null")}}}"));
        if (minimum > 1)
            Assert.That(string.Concat(result.Warnings), Does.Not.Contain("3 of").And.Not.Contain("300"));
    }

    [Test]
    public void A_description_has_no_open_sum_and_counts_those_that_the_filter_excludes()
    {
        using var job = Write("SELECT 'h' || i % 3 AS hospital, i % 2 = 0 AS sick, i >= 1000 AS late, "
            + "i < 3 AS rare FROM range(1200) t(i)", "analysis = describe, inputs = [rare], where = \"!late\"");

        var result = Simulate(job);

        Assert.That(result.Patients!.LeftOut.Single(),
            Is.EqualTo(new LeftOutPatients("where", PublishedCount.Unrounded(200))));
        Assert.That(ReadReport(job), Does.Contain("Only patients with !late"));
        Assert.That(File.ReadAllText(job.PathOf("out", "result.json")), Does.Not.Match(@"\b(997|498|499|0\.003)\b"));
    }

    [Test]
    public void An_unfinished_training_warns_of_its_wrong_risks()
    {
        using var job = Write(Large, "training { algorithm = fedavg, rounds = 1, learning-rate = 0.001 }");

        Assert.That(string.Concat(Simulate(job).Warnings), Does.Match("FA-4083.*observed risk is 35.0%"));
        Assert.That(ReadReport(job), Does.Contain("FA-4083"));
    }

    [Test]
    public void With_noise_the_result_has_no_figure_that_the_budget_did_not_pay_for()
    {
        using var job = Write(Large, $"{Noise}, privacy.evaluation-share = 0, evaluation.by-hospitals = off, {Tuned}");

        var result = Simulate(job);

        Assert.That(result.Patients!.Used, Is.NaN, "the steps count only the dropped patients");
        Assert.That(new object?[] { result.Patients.Events, result.Metrics, result.Model!["threshold"] }, Is.All.Null);
        Assert.That(result.Curves, Is.Empty);
        Assert.That(result.Steps.Select(step => step.Name), Is.EqualTo(["train"]));
    }

    [TestCase("patient-local")]
    [TestCase("patient-distributed")]
    public void A_share_of_the_budget_pays_for_the_evaluation_and_the_ledgers_hold_the_whole_epsilon(string mode)
    {
        using var job = Write(Large, $"{Noise}, privacy.evaluation-share = 0.5, privacy.mode = {mode}");

        var result = Simulate(job);

        // These limits are about six deviations of the noise.
        Assert.That(result.Patients!.Used, Is.EqualTo(4800).Within(120));
        Assert.That(result.Evaluation!.Patients.Value, Is.EqualTo(1200).Within(120));
        Assert.That(result.Metrics!.Auroc, Is.EqualTo(0.665).Within(0.1));
        var spent = Directory.GetFiles(job.PathOf("out.ledgers"), "*.ledger")
            .Select(file => LedgerContents.Of(file).Ledger!.Spent).ToList();
        Assert.That(
            spent.Select(one => one.Epsilon).Append(result.Privacy.Epsilon!.Value), Has.Exactly(4).InRange(7.99, 8));
        Assert.That(spent.Select(one => one.Delta), Is.All.EqualTo(result.Privacy.Delta).Within(1e-15));
    }

    [Test]
    public void If_all_patients_have_trained_neither_the_simulation_nor_a_later_job_calls_any_of_them_held_out()
    {
        const string Few = "SELECT 'h' || i % 3 AS hospital, i % 3 = 1 OR i > 99 AS old, i % 2 = 0 AS sick "
            + "FROM range(240) t(i)";
        using var job = Write(Few, "privacy { mode = patient-distributed, epsilon = 8 }, "
            + "evaluation.minimum-patients = 1000");

        Assert.That(Simulate(job).AllHaveTrained);

        Assert.That(ReadReport(job), Does.Not.Contain("which no hospital had trained on").And.Contain("optimistic"));
        var later = job.PathOf("later.conf");
        File.WriteAllText(later, "job { name = later, start-from = out, target = sick\n"
            + $"training {{ algorithm = fedavg, rounds = 1 }}, data.query = \"{Few}\" }}");
        var run = Fedactors.RunHere("simulate", later, "--no-comparison", "--out", job.PathOf("later"));
        Assert.That(run.ExitCode, Is.Zero, run.Error);
        var result = JobResult.Parse(File.ReadAllBytes(job.PathOf("later", "result.json")));
        Assert.That(result.Evaluation!.HeldOut, Is.False);
        Assert.That(result.Warnings.Select(warning => warning.Code), Does.Contain("FA-4081"));
    }

    [Test]
    public void Coefficients_that_no_sum_has_checked_come_with_a_warning()
    {
        using var job = Write(Large, $"{Noise}, {Tuned}");

        Assert.That(Simulate(job).Warnings.Select(warning => warning.Code), Does.Contain("FA-4088"));
        Assert.That(ReadReport(job), Does.Contain("FA-4088"));
    }

    // A given clip shortens the sum of a patient's rows, and so lowers the risks.
    [TestCase("auto")]
    [TestCase("1.5")]
    public void With_several_rows_of_a_patient_the_mean_risk_is_right_whatever_the_clip_is(string clip)
    {
        using var job = Write("SELECT 'h' || i % 3 AS hospital, i AS patient, i % 2 = 0 AS treated, i % 7 = 0 AS sick, "
            + "i >= 3000 AS held_out FROM range(6000) t(i), range(8)",
            $"{Noise}, privacy {{ evaluation-share = 0.5, clip = {clip} }}, {Tuned}");

        var result = Simulate(job);

        Assert.That(result.Metrics!.PredictedRisk, Is.InRange(0.1, 0.2));
    }

    [TestCase(0.06, 0.01, true)]
    [TestCase(0.12, 0.01, false)]
    [TestCase(0.06, 0.04, false)]
    public void A_test_with_noise_warns_of_a_mean_risk_that_is_off_by_more_than_its_noise(
        double predicted, double noise, bool warns)
    {
        var metrics = new EvaluatedMetrics { PredictedRisk = predicted, ObservedRisk = 0.14 };

        var result = MetricWarnings.WarnOfBias(new JobResult("job", "train", []), metrics, patients: 1000, noise);

        Assert.That(result.Warnings.Any(warning => warning.Code == "FA-4083"), Is.EqualTo(warns));
    }

    [Test]
    public void With_noise_equal_hospitals_are_not_told_that_their_skewed_values_differ()
    {
        using var job = Write("SELECT 'h' || i % 3 AS hospital, exp(i % 101 / 20) AS crp, i % 2 = 0 AS sick "
            + "FROM range(900) t(i)", Noise + "\ndictionary { sick.type = boolean\n"
            + "crp { type = number, minimum = 0, maximum = 1000 } }");

        var (exit, output, error) = Fedactors.RunHere("simulate", job.JobFile, "--no-comparison", "--out", job.Out);

        Assert.That(exit, Is.Zero, error);
        Assert.That(output + error, Does.Not.Contain("is far from"));
    }

    [Test]
    public void A_job_cannot_pass_the_limit_of_a_policy_by_dividing_its_budget()
    {
        using var job = Write(Large, $"{Noise}, privacy {{ epsilon = 9, evaluation-share = 0.5 }}");

        Assert.That(Fedactors.RunHere("simulate", job.JobFile, "--out", job.Out).Error, Does.Contain("FA-6020"));
    }

    [Test]
    public void A_table_of_the_result_does_not_replace_the_users_file_of_patients()
    {
        using var job = new MadeUpJob();
        var before = File.ReadAllText(job.PathOf("patients.csv"));

        Assert.That(Fedactors.RunHere("simulate", job.JobFile, "--set", "job.analysis=describe", "--out", job.PathOf())
            .Error, Does.Contain("FA-3003"));
        Assert.That(File.ReadAllText(job.PathOf("patients.csv")), Is.EqualTo(before));
    }

    private static MadeUpJob Write(string query, string settings = "", string outcome = "target = sick")
    {
        var job = new MadeUpJob();
        File.WriteAllText(job.JobFile, $"job {{ name = trial, {outcome}, data.query = \"{query}\"\n{settings}\n}}");
        return job;
    }

    private static JobResult Simulate(MadeUpJob job)
    {
        var run = Fedactors.RunHere("simulate", job.JobFile, "--no-comparison", "--out", job.Out);
        Assert.That(run.ExitCode, Is.Zero, run.Error);
        var bytes = File.ReadAllBytes(job.PathOf("out", "result.json"));
        var result = JobResult.Parse(bytes);
        Assert.That(result.ToBytes(), Is.EqualTo(bytes), "an export reads the result and writes it again");
        return result;
    }

    private static string ReadCounts(MadeUpJob job) =>
        JsonNode.Parse(File.ReadAllText(job.PathOf("out", "result.json")))!["patients"]!.ToJsonString();

    private static string ReadReport(MadeUpJob job) =>
        PageText.Read(File.ReadAllText(job.PathOf("out", "report.html")));
}
