//  The columns of a model, as R's model.matrix makes them
//      A number is one column, and a spline has several. A category has one column for each level but the first
//      (treatment contrasts). It has one for every level if no earlier term holds the rest of its term, or if it is
//      the first category of a model without an intercept. In a product, the first variable changes fastest.
//  Missing:  the columns of a number are NaN. A category counts as its reference.
//  Source:   Chambers, Hastie, "Statistical Models in S", 1992, ch. 2.4.

using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using FedActors.Protocol.Studies;
using FedActors.Tables.Patients;

namespace FedActors.Tables.Formulas;

/// <summary>One factor of a column.</summary>
/// <param name="Index">The level of a category, or the basis function of a spline, from 0.</param>
public sealed record DesignFactor(Variable Variable, int Index)
{
    public string Name => Variable switch
    {
        { HasLevels: true } => Variable.Name + Variable.Value.Levels[Index],
        { Spline: not null } => $"{Variable.Name}{Index + 1}",
        _ => Variable.Name,
    };

    /// <summary>An expression with the factor's value.</summary>
    public string Code => Variable switch
    {
        { Spline: not null } => $"{Variable.Name}[, {Index + 1}]",
        { HasLevels: false } => Variable.Name,
        { Value.Kind: ValueKind.Condition } => Index == 1 ? Variable.Name : $"(!{Variable.Name})",
        _ => $"({Design.FormatMembershipCondition(Variable, [Index])})",
    };
}

/// <summary>One column of a model: the product of its factors.</summary>
/// <param name="Term">Null for the intercept.</param>
public sealed record DesignColumn(FormulaTerm? Term, ImmutableArray<DesignFactor> Factors)
{
    public const string Intercept = "(Intercept)";

    public string Name
    {
        get
        {
            // Thousands of columns can repeat one long name.
            ParsingBudget.Check();
            return Term is null ? Intercept : string.Join(':', Factors.Select(factor => factor.Name));
        }
    }

    /// <summary>Whether it is 0 or 1 by its declarations.</summary>
    public bool IsIndicator => Factors.All(factor => factor.Variable.HasLevels || factor.Variable.Value.IsLogical);
}

/// <summary>One value for a variable, such as the same treatment for all patients.</summary>
public sealed record Assignment(Variable Variable, double Value);

/// <summary>Turns rows into the columns of a formula.</summary>
public sealed class Design
{
    // A product can overflow. A sum of such numbers is refused as too large.
    private const double MaxMagnitude = 1e100;

    // A thread takes this many cells at once. Fewer are not worth a second thread.
    private const int CellsInPart = 1 << 16;

    // With its factors, its name and its label.
    private const double BytesOfColumn = 1 << 10;

    private readonly Func<Variable, ImmutableArray<int>> _getLevels;

    /// <param name="hasOtherIntercept">Whether strata take the place of the intercept.</param>
    /// <param name="levelsOf">The levels of a category that patients have.</param>
    public Design(Formula formula, bool hasOtherIntercept, Func<Variable, ImmutableArray<int>> levelsOf)
    {
        _getLevels = levelsOf;
        HasIntercept = formula.HasIntercept && !hasOtherIntercept;
        var columns = new List<DesignColumn>(HasIntercept ? [new DesignColumn(null, [])] : []);
        var spansIntercept = formula.HasIntercept || hasOtherIntercept;
        foreach (var (index, term) in formula.Terms.Index())
        {
            IEnumerable<ImmutableArray<DesignFactor>> products = [[]];
            var bytes = BytesOfColumn;
            foreach (var variable in term.Variables)
            {
                var otherVariables = term.Variables.Except([variable]).ToList();
                var hasMarginalTerm = otherVariables.Count == 0
                    || formula.Terms[..index].Any(earlier => !otherVariables.Except(earlier.Variables).Any());
                var hasReference = spansIntercept && hasMarginalTerm;
                spansIntercept |= variable.HasLevels;
                var previousProducts = products;
                var variableFactors = ListFactors(variable, hasReference);
                bytes *= Math.Max(1, variableFactors.Count);
                ParsingBudget.Reserve(columns.Count * BytesOfColumn + bytes);
                products = variableFactors.SelectMany(next => previousProducts.Select(product => product.Add(next)));
            }
            columns.AddRange(products.Select(factors => new DesignColumn(term, factors)));
        }
        Columns = [.. columns];
    }

    /// <summary>A design of these columns, which can come from several formulas. None is an intercept.</summary>
    /// <param name="levelsOf">The levels of a category that patients have.</param>
    public Design(IEnumerable<DesignColumn> columns, Func<Variable, ImmutableArray<int>> levelsOf)
    {
        _getLevels = levelsOf;
        Columns = [.. columns];
    }

    /// <summary>Whether the first column is the intercept.</summary>
    public bool HasIntercept { get; }

