using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Faults;

namespace FedActors.Simulation.Tests.Papers;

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

    [TestCase("model { kind = mlp, numbers = float32 }, target = sick, training.rounds = 3")]
    [TestCase("model.kind = linear-regression, target = sbp")]
    [TestCase("model.kind = softmax, target = sex")]
    [TestCase("model.kind = cox, target { time = days, event = died }")]
    [Category("Slow")]
    public async Task A_trained_model_gets_the_metric_that_its_training_found_on_the_same_patients(string keys)
    {
        var trained = Run(
            "fit", $"{keys}, inputs {{ age {{}}, arm {{}}, crp.missing = drop }}, evaluation.held-out = 0");

        var tested = await ValidateAsync();

        Assert.That(tested.Metrics!.Main, Is.EqualTo(trained.Metrics!.Main).Within(1e-3));
        Assert.That(tested.Patients!.Used, Is.EqualTo(560));
        Assert.That(tested.Steps.Select(step => step.Name), Has.None.EqualTo("train").Or.EqualTo("fit"));
    }

    [Test]
    public void Changed_weights_and_a_Cox_regression_are_refused()
    {
        Run("fit", "target = sick, inputs = [age]");
        var weights = Path.Combine(_folder.FullName, "fit", "model.safetensors");
        File.WriteAllBytes(weights, [.. File.ReadAllBytes(weights)[..^1], 0]);
        Assert.That(ValidateAsync, Throws.InstanceOf<FaultException>().With.Message.Contains("was changed"));

        Run("cox", "analysis = regression, family = cox, formula = \"Surv(days, died) ~ age\"");
        Assert.That(
            () => Paper.RunAsync($"analysis = validate, model.from = \"{_folder.FullName.Replace('\\', '/')}/cox\""),
            Throws.InstanceOf<FaultException>().With.Message.Contains("no model that predicts"));
    }

    [Test]
    public async Task A_test_names_the_hash_of_the_training_and_a_changed_scale_is_refused()
    {
        var trained = Run("fit", "target = sick, inputs = [age], training { algorithm = fedadam, rounds = 2 }");
        Assert.That((await ValidateAsync()).Methods, Has.Some.Contain($"SHA-256 {trained.ModelSha256}"));

        var age = trained.Model!["columns"]![0]!;
        age["scale"] = -(double)age["scale"]!;
        await File.WriteAllBytesAsync(Path.Combine(_folder.FullName, "fit", "result.json"), trained.ToBytes());

        Assert.That(ValidateAsync, Throws.InstanceOf<FaultException>().With.Message.Contains("was changed"));
    }

    [TestCase($"{Logistic}, formula = \"sex ~ age\"", "sex.values = [M, F]", "'sex'")]
    [TestCase($"{Logistic}, formula = \"sick ~ sex\"", "sex.values = [F, M, X]", "'sex'")]
    [TestCase($"{Logistic}, formula = \"sick ~ age\"", "age.unit = months", "'age'")]
    [TestCase($"{Logistic}, formula = \"sick ~ smokes\"", "smokes { type = number, minimum = 0, maximum = 9 }",
        "'smokes'")]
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
