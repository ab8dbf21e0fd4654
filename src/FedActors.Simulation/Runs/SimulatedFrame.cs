using FedActors.Client.Connection;
using FedActors.Client.JobFiles;
using FedActors.Client.Notebooks;
using FedActors.Core.Dictionaries;
using FedActors.Core.Results;
using FedActors.Datasets.Queries;
using FedActors.Infrastructure.Hocon;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using FedActors.Simulation.Patients;
using FedActors.Tables.Patients;

namespace FedActors.Simulation.Runs;

/// <summary>Simulates a job on a data frame of Python or R. The job's name covers the job, its analysis's revision and
/// the patients. So a folder of that name holds this result, and is found again after an update.</summary>
public static class SimulatedFrame
{
    // Existing folders have this text in the hash of their name, so it never changes.
    private const string NamingVersion = "5.0.0";

    /// <summary>Runs the job, unless its folder holds the result already.</summary>
    /// <param name="simulate">Simulates one job.</param>
    /// <exception cref="FaultException">The job or its patients have faults, or a sum ends the job.</exception>
    public static async Task<NotebookResult> RunAsync(
        NotebookRequest request, Func<JobFile, SimulationOptions, Task<RunOutcome>> simulate, ProgressLog progress,
        CancellationToken cancellationToken)
    {
        var frame = request.RequireFrame();
        var source = request.ReadJob();
        var study = request.ReadDefinitions();
        var name = ChooseName(source, study, frame);
        var file = source.Rename(name).Open(study);
        if (file.HasQuery)
            progress.Note("The data frame replaces job.data.query, so any WHERE in it has no effect.");
        else if (HasDataSettings(source))
            progress.Note("The data frame replaces job.data, so the keys of that section are ignored.");
        if (request.ReplacesDictionary())
            progress.Note("The simulation's dictionary replaces job.dictionary.");
        var folder = Path.GetFullPath(Path.Combine(request.Folder, name));
        var options = new SimulationOptions(source.Path, DataDirectory: null, folder, [], Fresh: false)
        {
            Frame = frame,
            Study = study,
            Compares = request.Compare,
        };

        // A training recognises its own earlier run. Any other job writes its report last.
        if (!file.Trains && File.Exists(Path.Combine(folder, "report.html")))
        {
            file.Read();
            foreach (var note in file.ListNotes())
                progress.Note(note);
            var stored = await File.ReadAllBytesAsync(Path.Combine(folder, "result.json"), cancellationToken);
            return new NotebookResult(JobResult.Parse(stored), folder);
        }
        var done = await simulate(file, options);
        foreach (var note in done.Notes)
            progress.Note(note);
        return new NotebookResult(done.Result, folder) { Summary = done.Comparison?.Summary };
    }

    /// <summary>The columns and variables as a simulation of the request's job would declare them.</summary>
    /// <exception cref="FaultException">The job or its patients have faults.</exception>
    public static DataDictionary DeclareColumns(NotebookRequest request, CancellationToken cancellationToken)
    {
        var file = request.ReadJob().Open(request.ReadDefinitions());
        var source = request.RequireFrame().ToSource();
        var table = PatientSqlQuery.Read(source, PatientRoles.IsName, cancellationToken);
        return new SimulatedColumns(file, file.Read(), table, source).Declared;
    }

    private static bool HasDataSettings(JobSource source)
    {
        var keys = HoconWriter.Flatten(source.ListKeys()).Select(setting => setting.Key);
        return keys.Any(key =>
            key.Split('.') is ["data"] or ["data", not ("draft" or PatientSource.OneRowPerPatientKey), ..]);
    }

    private static string ChooseName(JobSource source, StudyPlan study, DataFrame frame)
    {
        var file = source.Rename(ContentBasedName.None).Open(study);
        var job = file.Read();
        using var content = new CanonicalWriter("FA/simulated/v1");
        content.Text(NamingVersion).Digest(job.Compile().Hash).Digest(frame.Hash());
        content.Text(file.ListDraftChanges().ToJsonString());
        if (file.Network is { } network)
            content.Digest(RunIdentity.HashFiles(network, frame.ToTable(), frame.ToSource().Folders));
        var start = source.FindName() is { Length: > 0 } own ? own : job.Settings.Analysis;
        return ContentBasedName.Write(start, content.Hash());
    }
}
