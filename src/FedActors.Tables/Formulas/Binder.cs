//  From syntax to values
//      A comparison has a declared column on one side. The other side is a declared value, or a multiple of the
//      column's step. Knots are such multiples too. So a job cannot aim a cut at one measurement.
//  Missing:  as in R. "false & missing" is false, "true | missing" is true, and a missing value is in no list.
//  Infinite: as in R, pmax(log(0), -1) is -1. Only a whole term that is infinite counts as missing.

using System.Collections.Concurrent;
using System.Globalization;
using FedActors.Core.Dictionaries;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Tables.Patients;

namespace FedActors.Tables.Formulas;

/// <summary>Checks syntax against a dictionary, and turns it into an <see cref="Expression"/>. Every method throws
/// FA-1070 with the place of a fault.</summary>
public sealed class Binder(ExpressionSource source, DataDictionary dictionary)
{
    public const int MaxLevels = 50;

    private static readonly Dictionary<string, Func<double, double>> Functions = new()
    {
        ["log"] = Math.Log,
        ["log2"] = Math.Log2,
        ["log10"] = Math.Log10,
        ["sqrt"] = Math.Sqrt,
        ["exp"] = Math.Exp,
        ["abs"] = Math.Abs,
        ["plogis"] = x => 1 / (1 + Math.Exp(-x)),
        ["qlogis"] = p => Math.Log(p / (1 - p)),
    };

    private static readonly Expression Infinity =
        Expression.Combine(ValueKind.Number, _ => double.PositiveInfinity) with
        {
            Range = new ValueRange(double.PositiveInfinity, double.PositiveInfinity),
            HasInlineComputation = true,
        };

    // Maps each comparison operator to its equivalent with swapped operands.
    private static readonly Dictionary<string, string> MirroredOperators = new()
    {
        ["=="] = "==",
        ["!="] = "!=",
        ["<"] = ">",
        ["<="] = ">=",
        [">"] = "<",
        [">="] = "<=",
    };

    // Some functions bind an argument twice. Without this cache, the work would double with each level of nesting.
    private readonly ConcurrentDictionary<Syntax, Expression> _cache = new(ReferenceEqualityComparer.Instance);

    public ExpressionSource Source => source;

    public DataDictionary Dictionary => dictionary;

    private CategoryBinder Categories => new(this);

    public Expression Bind(Syntax syntax)
    {
        ParsingBudget.Check();
        if (_cache.TryGetValue(syntax, out var cached))
            return cached;
        var expression = syntax.IsCall ? BindCall(syntax) : BindLeaf(syntax);
        var computes = syntax.IsCall && syntax.Token.Text is not ("(" or "I" or "factor" or "as.factor" or "relevel");
        return _cache[syntax] =
            expression with { Name = $"{syntax}", HasInlineComputation = expression.HasInlineComputation || computes };
    }

    /// <summary>An expression or a spline.</summary>
    public Variable BindTerm(Syntax syntax)
    {
        if (syntax.IsName && dictionary.Find(syntax.Token.Text) is DerivedColumn { Spline: { } namedSpline } named)
            return new Variable(named.Value with { Name = $"{syntax}", HasInlineComputation = false }, namedSpline);
        if (!syntax.Calls("ns"))
            return new Variable(Bind(syntax));
        var (input, spline) = BindSpline(syntax);
        return new Variable(input with { Name = $"{syntax}", HasInlineComputation = true }, spline);
    }

    /// <summary>The value of <c>ifelse</c>.</summary>
    public static double EvaluateIfElse(double[] parts) => parts[0] switch
    {
        1 => parts[1],
        0 => parts[2],
        _ => double.NaN,
    };

    /// <summary>A constant as the name of a level.</summary>
    public static string ReadText(Syntax value) => value.IsCall ? $"{value}" : value.Token.Text;

    /// <summary>The sign of a comparison whose sides change places.</summary>
    public static string MirrorOperator(string sign) => MirroredOperators[sign];

