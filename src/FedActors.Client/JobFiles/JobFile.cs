using System.Text.Json.Nodes;
using FedActors.Analyses;
using FedActors.Core.Quantization;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Datasets.Queries;
using FedActors.Datasets.Sections;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Monitoring;
using FedActors.Learning.Models;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Runners.Processes;
using FedActors.Runners.Scripts.Folders;

namespace FedActors.Client.JobFiles;

/// <summary>
/// A job file, with the keys that the command line replaces. It is read once, into terms and settings with all their
/// defaults. No node reads the file itself.
/// </summary>
public sealed class JobFile
{
    /// <summary>The key below <c>job</c> whose entries amend the dictionary that a simulation drafts.</summary>
    public const string DraftKey = "data.draft";

    private readonly JobText _text;
    private readonly AnalysisCatalog _catalog;
    private readonly List<Fault> _faults = [];
    private readonly JobReader _reader;
    private readonly JobContext? _job;
    private readonly StudyPlan? _study;

    private JobFile(JobText text, AnalysisCatalog catalog, StudyPlan? study, bool isBeingPlanned = false)
    {
        _text = text;
        _catalog = catalog;
        _study = study;
        _reader = new JobReader(text, catalog, _faults, study) { IsBeingPlanned = isBeingPlanned };
        _job = _reader.Read();
    }

    /// <summary>The path as it was given. Faults name this path.</summary>
    public string Path => _text.Path;

    /// <summary>The faults of the file's keys, without those of its data section.</summary>
    public IReadOnlyList<Fault> Faults => _faults;

    /// <summary>Whether the job trains a model. This is known even if its keys have faults.</summary>
    public bool Trains => _reader.Analysis?.TrainsWeights == true;

    /// <summary>The weights that the job brings; null if it names no file with weights.</summary>
    public GlobalModel? InitialWeights => _reader.AnalysisReader.Weights;

    /// <inheritdoc cref="AnalysisSettingsReader.Network"/>
    public NetworkDescription? Network => _reader.AnalysisReader.Network;

    /// <inheritdoc cref="AnalysisSettingsReader.RunsScript"/>
    public bool RunsScript => _reader.AnalysisReader.RunsScript;

    /// <summary>The graphs and frozen weights of the <see cref="Network"/>; empty if the job has none.</summary>
    public ReadOnlyMemory<byte> Graph => Read().Terms.FindFile(AttachedFile.Network)?.FindContent() ?? default;

    /// <summary>The trained model that the job tests; null if <c>model.from</c> names none.</summary>
    public ModelMetadata? FinishedModel => _reader.AnalysisReader.EvaluatedModelFolder?.Model.Metadata;

    /// <summary>Whether <c>model.from</c> names an earlier job of the study's plan.</summary>
    public bool EvaluatesPlannedJob => Finished?.PlannedJob is not null;

    /// <summary>What <c>model.from</c> names; null if the job has no such key.</summary>
    internal ModelFolder? Finished => _reader.AnalysisReader.EvaluatedModelFolder;

    /// <summary>What <c>compare-with.from</c> names; null if the job has no such key.</summary>
    internal ModelFolder? Compared => _reader.AnalysisReader.ComparedModelFolder;

    /// <summary>The path of the job's dictionary; null if it has none, or spells it out.</summary>
    public string? DictionaryPath => _text.Peek(DictionaryFile.Key) is { Length: > 0 } file
        ? System.IO.Path.Combine(System.IO.Path.GetDirectoryName(Path) ?? "", file)
        : null;

    /// <summary>Whether the job has a data section, which a simulation needs.</summary>
    public bool HasData => _text.Given.HasPath("job.data");

    public bool HasQuery => _text.Given.HasPath("job.data.query") || _text.Given.HasPath("job.data.query-file");

    /// <summary>What a person who sends this file to a hub must know; null if the file has no query.</summary>
    public string? QueryNotice => HasQuery
        ? "job.data.query is not sent, so any WHERE in it has no effect. Each hospital uses the query of its own "
            + "dataset. To select patients, use job.where."
        : null;

