namespace FedActors.Data.Sections;

/// <summary>Reads the section <c>dictionary</c>.</summary>
public static class DictionarySection
{
    private static readonly Dictionary<string, ColumnType> Types =
        Enum.GetValues<ColumnType>().ToDictionary(type => EnumText.Of(type));

    /// <param name="section">Receives the faults.</param>
    public static DataDictionary Read(ISectionReader section)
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

    private static DeclaredColumn ReadColumn(ISectionReader entry, string name)
    {
        var type = entry.OneOf("type", [.. Types.Keys.Order(StringComparer.Ordinal)]);
        var column = new DeclaredColumn(name, Types[type])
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

    private static DeclaredColumn ReadNumber(ISectionReader entry, DeclaredColumn column)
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

    private static DeclaredColumn ReadCategory(ISectionReader entry, DeclaredColumn column)
    {
        var values = entry.Cells("values");
        if (values.Count == 0 && !entry.IsFaulty("values"))
            entry.Report(InputFaults.MissingKey, "A category needs its values.", "values", "Write values = [F, M].");
        if (values.Except(column.Missing).Count() < values.Count)
            entry.Report(InputFaults.DuplicateName, "A value appears twice in values and missing.", "values",
                "Name each value once.");
        return column with { Values = [.. values] };
    }
}
