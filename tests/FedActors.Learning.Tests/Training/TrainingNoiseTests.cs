using FedActors.Analyses;
using FedActors.Core.Faults;
using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Quantization;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Learning.Rounds;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Tables.Inputs;
using FedActors.TestKit.Tables;

namespace FedActors.Learning.Tests.Training;

public sealed class TrainingNoiseTests
{
    private static readonly SmallJob Local = TestPlans.Small(rounds: 20, features: 1, patients: 1000)
        .WithTraining(_ => SameSteps.Take(20, 5, 1, null, 0))
        .With(new PrivacyPlan(PrivacyMode.PatientLocal, Epsilon: 2, SamplingRate: 0.2));

    private static readonly SmallJob Shared = Local.WithTraining(training => training with { LocalSteps = 1 })
        .WithPrivacy(privacy => privacy with { Mode = PrivacyMode.PatientDistributed });

    [Test]
    public void The_noise_is_the_least_that_keeps_epsilon_over_all_rounds_spare_ones_included()
    {
        var terms = Local.Bind().Noise!.Budget.Terms;
        Assert.That(terms.Releases, Is.EqualTo(22));
        Assert.That(terms.Release.Steps, Is.EqualTo(5));
        Assert.That(terms.Cost.Epsilon, Is.LessThanOrEqualTo(2).And.GreaterThan(2 - 1e-6));
    }

    [Test]
    public void A_given_noise_is_taken_as_it_is()
    {
        var job = Local.WithPrivacy(privacy => privacy with { Epsilon = null, NoiseMultiplier = 3 });
        Assert.That(job.Bind().Noise!.Budget.Terms.Release, Is.EqualTo(new DpEvent.SampledGaussian(0.2, 3, 5)));
    }

    [Test]
    public void All_rounds_of_a_job_share_one_calibration()
    {
        var run = Local.Open(AnalysisCatalog.BuiltIn.Create);
        Assert.That(run.NextStep(run.Start(GlobalModel.None))!.Noise, Is.SameAs(run.Limits.Noise.Single()));
    }

    [Test]
    public void The_test_takes_nothing_from_the_budget_of_the_training()
    {
        var (run, withSmallTest) = (Open(share: 1), Open(share: 0.25));

        Assert.That(run.Budget!.Parts, Is.EqualTo(24), "two counts, 20 rounds, and two sums for the mean risk");
        Assert.That(run.Budget.Multiplier, Is.EqualTo(withSmallTest.Budget!.Multiplier));
        Assert.That(run.Limits.MaxRounds, Is.EqualTo(24 + 10));
        Assert.That(run.Budget!.Terms.Cost.Epsilon, Is.InRange(2 - 1e-6, 2));

        static AnalysisRun Open(double share) => Shared.WithPrivacy(privacy => privacy with { EvaluationShare = share })
            .WithEvaluation(evaluation => evaluation with { ByHospitals = true })
            .Open(AnalysisCatalog.BuiltIn.Create);
    }

    private static IEnumerable<PrivacyPlan> Changes()
    {
        var usual = Local.Settings.Privacy;
        return
        [
            usual with { Mode = PrivacyMode.PatientDistributed },
            usual with { Epsilon = 1 },
            usual with { Epsilon = null, NoiseMultiplier = 2 },
            usual with { Delta = 1e-7 },
            usual with { Clip = 2 },
            usual with { DerivesClip = true },
            usual with { SamplingRate = 0.1 },
            usual with { Spare = 0.2 },
            usual with { MinimumSurvivors = 4 },
            usual with { AssumedColluders = 0 },
            usual with { MinimumSurvivorShare = 0.5 },
            usual with { PatientId = "patient" },
            usual with { EvaluationShare = 0.1 },
        ];
    }

    [TestCaseSource(nameof(Changes))]
    public void Each_privacy_setting_is_part_of_the_jobs_hash(PrivacyPlan changed) =>
        Assert.That(Local.With(changed).Compile().Hash, Is.Not.EqualTo(Local.Compile().Hash));

