using FedActors.Core.Results;
using FedActors.Statistics.Effects;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Faults;

namespace FedActors.Analyses.Tests.Papers;

/// <summary>An added output never changes the main estimate, or its patients.</summary>
[Category("Slow")]
public sealed class AddedOutputTests
{
    private const string Regression = "analysis = regression, family";
    private const string Logistic = $"{Regression} = binomial, formula = \"sick ~ treated + age\"";
    private const string Cox = $"{Regression} = cox, formula = \"Surv(days, died) ~ treated\"";

    // Each column has its own trouble. 'nearly' is missing where 'marker' is, and for one more patient.
    private const string Columns = "hospital, sick, treated, age, sbp, grade, days, died, sex, "
        + "if(n % 20 < 9, NULL, arm) AS marker, if(n % 20 < 9 OR n = 10, NULL, sex) AS nearly, "
        + "if(n <= 2, NULL, sex) AS stray, if(n <= 3, sex, NULL) AS tiny, if(n < 0, sex, NULL) AS void, "
        + "if(hospital = 'a', NULL, sex) AS local, if(sick + died = 0, sex, NULL) AS healthy, "
        + "n <= 3 AS rare, n % 20 < 9 OR n = 10 AS unmeasured";

    private const string Numbered = "FROM (SELECT *, row_number() OVER () AS n FROM 'ward.csv')";
    private const string Single = $"SELECT {Columns} {Numbered}";
    private const string Several = $"SELECT {Columns}, hospital || (n // 3) AS patient {Numbered}";
    private const string Troubled = "[marker, nearly, stray, tiny, void, local, healthy, rare]";

    // No table could tell the type of a column without a value.
    private const string Dictionary = """
        dictionary {
          sick.type = boolean, treated.type = boolean, died.type = boolean, rare.type = boolean
          unmeasured.type = boolean, age.type = number, sbp.type = number, days.type = number
          grade { type = number, minimum = 0, maximum = 9, step = 1 }, marker { type = category, values = [A, B, C] }
          sex { type = category, values = [F, M] }, nearly { type = category, values = [F, M] }
          stray { type = category, values = [F, M] }, tiny { type = category, values = [F, M] }
          void { type = category, values = [F, M] }, local { type = category, values = [F, M] }
          healthy { type = category, values = [F, M] }
        }
        """;

    private const string Subgroups = $"effects = treated, subgroups = {Troubled}";
    private const string OfRegressions = $"{Subgroups}, contrasts.twice = \"2 * treated\"";
    private const string OfTests = "subgroups = [marker, stray, tiny, void, local, rare]";

    // Each main job, with the outputs that it allows.
    private static readonly Dictionary<string, string> Jobs = new()
    {
        [Logistic] = $"{OfRegressions}, test = lrt, by-hospital = on, leave-one-hospital-out = on",
        [$"{Regression} = gaussian, formula = \"sbp ~ treated + strata(hospital)\""] = OfRegressions,
        [$"{Regression} = ordinal, formula = \"grade ~ treated\""] = $"{OfRegressions}, test = lrt",
        [Cox] = $"{OfRegressions}, test = lrt, by-hospital = on",
        ["analysis = validate, target = sick, prediction = \"plogis(age / 20 - 4)\""] = OfTests,
        ["inputs = [age, treated], target = sick"] = $"evaluation.{OfTests}",
    };

    private static IEnumerable<TestCaseData> Cases =>
        from job in Jobs.Keys
        from hasSeveralRows in (bool[])[false, true]
        select new TestCaseData(job, hasSeveralRows);

