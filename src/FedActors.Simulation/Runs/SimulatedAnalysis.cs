using System.Collections.Immutable;
using FedActors.Analyses.Groups;
using FedActors.Analyses.Tables;
using FedActors.Analyses.Trainers;
using FedActors.Client.JobFiles;
using FedActors.Client.Results;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Data.Programs;
using FedActors.Data.Queries;
using FedActors.Protocol.Faults;
using FedActors.Reports;
using FedActors.Reports.Papers;
using FedActors.Simulation.Federation;
using FedActors.Simulation.Patients;

namespace FedActors.Simulation.Runs;

/// <summary>A job that trains no model, after it ran on hospitals in this process.</summary>
/// <param name="Notes">What the simulation found in the tables, one sentence each.</param>
public sealed record SimulatedAnalysis(JobResult Result, DataStory Story, ImmutableArray<string> Notes)
{
    /// <inheritdoc cref="OpenedJob.DescribeUsualAccess"/>
    public string? UsualAccess { get; private init; }

    /// <summary>The result of <c>describe</c> without noise; null for any other.</summary>
    public DescribedPatients? Description =>
        Result.Description is not null ? new(Result, Story, IsSimulation: true) { Notes = [.. Notes] } : null;

    /// <exception cref="FaultException">The job or its data do not allow the run, or a sum ends the job.</exception>
    public static Task<SimulatedAnalysis> RunAsync(SimulationOptions options, CancellationToken cancel) =>
        RunAsync(options.OpenFile(), options, cancel);

    /// <inheritdoc cref="RunAsync(SimulationOptions, CancellationToken)"/>
    /// <param name="file">The file that the options name.</param>
    public static async Task<SimulatedAnalysis> RunAsync(
        JobFile file, SimulationOptions options, CancellationToken cancel)
    {
        FederationWarmUp.Begin(hasJournal: false);
        var opened = OpenedJob.Open(file, options, cancel).FitMasks();
        var notes = opened.Notes.ToList();
        DefaultLimits.Check(opened, notes);
        if (opened.Run.FindFaults(opened.Roster, file.Path) is [_, ..] faults)
            throw new FaultException(faults);
        if (opened.Cohort.OfNoHospital.Count > 0)
            notes.Add($"Patients of no hospital: {opened.Cohort.OfNoHospital.Count:#,0}. They are not counted.");

        var work = Directory.CreateTempSubdirectory("fedactors-");
        try
        {
            var findings = new FindingNotes();
            var hospitals = opened.Cohort.Hospitals.ToDictionary(one => one.Hospital,
                IHospitalData (one) => findings.Watch(one, CreateTrainer(opened, one, work.FullName, Note)));
            using var privacy = OpenLedgers(opened);
            var setup = new FederationSetup
            {
                Analyses = options.Catalog.Create,
                Start = opened.Start,
                Privacy = privacy,
            };
            var result = (await InProcessFederation.AnalyseAsync(opened.Run.Compiled, hospitals, setup, cancel)).Result;
            notes.RemoveAll(note => result.Warnings.Any(warning => warning.Text == note));
            return new SimulatedAnalysis(result, opened.Source.Story, [.. notes, .. findings.List()])
            {
                UsualAccess = opened.DescribeUsualAccess(),
            };
        }
        finally
        {
            work.Delete(recursive: true);
        }

        void Note(string text)
        {
            lock (notes)
                notes.Add(text);
        }
    }

    /// <summary>Writes the result, its tables and its report.</summary>
    /// <returns>The path of the report.</returns>
    /// <exception cref="FaultException">A file cannot be written, or the folder holds other work.</exception>
    public string Write(SimulationOptions options)
    {
        var folder = new ResultFolder(options.FolderOf(Result.Job));
        if (Description is { } patients)
            return folder.WritePatients(patients);
        return folder.WritePaper(new PaperView(Result, Story));
    }

    // The ledgers stay in memory, so each run has new noise and a full budget.
    private static SimulatedPrivacy OpenLedgers(OpenedJob opened)
    {
        if (!opened.Job.HasNoise)
            return SimulatedPrivacy.None;
        var patients = opened.Cohort.Hospitals
            .Select(one => KeyValuePair.Create(one.Hospital, Math.Max(1L, one.Train.Count + one.Test.Count)));
        var patientId = opened.Cohort.HasPatientIds ? PatientSource.PatientColumn : null;
        return SimulatedPrivacy.Open(folder: null, patients, TimeProvider.System, patientId: patientId);
    }

    private static ITrainer CreateTrainer(OpenedJob opened, HospitalRecords own, string folder, Action<string> note)
    {
        if (opened.Program is not { } program)
            return new TabularTrainer(own.Train, own.Test);
        var tested = (TrainingJob)opened.Run.Model!;
        var patients = PatientFolder.Create(
            tested, own.Train.Usable(tested.Model.Form), own.Test, opened.Source);
        if (patients.MissingFiles() is { } fault)
            throw new FaultException(fault);
        return new ProgramTrainer(program, patients, Path.Combine(folder, own.Hospital.FileName), _ => { })
        {
            Failed = failure => note(failure.Message),
        };
    }
}
