using System.Globalization;
using System.Text.RegularExpressions;
using FedActors.Protocol.Studies;

namespace FedActors.Tables.Formulas;

/// <summary>Suggests replacements for the unsupported <see cref="AlternativeSyntax"/>. Each method handles one
/// construct, and returns null if the part is another construct, or has no working replacement.</summary>
internal static partial class SyntaxProposals
{
    private const int HighestPower = 10;
    private const int MaxNumberedValues = 12;

    private const string OnlyRandomEffect = "The only random effect is the hospital's intercept.";

    /// <summary>Replaces the dot in <c>y ~ .</c> with the declared columns.</summary>
    public static Proposal? ExpandDot(FormulaPart part)
    {
        if (part is not { IsTerm: true, Syntax: { IsName: true, Token.Text: "." } })
            return null;
        var outcome = ExpressionText.ListNames($"{part.Whole.Arguments.FirstOrDefault()}");
        var columns = part.Dictionary.Entries
            .Where(column => column is not DerivedColumn and { IsPattern: false, Type: not ColumnType.File })
            .Select(column => column.Name)
            .Except([.. outcome, StudyPlan.HospitalColumn, "."], StringComparer.OrdinalIgnoreCase).ToList();
        if (columns.Count == 0)
            return null;
        return new Proposal(string.Join(" + ", columns.Select(Syntax.QuoteName)),
            "A formula cannot have a dot, because the officers must see its columns.");
    }

    /// <summary>Replaces <c>poly(x, 2)</c> with <c>x + I(x^2)</c>.</summary>
    public static Proposal? ExpandPoly(FormulaPart part)
    {
        if (!part.IsTerm || !part.Syntax.Calls("poly") || part.Syntax.Arguments is not [var input, var degree, ..])
            return null;
        degree = part.Syntax.FindArgument("degree") ?? degree;
        if (!int.TryParse(degree.Token.Text, CultureInfo.InvariantCulture, out var highest)
            || highest is < 1 or > HighestPower)
            return null;
        return new Proposal(FormatPowers(input, highest),
            "The columns of poly() depend on the data. Plain powers give the same fit.");
    }

    /// <summary>Such as <c>age + I(age^2)</c>.</summary>
    public static string FormatPowers(Syntax input, int highest)
    {
        var powers = Enumerable.Range(2, highest - 1)
            .Select(power => $"I({input.WithoutLabel.Parenthesize()}^{power})");
        return string.Join(" + ", powers.Prepend(FormatTerm(input)));
    }

    public static Proposal? WrapPower(FormulaPart part)
    {
        if (!part.IsTerm || !part.Syntax.Calls("^") || part.Syntax.Arguments[0].Token.Kind != TokenKind.Name
            || part.Syntax.Arguments[0].Token.Text == ".")
            return null;
        return new Proposal($"I({part.Syntax})", "Outside I(), a power joins terms, as in (a + b + c)^2.");
    }

    public static Proposal? WrapComparison(FormulaPart part)
    {
        var inner = part.Syntax.Calls("(") ? part.Syntax.Arguments[0] : part.Syntax;
        var compares = inner is { IsOperator: true, Token.Text: "==" or "!=" or "<" or "<=" or ">" or ">=" or "%in%" };
        if (!part.IsTerm || !compares || inner.Arguments[0].IsOperator)
            return null;
        return new Proposal($"I({inner})", "A comparison needs I() to be a term.");
    }

    /// <summary>Replaces <c>stage &gt; "I"</c> with a test for each matching level. It avoids %in%, which would turn a
    /// missing value into FALSE.</summary>
    // %in% would be shorter, but it makes FALSE of a missing value.
    public static Proposal? ExpandCategoryComparison(FormulaPart part)
    {
        if (part.Syntax is not { IsOperator: true, Token.Text: "<" or "<=" or ">" or ">=" } comparison)
            return null;
        var sign = comparison.Token.Text;
        var side = comparison.Arguments[0].IsName ? 0 : 1;
        var name = comparison.Arguments[side];
        if (!name.IsName || part.Dictionary.Find(name.Token.Text) is not { Type: ColumnType.Category } column)
            return null;
        var limit = column.Values.IndexOf(Binder.ReadText(comparison.Arguments[1 - side]));
        var direction = sign.StartsWith('>') == (side == 0) ? 1 : -1;
        var values = column.Values
            .Where((_, index) => Math.Sign(index - limit) == direction || index == limit && sign.EndsWith('='))
            .ToList();
        if (limit < 0 || values.Count == 0)
            return null;
        var text = string.Join(" | ", values.Select(value => $"{name} == {Syntax.QuoteText(value)}"));
        if (LevelOrder.HasRanks(Expression.FromColumn(column)))
            return new Proposal(text, $"'{column.Name}' is a category, so a comparison must name its values.");
        return new Proposal(text, LevelOrder.DescribeGuess(Expression.FromColumn(column)),
            "The following text uses that order, so correct its values if the order is wrong.");
    }

