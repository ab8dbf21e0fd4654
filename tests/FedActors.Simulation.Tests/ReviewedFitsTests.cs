using System.Text.Json.Nodes;
using FedActors.Core.Results;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Simulation.Patients;

namespace FedActors.Simulation.Tests;

/// <summary>The reviews' cases about fits, from the job file to the result. The expected values are from R 4.2.2, or
/// from scikit-learn if the job has a penalty.</summary>
[Category(Needs.SharedData)]
public sealed class ReviewedFitsTests
{
    private const string LikeR = "training.l2 = 0, evaluation.held-out = 0";
    private const string Cox = "model.kind = cox, training.l2 = 0";
    private const string Split = "SELECT * REPLACE (held_out = 1 AS held_out) FROM 't.csv'";
    private const string Rare =
        "SELECT parse_filename(filename, true) AS hospital, age, drug, bleed FROM read_csv('?.csv', filename = true)";
    private const string Trial = "SELECT site AS hospital, heparin, bleed FROM 'counts.csv', range(n)";
    private const string Periods = "inputs = [transplanted, age], target { time = tstop, event = died }";

    [TestCase(
        "study/cases/federation", Trial, $"target = bleed, {LikeR}", "heparin", 1.082221062, 0.1814693205, 2.466519e-9)]
    [TestCase("troubles/cases/hub-rare-outcome-no-warning", Rare, $"target = bleed, {LikeR}", "drug", 2.103696172,
        0.3445544586, 1.024441e-9)]
    [TestCase("troubles/cases/cox-tied-days", Split, $"{Cox}, target {{ time = days, event = discharged }}", "keyhole",
        0.7860128126, 0.0760437304, 4.826880e-25)]
    [TestCase("troubles/cases/cox-start-stop-rows", Split, $"{Cox}, {Periods}\ntarget.start = tstart", "transplanted",
        0.1494972280, 0.1154168444, 0.1952234)]
    [TestCase("troubles/cases/default-rate-diverges-in-cox", $"SELECT * EXCLUDE (age) FROM ({Split})",
        $"{Cox}, target {{ time = days, event = died }}", "size1", -0.6922812067, 0.5183159876, 0.1816685)]
    public async Task The_default_algorithm_gives_the_figures_of_R(
        string folder, string query, string keys, string name, double estimate, double error, double p)
    {
        var result = await RunAsync(folder, query, keys);

        var term = result.Terms.Single(one => one.Name == name);
        Assert.That(result.Converged, Is.True);
        Assert.That(term.Estimate, Is.EqualTo(estimate).Within(1e-6));
        Assert.That(term.High, Is.EqualTo(estimate + 1.959964 * error).Within(1e-6));
        Assert.That(term.P, Is.EqualTo(p).Within(0.01).Percent);
    }

    [TestCase("hub-rare-outcome-no-warning", Rare, "target = bleed, evaluation.held-out = 0", "drug", 6.47)]
    [TestCase("wide-table-barely-trained", "SELECT * REPLACE (held_out = 1 AS held_out) FROM 't.csv.gz'",
        "target = died", "dx1", 15.1)]
    public async Task The_default_penalty_gives_the_ratio_of_scikit_learn(
        string folder, string query, string keys, string name, double ratio)
    {
        var result = await RunAsync($"troubles/cases/{folder}", query, keys);

        Assert.That(result.Converged, Is.True);
        Assert.That(Math.Exp(result.Terms.Single(term => term.Name == name).Estimate!.Value),
            Is.EqualTo(ratio).Within(0.5).Percent);
    }

    [TestCase("troubles/cases/cox-start-stop-rows", Split, $"{Cox}, {Periods}", "FA-4064")]
    [TestCase("study/cases/federation", Trial, "target = bleed, secure-aggregation.weight-cap = 10000",
        "weight-cap has no effect")]
    [TestCase(
        "troubles/cases/cox-tied-days", Split, "target = keyhole, evaluation.held-out = 0.5", "held-out has no effect")]
    public void A_job_that_would_mislead_is_refused_with_its_cause(
        string folder, string query, string keys, string cause) =>
        Assert.That(
            () => RunAsync(folder, query, keys), Throws.InstanceOf<FaultException>().With.Message.Contains(cause));

