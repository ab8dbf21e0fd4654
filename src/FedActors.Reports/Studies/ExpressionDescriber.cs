using System.Collections.Immutable;
using System.Globalization;
using FedActors.Core.Dictionaries;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Tables.Formulas;
using static FedActors.Reports.Studies.Quotation;

namespace FedActors.Reports.Studies;

/// <summary>Writes the syntax tree of a filter or a formula in words, as the <see cref="Binder"/> reads it. Brackets
/// show each grouping of "and", "or" and "not". A variable has a number, because two names can look alike.</summary>
/// <param name="Declared">Gives the types of the columns.</param>
internal sealed record ExpressionDescriber(ColumnLabels Labels, DataDictionary Declared)
{
    private static readonly Dictionary<string, string> Functions = new()
    {
        ["I"] = "the value of",
        ["factor"] = "the categories of",
        ["as.factor"] = "the categories of",
        ["relevel"] = "the categories of",
        ["ns"] = "a spline of",
        ["strata"] = "strata by",
        ["offset"] = "the offset",
        ["pmin"] = "the smaller of",
        ["pmax"] = "the larger of",
        ["plogis"] = "the inverse logit of",
        ["qlogis"] = "the logit of",
        ["cbind"] = "the columns",
    };

    /// <summary>The derived variables in scope. If two have the same name, the first shadows the other.</summary>
    public ImmutableArray<NamedExpression> Scope { get; init; } = [];

    // The study's variables come first, so each keeps its number in all jobs.
    private ImmutableArray<NamedExpression> NumberedVariables { get; init; } = [];

    /// <summary>Returns a describer that also has these variables in scope.</summary>
    public ExpressionDescriber WithVariables(ImmutableArray<NamedExpression> variables) =>
        this with { Scope = variables.AddRange(Scope), NumberedVariables = [.. NumberedVariables.Union(variables)] };

    /// <summary>Describes the column or derived variable with this name.</summary>
    public string DescribeName(string name) => FindVariable(name) is { } variable
        ? $"variable {NumberedVariables.IndexOf(variable) + 1} {Quote(variable.Name)}"
        : Labels.Quote(name);

    /// <summary>Describes a variable's definition, including its label, unit and step.</summary>
    public Fact DefineVariable(NamedExpression variable)
    {
        var text = $"{Quote(variable.Name)}{DescribeLabel(variable)} is derived as {Describe(variable.Is)}";
        if (variable.Unit.Length > 0)
            text += $", in the unit {Quote(variable.Unit)}";
        if (variable.Step is { } step)
            text += Invariant($", with cuts in steps of {step}");
        return new Fact($"Variable {NumberedVariables.IndexOf(variable) + 1}", $"{text}.");
    }

    /// <summary>Describes a population together with its inclusion condition.</summary>
    public Fact DefinePopulation(NamedExpression population)
    {
        var patients = population.Is.Length == 0 ? "all patients" : $"the patients for whom {Describe(population.Is)}";
        return new Fact("Population", $"{Quote(population.Name)}{DescribeLabel(population)} has {patients}.");
    }

    /// <summary>Parses a filter, formula or definition, and describes it in English.</summary>
    public string Describe(string text)
    {
        try
        {
            return Write(Unwrap(ExpressionText.Parse(text)));
        }
        // A study with a faulty definition still needs a page, on which the officer refuses it.
        catch (FaultException)
        {
            return $"the invalid text {Quote(text)}";
        }
    }

    private static string DescribeLabel(NamedExpression named) =>
        named.Label.Length == 0 ? "" : $" (labelled {Quote(named.Label)})";

    private static Syntax Unwrap(Syntax syntax) => syntax is { Token.Text: "(" or "I", Arguments: [var inner] }
        ? Unwrap(inner)
        : syntax;

    private static ImmutableArray<Syntax> ListItems(Syntax list) => list.Calls("c") ? list.Arguments : [list];

