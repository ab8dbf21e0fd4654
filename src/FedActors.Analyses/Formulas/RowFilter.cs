using System.Collections.Immutable;
using FedActors.Analyses.Tables;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;

namespace FedActors.Analyses.Formulas;

/// <summary>
/// A job's <c>where</c>, such as <c>age &gt;= 80 &amp; sex == 'F'</c>. It decides about each row alone. It compares
/// declared columns only with declared values, or with multiples of their steps. So it cannot aim at one measurement.
/// </summary>
public sealed class RowFilter
{
    private readonly Condition? _condition;

    private RowFilter(Condition? condition, ImmutableArray<string> columns) =>
        (_condition, Columns) = (condition, columns);

    /// <summary>The columns that the filter reads, as the dictionary spells them.</summary>
    public ImmutableArray<string> Columns { get; }

    /// <summary>The filter of a job.</summary>
    /// <exception cref="FaultException">FA-1070, with the place in the text.</exception>
    public static RowFilter Parse(JobPlan job) => Parse(job.Where, new DataDictionary(job.Dictionary).Find);

    /// <param name="text">Empty to keep every row.</param>
    /// <param name="dictionary">Finds the declaration of a column; null if there is none.</param>
    /// <exception cref="FaultException">FA-1070, with the place in the text.</exception>
    public static RowFilter Parse(string text, Func<string, DeclaredColumn?> dictionary)
    {
        if (text.Length == 0)
            return new RowFilter(null, []);
        var parser = new FilterParser(text, dictionary);
        return new RowFilter(parser.ReadAll(), [.. parser.Columns]);
    }

    /// <summary>The records for which the filter is true. As with R's subset, an unknown row is left out.</summary>
    /// <param name="records">Their table follows the dictionary.</param>
    public Records Apply(Records records)
    {
        if (_condition is null)
            return records;
        var holds = _condition.Bind(records.Table);
        return records.Where(row => holds(row) == true);
    }
}
