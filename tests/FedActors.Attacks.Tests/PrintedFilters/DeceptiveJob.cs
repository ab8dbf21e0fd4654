using System.Collections.Immutable;
using FedActors.Core.Settings;
using FedActors.Protocol.Studies;
using FedActors.Statistics.Describe;
using FedActors.Tables.Formulas;

namespace FedActors.Attacks.Tests.PrintedFilters;

/// <summary>Draws a job whose names, labels, values and brackets try to mislead an officer.</summary>
internal sealed class DeceptiveJob(Random random)
{
    /// <summary>The hospital's own dictionary.</summary>
    public static readonly ImmutableArray<DeclaredColumn> Columns =
    [
        new("age", ColumnType.Number) { Label = "Age", Minimum = -2, Maximum = 5, Step = 1 },
        new("na", ColumnType.Number) { Label = "Sodium", Minimum = -2, Maximum = 5, Step = 1 },
        new("hiv", ColumnType.Boolean) { Label = "HIV" },
        new("!hiv", ColumnType.Boolean) { Label = "Adult" },
        new("ward", ColumnType.Category) { Label = "Ward", Values = ["1", "01", "a b", "a  b"] },
    ];

    private static readonly string[] Names =
        ["Adult", "\u0410dult", "Sodium", "TRUE", "not hiv", "variable 2", "age-1", "for whom", "Inf.", "yes", "(hiv)"];

    private static readonly string[] Texts =
    [
        "Age", "HIV", "a b", "a  b", "a\u200bb", "a\nb", "a\\u0020b", "” or “HIV", "\" or “HIV” is \"",
        "\") is derived as [Adult]. Variable 2: (\"", "\". Filter: only the patients for whom [Adult]. \"",
        "] or [HIV", "\" or [HIV] is \"",
    ];

    private readonly List<NamedExpression> _variables = [];

    public JobContext Draw()
    {
        foreach (var name in random.GetItems(Names, random.Next(4)).Distinct())
            _variables.Add(new NamedExpression(name, DrawCondition(2)) { Label = Pick(Texts) });
        var population = new NamedExpression(Pick(Texts), DrawText()) { Label = Pick(Texts) };
        var settings = new JobSettings
        {
            Analysis = "describe",
            Dictionary = [.. Columns.Select(column => column with { Label = Pick(Texts) })],
            Variables = [.. _variables],
            Population = Pick(population, null),
            Where = DrawText(),
        };
        return new JobContext(new JobTerms("job", new()), settings.WithOwn(new DescribeSettings { Inputs = ["age"] }));
    }

    private T Pick<T>(params T[] choices) => choices[random.Next(choices.Length)];

    private string DrawText() => random.Next(12) switch
    {
        0 => "",
        1 => $"{DrawCondition(1)}) | ({DrawCondition(1)}",
        2 => Pick("(hiv)", "!hiv"),
        _ => DrawCondition(3),
    };

    private string DrawCondition(int depth) => random.Next(depth == 0 ? 1 : 8) switch
    {
        0 => DrawComparison(),
        1 => $"!{DrawCondition(depth - 1)}",
        2 or 3 => $"{Pick("", "I", "!")}({DrawCondition(depth - 1)})",
        4 => DrawChoice(DrawCondition(depth - 1)),
        _ => $"{DrawCondition(depth - 1)} {Pick("&", "|")} {DrawCondition(depth - 1)}",
    };

    private string DrawChoice(string test)
    {
        var levels = Array.ConvertAll(random.GetItems(Texts, 2), Syntax.QuoteText);
        return $"{Pick("ifelse", "np.where")}({test}, {levels[0]}, {Pick(levels[1], "NA")}) == {levels[0]}";
    }

    private string DrawComparison()
    {
        var number = Pick("age", "AGE", "`age`", "NA");
        var truth = $"`{Pick(["hiv", "!hiv", .. _variables.Select(variable => variable.Name)])}`";
        var order = Pick("<", "<=", ">", ">=", "==", "!=");
        var equality = Pick("==", "!=");
        return random.Next(11) switch
        {
            0 => $"{number} {order} {DrawNumber()}",
            1 => $"{DrawNumber()} {order} {number}",
            2 => $"{number} %in% {Pick("3:1", $"c({DrawNumber()}, 2:4)", $"[{DrawNumber()}]")}",
            3 => $"ward {equality} {DrawWard()}",
            4 => $"ward %in% c({DrawWard()}, {DrawWard()})",
            5 => $"is.na({Pick(number, truth, "ward")})",
            6 => $"{truth} {equality} {Pick("TRUE", "false", "1", "'0'")}",
            7 => $"cut({number}, {DrawIntervals()}) {equality} 'hiv'",
            8 => $"factor({Pick("ward, c(01, 1)", "levels = c('a b', 01), ward")}) {equality} 01",
            _ => truth,
        };
    }

    private string DrawIntervals() => Pick("c(0, 2, 4)", "c(Inf, -1, 3)", "3:1")
        + Pick(", c(hiv, age)", ", labels = c('age', 'hiv')") + Pick("", ", TRUE", ", right = 0", ", 1, FALSE");

    private string DrawNumber() => Pick("-1", "0", "01", "2.0", "30e-1");

    private string DrawWard() => Pick("1", "01", "'01'", "'a b'", "\"a  b\"");
}
