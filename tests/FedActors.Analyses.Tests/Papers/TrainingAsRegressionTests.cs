using FedActors.Core.Results;
using FedActors.Learning.Export;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Fits;
using FedActors.Tables.Faults;

namespace FedActors.Analyses.Tests.Papers;

/// <summary>An exact training and the regression with the same formula, penalty and patients are one fit.</summary>
[Category("Slow")]
public sealed class TrainingAsRegressionTests
{
    // The patients of hospital a fare worse. Each patient with the sign is healthy and in arm A. The effect of late on
    // the hazard changes with time. Seven patients are rare.
    private const string Ward = "SELECT * REPLACE (sbp + if(hospital = 'a', 60, 0) AS sbp, "
        + "(sick = 1 OR hospital = 'a' AND person % 4 > 0) AS sick), "
        + "(sick = 0 AND died = 0 AND arm = 'A' AND hospital <> 'a') AS sign, 2 * age + 1 AS twice, "
        + "(days < 30 OR days > 200) AS late, row_number() OVER () % 85 = 0 AS rare FROM 'ward.csv'";

    private static readonly Model Linear = new("linear-regression", "target = sbp", "gaussian", "sbp");
    private static readonly Model Logistic = new("logistic-regression", "target = sick", "binomial", "sick");
    private static readonly Model Softmax = new("softmax", "target = arm", "multinomial", "arm");
    private static readonly Model Cox = new("cox", "target { time = days, event = died }", "cox", "Surv(days, died)");

    private static IEnumerable<TestCaseData> Cases()
    {
        foreach (var l2 in (double[])[0, 5])
        {
            foreach (var model in (Model[])[Linear, Logistic, Softmax])
                yield return Case(model, "age sex twice", l2, "FA-4061");
            yield return Case(Cox, "age arm late twice", l2, $"FA-4061 {AnalysisFaults.AssumptionDoubtful}");
        }
        foreach (var model in (Model[])[Logistic, Softmax, Cox])
        {
            yield return Case(model, "age sign", l2: 0, "FA-4060");
            yield return Case(model, "age sign", l2: 0.5, "FA-4062");
        }

        static TestCaseData Case(Model model, string inputs, double l2, string codes) =>
            new TestCaseData(model, inputs, l2, codes).SetArgDisplayNames(model.Kind, inputs, $"{l2}");
    }

    [TestCaseSource(nameof(Cases))]
    public async Task Both_give_the_same_terms_tests_and_warnings(Model model, string inputs, double l2, string codes)
    {
        var trained = await Paper.RunAsync(WriteTraining(model, inputs, l2), Ward);
        var fitted = await Paper.RunAsync(WriteRegression(model, inputs, l2), Ward);

        AssertSame(trained, fitted);
        Assert.That(trained.Warnings.Select(warning => warning.Code), Is.SupersetOf(codes.Split(' ')));
    }

    // Three patients have the stage IV, and two of the 30 with stage III are sick. Few have the flag, and 40 lack it.
    [TestCase("logistic-regression", "binomial", "sick ~ stage")]
    [TestCase("logistic-regression", "binomial", "sick ~ age + flag + stage")]
    [TestCase("cox", "cox", "Surv(days, sick) ~ age + stage")]
    public async Task A_training_treats_small_groups_as_a_regression_does(string kind, string family, string formula)
    {
        const string Query = "SELECT hospital, age, days, if(n <= 33, n IN (1, 5, 6), sick = 1) AS sick, "
            + "if(n > 560, NULL, n % 250 = 0) AS flag, "
            + "CASE WHEN n <= 3 THEN 'IV' WHEN n <= 33 THEN 'III' WHEN n % 2 = 0 THEN 'II' ELSE 'I' END AS stage "
            + "FROM (SELECT *, row_number() OVER () AS n FROM 'ward.csv')";

        var trained = await Paper.RunAsync($"model.kind = {kind}, formula = \"{formula}\", evaluation.held-out = 0, "
            + "training { algorithm = newton, l2 = 0 }", Query);
        var fitted = await Paper.RunAsync(
            $"analysis = regression, family = {family}, formula = \"{formula}\"", Query);

        Assert.That(trained.Terms.Select(term => term.Estimate),
            Is.EqualTo(fitted.Terms.Select(term => term.Estimate)).Within(1e-6));
        Assert.That(trained.Patients!.Used, Is.EqualTo(597));
        Assert.That(string.Concat(trained.Warnings), Does.Contain(SmallCounts.Remedies));
    }

    [TestCase("logistic-regression", "target = sick", "sick", "")]
    [TestCase("linear-regression", "target = sbp", "sbp", "")]
    [TestCase("softmax", "target = arm", "arm", "")]
    [TestCase("cox", "target { time = days, event = died }", "Surv(days, died)", "")]
    [TestCase("logistic-regression", "target = sick", "sick", "training { algorithm = fedavg, rounds = 5 }")]
    public async Task Inputs_and_their_formula_give_the_same_weights(
        string kind, string target, string outcome, string keys)
    {
        const string Inputs = "inputs = [age, sex]";

        var ofInputs = await Paper.RunAsync($"model.kind = {kind}, {target}, {Inputs}, {keys}");
        var ofFormula = await Paper.RunAsync($"model.kind = {kind}, formula = \"{outcome} ~ age + sex\", {keys}");

        Assert.That(ofFormula.WeightsSha256, Is.EqualTo(ofInputs.WeightsSha256).And.Not.Null);
    }

