using System.Collections.Immutable;
using FedActors.Core.Settings;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.Formulas;

namespace FedActors.Statistics.NoisyFits;

/// <summary>Collects the columns of all fits of a job with differential privacy. Levels are not counted first, so every
/// declared level gets a column, unless the job's filter excludes it.</summary>
internal sealed class NoisyDesign(JobContext job, Formula main)
{
    private readonly RowFilter _filter = RowFilter.Parse(job);
    private readonly OrderedDictionary<string, DesignColumn> _columns = [];

    /// <summary>All columns that were added, each one once.</summary>
    public Design Create() => new(_columns.Values, ListLevels);

    /// <summary>The columns of a formula without its intercept.</summary>
    public ImmutableArray<DesignColumn> ListSlopes(Formula formula) =>
        new Design(formula, hasOtherIntercept: true, ListLevels).Columns;

    /// <summary>Adds the columns of one fit, and returns their places.</summary>
    /// <exception cref="Protocol.Faults.FaultException">They are too many.</exception>
    public ImmutableArray<int> Add(IReadOnlyCollection<DesignColumn> columns)
    {
        if (columns.Count >= NoisyModel.MaxParameters)
            throw main.Refuse(
                $"With differential privacy, a model has at most {NoisyModel.MaxParameters} coefficients.",
                "Use fewer terms or subgroups, or analysis = train.");
        foreach (var column in columns)
            _columns.TryAdd(Identify(column), column);
        return [.. columns.Select(column => _columns.IndexOf(Identify(column)))];
    }

    /// <summary>The ranges of all columns that were added.</summary>
    /// <exception cref="Protocol.Faults.FaultException">The dictionary does not bound a number.</exception>
    public NoisyColumns Bind(NoisyCohort cohort)
    {
        var offset = main.Offsets.Select(value => (ValueRange?)NoisyCohort.RequireRange(value, main.Key))
            .DefaultIfEmpty()
            .Aggregate((sum, next) => ValueRange.Follow(x => x[0] + x[1], sum!.Value, next!.Value));
        return new NoisyColumns(cohort, [.. _columns.Values.Select(FindRange)], offset);
    }

    public ImmutableArray<int> ListLevels(Variable variable)
    {
        var levels = _filter.ListPossibleLevels(variable.Value);
        if (levels.Length < Math.Min(2, variable.Value.Levels.Length))
            throw main.Refuse($"job.where leaves '{variable.Name}' fewer than two values.", "Remove its terms.");
        return levels;
    }

    // One name can stand for a number and for a category.
    private static string Identify(DesignColumn column) => string.Join(
        '\n', column.Factors.Select(factor => $"{factor.Variable.Name}\n{factor.Variable.HasLevels}\n{factor.Name}"));

    private static bool IsIndicator(DesignFactor factor) => factor.Variable is { HasLevels: true }
        or { Value.Kind: ValueKind.Boolean }
        or { Spline: null, Value.Column: { Minimum: 0, Maximum: 1, Step: 1 } };

    // Null for an indicator.
    private ValueRange? FindRange(DesignColumn column)
    {
        if (column.Factors.All(IsIndicator))
            return null;
        return column.Factors.Select(FindRange)
            .Aggregate((product, next) => ValueRange.Follow(x => x[0] * x[1], product, next));
    }

    private ValueRange FindRange(DesignFactor factor)
    {
        if (IsIndicator(factor))
            return ValueRange.YesOrNo;
        var range = NoisyCohort.RequireRange(factor.Variable.Value, main.Key);
        if (factor.Variable.Spline is not { } spline)
            return range;

        // The range of an input only guides the first histogram, so a grid is good enough.
        var values = Enumerable.Range(0, 101).Select(k => spline.Evaluate(range.Low + range.Width * k / 100));
        var columnValues = values.Select(basis => basis[factor.Index]).ToList();
        return new ValueRange(columnValues.Min(), Math.Max(columnValues.Max(), columnValues.Min() + 1e-3));
    }
}
