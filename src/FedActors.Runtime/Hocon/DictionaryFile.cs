using System.Text.Json.Nodes;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Runtime.Hocon;

/// <summary>Reads and writes the section <c>dictionary</c>.</summary>
public static class DictionaryFile
{
    /// <summary>The name of the dictionary in a simulation's folder.</summary>
    public const string UsualName = "dictionary.conf";

    internal const string Key = "dictionary";

    /// <exception cref="FaultException">The file has faults. The exception holds all of them.</exception>
    public static DataDictionary Read(string path)
    {
        var text = HoconStructure.ReadFile(path, InputFaults.DataFileMissing,
            "Check the name of the dictionary. 'fedactors data describe FILE --write JOB.conf' drafts one.");
        var config = JobFile.Parse(text, path);
        var faults = new List<Fault>();
        var dictionary = Read(HoconReader.Of(config, Key, path, faults));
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
            var line = HoconWriter.WriteLine(entry.Name, Describe(entry));
            if (questions?.GetValueOrDefault(entry.Name) is { } question)
                return $"  # {question.ReplaceLineEndings(" ")}\n  # {line}\n";
            return $"  {line}\n";
        }
    }

    /// <summary>Finds the dictionary of a job or a dataset. It is a file, or a section in place.</summary>
    /// <returns>Reads the dictionary.</returns>
    internal static Func<DataDictionary> Locate(HoconReader owner)
    {
        if (owner.HasSection(Key))
        {
            var inPlace = Read(owner.Section(Key));
            return () => inPlace;
        }
        var file = owner.Filled(Key, "The name of the dictionary is empty.", "Name its file.");
        var path = Path.Combine(owner.Folder, file);
        return () => Read(path);
    }

    private static DataDictionary Read(HoconReader section)
    {
        var names = section.KeysAsWritten;
        if (NamePattern.FindExcess(names) is { } excess)
        {
            section.Report(InputFaults.ValueOutOfRange, excess, "", "Give the columns shorter names in the query.");
            return new DataDictionary();
        }
        if (names.Count == 0)
            section.Report(InputFaults.MissingKey, "The dictionary declares no column.", "",
                "Write dictionary { age { type = number, minimum = 0, maximum = 110 } }.");
        foreach (var name in names.Where(DataDictionary.IsReserved))
            section.Report(InputFaults.NotAllowedTogether,
                $"The column '{name}' has a special meaning, and no job can reach it.", name, "Remove its entry.");
        foreach (var name in names.Except(names.Distinct(StringComparer.OrdinalIgnoreCase)))
            section.Report(InputFaults.DuplicateName, $"'{name}' appears twice.", name, "Declare each column once.");
        return new DataDictionary(names.Select(name => ReadColumn(section.Section(name), name)));
    }

    private static DeclaredColumn ReadColumn(HoconReader entry, string name)
    {
        var column = new DeclaredColumn(name, Names.Read<ColumnType>(entry, "type"))
        {
            Label = entry.Text("label", ""),
            Missing = [.. entry.Cells("missing")],
        };
        if (entry.IsFaulty("type"))
            return column;
        if (column.Type == ColumnType.Number)
            column = ReadNumber(entry, column);
        if (column.Type == ColumnType.Category)
            column = ReadCategory(entry, column);
        entry.Done();
        return column;
    }

    private static DeclaredColumn ReadNumber(HoconReader entry, DeclaredColumn column)
    {
        const double Largest = 1e18;
        column = column with
        {
            Unit = entry.Text("unit", ""),
            Minimum = ReadOptional("minimum", -Largest),
            Maximum = ReadOptional("maximum", -Largest),
            Step = ReadOptional("step", 1 / Largest),
        };
        if (column.Minimum >= column.Maximum)
            entry.Report(InputFaults.ValueOutOfRange, "minimum is not below maximum.", "minimum", "Correct the range.");
        return column;

        double? ReadOptional(string key, double least) => entry.Has(key) ? entry.Number(key, least, Largest) : null;
    }

    private static DeclaredColumn ReadCategory(HoconReader entry, DeclaredColumn column)
    {
        var values = entry.Cells("values");
        if (values.Count == 0 && !entry.IsFaulty("values"))
            entry.Report(InputFaults.MissingKey, "A category needs its values.", "values", "Write values = [F, M].");
        if (values.Except(column.Missing).Count() < values.Count)
            entry.Report(InputFaults.DuplicateName, "A value appears twice in values and missing.", "values",
                "Name each value once.");
        return column with { Values = [.. values] };
    }

    private static JsonObject Describe(DeclaredColumn column)
    {
        var keys = new OrderedDictionary<string, JsonNode?>
        {
            ["type"] = Names.Of(column.Type),
            ["unit"] = column.Unit,
            ["minimum"] = column.Minimum,
            ["maximum"] = column.Maximum,
            ["step"] = column.Step,
            ["values"] = HoconWriter.List(column.Values),
            ["missing"] = HoconWriter.List(column.Missing),
            ["label"] = column.Label,
        };
        return new JsonObject(keys.Where(key => $"{key.Value}" is not ("" or "[]")));
    }
}
