using System.Globalization;
using System.Runtime.Versioning;
using System.Text.Json.Nodes;
using static FedActors.Cli.Tests.MadeUpClinic;

namespace FedActors.Cli.Tests;

/// <summary><c>fedactors adapt</c>. In the federation, the outcome follows x alone.</summary>
[Category("Slow")]
public sealed class AdaptTests
{
    private const string Inputs = "inputs { x {}, z {} }";
    private const string Logistic = $"target = died, {Inputs}";
    private const string HeldOut = "patient[-1] IN ('0', '5')";
    private const string Regression = "analysis = regression, family = binomial, formula = \"I(size > 0) ~ x + z\"";

    [TestCase(Logistic, "auroc")]
    [TestCase($"model.kind = softmax, target = grade, {Inputs}", "macroAuroc")]
    [TestCase($"model.kind = linear-regression, target = size, {Inputs}", "rSquared")]
    [TestCase($"model.kind = cox, target {{ time = days, event = died }}, {Inputs}", "cIndex")]
    [TestCase($"model {{ kind = mlp, hidden = [5] }}, training.rounds = 5, target = grade, {Inputs}", "macroAuroc")]
    [TestCase(Regression, "auroc")]
    public void A_model_learns_an_effect_that_only_this_hospital_has(string keys, string metric)
    {
        using var clinic = new MadeUpClinic();
        var model = Train(clinic, keys);
        var ours = clinic.Write("ours.csv", clinic.Draw("ulm", 200, (x, z) => 2 * x + 3 * z));
        var later = clinic.Write("later.csv", clinic.Draw("ulm", 200, (x, z) => 2 * x + 3 * z));

        var first = Run("adapt", model, "--data", ours, "--out", clinic.In("ours"));

        // The federated model of a second adaptation is the one that the first has written.
        var second = Run("adapt", clinic.In("ours"), "--data", later, "--out", clinic.In("again"));
        Assert.That(Read(first, "adapted", metric), Is.GreaterThan(Read(first, "federated", metric) + 0.1));
        Assert.That(Read(second, "federated", metric), Is.GreaterThan(Read(first, "federated", metric) + 0.1));
        Assert.That((string)first["recommended"]!, Is.Not.EqualTo("federated"));
    }

    [Test]
    public void The_adapted_model_has_the_risk_of_this_hospital_and_says_that_it_holds_its_patients()
    {
        using var clinic = new MadeUpClinic();
        var model = Train(clinic, Logistic);
        var rows = clinic.Draw("ulm", 300, (x, _) => 2 * x - 3);
        var ours = clinic.Write("ours.csv", rows);

        var summary = Run("adapt", model, "--data", ours, "--out", clinic.In("ours"));

        var risks = Run("predict", clinic.In("ours"), "--data", ours)["predictions"]!.AsArray();
        var observed = rows.Count(row => row.Split(',')[4] == "1") / 300.0;
        Assert.That(Read(summary, "federated", "predictedRisk"), Is.GreaterThan(2 * observed));
        Assert.That(risks.Average(risk => (double)risk!), Is.EqualTo(observed).Within(0.01));
        foreach (var file in (string[])["model.json", "own/model.json", "adaptation.json", "model-card.html"])
            Assert.That(File.ReadAllText(clinic.In($"ours/{file}")),
                Does.Contain("patient data without differential privacy"), file);
    }

    [Test]
    [Platform(Exclude = "Win")]
    [UnsupportedOSPlatform("windows")]
    public void Only_their_owner_can_read_an_adapted_model_and_a_table_of_predictions()
    {
        using var clinic = new MadeUpClinic();
        var model = Train(clinic, Logistic);
        var ours = clinic.Write("ours.csv", clinic.Draw("ulm", 100, (x, _) => x));

        Run("adapt", model, "--data", ours, "--out", clinic.In("ours"));
        Run("predict", model, "--data", ours, "--out", clinic.In("ours/answers.csv"));

        var files = Directory.GetFiles(clinic.In("ours"), "*", SearchOption.AllDirectories);
        Assert.That(files.Select(Path.GetFileName), Is.SupersetOf((string[])["model.onnx", "answers.csv"]));
        foreach (var file in files)
            Assert.That(File.GetUnixFileMode(file), Is.EqualTo(UnixFileMode.UserRead | UnixFileMode.UserWrite), file);
    }

