using System.Collections.Immutable;
using FedActors.Core.Dictionaries;
using FedActors.Core.Settings;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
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

    // What a reading budget counts for one part of an expression in one row.
    private const double BytesOfValue = 32;

    private readonly Expression? _condition;

    // The conditions that & joins at the top. A row must meet each one.
    private readonly Expression[] _parts;

    private readonly DataDictionary _dictionary;

    private RowFilter(DataDictionary dictionary, Expression? condition, params Expression[] parts)
    {
        _dictionary = dictionary;
        _condition = condition;
        _parts = parts;
    }

    /// <summary>Is 1 for a row that the filter keeps; null if it keeps every row.</summary>
    internal Expression? Condition => _condition;

    /// <summary>The columns that the filter reads, as the dictionary spells them.</summary>
    public ImmutableArray<string> Columns => _condition?.Columns.Sort(StringComparer.Ordinal) ?? [];

    /// <summary>The filter as R writes it; empty if it keeps every row.</summary>
    public string Text => _condition?.Name ?? "";

    /// <summary>The filter of a job.</summary>
    /// <exception cref="FaultException">FA-1070, with the place in the text.</exception>
    public static RowFilter Parse(JobContext job)
    {
        var population = job.Settings.Population;
        if (population is not (null or { Unit: "", Step: null }))
            throw SettingFault.Forbid("population", "a population has no unit and no step");
        return Parse(
            job.Columns, new ExpressionSource(population?.Is ?? "", "population", Example),
            new ExpressionSource(job.Settings.Where, "where", Example));
    }

    /// <param name="text">Empty to keep every row.</param>
    /// <exception cref="FaultException">FA-1070, with the place in the text.</exception>
    public static RowFilter Parse(string text, DataDictionary dictionary) =>
        Parse(dictionary, new ExpressionSource(text, "where", Example));

    /// <summary>Those of these hospitals whose patients the filter can keep; null if it reads no hospital.</summary>
    public string[]? SelectHospitals(IEnumerable<string> hospitals)
    {
        if (!Columns.Any(StudyPlan.IsHospital))
            return null;
        var column = Expression.FromColumn(_dictionary.Find(StudyPlan.HospitalColumn)!);
        return [.. ListPossibleLevels(column).Select(level => column.Levels[level]).Intersect(hospitals)];
    }

    /// <summary>The levels of a category that a kept row can have. This reads no patient. It finds the parts of the
    /// filter that read nothing but the same declared category, such as <c>hospital != 'lyon'</c>.</summary>
    public ImmutableArray<int> ListPossibleLevels(Expression category)
    {
        ImmutableArray<int> all = [.. Enumerable.Range(0, category.Levels.Length)];
        if (category.Columns is not [var name] || _dictionary.Find(name) is not { Type: ColumnType.Category } declared)
            return all;

        // One row for each declared value, and one without a value.
        int[] codes = [.. Enumerable.Range(-1, declared.Values.Length + 1)];
        ParsingBudget.Reserve(
            BytesOfValue * codes.Length * (category.OperationCount + _parts.Sum(part => part.OperationCount)));
        var values = new Table([new Column(name, codes, declared.Values) { Declared = declared.Type }], codes.Length);
        var conditions = _parts.Where(part => part.Columns.SequenceEqual([name])).Select(part => part.Bind(values));
        var kept = Enumerable.Range(0, codes.Length).ToList();
        foreach (var holds in conditions)
            kept.RemoveAll(row => holds(row) != 1);
        var levelOf = category.Bind(values);
        var lost = Enumerable.Range(0, codes.Length).Select(levelOf).Except(kept.Select(levelOf));
        return [.. all.Except(lost.Where(double.IsFinite).Select(level => (int)level))];
    }

    /// <summary>The records for which the filter is true. As with R's subset, an unknown row is left out.</summary>
    /// <param name="records">Their table follows the dictionary.</param>
    public PatientRecords Apply(PatientRecords records) => _condition?.Filter(records) ?? records;

    /// <summary>The patients whom the filter neither keeps nor rules out, because a value is missing.</summary>
    public int CountUnjudged(PatientRecords records)
    {
        if (_condition?.Evaluate(records) is not { } answers)
            return 0;
        return records.Keep(Array.ConvertAll(answers, answer => answer != 0)).Count
            - records.Keep(Array.ConvertAll(answers, answer => answer == 1)).Count;
    }

    // Each text is parsed alone, and only the trees are joined. So a filter cannot leave its population.
    private static RowFilter Parse(DataDictionary dictionary, params ExpressionSource[] sources)
    {
        var filter = new RowFilter(dictionary, condition: null);
        Syntax? whole = null;
        foreach (var source in sources.Where(source => source.Text.Length > 0))
        {
            var binder = new Binder(source, dictionary);
            var own = SyntaxSuggestion.Read(source, dictionary);
            whole = whole is null ? own : Call("&", Call("(", whole), Call("(", own));
            filter = new RowFilter(
                dictionary, binder.BindCondition(whole), [.. Split(whole).Select(binder.BindCondition)]);
        }
        return filter;

        static Syntax Call(string sign, params ImmutableArray<Syntax> arguments) =>
            Syntax.Call(new Token(TokenKind.Symbol, sign, At: 0), arguments);
    }

    private static IEnumerable<Syntax> Split(Syntax condition) =>
        condition.Calls("&") || condition.Calls("(") ? condition.Arguments.SelectMany(Split) : [condition];
}
