using FedActors.Analyses.Tables;
using FedActors.Analyses.Training;
using FedActors.Client.JobFiles;
using FedActors.Core.Faults;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Core.Studies;
using FedActors.Core.VectorCodes;
using FedActors.Hospital.Agent;
using FedActors.Hub.Jobs;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;

namespace FedActors.Simulation.Tests;

/// <summary>The federation runs an analysis that it does not know, and keeps the rules of every analysis.</summary>
public sealed class OwnAnalysisTests : ActorTest
{
    private static readonly JobPlan Job =
        JobFile.Of("job { name = ages, analysis = older-than-mean }", "job.conf", []).ReadOrThrow();

    private static readonly HospitalId[] Five = [new("a"), new("b"), new("c"), new("d"), new("e")];

    private readonly AnalysisRun _run = new(Job, new OlderThanMean(Job));

    [Test]
    public async Task The_example_of_the_guide_runs_through_secure_sums()
    {
        var finished = await RunAsync([20, 30], [40, 50], [90]);

        Assert.That(finished.Result.Terms.Single().Estimate, Is.EqualTo(2.0 / 5));
    }

    [Test]
    public void The_guide_shows_the_example_as_it_is_compiled()
    {
        var file = Directory.GetFiles(Path.Combine(Checkout.Root, "tests"), "OlderThanMean.cs", SearchOption.AllDirectories);
        var source = File.ReadAllText(file.Single());

        Assert.That(File.ReadAllText(Path.Combine(Checkout.Root, "docs", "architecture.md")),
            Does.Contain(source[source.IndexOf("///", StringComparison.Ordinal)..]));
    }

    [Test]
    public void An_answer_that_fails_ends_the_job_instead_of_counting_as_zero() =>
        Assert.That(() => RunAsync([20], [30], [1e15]),
            Throws.TypeOf<FaultException>().With.Message.Contains("1 of 3 hospitals could not answer the step 'mean'"));

    [Test]
    public void No_hospital_signs_a_smaller_survivor_set_for_an_exact_sum()
    {
        var round = _run.PlanRound(State.Empty, [.. Five]);

        Assert.That(RoundCode.ChooseThresholds(Job, 5).MinSurvivors, Is.EqualTo(4));
        Assert.That(RoundCode.ChooseThresholds(round.Step.Plan, 5).MinSurvivors, Is.EqualTo(5));
    }

    [Test]
    public void A_hospital_declines_a_later_exact_sum_without_one_of_the_first_hospitals() =>
        Assert.That(Offer(AfterFirstSum(), Five[..4]),
            Is.InstanceOf<RoundProtocol.Declined>().With.Property("Detail").Contains("must hold a, b, c, d, e"));

    [Test]
    public void A_hospital_declines_a_round_after_the_last_step() =>
        Assert.That(Offer(AfterFirstSum() with { Sums = 2 }, Five),
            Is.InstanceOf<RoundProtocol.Declined>().With.Property("Detail").Contains("the plan ends before it"));

    [Test]
    public void A_hospital_answers_no_question_from_findings_that_nobody_has_signed() =>
        Assert.That(Offer(AfterFirstSum(), Five), Is.InstanceOf<RoundProtocol.ModelUnknown>());

    [Test]
    public void A_hospital_declines_a_first_round_with_invented_findings() =>
        Assert.That(Offer(AfterFirstSum() with { Sums = 0 }, Five),
            Is.InstanceOf<RoundProtocol.Declined>().With.Property("Detail").StartsWith("FA-5009"));

    [Test]
    public void A_hospital_declines_findings_that_it_cannot_read() =>
        Assert.That(Offer(State.Empty with { Findings = Findings.Parse("Everybody [1\n"u8), Sums = 1 }, Five),
            Is.InstanceOf<RoundProtocol.Declined>().With.Property("Detail").Contains("does not fit the job"));

    [Test]
    public void A_job_with_noise_cannot_have_a_step_without_noise()
    {
        var noisy = Job with { Privacy = new PrivacyPlan(PrivacyMode.PatientDistributed, Epsilon: 1) };

        Assert.That(() => new AnalysisRun(noisy, new OlderThanMean(Job)).NextStep(State.Empty),
            Throws.TypeOf<FaultException>().With.Message.Contains("another privacy mode"));
    }

    [Test]
    public async Task Each_part_of_a_sequence_counts_its_own_sums()
    {
        var twice = new Sequence(new OlderThanMean(Job), new Sequence(new OlderThanMean(Job)));

        var (state, result) = await DirectFederation.RunAsync(Job, twice, WithAges([20, 30, 40, 90]));

        Assert.That((state.Sums, twice.Limits.MostRounds, result.Terms[0].Estimate), Is.EqualTo((4, 4, 0.25)));
    }

    private State AfterFirstSum() =>
        _run.Fold(_run.PlanRound(State.Empty, [.. Five]), new DecodedSum([0], 5, 5, Counts: [10, 890]));

    private object Offer(State state, HospitalId[] cohort)
    {
        var cache = new ModelCaches();
        cache.Open(Job.Name).Add(state.Findings);
        var security = ThrowawayConsortium.Of([.. Five]).SecurityOf(Five[0], new MemorySpool());
        var site = new HospitalSite(Five[0], WithAges([20, 90]), security) { Analyses = job => new OlderThanMean(job) };
        var id = new RoundId(Job.Name, state.Sums + 1, 1);
        var offer = new RoundProtocol.RoundOffered(id, Job, PlanHash.Of(Job), default, [.. cohort]);
        Sys.ActorOf(HospitalAgent.Props(site, cache)).Tell(offer with { Findings = state.Findings.Hash }, TestActor);
        return ExpectMsg<object>();
    }

    private static Task<JobProtocol.JobFinished> RunAsync(params double[][] ages) => InProcessFederation.AnalyseAsync(
        Job, job => new OlderThanMean(job),
        ages.Index().ToDictionary(one => Five[one.Index], IHospitalData (one) => WithAges(one.Item)));

    private static JobPatients WithAges(double[] ages)
    {
        var table = new Table([new Column("age", ages)], ages.Length);
        int[] rows = [.. Enumerable.Range(0, ages.Length)];
        var (train, test) = (new Records(table, rows, rows), new Records(table, [], []));
        return new JobPatients(train, test, new TabularTrainer(train, test));
    }
}
