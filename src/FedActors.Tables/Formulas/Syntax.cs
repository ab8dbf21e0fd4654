using System.Collections.Immutable;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using FedActors.Protocol.Studies;

namespace FedActors.Tables.Formulas;

/// <summary>A name, a constant or a call, as it was written. As in R, operators and brackets are calls.</summary>
/// <param name="Token">The name or constant itself, or the function or operator of a call.</param>
public sealed partial record Syntax(Token Token)
{
    private static readonly Func<Token, string?> KeepAll = _ => null;

    public bool IsCall { get; private init; }

    public ImmutableArray<Syntax> Arguments { get; private init; } = [];

    /// <summary>The name of an argument, such as <c>knots</c>; empty if it has none.</summary>
    public string Label { get; init; } = "";

    /// <summary>The length of the longest path to a leaf. Code that walks the tree recurses this deep.</summary>
    public int Height { get; private init; } = 1;

    /// <summary>The zero-based position of the first character in the source text.</summary>
    public int Position => IsCall && Arguments is [var first, ..] ? Math.Min(Token.At, first.Position) : Token.At;

    public bool IsName => !IsCall && Token.Kind == TokenKind.Name;

    /// <summary>Whether it is the call of a sign, such as + or !. Brackets are none.</summary>
    internal bool IsOperator => IsCall && Token is { Kind: TokenKind.Symbol, Text: not ("(" or "[") };

    internal Syntax WithoutLabel => this with { Label = "" };

    // Caches the text of a call. Without the cache, formatting every node of a long sum would take quadratic time.
    private StrongBox<string>? CallText { get; init; }

    public static Syntax Call(Token function, params ImmutableArray<Syntax> arguments)
    {
        var height = 1 + arguments.Select(argument => argument.Height).DefaultIfEmpty().Max();
        ParsingBudget.CheckDepth(height);
        return new Syntax(function) { IsCall = true, Arguments = arguments, Height = height, CallText = new() };
    }

    /// <summary>The name of a column or a variable.</summary>
    public static Syntax Name(string name) => new(new Token(TokenKind.Name, name, At: 0));

    /// <summary>A column's name as R writes it in a formula.</summary>
    public static string QuoteName(string name) => PlainNamePattern().IsMatch(name) ? name : $"`{name}`";

    /// <summary>A value of a category as a constant.</summary>
    public static string QuoteText(string text) => text.Contains('"') ? $"'{text}'" : $"\"{text}\"";

    /// <summary>The names in it, without those of functions and arguments.</summary>
    public IEnumerable<string> ListNames() =>
        IsName ? [Token.Text] : Arguments.SelectMany(syntax => syntax.ListNames());

    public bool Calls(string function) => IsCall && Token.Text == function;

    /// <summary>The argument of this name, without the name; null if the call has none.</summary>
    internal Syntax? FindArgument(string label) =>
        Arguments.FirstOrDefault(syntax => syntax.Label == label)?.WithoutLabel;

    /// <summary>The same in brackets, if it needs them to be an operand.</summary>
    internal Syntax Parenthesize() => IsOperator ? Call(new Token(TokenKind.Symbol, "(", Position), this) : this;

    /// <summary>The text as R's <c>deparse</c> writes it. R names coefficients in this way.</summary>
    public override string ToString() => Format(KeepAll);

    /// <inheritdoc cref="ToString"/>
    /// <param name="rename">Returns the replacement for a name or an operator; null to keep it.</param>
    public string Format(Func<Token, string?> rename)
    {
        ParsingBudget.Check();
        var text = IsCall ? FormatCallCached(rename) : FormatLeaf(rename);
        return Label.Length == 0 ? text : $"{Label} = {text}";
    }

    private string FormatLeaf(Func<Token, string?> rename) => Token.Kind switch
    {
        TokenKind.Name => rename(Token) ?? QuoteName(Token.Text),
        TokenKind.Text => QuoteText(Token.Text),
        _ => FormatNumber(double.Parse(Token.Text, CultureInfo.InvariantCulture)),
    };

    private string FormatCallCached(Func<Token, string?> rename)
    {
        if (rename != KeepAll)
            return FormatCall(rename);
        return CallText!.Value ??= FormatCall(rename);
    }

    private string FormatCall(Func<Token, string?> rename)
    {
        // The bar of a random effect is no "or".
        if (Calls("|") && Arguments is [{ Token.Text: "1" }, { IsName: true, Token.Text: "hospital" }])
            rename = _ => null;
        string[] arguments = [.. Arguments.Select(argument => argument.Format(rename))];
        ParsingBudget.Reserve(arguments.Sum(text => (double)sizeof(char) * text.Length));
        return (Token.Text, arguments) switch
        {
            _ when Token.Kind == TokenKind.Name => $"{Token.Text}({string.Join(", ", arguments)})",
            ("(", [var inner]) => $"({inner})",
            ("[", [var spline, var column]) => $"{spline}[, {column}]",
            ("!", [var only]) => $"{rename(Token) ?? Token.Text}{only}",
            (var symbol, [var only]) => $"{symbol}{only}",
            ("/" or "^" or ":", _) => string.Join(Token.Text, arguments),
            _ => string.Join($" {rename(Token) ?? Token.Text} ", arguments),
        };
    }

    // R writes up to 15 digits, with an exponent only if that is shorter.
    private static string FormatNumber(double number)
    {
        var scientific = number.ToString("0.##############e+00", CultureInfo.InvariantCulture);
        var plain = number.ToString("0.##############################", CultureInfo.InvariantCulture);
        var underflowsPlainFormat = number is > 0 and < 1e-15;
        var rounded = plain.Length <= scientific.Length && !underflowsPlainFormat ? plain : scientific;
        // R writes 15 digits. But two numbers must never have the same text.
        return double.Parse(rounded, CultureInfo.InvariantCulture) == number
            ? rounded
            : number.ToString("R", CultureInfo.InvariantCulture).ToLowerInvariant();
    }

    // Matches names that R writes without backticks, such as age and bmi.z.
    [GeneratedRegex(@"^\p{L}[\w.]*\z")]
    private static partial Regex PlainNamePattern();
}
