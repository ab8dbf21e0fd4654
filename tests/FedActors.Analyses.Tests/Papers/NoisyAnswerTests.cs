using FedActors.Core.Results;
using FedActors.Reports;
using FedActors.Statistics.Regression;
using static FedActors.Analyses.Tests.Papers.NoisyStudy;

namespace FedActors.Analyses.Tests.Papers;

/// <summary>Adding an epsilon keeps the answers of a paper: each one is compared with the exact job's.</summary>
[Category("Slow")]
public sealed class NoisyAnswerTests
{
    private const string Cox = "family = cox, formula = \"Surv(days, died)";
    private const string Logistic = "family = binomial, formula = \"dead";
    private const string Risk = "-1 - 0.4 * arm + 0.03 * (age - 65) + 0.15 * male";

    // Older patients are treated more often.
    private static readonly NoisyStudy Observed = new("1 / (1 + exp(0.6 - 0.05 * (age - 65)))", Risk);

    [TestCase($"{Cox} ~ arm * male + ns(age, knots = 65, Boundary.knots = c(40, 90))\"", "arm:male")]
    [TestCase($"{Cox} ~ arm + age + strata(male) + strata(hospital)\"", "arm")]
    [TestCase($"{Cox} ~ arm + age\", hospitals-alike = true, errors = hc0", "age")]
    [TestCase($"{Logistic} ~ arm + age + strata(hospital)\"", "arm")]
    [TestCase($"{Logistic} ~ arm + age\"", "(Intercept)")]
    [TestCase($"{Logistic} ~ arm + age\", effects = arm", "mean:0 mean:1 difference:1 logRatio:1")]
    [TestCase("family = gaussian, formula = \"score ~ arm + age\", effects = arm", "mean:1 difference:1")]
    [TestCase("family = poisson, formula = \"dead ~ arm + age\", effects = arm", "mean:0 logRatio:1")]
    [TestCase($"{Logistic} ~ arm\", effects = arm, contrasts.odds = \"`(Intercept)` + arm\"", "odds")]
    [TestCase("family = piecewise-exponential, formula = \"Surv(days, died) ~ arm + age\", times = [100, 400, 1500]",
        "(Intercept) interval(100,400] interval(400,1500] arm")]
    public async Task An_estimate_agrees_with_the_exact_one(string keys, string names)
    {
        var noisy = await Observed.RunAsync(keys);

        var exact = await Observed.RunExactlyAsync(keys);
        Assert.That(noisy.Terms.Select(term => term.Name), Is.EqualTo(exact.Terms.Select(term => term.Name)));
        foreach (var name in names.Split(' '))
            AssertAgree(noisy, exact, name);
        Assert.That(noisy.Warnings, Is.Empty);
    }

    [TestCase($"{Cox} ~ arm + age\"")]
    [TestCase($"{Logistic} ~ arm + age\"")]
    [TestCase("family = gaussian, formula = \"score ~ arm + age\"")]
    [TestCase("family = poisson, formula = \"dead ~ arm + age\"")]
    public async Task Intervals_approach_the_exact_ones_as_epsilon_grows(string keys)
    {
        var exact = await Observed.RunExactlyAsync($"{keys}, errors = hc0");

        foreach (var (epsilon, maxWidth) in (ValueTuple<double, double>[])[(1, 1.5), (8, 1.12), (90, 1.04)])
            AssertAgree(await Observed.RunAsync(keys, epsilon), exact, "arm", maxWidth);
    }

    [TestCase($"{Cox} ~ arm\"", "overlap", "", "arm")]
    [TestCase($"{Cox} ~ arm\"", "overlap", " + strata(hospital)", "arm")]
    [TestCase($"{Logistic} ~ arm\", effects = arm", "overlap", "", "difference:1")]
    [TestCase($"{Logistic} ~ arm\"", "ate", "", "arm")]
    [TestCase($"{Logistic} ~ arm\"", "att", "", "arm")]
    public async Task Weights_remove_the_confounding(string model, string estimand, string strata, string name)
    {
        var keys = $"{model}, propensity {{ formula = \"arm ~ age + male{strata}\", estimand = {estimand} }}";

        var noisy = await Observed.RunAsync(keys);

        var exact = await Observed.RunExactlyAsync(keys);
        AssertAgree(noisy, exact, name);
        var (age, exactAge) = (BalanceRow.Table.Read(noisy).First(), BalanceRow.Table.Read(exact).First());
        Assert.That(age.SmdBefore, Is.EqualTo(exactAge.SmdBefore).Within(0.08));
        Assert.That(age.SmdAfter, Is.EqualTo(0).Within(estimand == "overlap" ? 0.04 : 0.1));
        Assert.That(age.Treated, Is.EqualTo(exactAge.Treated).Within(1));
        Assert.That(noisy.Warnings, Is.Empty);
    }

