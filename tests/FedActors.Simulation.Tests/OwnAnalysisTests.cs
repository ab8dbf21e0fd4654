using FedActors.Analyses;
using FedActors.Client.JobFiles;
using FedActors.Core.Quantization;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using FedActors.Simulation.Federation;
using FedActors.Tables.Patients;

namespace FedActors.Simulation.Tests;

/// <summary>The federation runs an analysis that it does not know, and keeps the rules of every analysis.</summary>
public sealed class OwnAnalysisTests
{
    private const string Dictionary = "dictionary { age.type = number, y.type = boolean }";

    private static readonly AnalysisCatalog Catalog = AnalysisCatalog.BuiltIn.With(new OlderThanMean());

    private static readonly CompiledJob Job = Compile("");

    private static readonly HospitalId[] Five = [new("a"), new("b"), new("c"), new("d"), new("e")];

    private readonly AnalysisRun _run = AnalysisRun.Open(Job, Catalog.Create);

    [Test]
    public async Task An_analysis_of_a_test_assembly_runs_through_secure_sums()
    {
        var finished = await RunAsync(Job, [20, 30], [40, 50], [90]);

        Assert.That(finished.Result.Terms.Single().Estimate, Is.EqualTo(2.0 / 5));
    }

    [Test]
    public async Task Its_setting_comes_from_the_job_file()
    {
        var finished = await RunAsync(Compile("margin = 10"), [20, 30], [40, 50], [90]);

        Assert.That(finished.Result.Terms.Single().Estimate, Is.EqualTo(1.0 / 5));
    }

    [Test]
    public void A_setting_outside_its_range_is_a_fault_of_the_job_file() =>
        Assert.That(() => Compile("margin = 101"), Throws.TypeOf<FaultException>().With.Message.Contains("job.margin"));

    [TestCase("target = y")]
    [TestCase("analysis = describe")]
    [TestCase("analysis = regression, family = binomial, formula = \"y ~ age\"")]
    public void Its_setting_leaves_the_hashes_of_other_jobs_equal(string keys)
    {
        var text = $"job {{ name = other, {Dictionary}, {keys} }}";

        var extended = JobFile.FromText(text, "job.conf", [], Catalog).Compile();

        Assert.That(extended.Hash, Is.EqualTo(JobFile.FromText(text, "job.conf", []).Compile().Hash));
    }

    [Test]
    public void An_answer_that_fails_ends_the_job_instead_of_counting_as_zero() =>
        Assert.That(() => RunAsync(Job, [20], [30], [1e15]),
            Throws.TypeOf<FaultException>().With.Message.Contains("1 of 3 hospitals could not answer the step 'mean'"));

    [Test]
    public void No_hospital_signs_a_smaller_survivor_set_for_an_exact_sum()
    {
        var round = _run.PlanRound(AnalysisState.Empty, [.. Five]);

        Assert.That(_run.Quorum.ChooseThresholds(5).MinSurvivors, Is.EqualTo(4));
        Assert.That(round.Quorum.ChooseThresholds(5).MinSurvivors, Is.EqualTo(5));
    }

    [Test]
    public void A_hospital_plans_no_later_exact_sum_without_one_of_the_first_hospitals() =>
        Assert.That(() => _run.PlanRound(AfterFirstSum(), [.. Five[..4]]),
            Throws.TypeOf<FaultException>().With.Message.Contains("must include a, b, c, d, e"));

    [Test]
    public void A_job_with_noise_cannot_have_a_step_without_noise()
    {
        var noisy =
            _run.Context.Settings with { Privacy = new PrivacyPlan(PrivacyMode.PatientDistributed, Epsilon: 1) };

        Assert.That(
            () => AnalysisRun.Open((_run.Context with { Settings = noisy }).Compile(), _ =>
                Catalog.Create(_run.Context)),
            Throws.TypeOf<FaultException>().With.Message.Contains("does not plan the noise"));
    }

    [Test]
    public async Task Each_part_of_a_sequence_counts_its_own_sums()
    {
        var twice = AnalysisRun.Open(
            Job, job => new AnalysisSequence(Catalog.Create(job), new AnalysisSequence(Catalog.Create(job))));

        var (state, result) = await DirectFederation.RunAsync(twice, WithAges([20, 30, 40, 90]));

        Assert.That((state.Sums, twice.Limits.MaxRounds, result.Terms[0].Estimate), Is.EqualTo((4, 4, 0.25)));
    }

    private static CompiledJob Compile(string keys) => JobFile.FromText(
        $"job {{ name = ages, analysis = older-than-mean, {Dictionary}\n{keys} }}", "job.conf", [], Catalog).Compile();

    private AnalysisState AfterFirstSum() =>
        _run.Update(_run.PlanRound(AnalysisState.Empty, [.. Five]), new DecodedSum([0], 5, 5, Counts: [10, 890]));

    private static Task<FinishedJob> RunAsync(CompiledJob job, params double[][] ages)
    {
        var hospitals = ages.Index().ToDictionary(one => Five[one.Index], IHospitalData (one) => WithAges(one.Item));
        return InProcessFederation.AnalyseAsync(job, hospitals, new FederationSetup { Analyses = Catalog.Create });
    }

    private static ModelPatients WithAges(double[] ages)
    {
        var table = new Table([new Column("age", ages)], ages.Length);
        int[] rows = [.. Enumerable.Range(0, ages.Length)];
        var (train, test) = (new PatientRecords(table, rows, rows), new PatientRecords(table, [], []));
        return new ModelPatients(train, test, new TabularTrainer(train, test));
    }
}