    private static string DescribeList(Syntax list, Func<Syntax, string> write)
    {
        return $"({string.Join(", ", ListItems(list).Select(DescribeItem))})";

        string DescribeItem(Syntax item) => IntegerRange.Read(item) is { IsShort: true } range
            ? Invariant($"the whole numbers {range.From} to {range.To}")
            : write(item);
    }

    private static string DescribeLevel(Syntax value) => Quote(Binder.ReadText(value));

    private static string DescribeNumber(Syntax value) => $"{value}" switch
    {
        "Inf" => "infinity",
        "-Inf" => "-infinity",
        var digits when double.IsFinite(ReadNumber(value)) => digits,
        _ => DescribeLevel(value),
    };

    private static double ReadNumber(Syntax value)
    {
        var text = $"{value}".Replace("Inf", "Infinity", StringComparison.Ordinal);
        return double.TryParse(text, CultureInfo.InvariantCulture, out var number) ? number : double.NaN;
    }

    private static bool IsTrue(Syntax value) => Binder.ReadText(value) is "TRUE" or "true" or "1";

    // Matches arguments to parameters as R does: first by name, then by position. A missing argument is null.
    private static Syntax?[] MatchArguments(Syntax call, params string[] names)
    {
        var unnamed = new Queue<Syntax>(call.Arguments.Where(argument => argument.Label.Length == 0));
        return Array.ConvertAll(names, Take);

        Syntax? Take(string name)
        {
            if (call.Arguments.FirstOrDefault(argument => argument.Label == name) is { } named)
                return named with { Label = "" };
            return unnamed.TryDequeue(out var next) ? next : null;
        }
    }

    private NamedExpression? FindVariable(string name) => Scope.FirstOrDefault(variable => variable.HasName(name));

    private string Write(Syntax syntax)
    {
        ParsingBudget.Check();
        return syntax switch
        {
            { IsCall: true, Token.Kind: TokenKind.Name } => DescribeFunction(syntax),
            { IsCall: true } => DescribeOperator(syntax),
            { IsName: true, Token.Text: "NA" } => "missing",
            { IsName: true, Token.Text: "Inf" } => "infinity",
            { IsName: true } => DescribeName(syntax.Token.Text),
            _ => DescribeNumber(syntax with { Label = "" }),
        };
    }

    // Where a column is expected, NA is a column name (such as sodium) rather than the missing value.
    private string DescribeColumn(Syntax syntax) => syntax.IsName ? DescribeName(syntax.Token.Text) : Write(syntax);

    private string DescribeOperator(Syntax call) => (call.Token.Text, call.Arguments) switch
    {
        ("(", [var inner]) => $"({Write(inner)})",
        ("[", [var spline, var part]) => $"part {Write(part)} of {Write(spline)}",
        ("!", [var operand]) => $"not ({Write(Unwrap(operand))})",
        (var symbol, [var operand]) => $"{symbol}{Write(operand)}",
        ("~", [var outcome, { Token: { Kind: TokenKind.Number, Text: "1" } }]) => $"{Write(outcome)}, without terms",
        ("~", [var outcome, var terms]) => $"{Write(outcome)} explained by {Write(terms)}",
        ("|", [{ Token.Kind: TokenKind.Number }, var group]) => $"a random intercept for {Write(group)}",
        ("&", _) => DescribeLogicalOperator(call, " and "),
        ("|", _) => DescribeLogicalOperator(call, " or "),
        ("%in%", [var column, var list]) =>
            $"{DescribeColumn(column)} is one of {DescribeList(list, value => DescribeValue(column, value))}",
        ("==" or "!=" or "<" or "<=" or ">" or ">=", [var left, var right]) =>
            DescribeComparison(left, call.Token.Text, right),
        var (symbol, operands) => string.Join($" {symbol} ", operands.Select(Write)),
    };

    private string DescribeLogicalOperator(Syntax call, string conjunction)
    {
        var other = call.Calls("&") ? "|" : "&";
        var operands = call.Arguments.Select(Unwrap)
            .Select(side => side.Calls(other) ? $"({Write(side)})" : Write(side));
        return string.Join(conjunction, operands);
    }

