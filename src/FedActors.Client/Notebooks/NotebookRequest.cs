using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using FedActors.Client.Files;
using FedActors.Client.JobFiles;
using FedActors.Core.Dictionaries;
using FedActors.Datasets.Queries;
using FedActors.Datasets.Sections;
using FedActors.Infrastructure.Hocon;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Client.Notebooks;

/// <summary>What the package for Python or R sends to <c>fedactors notebook</c>. Each command reads some of the keys.
/// A job, a study or a dictionary is the path of its file, or an object with the keys of that file.</summary>
public sealed record NotebookRequest
{
    private static readonly JsonSerializerOptions Json = new(JsonSerializerDefaults.Web);

    public JsonNode? Job { get; init; }

    /// <summary>For <c>propose</c> and <c>write</c>, the whole study. Otherwise its name; null in a
    /// simulation.</summary>
    public JsonNode? Study { get; init; }

    /// <summary>Why the study is amended; null for a new study.</summary>
    public string? Reason { get; init; }

    /// <summary>The name of a hospitals' dataset.</summary>
    public string Dataset { get; init; } = "";

    /// <summary>The patients of a simulation or a prediction.</summary>
    public DataFrame? Frame { get; init; }

    /// <summary>For <c>columns</c>: the names of a data frame's columns.</summary>
    public ImmutableArray<string> Columns { get; init; } = [];

    /// <inheritdoc cref="DataFrame.Folder"/>
    public string? Files { get; init; }

    /// <inheritdoc cref="DataFrame.HasOneRowPerPatient"/>
    public bool OneRowPerPatient { get; init; }

    /// <summary>In a simulation, replaces the job's dictionary; if the job has none, an object amends the inferred
    /// draft. For <c>write</c>, replaces the hospitals' dictionary.</summary>
    public JsonNode? Dictionary { get; init; }

    /// <summary>For <c>mock</c>: the profiles as <c>datasets show</c> gives them.</summary>
    public JsonNode? Profiles { get; init; }

    /// <summary>Definitions that a simulation's job inherits, as it would from a study.</summary>
    public JsonObject? Variables { get; init; }

    /// <inheritdoc cref="Variables"/>
    public JsonObject? Populations { get; init; }

    /// <summary>For <c>write</c>: the new dossier. Null to write the study's files into <see cref="Folder"/>.</summary>
    public string? Dossier { get; init; }

    /// <summary>For <c>write</c> and <c>adapt</c>: as the option <c>--force</c>.</summary>
    public bool Force { get; init; }

    /// <summary>The folder below which results go. For <c>predict</c> and <c>adapt</c>, the model's folder.
    /// </summary>
    public string Folder { get; init; } = "out";

    /// <summary>Whether a simulation also trains the models that it compares the federated one with.</summary>
    public bool Compare { get; init; } = true;

    /// <summary>For <c>adapt</c>: whether the patients helped to train the model.</summary>
    public bool Participant { get; init; }

    /// <summary>For <c>adapt</c>: the folder of the adapted model; null for a new one beside the result.</summary>
    public string? Out { get; init; }

    /// <summary>Whether <see cref="Dictionary"/> takes the place of a dictionary that the job gives itself.</summary>
    public bool ReplacesDictionary() => Dictionary is not null && ReadJob(Job).Has(DictionaryFile.Key);

    /// <summary>Reads a request. A zero byte may follow its JSON, and then the cells of the <see cref="Frame"/>, column
    /// by column. That is several times faster than Base64.</summary>
    /// <exception cref="FaultException">The text is no request. The fault quotes none of it.</exception>
    public static NotebookRequest Parse(ReadOnlyMemory<byte> bytes)
    {
        var end = bytes.Span.IndexOf((byte)0);
        try
        {
            using var json = new MemoryStream((end < 0 ? bytes : bytes[..end]).ToArray());
            var request = JsonSerializer.Deserialize<NotebookRequest>(json, Json) ?? new NotebookRequest();
            return end < 0 ? request : request with { Frame = request.RequireFrame().WithCells(bytes[(end + 1)..]) };
        }
        catch (JsonException e)
        {
            throw CreateUsageFault($"The request has an invalid value at {e.Path}.");
        }
    }

    /// <summary>The job, with the dictionary of this request.</summary>
    public JobSource ReadJob()
    {
        var job = ReadJob(Job);
        if (Dictionary is null)
            return job;
        if (Dictionary is JsonObject entries && !job.Has(DictionaryFile.Key))
            return job.Set(JobFile.DraftKey, HoconWriter.FormatValue(entries));
        return job.Set(DictionaryFile.Key, HoconWriter.FormatValue(DictionaryFile.Describe(ReadDictionary().Entries)));
    }

