using FedActors.Core.Results;
using FedActors.Core.VectorCodes;
using FedActors.Learning.Export;
using FedActors.Statistics.Describe;
using FedActors.Tables.Groups;
using FedActors.Tables.Patients;

namespace FedActors.Simulation.Tests.Papers;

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
    public async Task A_description_shows_joined_levels_and_keeps_an_empty_row_for_the_rest()
    {
        var result = await RunAsync("analysis = describe, by = hospital, inputs = [grade, flag, age]");

        var numbers = ResultNumbers.List(result);
        Assert.That(numbers["patients///patients/hospital=other centres"], Is.EqualTo(23));
        Assert.That(numbers["patients/grade/3 to 4/patients/all"], Is.EqualTo(202));
        Assert.That(numbers["patients/age//mean/hospital=other centres"], Is.Positive);
        Assert.That(PatientsRow.Table.Read(result).Where(row => row.Column == "flag").SelectMany(row => row.Figures),
            Is.Not.Empty.And.All.NaN);
        Assert.That(result.Joined.Select(one => one.Level), Is.EqualTo(["other centres", "3 to 4"]));
    }

    [Test]
    public async Task With_a_minimum_count_of_1_a_single_patient_has_her_figures()
    {
        var result = await RunAsync("analysis = describe, by = hospital, inputs = [age, flag], minimum-count = 1");

        var numbers = ResultNumbers.List(result);
        Assert.That(numbers["patients/age//median/hospital=a"],
            Is.EqualTo(numbers["patients/age//mean/hospital=a"]).Within(0.01).And.Not.NaN);
        Assert.That(result.Hidden, Is.Null);
        Assert.That(result.Joined, Is.Empty);
    }

    [Test]
    public async Task A_by_that_cannot_be_joined_is_left_out()
    {
        var result = await RunAsync("analysis = describe, by = flag, inputs = [age]");

        Assert.That(PublishedStatistics.Read(result).Groups, Is.Empty);
        Assert.That(PublishedStatistics.Read(result).Columns.Select(one => one.Known), Is.EqualTo([-1, 600]));
        Assert.That(string.Concat(result.Warnings), Does.Contain("'flag' is left out of the table"));
    }

    [Test]
    public async Task The_model_predicts_the_same_for_all_values_of_a_joined_level()
    {
        var plan = TrainedModel.ReadPlan(await RunAsync("target = sick, inputs = [grade]"));
        var model = new TrainedModel("job", plan, GlobalModel.Of([1, 2, 0]), Sha256: "");

        var risks = model.Predict(new Table([MadeUpColumns.Words("grade", ["1", "2", "3", "4"])], 4));

        Assert.That(plan.Features, Is.EqualTo(["grade=2", "grade=3 to 4"]));
        Assert.That(risks.Select(risk => Math.Log(risk / (1 - risk))), Is.EqualTo([0, 1, 2, 2]).Within(1e-9));
    }

    [TestCase("formula = \"sick ~ flag\"")]
    [TestCase("model.kind = cox, target { time = days, event = sick }, inputs = [flag]")]
    [TestCase("model.kind = mlp, target = age, inputs = [flag], training.rounds = 2")]
    public async Task A_training_without_any_input_left_ends_with_a_warning(string keys)
    {
        var result = await RunAsync(keys);

        Assert.That(string.Concat(result.Warnings), Does.Contain("No input is left"));
        Assert.That(PatientsRow.Table.Read(result).Select(row => row.Column), Has.No.Member("flag"));
    }

    private static Task<JobResult> RunAsync(string keys) => Paper.RunAsync($"{keys}, {Declared}", Ward);
}
