using System.Collections.Immutable;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Tables.Formulas;

/// <summary>Binds the calls that make a category: <c>cut</c>, <c>factor</c>, <c>relevel</c>, and <c>ifelse</c> with
/// texts.</summary>
internal sealed class CategoryBinder(Binder binder)
{
    private const string CutUsage = "Write cut(age, c(0, 60, 80, Inf)). You can add labels = c('a', 'b', 'c'), "
        + "right = FALSE and include.lowest = TRUE.";

    private const string FactorUsage = "Write factor(stage), or factor(stage, levels = c('late', 'early')).";

    private const string RelevelUsage = "Write relevel(factor(stage), ref = 'late'), with the value in quotes.";

    private ExpressionSource Source => binder.Source;

    /// <summary>Whether the syntax is a string literal, or an <c>ifelse</c> that can return a string.</summary>
    public static bool ReturnsString(Syntax syntax) => ListTexts(syntax).Any();

    /// <summary>As in R, an interval includes its upper end, and a value outside all intervals is missing.</summary>
    public Expression BindCut(Syntax call)
    {
        var arguments = MatchArguments(call, CutUsage, "x", "breaks", "labels", "include.lowest", "right");
        if (arguments is not [{ } input, { } list, var labels, var lowest, var right])
            throw Source.Refuse(call, "cut() needs a column and its breaks.", CutUsage);
        var column = binder.BindColumn(input);
        double[] breaks =
            [.. binder.ListItems(list).Select(syntax => ReadInfinity(syntax) ?? binder.ParseCutPoint(column, syntax))
                .Order()];
        if (breaks.Length is < 3 or > Binder.MaxLevels || breaks.Distinct().Count() < breaks.Length)
            throw Source.Refuse(list, $"cut() needs 3 to {Binder.MaxLevels} different breaks, which cannot be derived "
                + "from the data.", CutUsage);

        var intervals =
            new CutIntervals(breaks, ParseOptionalBoolean(right) ?? true, ParseOptionalBoolean(lowest) ?? false);
        var levels = labels is null ? intervals.ListNames() : ReadTexts(labels);
        if (levels.Length != breaks.Length - 1)
            throw Source.Refuse(labels!, $"The breaks make {breaks.Length - 1} intervals. Give each one a label.");
        var number = Expression.FromColumn(column).AsOperand();
        var cut = Expression.Combine(ValueKind.Category, value => intervals.FindInterval(value[0]), number);
        return cut with { Levels = levels, HasArithmetic = true, IsOrdered = true };
    }

    /// <summary>With <c>levels</c>, the first is the reference, and any other value is missing.</summary>
    public Expression BindFactor(Syntax call)
    {
        if (MatchArguments(call, FactorUsage, "x", "levels") is not [{ } input, var list])
            throw Source.Refuse(call, "factor() needs a value.", FactorUsage);
        var category = binder.BindCategory(input with { Label = "" });
        return list is null ? category : Reorder(category, ReadTexts(list), list);
    }

    /// <summary>Binds <c>relevel</c>. The reference must be a string: R reads a number as an index into the observed
    /// levels, which no single hospital knows.</summary>
    public Expression BindRelevel(Syntax call)
    {
        if (MatchArguments(call, RelevelUsage, "x", "ref") is not [{ } input, { Token.Kind: TokenKind.Text } reference])
            throw Source.Refuse(call, "relevel() needs a category and one of its values.", RelevelUsage);
        var category = binder.BindCategory(input.WithoutLabel);
        var first = reference.Token.Text;
        var reordered = Reorder(category, [first, .. category.Levels.Remove(first)], reference);
        return category.LevelsWithInferredOrder == GuessedLevels.None
            ? reordered
            : reordered with { LevelsWithInferredOrder = GuessedLevels.AllButFirst };
    }

    /// <summary>As in R, the levels are in alphabetical order.</summary>
    public Expression BindTexts(Syntax choice)
    {
        ImmutableArray<string> levels = [.. ListTexts(choice).Distinct().Order(StringComparer.OrdinalIgnoreCase)];
        return BindTexts(choice, levels) with { LevelsWithInferredOrder = GuessedLevels.All };
    }

