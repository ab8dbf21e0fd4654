using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using FedActors.Analyses.Groups;
using FedActors.Analyses.Inputs;
using FedActors.Analyses.Tables;
using FedActors.Analyses.Trainers;
using FedActors.Client.JobFiles;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Data.Programs;
using FedActors.Data.Queries;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;

namespace FedActors.Simulation.Patients;

/// <summary>A job with its patients, ready to train in a simulation.</summary>
/// <param name="Opened">Its job is the one that the federation gets. That job's own sums decide the rest.</param>
/// <param name="Plan">With everything decided that the job leaves open.</param>
/// <param name="Data">The patients as inputs of the model.</param>
/// <param name="Notes">What the user should know before round 1, one sentence each.</param>
public sealed record SimulatedJob(OpenedJob Opened, TrainingJob Plan, FederatedData Data, ImmutableArray<string> Notes)
{
    /// <summary>Why the hospitals' numbers of patients who are left out can exceed the total.</summary>
    internal const string SharedAreCounted =
        "The hospitals' numbers also count patients who have records at several hospitals.";

    private static readonly ConditionalWeakTable<ShortForm, SimulatedJob> Refilled = [];

    /// <summary>The job with the number of patients that a hub will add, if it has noise.</summary>
    public required AnalysisRun Run { get; init; }

    /// <summary>How many patients take no part, and why; empty if all take part.</summary>
    public string LeftOut { get; init; } = "";

    /// <inheritdoc cref="OpenedJob.Source"/>
    public PatientSource Source => Opened.Source;

    /// <inheritdoc cref="OpenedJob.Cohort"/>
    public Cohort Cohort => Opened.Cohort;

    /// <inheritdoc cref="OpenedJob.Roster"/>
    public ImmutableArray<HospitalId> Roster => Opened.Roster;

    /// <inheritdoc cref="OpenedJob.Program"/>
    public TrainerProgram? Program => Opened.Program;

    /// <inheritdoc cref="OpenedJob.Start"/>
    public GlobalModel? Start => Opened.Start;

    /// <summary>The hospitals that a round of training invites.</summary>
    public int Invited => Run.Job.Participation.CountInvited(Roster.Length);

    /// <summary>The job whose gaps are filled as in this preparation. The recipe for noise finds its fills during the
    /// run. If no input has a gap, they change nothing.</summary>
    public SimulatedJob Refill(ShortForm form) => Plan.IsDpAuto && Program is null
        ? Refilled.GetValue(form, FillAnew)
        : this;

    /// <summary>FedActors' own trainer for each hospital.</summary>
    /// <remarks>Without noise, the trainers share the tables of <see cref="Data"/>. With noise, a trainer treats
    /// unexpected values differently, so it prepares its own tables.</remarks>
    public Dictionary<HospitalId, ITrainer> CreateTrainers()
    {
        if (Plan.HasNoise || Cohort.Hospitals.Length != Data.Hospitals.Length)
            return Cohort.Hospitals.ToDictionary(
                one => one.Hospital, ITrainer (one) => new TabularTrainer(one.Train, one.Test));
        return Data.Hospitals.ToDictionary(
            one => one.Hospital, ITrainer (one) => new TabularTrainer(one.Train, one.Test.Rows > 0 ? one.Test : null));
    }

    /// <summary>The job's <see cref="Program"/> as a trainer for each hospital.</summary>
    /// <param name="folder">Where the programs work.</param>
    /// <param name="log">Receives log messages about the programs.</param>
    /// <param name="failed">Is called when a program fails.</param>
    public Dictionary<HospitalId, ITrainer> CreatePrograms(
        string folder, Action<string> log, Action<FaultException> failed)
    {
        var form = Plan.Model.Form;
        return Cohort.Hospitals.ToDictionary(one => one.Hospital, CreateTrainer);

        ITrainer CreateTrainer(HospitalRecords own)
        {
            var patients = FolderOf(own.Train.Usable(form), own.Test.Usable(form));
            var work = Path.Combine(folder, own.Hospital.FileName);
            return new ProgramTrainer(Program!, patients, work, log) { Failed = failed };
        }
    }

    /// <summary>Patients for the program.</summary>
    /// <exception cref="FaultException">FA-2001, FA-2005: the program needs a file that does not exist.</exception>
    public PatientFolder FolderOf(Records train, Records tests)
    {
        var folder = Plan.HasNoise
            ? PatientFolder.CreateInsideFolder(train, tests, Source)
            : new PatientFolder(train, tests, Source);
        return folder.MissingFiles() is { } fault ? throw new FaultException(fault) : folder;
    }

    /// <summary>Reads the job and its patients, and decides how to prepare the inputs as a federation would.</summary>
    /// <exception cref="FaultException">The job or its data do not allow a run.</exception>
    public static SimulatedJob Load(SimulationOptions options, CancellationToken cancel) =>
        Load(options.OpenFile(), options, cancel);

    /// <inheritdoc cref="Load(SimulationOptions, CancellationToken)"/>
    /// <param name="file">The file that the options name.</param>
    public static SimulatedJob Load(JobFile file, SimulationOptions options, CancellationToken cancel) =>
        new TrainingSetup(OpenedJob.Open(file, options, cancel).FitMasks(), options).Complete();

    private SimulatedJob FillAnew(ShortForm form)
    {
        var table = Cohort.Table;
        var columns = form.Inputs.Where(input => input.IsFilled);
        if (!columns.Any(input => input.IsEverMissing(table)))
            return this;
        var data = FederatedData.Of(Cohort, form, Source.Where) with { LeftOut = Data.LeftOut };
        return this with { Plan = Plan.With(form), Data = data };
    }
}