    private string DescribeComparison(Syntax left, string symbol, Syntax right)
    {
        if (!left.IsName && right.IsName)
            return DescribeComparison(right, Binder.MirrorOperator(symbol), left);
        var verb = symbol switch
        {
            "==" => "is",
            "!=" => "is not",
            "<" => "is below",
            "<=" => "is at most",
            ">" => "is above",
            _ => "is at least",
        };
        return $"{DescribeColumn(left)} {verb} {DescribeValue(left, right)}";
    }

    // Formats a value by the column's type: 01 and 1 are different categories, but the same number.
    private string DescribeValue(Syntax column, Syntax value)
    {
        if (!column.IsName)
            return DescribeLevel(value);
        var name = column.Token.Text;
        return Declared.Find(name)?.Type switch
        {
            ColumnType.Number => DescribeNumber(value),
            ColumnType.Boolean => IsTrue(value) ? "yes" : "no",
            ColumnType.Category when FindVariable(name) is null => Labels.QuoteValue(name, Binder.ReadText(value)),
            null when $"{value}" == Binder.ReadText(value) => DescribeNumber(value),
            _ => DescribeLevel(value),
        };
    }

    private string DescribeFunction(Syntax call) => (call.Token.Text, call.Arguments) switch
    {
        ("is.na", [var column]) => $"({DescribeColumn(column)} is missing)",
        ("ifelse", [var test, var yes, var no]) => $"(if {Write(Unwrap(test))} then {Write(yes)} else {Write(no)})",
        ("Surv", [var time, var status]) => $"survival (time {Write(time)}, event {Write(status)})",
        ("Surv", [var start, var time, var status]) =>
            $"survival (start {Write(start)}, time {Write(time)}, event {Write(status)})",
        ("cut", _) when DescribeCut(call) is { } intervals => intervals,
        var (name, _) when Functions.TryGetValue(name, out var description) =>
            $"{description} ({DescribeArguments(call)})",
        var (name, _) => $"{name}({DescribeArguments(call)})",
    };

    private string DescribeArguments(Syntax call) => call.Token.Text switch
    {
        "factor" or "as.factor" when MatchArguments(call, "x", "levels") is [{ } input, { } levels] =>
            $"{Write(input)}, missing unless one of {DescribeList(levels, DescribeLevel)}",
        "relevel" when MatchArguments(call, "x", "ref") is [{ } input, { } first] =>
            $"{Write(input)}, with the reference {DescribeLevel(first)}",
        "ns" when MatchArguments(call, "x", "knots", "Boundary.knots") is [{ } input, { } knots, { } boundaryKnots] =>
            $"{DescribeColumn(input)}, with knots {DescribeList(knots, DescribeNumber)} "
                + $"within {DescribeList(boundaryKnots, DescribeNumber)}",
        _ => string.Join(", ", call.Arguments.Select(Write)),
    };

    // The labels belong to the sorted breaks. Null if the call lacks an argument.
    private string? DescribeCut(Syntax call)
    {
        var arguments = MatchArguments(call, "x", "breaks", "labels", "include.lowest", "right");
        if (arguments is not [{ } input, { } list, var labels, var lowest, var right])
            return null;
        var breaks = ListItems(list).SelectMany(IntegerRange.Expand).Take(Binder.MaxLevels + 1).OrderBy(ReadNumber);
        var end = right is null || IsTrue(right) ? "upper" : "lower";
        var text = $"{DescribeColumn(input)}, cut at ({string.Join(", ", breaks.Select(DescribeNumber))}), "
            + $"each with its {end} end";
        if (lowest is not null && IsTrue(lowest))
            text += ", including both outer ends";
        if (labels is not null)
            text += $", named {DescribeList(labels, DescribeLevel)}";
        return $"the intervals of ({text})";
    }
}
