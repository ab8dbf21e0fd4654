using FedActors.Core.Results;

namespace FedActors.Analyses.Tests.Papers;

/// <summary>How much each row counts.</summary>
public sealed class WeightTests
{
    private const string Copies = "SELECT w.* FROM 'ward.csv' w, range(3) r WHERE r.range < w.copies";

    [TestCase("gaussian", "sbp ~ arm + age", "errors = model")]
    [TestCase("gaussian", "sbp ~ arm + age + strata(hospital)", "errors = hc0")]
    [TestCase("poisson", "sick ~ arm + age", "errors = hc0")]
    [TestCase("negative-binomial", "visits ~ arm + age", "errors = model")]
    [TestCase("cox", "Surv(days, died) ~ arm + age", "ties = breslow")]
    [Category("Slow")]
    public async Task Frequencies_give_the_result_of_repeated_rows(string family, string formula, string more)
    {
        var keys = $"analysis = regression, family = {family}, formula = \"{formula}\", {more}";

        var weighted = await Paper.RunAsync($"{keys}, weights = copies, weights-are = frequency");

        Assert.That(ListEnds(weighted), Is.EqualTo(ListEnds(await Paper.RunAsync(keys, Copies))).Within(1e-6));
    }

    [TestCase("gaussian", "sbp ~ age")]
    [TestCase("binomial", "sick ~ age")]
    [TestCase("poisson", "visits ~ age")]
    [TestCase("negative-binomial", "visits ~ age")]
    [TestCase("cox", "Surv(days, died) ~ age")]
    public async Task A_sampling_weight_of_twenty_for_everybody_adds_no_certainty(string family, string formula)
    {
        var keys = $"analysis = regression, family = {family}, formula = \"{formula}\"";

        var weighted = await Paper.RunAsync(
            $"{keys}, weights = twenty, weights-are = sampling", "SELECT *, 20 AS twenty FROM 'ward.csv'");

        var plain = await Paper.RunAsync($"{keys}, errors = hc0");
        Assert.That(ListEnds(weighted), Is.EqualTo(ListEnds(plain)).Within(1e-6));
    }

    [Test]
    public async Task Table_1_of_many_rows_equals_that_of_each_patients_mean()
    {
        const string Keys = "analysis = describe, inputs = [age, sbp], by = sex";
        const string Visits = "SELECT w.hospital, id AS patient, sex, age, sbp + 2 * r.range AS sbp "
            + "FROM (SELECT *, row_number() OVER () AS id FROM 'ward.csv') w, range(9) r WHERE r.range < w.age / 15";
        const string Means = "SELECT hospital, patient, sex, age, avg(sbp) AS sbp FROM (" + Visits + ") GROUP BY ALL";

        var visits = await Paper.RunAsync(Keys, Visits);

        Assert.That(ListCells(visits), Is.EqualTo(ListCells(await Paper.RunAsync(Keys, Means))).Within(1e-9));

        static double[] ListCells(JobResult result) =>
            [.. result.FindTable("patients")!.Rows.SelectMany(row => row.Values)];
    }

    private static double[] ListEnds(JobResult result) =>
        [.. result.Terms.SelectMany(term => (double[])[term.Low!.Value, term.High!.Value])];
}
