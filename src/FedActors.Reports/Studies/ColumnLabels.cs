using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Tables.Formulas;

namespace FedActors.Reports.Studies;

/// <summary>Writes columns, variables and expressions with their labels. A label stands for a name only if no other
/// name has it. So two different expressions never look alike.</summary>
public sealed class ColumnLabels
{
    private readonly Dictionary<string, string> _labels = new(StringComparer.OrdinalIgnoreCase);

    /// <param name="columns">At a hospital: its own dictionary, because a researcher could give a false label.</param>
    public ColumnLabels(IEnumerable<DeclaredColumn> columns, IEnumerable<Definition> variables)
    {
        var all = columns.Where(column => !column.IsPattern).Select(column => (column.Name, column.Label))
            .Concat(variables.Distinct().Select(variable => (variable.Name, variable.Label)))
            .Select(one => KeyValuePair.Create(one.Name, Clean(one.Label))).ToList();
        var uses = all.SelectMany(one => new[] { one.Key, one.Value }.Distinct(StringComparer.OrdinalIgnoreCase))
            .CountBy(word => word, StringComparer.OrdinalIgnoreCase).ToDictionary(StringComparer.OrdinalIgnoreCase);
        foreach (var (name, label) in all)
            _labels[name] = label.Length > 0 && uses[label] == 1 && uses[name] == 1 ? label : Clean(name);
    }

    /// <summary>The label, or else the name.</summary>
    public string Name(string column) => _labels.GetValueOrDefault(column) ?? column;

    /// <summary>The label in quotes; null if this is no column and no variable.</summary>
    public string? Quote(string column) => _labels.TryGetValue(column, out var label) ? $"“{label}”" : null;

    /// <summary>A column's name, an expression or a formula. It is parsed, and never printed as it was written.
    /// </summary>
    public string Write(string expression)
    {
        try
        {
            return Quote(expression) ?? ExpressionText.Label(expression, Quote);
        }
        catch (FaultException)
        {
            return "(a text that cannot be read)";
        }
    }

    private static string Clean(string label) => Passage.Clean(label).Replace('“', '"').Replace('”', '"');
}
