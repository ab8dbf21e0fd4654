using System.Text.Json.Nodes;
using FedActors.Core.Results;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Learning.Rounds;
using FedActors.Protocol.Faults;
using FedActors.Simulation.Patients;
using FedActors.Simulation.Runs;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.BySubgroup;
using FedActors.Tables.Inputs;

namespace FedActors.Simulation.Tests;

/// <summary>A program without learning: its one weight counts the rounds, and the test says what it sends.</summary>
[Category(Needs.Programs)]
public sealed class ScriptMetricsTests
{
    private const string Dice = "evaluation.metrics.dice { minimum = 0, maximum = 1, better = higher }\n";
    private const string Interim = "training.rounds = 2, evaluation.every = 1\n";
    private const string Best = "evaluation { keep = best, validation = 0.5 }\n";

    private string _folder = "";

    private JobResult Result => JobResult.Parse(File.ReadAllBytes(PathOf("out", "result.json")));

    private string Report => File.ReadAllText(PathOf("out", "report.html"));

    [SetUp]
    public void Need_NumPy()
    {
        Needs.RequirePython("python3-numpy");
        _folder = Directory.CreateTempSubdirectory("fedactors-metrics-").FullName;
    }

    [TearDown]
    public void Delete() => Directory.Delete(_folder, recursive: true);

    [Test]
    public async Task A_declared_metric_chooses_the_best_model_and_stops_the_training_without_a_target()
    {
        var outcome = await RunAsync(
            Dice + Best + "training.rounds = 9, evaluation { every = 1, patience = 2, metric = dice }",
            "metrics={'dice': 0.8 - abs(age - 2) / 10 + y / 10}");

        Assert.That((Result.KeptRound, Result.Training!.Rounds), Is.EqualTo((2, 4)));
        var metrics = JsonNode.Parse(File.ReadAllText(PathOf("out", "result.json")))!["metrics"]!;
        Assert.That((double)metrics["dice"]!, Is.EqualTo(0.85).Within(1e-6));
        // 15 values of 0.8 and 15 of 0.9, with t(29) = 2.04523.
        Assert.That(
            (double)metrics["diceInterval"]![0]!, Is.EqualTo(0.85 - 2.04523 * 0.05 / Math.Sqrt(29)).Within(1e-6));
        Assert.That(outcome.Rounds[0].ByHospitals!.Own[0].Low, Is.InRange(0.6, 0.65), "of the start model");
        Assert.That(Report, Does.Contain("mean Dice of <strong>0.850").And.Contain("0.831 to 0.869"));
    }

    [Test]
    public async Task A_simulation_compares_a_declared_metric_by_hospital_and_shows_the_programs_pictures()
    {
        var outcome = await RunAsync(Dice, "metrics={'dice': (volume % 3 / 10 + 0.03)[::-1]}, "
            + "pictures=(task.folder / f'asked-{task.wants_pictures}').touch() or {'<b>worst': b'\\x89PNG'}",
            compares: true);

        var summary = outcome.Summary;
        Assert.That(summary.Federated.ByHospital!.Select(one => one.Main), Is.EqualTo([0.03, 0.13, 0.23]).Within(1e-6));
        Assert.That(new[] { summary.Federated.Main, summary.Pooled.Main, summary.Alone.Mean.Main },
            Is.All.EqualTo(0.13).Within(1e-6));
        Assert.That(summary.ExplainMissingComparisons(), Is.Empty);
        Assert.That(Report, Does.Not.Contain("data:image").And.Not.Contain("&lt;b&gt;worst"));
        Assert.That(File.ReadAllText(PathOf("out", "patient-data.html")),
            Does.Contain("data:image/png;base64,iVBORw==").And.Contain("&lt;b&gt;worst"));
        var marks = Directory.GetFiles(PathOf("out", "trainers", "h0"), "asked-*", SearchOption.AllDirectories);
        Assert.That(marks, Has.One.Items.And.All.EndsWith("False"), "a hospital's own node never asks for pictures");
        Assert.That(Directory.GetFiles(PathOf("out", "trainers"), "*.csv", SearchOption.AllDirectories), Is.Empty);
    }