    /// <summary>Those of the <see cref="Columns"/> that a simulation of the job needs.</summary>
    /// <exception cref="FaultException">The job has faults.</exception>
    public ImmutableArray<string> ChooseColumns() =>
        MentionedColumns.Choose(ReadJob().Rename(ContentBasedName.None).Open(ReadDefinitions()), Columns);

    /// <summary>A study that has only the variables and populations of this request.</summary>
    /// <exception cref="FaultException">A definition has faults.</exception>
    public StudyPlan ReadDefinitions()
    {
        var text = FormatHocon(StudyFile.Key,
            [new(DefinitionSection.Variables, Variables), new(DefinitionSection.Populations, Populations)]);
        var faults = new List<Fault>();
        var section = HoconReader.Of(
            HoconFile.Parse(text, HoconReader.Notebook), StudyFile.Key, HoconReader.Notebook, faults);
        var study = new StudyPlan(
            Name: "", Purpose: "", Ethics: "", Ends: default, People: [], Hospitals: [], Dataset: "", Columns: [],
            Jobs: [])
        {
            Variables = DefinitionSection.ReadVariables(section),
            Populations = DefinitionSection.ReadPopulations(section),
        };
        return faults.Count == 0 ? study : throw new FaultException(faults);
    }

    public DataDictionary ReadDictionary() => Dictionary switch
    {
        JsonObject columns => DictionaryFile.Parse(
            $"{DictionaryFile.Key} {HoconWriter.FormatValue(columns)}", HoconReader.Notebook, DictionarySection.Read),
        JsonValue path => DictionaryFile.Read($"{path}", DictionarySection.Read),
        _ => throw CreateUsageFault("A dictionary must be a file or have one entry per column."),
    };

    /// <summary>The request's profiles, or else those beside its dictionary's file.</summary>
    public ImmutableArray<DatasetProfile> ReadProfiles() => Profiles is null
        ? ProfileFile.ReadBeside(Dictionary is JsonValue path ? $"{path}" : null)
        : ProfileFile.Parse(Profiles.ToJsonString()) ?? throw CreateUsageFault("This is not a dataset's profile.");

    public DataFrame RequireFrame() => Frame is null
        ? throw CreateUsageFault("The request has no data frame.")
        : Frame with { Folder = Files, HasOneRowPerPatient = OneRowPerPatient };

    internal static JobSource ReadJob(JsonNode? job) => job switch
    {
        _ when ResultReference.Find(job) is { } result => result.ReadJob(),
        JsonObject keys =>
            new JobSource(FormatHocon("job", ExpandEpsilon(ResultReference.NameModels(keys))), HoconReader.Notebook),
        JsonValue path => JobSource.Read($"{path}"),
        _ => throw CreateUsageFault("A job must be a file or a set of named keys."),
    };

    /// <summary>The text of a file with one section. An argument in Python or R has '_' where a key has '-'.</summary>
    internal static string FormatHocon(string section, IEnumerable<KeyValuePair<string, JsonNode?>> keys)
    {
        var written = new JsonObject();
        foreach (var (key, value) in keys.Where(key => key.Value is not null))
        {
            if (!written.TryAdd(key.Replace('_', '-'), value!.DeepClone()))
                throw CreateUsageFault($"The key '{key}' is given twice.");
        }
        return HoconWriter.Write(new JsonObject { [section] = written });
    }

    internal static FaultException CreateUsageFault(string what) =>
        new(new Fault(InputFaults.Usage, what, HoconReader.Notebook,
        "See docs/research/python-and-r.md. The package and the program must have the same version."));

    // In Python and R, epsilon = 3 is short for privacy { epsilon = 3 }.
    private static JsonObject ExpandEpsilon(JsonObject job)
    {
        const string Key = "epsilon";
        if (!job.Remove(Key, out var epsilon) || epsilon is null)
            return job;
        job["privacy"] ??= new JsonObject();
        if (job["privacy"] is JsonObject privacy && privacy.TryAdd(Key, epsilon))
            return job;
        throw new FaultException(new Fault(InputFaults.NotAllowedTogether,
            "The argument epsilon conflicts with the argument privacy.", $"{HoconReader.Notebook}: job.privacy.{Key}",
            "Pass epsilon only once, and use privacy for the section's other keys, such as delta."));
    }
}