    /// <summary>What the user should know about settings that have no effect. Each key of the file that an override has
    /// made irrelevant gets a note.</summary>
    public IEnumerable<string> ListNotes()
    {
        if (_reader.ReplacedKeys.Count == 0)
            yield break;
        var settings = HoconWriter.Flatten(HoconReader.Of(_text.Given, "job", Path, []).ToTree());
        foreach (var key in settings.Select(setting => setting.Key).Where(IsReplaced))
            yield return $"The file's job.{key} is ignored because an override makes it irrelevant.";

        // A whole section can be replaced too.
        bool IsReplaced(string key) =>
            _reader.ReplacedKeys.Exists(replaced => $"{key}.".StartsWith($"{replaced}.", StringComparison.Ordinal));
    }

    /// <summary>Reads a file, and the files that it names. <see cref="Read"/> reports the faults of its keys.</summary>
    /// <param name="catalog">Null for the built-in analyses.</param>
    /// <param name="study">The job can use its variables and populations.</param>
    /// <exception cref="FaultException">The file is missing or is not HOCON, or it names no finished model.</exception>
    public static JobFile Open(
        string path, IEnumerable<KeyValuePair<string, string>> overrides, AnalysisCatalog? catalog = null,
        StudyPlan? study = null) => FromText(JobSource.Read(path).Text, path, overrides, catalog, study);

    /// <summary>As <see cref="Open"/>, for a text. Its files lie beside <paramref name="path"/>.</summary>
    /// <inheritdoc cref="Open"/>
    public static JobFile FromText(
        string text, string path, IEnumerable<KeyValuePair<string, string>> overrides,
        AnalysisCatalog? catalog = null, StudyPlan? study = null) =>
        new(new JobText(text, path, overrides), catalog ?? AnalysisCatalog.BuiltIn, study);

    /// <summary>As <see cref="Open"/>, for the next job of a study's plan.</summary>
    /// <param name="study">With the jobs before this one. <c>model.from</c> can name one of them.</param>
    internal static JobFile OpenPlanned(JobText text, AnalysisCatalog catalog, StudyPlan study) =>
        new(text, catalog, study, isBeingPlanned: true);

    /// <summary>Returns the parsed job. Its analysis has not validated it yet.</summary>
    /// <exception cref="FaultException">The keys have faults. The exception holds all of them.</exception>
    public JobContext Read() => _job ?? throw new FaultException(_faults);

    /// <summary>The job as it is signed, outside any study. Its analysis has checked it as far as
    /// <see cref="CheckWithoutTable"/> can.</summary>
    /// <exception cref="FaultException">The job has faults.</exception>
    public CompiledJob Compile() => CheckWithoutTable()?.Compiled ?? Read().Compile();

    /// <summary>Builds the job's analysis, as each node will. That needs a dictionary for the columns, a table to
    /// expand patterns, and a study or table for the column <c>hospital</c>. If any is missing, a training job returns
    /// only its outline, which must not be run, and any other job returns null.</summary>
    /// <exception cref="FaultException">The job has faults.</exception>
    public AnalysisRun? CheckWithoutTable()
    {
        var job = Read();
        var takesAll = WithFileInFaults(() => _catalog.FindListed(job))?.TakesAllColumns == true;
        var needsTable = job.Dictionary.IsEmpty || takesAll && job.Dictionary.Any(entry => entry.IsPattern);
        if (!needsTable && TryCheck(job, _study?.ListHospitalNames() ?? []) is { } run)
            return run;
        if (!job.Settings.Variables.IsEmpty)
            return null;
        var analysis = _catalog.Find(job.Settings.Analysis)!;
        if (WithFileInFaults(() => analysis.Outline(JobContext.Read(job.Compile()))) is not { } outline)
            return null;
        return WithFileInFaults(() => AnalysisRun.Open(job.Compile(), _ => outline));
    }

    /// <summary>Builds the analysis of this file's job, after the caller has completed the job.</summary>
    /// <exception cref="FaultException">The job has faults. They name this file.</exception>
    public AnalysisRun Check(JobContext job)
    {
        var budget = new ParsingBudget(ThreadClock.Limit);
        return WithFileInFaults(() => budget.Run(() => AnalysisRun.Open(job.Compile(), _catalog.Create)));
    }

