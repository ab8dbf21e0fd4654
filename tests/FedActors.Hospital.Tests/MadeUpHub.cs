using FedActors.Analyses.Trainers;
using FedActors.Analyses.Training;
using FedActors.Core.Privacy;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Hospital.Agent;
using FedActors.Hospital.Policy;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Numerics;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.Tests;

/// <summary>What a hub would send to the hospitals of a <see cref="MadeUpStudy"/>, and what they make of it.</summary>
internal static class MadeUpHub
{
    /// <summary>A policy that allows every job of these tests.</summary>
    public static HospitalPolicy Lenient { get; } = new(
        "ward", WithoutNoise.AnyHospitals,
        [PrivacyMode.PatientLocal, PrivacyMode.PatientDistributed, PrivacyMode.Hospital],
        Lifetime: new PrivacyBudget(10, 1e-4), PerJob: new PrivacyBudget(8, 1e-4), new CompositionRule(null, 0),
        NominalPatients: 40, MinimumCohort: 1, MinimumPatients: 0, PrivacyRange.LeastNoiseMultiplier,
        MaximumSamplingRate: 1, MaximumRounds: 100, MinimumSurvivors: 1, AssumedColluders: 0);

    /// <summary>The study's first hospital. It needs no approval, and it only trains.</summary>
    public static HospitalSite CreateSite(this MadeUpStudy study, IHospitalData? data = null)
    {
        var hospital = study.Roster.Hospitals[0];
        var security = new SiteSecurity(
            study.Keys[hospital], study.Roster, new MaskingPolicy(), SecureRandomSource.Instance, new MemorySpool());
        return new HospitalSite(hospital, data ?? new MadeUpData(hospital), security, Plans.OnlyTraining);
    }

    /// <summary>The first attempt at a job's first round, for all hospitals of the study.</summary>
    /// <param name="models">Gets the job's first state, which the hospital then need not check.</param>
    public static RoundProtocol.RoundOffered Offer(this MadeUpStudy study, SmallJob job, ModelCaches models)
    {
        var run = job.Open();
        var state = run.Start(GlobalModel.None);
        var cache = models.Open(run.Job.Name);
        cache.Add(state);
        cache.Trust(new ModelClaim(run.Hash, 1, state.Hash));

        var cohort = study.Roster.Hospitals;
        return new(new RoundId(run.Job.Name, 1, 1), run.Compiled, state.Weights.Hash, cohort)
        {
            Roster = study.Roster.HashKeys(cohort),
        };
    }

    /// <summary>The round that a hospital derives from an offer of training.</summary>
    /// <param name="weight">The value of each weight of the offered model.</param>
    public static RoundTask Derive(RoundProtocol.RoundOffered offer, double weight = 0)
    {
        var run = AnalysisRun.Open(offer.Job, Plans.OnlyTraining);
        var job = (TrainingJob)run.Model!;
        var start = run.Start(GlobalModel.Of([.. Enumerable.Repeat(weight, job.Model.Layout.Length)]));
        return run.PlanRound(start, offer.Cohort) with { Step = new TrainingStep(job, offer.Id.Round, start.Weights) };
    }

    /// <summary>Derives the round, and answers the offer.</summary>
    /// <inheritdoc cref="Derive"/>
    public static OfferAnswer AnswerTraining(
        this ParticipationState state, RoundProtocol.RoundOffered offer, HospitalFacts facts, double weight = 0)
    {
        try
        {
            return state.Answer(offer, facts with { Round = Derive(offer, weight) });
        }
        catch (FaultException e)
        {
            return state.Answer(offer, facts with { Misfit = e.Faults[0] });
        }
    }
}