    [TestCase("logistic", "age, male, pain, pulse, angina, depression, disease", "target = disease")]
    [TestCase("aliased", "age, male, female, pulse, 0.7 * age + pulse AS mix, angina, disease", "target = disease")]
    [TestCase("logistic-extreme-units",
        "age, age ^ 2 AS a2, age ^ 3 AS a3, sbp * 1000 AS sbp, delay / 1e6 AS delay, died", "target = died")]
    [TestCase("gaussian", "age, male, pain, ln(sbp) AS sbp, age * male AS product, pulse",
        "model.kind = linear-regression, target = pulse")]
    [TestCase("cox-efron", "age, sex, conscious, aspirin, days, died",
        "model.kind = cox, target { time = days, event = died }")]
    [TestCase("cox-start-stop", "patient, treatment = 'interferon' AS treated, age, steroids, start, stop, infection",
        "minimum-count = 1, model.kind = cox, target { start = start, time = stop, event = infection }")]
    public async Task Every_term_of_a_reference_case_is_that_of_R(string name, string columns, string keys)
    {
        var all = JsonNode.Parse(File.ReadAllText(SharedFolder.Path("reviews/methods/reference/expected.json")))!;
        var reference = all.AsArray().Single(one => (string?)one!["name"] == name)!;
        var query = $"FROM (SELECT hospital, {columns} FROM '{reference["table"]}') WHERE COLUMNS(*) IS NOT NULL";

        var result = await RunAsync("methods/reference", query, $"{LikeR}, {keys}");

        var expected = reference["terms"]!.AsObject();
        Assert.That(result.Terms, Has.Length.EqualTo(expected.Count));
        foreach (var (term, (nameInR, figures)) in result.Terms.Zip(expected))
        {
            if ((double?)figures?["standardError"] is not { } error)
            {
                Assert.That(term.Estimate, Is.Null, nameInR);
                continue;
            }
            Assert.That(term.Estimate, Is.EqualTo((double)figures["estimate"]!).Within(1e-6 * error), nameInR);

            // Too few patients took steroids for a robust error (FA-4065).
            if (nameInR == "steroids")
                Assert.That(term.StandardError, Is.Null);
            else
                Assert.That(term.StandardError, Is.EqualTo(error).Within(1e-6 * error), nameInR);
        }
    }

    [Test]
    public async Task Both_levels_without_an_event_are_named_as_R_names_them()
    {
        var result =
            await RunAsync("methods/reference", "SELECT hospital, age, aspirin, type, embolism FROM 'stroke.csv'",
            $"minimum-count = 1, target = embolism, {LikeR}");
        Assert.That(
            result.Warnings.Single(one => one.Code == "FA-4060").Text, Does.Contain("for 'typeOTH', 'typePOCS'."));
    }

    [Test]
    public async Task The_job_chooses_the_share_that_is_held_out()
    {
        var result = await RunAsync(
            "troubles/cases/hub-rare-outcome-no-warning", Rare, "target = bleed, evaluation.held-out = 0.5");
        Assert.That(result.Patients!.HeldOut.Value, Is.EqualTo(4500).Within(200));
    }

    private static async Task<JobResult> RunAsync(string folder, string query, string keys)
    {
        var file = Path.GetTempFileName();
        try
        {
            File.WriteAllText(file, $"job {{ name = case, data.query = \"{query}\"\n{keys}\n}}");
            var options = new SimulationOptions(file, SharedFolder.Path($"reviews/{folder}"), null, [], Fresh: true);
            var job = SimulatedJob.Load(options, CancellationToken.None);
            var hospitals = job.Cohort.Hospitals.Select(one =>
                new ModelPatients(one.Train, one.Test, new TabularTrainer(one.Train, one.Test)));
            return (await DirectFederation.RunAsync(job.Run, [.. hospitals])).Result;
        }
        finally
        {
            File.Delete(file);
        }
    }
}
