//  The language of filters, a part of R
//      either  = both { "|" both }
//      both    = single { "&" single }
//      single  = "!" single | "(" either ")" | "is.na(" column ")" | column [ sign value | "%in% c(" values ")" ]
//              | value sign column

using System.Globalization;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;

namespace FedActors.Analyses.Formulas;

/// <summary>Reads a filter, and checks it against the dictionary.</summary>
internal sealed class FilterParser(string text, Func<string, DeclaredColumn?> dictionary)
{
    // A hub sends the text. Both limits keep it from overflowing a hospital's stack.
    private const int MostCharacters = 2000;
    private const int MostLevels = 32;

    private const string Example = "Compare columns with values, and join them with & and |: age >= 80 & sex == 'F'. "
        + "Put a name with spaces in backticks.";

    private List<Token> _tokens = [];
    private int _next;

    public SortedSet<string> Columns { get; } = new(StringComparer.Ordinal);

    private Token Next => _tokens[_next];

    public Condition ReadAll()
    {
        if (text.Length > MostCharacters)
            throw Refuse(new Token(TokenKind.End, "", MostCharacters), "The filter is too long.", "Shorten it.");
        _tokens = Token.Split(text);
        var condition = ReadEither(level: 0);
        return Next.Kind == TokenKind.End ? condition : throw Unexpected(Next, "& or |");
    }

    private Condition ReadEither(int level)
    {
        var condition = ReadBoth(level);
        while (TryTake("|"))
            condition = new Condition.Or(condition, ReadBoth(level));
        return condition;
    }

    private Condition ReadBoth(int level)
    {
        var condition = ReadSingle(level);
        while (TryTake("&"))
            condition = new Condition.And(condition, ReadSingle(level));
        return condition;
    }

    private Condition ReadSingle(int level)
    {
        if (level > MostLevels)
            throw Refuse(Next, $"The filter has more than {MostLevels} levels.", "Use fewer brackets.");
        if (TryTake("!"))
            return new Condition.Not(ReadSingle(level + 1));
        if (TryTake("("))
            return Close(ReadEither(level + 1));
        if (TryTakeCall("is.na"))
            return Close(new Condition.IsMissing(ReadColumn().Name));
        if (Next.Kind is TokenKind.Number or TokenKind.Text)
        {
            var value = Take();
            var sign = Condition.Compare.Mirrored[ReadSign()];
            return Compare(ReadColumn(), sign, value);
        }
        var column = ReadColumn();
        if (TryTake("%in%"))
            return ReadList(column);
        if (column.Type == ColumnType.Boolean && !IsSign(Next))
            return new Condition.Compare(column.Name, "==", 1);
        return Compare(column, ReadSign(), Take());
    }

    // In R, a missing value is not in the list. The answer is false, and not unknown.
    private Condition ReadList(DeclaredColumn column)
    {
        if (!TryTakeCall("c"))
            throw Unexpected(Next, "a list such as c('a', 'b')");
        var any = Compare(column, "==", Take());
        while (TryTake(","))
            any = new Condition.Or(any, Compare(column, "==", Take()));
        return Close(new Condition.And(new Condition.Not(new Condition.IsMissing(column.Name)), any));
    }

    private static Condition Compare(DeclaredColumn column, string sign, Token value)
    {
        if (column.Type == ColumnType.Number)
            return new Condition.Compare(column.Name, sign, ReadCut(column, value));
        if (sign is not ("==" or "!="))
            throw Refuse(value, $"'{column.Name}' is not a number, so its values have no order.", "Use ==, != or %in%.");
        if (column.Type == ColumnType.Boolean)
            return new Condition.Compare(column.Name, sign, ReadTruth(value));
        if (value.Kind is not (TokenKind.Text or TokenKind.Number))
            throw Unexpected(value, "a value in quotes");
        if (!column.Values.Contains(value.Text))
            throw Refuse(value, $"'{value.Text}' is not a declared value of '{column.Name}'.",
                $"The values are: {string.Join(", ", column.Values)}.");
        var equal = new Condition.HasValue(column.Name, value.Text);
        return sign == "==" ? equal : new Condition.Not(equal);
    }

    private static double ReadTruth(Token value) => value.Text switch
    {
        "TRUE" or "true" or "1" => 1,
        "FALSE" or "false" or "0" => 0,
        _ => throw Unexpected(value, "TRUE or FALSE"),
    };

    // In binary arithmetic, 0.3 is not a multiple of 0.1.
    private static double ReadCut(DeclaredColumn column, Token value)
    {
        if (value.Kind != TokenKind.Number)
            throw Unexpected(value, "a number");
        if (ToDecimal($"{column.Step:R}") is not (> 0 and var step))
            throw Refuse(value, $"The dictionary gives '{column.Name}' no step, so a job cannot cut this column.",
                "Agree on a step with the hospitals, and add it to the dictionary.");
        if (ToDecimal(value.Text) is not { } cut || cut % step != 0)
            throw Refuse(value, $"{value.Text} is not a multiple of {step}, the step of '{column.Name}'.",
                "Choose a multiple of the step.");
        return double.Parse($"{cut}", CultureInfo.InvariantCulture);
    }

    private static decimal? ToDecimal(string number) =>
        decimal.TryParse(number, NumberStyles.Float, CultureInfo.InvariantCulture, out var exact) ? exact : null;

    private DeclaredColumn ReadColumn()
    {
        var name = Take();
        if (name.Kind != TokenKind.Name)
            throw Unexpected(name, "a column");
        if (dictionary(name.Text) is not { Type: not ColumnType.File } column)
            throw Refuse(name, $"The dictionary declares no number, category or boolean '{name.Text}'.", Example);
        Columns.Add(column.Name);
        return column;
    }

    private string ReadSign() => IsSign(Next) ? Take().Text : throw Unexpected(Next, "==, !=, <, <=, >, >= or %in%");

    private static bool IsSign(Token token) => Condition.Compare.Mirrored.Keys.Any(token.IsSymbol);

    private Condition Close(Condition inner) => TryTake(")") ? inner : throw Unexpected(Next, "')'");

    private Token Take() => Next.Kind == TokenKind.End ? Next : _tokens[_next++];

    private bool TryTake(string symbol)
    {
        if (!Next.IsSymbol(symbol))
            return false;
        _next++;
        return true;
    }

    private bool TryTakeCall(string function)
    {
        if (Next.Kind != TokenKind.Name || Next.Text != function || !_tokens[_next + 1].IsSymbol("("))
            return false;
        _next += 2;
        return true;
    }

    private static FaultException Unexpected(Token found, string expected)
    {
        var instead = found.Kind == TokenKind.End ? "ends" : $"has '{found.Text}'";
        return Refuse(found, $"The filter needs {expected} here, but {instead}.", Example);
    }

    private static FaultException Refuse(Token at, string what, string fix) =>
        new(new Fault(FaultNumber.FilterRefused, PeerText.Safe(what), $"job.where, character {at.At + 1}", fix));
}