    /// <summary>An expression that arithmetic can use: anything but a category.</summary>
    public Expression BindNumber(Syntax syntax)
    {
        var expression = Bind(syntax);
        if (expression.Kind != ValueKind.Category)
            return expression;
        var fix = $"Compare it with a value: {syntax} == '{expression.Levels.LastOrDefault()}'.";
        if (expression is { Column.Labels.IsEmpty: false, IsOrdered: true })
            fix += " To compute with its codes, declare it with type = number.";
        throw source.Refuse(syntax, $"'{syntax}' is a category, but a number is needed here.", fix);
    }

    public Expression BindCondition(Syntax syntax)
    {
        var expression = Bind(syntax);
        return expression.IsLogical ? expression : throw source.Refuse(syntax, $"'{syntax}' is not true or false.");
    }

    /// <summary>An expression with levels. The levels of a number are the multiples of its step.</summary>
    public Expression BindCategory(Syntax syntax) => MakeCategory(Bind(syntax), syntax.Position);

    /// <inheritdoc cref="BindCategory"/>
    /// <param name="index">The expression's place in the text.</param>
    public Expression MakeCategory(Expression expression, int index)
    {
        if (expression.Kind == ValueKind.Boolean)
            return expression with { Kind = ValueKind.Category, Levels = ["0", "1"], Column = null };
        if (expression.Kind != ValueKind.Number)
            return expression;
        var values = expression.PossibleValues ?? CutPoints.ListValues(expression.Column, MaxLevels)
            ?? throw source.Refuse(index,
            $"'{expression.Name}' is a number, but a category is needed here.",
            "Write I(age >= 80) or cut(age, c(0, 60, 120)). Alternatively, declare it with a range of at most "
            + $"{MaxLevels} steps, or as a category.");
        return expression.AsCategory(values);
    }

    public DeclaredColumn BindColumn(Syntax syntax)
    {
        if (!syntax.IsName)
            throw source.Refuse(syntax, $"Expected a column here, but found '{syntax}'.");
        var name = syntax.Token.Text;
        if (dictionary.Find(name) is DerivedColumn { Spline: not null })
            throw source.Refuse(syntax, $"'{name}' is a spline, so it can only be a term of a formula.");
        if (dictionary.Find(name) is { Type: not ColumnType.File } column)
            return column;
        if (StudyPlan.IsHospital(name))
            throw DataDictionary.RefuseUnknownHospitals($"job.{source.Key}");
        if (DataDictionary.IsReserved(name))
            throw source.Refuse(syntax, $"'{name}' has a special meaning, and no job can read it.", "Leave it out.");
        var nearest = SpellingSuggestion.FindClosest(name, dictionary.Entries.Select(entry => entry.Name));
        throw source.Refuse(syntax, $"The dictionary declares no number, category or boolean '{name}'.",
            nearest is null ? null : $"Did you mean '{nearest}'?");
    }

    /// <summary>The declarations of the columns that an expression reads. A variable with a step stands for itself.
    /// </summary>
    public IEnumerable<DeclaredColumn> ListDeclared(Expression expression) =>
        expression.Column is { Step: not null } declared
        ? [declared]
        : expression.Columns.Select(column => dictionary.Find(column)!);

    // Reads ns(column, knots = c(...), Boundary.knots = c(low, high)).
    private (Expression Input, NaturalSpline Spline) BindSpline(Syntax call)
    {
        const string Form = "Write ns(age, knots = c(60, 75), Boundary.knots = c(40, 90)). Knots cannot be derived "
            + "from the data, so df is not supported.";
        var labels = call.Arguments.Select(argument => argument.Label).ToList();
        if (labels is not (["", "knots", "Boundary.knots"] or ["", "Boundary.knots", "knots"]))
            throw source.Refuse(call, "A spline needs a column, knots and Boundary.knots.", Form);
        var column = BindColumn(call.Arguments[0]);
        var knots = ReadKnots(call.Arguments[labels.IndexOf("knots")]);
        var boundaryKnots = ReadKnots(call.Arguments[labels.IndexOf("Boundary.knots")]);
        if (boundaryKnots is not [var low, var high] || knots[0] <= low || knots[^1] >= high)
            throw source.Refuse(call, "The knots must be between two different Boundary.knots.", Form);
        if (knots.Length > NaturalSpline.MaxKnots || knots.Distinct().Count() < knots.Length)
            throw source.Refuse(call, $"A spline can have up to {NaturalSpline.MaxKnots} different knots.", Form);
        return (Expression.FromColumn(column) with { HasArithmetic = true }, new NaturalSpline(low, knots, high));

        double[] ReadKnots(Syntax list) => [.. ListItems(list).Select(knot => ParseCutPoint(column, knot)).Order()];
    }

