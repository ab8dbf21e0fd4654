using System.Collections.Immutable;
using FedActors.Core.Dictionaries;
using FedActors.Protocol.Faults;
using FedActors.Tables.Inputs;

namespace FedActors.Tables.Formulas;

/// <summary>A formula that only adds terms, such as <c>died ~ arm + log(crp)</c>. It has a short form.</summary>
/// <param name="Inputs">As in R, a row needs a value in each.</param>
public sealed record AdditiveFormula(ImmutableArray<InputSettings> Inputs, TargetSettings Target)
{
    private const string Example = "Write the outcome, ~ and terms that are joined by +: died ~ arm + log(crp). "
        + "For a product, write I(age * dose).";

    /// <param name="key">The formula's key below <c>job</c>, for faults.</param>
    /// <exception cref="FaultException">FA-1070, with the place in the text.</exception>
    public static AdditiveFormula Parse(string text, string key)
    {
        var source = new Source(text, key, Example);
        var syntax = Respelling.Read(source, new DataDictionary());
        if (!syntax.Calls("~") || syntax.Arguments is not [var response, var right])
            throw source.Refuse(syntax, "The formula has no ~ between its outcome and its terms.");
        if (ListTerms(right).FirstOrDefault(term => term.Token.Text == ".") is { } dot)
            throw source.Refuse(dot, "A formula cannot have a dot.",
                $"In place of the formula, write target = {response}. A job without inputs takes all columns.");
        var inputs = ListTerms(right).Select(term => ReadInput(term, source));
        return new AdditiveFormula([.. inputs], ReadTarget(response, source));
    }

    private static IEnumerable<Syntax> ListTerms(Syntax sum) =>
        sum.Calls("+") ? sum.Arguments.SelectMany(ListTerms) : [sum];

    private static InputSettings ReadInput(Syntax term, Source source)
    {
        var isLogarithm = term.Calls("log") && term.Arguments is [{ IsName: true }];
        if (isLogarithm)
            return ReadInput(term.Arguments[0], source) with { Transform = Transform.Log };
        return new InputSettings(NameColumn(term, source)) { Missing = MissingRule.Drop };
    }

    private static TargetSettings ReadTarget(Syntax response, Source source)
    {
        if (!response.Calls("Surv"))
            return new TargetSettings { Column = NameColumn(response, source) };
        return response.Arguments.Select(argument => NameColumn(argument, source)).ToList() switch
        {
            [var time, var status] => new TargetSettings { Time = time, Event = status },
            [var start, var time, var status] => new TargetSettings { Start = start, Time = time, Event = status },
            _ => throw source.Refuse(response, "The outcome must be a time and an event.", "Write Surv(days, died)."),
        };
    }

    // A call is a variable with its text as its name.
    private static string NameColumn(Syntax term, Source source)
    {
        if (term.Token.Kind != TokenKind.Name || term.Label.Length > 0)
            throw source.Refuse(term, $"This formula cannot have the term '{term}'.");
        return term.IsCall ? term.Write(token => token.IsSymbol("*") ? Token.Times : null) : term.Token.Text;
    }
}
