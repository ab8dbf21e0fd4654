using System.Globalization;

//  The terms of a formula
//      a + b  both          a:b  the product          a * b  a + b + a:b
//      a - b  a without b   -1, 0  no intercept       (a + b + c)^2  all products of up to two
//  Source:   Wilkinson, Rogers, Appl. Statist. 1973;22:392; R's terms.formula for the order.

using System.Collections.Immutable;
using System.Numerics;
using FedActors.Protocol.Studies;

namespace FedActors.Tables.Formulas;

/// <summary>Expands the right side of a formula. A term is a set of variables, one bit for each. Use each object once.
/// </summary>
internal sealed class TermReader(Binder binder, Syntax response)
{
    private const int MaxVariablesPerTerm = 5;
    private const int BytesOfTerm = 64;

    private readonly List<Variable> _variables = [];

    public bool HasIntercept { get; private set; } = true;

    public bool HasHospitalStrata { get; private set; }

    public bool HasRandomIntercept { get; private set; }

    public List<Expression> Offsets { get; } = [];

    public List<Variable> Strata { get; } = [];

    public ImmutableArray<FormulaTerm> Read(Syntax right)
    {
        var terms = ReadSum(right).OrderBy(BigInteger.PopCount);
        return [.. terms.Select(CreateTerm)];
    }

    private FormulaTerm CreateTerm(BigInteger bits)
    {
        var variables = new List<Variable>();
        for (; !bits.IsZero; bits &= bits - 1)
            variables.Add(_variables[(int)BigInteger.TrailingZeroCount(bits)]);
        return new FormulaTerm([.. variables]);
    }

    // Only the outermost sum may have an intercept, offsets and strata.
    private List<BigInteger> ReadSum(Syntax syntax)
    {
        ParsingBudget.Check();
        if (syntax.Calls("+"))
            return DistinctWithinLimits(syntax, ListSummands(syntax).SelectMany(ReadSum));
        if (syntax.Calls("-"))
            return Subtract(syntax.Arguments.Length == 1 ? [] : ReadSum(syntax.Arguments[0]), syntax.Arguments[^1]);
        if (ReadIntercept(syntax) is { } hasIntercept)
            HasIntercept = hasIntercept;
        else if (syntax.Calls("offset"))
            Offsets.Add(binder.BindNumber(binder.RequireArguments(syntax, 1)[0]));
        else if (syntax.Calls("strata"))
            ReadStrata(syntax);
        else if ($"{syntax}".Equals(Formula.RandomIntercept, StringComparison.OrdinalIgnoreCase))
            HasRandomIntercept = true;
        else
            return Expand(syntax);
        return [];
    }

    // A long sum is a deep tree. Joining its terms at each level would take quadratic time.
    private static IEnumerable<Syntax> ListSummands(Syntax sum)
    {
        var pending = new Stack<Syntax>([sum]);
        while (pending.TryPop(out var next))
        {
            if (!next.Calls("+"))
                yield return next;
            else
                foreach (var argument in next.Arguments.Reverse())
                    pending.Push(argument);
        }
    }

    private List<BigInteger> Subtract(List<BigInteger> terms, Syntax removed)
    {
        if (ReadIntercept(removed) is not { } hasIntercept)
            return [.. terms.Except(Expand(removed))];
        HasIntercept = !hasIntercept;
        return terms;
    }

    private static bool? ReadIntercept(Syntax syntax) => syntax.Token switch
    {
        { Kind: TokenKind.Number, Text: "1" } => true,
        { Kind: TokenKind.Number, Text: "0" } => false,
        _ => null,
    };

    private void ReadStrata(Syntax call)
    {
        foreach (var stratum in binder.RequireArguments(call, Math.Max(1, call.Arguments.Length)))
        {
            if (stratum.IsName && stratum.Token.Text.Equals("hospital", StringComparison.OrdinalIgnoreCase))
                HasHospitalStrata = true;
            else
                Strata.Add(new Variable(binder.BindCategory(stratum)));
        }
    }

