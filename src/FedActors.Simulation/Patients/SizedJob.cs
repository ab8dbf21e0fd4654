using FedActors.Client.JobFiles;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Datasets.Faults;
using FedActors.Learning.Trainers;
using FedActors.Learning.Training;
using FedActors.Protocol.Faults;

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
            return Guess(run);
        try
        {
            return file.Trains
                ? Measure(SimulatedJob.Load(file, options, cancellationToken).Training!)
                : Measure(OpenedJob.Open(file, options, cancellationToken));
        }
        // A data officer has the job file, but not the researcher's data.
        catch (FaultException e) when (options.DataDirectory is null && e.Faults.All(IsAboutMissingData))
        {
            return Guess(run);
        }
    }

    // The fewest hospitals have the most noise.
    private static SizedJob Guess(AnalysisRun run)
    {
        var hospitals = Math.Max(run.Context.Participation.GetMinHospitals(), run.Context.Privacy.MinimumSurvivors);
        return new SizedJob(run) { RequiredSampleSize = run.ComputeRequiredSampleSize(hospitals, []) };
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