    [Test]
    public async Task A_Cox_model_predicts_the_risks_of_the_exact_one()
    {
        const string Keys = $"{Cox} ~ arm + age\", times = [30, 365, 1000]";

        var noisy = await Observed.RunAsync(Keys);

        var exact = await Observed.RunExactlyAsync(Keys);
        Assert.That(noisy.Score!.Baseline!.Times, Is.EqualTo(exact.Score!.Baseline!.Times));
        foreach (var age in (int[])[45, 65, 85])
            Assert.That(Predict(noisy, age), Is.EqualTo(Predict(exact, age)).Within(0.025));

        static double[] Predict(JobResult result, int age) =>
            result.Score!.Baseline!.PredictRisks(age * Find(result, "age").Estimate!.Value);
    }

    [Test]
    public async Task A_Cox_model_predicts_nothing_beyond_the_follow_up()
    {
        var result = await Observed.RunAsync($"{Cox} ~ arm\", times = [365, 3000]");

        Assert.That(result.Score!.Baseline!.Times, Is.EqualTo([365]));
        Assert.That(result.Warnings.Single().Text, Does.Contain("at or after time 3000"));
    }

    // A smoker's status is missing for a fifth of the patients, and the model does not read it.
    [TestCase(Cox, "0.2", "male", 0)]
    [TestCase(Logistic, "0.3", "\"age >= 65\"", 0)]
    [TestCase(Logistic, "0.3", "smoker", 14)]
    [TestCase(Cox, "1.5", "male", 14)]
    public async Task A_subgroup_takes_further_sums_only_if_it_cannot_share_the_main_ones(
        string model, string interaction, string subgroup, int furtherSums)
    {
        var study = Observed with { Risk = $"{Risk} + {interaction} * arm * male" };
        var main = $"{model} ~ arm + age + male\"" + (model == Cox ? "" : ", effects = arm");
        var keys = $"{main}, effects = arm, subgroups = [{subgroup}]";

        var noisy = await study.RunAsync(keys);

        var exact = await study.RunExactlyAsync(keys);
        foreach (var effect in exact.Effects!.Value)
            AssertAgree(noisy, exact, effect.Name);
        Assert.That(CountSums(noisy) - CountSums(await study.RunAsync(main)), Is.EqualTo(furtherSums));
        var (test, exactTest) = (noisy.Tests!.Value[^1], exact.Tests!.Value[^1]);
        Assert.That((test.Name, test.Df), Is.EqualTo((exactTest.Name, exactTest.Df)));
        Assert.That(Math.Sqrt(test.Statistic), Is.EqualTo(Math.Sqrt(exactTest.Statistic)).Within(1.2).Or
            .EqualTo(Math.Sqrt(exactTest.Statistic)).Within(30).Percent);
        Assert.That(PageRenderer.Render(noisy), Does.Contain("Interaction with").And.Not.Contain("–/–"));

        static int CountSums(JobResult result) => result.Steps.Sum(step => step.Rounds);
    }

    // A linear model loses any term exactly. Age is too strong for the others.
    [TestCase($"{Cox} ~ arm", "male", true)]
    [TestCase($"{Cox} ~ arm", "age", false)]
    [TestCase("family = gaussian, formula = \"score ~ arm", "age", true)]
    public async Task The_estimate_without_a_covariate_is_free_where_it_is_valid(
        string model, string term, bool isShown)
    {
        var result = await Observed.RunAsync($"{model} + age + male\"");

        var row = WithoutTermRow.Table.Read(result).Single(row => row.Without == term);
        var exact = Find(await Observed.RunExactlyAsync($"{model} + age + male - {term}\""), "arm");
        Assert.That(row.Estimate, isShown ? Is.EqualTo(exact.Estimate).Within(row.StandardError) : Is.NaN);
        Assert.That(row.StandardError / exact.StandardError, isShown ? Is.InRange(0.95, 1.3) : Is.NaN);
        Assert.That(PageRenderer.Render(result), Does.Contain("with one covariate left out"));
    }
}
