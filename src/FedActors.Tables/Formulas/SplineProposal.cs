using System.Globalization;
using FedActors.Protocol.Studies;

namespace FedActors.Tables.Formulas;

/// <summary>Writes a natural spline with given knots for a spline whose knots would follow from the patients.</summary>
internal static class SplineProposal
{
    private const string Reason = "The only spline is ns() with knots and Boundary.knots. Knots cannot be derived from "
        + "the data, so df is not supported.";

    private const int DefaultKnots = 2;
    private const int MaxKnots = 5;

    /// <summary>Null for any other part.</summary>
    public static Proposal? Write(FormulaPart part)
    {
        var call = part.Syntax;
        if (call is not { Token.Text: "ns" or "bs" or "rcs" or "s" or "cr" or "pspline", Arguments: [var input, ..] })
            return null;
        var knots = call.FindArgument("knots");
        var ends = call.FindArgument("Boundary.knots");
        if (knots is not null && ends is not null)
            return call.Calls("ns") ? null : new Proposal(WriteSpline(input, $"{knots}", $"{ends}"), Reason);
        if (call.Calls("rcs") && call.Arguments is [_, { Token.Text: "c", Arguments: [_, _, _, ..] all }])
            return new Proposal(WriteSpline(input, WriteList(all[1..^1]), WriteList([all[0], all[^1]])), Reason);

        var column = input.IsName ? part.Dictionary.Find(input.Token.Text) : null;
        if (SpreadKnots(column, CountKnots(call)) is { } spread)
            return new Proposal(
                WriteSpline(input, knots?.ToString() ?? WriteList(spread[1..^1]), WriteList([spread[0], spread[^1]])),
                Reason, "The following knots come from the column's range, so move them to where most patients are.");
        return part.IsTerm
            ? new Proposal(SyntaxProposals.FormatPowers(input, highest: 3), Reason,
                "Knots need a column with a step and a range. Powers need neither.")
            : null;
    }

    private static string WriteSpline(Syntax input, string knots, string ends) =>
        $"ns({input.WithoutLabel}, knots = {knots}, Boundary.knots = {ends})";

    private static string WriteList<T>(IEnumerable<T> items) => $"c({string.Join(", ", items)})";

    // The inner knots that give as many coefficients. The number of rcs() also counts the two outer ones.
    private static int CountKnots(Syntax call)
    {
        var size = call.Arguments.Skip(1).FirstOrDefault(syntax => syntax.Label is "" or "df" or "k" or "parms");
        if (!int.TryParse(size?.Token.Text, CultureInfo.InvariantCulture, out var number))
            return DefaultKnots;
        return Math.Clamp(call.Calls("rcs") ? number - 2 : number - 1, 1, MaxKnots);
    }

    // Round multiples of the step at equal distances, with both ends. Null if the column has too few.
    private static string[]? SpreadKnots(DeclaredColumn? column, int inner)
    {
        if (column is not { Step: { } step, Minimum: { } min, Maximum: { } max })
            return null;
        var tens = Math.Max(0, Math.Floor(Math.Log10((max - min) / step / 10)));
        var unit = step * Math.Pow(10, tens);
        var low = Math.Floor(min / unit);
        var high = Math.Ceiling(max / unit);
        if (!(high - low > inner))
            return null;
        var knots = Enumerable.Range(0, inner + 2).Select(k => unit * Math.Round(low + (high - low) * k / (inner + 1)));
        return [.. knots.Select(knot => knot.ToString("G12", CultureInfo.InvariantCulture))];
    }
}
