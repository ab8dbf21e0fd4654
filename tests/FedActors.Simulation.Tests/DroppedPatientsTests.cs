using FedActors.Core.Results;
using FedActors.Protocol.Faults;

namespace FedActors.Simulation.Tests;

/// <summary>Of 3,000 patients, the filter selects 2,000. A quarter of these have no node, and no outcome 'late'.
/// </summary>
public sealed class DroppedPatientsTests
{
    private const string Regression = "analysis = regression, family = binomial, privacy.epsilon = 2, formula = ";
    private const string Training = "target = late, inputs = [nodes], patients = 2000, ";
    private const string Steps = $"{Training}training {{ algorithm = dp-sgd, rounds = 5, local-steps = 1 }}, "
        + "evaluation.held-out = 0, privacy { noise-multiplier = 3, clip = 0.5 }";

    [TestCase($"{Regression}\"ill ~ late\"")]
    [TestCase("analysis = describe, inputs = [nodes], by = late, privacy.epsilon = 2")]
    [TestCase("analysis = survival, formula = \"Surv(nodes, late) ~ 1\", times = [2], privacy.epsilon = 2")]
    [TestCase("analysis = validate, target = nodes, prediction = \"log(nodes)\", privacy.epsilon = 2")]
    [TestCase($"{Training}privacy.epsilon = 2")]
    [TestCase(Steps)]
    [TestCase($"{Steps}, privacy {{ mode = patient-local, sampling-rate = 0.5 }}, training.local-steps = 4")]
    public async Task A_private_result_counts_the_selected_patients_who_added_nothing(string keys)
    {
        var result = await RunAsync(keys);

        Assert.That(result.Patients!.Dropped, Is.EqualTo(500).Within(25));
        Assert.That(result.Warnings.Select(warning => warning.Code), Does.Contain("FA-4140"));
    }

    // A patient of the dataset has three rows here.
    [TestCase($"{Regression}\"ill ~ nodes\"")]
    [TestCase("analysis = describe, inputs = [nodes], privacy.epsilon = 2")]
    [TestCase("analysis = survival, formula = \"Surv(nodes, ill) ~ 1\", times = [2], privacy.epsilon = 2")]
    [TestCase("analysis = validate, target = ill, prediction = \"nodes / 4\", privacy.epsilon = 2")]
    public async Task A_job_that_would_drop_most_patients_stops_after_one_sum_and_its_advice_works(string keys)
    {
        var run = Open(keys, patient: "range % 999");
        var sums = 0;
        run.Observe = (_, _) => Task.FromResult(sums++);

        var refusal = Assert.ThrowsAsync<FaultException>(() => run.RunAsync(seed: 1))!.Faults.Single();

        Assert.That((refusal.Number, sums), Is.EqualTo((JobFaults.MostPatientsDropped, 1)));
        var advised = await Open($"{keys}, privacy.rows-per-patient = 4", patient: "range % 999").RunAsync(seed: 1);
        Assert.That(advised.Result.Patients!.Used, Is.EqualTo(999).Within(150));
    }

    [Test]
    public void A_training_without_most_outcomes_stops_before_its_first_step()
    {
        var run = Open($"{Training}privacy.epsilon = 2, where = \"nodes == 0 | nodes == 1 & ill\"");

        var refusal = Assert.ThrowsAsync<FaultException>(() => run.RunAsync(seed: 1))!.Faults.Single();

        Assert.That(refusal.Number, Is.EqualTo(JobFaults.MostPatientsDropped));
        Assert.That(run.TrainingUploads, Is.Empty);
    }

    [TestCase("pmin((-0 * nodes)^-1, nodes)")]
    [TestCase("pmax(log(nodes), -1)")]
    [TestCase("pmin(pmin(2 / nodes, Inf), 5)")]
    public async Task An_infinite_value_inside_a_term_loses_nobody(string term)
    {
        var result = await RunAsync($"{Regression}\"ill ~ {term}\"");

        Assert.That(result.Patients!.Dropped, Is.LessThan(4 * result.Patients.DroppedNoise!.Value));
        Assert.That(result.Warnings.Select(warning => warning.Code), Does.Not.Contain("FA-4140"));
    }

    // Each of the 500 is in a sample with the probability 0.1, and then counts 10 times.
    [Test]
    public async Task The_error_of_the_count_includes_that_of_the_sampling()
    {
        var result = await RunAsync($"{Steps}, privacy {{ noise-multiplier = 1, sampling-rate = 0.1 }}");

        Assert.That(result.Patients!.DroppedNoise, Is.EqualTo(Math.Sqrt(500 * 9 / 5.0)).Within(5));
    }

    // As at a node, the hospitals have all their patients.
    private static async Task<JobResult> RunAsync(string keys)
    {
        var run = Open($"where = early, {keys}");
        run.Hospitals = Open(keys).Hospitals;
        return (await run.RunAsync(seed: 1)).Result;
    }

    private static NoisyRun Open(string keys, string patient = "range") => NoisyRun.Open($$""""
        job {
          name = dropped, privacy { mode = patient-distributed, delta = 1e-6 }
          dictionary {
            nodes { type = number, minimum = 0, maximum = 3, step = 1 }
            ill.type = boolean, late.type = boolean, early.type = boolean
          }
          data.query = """SELECT 'h' || (range % 3) AS hospital, {{patient}} AS patient, range % 4 AS nodes,
            range % 7 < 3 AS ill, if(nodes = 0, NULL, range % 5 < 2) AS late, range < 2000 AS early FROM range(3000)"""
          {{keys}}
        }
        """");
}
