using FedActors.Core.Dictionaries;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Settings;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Datasets.Sections;

/// <summary>Reads the section <c>dictionary</c>.</summary>
public static class DictionarySection
{
    private static readonly Dictionary<string, ColumnType> Types =
        Enum.GetValues<ColumnType>().ToDictionary(type => EnumText.Of(type));

    /// <param name="section">Receives the faults.</param>
    public static DataDictionary Read(ISectionReader section)
    {
        var names = section.KeysAsWritten;
        if (names.Count == 0)
            section.Report(InputFaults.MissingKey, "The dictionary declares no columns.", "",
                "Write dictionary { age { type = number, minimum = 0, maximum = 110 } }.");

        var dictionary = new DataDictionary(names.Select(name => ReadColumn(section.Section(name), name)));
        // A key that could not be read has its fault already.
        foreach (var fault in dictionary.FindFaults().Where(fault => !section.IsFaulty(fault.Where)).ToList())
            section.Report(fault.Number, fault.What, fault.Where, fault.Fix);
        return dictionary;
    }

    private static DeclaredColumn ReadColumn(ISectionReader entry, string name)
    {
        var type = entry.OneOf("type", [.. Types.Keys.Order(StringComparer.Ordinal)]);
        var column = new DeclaredColumn(name, Types[type])
        {
            Label = entry.Text("label", ""),
            Missing = [.. entry.Cells("missing")],
        };
        // A boolean needs no further key, so it gives no further fault.
        if (entry.IsFaulty("type"))
            return column with { Type = ColumnType.Boolean };
        if (column.Type == ColumnType.Number)
            column = ReadNumber(entry, column);
        if (column.Type == ColumnType.Category)
            column = ReadCategory(entry, column);
        entry.ReportUnknownKeys();
        return column;
    }

    private static DeclaredColumn ReadCategory(ISectionReader entry, DeclaredColumn column) => column with
    {
        Values = [.. entry.Cells("values")],
        IsOrderGuessed = entry.OneOf("order", ["declared", "guessed"], "declared") == "guessed",
        Labels = [.. entry.Cells("labels")],
    };

    private static DeclaredColumn ReadNumber(ISectionReader entry, DeclaredColumn column)
    {
        const double Largest = DeclarationRules.MaxMagnitude;
        return column with
        {
            Unit = entry.Text("unit", ""),
            Minimum = ReadOptional("minimum", -Largest),
            Maximum = ReadOptional("maximum", -Largest),
            Step = ReadOptional("step", 1 / Largest),
        };

        double? ReadOptional(string key, double min) => entry.Has(key) ? entry.Number(key, min, Largest) : null;
    }
}
