namespace FedActors.Attacks.Tests.Neighbours;

/// <summary>Draws expressions over <see cref="NeighbouringTables.Dictionary"/>, and over the variables v (a number)
/// and g (a category). Many have another value for one patient than for all others.</summary>
internal sealed class HostileExpressions
{
    private static readonly string[] Functions =
        ["log", "log2", "log10", "sqrt", "exp", "abs", "plogis", "qlogis", "-", "+", "I"];

    // The limits of a double, of its square and of a float, and numbers that round to nothing.
    private static readonly string[] Limits = ["1.7e308", "1.7e308", "1e307", "1e155", "1e39", "1e-320"];

    private readonly Random _random;
    private readonly bool _hasLevels;                                           // v has so few steps
    private readonly bool _hasFineStep;
    private readonly bool _hasVariables;

    public HostileExpressions(Random random)
    {
        _random = random;
        Category = DrawCategory();
        _hasLevels = random.Next(3) == 0;
        _hasFineStep = !_hasLevels && random.Next(4) > 0;
        Number = _hasLevels ? DrawBetweenSteps() : Choose(DrawBounded, DrawBeyondRange, DrawBeyondRange);
        _hasVariables = true;
    }

    /// <summary>The definition of v. Mostly, it leaves its steps or its apparent range for her alone.</summary>
    public string Number { get; }

    /// <summary>The step of v.</summary>
    public string Step => _hasFineStep ? "0.001" : "1";

    /// <summary>The definition of g.</summary>
    public string Category { get; }

    /// <summary>A number whose range seems to follow from the dictionary.</summary>
    public string DrawBounded() => Choose(
        () => Pick("age", "crea", "days", "dose"),
        () => _hasVariables ? "v" : DrawBetweenSteps(),
        () => _hasVariables ? "v" : DrawBeyondRange(),
        () => $"pmin(pmax(age + {DrawNumber(depth: 2)}, {Pick("0", "-5")}), {Pick("1", "200", "1e15")})",
        () => $"ifelse({DrawHer()}, {Pick("NA", "0", "-1", "0.5", "1e15")}, {Pick("age", "died", "stage")})");

    public string DrawNumber(int depth) => depth == 0 ? DrawLeaf() : Choose(
        () => $"({DrawNumber(depth - 1)} {Pick("+", "-", "*", "/", "^")} {DrawNumber(depth - 1)})",
        () => $"{Pick(Functions)}({DrawNumber(depth - 1)})",
        () => $"{Pick(Functions)}({DrawNumber(depth - 1)})",
        () => $"{Pick("pmin", "pmax")}({DrawNumber(depth - 1)}, {DrawNumber(depth - 1)})",
        () => $"ifelse({DrawCondition(depth - 1)}, {DrawNumber(depth - 1)}, {DrawNumber(depth - 1)})",
        () => $"{DrawSpline()}[, {Pick("1", "2")}]");

    public string DrawCondition(int depth = 2) => depth == 0 ? DrawComparison() : Choose(
        DrawComparison,
        () => $"(!{DrawCondition(depth - 1)})",
        () => $"({DrawCondition(depth - 1)} {Pick("&", "|")} {DrawCondition(depth - 1)})");

    /// <summary>Most filters keep her, because a patient who is left out attacks little.</summary>
    public string DrawFilter() => Choose(DrawHer, () => DrawCondition(), () => $"{DrawHer()} | {DrawCondition()}");

    public string DrawCategory() => Choose(
        () => Pick("sex", "ward", "factor(stage)", "as.factor(died)", "factor(ward, levels = c('rare', 'a'))"),
        () => Pick("hospital", "factor(hospital, levels = c('b', 'a'))", "relevel(ward, ref = 'rare')"),
        () => _hasLevels ? Pick("factor(v)", "factor(v, levels = c(2, 1))") : DrawTexts(),
        () => _hasVariables ? "g" : DrawTexts(),
        DrawCut,
        () => $"factor({DrawCondition()})");

