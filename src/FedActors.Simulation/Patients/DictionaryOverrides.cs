using System.Text.Json.Nodes;
using FedActors.Client.JobFiles;
using FedActors.Core.Dictionaries;
using FedActors.Datasets.Sections;
using FedActors.Infrastructure.Hocon;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Simulation.Patients;

/// <summary>The entries that amend a drafted dictionary. An entry with a <c>type</c> declares its column anew, and
/// keeps only the drafted label and unit. Any other entry changes only its own keys.</summary>
internal sealed class DictionaryOverrides
{
    private const string Key = $"job.{JobFile.DraftKey}";

    private readonly string _path;
    private readonly JsonObject _entries;
    private readonly DataDictionary _declared;

    /// <exception cref="FaultException">The job has such entries, and also a dictionary.</exception>
    public DictionaryOverrides(JobFile file)
    {
        _path = file.Path;
        _entries = file.ListDraftChanges();
        if (_entries.Count > 0 && !file.Read().Dictionary.IsEmpty)
            throw new FaultException(new Fault(InputFaults.NotAllowedTogether,
                "The job has a dictionary, so there is no draft to amend.", $"{_path}: {Key}",
                "Move these entries into the dictionary."));
        // Only their names are read.
        _declared = new DataDictionary(_entries.Where(entry => entry.Value is JsonObject keys && HasType(keys))
            .Select(entry => new DeclaredColumn(entry.Key, ColumnType.Number)));
    }

    /// <summary>Whether nothing that the draft has guessed about this column remains.</summary>
    public bool Declares(string column) => _declared.Find(column) is not null;

    /// <summary>The draft with these changes. Its columns keep their order.</summary>
    /// <exception cref="FaultException">An entry has faults.</exception>
    public DataDictionary Apply(DataDictionary draft)
    {
        if (_entries.Count == 0)
            return draft;
        var changed = Read(new JsonObject(_entries.Select(
            entry => KeyValuePair.Create(entry.Key, Complete(entry.Value, draft.Find(entry.Key))))));
        var drafted = draft.Entries.Select(entry => changed.Find(entry.Name) ?? entry);
        var added = changed.Entries.Where(entry => draft.Find(entry.Name) is null);
        return new DataDictionary(drafted.Concat(added));
    }

    private static bool HasType(JsonObject keys) => keys.ContainsKey("type");

    private static JsonNode? Complete(JsonNode? given, DeclaredColumn? drafted)
    {
        if (given is not JsonObject keys || drafted is null)
            return given?.DeepClone();
        var complete = DictionaryFile.Describe(KeepUnchanged(drafted, keys));
        foreach (var (key, value) in keys)
            complete[key] = value?.DeepClone();
        return complete;
    }

    private static DeclaredColumn KeepUnchanged(DeclaredColumn drafted, JsonObject keys)
    {
        if (HasType(keys))
        {
            var unit = $"{keys["type"]}" == EnumText.Of(ColumnType.Number) ? drafted.Unit : "";
            return new DeclaredColumn(drafted.Name, drafted.Type) { Label = drafted.Label, Unit = unit };
        }
        if (keys.ContainsKey("values"))
            return KeepValues(drafted, ListTexts(keys["values"])) with { IsOrderGuessed = false };
        return KeepValues(drafted, drafted.Values.Except(ListTexts(keys["missing"])));
    }

    // Each value keeps its label.
    private static DeclaredColumn KeepValues(DeclaredColumn drafted, IEnumerable<string> values)
    {
        var kept = drafted with { Values = [.. values] };
        if (drafted.Labels.IsEmpty)
            return kept;
        var labels = drafted.Values.Zip(drafted.Labels).ToDictionary();
        return kept with { Labels = [.. kept.Values.Select(value => labels.GetValueOrDefault(value, value))] };
    }

    // R writes a list of one text as that text.
    private static IEnumerable<string> ListTexts(JsonNode? list) => list switch
    {
        JsonArray items => items.Select(item => $"{item}"),
        null => [],
        _ => [$"{list}"],
    };

    private DataDictionary Read(JsonObject entries)
    {
        var faults = new List<Fault>();
        var config = HoconFile.Parse($"{Key} {HoconWriter.FormatValue(entries)}", _path);
        var dictionary = DictionarySection.Read(HoconReader.Of(config, Key, _path, faults));
        return faults.Count == 0 ? dictionary : throw new FaultException(faults);
    }
}