    /// <summary>As <see cref="Check(JobContext)"/>. If the job reads the column <c>hospital</c>, these become its
    /// values. Any other job stays the same if its hospitals change.</summary>
    public AnalysisRun Check(JobContext job, IEnumerable<string> hospitals)
    {
        try
        {
            return Check(job);
        }
        catch (FaultException e) when (e.Faults[0].Number == JobFaults.HospitalsUnknown)
        {
            return Check(job.WithHospitals(hospitals));
        }
    }

    /// <summary>Runs a check, and prefixes this file's path to the location of each fault that names a job
    /// key.</summary>
    public T WithFileInFaults<T>(Func<T> check)
    {
        try
        {
            return check();
        }
        catch (FaultException e)
        {
            throw new FaultException(e.Faults.Select(WithFile));
        }

        Fault WithFile(Fault fault)
        {
            var isKey = fault.Where == "job" || fault.Where.StartsWith("job.", StringComparison.Ordinal);
            var hasFile = fault.Where.StartsWith($"{Path}:", StringComparison.Ordinal);
            return isKey && !hasFile ? fault with { Where = $"{Path}: {fault.Where}" } : fault;
        }
    }

    /// <summary>Creates a local workspace for the job's script, which runs in the researcher's Python
    /// environment.</summary>
    public ScriptWorkspace CreateScriptWorkspace(string folder, Action<string> log) => new(
        folder, PythonEnvironment.FindLocal(), file => Read().Terms.FindFile(file.Name)?.FindContent()?.ToArray(), log);

    /// <summary>The query that presents a simulation's patients.</summary>
    /// <param name="faults">Receives the faults.</param>
    /// <param name="folder">The folder of the data files; null for the folder of the job file.</param>
    public PatientSource ReadPatients(List<Fault> faults, string? folder = null)
    {
        var data = HoconReader.Of(_text.Given, "job.data", Path, faults);
        data.Section("draft");                                                  // ListDraftChanges reads it
        return PatientSection.Read(data, folder);
    }

    /// <summary>Whether the data section declares one row per patient. This also applies to a data frame.</summary>
    /// <param name="faults">Receives the faults.</param>
    public bool DeclaresOneRowPerPatient(List<Fault> faults) => HasData
        && HoconReader.Of(_text.Given, "job.data", Path, faults).Switch(PatientSource.OneRowPerPatientKey, false);

    /// <summary>The entries of <see cref="DraftKey"/>, as they are written. Only a draft can complete them.</summary>
    public JsonObject ListDraftChanges() => _text.Given.HasPath($"job.{DraftKey}")
        ? HoconReader.Of(_text.Given, $"job.{DraftKey}", Path, []).ToTree()
        : [];

    /// <summary>Checks the whole file, as far as that is possible without patients.</summary>
    /// <exception cref="FaultException">The file has faults.</exception>
    public void Validate()
    {
        var faults = _faults.ToList();
        if (HasData)
            ReadPatients(faults);
        if (faults.Count > 0)
            throw new FaultException(faults);
        CheckWithoutTable();
    }

    /// <summary>The content of <c>job</c> after the overrides, without defaults and without the data
    /// section. <see cref="HoconWriter"/> makes a file of it that says the same.</summary>
    /// <exception cref="FaultException">The keys have faults.</exception>
    public JsonObject ListSettings()
    {
        Read();
        var job = HoconReader.Of(_text.Given, "job", Path, []).ToTree();
        foreach (var key in _reader.ReplacedKeys.Append("data"))
        {
            var path = key.Split('.');
            var section = path.Length == 1 ? job : job[path[0]] as JsonObject;
            section?.Remove(path[^1]);
        }
        return job;
    }

    // Null if the job reads the column hospital, and there are no hospitals.
    private AnalysisRun? TryCheck(JobContext job, IEnumerable<string> hospitals)
    {
        try
        {
            return Check(job, hospitals);
        }
        catch (FaultException e) when (e.Faults[0].Number == JobFaults.HospitalsUnknown)
        {
            return null;
        }
    }
}