    /// <summary>Replaces <c>%in%</c> and a long integer range with two comparisons.</summary>
    public static Proposal? CompareWithEnds(FormulaPart part)
    {
        if (!part.Syntax.Calls("%in%") || part.Syntax.Arguments is not [var column, var range]
            || IntegerRange.Read(range) is not { IsShort: false } ends)
            return null;
        return new Proposal(Invariant($"{column} >= {ends.Lowest} & {column} <= {ends.Highest}"),
            $"A range has at most {IntegerRange.MaxValues} values.");
    }

    public static Proposal? ClusterByPatient(FormulaPart part)
    {
        const string Advice = "For several rows of one patient, set errors = \"cluster\". The column patient, or the "
            + "argument patient in R and Python, says which rows are one person.";
        var isCluster = part.Syntax.Calls("cluster") && part.Syntax.Arguments.Length == 1;
        var group = isCluster ? part.Syntax.Arguments[0] : FindRandomGroup(part.Syntax);
        if (!part.IsTerm || group is not { IsName: true })
            return null;
        if (!NamesHospital(group))
            return new Proposal(Proposal.NoTerm, isCluster ? "cluster() is not a term." : OnlyRandomEffect, Advice);
        if (isCluster || !HasOtherGroup(part.Whole))
            return null;
        return new Proposal(StudyPlan.HospitalColumn,
            "Clustered errors need the hospital as a term rather than as a random intercept.");
    }

    public static Proposal? UseHospitalAsRandomGroup(FormulaPart part)
    {
        if (!part.IsTerm || FindRandomGroup(part.Syntax) is not { IsName: true } group
            || StudyPlan.IsHospital(group.Token.Text))
            return null;
        return new Proposal(Formula.RandomIntercept, $"{OnlyRandomEffect} A formula calls that column hospital.");
    }

    /// <summary>Replaces <c>na.rm</c> in pmin and pmax with explicit tests for missing values.</summary>
    public static Proposal? ReplaceNaRm(FormulaPart part)
    {
        var call = part.Syntax;
        if (!call.Calls("pmin") && !call.Calls("pmax") || call.FindArgument("na.rm") is not { } naRm)
            return null;
        var reason = $"{call.Token.Text}() takes two values, and no na.rm.";
        var values = call.Arguments.RemoveAll(argument => argument.Label == "na.rm");
        if (values is [var left, var right, _, ..])
        {
            var innerCall = FormatCall([$"{left}", $"{right}"]);
            return new Proposal(FormatCall([innerCall, .. values.Skip(2).Select(value => $"{value}")]), reason);
        }
        if (values is not [var first, var second])
            return null;
        var text = $"{call.Token.Text}({first}, {second})";
        if (naRm.Token.Text is "FALSE" or "F")
            return new Proposal(text, reason);
        if (FormatIsMissing(second) is { } lacksSecond)
            text = $"ifelse({lacksSecond}, {first}, {text})";
        if (FormatIsMissing(first) is { } lacksFirst)
            text = $"ifelse({lacksFirst}, {second}, {text})";
        return new Proposal(text, reason);

        string FormatCall(string[] arguments) => $"{call.Token.Text}({string.Join(", ", arguments)}, na.rm = {naRm})";
    }

    public static Proposal? DivideLogarithms(FormulaPart part) =>
        part.Syntax.Calls("log") && part.Syntax.Arguments is [{ Label: "" } input, { Label: "" or "base" } second]
            ? new Proposal($"I(log({input})/log({second.WithoutLabel}))", "log() takes no base.")
            : null;

