using FedActors.Core.Privacy.Sampling;
using FedActors.Core.Results;
using FedActors.Learning.Rounds;
using FedActors.Protocol.Identity;
using FedActors.Tables.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Analyses.Tests.Papers;

/// <summary>Training, validation and test patients are three sets.</summary>
public sealed class ValidationPatientsTests
{
    private const string Steps = "target = sick, training { algorithm = fedavg, rounds = 3 }, evaluation.every = 1";

    [Test]
    public void No_patient_changes_her_set_because_of_other_patients_or_another_key()
    {
        var few = Divide(patients: 400, key: 1).SetAside(0.125);
        var many = Divide(patients: 800, key: 1).SetAside(0.125);
        var otherKey = Divide(patients: 400, key: 2).SetAside(0.125);

        Assert.That(few.Train.Rows.Concat(few.Validation.Rows).Concat(few.Test.Rows), Is.Unique.And.Exactly(400).Items);
        Assert.That(few.Test.Rows, Is.EqualTo(Divide(patients: 400, key: 1).Test.Rows));
        Assert.That(few.Validation.Rows, Has.Length.InRange(20, 60));
        Assert.That(many.Validation.Rows.Where(row => row < 400), Is.EquivalentTo(few.Validation.Rows));
        Assert.That(otherKey.Train.Rows.Intersect(few.Validation.Rows), Is.Empty);
    }

    [Test]
    [Category("Slow")]
    public async Task The_test_patients_have_no_say_in_the_choice_of_the_model()
    {
        var agreeing = await RunAsync($"{Steps}, evaluation {{ keep = best, metric = log-loss }}", "false");
        var contrary = await RunAsync($"{Steps}, evaluation {{ keep = best, metric = log-loss }}", "i % 4 = 0");

        Assert.That((contrary.KeptRound, contrary.WeightsSha256), Is.EqualTo((3, agreeing.WeightsSha256)));
        Assert.That(contrary.Warnings.Select(one => one.Code), Has.None.EqualTo(AnalysisFaults.MetricsTooGood.Code()));
        var flow = contrary.Patients!;
        Assert.That((flow.Total.Value, flow.HeldOut.Value), Is.EqualTo((900, 225)));
        Assert.That(flow.Validation, Is.EqualTo(contrary.SmallCounts.Round(675 - flow.Used)));
    }

    [Test]
    [Category("Slow")]
    public async Task A_job_that_chooses_nothing_trains_on_all_other_patients()
    {
        var flow = (await RunAsync(Steps, "false")).Patients!;

        Assert.That((flow.Used, flow.Validation?.Value), Is.EqualTo((675, (double?)null)));
    }

    /// <param name="isReversed">Says in SQL who has the opposite outcome.</param>
    private static Task<JobResult> RunAsync(string keys, string isReversed) => Paper.RunAsync(keys,
        "SELECT i AS patient, 'h' || i % 3 AS hospital, i % 4 = 0 AS held_out, i % 97 AS x, "
        + $"(i % 97 + i * i % 101 > 100) != ({isReversed}) AS sick FROM range(900) numbers(i)");

    private static HospitalRecords Divide(int patients, byte key)
    {
        int[] rows = [.. Enumerable.Range(0, patients)];
        var table = new Table([new Column("patient", rows, [.. rows.Select(row => $"p{row}")])], patients);
        return Cohort.Of(table, new HospitalId("own"), new KeyedHoldout([key]), where: "").Hospitals[0];
    }
}
