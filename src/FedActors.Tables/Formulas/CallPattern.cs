namespace FedActors.Tables.Formulas;

/// <summary>Translates calls by an example, such as <c>np.log1p(crp)</c> to <c>log(crp + 1)</c>. Each argument of the
/// first text stands for any argument, unless it calls a function other than <c>c</c>.</summary>
internal sealed class CallPattern(string written, string here)
{
    // A static initialiser creates the patterns, and must not parse within a reading budget.
    private Syntax Written => field ??= Parse(written);

    private Syntax Here => field ??= Parse(here);

    /// <summary>Null if the call has another form.</summary>
    public Syntax? Translate(Syntax call)
    {
        if (!call.Calls(Written.Token.Text))
            return null;
        var arguments = new Dictionary<string, Syntax>();
        return Match(Written, call, arguments) ? Fill(Here, arguments, call.Position) : null;
    }

    private static Syntax Parse(string text) => Parser.ParseAsWritten(new ExpressionSource(text, Key: "", Example: ""));

    private static bool Match(Syntax pattern, Syntax syntax, Dictionary<string, Syntax> arguments)
    {
        if (pattern.Label != syntax.Label)
            return false;
        if (!pattern.IsCall || pattern.IsOperator || pattern.Calls("c"))
            return arguments.TryAdd($"{pattern.WithoutLabel}", syntax);
        return syntax.Calls(pattern.Token.Text) && syntax.Arguments.Length == pattern.Arguments.Length
            && pattern.Arguments.Zip(syntax.Arguments).All(pair => Match(pair.First, pair.Second, arguments));
    }

    private static Syntax Fill(Syntax pattern, Dictionary<string, Syntax> arguments, int index)
    {
        if (arguments.TryGetValue($"{pattern.WithoutLabel}", out var argument))
            return Adapt(argument, pattern) with { Label = pattern.Label };
        var token = pattern.Token with { At = index };
        if (!pattern.IsCall)
            return pattern with { Token = token };
        var parts = pattern.Arguments.Select(part => Fill(part, arguments, index));
        if (pattern.IsOperator)
            parts = parts.Select(part => part.Parenthesize());
        return Syntax.Call(token, [.. parts]) with { Label = pattern.Label };
    }

    // For patsy, Treatment(2) names the value 2.
    private static Syntax Adapt(Syntax argument, Syntax pattern) =>
        pattern.Token.Kind == TokenKind.Text && argument.Token.Kind == TokenKind.Number
            ? new Syntax(argument.Token with { Kind = TokenKind.Text })
            : argument;
}