    [TestCaseSource(nameof(Cases))]
    public async Task No_output_changes_the_main_estimate_or_its_patients(string job, bool hasSeveralRows)
    {
        var query = hasSeveralRows ? Several : Single;
        // Likelihood ratios need independent rows.
        var outputs = hasSeveralRows ? Jobs[job].Replace("lrt", "wald", StringComparison.Ordinal) : Jobs[job];

        var plain = await RunAsync(job, query);
        var added = await RunAsync($"{job}, {outputs}", query);

        Assert.That(ListFigures(added), Is.EqualTo(ListFigures(plain)));
        if (plain.Metrics is { } metrics)
            Assert.That(added.Metrics!.Main, Is.EqualTo(metrics.Main).And.Positive);
    }

    [TestCase(Logistic)]
    [TestCase(Cox)]
    public async Task A_subgroup_has_the_effects_and_the_test_of_its_own_complete_rows(string job)
    {
        const string Keys = "effects = treated, test = lrt, subgroups";

        var all = await RunAsync($"{job}, {Keys} = [sex, marker]", Single);
        var own = await RunAsync($"{job}, {Keys} = [marker]", $"{Single} WHERE marker IS NOT NULL");

        Assert.That(ListEffects(all), Is.EqualTo(ListEffects(own)).Within(1e-9));
        Assert.That(all.Tests!.Value[^1].P, Is.EqualTo(own.Tests!.Value[^1].P).Within(1e-9));

        static List<double> ListEffects(JobResult result) =>
            [.. result.Effects!.Value.TakeLast(3).Select(effect => effect.Estimate!.Value)];
    }

    [Test]
    public async Task Each_troubled_subgroup_is_kept_or_left_out_with_its_cause()
    {
        var result = await RunAsync($"{Logistic}, {Subgroups}", Single);

        var rows = SubgroupRow.Table.Read(result).ToLookup(row => row.Subgroup);
        Assert.That(rows.Select(subgroup => subgroup.Key),
            Is.EqualTo(["", "marker", "nearly", "stray", "local", "rare"]));
        Assert.That(ListChanges(result), Has.One.Contain("no value in 'stray'")
            .And.One.Contain("No analysed patient has a value in 'void'")
            .And.One.Contain("who have 'healthy', fewer than 5 have one of the outcomes"));
    }

    [Test]
    public async Task A_covariate_that_is_rare_among_the_rows_of_a_subgroup_stays_out_of_its_sums()
    {
        const string Keys = "effects = treated, subgroups = [marker]";

        var adjusted =
            await RunAsync($"{Regression} = binomial, formula = \"sick ~ treated + unmeasured\", {Keys}", Single);
        var crude = await RunAsync($"{Regression} = binomial, formula = \"sick ~ treated\", {Keys}", Single);

        Assert.That(adjusted.Terms.Select(term => term.Name), Has.One.EqualTo("unmeasured"));
        Assert.That(adjusted.Effects!.Value[^1].Estimate, Is.EqualTo(crude.Effects!.Value[^1].Estimate).And.Not.Null);
        Assert.That(ListChanges(adjusted), Has.One.Contain("not adjusted"));
    }

    [Test]
    public async Task A_table_warns_that_its_groups_cost_patients_and_has_them_all_without_by()
    {
        const string Table = "analysis = describe, inputs = [age]";

        var divided = await RunAsync($"{Table}, by = marker", Single);
        var whole = await RunAsync(Table, Single);

        Assert.That(ListChanges(divided), Has.One.Contain("run the job without by"));
        Assert.That(whole.Patients!.Used, Is.EqualTo(divided.Patients!.Total.Value));
    }

    private static Task<JobResult> RunAsync(string keys, string query) =>
        Paper.RunAsync($"{keys}\n{Dictionary}", query);

    private static List<string> ListChanges(JobResult result) =>
        [.. result.Warnings.Where(one => one.Code == AnalysisFaults.InputsChanged.Code()).Select(one => one.Text)];

    private static List<double?> ListFigures(JobResult result) =>
    [
        result.Patients!.Used, result.Patients.Events, result.Patients.Rows,
        .. result.Terms.SelectMany(term => (double?[])[term.Estimate, term.StandardError]),
    ];
}
