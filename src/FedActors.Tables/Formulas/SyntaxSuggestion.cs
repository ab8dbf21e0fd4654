using FedActors.Core.Dictionaries;
using FedActors.Protocol.Studies;

namespace FedActors.Tables.Formulas;

/// <summary>A part of a text, with what a <see cref="Proposal"/> needs to know of its surroundings.</summary>
/// <param name="IsTerm">Whether + and * join terms here, and do not compute.</param>
/// <param name="Whole">The whole formula, filter or expression.</param>
internal sealed record FormulaPart(Syntax Syntax, bool IsTerm, Syntax Whole, DataDictionary Dictionary);

/// <summary>What to write in the place of a part.</summary>
/// <param name="Reason">Why the part is refused, in whole sentences.</param>
/// <param name="Advice">What else the user must do, in whole sentences; empty for nothing.</param>
internal sealed record Proposal(string Text, string Reason, string Advice = "")
{
    /// <summary>The <see cref="Text"/> for a term that must go.</summary>
    public const string NoTerm = "1";
}

/// <summary>Refuses a text with <see cref="AlternativeSyntax"/> that are not accepted, and prints the whole text
/// without any of them.</summary>
internal sealed class SyntaxSuggestion
{
    private readonly ExpressionSource _source;
    private readonly DataDictionary _dictionary;
    private readonly Syntax _whole;
    private readonly List<Proposal> _proposals = [];
    private int _firstIndex;

    private SyntaxSuggestion(ExpressionSource source, DataDictionary dictionary)
    {
        _source = source;
        _dictionary = dictionary;
        _whole = Parser.Parse(source);
    }

    /// <summary>The syntax of a text.</summary>
    /// <exception cref="Protocol.Faults.FaultException">FA-1070: the text cannot be parsed, or has a refused spelling.
    /// </exception>
    public static Syntax Read(ExpressionSource source, DataDictionary dictionary)
    {
        // A proposal may repeat its argument. Nested, they double the work with each level.
        var syntax = new ParsingBudget(ParsingLimit.Default)
            .Run(() => new SyntaxSuggestion(source, dictionary).Check());
        ExpandedSize.Measure(syntax, dictionary).Reserve();
        return syntax;
    }

    private static bool IsTerm(Syntax call, int argument, bool isCallTerm)
    {
        if (call.Calls("~"))
            return argument == 1;
        return isCallTerm && call.Token is { Kind: TokenKind.Symbol, Text: "+" or "-" or "*" or ":" or "(" or "^" };
    }

    private Syntax Check()
    {
        var rewritten = Rewrite(_whole, isTerm: false);
        if (_proposals.Count == 0)
            return _whole;
        var reasons = _proposals.Select(proposal => proposal.Reason).Distinct();
        var advice = _proposals.Select(proposal => proposal.Advice).Where(text => text.Length > 0).Distinct();
        var fix = string.Join(' ', advice.Append($"Write: {rewritten}"));
        throw _source.Refuse(_firstIndex, string.Join(' ', reasons), fix);
    }

    private Syntax Rewrite(Syntax syntax, bool isTerm)
    {
        ParsingBudget.Check();
        var part = new FormulaPart(syntax.WithoutLabel, isTerm, _whole, _dictionary);
        if (AlternativeSyntax.Propose(part) is not { } proposal)
            return syntax.IsCall ? RewriteArguments(syntax, isTerm) : syntax;
        if (_proposals.Count == 0)
            _firstIndex = syntax.Token.At;
        _proposals.Add(proposal);
        return Rewrite(Parser.Parse(_source with { Text = proposal.Text }), isTerm) with { Label = syntax.Label };
    }

    private Syntax RewriteArguments(Syntax call, bool isTerm)
    {
        var addsTerms = isTerm && call.Calls("+");
        var arguments = new List<Syntax>();
        foreach (var (index, old) in call.Arguments.Index())
        {
            var argument = Rewrite(old, IsTerm(call, index, isTerm));
            var isNew = !ReferenceEquals(argument.Token, old.Token);
            if (isNew && addsTerms && argument.Token.Text == Proposal.NoTerm)
                continue;
            var needsBrackets = isNew && call.IsOperator && !addsTerms && !call.Calls("~");
            arguments.Add(needsBrackets ? argument.Parenthesize() : argument);
        }
        if (arguments.Count == call.Arguments.Length)
            return Syntax.Call(call.Token, [.. arguments]) with { Label = call.Label };
        return arguments.FirstOrDefault() ?? new Syntax(new Token(TokenKind.Number, Proposal.NoTerm, At: 0));
    }
}