    [TestCase("")]
    [TestCase("training { algorithm = fedavg, rounds = 3 }")]
    [TestCase("privacy { mode = patient-local, epsilon = 3 }")]
    [TestCase("privacy { mode = patient-local, epsilon = 3 }, model.kind = mlp, training.rounds = 2")]
    public async Task Interactions_and_splines_train_with_and_without_noise(string keys)
    {
        const string Formula =
            "formula = \"sick ~ arm * log(crp) + sex * ns(age, knots = 70, Boundary.knots = c(50, 85))\"";

        var trained = await Paper.RunAsync($"{Formula}\n{keys}");
        var fitted = await Paper.RunAsync($"analysis = regression, family = binomial, {Formula}");

        Assert.That(TrainedModel.ReadPlan(trained).Features, Is.EqualTo(fitted.Terms.Skip(1).Select(one => one.Name)));
    }

    [Test]
    public async Task With_several_rows_both_give_the_same_robust_errors_and_hide_those_of_a_small_group(
        [Values(0, 5)] int l2)
    {
        const string Query = $"SELECT *, hospital || person AS patient FROM ({Ward})";

        var trained = await Paper.RunAsync(WriteTraining(Logistic, "age rare", l2), Query);
        var fitted = await Paper.RunAsync(WriteRegression(Logistic, "age rare", l2), Query);

        AssertSame(trained, fitted);
        Assert.That(trained.Warnings.Select(warning => warning.Code), Does.Contain("FA-4065"));
        Assert.That(trained.Terms.Select(term => term.Low is null), Is.EqualTo([false, false, true]));
    }

    // R's optim minimised the same objective.
    [Test]
    public async Task The_penalty_takes_numbers_in_standard_deviations_and_indicators_as_they_are()
    {
        var result = await Paper.RunAsync(WriteRegression(Logistic, "age smokes", l2: 20));

        Assert.That(
            result.Terms.Skip(1).Select(term => term.Estimate), Is.EqualTo([0.02394892, 0.4079075]).Within(1e-6));
        Assert.That(result.Terms.Select(term => term.P), Is.All.Null);
        Assert.That(result.Tests, Is.Null);
    }

    [TestCase("family = negative-binomial, formula = \"visits ~ age\"", "job.l2")]
    [TestCase("family = binomial, formula = \"sick ~ age + (1 | hospital)\"", "job.l2")]
    [TestCase("family = binomial, formula = \"sick ~ age - 1\"", "job.l2")]
    [TestCase("family = binomial, formula = \"sick ~ age\", firth = on", "job.firth")]
    [TestCase("family = binomial, formula = \"sick ~ age\", test = lrt", "job.test")]
    [TestCase("family = binomial, formula = \"sick ~ treated\", effects = treated", "job.effects")]
    public void A_penalty_is_refused_where_it_would_mislead(string keys, string key)
    {
        var refusal =
            Assert.ThrowsAsync<FaultException>(() => Paper.RunAsync($"analysis = regression, l2 = 1, {keys}"))!;

        Assert.That(refusal.Message, Does.Contain("FA-1008").And.Contain(key));
    }

    private static string WriteTraining(Model model, string inputs, double l2) =>
        $"model.kind = {model.Kind}, {model.Target}, inputs = [{inputs.Replace(" ", ", ")}], evaluation.held-out = 0, "
        + $"training {{ algorithm = newton, l2 = {NumberText.Of(l2)} }}";

    private static string WriteRegression(Model model, string inputs, double l2) =>
        $"analysis = regression, family = {model.Family}, l2 = {NumberText.Of(l2)}, "
        + $"formula = \"{model.Outcome} ~ {inputs.Replace(" ", " + ")}\"";

    private static void AssertSame(JobResult trained, JobResult fitted)
    {
        Assert.That(trained.Converged, Is.EqualTo(fitted.Converged));
        Assert.That(trained.Terms.Select(term => term.Name), Is.EqualTo(fitted.Terms.Select(term => term.Name)));
        Assert.That(ListNumbers(trained), Is.EqualTo(ListNumbers(fitted)).Within(1e-6));
        Assert.That(ListFindings(trained), Is.EqualTo(ListFindings(fitted)));
    }

    private static IEnumerable<double?> ListNumbers(JobResult result) =>
    [
        .. result.Terms.SelectMany(term => (double?[])[term.Estimate, term.StandardError, term.P]),
        .. (result.Tests ?? []).SelectMany(test => (double?[])[test.Statistic, test.P]),
        .. StatisticRow.Fit.Read(result).Select(row => (double?)row.Value),
    ];

    // The advice at the end of a warning names the keys of each analysis.
    private static IEnumerable<string> ListFindings(JobResult result)
    {
        string[] advice = [" To compare", " Merge rare", " Leave the input", " The model's files"];

        // Only a training evaluates its model, here on the patients of its fit.
        string[] ofEvaluation = [$"{AnalysisFaults.MetricsTooGood}", $"{EvaluationFaults.AurocRewardsHospitals}"];
        var ofFit = result.Warnings.Where(one => !ofEvaluation.Contains(one.Code));
        return ofFit.Select(one => $"{one.Code} {one.Text.Split(advice, StringSplitOptions.None)[0]}")
            // Only a regression hides its formula for predictions. The model of a training is its product.
            .Select(text => text.Replace(", the formula that predicts for new patients", "", StringComparison.Ordinal));
    }

    public sealed record Model(string Kind, string Target, string Family, string Outcome);
}
