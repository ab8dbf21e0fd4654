using FedActors.Client.Connection;
using FedActors.Client.JobFiles;
using FedActors.Client.Signing;
using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Simulation.Patients;

namespace FedActors.Simulation.Runs;

/// <summary>Simulates all planned jobs of a study, one after the other.</summary>
public static class SimulatedPaper
{
    /// <summary>Each job gets a folder with its name. A job that fails does not stop the others.</summary>
    /// <param name="options">They name the study's file.</param>
    /// <param name="train">Simulates a training.</param>
    /// <exception cref="FaultException">The study's file has faults.</exception>
    public static async Task<List<PlannedOutcome>> RunAsync(
        SimulationOptions options, Func<JobFile, SimulationOptions, Task<RunOutcome>> train, ProgressLog progress,
        CancellationToken cancel)
    {
        var study = StudyFile.ReadWithoutJobs(options.JobFile);
        if (FindRefusal(options) is { } refusal)
            progress.Note($"A federation would refuse this study. {refusal}");
        var outcomes = new List<PlannedOutcome>();
        foreach (var path in StudyFile.ListJobFiles(options.JobFile)!)
        {
            var name = Path.GetFileNameWithoutExtension(path);
            try
            {
                var own = options with { JobFile = path, Study = study };
                var file = own.OpenFile();
                name = file.Read().ShortName;
                var folder = Path.Combine(options.FolderOf(study.Name), name);
                progress.Say($"Simulating job {name}.");
                var result = await RunAsync(file, own with { OutDirectory = folder }, train, progress, cancel);
                outcomes.Add(new PlannedOutcome(name, folder, result, Fault: null));
            }
            catch (FaultException e)
            {
                outcomes.Add(new PlannedOutcome(name, Folder: "", Result: null, e.Faults[0]));
            }
        }
        PlannedOutcome.Report(study, outcomes, options.FolderOf(study.Name), progress);
        return outcomes;
    }

    /// <summary>Simulates a job of any analysis, and writes its files.</summary>
    /// <param name="options">They name the job's folder.</param>
    internal static async Task<JobResult> RunAsync(
        JobFile file, SimulationOptions options, Func<JobFile, SimulationOptions, Task<RunOutcome>> train,
        ProgressLog progress, CancellationToken cancel)
    {
        if (file.Trains)
        {
            await train(file, options);
            return JobResult.Parse(
                await File.ReadAllBytesAsync(Path.Combine(options.OutDirectory!, "result.json"), cancel));
        }
        var analysis = await SimulatedAnalysis.RunAsync(file, options, cancel);
        analysis.Write(options);
        foreach (var note in analysis.Notes)
            progress.Note(note);
        return analysis.Result;
    }

    // A simulation needs no dictionary, and no list of columns.
    private static Fault? FindRefusal(SimulationOptions options)
    {
        try
        {
            StudyFile.Check(StudyFile.Read(options.JobFile, options.Catalog), options.Catalog);
            return null;
        }
        catch (FaultException e)
        {
            return e.Faults[0];
        }
    }
}
