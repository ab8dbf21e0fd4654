using System.Globalization;
using FedActors.Core.Dictionaries;
using FedActors.Protocol.Faults;

namespace FedActors.Tables.Formulas;

/// <summary>Reads and writes the text of an expression or a formula.</summary>
public static class ExpressionText
{
    private const string Usage = "Write a column, or an expression such as plogis(0.04 * age - 5).";

    /// <inheritdoc cref="Normalise" path="/exception"/>
    public static Syntax Parse(string text) => Parser.Parse(new ExpressionSource(text, "variables", Usage));

    /// <summary>The arguments of a text such as <c>Surv(days, died)</c>. Empty unless it calls this function.</summary>
    /// <inheritdoc cref="Normalise" path="/exception"/>
    public static string[] ListArguments(string text, string function)
    {
        if (ListNames(text).FirstOrDefault() != function)
            return [];
        var call = Parse(text);
        return call.Calls(function) ? [.. call.Arguments.Select(argument => $"{argument}")] : [];
    }

    /// <summary>The text as R writes it. Spaces and other layout cannot hide a part of it.</summary>
    /// <exception cref="FaultException">FA-1070: the text cannot be parsed.</exception>
    public static string Normalise(string text) => $"{Parse(text)}";

    /// <summary>As <see cref="Normalise"/>, with readable labels instead of names and logical operators.</summary>
    /// <param name="label">Gives null to keep a name.</param>
    /// <inheritdoc cref="Normalise" path="/exception"/>
    public static string FormatWithLabels(string text, Func<string, string?> label) =>
        Parse(text).Format(token => token.Kind == TokenKind.Name ? label(token.Text) : GetOperatorLabel(token.Text));

    /// <summary>All names in a text, whether it can be parsed or not.</summary>
    public static IEnumerable<string> ListNames(string text) =>
        Token.Split(text).Where(token => token.Kind == TokenKind.Name).Select(token => token.Text);

    /// <summary>Reads a setting that holds a column's name, or an expression.</summary>
    /// <param name="key">The setting's key below <c>job</c>, for faults.</param>
    /// <exception cref="FaultException">FA-1070, with the place in the text.</exception>
    public static Expression Read(string text, string key, DataDictionary dictionary)
    {
        text = QuoteIfDeclared(text, dictionary);
        var source = new ExpressionSource(text, key, Usage);
        var expression = new Binder(source, dictionary).Bind(SyntaxSuggestion.Read(source, dictionary));
        return expression.Columns.IsEmpty ? throw source.Refuse(0, $"'{text}' reads no column.") : expression;
    }

    /// <summary>The text that <see cref="Read"/> parses: a declared name needs no backticks.</summary>
    public static string QuoteIfDeclared(string text, DataDictionary dictionary) =>
        dictionary.Entries.Any(entry => entry.Name == text) ? Syntax.QuoteName(text) : text;

    /// <summary>As <see cref="Read"/>, for a value that divides the patients into groups.</summary>
    public static Expression ReadCategory(string text, string key, DataDictionary dictionary) =>
        new Binder(new ExpressionSource(text, key, Usage), dictionary)
            .MakeCategory(Read(text, key, dictionary), index: 0);

    /// <summary>The text without a call around it that changes no value, such as <c>I()</c>.</summary>
    public static string Unwrap(string text) => Parse(text) switch
    {
        { Token.Text: "relevel", Arguments: [var category, ..] } => Unwrap($"{category.WithoutLabel}"),
        { Token.Text: "I" or "(" or "factor" or "as.factor", Arguments: [var inner, ..] } => $"{inner.WithoutLabel}",
        _ => text,
    };

    /// <summary>The operator and the number of a text such as <c>age > 45</c>; null for any other text.</summary>
    internal static (string Sign, string Number)? ParseThreshold(string text)
    {
        if (Parse(Unwrap(text)) is not { Token.Text: "<" or "<=" or ">" or ">=", Arguments: [var column, var end] } cut)
            return null;
        var isNumber = double.TryParse($"{end}", CultureInfo.InvariantCulture, out _);
        return column.IsName && isNumber ? (cut.Token.Text, $"{end}") : null;
    }

    private static string? GetOperatorLabel(string symbol) => symbol switch
    {
        "!" => "not ",
        "&" => "and",
        "|" => "or",
        "==" => "is",
        "!=" => "is not",
        "%in%" => "is one of",
        "~" => "explained by",
        _ => null,
    };
}
