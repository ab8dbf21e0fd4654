using System.Collections.Immutable;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Tables.Patients;

namespace FedActors.Tables.Formulas;

/// <summary>What the values of an expression mean.</summary>
public enum ValueKind
{
    Number,

    /// <summary>A column of yes and no. It counts as 1 or 0, and keeps its plain name in a model.</summary>
    Boolean,

    /// <summary>The result of a comparison: 1 or 0. A model treats it as a category, as R does.</summary>
    Condition,

    /// <summary>The number of a level, from 0.</summary>
    Category,
}

/// <summary>A checked expression. It gives one number for each row. NaN is a missing value, and so is an infinite
/// result.</summary>
/// <param name="CreateReader">Creates a reader of the expression's values in a table that conforms to the
/// dictionary.</param>
public sealed record Expression(ValueKind Kind, Func<Table, ValueReader> CreateReader)
{
    /// <summary>The value of a number that is read as a category, and is none of its levels.</summary>
    public const double NoLevel = InputValues.NoLevel;

    /// <summary>Is 0 for every row.</summary>
    public static Expression Zero { get; } = Combine(ValueKind.Number, _ => 0);

    /// <summary>The expression as R writes it.</summary>
    public string Name { get; init; } = "";

    /// <summary>Why a row without a value is left out; null to name the expression.</summary>
    public string? ExclusionReason { get; init; }

    /// <summary>The names of the values of a category or a condition; otherwise empty.</summary>
    public ImmutableArray<string> Levels { get; init; } = [];

    /// <summary>Whether the levels have a natural order, as the intervals of a number and the classes of an ordinal
    /// outcome do. Numeric levels count as ordered too, unless they name hospitals.</summary>
    public bool IsOrdered
    {
        get => field || !Columns.Any(StudyPlan.IsHospital)
            && Levels.All(level => double.IsFinite(Patients.Column.ParseNumber(level)));
        init;
    }

    /// <summary>The levels whose order was inferred, not declared. <see cref="LevelOrder"/> restricts their
    /// use.</summary>
    public GuessedLevels LevelsWithInferredOrder { get; init; }

    /// <summary>The columns that it reads, as the dictionary spells them.</summary>
    public ImmutableArray<string> Columns { get; init; } = [];

    /// <summary>The declaration, if the expression is only a column.</summary>
    public DeclaredColumn? Column { get; init; }

    /// <summary>The column that supplies the levels and their labels, even if the expression reorders them.</summary>
    public DeclaredColumn? SourceColumn
    {
        get => Column ?? field;
        init;
    }

    /// <summary>Whether the expression computes, so that its result can be missing although no input is, as in
    /// log(0).</summary>
    public bool HasArithmetic { get; init; }

    /// <summary>Whether the expression's text itself contains a constant, a comparison or arithmetic. False for a
    /// reference to a named variable, whatever the definition of that variable contains.</summary>
    public bool HasInlineComputation { get; init; }

    /// <summary>The number of operations needed to evaluate one row, including those of referenced variables.</summary>
    public long OperationCount { get; init; } = 1;

    /// <summary>The declared step (resolution) of the columns, if the expression only selects among columns and
    /// constants, as pmin and ifelse do. Otherwise null.</summary>
    public double? Step { get; init; }

    /// <summary>All possible values in ascending order, if the expression depends only on conditions and constants.
    /// Otherwise null.</summary>
    public double[]? PossibleValues
    {
        get => IsLogical ? [0, 1] : field;
        init;
    }

    /// <summary>The values that it can have. Those of a category are the numbers of its levels.</summary>
    public ValueRange Range
    {
        get => Kind switch
        {
            ValueKind.Number => field,
            ValueKind.Category => new ValueRange(0, Levels.Length - 1),
            _ => ValueRange.YesOrNo,
        };
        init;
    } = ValueRange.Any;

    public bool IsLogical => Kind is ValueKind.Boolean or ValueKind.Condition;

    /// <summary>A condition on one column of any type. The test receives the column and a row.</summary>
    internal static Expression FromPredicate(string name, Func<Column, int, bool> holds)
    {
        return new Expression(ValueKind.Condition, Open) { Columns = [name] };

        ValueReader Open(Table table)
        {
            var column = table.Find(name)!;
            return ValueReader.ReadEach(row => holds(column, row) ? 1 : 0);
        }
    }

