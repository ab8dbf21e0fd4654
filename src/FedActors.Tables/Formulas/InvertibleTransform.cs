using FedActors.Protocol.Studies;
using FedActors.Tables.Patients;

namespace FedActors.Tables.Formulas;

/// <summary>A function of one column that can be undone, such as <c>log(crp + 1)</c> or <c>age / 10</c>.</summary>
/// <param name="Value">It reads exactly one column.</param>
/// <param name="Invert">Gives a value of the column for a value of the function. It need not lie in the column's range.
/// It is not finite if no such value exists.</param>
public sealed record InvertibleTransform(Expression Value, Func<double, double> Invert)
{
    // The functions that shorten a long tail, each with its inverse.
    private static readonly Dictionary<string, Func<double, double>> Inverses = new()
    {
        ["log"] = Math.Exp,
        ["log2"] = y => Math.Pow(2, y),
        ["log10"] = y => Math.Pow(10, y),
        ["sqrt"] = y => Root(y, exponent: 0.5),
        ["qlogis"] = y => 1 / (1 + Math.Exp(-y)),
    };

    // These can have a value although an argument has none. So a logarithm in them need not suit every patient.
    private static readonly string[] Guards = ["ifelse", "&", "|", "%in%"];

    private static readonly string[] Comparisons =
        ["==", "!=", "<", "<=", ">", ">=", "%in%", "cut", "factor", "as.factor"];

    /// <summary>Whether the whole value is such a function.</summary>
    /// <param name="binder">Has the dictionary of the value.</param>
    public static bool IsInvertible(Expression value, Binder binder) =>
        FindInverse(Expand(value.Name, binder), binder) is not null;

    /// <summary>Whether a value only computes with its columns, and neither compares nor cuts them.</summary>
    /// <inheritdoc cref="IsInvertible" path="/param"/>
    public static bool IsSmooth(Expression value, Binder binder) => IsSmooth(Expand(value.Name, binder));

    /// <summary>The logarithms, roots, reciprocals and logits of single columns in a value, also within its variables.
    /// The logarithm of a product or a ratio counts as that of each factor.</summary>
    /// <inheritdoc cref="IsInvertible" path="/param"/>
    public static IEnumerable<InvertibleTransform> ListNonlinearTransforms(Expression value, Binder binder) =>
        ListCurves(Expand(value.Name, binder), binder);

    private static IEnumerable<InvertibleTransform> ListCurves(Syntax syntax, Binder binder)
    {
        ParsingBudget.Check();
        if (!syntax.IsCall || Guards.Contains(syntax.Token.Text))
            return [];
        if (IsNonlinearTransform(syntax) && FindInverse(syntax, binder) is { } inverse)
            return [new InvertibleTransform(binder.Bind(syntax with { Label = "" }), inverse)];
        var parts = syntax.Arguments.AsEnumerable();
        var isLogarithm = syntax.Token.Text is "log" or "log2" or "log10";
        if (isLogarithm && syntax.Arguments is [var inner] && ListFactors(inner) is [_, _, ..] factors)
            parts = factors.Select(factor => Syntax.Call(syntax.Token, factor));
        return parts.SelectMany(part => ListCurves(part, binder));
    }

    private static bool IsSmooth(Syntax syntax) =>
        !(syntax.IsCall && Comparisons.Contains(syntax.Token.Text)) && syntax.Arguments.All(IsSmooth);

    private static bool IsNonlinearTransform(Syntax call) => Inverses.ContainsKey(call.Token.Text) || call.Calls("^")
        || (call.Calls("/") && IsConstant(call.Arguments[0]));

    private static List<Syntax> ListFactors(Syntax syntax) => syntax switch
    {
        { IsCall: true, Token.Text: "(" or "I" or "*" or "/" } => [.. syntax.Arguments.SelectMany(ListFactors)],
        { IsCall: true, Token.Text: "^", Arguments: [var factor, var exponent] } when IsConstant(exponent) => [factor],
        _ => [syntax],
    };

    // Null unless the syntax has one column, and each call on the way to it can be undone.
    private static Func<double, double>? FindInverse(Syntax syntax, Binder binder)
    {
        ParsingBudget.Check();
        if (!syntax.IsCall)
            return IsConstant(syntax) ? null : y => y;
        if (syntax.Arguments.Where(argument => !IsConstant(argument)).ToList() is not [var inner])
            return null;
        if (InvertCall(syntax, binder) is not { } outerInverse || FindInverse(inner, binder) is not { } innerInverse)
            return null;
        return y => innerInverse(outerInverse(y));
    }

    // Inverts the outermost call; null if it has no inverse. pmin and pmax count as the identity, because the term
    // applies the limit again.
    private static Func<double, double>? InvertCall(Syntax call, Binder binder)
    {
        var function = call.Token.Text;
        if (call.Arguments.Length == 1)
            return function switch
            {
                "(" or "I" or "+" => y => y,
                "-" => y => -y,
                _ => Inverses.GetValueOrDefault(function),
            };
        if (function is "pmin" or "pmax")
            return y => y;
        if (function is not ("+" or "-" or "*" or "/" or "^"))
            return null;
        var isConstantFirst = IsConstant(call.Arguments[0]);
        var constant = binder.Bind(call.Arguments[isConstantFirst ? 0 : 1]).Bind(new Table([], Rows: 1))(0);
        return (function, isConstantFirst) switch
        {
            ("+", _) => y => y - constant,
            ("-", true) => y => constant - y,
            ("-", false) => y => y + constant,
            ("*", _) => y => y / constant,
            ("/", true) => y => constant / y,
            ("/", false) => y => y * constant,
            ("^", false) when constant is < 1 and not 0 => y => Root(y, constant),
            _ => null,
        };
    }

    private static double Root(double power, double exponent) => Math.Pow(Math.Max(0, power), 1 / exponent);

    private static bool IsConstant(Syntax syntax) =>
        syntax is not { IsName: true, Token.Text: not "NA" } && syntax.Arguments.All(IsConstant);

    // Parses the text, and replaces each variable with its definition.
    private static Syntax Expand(string text, Binder binder) =>
        Expand(Parser.Parse(binder.Source with { Text = text }), binder);

    private static Syntax Expand(Syntax syntax, Binder binder)
    {
        if (syntax.IsName && binder.Dictionary.Find(syntax.Token.Text) is DerivedColumn variable)
            return Expand($"({variable.Definition.Is})", binder);
        if (!syntax.IsCall)
            return syntax;
        return Syntax.Call(syntax.Token, [.. syntax.Arguments.Select(argument => Expand(argument, binder))]);
    }
}
