using System.Text.Json.Nodes;

namespace FedActors.Simulation.Tests.Papers;

/// <summary>Results from sums, against those of R on the pooled rows.</summary>
public sealed class EqualToRTests
{
    private static JsonArray MadeUpCases { get; } =
        JsonNode.Parse(File.ReadAllText(Path.Combine(Paper.Folder, "reference.json")))!.AsArray();

    // The second value is the number of sums that the review's prototype needs.
    [TestCase("logistic", 6)]
    [TestCase("logistic-interaction-spline", 6)]
    [TestCase("logistic-weights-hc0", 8)]
    [TestCase("logistic-extreme-units", 6)]
    [TestCase("gaussian", 2)]
    [TestCase("gaussian-weights", 2)]
    [TestCase("poisson-offset", 7)]
    [TestCase("poisson-risk-ratio", 8)]
    [TestCase("poisson-clustered", 9)]
    [TestCase("negative-binomial", 12)]
    [TestCase("aliased", 6)]
    [TestCase("separation", 26)]
    [TestCase("firth", 36)]
    [TestCase("cox-efron", 8)]
    [TestCase("cox-breslow", 8)]
    [TestCase("cox-weights", 7)]
    [TestCase("cox-start-stop", 8)]
    [TestCase("log-rank", 1)]
    [TestCase("kaplan-meier", 1)]
    [TestCase("aalen-johansen", 1)]
    [TestCase("propensity-ate", 13)]
    [TestCase("propensity-att", 13)]
    [TestCase("propensity-overlap", 13)]
    [TestCase("heterogeneity-dl", 2)]
    [TestCase("validation", 14)]
    [TestCase("leave-one-out-stroke", 7)]
    [TestCase("leave-one-out-heart", 7)]
    [TestCase("leave-one-out-gaussian", 3)]
    [Category(Needs.SharedData)]
    public async Task Real_patients_give_the_figures_of_R(string name, int prototypeSums)
    {
        var reference = new MethodCase(name);

        var result = await Paper.RunTextAsync(reference.WriteJob(), MethodCase.Folder);

        Assert.That(reference.Compare(result), Is.Empty);
        await TestContext.Out.WriteLineAsync($"SUMS {name}: {result.Steps.Sum(step => step.Rounds)}, prototype: {prototypeSums}");
    }

    // reference.R writes these cases.
    [TestCaseSource(nameof(ListMadeUpCases))]
    public async Task Made_up_patients_give_the_figures_of_R(int number)
    {
        var reference = MadeUpCases[number]!;
        var expected = reference["numbers"]!.AsObject().Select(pair => Expect(pair.Key, (double?)pair.Value ?? double.NaN));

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
        // The reference has the digits of a small p-value too.
        _ when name.EndsWith("/p", StringComparison.Ordinal) => 1e-4 * value,
        _ => 2e-6 * Math.Abs(value) + 1e-9,
    });
}
