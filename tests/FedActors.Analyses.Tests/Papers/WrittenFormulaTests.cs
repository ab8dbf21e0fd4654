using FedActors.Protocol.Faults;
using FedActors.Tables.Formulas;

namespace FedActors.Analyses.Tests.Papers;

/// <summary>Follows the advice for formulas as people write them in R and patsy.</summary>
[Category("Slow")]
public sealed class WrittenFormulaTests
{
    private const string Query = "SELECT hospital, person, age, crp + 1 AS crp, days, died, w AS dose, sex, "
        + "['I', 'II', 'III', 'IV'][grade + 1] AS stage, year FROM 'ward.csv' WHERE crp >= 0";

    private static readonly string[] Refused =
    [
        .. AlternativeSyntax.All.Where(row => !row.IsAccepted).Select(row => row.Written),
        "rcs(age, 4) + (1 | hospital) + (1 | patient)",
    ];

    [TestCaseSource(nameof(Refused))]
    public async Task The_formula_that_a_refusal_prints_runs(string written)
    {
        var fix = Refuse(WriteJob(written.Contains('~') ? written : $"died ~ {written}"));
        var printed = WriteJob(fix.Split("Write: ")[1]);

        var result = fix.Contains("errors = \"cluster\"", StringComparison.Ordinal)
            ? await Paper.RunAsync($"{printed}, errors = cluster", Query.Replace("person", "person AS patient"))
            : await Paper.RunAsync(printed, Query);

        Assert.That(result.Terms[1].StandardError, Is.Positive);
    }

    [TestCase("offset = \"log(days)\"")]
    [TestCase("exposure = days")]
    public async Task An_offset_as_a_key_gets_its_formula(string key)
    {
        var printed = Refuse($"{WriteJob("died ~ sex")}\n{key}").Split("Write: ")[1];

        var result = await Paper.RunAsync(WriteJob(printed), Query);

        Assert.That(result.Formula, Is.EqualTo("died ~ sex + offset(log(days))"));
    }

    [Test]
    public async Task The_example_of_a_centred_number_runs()
    {
        const string Term = "I((age - 60)/10)";
        Assert.That(Refuse(WriteJob("died ~ scale(age)")), Does.Contain(Term));

        Assert.That((await Paper.RunAsync(WriteJob($"died ~ {Term}"), Query)).Terms[1].Name, Is.EqualTo(Term));
    }

    [Test]
    public async Task A_training_with_a_dot_gets_the_written_formula()
    {
        const string Keys = "model.kind = logistic-regression, evaluation.held-out = 0";
        Assert.That(Refuse($"{Keys}, formula = \"died ~ .\""), Does.StartWith("Write: died ~ person + age"));

        Assert.That((await Paper.RunAsync($"{Keys}, target = died", Query)).WeightsSha256, Is.Not.Null);
    }

    [Test]
    public async Task A_product_in_a_training_formula_equals_its_variable()
    {
        const string Keys = "model.kind = logistic-regression, evaluation.held-out = 0";

        var written = await Paper.RunAsync($"{Keys}, formula = \"died ~ sex + I(age * dose)\"", Query);

        var named = await Paper.RunAsync(
            $"{Keys}, formula = \"died ~ sex + load\", variables.load.is = \"age * dose\"", Query);
        Assert.That(written.WeightsSha256, Is.Not.Null.And.EqualTo(named.WeightsSha256));
    }

    private static string WriteJob(string formula) =>
        $"analysis = regression, family = binomial, formula = \"{formula.Replace('"', '\'')}\"";

    private static string Refuse(string keys) =>
        Assert.ThrowsAsync<FaultException>(() => Paper.RunAsync(keys, Query))!.Faults.Single().Fix;
}
