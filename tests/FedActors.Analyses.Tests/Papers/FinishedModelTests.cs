using System.Text.Json.Nodes;
using FedActors.Client.Results;
using FedActors.Core.Results;
using FedActors.Datasets.Drafting;
using FedActors.Learning.Export;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Comparison;
using FedActors.Statistics.Regression;
using FedActors.Tables.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Analyses.Tests.Papers;

/// <summary><c>analysis = validate</c> with <c>model.from</c>.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class FinishedModelTests : IDisposable
{
    private const string Logistic = "analysis = regression, family = binomial";

    private const string Dictionary = """
        dictionary {
          age { type = number, unit = years, minimum = 0, maximum = 120 }
          sex { type = category, values = [F, M] }
          smokes { type = boolean }
          sick { type = boolean }
        }
        """;

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fedactors-");

    public void Dispose() => _folder.Delete(recursive: true);

    // A model is perfectly calibrated for the patients that it was fitted to.
    [TestCase(
        "binomial", "sick ~ ns(age, knots = 70, Boundary.knots = c(50, 85)) + arm * I(sbp >= 140) + factor(grade)")]
    [TestCase("binomial", "sex ~ factor(smokes):log(crp) + arm - 1 + I(age < 60 | is.na(crp))")]
    [TestCase("binomial", "sick ~ age * hospital")]
    [TestCase("gaussian", "log(sbp) ~ arm + I(-age^2 / 1e7)")]
    public async Task A_regression_predicts_as_it_was_fitted(string family, string formula)
    {
        var fitted = Run("fit", $"analysis = regression, family = {family}, formula = \"{formula}\"");

        var tested = await ValidateAsync();

        Assert.That(tested.Patients!.Used, Is.EqualTo(fitted.Patients!.Used));
        Assert.That(tested.Terms.Select(term => term.Estimate), Is.EqualTo([0, 1]).Within(1e-6));
    }

    [Test]
    public async Task A_category_that_the_regression_never_saw_does_not_pass_for_the_reference()
    {
        var fitted = Run(
            "fit", "analysis = regression, family = binomial, formula = \"sick ~ arm + age\", where = \"arm != 'C'\"");

        var tested = await ValidateAsync();

        Assert.That(tested.Patients!.Used, Is.EqualTo(fitted.Patients!.Used));
        Assert.That(tested.Warnings.Single().Code, Is.EqualTo(AnalysisFaults.RowsLeftOut.Code()));
    }

    [TestCase("model { kind = mlp, numbers = float32 }, training.rounds = 3", "sick")]
    [TestCase("model.kind = linear-regression", "log(sbp)")]
    [TestCase("model.kind = softmax", "sex")]
    [TestCase("model.kind = cox", "Surv(days, died == 1)")]
    [Category("Slow")]
    public async Task A_trained_model_gets_the_metric_that_its_training_found_on_the_same_patients(
        string keys, string outcome)
    {
        var trained = Run(
            "fit", $"{keys}, formula = \"{outcome} ~ age * arm + log(crp)\", evaluation.held-out = 0");

        var tested = await ValidateAsync();

        Assert.That(tested.Metrics!.Main, Is.EqualTo(trained.Metrics!.Main).Within(1e-3));
        Assert.That(tested.Patients!.Used, Is.EqualTo(560));
        Assert.That(tested.Steps.Select(step => step.Name), Has.None.EqualTo("train").Or.EqualTo("fit"));
    }

    [TestCase($"{Logistic}, formula = \"sick ~ age + arm\"")]
    [TestCase("model.kind = logistic-regression, target = sick, inputs = [age, crp, arm, smokes]")]
    [TestCase("model { kind = mlp, hidden = [4] }, training.rounds = 3, target = sick, inputs = [age, crp, arm]")]
    [TestCase("model.kind = linear-regression, formula = \"sbp ~ age * arm + log(crp)\"")]
    [TestCase("model.kind = cox, formula = \"Surv(days, died == 1) ~ age + arm\"")]
    [Category("Slow")]
    public async Task A_model_does_not_differ_from_the_expression_that_stands_for_it(string keys)
    {
        Run("fit", keys);
        var folder = JsonValue.Create(Path.Combine(_folder.FullName, "fit")).ToJsonString();

        var tested = await Paper.RunAsync($"analysis = validate, model.from = {folder}, compare-with.from = {folder}");

        var row = ComparisonRow.Table.Read(tested).Single();
        Assert.That((double[])[row.Low, row.High], Is.All.EqualTo(0).Within(1e-5 * row.Model));
        Assert.That(tested.Patients!.Used, Is.EqualTo((await ValidateAsync()).Patients!.Used));
    }

    [TestCase("binomial", "logistic-regression", "sick", "")]
    [TestCase("gaussian", "linear-regression", "sbp", "")]
    [TestCase("multinomial", "softmax", "arm", "")]
    [TestCase("cox", "cox", "Surv(days, died)", "times = [100, 300]")]
    [Category("Slow")]
    public async Task A_regression_and_a_training_predict_validate_and_export_alike(
        string family, string kind, string outcome, string keys)
    {
        keys = $"formula = \"{outcome} ~ sex * ns(age, knots = 70, Boundary.knots = c(50, 85)) + log(crp)\"\n{keys}";
        Run("fit", $"analysis = regression, family = {family}, {keys}");
        Run("trained", $"model.kind = {kind}, training.l2 = 0, evaluation.held-out = 0, {keys}");

        var ofRegression = await ValidateAsync();
        var ofTraining = await ValidateWithAsync($"model.from = \"{_folder.FullName.Replace('\\', '/')}/trained\"");

        Assert.That(ofTraining.Patients!.Used, Is.EqualTo(ofRegression.Patients!.Used));
        Assert.That(ofTraining.Metrics!.Main, Is.EqualTo(ofRegression.Metrics!.Main).Within(1e-4));
        Assert.That(Predict("trained"), Is.EqualTo(Predict("fit")).Within(1e-5).And.Some.Positive.And.Some.NaN);
        Assert.That(Path.Combine(_folder.FullName, "fit", "model.onnx"), Does.Exist);
    }

    // The numbers come from prognosis.R.
    [TestCase("analysis = regression, family = cox")]
    [TestCase("model.kind = cox, training.l2 = 0, evaluation.held-out = 0")]
    [Category("Slow")]
    public async Task The_risks_of_a_Cox_model_and_their_calibration_at_another_hospital_equal_R(string keys)
    {
        var fitted = Run("fit", $"{keys}, formula = \"Surv(days, died) ~ age + arm\", times = [100, 300], "
            + "where = \"hospital != 'a'\"");

        var tested = await ValidateWithAsync("where = \"hospital == 'a'\"");

        var all = RiskCalibrationRow.Table.Read(tested).Where(row => row.Group == "all").ToList();
        double?[] found =
        [
            fitted.Metrics!.CIndex, .. Predict("fit")[..2], tested.Metrics!.CIndex, tested.Terms.Single().Estimate,
            .. all.Select(row => row.Predicted), .. all.Select(row => row.Observed),
        ];
        Assert.That(found, Is.EqualTo(
            [0.6553902, 0.6446377, 0.9471526, 0.6651522, 1.1619443, 0.6077594, 0.8958993, 0.4978292, 0.843003])
                .Within(1e-6));
    }

    [TestCase("age + strata(sex)", "", 0.6330396)]
    [TestCase("age", "weights = sbp, weights-are = sampling", 0.6310431)]
    public async Task The_C_index_of_a_regression_heeds_strata_and_weights_as_R_does(
        string terms, string keys, double expected)
    {
        var fitted = await Paper.RunAsync(
            $"analysis = regression, family = cox, formula = \"Surv(days, died) ~ {terms}\"\n{keys}");

        Assert.That(fitted.Metrics!.CIndex, Is.EqualTo(expected).Within(1e-6));
    }

    [Test]
    public async Task A_time_that_some_or_all_hospitals_do_not_reach_gets_a_warning()
    {
        var fitted = await Paper.RunAsync(
            "analysis = regression, family = cox, formula = \"Surv(days, died) ~ age\", times = [100, 300, 90000]",
            "FROM 'ward.csv' WHERE hospital != 'a' OR days < 200");

        Assert.That(fitted.Score!.Baseline!.Times, Is.EqualTo([100, 300]));
        Assert.That(fitted.Score!.Baseline!.CumulativeHazard, Is.Ordered.And.Unique);
        Assert.That(string.Concat(fitted.Warnings),
            Does.Contain("before time 300").And.Contain("at or after time 90000"));
    }

    [Test]
    public void The_published_baseline_of_a_training_fits_its_published_terms()
    {
        const string Model = "formula = \"Surv(days, died) ~ age + arm\", times = [100]";
        var fitted = BaselineRow.Table.Read(Run("fit", $"analysis = regression, family = cox, {Model}")).Single();
        var trained = BaselineRow.Table.Read(
            Run("trained", $"model.kind = cox, training.l2 = 0, evaluation.held-out = 0, {Model}")).Single();

        Assert.That(Math.Log(trained.CumulativeHazard) - trained.Centre,
            Is.EqualTo(Math.Log(fitted.CumulativeHazard) - fitted.Centre).Within(1e-6));
    }

    [Test]
    public async Task A_hospital_whose_patients_enter_late_does_not_lower_the_baseline()
    {
        const string Job =
            "analysis = regression, family = cox, formula = \"Surv(joined, days, died) ~ age\", times = [100]";
        const string Query = "SELECT *, if(hospital = 'a', 100, 0) AS joined FROM 'ward.csv' WHERE days > joined";

        var all = await Paper.RunAsync(Job, Query);
        var others = await Paper.RunAsync($"{Job}, where = \"hospital != 'a'\"", Query);

        Assert.That(all.Score!.Baseline!.CumulativeHazard[0],
            Is.EqualTo(others.Score!.Baseline!.CumulativeHazard[0]).Within(8).Percent);
        Assert.That(string.Concat(all.Warnings), Does.Contain("begins late"));
    }

    [Test]
    public async Task The_description_of_a_model_cannot_hide_a_filter()
    {
        var trained = Run("fit", "formula = \"sick ~ arm\", evaluation.held-out = 0");
        trained.Model!["design"]!["categories"]![0]!["small"] = new JsonArray("B");
        await File.WriteAllBytesAsync(Path.Combine(_folder.FullName, "fit", "result.json"), trained.ToBytes());

        Assert.That((await ValidateAsync()).Patients!.Used, Is.EqualTo(trained.Patients!.Used));
    }

    [Test]
    public void A_comparison_gives_no_prediction_for_an_undeclared_word()
    {
        Run("fit", $"{Logistic}, formula = \"sick ~ I(sex == 'M')\"");
        var model = TrainedModel.Read(Path.Combine(_folder.FullName, "fit"));

        var risks = model.Predict(new Table([MadeUpColumns.Words("sex", ["M", "male"])], 2));

        Assert.That(risks.Select(double.IsNaN), Is.EqualTo([false, true]));
    }

    [Test]
    public void Changed_weights_and_a_stratified_Cox_regression_are_refused()
    {
        Run("fit", "target = sick, inputs = [age]");
        var weights = Path.Combine(_folder.FullName, "fit", "model.safetensors");
        File.WriteAllBytes(weights, [.. File.ReadAllBytes(weights)[..^1], 0]);
        Assert.That(ValidateAsync, Throws.InstanceOf<FaultException>().With.Message.Contains("was changed"));

        Run("cox", "analysis = regression, family = cox, formula = \"Surv(days, died) ~ age + strata(sex)\"");
        Assert.That(
            () => Paper.RunAsync($"analysis = validate, model.from = \"{_folder.FullName.Replace('\\', '/')}/cox\""),
            Throws.InstanceOf<FaultException>().With.Message.Contains("no model that predicts"));
    }

    [Test]
    public async Task A_test_names_the_hash_of_the_training_and_a_changed_scale_is_refused()
    {
        var trained = Run("fit", "target = sick, inputs = [age], training { algorithm = fedadam, rounds = 2 }");
        Assert.That((await ValidateAsync()).Methods, Has.Some.Contain($"SHA-256 {trained.ModelSha256}"));

        var age = trained.Model!["design"]!["features"]![0]!;
        age["scale"] = -(double)age["scale"]!;
        await File.WriteAllBytesAsync(Path.Combine(_folder.FullName, "fit", "result.json"), trained.ToBytes());

        Assert.That(ValidateAsync, Throws.InstanceOf<FaultException>().With.Message.Contains("was changed"));
    }

    [TestCase($"{Logistic}, formula = \"sex ~ age\"", "sex.values = [M, F]", "'sex'")]
    [TestCase($"{Logistic}, formula = \"sick ~ sex\"", "sex.values = [F, M, X]", "'sex'")]
    [TestCase($"{Logistic}, formula = \"sick ~ age\"", "age.unit = months", "'age'")]
    [TestCase($"{Logistic}, formula = \"sick ~ smokes\"", "smokes { type = number, minimum = 0, maximum = 9 }",
        "'smokes'")]
    [TestCase("formula = \"sick ~ I(sex == 'M')\"", "sex.values = [F, M, male]", "'sex'")]
    [TestCase("target = sick, inputs = [age]", "age.unit = months", "'age'")]
    [TestCase("target = sick, inputs = [smokes]", "smokes { type = number, minimum = 0, maximum = 9 }", "'smokes'")]
    [TestCase("model.kind = linear-regression, target = age, inputs = [sex]", "age.unit = months", "'age'")]
    [Category("Slow")]
    public void A_dictionary_that_gives_a_column_another_meaning_is_refused(string keys, string change, string column)
    {
        Run("fit", $"{keys}\n{Dictionary}");

        var refusal = Assert.ThrowsAsync<FaultException>(
            () => ValidateWithAsync($"{Dictionary}\ndictionary {{ {change} }}"))!;

        Assert.That(refusal.Faults[0].Number, Is.EqualTo(JobFaults.DeclarationDiffers));
        Assert.That(refusal.Message, Does.Contain(column));
    }

    [Test]
    public async Task A_level_beyond_the_range_of_the_regression_does_not_pass_for_the_reference()
    {
        var fitted = Run("fit", $"{Logistic}, formula = \"sick ~ factor(grade)\"");

        var tested = await ValidateWithAsync(
            $"{Dictionary}\ndictionary.grade {{ type = number, minimum = 0, maximum = 9, step = 1 }}",
            "SELECT * REPLACE (if(row_number() OVER () <= 20, 9, grade) AS grade) FROM 'ward.csv'");

        Assert.That(tested.Patients!.Used, Is.EqualTo(fitted.Patients!.Used - 20));
    }

    [Test]
    public void A_regression_with_the_hospital_is_not_applied_to_other_hospitals()
    {
        Run("fit", $"{Logistic}, formula = \"sick ~ hospital\"");

        var refusal = Assert.ThrowsAsync<FaultException>(() => ValidateWithAsync(
            "", "SELECT * REPLACE (replace(hospital, 'a', 'e') AS hospital) FROM 'ward.csv'"))!;

        Assert.That(refusal.Faults[0].Number, Is.EqualTo(JobFaults.DeclarationDiffers));
    }

    [Test]
    [Category("Slow")]
    public async Task A_model_that_was_trained_without_a_hospital_is_tested_at_that_hospital()
    {
        var trained = Run("fit", "target = sick, inputs = [age], where = \"hospital != 'a'\", evaluation.held-out = 0");

        var tested = await ValidateWithAsync("where = \"hospital == 'a'\"");

        Assert.That(trained.Patients!.Used + tested.Patients!.Used, Is.EqualTo(600));
        Assert.That((trained.Patients.Hospitals, tested.Patients.Hospitals), Is.EqualTo((3, 1)));
    }

    [Test]
    [Category("Slow")]
    public async Task The_hospital_is_an_input_of_a_training_that_lists_it()
    {
        var trained = Run("fit", "target = sick, inputs = [age, hospital], evaluation.held-out = 0");

        Assert.That(trained.Terms.Select(term => term.Name), Has.Exactly(3).StartsWith("hospital"));
        Assert.That((await ValidateAsync()).Metrics!.Main, Is.EqualTo(trained.Metrics!.Main).Within(1e-3));
    }

    private double[] Predict(string name)
    {
        string[] files = [Path.Combine(Paper.Folder, "ward.csv")];
        var model = ResultFolder.ReadModel(Path.Combine(_folder.FullName, name));
        return new TablePredictor(model, TableFiles.ChooseSource(files, null), files, readsTarget: true, default)
            .RawOutputs;
    }

    private Task<JobResult> ValidateAsync() => ValidateWithAsync("");

    private Task<JobResult> ValidateWithAsync(string keys, string query = "SELECT * FROM 'ward.csv'") => Paper.RunAsync(
        $"analysis = validate, model.from = \"{_folder.FullName.Replace('\\', '/')}/fit\"\n{keys}", query);

    private JobResult Run(string name, string keys)
    {
        var file = Path.Combine(_folder.FullName, $"{name}.conf");
        var output = Path.Combine(_folder.FullName, name);
        File.WriteAllText(file, $"job {{ name = {name}, {keys}\ndata.query = \"FROM 'ward.csv'\" }}");
        var (exitCode, _, error) = Fedactors.RunHere(
            "simulate", file, "--data", Paper.Folder, "--out", output, "--no-comparison");
        Assert.That(exitCode, Is.Zero, error);
        return JobResult.Parse(File.ReadAllBytes(Path.Combine(output, "result.json")));
    }
}
