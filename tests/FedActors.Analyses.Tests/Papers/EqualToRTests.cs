using System.Text.Json.Nodes;

namespace FedActors.Analyses.Tests.Papers;

/// <summary>Results from sums, against those of R on the pooled rows.</summary>
public sealed class EqualToRTests
{
    private static JsonArray MadeUpCases { get; } =
        JsonNode.Parse(File.ReadAllText(Path.Combine(Paper.Folder, "reference.json")))!.AsArray();

    [TestCase("logistic")]
    [TestCase("logistic-interaction-spline")]
    [TestCase("logistic-weights-hc0")]
    [TestCase("logistic-extreme-units")]
    [TestCase("gaussian")]
    [TestCase("gaussian-weights")]
    [TestCase("poisson-offset")]
    [TestCase("poisson-risk-ratio")]
    [TestCase("poisson-clustered")]
    [TestCase("negative-binomial")]
    [TestCase("aliased")]
    [TestCase("separation")]
    [TestCase("firth")]
    [TestCase("cox-efron")]
    [TestCase("cox-breslow")]
    [TestCase("cox-weights")]
    [TestCase("cox-start-stop")]
    [TestCase("log-rank")]
    [TestCase("kaplan-meier")]
    [TestCase("aalen-johansen")]
    [TestCase("propensity-ate")]
    [TestCase("propensity-att")]
    [TestCase("propensity-overlap")]
    [TestCase("heterogeneity-dl")]
    [TestCase("validation")]
    [TestCase("leave-one-out-stroke")]
    [TestCase("leave-one-out-heart")]
    [TestCase("leave-one-out-gaussian")]
    [Category(Needs.SharedData)]
    public async Task Real_patients_give_the_figures_of_R(string name)
    {
        var reference = new MethodCase(name);

        var result = await Paper.RunTextAsync(reference.WriteJob(), MethodCase.Folder);

        Assert.That(reference.Compare(result), Is.Empty);
    }

    [TestCase("marginal-interaction")]
    [TestCase("marginal-four-levels")]
    [TestCase("marginal-offset")]
    [TestCase("subgroups-logistic")]
    [TestCase("subgroups-adjusted")]
    [TestCase("subgroups-cox")]
    [TestCase("subgroups-logistic", true)]
    [TestCase("subgroups-adjusted", true)]
    [TestCase("subgroups-cox", true)]
    [TestCase("likelihood-rare", true)]
    [TestCase("likelihood-poisson", true)]
    [TestCase("likelihood-cox", true)]
    [TestCase("imputation-real-gaps")]
    [TestCase("imputation-gaussian")]
    [TestCase("imputation-cox")]
    [TestCase("glmer-quadrature")]
    [TestCase("glmer-small-hospitals")]
    [TestCase("glmer-poisson")]
    [TestCase("lmer-countries")]
    [TestCase("ordinal-outcome")]
    [TestCase("ordinal-three-levels")]
    [TestCase("ordinal-many-levels")]
    [TestCase("multinomial-pain")]
    [TestCase("multinomial-cause")]
    [TestCase("multinomial-interaction")]
    [TestCase("fine-gray-stroke")]
    [TestCase("fine-gray-other")]
    [TestCase("fine-gray-breslow")]
    [TestCase("rmst-aspirin")]
    [TestCase("rmst-short")]
    [TestCase("rmst-censored")]
    [Category(Needs.SharedData)]
    public async Task The_methods_for_reviewers_give_the_figures_of_R(string name, bool testsLikelihood = false)
    {
        var reference = new ReviewerCase(name);

        var result = await Paper.RunTextAsync(reference.WriteJob(testsLikelihood), reference.Folder);

        Assert.That(string.Join('\n', reference.Compare(result, testsLikelihood)), Is.Empty);
    }

    // reference.R writes these cases.
    [TestCaseSource(nameof(ListMadeUpCases))]
    [Category("Slow")]
    public async Task Made_up_patients_give_the_figures_of_R(int number)
    {
        var reference = MadeUpCases[number]!;
        var expected = reference["numbers"]!.AsObject()
            .Select(pair => Expect(pair.Key, (double?)pair.Value ?? double.NaN));
        // R's polr finds its optimum and its Hessian numerically.
        if ($"{reference["keys"]}".Contains("family = ordinal", StringComparison.Ordinal))
            expected = expected.Select(one => one with { Tolerance = 1e-5 });

        var result = await Paper.RunAsync($"minimum-count = 1, {reference["keys"]}", (string)reference["query"]!);

        Assert.That(string.Join('\n', ResultNumbers.Compare(result, expected)), Is.Empty, $"{reference["keys"]}");
        if (reference["terms"] is JsonArray names)
            Assert.That(result.Terms.Select(term => term.Name), Is.EqualTo(names.Select(name => (string)name!)));
    }

    private static IEnumerable<TestCaseData> ListMadeUpCases() =>
        MadeUpCases.Select((one, number) => new TestCaseData(number).SetArgDisplayNames((string)one!["name"]!));

    private static ExpectedNumber Expect(string name, double value) => new(name, value, name switch
    {
        "metrics/auroc" => 1e-3,
        // A hospital's own figures have three significant digits.
        // The reference has the digits of a small p-value too.
        _ when name.EndsWith("/p", StringComparison.Ordinal) => 1e-4 * value,
        _ => 2e-6 * Math.Abs(value) + 1e-9,
    });
}