    [Test]
    public async Task A_declared_metric_goes_by_subgroups_whose_columns_the_program_does_not_get()
    {
        await RunAsync(Dice + "inputs = [tumour, volume], evaluation.subgroups = [hospital, oedema]",
            "metrics={'dice': volume / 1000 + ('hospital' in rows[0] or 'oedema' in rows[0])}");

        // The held-out rows have the volumes 600, 610, ... 890.
        var rows = PerformanceRow.Table.Read(Result);
        Assert.That(rows.Select(row => row.Patients.Value), Is.EqualTo([30, 10, 10, 10, 25, double.NaN]));
        Assert.That(rows.Select(row => row.Own[0].Value),
            Is.EqualTo([0.745, 0.735, 0.745, 0.755, 0.75, 0.725]).Within(1e-6));
        Assert.That(Report, Does.Contain("Performance by subgroup").And.Contain("0.725"));
    }

    [Test]
    public async Task Predictions_in_another_order_are_judged_by_their_own_outcomes_and_only_by_hospital()
    {
        var outcome = await RunAsync("target = tumour, evaluation.subgroups = [hospital, oedema]",
            "predictions=0.1 + 0.8 * np.sort(y), outcomes=np.sort(y)", compares: true);

        Assert.That(PerformanceRow.Table.Read(Result).Select(row => row.Level), Is.EqualTo(["", "h0", "h1", "h2"]));
        Assert.That(Result.Warnings.Select(one => one.Code), Has.One.EqualTo(EvaluationFaults.SubgroupsChanged.Code()));
        Assert.That((Result.Metrics!.Auroc, outcome.Summary.Federated.Auroc), Is.EqualTo((1.0, 1.0)));
        Assert.That(outcome.Summary.Ensemble.Failed, Does.Contain("row by row"));
    }

    [Test]
    public void Another_order_is_refused_if_patients_have_several_rows()
    {
        var refusal = Assert.ThrowsAsync<FaultException>(() => RunAsync(
            "target = tumour", "predictions=np.sort(y), outcomes=np.sort(y)", patient: "i % 3 || '-' || i // 6"));

        Assert.That(refusal!.Message, Does.Contain("FA-4054").And.Contain("order of patients.csv"));
    }

    [Test]
    public async Task Outcomes_that_are_not_the_targets_are_named()
    {
        await RunAsync("target = volume", "predictions=0.9 + 0 * y, outcomes=1 + 0 * y");

        Assert.That(Result.Metrics!.Rmse, Is.EqualTo(0.1).Within(1e-9));
        Assert.That(Result.Warnings.Select(one => one.Text), Has.Some.Contain("differ from the target"));
    }

    [Test]
    public async Task A_number_is_judged_in_the_unit_of_its_column_also_during_the_training()
    {
        var outcome = await RunAsync(Interim + "target = volume", "predictions=volume + 0.25, outcomes=volume");

        Assert.That(new[] { outcome.Rounds[1].ByHospitals!.Rmse, Result.Metrics!.Rmse, outcome.Summary.Federated.Rmse },
            Is.All.EqualTo(0.25).Within(1e-4));
    }

    [Test]
    public async Task Several_classes_are_evaluated()
    {
        // The model calls all of the third class low.
        var outcome = await RunAsync(Interim + "target { column = grade, classes = [low, middle, high] }",
            "predictions=np.eye(3)[[task.classes.index(row['grade']) % 2 for row in test]], "
            + "outcomes=[task.classes.index(row['grade']) for row in test]");

        Assert.That(new[] { outcome.Rounds[1].ByHospitals!.Accuracy, Result.Metrics!.Accuracy },
            Is.All.EqualTo(2.0 / 3).Within(1e-9));
        Assert.That(Result.Metrics!.MacroAuroc, Is.EqualTo((0.75 + 1 + 0.5) / 3).Within(1e-9));
    }

