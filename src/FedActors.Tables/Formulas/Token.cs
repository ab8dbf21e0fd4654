using System.Text.RegularExpressions;
using FedActors.Protocol.Studies;

namespace FedActors.Tables.Formulas;

public enum TokenKind { Name, Number, Text, Symbol, End }

/// <summary>One word of a filter or a formula.</summary>
/// <param name="Text">Without its quotes.</param>
/// <param name="At">The place of its first character, from 0.</param>
public sealed partial record Token(TokenKind Kind, string Text, int At)
{
    /// <summary>The sign of a product within a variable's name. There, a star would make a pattern.</summary>
    internal const string Times = "×";

    /// <summary>All tokens of a text, and then one of the kind End. An unknown character becomes a symbol.</summary>
    public static List<Token> Split(string text)
    {
        var tokens = new List<Token>();
        foreach (Match match in Pattern().Matches(text))
        {
            ParsingBudget.Check();
            var kind = Enum.GetValues<TokenKind>().First(tokenKind => match.Groups[$"{tokenKind}"].Success);
            var word = match.Groups[$"{kind}"].Value;
            var meaning = match.Value switch
            {
                "**" => "^",                                                    // R reads Python's sign of a power too
                Times => "*",
                _ => word,
            };
            tokens.Add(new Token(kind, meaning, match.Index));
        }
        tokens.Add(new Token(TokenKind.End, "", text.Length));
        return tokens;
    }

    public bool IsSymbol(string symbol) => Kind == TokenKind.Symbol && Text == symbol;

    [GeneratedRegex("""
        (?<Number>([0-9]+\.?[0-9]*|\.[0-9]+)([eE][-+]?[0-9]+)?)
        | (?<Name>[\p{L}_][\w.]*|\.) | `(?<Name>[^`]+)`
        | '(?<Text>[^']*)' | "(?<Text>[^"]*)"
        | (?<Symbol>%in%|\*\*|[<>=!]=|\S)
        """, RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Pattern();
}
