using FedActors.Core.Results;

namespace FedActors.Analyses.Tests.Papers;

/// <summary>Private regressions on made-up patients, whose nodes have a log-normal distribution.</summary>
public sealed class LongTailTests
{
    private const string Patients = """
        SELECT 'h' || i % 3 AS hospital, 20 + luck % 40 AS age, luck // 100 % 10 = 0 AS rare,
          least(100, floor(2 * exp(sqrt(-2 * ln((i + 1) / 3001)) * cos(i)))) AS nodes, nodes / 10 - 5 AS shifted,
          luck // 1000 % 100 < 20 + 10 * ln(nodes + 1) AS died
        FROM (SELECT range AS i, (md5_number_lower(range::varchar) // 2)::bigint AS luck FROM range(3000))
        """;

    [TestCase("binomial", "died ~ age + nodes * rare + I(nodes > 0)", "nodes")]
    [TestCase("binomial", "died ~ shifted", "shifted")]
    [TestCase("poisson", "nodes ~ age", "nodes")]
    public async Task The_formula_in_the_warning_runs_without_a_warning(string family, string formula, string number)
    {
        var warning = (await RunAsync(family, formula)).Warnings.Single(one => one.Code == "FA-4137");

        var capped = await RunAsync(family, warning.Text.Split("write: ")[1]);

        Assert.That(warning.Columns!.Value, Is.EqualTo([number]));
        Assert.That(capped.Formula, Does.Contain($"pmin({number}, "));
        Assert.That(capped.Warnings, Is.Empty);
    }

    [TestCase("binomial", "died ~ age + I(age^2) + rare + log(nodes + 1)")]
    [TestCase("poisson", "rare ~ age")]
    public async Task Ordinary_numbers_and_rare_events_get_no_warning(string family, string formula) =>
        Assert.That((await RunAsync(family, formula)).Warnings.Select(one => one.Code), Has.No.Member("FA-4137"));

    private static async Task<JobResult> RunAsync(string family, string formula) => (await NoisyRun.Open($$"""
        job {
          name = tails, analysis = regression, family = {{family}}, formula = "{{formula}}"
          privacy { mode = patient-distributed, epsilon = 8 }
          dictionary {
            age { type = number, minimum = 0, maximum = 120 }, shifted { type = number, minimum = -5, maximum = 5 }
            nodes { type = number, minimum = 0, maximum = 100, step = 1 }, rare.type = boolean, died.type = boolean
          }
          data.query = "{{Patients.ReplaceLineEndings(" ")}}"
        }
        """).RunAsync(seed: 1)).Result;
}
