using System.Collections.Immutable;
using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Quantization;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Hospital.Policy;
using FedActors.Hospital.Site;
using FedActors.Hospital.Steps;
using FedActors.Learning.Plans;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.Tests;

/// <summary>The hospitals of a <see cref="MadeUpStudy"/>, and what they derive from a job.</summary>
internal static class MadeUpSite
{
    /// <summary>A policy that allows every job of these tests.</summary>
    public static HospitalPolicy Lenient { get; } = new(
        "ward",
        [PrivacyMode.PatientLocal, PrivacyMode.PatientDistributed],
        Lifetime: new PrivacyBudget(10, 1e-4), PerJob: new PrivacyBudget(8, 1e-4), new CompositionRule(null, 0),
        NominalPatients: 40, MinimumHospitals: 1, MinimumPatients: 0, PrivacyRange.MinNoiseMultiplier,
        MaximumSamplingRate: 1, MaximumRounds: 100, MinimumSurvivors: 1, AssumedColluders: 0);

    /// <summary>A hospital that needs no approval, and that only trains.</summary>
    /// <param name="hospital">Null for the study's first hospital.</param>
    public static HospitalSite CreateSite(
        this MadeUpStudy study, IHospitalData? data = null, HospitalId? hospital = null)
    {
        var id = hospital ?? study.Roster.Hospitals[0];
        var security = new SecureAggregationOptions(study.Keys[id], study.Roster, SecureRandomSource.Instance);
        return new HospitalSite(id, data ?? new MadeUpData(id), security, TestPlans.OnlyTraining);
    }

    /// <summary>Puts a job into the study, and signs it.</summary>
    public static JobAuthorization Allow(this MadeUpStudy study, SmallJob job, bool needsAll = false)
    {
        var run = job.Within(study.Authorization.Study.Plan.Name).Open();
        var plan =
            study.Authorization.Study.Plan with { Dataset = run.Context.Settings.Dataset, Columns = ["*"], Jobs = [] };
        var version = SignedStudy.Sign(study.Roster.Federation, plan, "ada", study.Researcher);
        var signed = new SignedJob(version.Hash, run.Compiled, run.Outline, needsAll, "ada");
        return study.Authorization with { Study = version, SignedJob = signed.SignedBy(study.Researcher) };
    }

    /// <summary>The trainer's task for a round with all hospitals of the study.</summary>
    public static StepExecutor.RunStep CreateTask(this MadeUpStudy study, SmallJob job, int round = 1, int attempt = 1)
    {
        var participants = study.Roster.Hospitals;
        var permit = study.Allow(job);
        var id = new RoundId(permit.SignedJob.Terms.FullName, round, attempt);
        var offer =
            new RoundOffer(
                id, Generation: default, KeyId: default, Serial: 1, IsGuarded: false, participants, participants);
        return new StepExecutor.RunStep(offer, Derive(job, participants, round), permit, default);
    }

    /// <summary>A round of training that starts from zeros.</summary>
    public static RoundTask Derive(SmallJob job, ImmutableArray<HospitalId> participants, int round = 1)
    {
        var run = job.Open();
        var training = (TrainingPlan)run.Model!;
        var start = run.Start(GlobalModel.Of(new double[training.Model.Layout.Length]));
        return run.PlanRound(start, participants) with { Step = TestPlans.CreateStep(training, round, start.Weights) };
    }
}
