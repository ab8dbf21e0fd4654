using System.Collections.Immutable;
using FedActors.Core.Noise;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Core.Tests.Steps;

/// <summary>The rules that hold for every analysis, whatever its author has written.</summary>
public sealed class AnalysisRunTests
{
    private static readonly ImmutableArray<HospitalId> Hospitals = MadeUpStudy.NameHospitals(4);

    private static readonly JobContext Plain = new(new JobTerms("job", new ParticipationRules()), new JobSettings());

    private static readonly JobContext Noisy = Plain.With(new PrivacyPlan(PrivacyMode.PatientDistributed, Epsilon: 1));

    private static readonly NoiseBudget Budget = new(Noisy.Privacy) { Parts = 4, MostCostlySum = 3 };

    [Test]
    public void All_sums_of_a_job_share_one_grant_and_each_is_charged_with_its_parts()
    {
        var run = Open(Noisy, Budget, new Count(Budget, 1), new Count(Budget, 3));

        var first = run.PlanRound(AnalysisState.Empty, Hospitals);
        var second = run.PlanRound(Update(first), Hospitals);
        var charges = new[] { first.CreateChargeRequest(new RoundId("job", 1, 1)),
            second.CreateChargeRequest(new RoundId("job", 2, 1)) };

        Assert.That(charges[0].PlanHash, Is.EqualTo(charges[1].PlanHash));
        Assert.That(charges.Select(charge => charge.Releases), Is.EqualTo([1, 3]));
        Assert.That(charges.Select(charge => charge.Terms.Cost.Epsilon), Is.All.InRange(0.999, 1));
    }

    [Test]
    public void A_step_cannot_leave_out_the_noise_of_its_job() =>
        AssertMismatch(() => Open(Noisy, Budget, new Count(Budget: null)).NextStep(AnalysisState.Empty));

    [TestCase(0)]
    [TestCase(4)]
    public void A_step_takes_from_one_part_to_those_of_the_dearest_sum(int parts) =>
        AssertMismatch(() => Open(Noisy, Budget, new Count(Budget, parts)).NextStep(AnalysisState.Empty));

    [Test]
    public void Neither_a_step_nor_its_analysis_can_choose_another_epsilon()
    {
        var weaker = Budget with { Privacy = Noisy.Privacy with { Epsilon = 8 } };

        AssertMismatch(() => Open(Noisy, Budget, new Count(weaker)).NextStep(AnalysisState.Empty));
        AssertMismatch(() => Open(Noisy, weaker, new Count(weaker)));
    }

    [Test]
    public void An_analysis_cannot_spend_more_parts_than_its_budget_has()
    {
        var run = Open(Noisy, Budget, new Count(Budget, 3), new Count(Budget, 2));
        var state = Update(run.PlanRound(AnalysisState.Empty, Hospitals));

        AssertMismatch(() => run.NextStep(state));
    }

    [Test]
    public void An_analysis_must_plan_the_noise_of_its_job() =>
        AssertMismatch(() => Open(Noisy, planned: null, new Count(Budget)));

    [Test]
    public void A_sum_with_too_small_a_share_of_the_patients_does_not_count()
    {
        var job = Plain with
        {
            Terms =
            Plain.Terms with { Participation = new ParticipationRules { MinimumSampleShare = 0.5 } }
        };
        var round = Open(job, planned: null, new Count(Budget: null) { FullWeight = 100 })
            .PlanRound(AnalysisState.Empty, Hospitals);
        var sum = AddZeros(round);

        Assert.That(round.FindShortfall(sum with { TotalWeight = 50 }), Is.Null);
        Assert.That(round.FindShortfall(sum with { TotalWeight = 49 }), Is.Not.Null);
    }

    [Test]
    public void The_hub_can_add_only_what_the_job_asks_for()
    {
        JobStart[] starts = [new(Digest.Of([1]), "", 0), new(null, "{}", 0), new(null, "", 100)];

        foreach (var start in starts)
        {
            var refused = Assert.Throws<FaultException>(() => JobContext.Read(Plain.Compile() with { Start = start }))!;
            Assert.That(refused.Faults[0].Code, Is.EqualTo("FA-8116"));
        }
        Assert.That(JobContext.Read(Noisy.Compile() with { Start = starts[2] }).Patients, Is.EqualTo(100));
    }

