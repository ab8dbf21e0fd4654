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

/// <summary>Turns a text into its <see cref="Syntax"/>. It knows no column.</summary>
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

    /// <summary>The syntax, with each accepted one of the <see cref="AlternativeSyntax"/> in ours.</summary>
    /// <exception cref="FaultException">FA-1070, with the place in the text.</exception>
    public static Syntax Read(ExpressionSource source) => AlternativeSyntax.Translate(ReadAsWritten(source));

    /// <inheritdoc cref="Read" path="/exception"/>
    internal static Syntax ReadAsWritten(ExpressionSource source)
    {
        var parser = new Parser(source);
        var syntax = parser.ReadExpression(weakest: 1, level: 0);
        if (parser.Next.IsSymbol("="))
            throw source.Refuse(parser.Next.At, "A comparison needs ==, but the text has '='.");
        return parser.Next.Kind == TokenKind.End ? syntax : throw parser.Unexpected("an operator");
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

    private Syntax ReadExpression(int weakest, int level)
    {
        ParsingBudget.CheckDepth(level);
        var left = ReadOperand(level);
        while (FindPrecedence(Next) is var precedence && precedence >= weakest)
        {
            var sign = Take();
            // Only powers group from the right.
            var right = ReadExpression(sign.Text == "^" ? precedence : precedence + 1, level + 1);
            left = Syntax.Call(sign, left, right);
        }
        return left;
    }

    private Syntax ReadOperand(int level)
    {
        if (Next.IsSymbol("-") || Next.IsSymbol("+"))
            return Syntax.Call(Take(), ReadExpression(SignPrecedence, level + 1));
        if (Next.IsSymbol("!"))
            return Syntax.Call(Take(), ReadExpression(NotPrecedence, level + 1));
        var primary = ReadPrimary(level);
        if (!Next.IsSymbol("["))
            return primary;
        var bracket = Take();
        Expect(",");
        var column = Next.Kind == TokenKind.Number ? new Syntax(Take()) : throw Unexpected("the number of a column");
        Expect("]");
        return Syntax.Call(bracket, primary, column);
    }

    private Syntax ReadPrimary(int level)
    {
        if (Next.IsSymbol("("))
        {
            var brackets = Syntax.Call(Take(), ReadExpression(weakest: 1, level + 1));
            Expect(")");
            return brackets;
        }
        // A list of Python.
        if (Next.IsSymbol("["))
            return Syntax.Call(Take() with { Kind = TokenKind.Name, Text = "c" }, ReadArguments("]", level));
        if (Next.Kind is TokenKind.Symbol or TokenKind.End)
            throw Unexpected("a column or a value");
        var token = Take();
        if (token.Kind != TokenKind.Name || !TryTake("("))
            return new Syntax(token);
        // Otherwise, `+`(a) would pass for the operator.
        if (Syntax.QuoteName(token.Text) != token.Text)
            throw _source.Refuse(token.At, $"'{token.Text}' is not a function.");
        return Syntax.Call(token, ReadArguments(")", level));
    }

    private ImmutableArray<Syntax> ReadArguments(string end, int level)
    {
        var arguments = ImmutableArray.CreateBuilder<Syntax>();
        while (!TryTake(end))
        {
            if (arguments.Count > 0 && !TryTake(","))
                throw Unexpected($"',' or '{end}'");
            arguments.Add(ReadArgument(level + 1));
        }
        return arguments.ToImmutable();
    }

    private Syntax ReadArgument(int level)
    {
        if (Next.Kind != TokenKind.Name || !_tokens[_next + 1].IsSymbol("="))
            return ReadExpression(weakest: 1, level);
        var label = Take().Text;
        Take();
        return ReadExpression(weakest: 1, level) with { Label = label };
    }

    private Token Take() => _tokens[_next++];

    private bool TryTake(string symbol)
    {
        if (!Next.IsSymbol(symbol))
            return false;
        _next++;
        return true;
    }

    private void Expect(string symbol)
    {
        if (!TryTake(symbol))
            throw Unexpected($"'{symbol}'");
    }

    private FaultException Unexpected(string expected)
    {
        var instead = Next.Kind == TokenKind.End ? "ends" : $"has '{Next.Text}'";
        return _source.Refuse(Next.At, $"The text needs {expected} here, but {instead}.");
    }
}
