using System.Collections.Immutable;
using FedActors.Client.Files;
using FedActors.Client.JobFiles;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Datasets.Faults;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Learning.Training;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Simulation.Patients;

/// <summary>A job for a command that runs nothing. The job's data are read too if they are there.</summary>
/// <param name="Run">It may be an outline, so it must not run.</param>
public sealed record SizedJob(AnalysisRun Run)
{
    /// <summary>Null if the job trains no model, or if its data are not there.</summary>
    public JobSize? Size { get; init; }

    /// <summary>The number of hospitals in the job's data; null if the data were not read.</summary>
    public int? Hospitals { get; init; }

    /// <summary>The model with the inputs that the data decide; null if <see cref="Size"/> is.</summary>
    public IJobModel? Decided { get; init; }

    /// <summary>Null unless the job is an analysis with differential privacy.</summary>
    public RequiredSampleSize? RequiredSampleSize { get; init; }

    /// <summary>The job with its patients; null if it trains, or if its data are not there.</summary>
    public OpenedJob? Opened { get; init; }

    /// <summary>The profiles that stand in for the job's data; empty if there are data, or no profiles.</summary>
    public ImmutableArray<DatasetProfile> Profiles { get; init; } = [];

    /// <summary>The patients of all <see cref="Profiles"/>; null if there is no profile.</summary>
    public long? ProfiledPatients =>
        Profiles.IsEmpty ? null : Math.Max(1, Profiles.Sum(profile => Math.Max(0, profile.Patients)));

    /// <summary>Reads the job of the file that the options name.</summary>
    /// <exception cref="FaultException">The job or its data have faults.</exception>
    public static SizedJob Read(JobFile file, SimulationOptions options, CancellationToken cancellationToken)
    {
        var run = file.CheckWithoutTable();
        if (run is null && !file.HasData && !file.Read().Dictionary.IsEmpty)
            run = file.Check(file.Read());
        if (run is null && !file.HasData)
            throw new FaultException(new Fault(JobFaults.JobNotForFederation, "The job has no dictionary.",
                $"{file.Path}: job.dictionary", "Write dictionary = FILE."));
        if (run is null)
            return Measure(OpenedJob.Open(file, options, cancellationToken));
        if (!file.HasData || !file.Trains && !run.Context.HasNoise)
            return Guess(run, file);
        try
        {
            return file.Trains
                ? Measure(SimulatedJob.Load(file, options, cancellationToken).Training!)
                : Measure(OpenedJob.Open(file, options, cancellationToken));
        }
        // A data officer has the job file, but not the researcher's data.
        catch (FaultException e) when (options.DataDirectory is null && e.Faults.All(IsAboutMissingData))
        {
            return Guess(run, file);
        }
    }

    // The fewest hospitals have the most noise.
    private static SizedJob Guess(AnalysisRun run, JobFile file)
    {
        var job = new SizedJob(run) { Profiles = ProfileFile.ReadBeside(file.DictionaryPath) };
        var fewest = Math.Max(run.Context.Participation.GetMinHospitals(), run.Context.Privacy.MinimumSurvivors);
        var hospitals = Math.Max(fewest, job.Profiles.Length);
        var need = run.ComputeRequiredSampleSize(hospitals, []);
        if (job.ProfiledPatients is not { } patients)
            return job with { RequiredSampleSize = need };
        if (need is not null)
            return job with { RequiredSampleSize = need with { GivenPatients = patients } };
        if (!file.Trains || !run.Context.HasNoise || run.Model is not ITableModel model)
            return job;
        var trained = Math.Max(1, (long)(patients * (1 - run.Limits.HeldOut)));
        var invited = run.Context.Participation.CountInvited(hospitals);
        return job with
        {
            Run = file.Check(run.Context with { Settings = run.Context.Settings with { Patients = trained } }),
            Size = new JobSize(invited, trained, model.Metadata.Layout.Length),
        };
    }

    private static SizedJob Measure(OpenedJob job)
    {
        IJobData[] data =
        [
            .. job.Cohort.Hospitals.Select(own =>
                new ModelPatients(own.Train, own.Test, new TabularTrainer(own.Train, own.Test))),
        ];
        return new SizedJob(job.Run)
        {
            Hospitals = data.Length,
            RequiredSampleSize = job.Run.ComputeRequiredSampleSize(data.Length, data),
            Opened = job,
        };
    }

    private static bool IsAboutMissingData(Fault fault) =>
        fault.Number.IsAnyOf(DataFaults.DataNotGiven, InputFaults.DataFileMissing);

    private static SizedJob Measure(SimulatedTraining job)
    {
        var model = job.Model;
        var signed = job.Opened.Context;
        var counted = signed with { Settings = signed.Settings with { Patients = model.Patients } };
        return new SizedJob(job.Opened.File.Check(counted))
        {
            Size = new JobSize(job.Invited, model.Patients, model.Metadata.Layout.Length),
            Hospitals = job.Opened.Roster.Length,
            Decided = model.Weights,
        };
    }
}