    private List<BigInteger> Expand(Syntax syntax)
    {
        ParsingBudget.Check();
        if (!syntax.IsCall || syntax.Token.Kind == TokenKind.Name)
            return [BigInteger.One << GetOrAddVariable(syntax)];
        if (syntax.Calls("^"))
            return ExpandPower(syntax);
        if (syntax.Calls("|"))
            throw binder.Source.Refuse(syntax.Token.At, "The only random effect is the hospital's intercept.",
                $"Write + {Formula.RandomIntercept}. For a condition, write I(a | b).");
        if (syntax.Token.Text is not ("(" or "+" or "-" or ":" or "*") || syntax is { Token.Text: "-", Arguments: [_] })
            throw binder.Source.Refuse(syntax.Token.At, $"'{syntax.Token.Text}' does not join terms.",
                "Put a computation or a comparison inside I(), as in I(age / 10) or I(age >= 80).");
        var left = Expand(syntax.Arguments[0]);
        if (syntax.Arguments.Length == 1)
            return left;
        var right = Expand(syntax.Arguments[1]);
        return DistinctWithinLimits(syntax, syntax.Token.Text switch
        {
            "+" => left.Concat(right),
            "-" => left.Except(right),
            ":" => CrossTerms(left, right),
            _ => left.Concat(right).Concat(CrossTerms(left, right)),
        });
    }

    // Expands (a + b + c)^2. Refuses age^2, which R silently reads as age, because a square is surely meant.
    private List<BigInteger> ExpandPower(Syntax power)
    {
        var terms = Expand(power.Arguments[0]);
        var isOrder = int.TryParse($"{power.Arguments[1]}", CultureInfo.InvariantCulture, out var order) && order >= 2;
        if (terms.Count < 2 || !isOrder)
            throw binder.Source.Refuse(power.Token.At, "In a formula, ^ joins several terms, as in (a + b + c)^2.",
                $"For a power, write I({power}).");
        var products = terms;
        // A product of more terms than the sum has repeats an earlier one.
        for (var k = 1; k < Math.Min(order, terms.Count); k++)
            products = DistinctWithinLimits(power, CrossTerms(terms, products));
        return products;
    }

    private IEnumerable<BigInteger> CrossTerms(List<BigInteger> left, List<BigInteger> right)
    {
        ParsingBudget.Reserve((double)left.Count * right.Count * (BytesOfTerm + _variables.Count / 8));
        return left.SelectMany(first => right.Select(second => first | second));
    }

    private List<BigInteger> DistinctWithinLimits(Syntax syntax, IEnumerable<BigInteger> all)
    {
        var terms = new List<BigInteger>();
        foreach (var term in all.Distinct())
        {
            if (BigInteger.PopCount(term) > MaxVariablesPerTerm)
                throw binder.Source.Refuse(syntax.Token.At,
                    $"A term has at most {MaxVariablesPerTerm} variables.", "Use fewer interactions.");
            terms.Add(term);
            ParsingBudget.ReserveList(terms.Count);
        }
        return terms;
    }

    private int GetOrAddVariable(Syntax syntax)
    {
        var name = $"{syntax}";
        if (_variables.FindIndex(variable => variable.Name == name) is >= 0 and var existingIndex)
            return existingIndex;
        if (name.Equals($"{response}", StringComparison.OrdinalIgnoreCase))
            throw binder.Source.Refuse(syntax, $"'{name}' is the outcome, so it cannot be a term.", "Remove the term.");
        var variable = binder.BindTerm(syntax) with { At = syntax.Position };
        if (variable.Value.Columns.IsEmpty)
            throw binder.Source.Refuse(syntax, $"The term '{name}' reads no column.");
        _variables.Add(variable);
        return _variables.Count - 1;
    }
}