    // With 30 inputs and 30 patients, a model that had seen another row of a patient would know her outcome.
    [Test]
    public void Inputs_that_only_identify_patients_gain_nothing_if_each_patient_has_several_rows()
    {
        using var clinic = new MadeUpClinic();
        var inputs = string.Concat(Enumerable.Range(0, 30).Select(k => $", sin(hash(a.range, {k}) % 1000) AS f{k}"));
        var columns = $"hash(a.range, 'outcome') % 2 = 0 AS died {inputs}";
        File.WriteAllText(clinic.In("job.conf"), $$"""
            job { name = noise, target = died
              data.query = "SELECT 'h' || a.range % 3 AS hospital, {{columns}} FROM range(1000, 1450) a" }
            """);
        Run("simulate", clinic.In("job.conf"), "--out", clinic.In("model"), "--no-comparison");

        double Adapt(string patient) => Read(Run("adapt", clinic.In("model"), "--out", clinic.In("ours"), "--query",
            $"SELECT {patient} {columns} FROM range(30) a, range(5) b ORDER BY b.range"), "own", "auroc");

        Assert.That(Adapt("a.range AS patient,"), Is.LessThan(0.75));
        Assert.That(Adapt(""), Is.GreaterThan(0.95));
    }

    [Test]
    public void A_regression_predicts_as_its_coefficients_say_and_not_at_all_for_a_missing_value()
    {
        using var clinic = new MadeUpClinic();
        var model = Train(clinic, Regression);
        var estimates = File.ReadLines(Path.Combine(model, "terms.csv")).Select(line => line.Split(',')).ToList();
        var column = Array.IndexOf(estimates[0], "estimate");
        var score = estimates.Skip(1).Sum(row => double.Parse(row[column], CultureInfo.InvariantCulture));

        var risks = Run("predict", model, "--query", "FROM (VALUES (1, 1), (NULL, 1)) t(x, z)")["predictions"]!;

        Assert.That((double)risks[0]!, Is.EqualTo(1 / (1 + Math.Exp(-score))).Within(1e-5));
        Assert.That(risks[1], Is.Null);
    }

    [Test]
    public void A_model_that_fits_is_kept_and_what_cannot_work_is_refused()
    {
        using var clinic = new MadeUpClinic();
        var model = Train(clinic, Logistic);
        var ours = clinic.Write("ours.csv", clinic.Draw("ulm", 100, (x, _) => 2 * x));

        string Refuse(string select, string folder) =>
            Fedactors.RunHere("adapt", model, "--query", $"FROM '{ours}' {select}", "--out", folder).Error;

        Assert.That(Refuse("LIMIT 19", clinic.In("ours")), Does.Contain("FA-4074"));
        Assert.That(Refuse("WHERE died = 1", clinic.In("ours")), Does.Contain("FA-4074"));
        Assert.That(Refuse("SELECT x, z", clinic.In("ours")), Does.Contain("FA-4010").And.Contain("'died'"));
        Assert.That(Refuse("", model), Does.Contain("FA-3003"));
        Assert.That(clinic.In("ours"), Does.Not.Exist);

        // No model fits the federation's own patients better.
        var same = Run("adapt", model, "--data", clinic.In("federation.csv"), "--out", clinic.In("ours"));
        Assert.That((string)same["recommended"]!, Is.EqualTo("federated"));
    }

    [TestCase("died", "logistic-regression", "auroc")]
    [TestCase("grade", "softmax", "macroAuroc")]
    [TestCase("size", "linear-regression", "rSquared")]
    public void A_private_simulation_compares_three_models_at_each_hospital_that_can_adapt(
        string target, string kind, string metric)
    {
        using var clinic = new MadeUpClinic();

        var summary = SimulatePrivately(clinic, $"model.kind = {kind}, target = {target}");

        var local = summary["alone"]!["byHospital"]!;
        var adapted = summary["adapted"]!["byHospital"]!;
        Assert.That(adapted.AsArray().Select(entry => (string?)entry!["hospital"]),
            Is.EqualTo((string[])["bonn", "jena", "kiel", "tiny", "ulm"]));
        Assert.That((string?)adapted[3]!["failed"], Does.Contain("FA-4074"));
        Assert.That(local[3]!["failed"], Is.Null);
        // Only at ulm does z matter.
        var federated = summary["federated"]!["byHospital"]!.AsArray().Last()!;
        Assert.That(Read(adapted[4]!, "ownPatients", metric), Is.GreaterThan((double)federated[metric]! + 0.05));
        Assert.That((double)adapted[4]![metric]!, Is.LessThan(Read(adapted[4]!, "ownPatients", metric)));
        Assert.That(File.ReadAllText(clinic.In("model/report.html")), Does.Contain("What each hospital gains"));
    }

