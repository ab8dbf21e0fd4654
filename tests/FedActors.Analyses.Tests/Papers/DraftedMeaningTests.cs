using FedActors.Datasets.Drafting;
using FedActors.Protocol.Faults;
using FedActors.Reports.Papers;
using FedActors.Tables.Patients;

namespace FedActors.Analyses.Tests.Papers;

/// <summary>A drafted dictionary decides no meaning, and a result says what its figures mean.</summary>
[Category("Slow")]
public sealed class DraftedMeaningTests
{
    private const string Regression = "analysis = regression, family";
    private const string Ranks = "'none', 'mild', 'moderate', 'severe'";

    private const string Query = $"SELECT *, [{Ranks}][grade + 1] AS pain, round(sbp / 5.3, 1) AS bmi, "
        + "['no event', 'relapse', 'death'][cause + 1] AS ending, sbp // 5 AS whole, "
        + "'inf'::DOUBLE AS unused FROM 'ward.csv'";

    [TestCase("pain")]
    [TestCase("factor(pain)")]
    [TestCase("relevel(pain, ref = 'none')")]
    [TestCase("ifelse(grade == 1, 'low', ifelse(grade == 2, 'middle', 'high'))")]
    [TestCase("same", "variables.same.is = pain")]
    public void An_ordinal_outcome_refuses_the_order_of_the_alphabet(string outcome, string keys = "") =>
        Assert.That(Refuse($"{Regression} = ordinal, formula = \"{outcome} ~ age\"\n{keys}"),
            Does.Contain("only sorted alphabetically").And.Contain("levels = c(").And.Not.Contain("factor(factor("));

    [TestCase($"factor(pain, levels = c({Ranks}))")]
    [TestCase("pain", "data.draft.pain.values = [none, mild, moderate, severe]")]
    public async Task An_ordinal_outcome_takes_a_given_order(string outcome, string keys = "")
    {
        var slope = await FitAsync($"{Regression} = ordinal, formula = \"{outcome} ~ age\"\n{keys}");

        Assert.That(slope, Is.EqualTo(await FitAsync($"{Regression} = ordinal, formula = \"grade ~ age\"")));
    }

    [Test]
    public async Task A_written_draft_stays_a_guess_until_a_person_removes_the_mark()
    {
        const string Keys = $$"""
            {{Regression}} = ordinal, formula = "arm ~ age"
            dictionary { age.type = number, arm { type = category, values = [A, B, C], order = guessed } }
            """;

        Assert.That(Refuse(Keys), Does.Contain("without order = guessed"));
        Assert.That(await FitAsync(Keys.Replace(", order = guessed", "")), Is.Not.Null);
    }

    [TestCase($"{Regression} = fine-gray, etype = relapse")]
    [TestCase($"{Regression} = cox")]
    [TestCase("analysis = survival")]
    public void The_alphabet_does_not_say_who_is_censored(string keys) =>
        Assert.That(Refuse($"{keys}, formula = \"Surv(days, ending) ~ sex\""),
            Does.Contain("ending == \"VALUE\"").And.Contain("relevel(ending, ref = \"VALUE\")"));

    [TestCase("fine-gray, etype = relapse", "relevel(ending, ref = 'no event')", "fine-gray, etype = 1", "cause")]
    [TestCase("cox", "ending == 'relapse'", "cox", "cause == 1")]
    public async Task A_status_that_names_its_meaning_equals_its_codes(
        string family, string status, string codedFamily, string coded)
    {
        var slope = await FitAsync($"{Regression} = {family}, formula = \"Surv(days, {status}) ~ age\"");

        var expected = await FitAsync($"{Regression} = {codedFamily}, formula = \"Surv(days, {coded}) ~ age\"");
        Assert.That(slope, Is.EqualTo(expected));
    }

    [Test]
    public void A_comparison_says_that_its_order_is_guessed() =>
        Assert.That(Refuse($"{Regression} = binomial, formula = \"sick ~ age\", where = \"pain >= 'moderate'\""),
            Does.Contain("only sorted alphabetically").And.Contain("pain == \"moderate\" | pain == \"none\""));

    [TestCase(new[] { 15.2, 18, 44.9 }, 0.1)]
    [TestCase(new[] { 0.25, 1999.5 }, 0.01)]
    [TestCase(new[] { 5.7f, 41.3f, double.NaN }, 0.1)]
    [TestCase(new[] { 2.0, 300 }, 1)]
    [TestCase(new[] { 70 / 1.73 / 1.73, 120 / 1.61 / 1.61 }, 0.01)]
    public void A_drafted_step_follows_the_decimals(double[] values, double step) => Assert.That(
        DictionaryDraft.Propose(new Table([new Column("x", values)], values.Length)).Entries[0].Step, Is.EqualTo(step));

    [TestCase("data.draft.whole.step = 0.5")]
    [TestCase("data.draft.whole { type = number, step = 0.5 }")]
    public async Task A_finer_step_amends_the_draft_and_keeps_the_other_columns(string entry)
    {
        const string Keys = $"{Regression} = binomial, formula = \"sick ~ I(whole > 25.5) + I(bmi > 22.5) + sex\"";

        Assert.That(Refuse(Keys), Does.Contain("step of 'whole'").And.Contain("declare a finer step"));
        Assert.That(await FitAsync($"{Keys}\n{entry}"), Is.Not.Null);
    }

    [Test]
    public async Task Codes_with_labels_become_a_number_by_their_type()
    {
        const string Keys = $"{Regression} = binomial, formula = \"sick ~ I(2 * smokes)\", data.draft.smokes";

        Assert.That(Refuse($"{Keys} {{ type = category, values = [0, 1], labels = [never, ever] }}"),
            Does.Contain("declare it with type = number"));
        Assert.That(await FitAsync($"{Keys}.type = number"), Is.Not.Null);
    }

    [TestCase("data.draft.bmi.stepp = 1", "job.data.draft.bmi.stepp")]
    [TestCase("data.draft.bmii.step = 1", "job.data.draft.bmii.type")]
    [TestCase("data.draft.bmi.step = 1, dictionary { sick.type = boolean }", "no draft to amend")]
    public void An_entry_that_would_have_no_effect_is_refused(string entry, string cause) =>
        Assert.That(Refuse($"{Regression} = binomial, formula = \"sick ~ 1\"\n{entry}"), Does.Contain(cause));

    [Test]
    public async Task A_mean_names_its_offset_and_a_label_keeps_its_case()
    {
        var result = await Paper.RunAsync($"{Regression} = poisson, effects = sex, data.draft.arm.label = eGFR, "
            + "formula = \"visits ~ sex + arm + offset(log(days))\"");

        var tables = PaperTables.CreateAll(result).ToDictionary(table => table.Name);
        Assert.That(tables["test-table"].Rows.Select(row => row[0]), Has.One.EqualTo("eGFR"));
        Assert.That(tables["effects-table"].Note, Does.Contain("their own log(days)").And.Contain("not a rate"));
        Assert.That(Headline.Create(result), Does.Contain("own offset"));
    }

    private static async Task<double?> FitAsync(string keys) => (await Paper.RunAsync(keys, Query)).Terms[0].Estimate;

    private static string Refuse(string keys) =>
        string.Join('\n', Assert.ThrowsAsync<FaultException>(() => Paper.RunAsync(keys, Query))!.Faults);
}
