using System.Collections.Immutable;
using System.Numerics.Tensors;
using FedActors.Core.Faults;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Hospital.Policy;
using FedActors.Hospital.Records;
using FedActors.Learning.Models;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Simulation.Federation;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Patients;

namespace FedActors.Simulation.Tests;

/// <summary>Jobs under differential privacy through all four actors.</summary>
[Category("Slow")]
public sealed class PrivateFederationTests
{
    private string _folder = "";

    [SetUp]
    public void MakeFolder() => _folder = Directory.CreateTempSubdirectory("fedactors-test-").FullName;

    [TearDown]
    public void RemoveFolder() => Directory.Delete(_folder, recursive: true);

    [TestCase(1)]
    [TestCase(2)]
    public async Task Tiny_shared_noise_gives_nearly_the_gradient_steps_of_the_clipped_sum(
        int rowsOfAPatient)
    {
        // Epsilon is in the thousands, so this test needs a policy that allows that.
        var plan = Plan(PrivacyMode.PatientDistributed, rounds: 3)
            .WithPrivacy(privacy => privacy with { Epsilon = null, NoiseMultiplier = 0.05, Clip = 0.5 });
        var sites = TestPlans.Sites().Select(site => site with { Patients = Joined(site.Patients, rowsOfAPatient) })
            .ToArray();
        var (records, model) =
            await Run(plan, sites, policy: p => p with { PerJob = new(1e6, 1e-5), Lifetime = new(1e6, 1e-4) });
        Assert.That(records.Select(record => record.Included.Length), Is.All.EqualTo(5));

        var logistic = ModelCatalog.Create(plan.Bind().Model);
        var (expected, sum) = (new double[5], new double[5]);
        for (var round = 0; round < 3; round++)
        {
            Array.Clear(sum);
            foreach (var site in sites)
            {
                var one = Releases.AddAll(Releases.Split(logistic, expected, site.Patients), sum.Length, clip: 0.5);
                TensorPrimitives.Add(sum, one, sum);
            }
            var patients = sites.Sum(site => site.Patients.Units);
            for (var k = 0; k < 5; k++)
                expected[k] -= 0.5 * (sum[k] / patients + (k < 4 ? 1.0 / plan.Settings.Patients * expected[k] : 0));
        }
        // Each round's noise has a standard deviation of 0.5 * 0.05 * 0.5 * sqrt(5/3)/70 = 2.3e-4 a weight.
        Assert.That(model, Is.EqualTo(expected).Within(3e-3));
        Assert.That(model, Is.Not.EqualTo(expected).Within(1e-9), "there is noise");
    }

    private static PatientTable Joined(PatientTable rows, int each) => new(
        rows.FeatureNames, rows.Values.ToArray(), rows.Outcomes,
        [.. Enumerable.Range(0, rows.Rows).Select(row => row / each)]);

    [TestCase(PrivacyMode.PatientLocal)]
    [TestCase(PrivacyMode.PatientDistributed)]
    public async Task A_perceptron_trains_under_the_modes_that_protect_patients(PrivacyMode mode)
    {
        var plan = Plan(mode, rounds: 3).WithModel(model => model with { Kind = ModelKind.Mlp, Hidden = [3] });
        var sites = TestPlans.Sites();
        using var privacy = Privacy(sites, null);
        var (records, model) = await Run(plan, sites, privacy);

        Assert.That(records, Has.Length.EqualTo(3));
        Assert.That(model,
            Has.Length.EqualTo(plan.Bind().Model.Layout.Length).And.All.Matches<double>(
                double.IsFinite));
        var cost = plan.Open().Budget!.Terms.Cost.Epsilon;
        Assert.That(privacy.Spent.Select(one => one.Spent.Epsilon), Is.All.EqualTo(cost).Within(1e-12));
    }

    [TestCase(PrivacyMode.PatientLocal, true)]
    [TestCase(PrivacyMode.PatientLocal, false)]
    [TestCase(PrivacyMode.PatientDistributed, true)]
    [TestCase(PrivacyMode.PatientDistributed, false)]
    public async Task Every_mode_trains_and_every_ledger_is_charged_once_a_round(PrivacyMode mode, bool masks)
    {
        var plan = Plan(mode, rounds: 4);
        var sites = TestPlans.Sites();
        using var privacy = Privacy(sites, null);
        var (records, _) = await Run(plan, sites, privacy, masks: masks);

        Assert.That(records, Has.Length.EqualTo(4));
        Assert.That(records.Select(record => record.Loss), Is.All.NaN, "no hospital reports its loss");
        Assert.That(records.Select(record => record.FindEvaluation()), Is.All.Null, "no hospital reports its metrics");
        var cost = plan.Open().Budget!.Terms.Cost.Epsilon;
        Assert.That(privacy.Spent.Select(one => one.Spent.Epsilon), Is.All.EqualTo(cost).Within(1e-12));
        Assert.That(
            privacy.Spent.Select(one => privacy.FindOptions(one.Hospital)!.Ledger!.Ledger.Grants.Single().Charged),
            Is.All.EqualTo(4));
    }

