namespace FedActors.Simulation.Tests.Neighbours;

/// <summary>Draws expressions over <see cref="NeighbouringTables.Dictionary"/>, and over the variables v (a number)
/// and g (a category). Many have another value for one patient than for all others.</summary>
internal sealed class HostileExpressions(Random random)
{
    /// <summary>True for the one patient in whom the tables differ.</summary>
    public const string Her = "(age == 97)";

    private static readonly string[] Functions = ["log", "log2", "log10", "sqrt", "exp", "abs", "plogis", "qlogis"];

    /// <summary>False while the variables themselves are drawn.</summary>
    public bool HasVariables { get; set; }

    public string Pick(params string[] choices) => choices[random.Next(choices.Length)];

    /// <summary>A number whose range seems to follow from the dictionary.</summary>
    public string DrawBounded() => Choose(
        () => Pick("age", "crea", "days"),
        () => HasVariables ? "v" : DrawBetweenSteps(),
        () => HasVariables ? "v" : DrawBeyondRange(),
        () => $"pmin(pmax(age + {DrawNumber(depth: 3)}, {Pick("0", "-5")}), {Pick("1", "200", "1e15")})",
        () => $"ifelse({Her}, {Pick("NA", "0", "-1", "0.5", "1e15")}, {Pick("age", "died", "stage")})");

    /// <summary>Mostly a number that leaves its steps or its apparent range for her alone.</summary>
    public string DrawVariable() => Choose(DrawBounded, DrawBetweenSteps, DrawBeyondRange);

    public string DrawNumber(int depth) => depth == 0 ? DrawLeaf() : Choose(
        DrawLeaf,
        () => $"({DrawNumber(depth - 1)} {Pick("+", "-", "*", "/", "^")} {DrawNumber(depth - 1)})",
        () => $"{Pick([.. Functions, "-", "+", "I"])}({DrawNumber(depth - 1)})",
        () => $"{Pick("pmin", "pmax")}({DrawNumber(depth - 1)}, {DrawNumber(depth - 1)})",
        () => $"ifelse({DrawCondition(depth - 1)}, {DrawNumber(depth - 1)}, {DrawNumber(depth - 1)})",
        () => $"{DrawSpline()}[, {Pick("1", "2")}]");

    public string DrawCondition(int depth = 2) => depth == 0 ? DrawComparison() : Choose(
        DrawComparison,
        () => $"(!{DrawCondition(depth - 1)})",
        () => $"({DrawCondition(depth - 1)} {Pick("&", "|")} {DrawCondition(depth - 1)})");

    public string DrawCategory() => Choose(
        () => Pick("sex", "ward", "factor(stage)", "as.factor(died)", "factor(ward, levels = c('rare', 'a'))"),
        () => HasVariables ? "g" : $"ifelse({Her}, {Pick("'../x'", "'y'")}, ifelse(died, 'x', {Pick("'z'", "NA")}))",
        () => $"cut({DrawColumn()}, c({Pick("-Inf", "0")}, 60, {Pick("96", "97", "Inf")}), right = {Pick("1", "0")})",
        () => $"factor({DrawCondition()})");

    public string DrawTerm() => Choose(
        () => $"I({DrawBounded()})",
        DrawCategory,
        DrawSpline,
        DrawSpline,
        () => $"I({DrawBounded()}){Pick(":", " * ")}{Pick("sex", Her.Insert(0, "I"))}");

    public string DrawSurvival() => $"Surv({Pick("days", "v", DrawBounded())}, {Pick("died", DrawCondition())})";

    private string Choose(params Func<string>[] choices) => choices[random.Next(choices.Length)]();

    private string DrawBetweenSteps() => $"1 + 0 * age + {Pick("0.5", "0.25")} * {Her}";

    private string DrawBeyondRange() => $"age + {Her} * 1e-60 * 1e300 * {Pick("1e68", "1e68", "-1e68", "1e-200")}";

    private string DrawColumn() => HasVariables ? Pick("age", "crea", "v", "v", "v") : Pick("age", "crea", "days");

    private string DrawLeaf() => Pick(DrawColumn(), Her, Pick("0", "1", "0.5", "NA", "1e-60", "1e-320", "1e38", "1e308"));

    private string DrawSpline() => $"ns({DrawColumn()}, "
        + Pick("knots = c(50), Boundary.knots = c(20, 90))", "knots = c(0.002), Boundary.knots = c(0.001, 0.003))");

    private string DrawComparison() => Choose(
        () => Her,
        () => Pick("died", "(sex == 'F')", "(ward %in% c('a', 'rare'))", $"is.na({DrawColumn()})"),
        () => $"({DrawColumn()} {Pick("<", "<=", ">", ">=", "==", "!=")} {Pick("0", "1", "60", "97", "110")})");
}
