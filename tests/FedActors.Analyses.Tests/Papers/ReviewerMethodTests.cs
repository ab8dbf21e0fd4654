using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Reports.Papers;
using FedActors.Reports.Plots;
using FedActors.Reports.Wording;
using FedActors.Statistics.Effects;

namespace FedActors.Analyses.Tests.Papers;

/// <summary>What effects, imputation and the further families refuse, hide and keep equal.</summary>
[Category("Slow")]
public sealed class ReviewerMethodTests
{
    private const string Regression = "analysis = regression, family";
    private const string Logistic = $"{Regression} = binomial";
    private const string Noise = "privacy { mode = patient-distributed, epsilon = 1 }";

    // Three patients are rare. Every fifth patient lacks x, and so do these three in y.
    private const string Gaps = "SELECT *, n <= 3 AS rare, if(n % 5 = 0, NULL, age) AS x, if(n <= 3, NULL, sbp) AS y, "
        + "if(n % 5 = 0 OR n = 1, NULL, sbp) AS nearly, if(n % 4 = 0, NULL, crp + 0.1) AS skewed, "
        + "if(n % 3 = 0, NULL, arm) AS part FROM (SELECT *, row_number() OVER () AS n FROM 'ward.csv' WHERE crp >= 0)";

    [TestCase($"{Regression} = ordinal, formula = \"grade ~ age\"")]
    [TestCase($"{Regression} = multinomial, formula = \"arm ~ age\"")]
    [TestCase($"{Regression} = fine-gray, formula = \"Surv(days, cause) ~ age\", etype = 1")]
    [TestCase($"{Logistic}, formula = \"sick ~ age + (1 | hospital)\"")]
    [TestCase($"{Logistic}, formula = \"sick ~ age\", mice.m = 5")]
    [TestCase($"{Logistic}, formula = \"sick ~ age\", test = lrt")]
    public void A_method_without_a_proof_refuses_noise(string keys)
    {
        var refusal = Assert.ThrowsAsync<FaultException>(() => Paper.RunAsync($"{keys}, {Noise}"))!;

        Assert.That(refusal.Message, Does.Contain("Differential privacy is not supported"));
    }

    [TestCase($"{Logistic}, formula = \"sick ~ treated + x\", effects = treated, mice.m = 5", "job.effects")]
    [TestCase($"{Logistic}, formula = \"sick ~ treated + (1 | hospital)\", effects = treated", "job.effects")]
    [TestCase($"{Logistic}, formula = \"sick ~ age\", test = lrt, errors = hc0", "job.test")]
    [TestCase($"{Logistic}, formula = \"sick ~ age + (1 | hospital)\", errors = hc0", "job.errors")]
    [TestCase($"{Logistic}, formula = \"sick ~ age\", nAGQ = 5", "job.nAGQ")]
    [TestCase($"{Logistic}, formula = \"sick ~ age\", contrasts.both = \"age + sexM\"", "job.contrasts.both")]
    [TestCase($"{Regression} = cox, formula = \"Surv(days, died) ~ age + (1 | hospital)\"", "job.formula")]
    [TestCase($"{Logistic}, formula = \"sick ~ sex - 1\", effects = sex, subgroups = [treated]", "job.subgroups")]
    [TestCase($"{Logistic}, formula = \"sick ~ ifelse(is.na(x), 0, x)\", mice.m = 5", "job.mice")]
    public void A_key_that_the_method_would_ignore_is_refused(string keys, string key)
    {
        var refusal = Assert.ThrowsAsync<FaultException>(() => Paper.RunAsync(keys, Gaps))!;

        Assert.That(refusal.Faults[0].Where, Does.Contain(key));
    }

    [TestCase("gaussian", "sbp")]
    [TestCase("binomial", "sick")]
    public async Task A_hospital_outside_the_filter_changes_no_random_intercept(string family, string outcome)
    {
        var keys = $"{Regression} = {family}, formula = \"{outcome} ~ age + (1 | hospital)\"";

        var filtered =
            await Paper.RunAsync($"{keys}, where = kept", "SELECT *, hospital <> 'd' AS kept FROM 'ward.csv'");
        var without = await Paper.RunAsync(keys, "SELECT * FROM 'ward.csv' WHERE hospital <> 'd'");

        Assert.That(filtered.Terms[1].StandardError, Is.EqualTo(without.Terms[1].StandardError).Within(1e-6).Percent);
        Assert.That(filtered.Warnings.Select(warning => warning.Text), Has.One.Contain("Only 3 of 4 hospitals"));
    }

    [Test]
    public async Task An_imputation_repeats_exactly_and_keeps_the_patients_with_gaps()
    {
        const string Keys = $"{Logistic}, formula = \"sick ~ x + log(skewed) + part\", mice {{ m = 5, maxit = 2 }}";

        var first = await Paper.RunAsync(Keys, Gaps);
        var second = await Paper.RunAsync(Keys, Gaps);
        var complete = await Paper.RunAsync($"{Logistic}, formula = \"sick ~ 1\"", Gaps);

        Assert.That(second.ToBytes(), Is.EqualTo(first.ToBytes()));
        Assert.That(first.Patients!.Used, Is.EqualTo(complete.Patients!.Used));
        Assert.That(first.Terms.Select(term => term.StandardError), Is.All.Positive);
    }

