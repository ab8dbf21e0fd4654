using System.Text.Json.Nodes;
using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Evaluation;

namespace FedActors.Analyses.Tests.Papers;

/// <summary>A variable gives what a column of the query gives, in each analysis.</summary>
[Category("Slow")]
public sealed class VariableTests
{
    private const string Variables = """
        variables {
          old { is = "age >= 70", label = "70 or older" }
          decades { is = "age / 10" }
          short { is = "pmin(days, 90)" }
          ending { is = "factor(ifelse(died == 0, 0, ifelse(old, 1, 2)))" }
        }
        populations.women.where = "sex == 'F'", population = women
        """;

    private const string Columns = "SELECT *, age >= 70 AS old, age / 10 AS decades, least(days, 90) AS short, "
        + "CASE WHEN died = 0 THEN 0 WHEN age >= 70 THEN 1 ELSE 2 END AS ending FROM 'ward.csv' WHERE sex = 'F'";

    [TestCase("analysis = regression, family = binomial, formula = \"sick ~ old + decades\"")]
    [TestCase("analysis = survival, formula = \"Surv(short, died) ~ old\", times = [30, 60]")]
    [TestCase("analysis = survival, formula = \"Surv(days, factor(ending)) ~ arm\", times = [30, 60]")]
    [TestCase("analysis = validate, target = old, prediction = \"plogis(decades - 7 + smokes)\"")]
    public async Task A_formula_computes_the_same_with_variables_as_with_columns(string keys)
    {
        var derived = await Paper.RunAsync($"{keys}\n{Variables}");

        var queried = await Paper.RunAsync(keys, Columns);

        Assert.That(ListNumbers(derived), Is.Not.Empty.And.EqualTo(ListNumbers(queried)).Within(1e-6));
        Assert.That(derived.Methods, Has.One.Contains("old = age >= 70"));
    }

    [Test]
    public async Task A_table_can_list_a_variable_and_be_divided_by_one()
    {
        const string Keys = "analysis = describe, inputs = [decades, smokes], by = old";

        var derived = await Paper.RunAsync($"{Keys}\n{Variables}");

        var queried = await Paper.RunAsync(Keys, Columns);
        Assert.That(FindRow(derived, "decades", "mean"), Is.EqualTo(FindRow(queried, "decades", "mean")).Within(1e-5));
        Assert.That(FindRow(derived, "", "patients"), Is.EqualTo(FindRow(queried, "", "patients")));
    }

    [Test]
    public async Task A_training_learns_from_variables_and_its_model_derives_them_for_new_patients()
    {
        using var job = new MadeUpJob();
        await File.WriteAllTextAsync(job.JobFile, $$"""
            job {
              name = paper, target = old, inputs = [decades], training.rounds = 20
              data.query = "SELECT * FROM 'ward.csv'"
              {{Variables}}
            }
            """);

        var (exit, output, error) =
            Fedactors.RunHere("simulate", job.JobFile, "--data", Paper.Folder, "--out", job.Out);

        Assert.That(exit, Is.Zero, output + error);
        var result = JobResult.Parse(await File.ReadAllBytesAsync(Path.Combine(job.Out, "result.json")));
        Assert.That(result.Metrics!.Auroc, Is.GreaterThan(0.99));
        var answers = Fedactors.RunHere("predict", job.Out, "--query", "SELECT unnest([40, 90]) AS age", "--json");
        Assert.That(JsonNode.Parse(answers.Output)!["predictions"]!.AsArray().Select(risk => (double)risk! > 0.5),
            Is.EqualTo([false, true]), answers.Error);
    }

    // R 4.2.2, glm.
    [Test]
    public async Task Cut_gives_the_names_and_the_coefficients_of_R()
    {
        var result = await Paper.RunAsync("""
            analysis = regression, family = binomial, where = "sex == 'F'"
            formula = "sick ~ cut(age, c(0, 55, 70, Inf), right = FALSE) + I(crp >= 20)"
            """);

        Assert.That(result.Terms[2].Name, Is.EqualTo("cut(age, c(0, 55, 70, Inf), right = FALSE)[70,Inf)"));
        Assert.That(result.Terms.Select(term => term.Estimate!.Value),
            Is.EqualTo([-1.06005336, 0.90456478, 1.18172631, 0.20927753]).Within(1e-7));
    }

    [TestCase("age.is = \"crp + 1\"", "already the name")]
    [TestCase("a.is = \"b + 1\", b.is = \"age\"", "'b'")]
    [TestCase("a.is = \"cut(age, 3)\"", "breaks")]
    [TestCase("a.is = \"age / 7\", b.is = \"a > 3\"", "has no step")]
    public void A_faulty_variable_is_refused(string variables, string words)
    {
        var job = $"analysis = regression, family = gaussian, formula = \"sbp ~ age\", variables {{ {variables} }}";

        Assert.That(Assert.ThrowsAsync<FaultException>(() => Paper.RunAsync(job))!.Message, Does.Contain(words));
    }

    private static double[] FindRow(JobResult result, string column, string statistic) =>
        [.. result.FindTable("patients")!.Rows.First(row => row.Labels[0] == column && row.Labels[2] == statistic)
            .Values];

    private static double[] ListNumbers(JobResult result) =>
    [
        .. result.Terms.Select(term => term.Estimate!.Value),
        .. result.Curves.SelectMany(curve => curve.Points).Select(point => point[1]),
    ];
}