    /// <summary>The arguments of a call, if there are so many and none has a name.</summary>
    public Syntax[] RequireArguments(Syntax call, int count)
    {
        if (call.Arguments.Length != count || call.Arguments.Any(argument => argument.Label.Length > 0))
            throw source.Refuse(call, $"{call.Token.Text}() takes {count} value{(count == 1 ? "" : "s")}, without a "
                + "name. To compare, write ==.");
        return [.. call.Arguments];
    }

    private Expression BindLeaf(Syntax leaf)
    {
        if (leaf.Token.Kind == TokenKind.Text)
            throw source.Refuse(leaf, $"The value {leaf} can only be compared with a category.");
        if (leaf is { IsName: true, Token.Text: "Inf" })
            return Infinity;
        if (leaf is { IsName: true, Token.Text: not "NA" })
            return Expression.FromColumn(BindColumn(leaf));
        var constant = leaf.IsName ? double.NaN : double.Parse(leaf.Token.Text, CultureInfo.InvariantCulture);
        if (double.IsInfinity(constant))
            throw source.Refuse(leaf, $"{leaf.Token.Text} is too large.");
        return Expression.Combine(ValueKind.Number, _ => constant) with
        {
            Range = new ValueRange(constant, constant),
            PossibleValues = leaf.IsName ? [] : [constant],
            HasInlineComputation = true,
        };
    }

    private Expression BindCall(Syntax call) => call.Token.Text switch
    {
        "(" or "I" => Bind(RequireArguments(call, 1)[0]),
        "factor" or "as.factor" => Categories.BindFactor(call),
        "relevel" => Categories.BindRelevel(call),
        "cut" => Categories.BindCut(call),
        "is.na" => BindIsMissing(call),
        "ifelse" when CategoryBinder.ReturnsString(call) => Categories.BindTexts(call),
        "ifelse" => BindIfElse(call),
        "[" => BindSplineColumn(call),
        "%in%" => BindList(call),
        "!" => BindCondition(RequireArguments(call, 1)[0]).ToCondition(value => value == 0),
        "&" => BindLogic(call, decisive: 0),
        "|" => BindLogic(call, decisive: 1),
        var sign when MirroredOperators.ContainsKey(sign) => BindComparison(call),
        _ => BindArithmetic(call),
    };

    private Expression BindArithmetic(Syntax call) => call.Token.Text switch
    {
        "+" when call.Arguments.Length == 1 => BindFunction(call, 1, x => x[0]),
        "-" when call.Arguments.Length == 1 => BindFunction(call, 1, x => -x[0]),
        "+" => BindFunction(call, 2, x => x[0] + x[1]),
        "-" => BindFunction(call, 2, x => x[0] - x[1]),
        "*" => BindFunction(call, 2, x => x[0] * x[1]),
        "/" => BindFunction(call, 2, x => x[0] / x[1]),
        "^" => BindFunction(call, 2, x => Power(x[0], x[1])),
        "pmin" => BindFunction(call, 2, x => Math.Min(x[0], x[1]), selectsArgument: true),
        "pmax" => BindFunction(call, 2, x => Math.Max(x[0], x[1]), selectsArgument: true),
        var name when Functions.TryGetValue(name, out var function) => BindFunction(call, 1, x => function(x[0])),
        var other => throw source.Refuse(call.Token.At, $"'{other}' cannot be used here.",
            "The available functions are: I, factor, relevel, cut, is.na, ifelse, pmin, pmax, "
            + $"{string.Join(", ", Functions.Keys)}. In a formula, ns, offset and strata are terms of their own."),
    };