    [TestCase("""{"new-setting":1}""", "FA-1003", "job.new-setting")]
    [TestCase("""{"privacy":{"mode":"off","groups":2}}""", "FA-1003", "job.privacy.groups")]
    [TestCase("""{"dictionary":[null]}""", "FA-1004", "job.dictionary")]
    [TestCase("""{"where":null}""", "FA-1004", "job.where")]
    [TestCase("""{"privacy":{"mode":7}}""", "FA-1004", "job.privacy.mode")]
    [TestCase("""{"minimum-count":-5}""", "FA-1005", "job.minimum-count")]
    [TestCase("""{"secure-aggregation":{"range":0}}""", "FA-1005", "job.secure-aggregation.range")]
    public void Settings_that_were_written_by_hand_are_checked(string settings, string code, string where)
    {
        var refused = Assert.Throws<FaultException>(() => JobContext.Read(CompiledJob.Create(Plain.Terms, settings)))!;

        Assert.That((refused.Faults[0].Code, refused.Faults[0].Where), Is.EqualTo((code, where)));
    }

    [Test]
    public void Settings_that_the_terms_do_not_name_are_refused() => Assert.Throws<FaultException>(
        () => JobContext.Read(Plain.Compile() with { Settings = Noisy.Compile().Settings }));

    [Test]
    public void How_long_the_hub_waits_changes_the_signature_but_not_the_run()
    {
        var usual = Plain.Compile();
        var patient = usual with { Terms = usual.Terms with { PhaseDeadline = TimeSpan.FromHours(1) } };

        Assert.That(patient.Hash, Is.EqualTo(usual.Hash));
        Assert.That(MadeUpStudy.Wrap(patient).Hash,
            Is.Not.EqualTo(MadeUpStudy.Wrap(usual).Hash));
    }

    private static void AssertMismatch(Action code) =>
        Assert.That(Assert.Throws<FaultException>(code)!.Faults[0].Number, Is.EqualTo(SumFaults.SecaggPlanMismatch));

    private static AnalysisRun Open(JobContext job, NoiseBudget? planned, params Count[] steps) =>
        AnalysisRun.Open(job.Compile(), read => new Counts(read, planned, steps));

    private static AnalysisState Update(RoundTask round) => round.Run.Update(round, AddZeros(round));

    private static DecodedSum AddZeros(RoundTask round)
    {
        var code = round.Encoding;
        var vector = new byte[code.Bytes];
        code.WriteDetails(new UpdateDetails(Weight: 1) { Counts = [.. new long[code.Counts]] }, vector);
        var sum = new ModularSum(code.RingBits, code.Bytes);
        foreach (var _ in round.Participants)
            sum.Add(vector);
        return code.Decode(sum.Words.ToArray(), round.Participants.Length)!;
    }

    private sealed record Count(NoiseBudget? Budget, int Parts = 1) : IQuestion
    {
        public int Length => 1;

        public long? FullWeight { get; init; }
    }

    private sealed class Counts(JobContext job, NoiseBudget? planned, Count[] steps) : IAnalysis
    {
        public AnalysisLimits Limits { get; } =
            new(steps.Length) { Noise = planned is null ? [] : [StepNoise.ForSum(job, planned, 1, 1)] };

        public Step? NextStep(AnalysisState state)
        {
            if (steps.ElementAtOrDefault(state.Sums) is not { } count)
                return null;
            var noise = count.Budget is null ? null : StepNoise.ForSum(job, count.Budget, 1, count.Parts);
            return new SumStep("count", job, count, noise) { FullWeight = count.FullWeight };
        }

        public AnalysisState Update(AnalysisState state, DecryptedSum sum) => state;

        public JobResult Finish(AnalysisState state, JobResult result) => result;
    }
}
