using System.Collections.Immutable;
using FedActors.Core.Dictionaries;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Tables.Formulas;

/// <summary>A model's formula in R's notation, such as <c>died ~ arm * sex + log(crp + 1)</c>.</summary>
/// <param name="Response">The left side. Each analysis binds it in its own way.</param>
/// <param name="Terms">In R's order: main effects first, then interactions.</param>
public sealed record Formula(Binder Binder, Syntax Response, ImmutableArray<FormulaTerm> Terms)
{
    public const string RandomIntercept = "(1 | hospital)";

    private const string Example = "Write the outcome, ~ and the terms: died ~ arm * sex + log(crp + 1).";

    /// <summary>The whole formula as R writes it.</summary>
    public required string Text { get; init; }

    public required bool HasIntercept { get; init; }

    public required ImmutableArray<Expression> Offsets { get; init; }

    /// <summary>The categories in <c>strata()</c>, without the hospital.</summary>
    public required ImmutableArray<Variable> Strata { get; init; }

    /// <summary>Whether the formula has <c>strata(hospital)</c>.</summary>
    public required bool HasHospitalStrata { get; init; }

    /// <summary>Whether the formula has <see cref="RandomIntercept"/>.</summary>
    public required bool HasRandomIntercept { get; init; }

    /// <summary>The name of the first term that can be interpreted alone: a main effect that is no spline, and whose
    /// columns no other variable reads. It stays if that term is left out. Null if there is none.</summary>
    public string? Exposure { get; private init; }

    /// <summary>Those that the terms have had. A form applies them to what it binds itself.</summary>
    public ModelChanges Changes { get; private init; } = ModelChanges.None;

    /// <summary>The formula's key below <c>job</c>.</summary>
    public string Key => Binder.Source.Key;

    public IEnumerable<Variable> Variables => Terms.SelectMany(term => term.Variables).Distinct();

    /// <summary>Everything on the right side that needs a value.</summary>
    public IEnumerable<Expression> Inputs =>
        Variables.Concat(Strata).Select(variable => variable.Value).Concat(Offsets);

    /// <param name="key">The formula's key below <c>job</c>, for faults.</param>
    /// <exception cref="FaultException">FA-1070, with the place in the text.</exception>
    public static Formula Parse(string text, string key, DataDictionary dictionary)
    {
        var source = new ExpressionSource(text, key, Example);
        var syntax = SyntaxSuggestion.Read(source, dictionary);
        if (!syntax.Calls("~") || syntax.Arguments is not [var response, var right])
            throw source.Refuse(syntax, "The formula has no ~ between its outcome and its terms.");
        var binder = new Binder(source, dictionary);
        var reader = new TermReader(binder, response);
        var terms = reader.Read(right);
        return new Formula(binder, response, terms)
        {
            Text = $"{syntax}",
            Exposure = FindExposure(terms),
            HasIntercept = reader.HasIntercept,
            Offsets = [.. reader.Offsets.DistinctBy(offset => offset.Name)],
            Strata = [.. reader.Strata.DistinctBy(stratum => stratum.Name)],
            HasHospitalStrata = reader.HasHospitalStrata,
            HasRandomIntercept = reader.HasRandomIntercept,
        };
    }

    /// <summary>The formula that adds these columns and variables. It passes no parser, so it can have thousands.
    /// </summary>
    /// <exception cref="FaultException">FA-2071: one is not declared.</exception>
    public static Formula Add(IEnumerable<string> names, string key, DataDictionary dictionary)
    {
        const string Text = "target ~ .";
        var variables =
            names.Select(name => new Variable(Expression.FromColumn(dictionary.Require(name, $"job.{key}"))));
        var binder = new Binder(new ExpressionSource(Text, key, "Correct the inputs or the target."), dictionary);
        return new Formula(
            binder, Syntax.Name("target"), [.. variables.Select(variable => new FormulaTerm([variable]))])
        {
            Text = Text,
            HasIntercept = true,
            Offsets = [],
            Strata = [],
            HasHospitalStrata = false,
            HasRandomIntercept = false,
        };
    }

    /// <summary>The names on the right side of the parsed text. <c>strata(hospital)</c> reads no column.</summary>
    public IEnumerable<string> ListNames()
    {
        var readsHospital = Inputs.Any(input => input.Columns.Any(StudyPlan.IsHospital));
        var names = Parser.Parse(Binder.Source).Arguments[1].ListNames();
        return names.Where(name => readsHospital || !HasHospitalStrata || !StudyPlan.IsHospital(name));
    }

    /// <summary>The formula with its reference hospital, and without the terms that are left out.</summary>
    public Formula Change(ModelChanges changes)
    {
        var ordered = Variables.ToDictionary(variable => variable, MoveReference);
        var terms = Terms.RemoveAll(term => changes.LeavesOut(Key, [.. term.Variables.Select(item => item.Name)]));
        var changed = this with
        {
            Terms = [.. terms.Select(term => new FormulaTerm(Array.ConvertAll(term.Variables, item => ordered[item])))],
            Changes = changes,
        };
        return terms.Length == Terms.Length ? changed : changed with { Text = changed.Write() };

        Variable MoveReference(Variable variable)
        {
            if (Key != "formula" || !StudyPlan.IsHospital(variable.Name) || changes.ReferenceHospital is not { } first)
                return variable;
            return variable with { Value = variable.Value.KeepLevels([first, .. variable.Value.Levels.Remove(first)]) };
        }
    }

    /// <summary>The text of this formula with another way to adjust for the hospital.</summary>
    public string WriteWith(bool strata, bool random) =>
        (this with { HasHospitalStrata = strata, HasRandomIntercept = random }).Write();

    /// <summary>This formula, for an analysis without random effects.</summary>
    /// <exception cref="FaultException">FA-1070: it has a random intercept.</exception>
    public Formula RequireFixed() => HasRandomIntercept
        ? throw Refuse($"This formula cannot have {RandomIntercept}.",
            "Write strata(hospital). A random intercept needs family = gaussian, binomial or poisson, and no noise.")
        : this;

    /// <summary>FA-1070 for a formula that does not suit its analysis.</summary>
    public FaultException Refuse(string what, string fix) => Binder.Source.Refuse(Response, what, fix);

    private static string? FindExposure(ImmutableArray<FormulaTerm> terms)
    {
        var readers = terms.SelectMany(term => term.Variables).Distinct().SelectMany(item => item.Value.Columns)
            .CountBy(column => column).ToDictionary();
        return terms.FirstOrDefault(term =>
            term.Variables is [{ Spline: null } only] && only.Value.Columns.All(column => readers[column] == 1))?.Name;
    }

    private string Write()
    {
        List<string> parts =
        [
            .. Terms.Select(term => term.Name),
            .. Offsets.Select(offset => $"offset({offset.Name})"),
            .. Strata.Select(stratum => $"strata({stratum.Name})"),
        ];
        if (HasHospitalStrata)
            parts.Add("strata(hospital)");
        if (HasRandomIntercept)
            parts.Add(RandomIntercept);
        if (!HasIntercept)
            parts.Insert(0, "0");
        return $"{Response} ~ {string.Join(" + ", parts.DefaultIfEmpty("1"))}";
    }
}