    private static IEnumerable<TestCaseData> Misfits()
    {
        var survival = Local.WithModel(model => model with { Kind = ModelKind.Cox }).WithTarget(
            new TargetSettings { Time = "days", Event = "y" }, new DeclaredColumn("days", ColumnType.Number));
        var others = PrivacyFaults.ModeNeedsOtherSettings;
        var untrained = TrainingFaults.PrivacyNotTrained;
        return
        [
            new(Local.WithPrivacy(p => p with { Delta = 1.1e-3 }), PrivacyFaults.DeltaOutOfRange, "delta"),
            new(Shared.WithTraining(t => t with { LocalSteps = 2 }), others, "mode"),
            new(Shared.WithPrivacy(p => p with { MinimumSurvivors = 11 }), others, "minimum-survivors"),
            new(Shared.WithPrivacy(p => p with { MinimumSurvivorShare = 0.5, AssumedColluders = 5 }), others,
                "assumed-colluders"),
            new(Local.WithTraining(t => t.As(Algorithm.Newton)), untrained, "mode"),
            new(survival, untrained, "mode"),
            new(Local.WithPrivacy(p => p with { Epsilon = null, NoiseMultiplier = 2, EvaluationShare = 0.5 }), others,
                "evaluation-share"),
            new(Local.WithTraining(t => t with { BatchSize = 32 }), others, "sampling-rate"),
            new(Shared.WithSums(s => s with { RingBits = 32, WeightCap = 1 << 24 })
                    .WithPrivacy(p => p with { MinimumSurvivors = 10 }),
                PrivacyFaults.NoiseShareTooSmall, "noise-multiplier"),
        ];
    }

    [TestCaseSource(nameof(Misfits))]
    public void Privacy_settings_that_conflict_with_the_rest_of_the_job_are_refused(
        SmallJob job, FaultNumber number, string key) =>
        Assert.That(job.FindFaults(hospitals: 10).Select(fault => (fault.Number, fault.Where)),
            Is.EqualTo([(number, $"job.privacy.{key}")]));

    [Test]
    public void An_automatic_ring_has_64_bits_only_where_32_would_be_refused(
        [Values(PrivacyMode.Off, PrivacyMode.PatientLocal, PrivacyMode.PatientDistributed)] PrivacyMode mode,
        [Values(10, 10_000)] int hospitals)
    {
        var job = mode switch
        {
            PrivacyMode.Off => TestPlans.Small(),
            PrivacyMode.PatientLocal => Local,
            _ => Shared.WithPrivacy(privacy => privacy with { MinimumSurvivors = hospitals }),
        };
        var automatic = job.WithSums(sums => sums with { RingBits = 0 });
        var narrow = job.WithSums(sums => sums with { RingBits = 32 });

        Assert.That(automatic.FindFaults(hospitals), Is.Empty);
        Assert.That(narrow.FindFaults(hospitals).IsEmpty, Is.EqualTo(hospitals == 10));
        Assert.That(TrainingEncoding.Choose(automatic.Bind(), hospitals).RingBits,
            Is.EqualTo(hospitals == 10 ? 32 : 64));
    }

    [Test]
    public void A_delta_of_one_over_the_patients_is_still_allowed() =>
        Assert.That(Local.WithPrivacy(privacy => privacy with { Delta = 1e-3 }).FindFaults(), Is.Empty);

    [Test]
    public void A_share_of_survivors_is_rounded_up_and_the_larger_of_share_and_number_holds()
    {
        var privacy = Shared.Settings.Privacy with { MinimumSurvivorShare = 0.9 };
        Assert.That(new[] { 49, 5, 10, 3 }.Select(privacy.CountSurvivors), Is.EqualTo((int[])[45, 5, 9, 3]));
        Assert.That(privacy.CountHonestShares(49), Is.EqualTo(44));
    }

    [Test]
    public void Shared_noise_is_charged_for_the_honest_shares_alone_and_costs_no_more_than_was_asked_for()
    {
        var run = Shared.WithPrivacy(privacy => privacy with { MinimumSurvivors = 7, AssumedColluders = 2 }).Open();
        var noise = run.Limits.Noise.Single();
        var budget = noise.Budget;
        var terms = budget.Terms;
        Assert.That(noise.ChooseGrid(10).Shares, Is.EqualTo(5));
        Assert.That(terms.Cost.Epsilon, Is.InRange(2 - 1e-6, 2));
        Assert.That(budget.ComputeEpsilon(budget.Releases), Is.EqualTo(terms.Cost.Epsilon));
        Assert.That(budget.ComputeEpsilon(1), Is.LessThan(terms.Cost.Epsilon));
        Assert.That(budget.ComputeEpsilon(0), Is.Zero);
    }

    [Test]
    public void A_script_cannot_train_with_noise()
    {
        var job = Shared.WithPrivacy(privacy => privacy with { SamplingRate = 1 })
            .ForScript("chest", "weight 4");

        Assert.That(() => job.Open(), Throws.TypeOf<FaultException>().With.Message.Contain("PyTorch network"));
    }
}
