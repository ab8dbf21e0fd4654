using System.Collections.Immutable;
using System.Text.Json.Nodes;
using FedActors.Analyses;
using FedActors.Client.Connection;
using FedActors.Client.Files;
using FedActors.Client.JobFiles;
using FedActors.Core.Settings;
using FedActors.Infrastructure.Hocon;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Client.Notebooks;

/// <summary>A study as Python or R gives it: the keys of its file, with each job in the place of that job's file.
/// </summary>
public sealed class StudyDraft
{
    private const string JobsKey = "jobs", StudyFileName = "study.conf";

    private readonly Dictionary<string, JsonNode?> _keys;
    private readonly List<JobSource> _jobs;

    /// <param name="person">The default for the study's people, if it lists none. May be null.</param>
    /// <exception cref="FaultException">The study has faults.</exception>
    public StudyDraft(JsonNode? study, string? person)
    {
        if (study is not JsonObject keys)
            throw NotebookRequest.CreateUsageFault("A study must be a file or a set of named keys.");
        _keys = keys.Where(key => key.Key != JobsKey).ToDictionary();
        if (person is not null)
            _keys.TryAdd("people", HoconWriter.CreateList([person]));
        var config = HoconFile.Parse(NotebookRequest.FormatHocon(StudyFile.Key, _keys), HoconReader.Notebook);
        WithoutJobs = StudyFile.ReadWithoutJobs(config, HoconReader.Notebook);
        _jobs = [.. ListJobs(keys[JobsKey])];
    }

    public StudyPlan WithoutJobs { get; }

    /// <summary>Whether a job has no dictionary of its own.</summary>
    public bool NeedsDictionary => _jobs.Exists(job => !job.Has(DictionaryFile.Key));

    /// <summary>The study with its jobs.</summary>
    /// <param name="columns">The dictionary of the jobs that have none.</param>
    /// <param name="begun">For an amendment: the planned jobs that may have begun.</param>
    /// <exception cref="FaultException">A job has faults.</exception>
    public StudyPlan Compile(ImmutableArray<DeclaredColumn> columns, IEnumerable<CompiledJob>? begun = null) =>
        Compile(columns, _jobs, AnalysisCatalog.BuiltIn, begun);

    /// <summary>The study with these jobs in place of its own.</summary>
    /// <exception cref="FaultException">A job has faults.</exception>
    public StudyPlan Compile(
        ImmutableArray<DeclaredColumn> columns, IReadOnlyList<JobSource> jobs, AnalysisCatalog catalog,
        IEnumerable<CompiledJob>? begun = null) =>
        WithJobs(CompileJobs(columns, jobs, catalog, begun ?? []));

    /// <summary>Writes the study's file, its dictionary, and a file for each job. The command line reads them.
    /// </summary>
    /// <returns>The path of the study's file.</returns>
    /// <param name="columns">The dictionary of the jobs that have none.</param>
    /// <exception cref="FaultException">FA-3001: a file exists with another content, or cannot be written.</exception>
    public string WriteFiles(string folder, ImmutableArray<DeclaredColumn> columns, ProgressLog progress, bool force)
    {
        var entries = CompileJobs(columns, _jobs, AnalysisCatalog.BuiltIn, begun: []);
        var plan = WithJobs(entries);
        StudyFile.Check(plan, AnalysisCatalog.BuiltIn);
        OutputFile.Write(folder, () => Directory.CreateDirectory(folder));
        var files = new Dictionary<string, string>();
        foreach (var (source, job) in entries)
            files[$"job-{job.Terms.Name}.conf"] = WriteJob(source, job, plan, folder);
        files[StudyFileName] = FormatStudyFile(files.Keys);
        files[DictionaryFile.DefaultName] =
            HoconWriter.Write(new JsonObject { [DictionaryFile.Key] = DictionaryFile.Describe(columns) });
        OutputFile.Write(folder, () => WriteAll(folder, files, force));

        var path = Path.GetFullPath(Path.Combine(folder, StudyFileName));
        foreach (var job in plan.Jobs.ExceptBy(StudyFile.Read(path).Jobs.Select(job => job.Hash), job => job.Hash))
            progress.Note($"The file of job {job.Terms.Name} is not exactly the job that a notebook would propose.");
        return path;
    }

    // The jobs are a list, a single job, or an object whose keys are the job names.
    private static IEnumerable<JobSource> ListJobs(JsonNode? jobs) => jobs switch
    {
        null => [],
        JsonArray list => list.Select(NotebookRequest.ReadJob),
        JsonObject named when ResultReference.Find(named) is null =>
            named.Select(job => NotebookRequest.ReadJob(job.Value).Rename(job.Key)),
        _ => [NotebookRequest.ReadJob(jobs)],
    };

    // Checks all files first, so that a refusal changes none.
    private static void WriteAll(string folder, Dictionary<string, string> files, bool force)
    {
        var texts = files.ToDictionary(file => Path.Combine(folder, file.Key), file => file.Value);
        foreach (var (path, text) in texts)
            OutputFile.RequireUnchanged(path, force, text);
        foreach (var (path, text) in texts)
            File.WriteAllText(path, text);
    }

    private string FormatStudyFile(IEnumerable<string> jobFiles)
    {
        var config = HoconFile.Parse(NotebookRequest.FormatHocon(StudyFile.Key, _keys), HoconReader.Notebook);
        var keys = HoconReader.Of(config, StudyFile.Key, HoconReader.Notebook, []).ToTree();
        keys[JobsKey] = HoconWriter.CreateList(jobFiles);
        return SettingsFile.Format(StudyFile.Key, keys,
            text => StudyFile.ReadWithoutJobs(HoconFile.Parse(text, SettingsFile.DraftName), SettingsFile.DraftName));
    }

    private static string WriteJob(JobSource source, CompiledJob job, StudyPlan plan, string folder)
    {
        var keys = source.ListKeys();
        keys["name"] = job.Terms.Name;
        keys[DictionaryFile.Key] = DictionaryFile.Describe(JobContext.Read(job).Dictionary);
        ScriptSection.FixFolder(keys["model"], source.Path);
        var jobText = SettingsFile.Format("job", keys,
            text => JobSubmission.Prepare(new JobSource(text, SettingsFile.DraftName).Open(plan), plan));
        if (keys["model"] is not JsonObject model || model["file"] is not { } network)
            return jobText;

        // The folder gets the network too. Its name follows from its content, so it replaces no other.
        var content = File.ReadAllBytes($"{network}");
        var name = $"{ContentBasedName.Write("network", Digest.Of(content))}.safetensors";
        OutputFile.Write(folder, () => File.WriteAllBytes(Path.Combine(folder, name), content));
        model["file"] = name;
        return HoconWriter.Write(new JsonObject { ["job"] = keys.DeepClone() });
    }

    private StudyPlan WithJobs(List<PlanCompiler.Entry> entries) =>
        WithoutJobs with { Jobs = [.. entries.Select(entry => entry.Job)] };

    // Notebook users try each call in a simulation first. So a plan that refers to a simulated model is treated as a
    // mistake.
    private List<PlanCompiler.Entry> CompileJobs(
        ImmutableArray<DeclaredColumn> columns, IReadOnlyList<JobSource> jobs, AnalysisCatalog catalog,
        IEnumerable<CompiledJob> begun)
    {
        var compiler = new PlanCompiler(WithoutJobs, catalog)
        {
            Columns = columns,
            Begun = [.. begun],
            OnSimulatedModel = fault => throw new FaultException(fault),
        };
        return compiler.Compile(jobs);
    }
}
