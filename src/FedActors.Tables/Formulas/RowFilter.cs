using System.Collections.Immutable;
using FedActors.Core.Dictionaries;
using FedActors.Core.Settings;
using FedActors.Protocol.Faults;
using FedActors.Tables.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Tables.Formulas;

/// <summary>
/// A job's <c>where</c>, such as <c>age &gt;= 80 &amp; sex == 'F'</c>. It decides about each row alone. It compares
/// declared columns only with declared values, or with multiples of their steps. So it cannot aim at one measurement.
/// </summary>
public sealed class RowFilter
{
    private const string Example = "Compare columns with values, and join them with & and |: age >= 80 & sex == 'F'. "
        + "Put a name with spaces in backticks.";

    private readonly Expression? _condition;

    private RowFilter(Expression? condition) => _condition = condition;

    /// <summary>The columns that the filter reads, as the dictionary spells them.</summary>
    public ImmutableArray<string> Columns => _condition?.Columns.Sort(StringComparer.Ordinal) ?? [];

    /// <summary>The filter as R writes it; empty if it keeps every row.</summary>
    public string Text => _condition?.Name ?? "";

    /// <summary>The filter of a job.</summary>
    /// <exception cref="FaultException">FA-1070, with the place in the text.</exception>
    public static RowFilter Parse(JobContext job) => job.Settings.Population is null or { Unit: "", Step: null }
        ? Parse(job.Where, job.Columns)
        : throw SettingFault.Forbid("population", "a population has no unit and no step");

    /// <param name="text">Empty to keep every row.</param>
    /// <exception cref="FaultException">FA-1070, with the place in the text.</exception>
    public static RowFilter Parse(string text, DataDictionary dictionary)
    {
        if (text.Length == 0)
            return new RowFilter(null);
        var source = new Source(text, "where", Example);
        return new RowFilter(new Binder(source, dictionary).BindCondition(Parser.Read(source)));
    }

    /// <summary>The records for which the filter is true. As with R's subset, an unknown row is left out.</summary>
    /// <param name="records">Their table follows the dictionary.</param>
    public Records Apply(Records records)
    {
        if (_condition is null)
            return records;
        var value = _condition.Bind(records.Table);
        return records.Where(row => value(row) == 1);
    }
}