    public static Proposal? DropScale(FormulaPart part) =>
        part.Syntax is { Token.Text: "scale" or "center" or "standardize", Arguments: [var input, ..] }
            ? new Proposal(FormatTerm(input), "A centre and a scale cannot be derived from the data.",
                "You can choose your own, as in I((age - 60)/10).")
            : null;

    /// <summary>Replaces <c>as.numeric(x)</c> with x, or for a category with nested ifelse calls.</summary>
    public static Proposal? DropConversion(FormulaPart part)
    {
        const string Reason = "A formula has no as.numeric(). A number, or a yes or no, needs none.";
        const string ForCategory = "A category needs ifelse(), which gives each value its number.";
        if (!part.Syntax.Calls("as.numeric") || part.Syntax.Arguments is not [var input])
            return null;
        // In R, this is the usual way to get the numbers of a factor's labels.
        if (input.Calls("as.character") && input.Arguments is [var labelled])
            return new Proposal(FormatTerm(labelled), Reason, "Declare the column with type = number.");
        var declared = input.IsName ? part.Dictionary.Find(input.Token.Text) : null;
        if (declared is not { Type: ColumnType.Category, Values: { Length: > 1 and <= MaxNumberedValues } values })
            return new Proposal(FormatTerm(input), Reason, ForCategory);
        var text = $"{values.Length}";
        for (var number = values.Length - 1; number > 0; number--)
            text = $"ifelse({input.WithoutLabel} == {Syntax.QuoteText(values[number - 1])}, {number}, {text})";
        return new Proposal(text, $"A formula has no as.numeric(). {ForCategory}",
            "The following text numbers the values in the dictionary's order, so check these numbers.");
    }

    public static Proposal? DropContrasts(FormulaPart part)
    {
        if (part.Syntax is not { Token.Text: "C", Arguments: [var input, ..] })
            return null;
        var levels = part.Syntax.FindArgument("levels") is { } list ? $", levels = {list}" : "";
        var category = ExpressionText.Unwrap(input.WithoutLabel.ToString());
        return new Proposal($"factor({category}{levels})",
            "A category always has treatment contrasts, and its first level is the reference.");
    }

    public static Proposal? QuoteName(FormulaPart part) =>
        part.Syntax is { Token.Text: "Q", Arguments: [{ Token: { Kind: TokenKind.Text, Text: [_, ..] name } }] }
            ? new Proposal(Syntax.QuoteName(name), "A name needs no Q(). An unusual one goes in backticks.")
            : null;

    private static string FormatTerm(Syntax value) =>
        value.IsOperator ? $"I({value.WithoutLabel})" : $"{value.WithoutLabel}";

    // The group in (1 | group); null for any other syntax.
    private static Syntax? FindRandomGroup(Syntax term) =>
        term.Calls("(") && term.Arguments is [{ Token.Text: "|", Arguments: [{ Token.Text: "1" }, var group] }]
            ? group
            : null;

    private static bool HasOtherGroup(Syntax syntax)
    {
        var group = syntax.Calls("cluster") ? syntax.Arguments.FirstOrDefault() : FindRandomGroup(syntax);
        return group is null ? syntax.Arguments.Any(HasOtherGroup) : !NamesHospital(group);
    }

    // The name only chooses between two proposals. The user reads that proposal, and decides.
    private static bool NamesHospital(Syntax group) => HospitalNamePattern().IsMatch(group.Token.Text);

    // Null for a value that is never missing.
    private static string? FormatIsMissing(Syntax value)
    {
        ParsingBudget.Check();
        if (value.IsName)
            return $"is.na({value})";
        var conditions = value.Arguments.Where(argument => argument.Label.Length == 0)
            .Select(FormatIsMissing).OfType<string>().Distinct().ToList();
        if (conditions.Count == 0)
            return null;
        var skipsMissing = value.FindArgument("na.rm") is { Token.Text: not ("FALSE" or "F") };
        return $"({string.Join(skipsMissing ? " & " : " | ", conditions)})";
    }

    // Matches names such as hospital_id, site, centre and institution.
    [GeneratedRegex("hosp|site|cent(re|er)|clinic|inst", RegexOptions.IgnoreCase)]
    private static partial Regex HospitalNamePattern();
}