    [Test]
    public async Task Several_labels_are_evaluated_one_by_one()
    {
        // The model knows the first label, and says no to the second.
        var outcome = await RunAsync(Interim + "target = [tumour, oedema]",
            "predictions=np.c_[0.1 + 0.8 * y, 0.2 + 0 * y], "
            + "outcomes=[[int(row[label]) for label in task.classes] for row in test]");

        foreach (var metrics in new[] { outcome.Rounds[1].ByHospitals!, Result.Metrics!, outcome.Summary.Federated })
        {
            Assert.That(metrics.MacroAuroc, Is.EqualTo(0.75).Within(1e-9));
            Assert.That(metrics.Accuracy, Is.EqualTo((1 + 0.8) / 2).Within(1e-9));
        }
        Assert.That(Result.FindTable("labels")!.Rows.Select(row => (row.Labels[0], row.Values[0])),
            Is.EqualTo([("tumour", 1.0), ("oedema", 0.5)]));
        Assert.That(Report, Does.Contain("of the labels right"));
    }

    [Test]
    public async Task No_model_is_called_the_best_if_the_program_measured_none()
    {
        var outcome = await RunAsync(Dice + Best + "evaluation.every = 1", "metrics={'dsc': y}");

        Assert.That((Result.KeptRound, Result.Metrics), Is.EqualTo(((int?)null, (object?)null)));
        var warnings = string.Join('\n', outcome.Summary.Warnings);
        Assert.That(warnings,
            Does.Contain("It kept the last model").And.Contain("has no 'dice'").And.Contain(": dsc."));
        Assert.That(warnings, Does.Not.Contain("chose"));
    }

    [Test]
    public async Task A_model_does_not_win_because_its_hard_patients_have_no_value()
    {
        await RunAsync(Dice + Best + "training.rounds = 2, evaluation.every = 1",
            "metrics={'dice': np.where(y == 1, 0.9, np.nan if age == 1 else age / 10)}");

        Assert.That(Result.KeptRound, Is.EqualTo(2));
        Assert.That(Result.Warnings.Select(one => one.Text), Has.Some.Contain("fewer patients than another"));
    }

    [Test]
    public async Task The_last_model_can_be_the_best_and_the_curve_has_one_metric()
    {
        await RunAsync(Dice + "evaluation.metrics.distance { minimum = 0, maximum = 99, better = lower }\n"
            + Best + "training.rounds = 3, evaluation.every = 2",
            "metrics={'dice': 0 * y + (age / 10 if age > 0 else np.nan), 'distance': 10 + y}");

        Assert.That(Result.KeptRound, Is.EqualTo(3));
        var curve = Result.FindCurve("training")!;
        Assert.That(curve.Columns[^1], Is.EqualTo("dice"));
        Assert.That(
            curve.Points.Select(point => point[2]), Is.EqualTo([double.NaN, double.NaN, 0.2, 0.3]).Within(1e-6));
    }

    [Test]
    public async Task A_range_that_rounds_the_values_away_is_named()
    {
        await RunAsync(Dice + "evaluation.metrics.dice.maximum = 1e9", "metrics={'dice': y / 10}");

        Assert.That(Result.Warnings.Select(one => one.Text), Has.Some.Contain("Declare a narrower range"));
    }

    [Test]
    public async Task A_prediction_that_is_NaN_costs_only_its_patient_and_the_result_says_so()
    {
        await RunAsync(Dice + "target = tumour, evaluation.subgroups = [oedema]",
            "predictions=np.where(volume == 600, np.nan, 0.1 + 0.8 * y), outcomes=y, metrics={'dice': volume / 1000}");

        Assert.That(Result.Metrics!.Brier, Is.EqualTo(0.01).Within(1e-4));
        Assert.That(Result.Metrics!.Own[0].Mean, Is.EqualTo(0.75).Within(1e-6));
        Assert.That(Result.Warnings.Select(one => one.Text),
            Has.Some.Contain("The evaluation is missing some patients"));
    }