    // Unlike IEEE 754, R has no root of minus infinity, and ignores the sign of a zero.
    private static double Power(double number, double exponent)
    {
        if (number < 0 && !double.IsInteger(exponent))
            return double.NaN;
        return Math.Pow(number == 0 ? 0 : number, exponent);
    }

    // With selectsArgument, the result equals one of the arguments, so it keeps their declared step.
    private Expression BindFunction(
        Syntax call, int arguments, Func<double[], double> function, bool selectsArgument = false)
    {
        var parts = Array.ConvertAll(RequireArguments(call, arguments), part => BindNumber(part).AsOperand());
        var steps = parts.Where(part => part.PossibleValues is null).Select(part => part.Step).Distinct().ToList();
        return Expression.Combine(ValueKind.Number, function, parts) with
        {
            HasArithmetic = true,
            Range = ValueRange.Follow(function, Array.ConvertAll(parts, part => part.Range)),
            Step = selectsArgument && steps is [var only] ? only : null,
            PossibleValues = ListPossibleValues(function, parts),
        };
    }

    // Lists all values that the function can return. Null if there are too many, or if any is not exactly a float:
    // rounded results could give different level names on different platforms.
    private static double[]? ListPossibleValues(Func<double[], double> function, Expression[] parts)
    {
        if (Array.Exists(parts, part => part.PossibleValues is null))
            return null;
        IEnumerable<double[]> cases = [[]];
        foreach (var part in parts)
            cases = cases.SelectMany(
                _ => part.PossibleValues!.Append(double.NaN), double[] (before, next) => [.. before, next]);
        double[] values = [.. cases.Select(function).Where(value => !double.IsNaN(value)).Distinct().Order()];
        var areExact = Array.TrueForAll(values, value => double.IsFinite(value) && value == (float)value);
        return values.Length <= MaxLevels && areExact ? values : null;
    }

    private Expression BindIsMissing(Syntax call)
    {
        var column = Expression.FromColumn(BindColumn(RequireArguments(call, 1)[0])).AsOperand();
        return Expression.Combine(ValueKind.Condition, value => double.IsNaN(value[0]) ? 1 : 0, column);
    }

    private Expression BindIfElse(Syntax call)
    {
        BindCondition(RequireArguments(call, 3)[0]);
        return BindFunction(call, 3, EvaluateIfElse, selectsArgument: true);
    }

    private Expression BindSplineColumn(Syntax call)
    {
        var arguments = RequireArguments(call, 2);
        if (BindTerm(arguments[0]) is not (var input, { } spline))
            throw source.Refuse(call.Token.At, "Only a spline has several columns.");
        if (!int.TryParse(arguments[1].Token.Text, CultureInfo.InvariantCulture, out var column) || column < 1
            || column > spline.Columns)
            throw source.Refuse(arguments[1], $"The spline has the columns 1 to {spline.Columns}.");
        var value = Expression.Combine(ValueKind.Number, x => spline.Evaluate(x[0])[column - 1], input);
        return value with { OperationCount = value.OperationCount + spline.AllKnots.Length };
    }

    // Three-valued logic: an operand with the decisive value (0 for and, 1 for or) decides, even if the other is
    // missing.
    private Expression BindLogic(Syntax call, double decisive) => Expression.Combine(ValueKind.Condition, sides =>
    {
        if (sides[0] == decisive || sides[1] == decisive)
            return decisive;
        return double.IsNaN(sides[0] + sides[1]) ? double.NaN : 1 - decisive;
    }, Array.ConvertAll(RequireArguments(call, 2), BindCondition));

