//  Other spellings of R and patsy
//      The language stays small. A spelling that means exactly the same as one of ours is translated when the text is
//      read. Any other spelling needs the dictionary or changes the model, so its refusal prints the text that works.

using System.Collections.Immutable;
using FedActors.Protocol.Studies;

namespace FedActors.Tables.Formulas;

/// <summary>A row of <see cref="AlternativeSyntax"/>. Both texts are examples: a term, or a whole formula.</summary>
/// <param name="Written">As people write it in R or patsy.</param>
/// <param name="Here">What it means here, or what its refusal prints.</param>
internal sealed record AlternativeSyntaxRule(string Written, string Here)
{
    public bool IsAccepted => Propose is null;

    /// <summary>Gives null for a call with another spelling. Is null if the grammar knows the spelling.</summary>
    internal Func<Syntax, Syntax?>? Translate { get; init; }

    /// <summary>Gives null for a part with another spelling.</summary>
    internal Func<FormulaPart, Proposal?>? Propose { get; init; }
}

/// <summary>The table of other spellings. docs/research/statistics.md prints it.</summary>
internal static class AlternativeSyntax
{
    /// <summary>The first row that fits decides.</summary>
    public static ImmutableArray<AlternativeSyntaxRule> All { get; } =
    [
        new("Surv(time = days, event = died) ~ sex",
            "Surv(days, died) ~ sex") { Translate = SyntaxTranslations.OrderSurv },
        new("relevel(factor(sex), ref = 'M')", "factor(sex, levels = c('M', 'F'))"),
        new("ordered(stage)", "factor(stage)") { Translate = SyntaxTranslations.DropOrdered },
        new("I(year %in% 2015:2017)", "I(year %in% c(2015, 2016, 2017))"),
        new("I(age ** 2)", "I(age^2)"),
        Accept("C(sex)", "factor(sex)"),
        Accept("C(sex, Treatment('M'))", "relevel(factor(sex), ref = 'M')"),
        Accept("C(sex, Treatment(reference = 'M'))", "relevel(factor(sex), ref = 'M')"),
        Accept("C(sex, levels = ['M', 'F'])", "factor(sex, levels = c('M', 'F'))"),
        Accept("np.log(crp)", "log(crp)"),
        Accept("np.log2(crp)", "log2(crp)"),
        Accept("np.log10(crp)", "log10(crp)"),
        Accept("np.log1p(crp)", "log(crp + 1)"),
        Accept("log1p(crp)", "log(crp + 1)"),
        Accept("np.exp(dose)", "exp(dose)"),
        Accept("np.sqrt(crp)", "sqrt(crp)"),
        Accept("np.abs(dose)", "abs(dose)"),
        Accept("np.square(age)", "I(age^2)"),
        Accept("np.power(age, 3)", "I(age^3)"),
        Accept("np.minimum(age, 80)", "pmin(age, 80)"),
        Accept("np.maximum(age, 50)", "pmax(age, 50)"),
        Accept("np.where(age >= 80, 1, 0)", "ifelse(age >= 80, 1, 0)"),

        Refuse("died ~ .", "died ~ age + crp + days + dose + sex + stage + year", SyntaxProposals.ExpandDot),
        Refuse("poly(age, 2)", "age + I(age^2)", SyntaxProposals.ExpandPoly),
        Refuse("age ** 2", "I(age^2)", SyntaxProposals.WrapPower),
        Refuse("(age >= 80)", "I(age >= 80)", SyntaxProposals.WrapComparison),
        Refuse("I(stage >= 'III')", "I(stage == 'III' | stage == 'IV')", SyntaxProposals.ExpandCategoryComparison),
        Refuse("I(days %in% 30:365)", "I(days >= 30 & days <= 365)", SyntaxProposals.CompareWithEnds),
        Refuse("rcs(age, c(40, 60, 80))", "ns(age, knots = c(60), Boundary.knots = c(40, 80))", SplineProposal.Write),
        Refuse("s(age)", "ns(age, knots = c(47, 73), Boundary.knots = c(20, 100))", SplineProposal.Write),
        Refuse("bs(age, df = 4)", "ns(age, knots = c(40, 60, 80), Boundary.knots = c(20, 100))", SplineProposal.Write),
        Refuse("ns(age, df = 2)", "ns(age, knots = c(60), Boundary.knots = c(20, 100))", SplineProposal.Write),
        Refuse("sex + (1 | patient)", "sex", SyntaxProposals.ClusterByPatient),
        Refuse("sex + cluster(patient)", "sex", SyntaxProposals.ClusterByPatient),
        Refuse("sex + (1 | centre)", "sex + (1 | hospital)", SyntaxProposals.UseHospitalAsRandomGroup),
        Refuse("pmin(crp, 100, na.rm = TRUE)", "ifelse(is.na(crp), 100, pmin(crp, 100))", SyntaxProposals.ReplaceNaRm),
        Refuse("log(crp, base = 3)", "I(log(crp)/log(3))", SyntaxProposals.DivideLogarithms),
        Refuse("scale(age)", "age", SyntaxProposals.DropScale),
        Refuse("as.numeric(age >= 80)", "I(age >= 80)", SyntaxProposals.DropConversion),
        Refuse("as.numeric(sex)", "ifelse(sex == 'F', 1, 2)", SyntaxProposals.DropConversion),
        Refuse("C(sex, Sum)", "factor(sex)", SyntaxProposals.DropContrasts),
        Refuse("Q('age')", "age", SyntaxProposals.QuoteName),
    ];

    /// <summary>The syntax with each accepted spelling in ours. Its parts keep their places in the text.</summary>
    internal static Syntax Translate(Syntax syntax)
    {
        ParsingBudget.Check();
        if (!syntax.IsCall)
            return syntax;
        var call = Syntax.Call(syntax.Token, [.. syntax.Arguments.Select(Translate)]);
        if (call.Token.Kind == TokenKind.Name)
            call = All.Select(row => row.Translate?.Invoke(call)).FirstOrDefault(item => item is not null) ?? call;
        return call with { Label = syntax.Label };
    }

    /// <summary>What to write in the place of a refused spelling; null for any other part.</summary>
    internal static Proposal? Propose(FormulaPart part) =>
        All.Select(row => row.Propose?.Invoke(part)).FirstOrDefault(proposal => proposal is not null);

    private static AlternativeSyntaxRule Accept(string written, string here) =>
        new(written, here) { Translate = new CallPattern(written, here).Translate };

    private static AlternativeSyntaxRule Refuse(string written, string here, Func<FormulaPart, Proposal?> propose) =>
        new(written, here) { Propose = propose };
}
