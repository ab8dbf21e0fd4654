using FedActors.Analyses.Tests.Papers;
using FedActors.Core.Results;

namespace FedActors.Analyses.Tests.Checks;

/// <summary>Real centres truly differ. These tests give the table of false alarms in Checks.md.</summary>
[Category(Needs.SharedData)]
public sealed class RealCentreTests
{
    private const string Stroke = "FROM 'data/ist/ist_compact.csv'";
    private const string Pregnancy = "FROM 'data/pregnancy-trial/patients.csv'";
    private const string Lung = "FROM 'data/survival-lung/lung_inst.csv' WHERE inst IS NOT NULL";
    private const string Curve = "analysis = survival, formula = \"Surv(days, died) ~ 1\"";

    [TestCase("by = ID14", $"COUNTRY AS hospital, * EXCLUDE (HOSPNUM, COUNTRY, TD, DIED, OCCODE) {Stroke}",
        "RCT RCT")]
    [TestCase("by = pancreatitis", "* EXCLUDE (id) FROM 'reviews/2.0/study/cases/indomethacin/patients.csv'",
        "sodtype sodtype")]
    [TestCase("by = preterm37", $"* EXCLUDE (days37, end37) {Pregnancy}", "bop0 hispanic tobacco")]
    [TestCase("by = subtype", "* EXCLUDE (held_out) FROM 'data/leukaemia/patients.csv'",
        "fibrinogen mchc mchc mchc monocytes_percent platelets")]
    public async Task A_table_of_all_columns_has_only_the_published_findings(string by, string query, string found) =>
        Assert.That(await ListFindingsAsync($"analysis = describe, {by}", query), Is.EqualTo(found.Split(' ')));

    [TestCase($"COUNTRY AS hospital, TD AS days, DIED AS died {Stroke}")]
    [TestCase($"hospital, days37 AS days, preterm37 AS died {Pregnancy}")]
    [TestCase($"'h' || inst AS hospital, time AS days, status = 2 AS died {Lung}")]
    public async Task The_survival_at_real_centres_has_no_finding(string query) =>
        Assert.That(await ListFindingsAsync(Curve, query), Is.Empty);

    [Test]
    [Category("ManyRuns")]
    public async Task A_swap_of_event_and_censoring_is_found_in_each_country_of_the_stroke_trial_with_fifty_patients()
    {
        var countries = File.ReadLines(SharedFolder.Path("data/ist/ist_compact.csv")).Skip(1)
            .CountBy(line => line.Split(',')[1]).Where(country => country.Value >= 50).ToList();
        var missed = new List<string>();
        foreach (var (country, _) in countries)
        {
            var query = $"COUNTRY AS hospital, TD AS days, (DIED = 1) <> (COUNTRY = '{country}') AS died {Stroke}";
            if (!(await ListFindingsAsync(Curve, query)).Contains("died"))
                missed.Add(country);
        }

        Assert.That(countries, Is.Not.Empty);
        Assert.That(missed, Is.Empty);
    }

    // R: summary(survfit(Surv(time, status) ~ sex, subset(lung, !is.na(inst))), times = 730), for the women.
    [Test]
    public async Task Survival_at_two_years_is_that_of_R_whatever_times_are_printed()
    {
        const double Survival = 0.187, Median = 426;

        var coarse = await RunLungAsync("times = [180, 365, 730]");
        var fine = await RunLungAsync("times = [90, 180, 270, 365, 500, 600, 730]");

        Assert.That(ReadSurvival(coarse), Is.EqualTo(ReadSurvival(fine)).And.EqualTo(Survival).Within(0.0005));
        Assert.That(ReadMedian(coarse), Is.EqualTo(Median));

        static double ReadSurvival(JobResult result) => result.Curves.First(one => one.Group == "sex=2").Points[^1][1];

        static double ReadMedian(JobResult result) => result.FindTable("medians")!.Rows[1].Values[0];
    }

    private static Task<JobResult> RunLungAsync(string keys) => Paper.RunTextAsync(
        WriteJob($"analysis = survival, formula = \"Surv(time, status == 2) ~ sex\", {keys}",
            $"'h' || inst % 3 AS hospital, time, status, sex {Lung}"),
        SharedFolder.Path(""));

    private static string WriteJob(string keys, string query) =>
        $"job {{\nname = centres\n{keys}\ndata.query = \"SELECT {query}\"\n}}";

    // The column of each hospital's findings, sorted.
    private static async Task<List<string?>> ListFindingsAsync(string keys, string query)
    {
        var file = Path.GetTempFileName();
        try
        {
            await File.WriteAllTextAsync(file, WriteJob(keys, query));
            var patients = DealtPatients.Open(file, SharedFolder.Path(""));
            await patients.RunAsync();
            return [.. patients.Findings.Select(one => one.Finding.Column).Order(StringComparer.Ordinal)];
        }
        finally
        {
            File.Delete(file);
        }
    }
}