    private Expression BindComparison(Syntax call)
    {
        var sides = RequireArguments(call, 2);
        var sign = call.Token.Text;
        if (!sides[0].IsName && sides[1].IsName)
        {
            Array.Reverse(sides);
            sign = MirroredOperators[sign];
        }
        var column = BindCompared(sides[0]);
        if (column.Type != ColumnType.Number && sign is not ("==" or "!="))
            throw source.Refuse(sides[1], $"'{column.Name}' is not a number, so its values have no order.",
                "Use ==, != or %in%.");
        var constant = ReadValue(column, sides[1]);
        return Expression.FromColumn(column).AsOperand().ToCondition(value => sign switch
        {
            "==" => value == constant,
            "!=" => value != constant,
            "<" => value < constant,
            "<=" => value <= constant,
            ">" => value > constant,
            _ => value >= constant,
        });
    }

    private Expression BindList(Syntax call)
    {
        var sides = RequireArguments(call, 2);
        var column = BindCompared(sides[0]);
        var values = ListItems(sides[1]).Select(item => ReadValue(column, item)).ToHashSet();
        return Expression.Combine(
            ValueKind.Condition, x => values.Contains(x[0]) ? 1 : 0, Expression.FromColumn(column));
    }

    // A computed category has only its levels, so a comparison with it makes no new cut.
    private DeclaredColumn BindCompared(Syntax side)
    {
        if (!side.IsCall || Bind(side) is not { Kind: ValueKind.Category } category)
            return BindColumn(side);
        return DerivedColumn.Declare(new NamedExpression(category.Name, category.Name), new Variable(category));
    }

    /// <summary>The values of <c>c(...)</c>. A single value or a range is a list too.</summary>
    public Syntax[] ListItems(Syntax list)
    {
        var items = list.Calls("c") ? RequireArguments(list, Math.Max(1, list.Arguments.Length)) : [list];
        var values = new List<Syntax>();
        foreach (var item in items)
        {
            values.AddRange(IntegerRange.Expand(item));
            ParsingBudget.ReserveList(values.Count);
        }
        return [.. values];
    }

    private double ReadValue(DeclaredColumn column, Syntax value)
    {
        ParsingBudget.Check();
        if (column.Type == ColumnType.Number)
            return ParseCutPoint(column, value);
        if (column.Type == ColumnType.Boolean)
            return ParseBoolean(value);
        var text = ReadText(value);
        if (value.IsName)
            throw source.Refuse(value, $"Expected a value in quotes here, but found '{text}'.");
        if (column.Values.Contains(text))
            return column.Values.IndexOf(text);
        var what = $"'{text}' is not a declared value of '{column.Name}'.";
        if (Homoglyphs.Find(text, column.Values, mayQuote: true) is { } homoglyphs)
            what += $" It looks like one, but has {homoglyphs.Describe()}.";
        throw source.Refuse(value, what, $"The values are: {string.Join(", ", column.Values)}.");
    }

    /// <summary>Parses a boolean literal as 1 or 0.</summary>
    public double ParseBoolean(Syntax value) => ReadText(value) switch
    {
        "TRUE" or "true" or "1" => 1,
        "FALSE" or "false" or "0" => 0,
        var text => throw source.Refuse(value, $"Expected TRUE or FALSE here, but found '{text}'."),
    };

    /// <summary>Parses a cut point, which must be a multiple of the declared step of the column.</summary>
    public double ParseCutPoint(DeclaredColumn column, Syntax value)
    {
        var isNegative = value.Calls("-") && value.Arguments.Length == 1;
        var digits = isNegative ? value.Arguments[0] : value;
        if (digits.Token.Kind != TokenKind.Number)
            throw source.Refuse(value, $"Expected a number here, but found '{value with { Label = "" }}'.");
        var text = isNegative ? $"-{digits.Token.Text}" : digits.Token.Text;
        if (CutPoints.Check(column, text) is { } refusal)
            throw source.Refuse(value, refusal.What, refusal.Fix);
        return CutPoints.Read(text);
    }
}
