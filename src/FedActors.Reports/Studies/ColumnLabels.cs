using FedActors.Core.Dictionaries;
using FedActors.Protocol.Studies;

namespace FedActors.Reports.Studies;

/// <summary>Names columns and their values in the words of a dictionary. A label stands for a column only if no other
/// column has it.</summary>
/// <param name="dictionary">At a hospital: its own, because a researcher could give a false label.</param>
internal sealed class ColumnLabels(DataDictionary dictionary)
{
    private readonly Dictionary<string, string> _labels = ChooseLabels(dictionary);

    /// <summary>The label, or else the name, of an entry of the dictionary.</summary>
    public string Name(DeclaredColumn entry) => _labels.GetValueOrDefault(entry.Name) ?? entry.Name;

    /// <summary>A column that a researcher has named. It may be unknown, or only fit a pattern.</summary>
    public string Quote(string column)
    {
        if (StudyPlan.IsHospital(column))
            return "the hospital";
        return _labels.TryGetValue(column, out var label) ? $"[{label}]" : $"column {Quotation.Quote(column)}";
    }

    /// <summary>A value of a category, with its label if it has one.</summary>
    public string QuoteValue(string column, string value)
    {
        var declared = dictionary.Find(column);
        var label = declared?.Labels.ElementAtOrDefault(declared.Values.IndexOf(value));
        return label is null ? Quotation.Quote(value) : $"{Quotation.Quote(value)} ([{Quotation.RemoveQuotes(label)}])";
    }

    private static Dictionary<string, string> ChooseLabels(DataDictionary dictionary)
    {
        var comparer = StringComparer.OrdinalIgnoreCase;
        var columns = dictionary.Entries.Where(column => !column.IsPattern).ToList();
        var uses = columns.SelectMany(ListWords).CountBy(word => word, comparer).ToDictionary(comparer);
        var labels = new Dictionary<string, string>(comparer);
        foreach (var column in columns)
        {
            var label = Quotation.RemoveQuotes(column.Label);
            var isClear = label.Length > 0 && ListWords(column).All(word => uses[word] == 1);
            labels[column.Name] = isClear ? label : Quotation.RemoveQuotes(column.Name);
        }
        return labels;

        IEnumerable<string> ListWords(DeclaredColumn column) =>
            new[] { column.Name, column.Label }.Select(Quotation.RemoveQuotes).Distinct(comparer);
    }
}