    [Test]
    public async Task A_budget_that_is_spent_refuses_the_next_run_whatever_becomes_of_the_hubs_state()
    {
        var (plan, sites) = (Plan(PrivacyMode.PatientDistributed, rounds: 2, epsilon: 6), TestPlans.Sites());
        for (var run = 1; run <= 2; run++)
            await RunOnce($"hub-{run}");
        // Two runs compose to about 9 of the budget of 10. Further runs are refused, even on a new hub.
        for (var run = 3; run <= 4; run++)
        {
            var fault = Assert.ThrowsAsync<FaultException>(() => RunOnce($"hub-{run}"));
            Assert.That(fault!.ExitCode, Is.EqualTo(ExitCode.Refused));
            Assert.That(fault.Faults.Single().Number, Is.EqualTo(PrivacyFaults.BudgetExhausted));
        }

        async Task RunOnce(string hub)
        {
            using var privacy = Privacy(sites, Path.Combine(_folder, "ledgers"));
            await Run(plan, sites, privacy, hub);
        }
    }

    [Test]
    public void A_simulated_ledger_shows_its_cap_before_anything_is_granted()
    {
        using var privacy = Privacy(TestPlans.Sites(), _folder);
        foreach (var (hospital, _, limit) in privacy.Spent)
            Assert.That(LedgerContents.Of(Path.Combine(_folder, $"{hospital}.ledger")).Ledger!.Limit,
                Is.EqualTo(limit));
    }

    [Test]
    public async Task One_hospital_that_refuses_is_a_planned_dropout_with_its_reason_and_the_others_go_on()
    {
        var sites = TestPlans.Sites(hospitals: 6);
        var plan = Plan(PrivacyMode.PatientLocal, rounds: 2);
        using var privacy = Privacy(sites, null, (hospital, policy) =>
            hospital == sites[2].Hospital ? policy with { Modes = [PrivacyMode.PatientDistributed] } : policy);
        var (records, _) = await Run(plan, sites, privacy);

        Assert.That(records.Select(record => record.Included.Length), Is.All.EqualTo(5));
        var dropped = records[0].Dropped.Single();
        Assert.That((dropped.Hospital, dropped.Reason), Is.EqualTo((sites[2].Hospital, DropReason.PrivacyRefused)));
        Assert.That(dropped.Detail, Does.StartWith("FA-6011"));
        Assert.That(
            privacy.FindOptions(sites[2].Hospital)!.Ledger!.Ledger.Grants, Is.Empty, "a refusal spends no budget");
    }

    private static SmallJob Plan(PrivacyMode mode, int rounds, double epsilon = 3) => TestPlans.Small(rounds)
        .WithTraining(training => training with { LocalSteps = mode == PrivacyMode.PatientLocal ? 3 : 1 })
        .With(new PrivacyPlan(mode, Epsilon: epsilon, Delta: 1e-5, MinimumSurvivors: 4));

    private static SimulatedPrivacy Privacy(
        TestPlans.SampleSite[] sites, string? folder,
        Func<HospitalId, HospitalPolicy, HospitalPolicy>? change = null) =>
        SimulatedPrivacy.Open(
            folder, sites.Select(site => KeyValuePair.Create(site.Hospital, (long)site.Patients.Units)),
            TimeProvider.System, change);

    private async Task<(ImmutableArray<RoundRecord> Records, ImmutableArray<double> Model)> Run(
        SmallJob plan, TestPlans.SampleSite[] sites,
        Func<HospitalPolicy, HospitalPolicy> policy)
    {
        using var privacy = Privacy(sites, null, (_, known) => policy(known));
        return await Run(plan, sites, privacy);
    }

    private async Task<(ImmutableArray<RoundRecord> Records, ImmutableArray<double> Model)> Run(
        SmallJob plan, TestPlans.SampleSite[] sites, SimulatedPrivacy privacy, string hub = "hub", bool masks = true)
    {
        var folder = Directory.CreateDirectory(Path.Combine(_folder, hub)).FullName;
        var setup = MadeUpSites.Setup with { Storage = SimulationStorage.In(folder), Privacy = privacy, Masks = masks };
        var finished = await MadeUpSites.TrainAsync(plan, sites, setup);
        return (finished.Rounds, [.. finished.Weights.Parameters]);
    }
}
