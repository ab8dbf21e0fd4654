using FedActors.Client.Connection;
using FedActors.Client.JobFiles;
using FedActors.Client.Results;
using FedActors.Infrastructure.Hocon;
using FedActors.Protocol.Faults;
using FedActors.Reports.Studies;
using FedActors.Simulation.Patients;

namespace FedActors.Simulation.Runs;

/// <summary>Simulates all planned jobs of a study, one after the other.</summary>
public static class StudySimulation
{
    /// <summary>Each job gets a folder with its name. A job that fails does not stop the others.</summary>
    /// <param name="options">They name the study's file.</param>
    /// <param name="simulate">Simulates one job.</param>
    /// <exception cref="FaultException">The study's file has faults.</exception>
    public static async Task<List<PlannedOutcome>> RunAsync(
        SimulationOptions options, Func<JobFile, SimulationOptions, Task<RunOutcome>> simulate, ProgressLog progress)
    {
        var study = StudyFile.ReadWithoutJobs(options.JobFile);
        NoteIfFederationWouldRefuse(options, progress);
        var pages = new StudyFolder(options.FolderOf(study.Name), options.Force, other => other.HoldsUnsignedResult);
        var shares = new SimulatedShares(options.JobFile, options.Catalog);
        var told = new HashSet<string>();
        var outcomes = new List<PlannedOutcome>();
        foreach (var path in StudyFile.SortJobFiles(StudyFile.ListJobFiles(options.JobFile)!))
        {
            var name = Path.GetFileNameWithoutExtension(path);
            try
            {
                var overrides = shares.ListOverrides(path).AddRange(options.Overrides);
                var own = LocateModel(options with { JobFile = path, Study = study, Overrides = overrides }, outcomes);
                var file = own.OpenFile();
                name = file.Read().ShortName;
                var folder = Path.Combine(options.FolderOf(study.Name), name);
                progress.WriteLine($"Simulating job {name}.");
                var done = await simulate(file, own with { OutDirectory = folder, IndexFile = StudyFolder.IndexFile });
                foreach (var note in done.Notes.Where(told.Add))
                    progress.Note(note);
                outcomes.Add(new PlannedOutcome(name, folder, done.Result, Fault: null));
            }
            catch (FaultException e)
            {
                outcomes.Add(new PlannedOutcome(name, Folder: "", Result: null, e.Faults[0]));
            }
        }
        var index = new StudyIndexView(study, outcomes, IsSimulation: true);
        pages.Write(index, progress);
        return outcomes;
    }

    // If model.from names an earlier job, the folder of that job has the model.
    private static SimulationOptions LocateModel(SimulationOptions job, List<PlannedOutcome> earlier)
    {
        var name = JobSource.Read(job.JobFile).FindModel();
        if (earlier.Find(outcome => outcome.Job == name) is not { } source)
            return job;
        if (source.Result is null)
            throw new FaultException(new Fault(JobFaults.NoModelToStartFrom, $"Job '{name}' failed.",
                $"{job.JobFile}: job.model.from", "Correct that job first."));
        var folder = HoconWriter.FormatText(Path.GetFullPath(source.Folder));
        return job with { Overrides = job.Overrides.Add(new("job.model.from", folder)) };
    }

    // A simulation needs no dictionary, and no list of columns.
    private static void NoteIfFederationWouldRefuse(SimulationOptions options, ProgressLog progress)
    {
        try
        {
            StudyFile.Check(StudyFile.Read(options.JobFile, options.Catalog), options.Catalog);
        }
        catch (FaultException e)
        {
            progress.Note($"A federation would refuse this study. {e.Faults[0]}");
        }
    }
}