    /// <summary>A declared column or a variable. The type must not be file.</summary>
    public static Expression FromColumn(DeclaredColumn declared)
    {
        ParsingBudget.Check();
        var expression = declared.Type switch
        {
            ColumnType.Category => new Expression(ValueKind.Category, table => Find(table).ReadLevels(declared.Values)),
            ColumnType.Boolean => new Expression(ValueKind.Boolean, table => ValueReader.ReadNumbers(Find(table))),
            _ => new Expression(ValueKind.Number, table => ValueReader.ReadNumbers(Find(table))),
        };
        expression = declared is DerivedColumn { Value: var value }
            ? value with { Kind = expression.Kind, HasInlineComputation = false, HasArithmetic = true }
            : expression with { Columns = [declared.Name] };
        if (declared.IsOrderGuessed)
            expression = expression with { LevelsWithInferredOrder = GuessedLevels.All };
        return expression with
        {
            Name = Syntax.QuoteName(declared.Name),
            Levels = declared.Values,
            Column = declared,
            Step = declared.Step,
            Range = new(declared.Minimum ?? double.NegativeInfinity, declared.Maximum ?? double.PositiveInfinity),
        };

        Column Find(Table table) => table.Find(declared.Name)!;
    }

    /// <summary>A function of other expressions. A result that is not finite is missing.</summary>
    /// <param name="compute">Gets one value of each part.</param>
    public static Expression Combine(ValueKind kind, Func<double[], double> compute, params Expression[] parts)
    {
        return new Expression(kind, CreateCombinedReader)
        {
            Levels = kind == ValueKind.Condition ? ["FALSE", "TRUE"] : [],
            Columns = [.. parts.SelectMany(part => part.Columns).Distinct()],
            HasArithmetic = parts.Any(part => part.HasArithmetic),
            HasInlineComputation = parts.Any(part => part.HasInlineComputation),
            OperationCount = 1 + parts.Sum(part => part.OperationCount),
        };

        ValueReader CreateCombinedReader(Table table) =>
            ValueReader.Combine(compute, Array.ConvertAll(parts, part => part.CreateReader(table)));
    }

    /// <summary>Returns the expression for use inside another expression, where infinite values are not missing, as in
    /// R.</summary>
    internal Expression AsOperand() => this with { CreateReader = table => CreateReader(table).KeepInfinities() };

    /// <summary>A number as a category whose levels are these values.</summary>
    public Expression AsCategory(double[] values)
    {
        var levels = Combine(
            ValueKind.Category, value => double.IsNaN(value[0]) ? double.NaN : Array.IndexOf(values, value[0]), this);
        return levels with { Name = Name, Levels = [.. values.Select(value => NumberText.Of(value))] };
    }

    /// <summary>A category with only these of its levels, in this order. Any other level becomes missing.</summary>
    public Expression KeepLevels(ImmutableArray<string> names)
    {
        var newIndices = Levels.Select(name => names.Contains(name) ? names.IndexOf(name) : double.NaN).ToList();
        // Missing values and NoLevel pass through unchanged.
        var recoded = Combine(ValueKind.Category, level => level[0] >= 0 ? newIndices[(int)level[0]] : level[0], this);
        return this with { Kind = ValueKind.Category, CreateReader = recoded.CreateReader, Levels = names };
    }

    /// <summary>Returns a condition that applies a predicate to this value. A missing value stays missing.</summary>
    public Expression ToCondition(Func<double, bool> predicate) => Combine(ValueKind.Condition, values =>
    {
        if (double.IsNaN(values[0]))
            return double.NaN;
        return predicate(values[0]) ? 1 : 0;
    }, this);

    /// <summary>The values of some rows, in their order.</summary>
    public double[] Evaluate(PatientRecords records) => CreateReader(records.Table).Read(records);

    /// <summary>The records for which this condition is true.</summary>
    public PatientRecords Filter(PatientRecords records) =>
        records.Keep(Array.ConvertAll(Evaluate(records), value => value == 1));

    /// <summary>Gives the value as a function of a row's number. For many rows, <see cref="Evaluate"/> is faster.
    /// </summary>
    public Func<int, double> Bind(Table table) => CreateReader(table).ReadRow;
}