    [Test]
    public void One_mean_for_a_hospital_is_refused_with_the_reason()
    {
        var refusal = Assert.ThrowsAsync<FaultException>(() => RunAsync(Dice, "metrics={'dice': y.mean()}"));

        Assert.That(refusal!.Message, Does.Contain("Traceback").And.Contain("one number for each held-out patient"));
    }

    [TestCase("metrics={'dice': 100 * y}", "outside the job's declared range")]
    [TestCase("metrics={'dice': y[1:]}", "one value for each patient")]
    [TestCase("predictions=y, outcomes=y", "no target")]
    public void A_test_that_does_not_fit_the_job_is_refused(string sent, string reason)
    {
        var refusal = Assert.ThrowsAsync<FaultException>(() => RunAsync(Dice, sent));

        Assert.That(refusal!.Message, Does.Contain("FA-4054").And.Contain(reason));
    }

    [TestCase("evaluation.metric = dice", "declare it in evaluation.metrics")]
    [TestCase("evaluation.metric = auroc", "without a target")]
    [TestCase(Best, "needs a metric")]
    [TestCase(Dice + "evaluation.keep = best", "needs validation patients")]
    [TestCase(Dice + "evaluation.keep = best, participation.fraction = 0.9", "on the same patients")]
    [TestCase("evaluation.metrics.dice { minimum = 1, maximum = 1, better = higher }", "below its maximum")]
    [TestCase("evaluation.metrics.dice { minimum = 0, maximum = 1 }", "'better' is missing")]
    [TestCase("target = [tumour, volume]", "values other than true and false")]
    public void A_job_whose_evaluation_cannot_work_is_refused_before_it_trains(string settings, string reason)
    {
        var refusal = Assert.ThrowsAsync<FaultException>(() => RunAsync(settings, ""));

        Assert.That(refusal!.Message, Does.Contain(reason));
        Assert.That(PathOf("out", "trainers"), Does.Not.Exist);
    }

    // Three hospitals have 30 rows each, and hold out 10 of them.
    private Task<RunOutcome> RunAsync(string settings, string sent, bool compares = false, string patient = "i")
    {
        File.WriteAllText(PathOf("train.py"), $$"""
            import csv, fedactors as fa, numpy as np
            fa.init({"age": np.zeros(1)})
            while fa.is_running():
                task = fa.receive()
                rows = list(csv.DictReader(open(task.data / "patients.csv")))
                test = [row for row in rows if row["held_out"] == "1"]
                y, volume = (np.array([float(row[name]) for row in test]) for name in ("tumour", "volume"))
                age = task.weights["age"][0]
                fa.send({"age": task.weights["age"] + (task.round > 0)}, 20, 1.0, {{sent}})
            """);
        using (var start = File.Create(PathOf("start.safetensors")))
            Safetensors.Write(start, ModelLayout.Parse(["age 1"], OutcomeKind.Binary, 1), new byte[sizeof(double)]);
        File.WriteAllText(PathOf("job.conf"), $$""""
            job {
              name = probe, training.rounds = 1, evaluation.validation = 0
              model { kind = script, run = train.py, start = start.safetensors }
              data {
                query = """
                  SELECT {{patient}} AS patient, 'h' || i % 3 AS hospital, i >= 60 AS held_out, i % 2 AS tumour,
                    i % 5 = 0 AS oedema, ['low', 'middle', 'high'][1 + i % 3] AS grade, 10 * i AS volume
                  FROM range(90) numbers(i)"""
              }
              {{settings}}
            }
            """");
        var options = new SimulationOptions(PathOf("job.conf"), null, PathOf("out"), [], Fresh: false);
        return SimulationRun.RunAsync(options with { Compares = compares }, new Silence(), CancellationToken.None);
    }

    private string PathOf(params string[] parts) => Path.Combine([_folder, .. parts]);
}