    [Test]
    public async Task A_condition_on_an_imputed_number_can_hold()
    {
        const string Query = "SELECT *, if(row_number() OVER () % 3 = 0, NULL, grade) AS g FROM 'ward.csv'";

        var result = await Paper.RunAsync($"{Logistic}, formula = \"sick ~ I(g == 2)\", mice.m = 10", Query);

        Assert.That(result.FindTable("imputation")!.Rows[1].Values[0], Is.GreaterThan(0.01));
    }

    [Test]
    public async Task An_imputation_without_gaps_gives_the_plain_fit()
    {
        var plain = await Paper.RunAsync($"{Logistic}, formula = \"sick ~ age + sex\"");
        var imputed = await Paper.RunAsync($"{Logistic}, formula = \"sick ~ age + sex\", mice.m = 3");

        Assert.That(ListFigures(imputed), Is.EqualTo(ListFigures(plain)).Within(1e-9));

        static IEnumerable<double?> ListFigures(JobResult result) =>
            result.Terms.SelectMany(term => (double?[])[term.Estimate, term.StandardError]);
    }

    [Test]
    public async Task Tables_figures_and_the_headline_use_labels()
    {
        const string Keys = $$"""
            {{Logistic}}, formula = "sick ~ treated + I(age / 10) + sex", effects = treated, subgroups = [sex]
            dictionary {
              sick { type = boolean, label = Illness }
              treated { type = boolean, label = Heparin }
              age { type = number, minimum = 0, maximum = 120, step = 1, unit = years, label = Age }
              sex { type = category, values = [F, M], labels = [Female, Male], label = Sex }
            }
            """;

        var result = await Paper.RunAsync(
            Keys, "SELECT hospital, sick, treated, nullif(age, 60) AS age, sex FROM 'ward.csv'");

        Assert.That(result.Patients!.LeftOut.Single().Label, Is.EqualTo("Age"));
        Assert.That(result.Methods, Has.One.StartWith("For each value of “Heparin”"));
        var tables =
            PaperTables.CreateAll(result).ToDictionary(table => table.Name, table => table.Rows.Select(row => row[0]));
        Assert.That(tables["estimates"],
            Is.EqualTo((string[])["Intercept", "Heparin", "Age, per 10 years", "Sex: Male vs Female"]));
        Assert.That(tables["subgroups-table"], Is.EqualTo((string[])["Sex", "  Female", "  Male", "All patients"]));
        Assert.That(Figures.List(result).OfType<Forest>().First().Rows[1].Cells[0], Does.Match(@"^\d+/\d+$"));
        Assert.That(
            Headline.Create(result), Does.StartWith("Risk ").And.Contain("percentage points (95% CI")
            .And.EndWith("The outcome is “Illness”."));
    }

    [Test]
    public async Task The_tables_of_a_trial_keep_the_labels_of_reordered_arms_and_name_the_sides_of_a_cut()
    {
        const string Keys = $$"""
            {{Logistic}}, formula = "sick ~ factor(sex, levels = c('M', 'F'))", effects = sex
            subgroups = [older, "age < 60"], variables.older { is = "age > 65", label = Older }
            dictionary {
              sick { type = boolean, label = Illness }
              age { type = number, minimum = 0, maximum = 120, step = 1, unit = years, label = Age }
              sex { type = category, values = [F, M], labels = [Female, Male], label = Sex }
            }
            """;

        var result = await Paper.RunAsync(Keys, "SELECT hospital, sick, age, sex FROM 'ward.csv'");

        var tables = PaperTables.CreateAll(result).ToDictionary(table => table.Name);
        var female = ArmRow.Table.Read(result)[1];
        var fisher = result.Tests!.Value.Single(test => test.Name == ArmRow.Fisher);
        var outcome = tables["outcome-table"];
        Assert.That(outcome.Head[1..3], Is.EqualTo(["Female, n/N (%)", "Male, n/N (%)"]));
        Assert.That(outcome.Rows[0], Has.One.StartsWith($"{female.Events}/{female.Patients} (")
            .And.One.EqualTo(ResultText.FormatPValue(fisher.P)));
        Assert.That(outcome.Rows[1][1], Does.StartWith(ResultText.Fixed(100 * female.Low, 1)));
        Assert.That(tables["subgroups-table"].Rows.Select(row => row[0].Trim()),
            Is.EqualTo(["Older", "≤65", ">65", "Age < 60", "≥60", "<60", "All patients"]));
        Assert.That(
            Figures.List(result).OfType<Forest>().First().Sides, Is.EqualTo(["Favours Female", "Favours Male"]));
    }
}