    [Test]
    public void A_participant_gets_the_models_that_the_simulation_showed_and_no_comparison()
    {
        using var clinic = new MadeUpClinic();
        var simulated = SimulatePrivately(clinic, "model.kind = linear-regression, target = size");
        var rows = $"FROM '{clinic.In("federation.csv")}' WHERE hospital = 'ulm' AND";

        var summary = Run("adapt", clinic.In("model"), "--query", $"{rows} NOT {HeldOut}", "--participant",
            "--out", clinic.In("ours"));

        Assert.That(summary["recommended"], Is.Null);
        Assert.That(summary["federated"], Is.Null);
        var sizes = File.ReadLines(clinic.In("federation.csv")).Select(line => line.Split(','))
            .Where(row => row[0] == "ulm" && row[1][^1] is '0' or '5')
            .Select(row => double.Parse(row[6], CultureInfo.InvariantCulture));
        foreach (var (folder, models) in new[] { ("ours", "adapted"), ("ours/own", "alone") })
        {
            var predictions = Run("predict", clinic.In(folder), "--query", $"{rows} {HeldOut}")["predictions"]!;
            var squares = predictions.AsArray().Zip(sizes, (predicted, size) => Math.Pow((double)predicted! - size, 2));
            var expected = Read(simulated[models]!["byHospital"]![4]!, "ownPatients", "rmse");
            // The folds follow the order of the patients, which may differ.
            Assert.That(Math.Sqrt(squares.Average()), Is.EqualTo(expected).Within(1e-3), models);
        }
    }

    [TestCase($"{Logistic}, training.algorithm = fedavg, start-from = ours")]
    [TestCase($"{Logistic}, training.algorithm = fedavg, start-from = own")]
    [TestCase("analysis = validate, model.from = ours")]
    [TestCase("analysis = validate, model.from = ours/own")]
    [TestCase($"{Logistic}, model {{ kind = script, run = train.py, start = copy.bin }}")]
    [TestCase($"{Logistic}, model {{ kind = script, run = train.py, start = shared.bin, files = [ours] }}")]
    [TestCase($"{Logistic}, model {{ kind = torch, file = copy.bin }}")]
    public void No_job_accepts_an_adapted_or_a_local_model(string keys)
    {
        using var clinic = new MadeUpClinic();
        var model = Train(clinic, Logistic);
        var ours = clinic.Write("ours.csv", clinic.Draw("ulm", 50, (x, _) => 2 * x));
        Run("adapt", model, "--data", ours, "--participant", "--out", clinic.In("ours"));
        File.Copy(clinic.In("ours/model.safetensors"), clinic.In("copy.bin"));
        File.Copy(clinic.In("model/model.safetensors"), clinic.In("shared.bin"));
        Directory.CreateDirectory(clinic.In("own"));
        File.Copy(clinic.In("ours/own/model.json"), clinic.In("own/model.json"));
        File.WriteAllText(clinic.In("train.py"), "");
        var job = clinic.WriteJob(keys, clinic.In("federation.csv"));

        var error = Fedactors.RunHere("simulate", job, "--out", clinic.In("next")).Error;

        Assert.That(error, Does.Contain("FA-4008").And.Contain("contains its patient data"));
    }

    private static JsonNode SimulatePrivately(MadeUpClinic clinic, string keys)
    {
        var rows = ((string[])["bonn", "jena", "kiel"]).SelectMany(name => clinic.Draw(name, 500, (x, _) => 2 * x))
            .Concat(clinic.Draw("tiny", 20, (x, _) => 2 * x)).Concat(clinic.Draw("ulm", 400, (x, z) => x + 4 * z));
        File.WriteAllText(clinic.In("job.conf"), $$"""
            job { name = clinic, {{keys}}, {{Inputs}}, privacy.epsilon = 8, evaluation.always-hold-out = on
              data.query = "SELECT *, {{HeldOut}} AS held_out FROM '{{clinic.Write("federation.csv", rows)}}'" }
            """);
        Run("simulate", clinic.In("job.conf"), "--out", clinic.In("model"));
        return JsonNode.Parse(File.ReadAllText(clinic.In("model/summary.json")))!;
    }

    private static double Read(JsonNode summary, string model, string metric) => (double)summary[model]![metric]!;

    private static string Train(MadeUpClinic clinic, string keys)
    {
        var rows = ((string[])["bonn", "jena", "kiel"]).SelectMany(name => clinic.Draw(name, 200, (x, _) => 2 * x));
        var job = clinic.WriteJob(keys, clinic.Write("federation.csv", rows));
        Run("simulate", job, "--out", clinic.In("model"), "--no-comparison");
        return clinic.In("model");
    }
}
