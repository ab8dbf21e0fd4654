using System.Data;
using FedActors.Client.JobFiles;
using FedActors.Datasets.Queries;

namespace FedActors.Simulation.Tests;

/// <summary>A job reads only its own columns of a large data frame.</summary>
public sealed class LargeFrameTests
{
    private const string Fit = "analysis = regression, family = binomial";
    private const string All = "hospital age sex days died weight f1 f2";
    private const int Rows = 1000;

    [TestCase($"{Fit}, formula = \"died ~ log(AGE)\"", "hospital age died")]
    [TestCase($"{Fit}, formula = \"died ~ age\", where = \"sex == 'F'\", weights = weight",
        "hospital age sex died weight")]
    [TestCase($"{Fit}, formula = \"died ~ old\", variables.old.is = \"age > 80\"", "hospital age died")]
    [TestCase($"{Fit}, formula = \"died ~ wieght\"", "hospital died weight")]
    [TestCase($"{Fit}, formula = \"died ~ age\", data.draft {{ \"f*\".type = number }}", "hospital age died f1 f2")]
    [TestCase($"{Fit}, formula = \"died ~ .\"", All)]
    [TestCase("analysis = survival, formula = \"Surv(days, died) ~ sex\"", "hospital sex days died")]
    [TestCase("analysis = describe, inputs = [age], by = sex", "hospital age sex")]
    [TestCase("analysis = describe, by = sex", All)]
    [TestCase("target = died, inputs = [age]", All)]
    public void A_job_needs_the_columns_that_it_mentions(string keys, string needed) =>
        Assert.That(Choose(keys, All), Is.EqualTo(needed));

    [Test]
    public void With_ids_a_training_needs_only_its_inputs_and_whatever_else_looks_like_an_id() =>
        Assert.That(Choose("target = died, inputs = [age]", $"{All} patient mrn held_out"),
            Is.EqualTo("hospital age died patient mrn held_out"));

    [Test]
    [Category("Slow")]
    public async Task A_table_that_has_changed_gives_a_new_result_and_an_unused_column_changes_nothing()
    {
        using var table = CreateTable();
        var job = FederatedJob.Parse("job { analysis = regression, family = gaussian, formula = \"days ~ treated\" }");

        var before = await SimulatedFederation.FromTable(table).RunAsync(job);
        table.Rows[1]["days"] = (double)table.Rows[1]["days"] + Rows / 2;
        var after = await SimulatedFederation.FromTable(table).RunAsync(job);

        Assert.That(before.Details.Terms[1].Estimate, Is.EqualTo(3).Within(1e-6));
        Assert.That(after.Details.Terms[1].Estimate, Is.EqualTo(4).Within(1e-6));
        Assert.That(before.Notes, Has.None.Contains("exact copies"));
    }

    // Treated patients stay three days longer. Only the unused columns tell the rows apart.
    private static DataTable CreateTable()
    {
        var unused = Enumerable.Range(0, DataFrame.MaxCellsReadWhole / Rows).ToList();
        var table = new DataTable();
        table.Columns.Add("hospital", typeof(string));
        foreach (var name in unused.Select(k => $"unused_{k}").Prepend("days").Prepend("treated"))
            table.Columns.Add(name, typeof(double));
        for (var row = 0; row < Rows; row++)
            table.Rows.Add([$"h{row % 3}", row % 2, 3 * (row % 2) + row / 2 % 10, .. unused.Select(k => k + row)]);
        return table;
    }

    private static string Choose(string keys, string columns) => string.Join(' ', MentionedColumns.Choose(
        JobFile.FromText($"job {{ name = test, {keys} }}", "job.conf", []), [.. columns.Split(' ')]));
}
