using System.Text.Json.Nodes;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Settings;
using FedActors.Protocol.Studies;

namespace FedActors.Infrastructure.Hocon;

/// <summary>
/// Locates and writes the <c>dictionary</c> section of a file. The caller supplies the parser for its entries.
/// </summary>
public static class DictionaryFile
{
    /// <summary>The name of the dictionary in a simulation's folder.</summary>
    public const string DefaultName = "dictionary.conf";

    public const string Key = "dictionary";

    /// <exception cref="FaultException">The file has faults. The exception holds all of them.</exception>
    public static T Read<T>(string path, Func<ISectionReader, T> read)
    {
        var text = HoconStructure.ReadFile(path, InputFaults.DataFileMissing,
            "Check the name of the dictionary. 'fedactors data describe FILE --write JOB.conf' drafts one.");
        return Parse(text, path, read);
    }

    /// <summary>As <see cref="Read"/>, for a text.</summary>
    /// <param name="path">The name that faults show.</param>
    public static T Parse<T>(string text, string path, Func<ISectionReader, T> read)
    {
        var config = HoconFile.Parse(text, path);
        var faults = new List<Fault>();
        var dictionary = read(HoconReader.Of(config, Key, path, faults));
        HoconReader.ReportStrayKeys(config, Key, path, faults);
        return faults.Count == 0 ? dictionary : throw new FaultException(faults);
    }

    /// <summary>The text of the section, with one column on each line.</summary>
    /// <param name="questions">By column. Such a column's entry is a comment below its question.</param>
    public static string Write(
        IEnumerable<DeclaredColumn> entries, IReadOnlyDictionary<string, string>? questions = null)
    {
        return $"{Key} {{\n{string.Concat(entries.Select(WriteEntry))}}}\n";

        string WriteEntry(DeclaredColumn entry)
        {
            var line = HoconWriter.FormatLine(entry.Name, Describe(entry));
            if (questions?.GetValueOrDefault(entry.Name) is { } question)
                return $"  # {question.ReplaceLineEndings(" ")}\n  # {line}\n";
            return $"  {line}\n";
        }
    }

    /// <summary>Finds the dictionary of a job or a dataset. It is a file, or a section in place.</summary>
    /// <returns>Reads the dictionary.</returns>
    public static Func<T> Locate<T>(HoconReader owner, Func<ISectionReader, T> read)
    {
        if (owner.HasSection(Key))
        {
            var inPlace = read(owner.Section(Key));
            return () => inPlace;
        }
        var file = owner.NonEmptyText(Key, "The name of the dictionary is empty.", "Specify the dictionary file.");
        var path = Path.Combine(owner.Folder, file);
        return () => Read(path, read);
    }

    /// <summary>The content of the section, as <see cref="HoconWriter"/> takes it.</summary>
    public static JsonObject Describe(IEnumerable<DeclaredColumn> entries) =>
        new(entries.Select(entry => KeyValuePair.Create(entry.Name, (JsonNode?)Describe(entry))));

    /// <summary>The keys of one entry.</summary>
    public static JsonObject Describe(DeclaredColumn column)
    {
        var keys = new OrderedDictionary<string, JsonNode?>
        {
            ["type"] = EnumNames.Of(column.Type),
            ["unit"] = column.Unit,
            ["minimum"] = column.Minimum,
            ["maximum"] = column.Maximum,
            ["step"] = column.Step,
            ["values"] = HoconWriter.CreateList(column.Values),
            ["order"] = column.IsOrderGuessed ? "guessed" : null,
            ["missing"] = HoconWriter.CreateList(column.Missing),
            ["label"] = column.Label,
            ["labels"] = HoconWriter.CreateList(column.Labels),
        };
        return new JsonObject(keys.Where(key => $"{key.Value}" is not ("" or "[]")));
    }
}