    public ImmutableArray<DesignColumn> Columns { get; }

    /// <summary>The levels of a category that patients have.</summary>
    public ImmutableArray<int> ListLevels(Variable variable) => _getLevels(variable);

    /// <summary>A condition that holds for these levels of a category.</summary>
    public static string FormatMembershipCondition(Variable variable, IEnumerable<int> levels)
    {
        var value = variable.Value;
        var isText = value.Column is not null || value.HasArithmetic || value.HasInlineComputation;
        var names = levels.Select(level => value.Levels[level])
            .Select(member => isText ? Syntax.QuoteText(member) : member);
        var column = isText ? value.Name : Syntax.QuoteName(value.Columns[0]);
        return names.ToList() is [var only] ? $"{column} == {only}" : $"{column} %in% c({string.Join(", ", names)})";
    }

    /// <summary>All columns of these records, row after row.</summary>
    /// <param name="assigned">A value that every record gets instead of its own; null for none.</param>
    public double[] Evaluate(PatientRecords records, Assignment? assigned = null)
    {
        var matrix = new double[checked(records.Rows.Length * Columns.Length)];
        Write(records, matrix, assigned);
        return matrix;
    }

    /// <summary>As <see cref="Evaluate"/>, into a given matrix.</summary>
    /// <param name="finish">Changes each row while the processor still has it in its cache.</param>
    public void Write(
        PatientRecords records, ArraySegment<double> matrix, Assignment? assigned = null,
        Action<Span<double>>? finish = null)
    {
        var width = Columns.Length;
        var ordered = records.InTableOrder;
        var rowsInPart = 1 + CellsInPart / Math.Max(1, width);
        var parts = (ordered.Rows.Length + rowsInPart - 1) / rowsInPart;

        // A reader has buffers, so each thread needs its own.
        Parallel.For(0, parts, () => CreateReaders(records.Table, assigned), WritePart, _ => { });

        VariableReader[] WritePart(int part, ParallelLoopState _, VariableReader[] variables)
        {
            var end = Math.Min(ordered.Rows.Length, (part + 1) * rowsInPart);
            for (var first = part * rowsInPart; first < end; first += ValueReader.RowsAtOnce)
            {
                var count = Math.Min(ValueReader.RowsAtOnce, end - first);
                WriteRows(variables, ordered.Rows.AsSpan(first, count), ordered.Indices.AsSpan(first, count), matrix);
                foreach (var index in ordered.Indices.AsSpan(first, count))
                    finish?.Invoke(matrix.AsSpan(index * width, width));
            }
            return variables;
        }
    }

    private VariableReader[] CreateReaders(Table table, Assignment? assigned)
    {
        var uses = Columns.SelectMany((column, index) => column.Factors.Select(factor => new Use(index, factor)));
        var byVariable = uses.GroupBy(use => use.Factor.Variable);
        return [.. byVariable.Select(same => new VariableReader(same.Key, Read(same.Key), [.. same]))];

        ValueReader Read(Variable variable) =>
            variable == assigned?.Variable
                ? ValueReader.ReadEach(_ => assigned.Value)
                : variable.Value.CreateReader(table);
    }

    // Writes table row rows[i] to matrix row indices[i].
    private void WriteRows(
        VariableReader[] variables, ReadOnlySpan<int> rows, ReadOnlySpan<int> indices, Span<double> matrix)
    {
        var width = Columns.Length;
        foreach (var index in indices)
            matrix.Slice(index * width, width).Fill(1);
        Span<double> values = stackalloc double[rows.Length];
        foreach (var (variable, reader, uses) in variables)
        {
            reader.Read(rows, values);
            for (var i = 0; i < values.Length; i++)
                Multiply(variable, values[i], uses, matrix.Slice(indices[i] * width, width));
        }
    }

    // Code that is compiled ahead would call a method for each small step.
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static void Multiply(Variable variable, double value, Use[] uses, Span<double> cells)
    {
        var basis = variable.Spline?.Evaluate(value);
        foreach (var use in uses)
        {
            var number = basis?[use.Factor.Index] ?? value;
            if (variable.HasLevels)
                number = value == use.Factor.Index ? 1 : 0;
            cells[use.Column] = Math.Clamp(cells[use.Column] * number, -MaxMagnitude, MaxMagnitude);
        }
    }

    private List<DesignFactor> ListFactors(Variable variable, bool hasReference)
    {
        var indices = variable.HasLevels
            ? _getLevels(variable).Skip(hasReference ? 1 : 0)
            : Enumerable.Range(0, variable.Spline?.Columns ?? 1);
        return [.. indices.Select(index => new DesignFactor(variable, index))];
    }

    private sealed record Use(int Column, DesignFactor Factor);

    private sealed record VariableReader(Variable Variable, ValueReader Reader, Use[] Uses);
}
