using FedActors.Core.Faults;
using FedActors.Core.Studies;

namespace FedActors.Simulation.Tests.Papers;

/// <summary><c>analysis = validate</c> with <c>model.from</c>.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class FinishedModelTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fedactors-");

    public void Dispose() => _folder.Delete(recursive: true);

    // A model is perfectly calibrated for the patients that it was fitted to.
    [TestCase(
        "binomial", "sick ~ ns(age, knots = 70, Boundary.knots = c(50, 85)) + arm * I(sbp >= 140) + factor(grade)")]
    [TestCase("binomial", "sex ~ factor(smokes):log(crp) + arm - 1 + I(age < 60 | is.na(crp))")]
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
        Assert.That(tested.Warnings.Single().Code, Is.EqualTo(FaultNumber.RowsLeftOut.Code()));
    }

    [TestCase("model { kind = mlp, numbers = float32 }, target = sick, training.rounds = 3")]
    [TestCase("model.kind = linear-regression, target = sbp")]
    [TestCase("model.kind = softmax, target = sex")]
    [TestCase("model.kind = cox, target { time = days, event = died }")]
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
        Assert.That(ValidateAsync, Throws.InstanceOf<FaultException>().With.Message.Contains("does not belong"));

        Run("cox", "analysis = regression, family = cox, formula = \"Surv(days, died) ~ age\"");
        Assert.That(
            () => Paper.RunAsync($"analysis = validate, model.from = \"{_folder.FullName.Replace('\\', '/')}/cox\""),
            Throws.InstanceOf<FaultException>().With.Message.Contains("no model that predicts"));
    }

    private Task<JobResult> ValidateAsync() =>
        Paper.RunAsync($"analysis = validate, model.from = \"{_folder.FullName.Replace('\\', '/')}/fit\"");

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
