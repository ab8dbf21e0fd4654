using System.Globalization;

namespace FedActors.Tables.Formulas;

/// <summary>R's <c>2015:2018</c>: the whole numbers from one end to the other, also downwards.</summary>
public sealed record IntegerRange(long From, long To)
{
    public const int MaxValues = 200;

    public long Lowest => Math.Min(From, To);

    public long Highest => Math.Max(From, To);

    public bool IsShort => Highest - Lowest < MaxValues;

    /// <summary>Null for any other syntax.</summary>
    public static IntegerRange? Read(Syntax syntax)
    {
        if (!syntax.Calls(":") || syntax.Arguments is not [var first, var last])
            return null;
        return ReadEnd(first) is { } from && ReadEnd(last) is { } to ? new IntegerRange(from, to) : null;
    }

    /// <summary>The numbers of a short range as constants. Any other syntax stays as it is.</summary>
    public static IEnumerable<Syntax> Expand(Syntax item)
    {
        if (Read(item) is not { IsShort: true } range)
            return [item];
        return Enumerable.Range(0, (int)(range.Highest - range.Lowest) + 1)
            .Select(k => range.From + k * Math.Sign(range.To - range.From))
            .Select(number => WriteConstant(number, item.Position));
    }

    private static int? ReadEnd(Syntax end) =>
        int.TryParse($"{end}", CultureInfo.InvariantCulture, out var number) ? number : null;

    private static Syntax WriteConstant(long number, int index)
    {
        var digits = new Syntax(new Token(TokenKind.Number, $"{Math.Abs(number)}", index));
        return number < 0 ? Syntax.Call(new Token(TokenKind.Symbol, "-", index), digits) : digits;
    }
}