    private Expression Reorder(Expression category, ImmutableArray<string> levels, Syntax list)
    {
        if (levels.Except(category.Levels).FirstOrDefault() is { } unknown)
            throw Source.Refuse(list, $"'{unknown}' is not a value of '{category.Name}'.",
                $"The values are: {string.Join(", ", category.Levels)}.");
        double[] newIndices =
            [.. category.Levels.Select(level => levels.IndexOf(level) is >= 0 and var k ? k : double.NaN)];
        var ordered = Expression.Combine(
            ValueKind.Category, level => level[0] >= 0 ? newIndices[(int)level[0]] : level[0], category);
        var dropsLevel = newIndices.Contains(double.NaN);
        return ordered with
        {
            Levels = levels,
            SourceColumn = category.SourceColumn,
            HasArithmetic = true,
            HasInlineComputation = ordered.HasInlineComputation || dropsLevel,
        };
    }

    private static IEnumerable<string> ListTexts(Syntax syntax)
    {
        ParsingBudget.Check();
        if (syntax.Calls("ifelse"))
            return syntax.Arguments.Skip(1).SelectMany(ListTexts);
        return syntax is { IsCall: false, Token.Kind: TokenKind.Text } ? [syntax.Token.Text] : [];
    }

    private static double? ReadInfinity(Syntax number) => $"{number}" switch
    {
        "Inf" => double.PositiveInfinity,
        "-Inf" => double.NegativeInfinity,
        _ => null,
    };

    private Expression BindTexts(Syntax syntax, ImmutableArray<string> levels)
    {
        if (syntax.Calls("ifelse"))
        {
            var parts = binder.RequireArguments(syntax, 3);
            var choice = Expression.Combine(ValueKind.Category, Binder.EvaluateIfElse,
                binder.BindCondition(parts[0]), BindTexts(parts[1], levels), BindTexts(parts[2], levels));
            return choice with { Levels = levels, HasArithmetic = true };
        }
        if (!ReturnsString(syntax) && $"{syntax}" != "NA")
            throw Source.Refuse(syntax, $"Expected a value in quotes here, but found '{syntax}'.");
        var level = ReturnsString(syntax) ? levels.IndexOf(syntax.Token.Text) : double.NaN;
        return Expression.Combine(ValueKind.Category, _ => level);
    }

    // Matches arguments to parameters as R does: named arguments first, then the others by position.
    private Syntax?[] MatchArguments(Syntax call, string usage, params string[] names)
    {
        var matched = new Syntax?[names.Length];
        foreach (var argument in call.Arguments.OrderBy(argument => argument.Label.Length == 0))
        {
            var index = argument.Label.Length > 0 ? Array.IndexOf(names, argument.Label) : Array.IndexOf(matched, null);
            if (index < 0 || matched[index] is not null)
                throw Source.Refuse(argument, $"{call.Token.Text}() does not take '{argument}'.", usage);
            matched[index] = argument;
        }
        return matched;
    }

    private bool? ParseOptionalBoolean(Syntax? value) =>
        value is null ? null : binder.ParseBoolean(value with { Label = "" }) == 1;

    private ImmutableArray<string> ReadTexts(Syntax list)
    {
        ImmutableArray<string> texts = [.. binder.ListItems(list).Select(Binder.ReadText)];
        return texts.Length > 1 && texts.Distinct().Count() == texts.Length
            ? texts
            : throw Source.Refuse(list, "A category needs at least two values, and they must differ.");
    }

    /// <param name="IsRightClosed">Whether an interval includes its upper end, and not its lower one.</param>
    /// <param name="IncludesLowest">Whether the outermost interval also includes its other end.</param>
    private sealed record CutIntervals(double[] Breaks, bool IsRightClosed, bool IncludesLowest)
    {
        private int Last => Breaks.Length - 2;

        public double FindInterval(double value)
        {
            for (var k = 0; k <= Last; k++)
            {
                var isAbove = value > Breaks[k] || value == Breaks[k] && IncludesLowerBound(k);
                var isBelow = value < Breaks[k + 1] || value == Breaks[k + 1] && IncludesUpperBound(k);
                if (isAbove && isBelow)
                    return k;
            }
            return double.NaN;
        }

        public ImmutableArray<string> ListNames() => [.. Enumerable.Range(0, Last + 1).Select(FormatInterval)];

        private static string FormatBreak(double end) => end switch
        {
            double.PositiveInfinity => "Inf",
            double.NegativeInfinity => "-Inf",
            _ => NumberText.Of(end),
        };

        private bool IncludesLowerBound(int k) => !IsRightClosed || IncludesLowest && k == 0;

        private bool IncludesUpperBound(int k) => IsRightClosed || IncludesLowest && k == Last;

        private string FormatInterval(int k)
        {
            var opening = IncludesLowerBound(k) ? '[' : '(';
            var closing = IncludesUpperBound(k) ? ']' : ')';
            return $"{opening}{FormatBreak(Breaks[k])},{FormatBreak(Breaks[k + 1])}{closing}";
        }
    }
}
