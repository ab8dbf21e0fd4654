using System.Runtime.CompilerServices;
using FedActors.Core.Steps;
using FedActors.Learning.Trainers;
using FedActors.Learning.Training;
using FedActors.Runners.Scripts;
using FedActors.Tables.Designs;
using FedActors.Tables.Patients;

namespace FedActors.Simulation.Patients;

/// <summary>The model that a simulated job trains, and all patients as its inputs.</summary>
/// <param name="Run">The job with the number of patients that a hub will add, if it has noise.</param>
/// <param name="Model">With everything decided that the job leaves open.</param>
internal sealed record SimulatedTraining(OpenedJob Opened, AnalysisRun Run, TrainableModel Model, FederatedData Data)
{
    private static readonly ConditionalWeakTable<ModelDesign, SimulatedTraining> Refilled = [];

    /// <summary>How many patients take no part, and why; empty if all take part.</summary>
    public string LeftOut { get; init; } = "";

    /// <inheritdoc cref="OpenedJob.Cohort"/>
    public Cohort Cohort => Opened.Cohort;

    /// <summary>Whether this process computes the <see cref="Model"/> itself.</summary>
    public bool IsBuiltIn => Model.Metadata is { Script: null, Network: null };

    /// <summary>The hospitals that a round of training invites.</summary>
    public int Invited => Run.Context.Participation.CountInvited(Cohort.Hospitals.Length);

    /// <summary>The job's script or network, with one hospital's training patients and any test patients.</summary>
    /// <param name="folder">Where it works.</param>
    public ITrainer OpenTrainer(HospitalData own, PatientRecords tests, string folder)
    {
        if (Opened.Runner is { } runner)
        {
            var records = new HospitalRecords(own.Hospital, own.TrainRecords!, tests);
            return new NetworkTrainer(runner, Model.Metadata, records with { Validation = own.ValidationRecords! });
        }
        var patients = Opened.CreateFolder(Model.Weights, own.TrainRecords!, tests, own.ValidationRecords);
        return new ScriptTrainer(Opened.File.CreateScriptWorkspace(folder, _ => { }), patients);
    }

    /// <summary>The training whose missing values are filled as in this form. It is the same instance if that changes
    /// no row. A linear probe becomes the regression on its features, so no comparison needs its runner.</summary>
    public SimulatedTraining WithImputation(ModelDesign design)
    {
        if (Model.WithEstimatedImputation(design, Cohort.Table) is not { } model)
            return this;
        return Refilled.GetValue(design, _ => this with
        {
            Model = model,
            Data = FederatedData.FromCohort(Cohort, model.Metadata.Design, Opened.Source.Where) with
            {
                LeftOut =
                Data.LeftOut
            },
        });
    }
}
