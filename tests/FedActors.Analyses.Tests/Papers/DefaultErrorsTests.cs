using FedActors.Core.Results;
using FedActors.Protocol.Faults;

namespace FedActors.Analyses.Tests.Papers;

/// <summary>The standard errors of a job that chooses none. EqualToRTests ties the explicit choices to R.</summary>
[Category("Slow")]
public sealed class DefaultErrorsTests
{
    private const string Declared = "dictionary { treated.type = boolean, sick.type = boolean, sbp.type = number, "
        + "visits.type = number, days { type = number, minimum = 0, maximum = 100, step = 1 }, "
        + "weight.type = number }";

    private const string Linear = "family = gaussian, formula = \"sbp ~ treated\"";
    private const string Logistic = "family = binomial, formula = \"sick ~ treated\"";
    private const string Counts = "family = poisson, formula = \"visits ~ treated\"";
    private const string Hazards = "family = piecewise-exponential, formula = \"Surv(days, sick) ~ treated\", "
        + "times = [50, 100]";

    [TestCase(Linear, 1, "model")]
    [TestCase(Linear, 5, "cluster")]
    [TestCase(Logistic, 1, "model")]
    [TestCase(Logistic, 5, "cluster")]
    [TestCase(Counts, 1, "hc0")]
    [TestCase(Counts, 5, "cluster")]
    [TestCase(Hazards, 1, "model")]
    [TestCase(Hazards, 5, "cluster")]
    [TestCase($"{Logistic}, weights = weight, weights-are = sampling", 1, "hc0")]
    [TestCase($"{Logistic}, weights = weight, weights-are = sampling", 5, "cluster")]
    public async Task The_default_errors_fit_the_data(string keys, int rowsPerPatient, string errors)
    {
        var automatic = await FitAsync(keys, rowsPerPatient);
        var chosen = await FitAsync($"{keys}, errors = {errors}", rowsPerPatient);

        Assert.That(ReadError(automatic), Is.EqualTo(ReadError(chosen)).Within(1e-9));
        Assert.That(automatic.Warnings.Select(warning => warning.Text), Has.None.Contain("too small"));
    }

    [TestCase("", false)]
    [TestCase(", errors = hc0", true)]
    public async Task A_robust_interval_of_a_few_patients_is_hidden_unless_the_job_asks_for_it(string keys, bool shows)
    {
        // Seven patients are in arm C, and seven of the treated are rare.
        var result = await Paper.RunAsync(
            "analysis = regression, family = poisson, formula = \"visits ~ treated + arm\", effects = treated, "
                + $"subgroups = [rare], contrasts.both = \"armB + armC\"{keys}",
            "SELECT * REPLACE (if(n % 85 = 0, 'C', if(arm = 'C', 'A', arm)) AS arm), "
                + "row_number() OVER (PARTITION BY treated ORDER BY hash(n)) <= if(treated = 1, 7, 70) AS rare "
                + "FROM (SELECT *, row_number() OVER () AS n FROM 'ward.csv')");

        var all = result.Terms.Concat(result.Effects!.Value).ToList();
        Assert.That(all.Select(term => term.Estimate), Has.None.Null);
        Assert.That(all.Where(term => term.Low is null).Select(term => term.Name),
            Is.EqualTo(shows ? [] : (string[])["armC", "rare: 1", "both"]));
        Assert.That(result.Tests!.Value.Single(test => test.Name == "arm").P >= 0, Is.EqualTo(shows));
        Assert.That(result.Warnings.Select(warning => warning.Code), Does.Contain("FA-4065"));
    }

    [TestCase(Linear, 5)]
    [TestCase(Counts, 1)]
    public async Task A_job_that_asks_for_model_based_errors_gets_them_with_a_warning(string keys, int rowsPerPatient)
    {
        var automatic = await FitAsync(keys, rowsPerPatient);
        var chosen = await FitAsync($"{keys}, errors = model", rowsPerPatient);

        Assert.That(ReadError(chosen), Is.LessThan(ReadError(automatic) / 2));
        Assert.That(chosen.Warnings.Select(warning => warning.Text), Has.Some.Contain("too small"));
    }

    [Test]
    public async Task A_regression_and_a_training_share_the_rule()
    {
        var regression = await FitAsync(Linear, rowsPerPatient: 5);
        var training = await Paper.RunAsync(
            $"model.kind = linear-regression, target = sbp, inputs = [treated], training.l2 = 0, {Declared}",
            WriteQuery(rowsPerPatient: 5));

        var (fitted, trained) = (regression.Terms[^1], training.Terms[^1]);
        Assert.That(trained.High, Is.EqualTo(fitted.High).Within(1e-6));
    }

    [TestCase($"{Logistic}, firth = on", 5, "Remove firth")]
    [TestCase($"{Logistic}, test = lrt", 5, "Remove test")]
    [TestCase($"{Counts}, test = lrt", 1, "Remove test")]
    [TestCase("family = poisson, formula = \"visits ~ treated + (1 | hospital)\"", 1, "Write strata(hospital)")]
    public async Task A_job_that_cannot_have_the_errors_it_needs_is_refused_unless_it_chooses(
        string keys, int rowsPerPatient, string advice)
    {
        var refusal = Assert.ThrowsAsync<FaultException>(() => FitAsync(keys, rowsPerPatient))!;

        Assert.That(refusal.Message, Does.Contain(advice).And.Contain("write errors = model"));
        Assert.That(ReadError(await FitAsync($"{keys}, errors = model", rowsPerPatient)), Is.Positive);
    }

    private static double ReadError(JobResult result) =>
        result.Terms.Single(term => term.Name.StartsWith("treated", StringComparison.Ordinal)).StandardError!.Value;

    private static Task<JobResult> FitAsync(string keys, int rowsPerPatient) =>
        Paper.RunAsync($"analysis = regression, {keys}, {Declared}", WriteQuery(rowsPerPatient));

    // A patient's rows are nearly equal, and the counts vary far more than Poisson counts.
    private static string WriteQuery(int rowsPerPatient) =>
        "SELECT 'h' || p % 3 AS hospital, p AS patient, false AS held_out, p % 2 = 0 AS treated, p % 7 < 3 AS sick, "
        + "120 + p * 17 % 41 + r AS sbp, (p % 11) ** 2 AS visits, 1 + p * 13 % 97 AS days, 1 + p % 5 AS weight "
        + $"FROM range(300) patients(p), range({rowsPerPatient}) repeats(r)";
}