    /// <summary>A category. Her level may look like a path that leaves its folder.</summary>
    public string DrawTexts() =>
        $"ifelse({DrawHer()}, {Pick("'../x'", "'/x'", "'y'")}, ifelse(died, 'x', {Pick("'z'", "NA")}))";

    /// <summary>The right side of a formula.</summary>
    public string DrawTerms() => Choose(
        DrawTerm,
        DrawTerm,
        () => $"{DrawTerm()} + {DrawTerm()}",
        () => $"{DrawTerm()} + {Pick($"offset({DrawBounded()})", "1", "0", "strata(sex)", "(1 | hospital)")}",
        () => $"{DrawTerm()}{Pick(":", " * ")}{Pick("sex", $"I{DrawHer()}")}",
        () => $"({DrawTerm()} + sex)^2 {Pick("", "- sex")}");

    public string DrawSurvival()
    {
        var entry = Pick("", "", "", "", "stage, ");
        return $"Surv({entry}{Pick("days", "v", "v", "v", DrawBounded())}, {Pick("died", DrawCondition())})";
    }

    /// <summary>A variable with few steps is often both the time and the group.</summary>
    public string DrawCurves()
    {
        var groups = Pick("1", "stage", DrawCategory(), $"sex + {DrawCategory()}");
        return $"{DrawSurvival()} ~ {(_hasLevels ? Pick("v", "v", "v", groups) : groups)}";
    }

    private string Pick(params string[] choices) => choices[_random.Next(choices.Length)];

    private string Choose(params Func<string>[] choices) => choices[_random.Next(choices.Length)]();

    // No other patient has this age or this ward.
    private string DrawHer() => Pick("(age == 97)", "(age == 97)", "(90 < age)", "(age > 96 | ward == 'rare')");

    private string DrawTerm() => Choose(() => $"I({DrawBounded()})", DrawCategory, DrawSpline, DrawSpline);

    // A sum of conditions would not do, because all its values are known, and become levels.
    private string DrawBetweenSteps() => $"{Pick("stage", "pmin(stage, 2)")} + {Pick("0.5", "0.25")} * {DrawHer()}";

    // A range has the precision of a float, in which the first product is 0.
    private string DrawBeyondRange() =>
        $"{Pick("age", "dose")} {Pick("+", "-")} {DrawHer()} * 1e-60 * 1e60 * {Pick(Limits)}";

    private string DrawColumn() => _hasVariables ? Pick("age", "crea", "dose", "v", "v") : Pick("age", "crea", "dose");

    private string DrawLeaf() => Pick(DrawColumn(), DrawHer(), Pick("0", "1", "0.5", "NA"), Pick(Limits));

    private string DrawTruth() => Pick("TRUE", "true", "1", "FALSE", "false", "0");

    private string DrawCut()
    {
        var breaks = $"c({Pick("-Inf", "0")}, 60, {Pick("96", "97", "Inf")})";
        var more = Pick($"right = {DrawTruth()}", $"include.lowest = {DrawTruth()}", "labels = c('low', 'high')");
        return $"cut({Pick("", "x = ")}{DrawColumn()}, {Pick("", "breaks = ")}{breaks}, {more})";
    }

    // The closest knots that a step allows give the steepest slopes.
    private string DrawSpline()
    {
        var column = _hasVariables ? Pick("v", "v", DrawColumn()) : DrawColumn();
        var hasFineStep = column == "dose" || column == "v" && _hasFineStep;
        var closest = hasFineStep ? "c(0.002), Boundary.knots = c(0.001, 0.003)" : "c(2), Boundary.knots = c(1, 3)";
        return $"ns({column}, knots = {Pick(closest, closest, "c(50), Boundary.knots = c(20, 90)")})";
    }

    private string DrawComparison() => Choose(
        DrawHer,
        () => Pick("(sex == 'F')", "(ward %in% c('a', 'rare'))", "(hospital != 'b')", $"is.na({DrawColumn()})"),
        () => Pick("died", $"(died != {DrawTruth()})", $"(died == {DrawTruth()})"),
        () => $"({DrawColumn()} {Pick("<", "<=", ">", ">=", "==", "!=")} {Pick("0", "1", "60", "97", "110")})");
}
