//  The language of filters and formulas, a part of R
//      expression = operand { operator operand }
//      operand    = ( "-" | "+" | "!" ) expression | primary [ "[," number "]" ]
//      primary    = number | text | name | name "(" arguments ")" | "[" arguments "]" | "(" expression ")"
//      arguments  = [ argument { "," argument } ]
//      argument   = [ name "=" ] expression
//  Source:   The R Language Definition, 10.4 (precedence); Pratt, POPL 1973.
//  Limits:   another party writes the text. ParsingBudget limits its cost and its depth.

using System.Collections.Immutable;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Tables.Formulas;

/// <summary>A Pratt parser that turns a text into its <see cref="Syntax"/>. Column names are resolved later, by
/// <see cref="Binder"/>.</summary>
public sealed class Parser
{
    private const int NotPrecedence = 4, SignPrecedence = 10;

    private readonly ExpressionSource _source;
    private readonly List<Token> _tokens;
    private int _next;

    private Parser(ExpressionSource source)
    {
        _source = source;
        _tokens = Token.Split(source.Text);
    }

    private Token Next => _tokens[_next];

    /// <summary>Parses the text, and translates each accepted <see cref="AlternativeSyntax"/> into the canonical
    /// syntax.</summary>
    /// <exception cref="FaultException">FA-1070, with the place in the text.</exception>
    public static Syntax Parse(ExpressionSource source) => AlternativeSyntax.Translate(ParseAsWritten(source));

    /// <inheritdoc cref="Parse" path="/exception"/>
    internal static Syntax ParseAsWritten(ExpressionSource source)
    {
        var parser = new Parser(source);
        var syntax = parser.ReadExpression(minPrecedence: 1, depth: 0);
        if (parser.Next.IsSymbol("="))
            throw source.Refuse(parser.Next.At, "A comparison needs ==, but the text has '='.");
        return parser.Next.Kind == TokenKind.End ? syntax : throw parser.CreateUnexpectedTokenFault("an operator");
    }

    // 0 for a token that is not an operator.
    private static int FindPrecedence(Token token) => token.Kind != TokenKind.Symbol ? 0 : token.Text switch
    {
        "~" => 1,
        "|" => 2,
        "&" => 3,
        "==" or "!=" or "<" or "<=" or ">" or ">=" => 5,
        "+" or "-" => 6,
        "*" or "/" => 7,
        "%in%" => 8,
        ":" => 9,
        "^" => 11,
        _ => 0,
    };

    private Syntax ReadExpression(int minPrecedence, int depth)
    {
        ParsingBudget.CheckDepth(depth);
        var left = ReadOperand(depth);
        while (FindPrecedence(Next) is var precedence && precedence >= minPrecedence)
        {
            var operatorToken = Consume();
            // Only powers group from the right.
            var right = ReadExpression(operatorToken.Text == "^" ? precedence : precedence + 1, depth + 1);
            left = Syntax.Call(operatorToken, left, right);
        }
        return left;
    }

    private Syntax ReadOperand(int depth)
    {
        if (Next.IsSymbol("-") || Next.IsSymbol("+"))
            return Syntax.Call(Consume(), ReadExpression(SignPrecedence, depth + 1));
        if (Next.IsSymbol("!"))
            return Syntax.Call(Consume(), ReadExpression(NotPrecedence, depth + 1));
        var primary = ReadPrimary(depth);
        if (!Next.IsSymbol("["))
            return primary;
        var bracket = Consume();
        Expect(",");
        var column = Next.Kind == TokenKind.Number
            ? new Syntax(Consume())
            : throw CreateUnexpectedTokenFault("a column number");
        Expect("]");
        return Syntax.Call(bracket, primary, column);
    }

    private Syntax ReadPrimary(int depth)
    {
        if (Next.IsSymbol("("))
        {
            var brackets = Syntax.Call(Consume(), ReadExpression(minPrecedence: 1, depth + 1));
            Expect(")");
            return brackets;
        }
        // A Python list, [a, b], becomes c(a, b).
        if (Next.IsSymbol("["))
            return Syntax.Call(Consume() with { Kind = TokenKind.Name, Text = "c" }, ReadArguments("]", depth));
        if (Next.Kind is TokenKind.Symbol or TokenKind.End)
            throw CreateUnexpectedTokenFault("a column or a value");
        var token = Consume();
        if (token.Kind != TokenKind.Name || !TryConsume("("))
            return new Syntax(token);
        // Otherwise, `+`(a) would pass for the operator.
        if (Syntax.QuoteName(token.Text) != token.Text)
            throw _source.Refuse(token.At, $"'{token.Text}' is not a function.");
        return Syntax.Call(token, ReadArguments(")", depth));
    }

    private ImmutableArray<Syntax> ReadArguments(string end, int depth)
    {
        var arguments = ImmutableArray.CreateBuilder<Syntax>();
        while (!TryConsume(end))
        {
            if (arguments.Count > 0 && !TryConsume(","))
                throw CreateUnexpectedTokenFault($"',' or '{end}'");
            arguments.Add(ReadArgument(depth + 1));
        }
        return arguments.ToImmutable();
    }

    private Syntax ReadArgument(int depth)
    {
        if (Next.Kind != TokenKind.Name || !_tokens[_next + 1].IsSymbol("="))
            return ReadExpression(minPrecedence: 1, depth);
        var label = Consume().Text;
        Consume();
        return ReadExpression(minPrecedence: 1, depth) with { Label = label };
    }

    private Token Consume() => _tokens[_next++];

    private bool TryConsume(string symbol)
    {
        if (!Next.IsSymbol(symbol))
            return false;
        _next++;
        return true;
    }

    private void Expect(string symbol)
    {
        if (!TryConsume(symbol))
            throw CreateUnexpectedTokenFault($"'{symbol}'");
    }

    private FaultException CreateUnexpectedTokenFault(string expected)
    {
        var instead = Next.Kind == TokenKind.End ? "the text ends" : $"found '{Next.Text}'";
        return _source.Refuse(Next.At, $"Expected {expected} here, but {instead}.");
    }
}
