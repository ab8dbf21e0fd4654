using FedActors.Client.Connection;
using FedActors.Client.Files;
using FedActors.Core.Dictionaries;
using FedActors.Datasets.Drafting;
using FedActors.Datasets.Queries;
using FedActors.Infrastructure.Hocon;
using FedActors.Learning.Models;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using FedActors.Runners.Scripts.Folders;
using FedActors.Tables.Patients;

namespace FedActors.Client.Drafts;

/// <summary>The texts of a first job and of its dictionary.</summary>
public sealed class JobDraft
{
    // A table with more columns beside the names of images probably holds their features.
    private const int MaxBesideImages = 100;

    private readonly TargetDraft _target;
    private readonly string _query;
    private readonly string? _timeZone;
    private readonly Table _table;
    private readonly DataDictionary _dictionary;

    /// <summary>Runs the drafted query, so that the dictionary describes exactly its result.</summary>
    /// <param name="source">Has the folders of the query's files.</param>
    public JobDraft(QueryDraft query, TargetDraft target, PatientSource source)
    {
        _target = target;
        _timeZone = source.TimeZone;
        _query =
            query.BuildSql(target.Condition is null ? null : $"{target.Condition} AS {Sql.Name(target.Plan.Name)}");
        var table = PatientSqlQuery.Read(source with { Query = _query }, column => column is "patient" or "hospital");
        _dictionary = DictionaryDraft.Propose(table);
        var check = new DictionaryCheck(table, source);
        var inputs = _dictionary.Entries
            .RemoveAll(entry => entry.Type == ColumnType.File || target.Plan.Columns.Contains(entry.Name));
        var broken = inputs.RemoveAll(check.Passes);
        _table = check.Apply(new DataDictionary(_dictionary.Entries.Except(broken)));
        foreach (var entry in broken)
            Questions[entry.Name] = $"'{entry.Name}' has values that are not plain numbers. What do they mean?";
        var concerns = new SuspiciousInputs(_table, target.Plan);
        foreach (var entry in inputs.Except(broken))
        {
            if (concerns.FindQuestion(entry) is { } question)
                Questions[entry.Name] = question;
        }
    }

    /// <summary>By column. These columns are no inputs until a person confirms them.</summary>
    public OrderedDictionary<string, string> Questions { get; } = [];

    /// <summary>Writes a new job file and, beside it, its dictionary. Then says what to do next.</summary>
    /// <exception cref="FaultException">FA-3001: a path holds another file, or cannot be written.</exception>
    public static void Write(string path, TableProfile profile, TargetDraft target, ProgressLog progress, bool force)
    {
        var folder = Path.GetDirectoryName(Path.GetFullPath(path))!;
        var dictionary = Path.ChangeExtension(path, ".dictionary.conf");
        var query = profile.DraftQuery(folder);
        var source = profile.GetSourceRelativeTo(folder);
        var draft = new JobDraft(query, target, source);
        var dictionaryText = draft.WriteDictionary();
        OutputFile.RequireUnchanged(dictionary, force, dictionaryText);
        OutputFile.WriteDraft(path, force, draft.WriteJob(ChooseName(path), Path.GetFileName(dictionary)));
        OutputFile.WriteDraft(dictionary, force, dictionaryText);

        foreach (var question in draft.Questions.Values)
            progress.Note(question);
        if (draft.Questions.Count > 0)
            progress.WriteLine(
                $"These columns are not inputs. To use one, remove the # before its entry in {dictionary}.");
        if (query.UsesSyntheticHospitals)
            progress.WriteLine("No column identifies the hospitals, so the job simulates three.");
        // The files of a query are named from the current folder.
        var data = source.Folders[0] == folder ? "" : " --data .";
        if (query.Table.Files is not null)
            data = " --data FOLDER_OF_THE_IMAGES";
        progress.WriteLine(
            $"Wrote {path} and {dictionary}. Check both, then run: fedactors simulate {path}{data}");
    }

    public string WriteDictionary() =>
        "# Drafted by 'fedactors data describe'. Check types and ranges, and add units and codes for missing values.\n"
        + DictionaryFile.Write(_dictionary.Entries, Questions);

    /// <param name="dictionary">The name of the dictionary's file.</param>
    public string WriteJob(string name, string dictionary)
    {
        var target = _target.Plan;
        List<string> lines =
        [
            $"name = {name}",
            $"dataset = {name}",
            $"dictionary = {HoconWriter.FormatText(dictionary)}",
            $"model {{ kind = {ModelMetadata.NameRegression(_target.Plan.Kind!.Value)} }}",
            target.Time.Length == 0
                ? $"target = {HoconWriter.FormatText(target.Column)}"
                : HoconWriter.FormatLine("target", new() { ["time"] = target.Time, ["event"] = target.Event }),
        ];
        if (NamesImages())
            lines.Add("# This model does not see the images. To train on them, see docs/research/pytorch.md.");
        if (_timeZone is not null)
            lines.Add($"data.{PatientSource.TimeZoneKey} = {HoconWriter.FormatText(_timeZone)}");
        // Three quotes would end the text.
        lines.Add(_query.Contains("\"\"\"", StringComparison.Ordinal)
            ? $"data.query = {HoconWriter.FormatText(_query)}"
            : $"data.query = \"\"\"\n    {_query}\n  \"\"\"");
        return "# Drafted by 'fedactors data describe'. Leave out the columns that are not known before the outcome.\n"
            + $"job {{\n  {string.Join("\n  ", lines)}\n}}\n";
    }

    private static string ChooseName(string path)
    {
        var letters = Path.GetFileNameWithoutExtension(path)
            .Select(item => char.IsAsciiLetterOrDigit(item) ? item : '-');
        var name = string.Concat(letters);
        return HospitalId.IsPlain(name) ? name : "job";
    }

    // DICOM files often have no ending.
    private bool NamesImages()
    {
        var columns = _dictionary.Entries.Length;
        if (_table.Files is not { } files || columns > MaxBesideImages)
            return false;
        var images = files.DistinctValues.Count(file =>
            ReferencedFiles.ImageEndings.Contains(Path.GetExtension(file).ToLowerInvariant()));
        return columns == 2 || 2 * images > files.DistinctValues.Length;
    }
}
