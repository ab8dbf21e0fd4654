using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Learning.Export;
using FedActors.Reports.Papers;
using FedActors.Statistics.Describe;
using FedActors.Tables.Patients;

namespace FedActors.Analyses.Tests.Papers;

/// <summary>Small groups in the jobs that list inputs: a description and a training.</summary>
[Category("Slow")]
public sealed class SmallInputTests
{
    // The centres have 413, 164, 22 and 1 patients. Three patients have the flag, and three have the grade 4.
    private const string Ward = "SELECT CASE WHEN n = 1 THEN 'a' WHEN n <= 23 THEN 'b' WHEN n <= 187 THEN 'c' ELSE 'd' "
        + "END AS hospital, age, days, sick, n % 200 = 0 AS flag, if(n % 200 = 1, 4, 1 + n % 3)::text AS grade "
        + "FROM (SELECT *, row_number() OVER () AS n FROM 'ward.csv')";

    private const string Declared = "dictionary { age.type = number, days.type = number, sick.type = boolean, "
        + "flag.type = boolean, grade { type = category, values = [1, 2, 3, 4] } }";

    [Test]
    public async Task A_description_keeps_its_small_groups_but_gives_them_no_figure()
    {
        var result = await RunAsync("analysis = describe, by = hospital, inputs = [grade, flag, age]");

        var numbers = ResultNumbers.List(result);
        Assert.That(numbers["patients///patients/hospital=b"], Is.EqualTo(20));
        Assert.That(numbers["patients/age//mean/hospital=b"], Is.Positive);
        Assert.That(PatientsRow.Table.Read(result).Select(row => row.Groups[0].Value), Is.All.AnyOf(double.NaN, 0.0));
        Assert.That(PublishedStatistics.Read(result).Columns[^1].MediansByTarget[0], Is.NaN);
        Assert.That(PaperTables.CreateAll(result).Single().Rows.Single(row => row[0] == "  4")[1], Is.EqualTo("≤7"));
    }

    [Test]
    public async Task With_a_minimum_count_of_1_a_single_patient_has_her_figures()
    {
        var result = await RunAsync("analysis = describe, by = hospital, inputs = [age, flag], minimum-count = 1");

        var numbers = ResultNumbers.List(result);
        Assert.That(numbers["patients/age//median/hospital=a"],
            Is.EqualTo(numbers["patients/age//mean/hospital=a"]).Within(0.01).And.Not.NaN);
    }

    [Test]
    public async Task A_small_level_has_no_weight_and_a_new_patient_with_it_counts_as_the_reference()
    {
        var plan = TrainedModel.ReadPlan(await RunAsync("target = sick, inputs = [grade]"));
        var model = new TrainedModel("job", plan, GlobalModel.Of([1, 2, 0]), Sha256: "");

        var risks = model.Predict(new Table([MadeUpColumns.Words("grade", ["1", "2", "3", "4"])], 4));

        Assert.That(plan.Features, Is.EqualTo(["grade2", "grade3"]));
        Assert.That(risks.Select(risk => Math.Log(risk / (1 - risk))), Is.EqualTo([0, 1, 2, 0]).Within(1e-9));
    }

    [TestCase("formula = \"sick ~ flag\"")]
    [TestCase("model.kind = cox, target { time = days, event = sick }, inputs = [flag]")]
    [TestCase("model.kind = mlp, target = age, inputs = [flag], training.rounds = 2")]
    public async Task A_training_without_any_input_left_ends_with_a_warning(string keys)
    {
        var result = await RunAsync(keys);

        Assert.That(string.Concat(result.Warnings), Does.Contain("No inputs are left"));
        Assert.That(TrainedModel.ReadPlan(result).Features, Has.No.Member("flag"));
    }

    private static Task<JobResult> RunAsync(string keys) => Paper.RunAsync($"{keys}, {Declared}", Ward);
}
