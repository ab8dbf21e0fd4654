//  The warning about long tails in a regression with differential privacy
//      Clipping gives extreme patients less weight. So the slope of a number with a long tail can differ from the
//      ordinary one, even though its interval is wider. A cap gives a model on which both fits agree.
//  Sign:     the declared range reaches over five times as far above the number's centre as below it.
//  Privacy:  centres and scales are those of the noisy histograms, so the warning costs no epsilon.

using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Protocol.Text;
using FedActors.Statistics.FormulaFits;
using FedActors.Statistics.NoisyFits;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.Formulas;

namespace FedActors.Statistics.Regression;

/// <summary>Finds the numbers of a formula that seem to have a long tail, and proposes a cap for each.</summary>
/// <param name="slopes">The columns of the fit's free parameters.</param>
internal sealed class LongTails(FormulaModel model, ImmutableArray<DesignColumn> slopes, CurrentFit fit)
{
    private const string CapFunction = "pmin";

    // A cap lies this many scales above the centre. Rounding moves it by at most half a scale.
    private const double CapInScales = 4;

    /// <summary>The result with one warning for all such numbers, if there are any.</summary>
    public JobResult Warn(JobResult result)
    {
        var family = fit.Family;
        var caps = CapTerms(fit.Scales);
        // A cap on a count would bias a rate, because it ignores the offset.
        var mayCapOutcome = family.OutcomeRange is not null && model.Formula.Offsets.IsEmpty;
        if (mayCapOutcome && ChooseCap(model.Outcome, fit.OutcomeScale, isCount: !family.IsLinear) is { } cap)
            caps[$"{model.Formula.Response}"] = cap;
        if (caps.Count == 0)
            return result;

        var capped = AddCaps(ExpressionText.Parse(model.Formula.Binder.Source.Text), caps);
        return result.Warn(NoiseFaults.LongTail,
            $"Most values of {TruncatedList.Quote([.. caps.Keys])} are at the low end of the declared range, which is "
            + "a sign of a long tail. A long-tailed input widens the intervals, and a few extreme patients can still "
            + $"shift a slope. If no patient has high values, declare a lower maximum. Otherwise write: {capped}",
            caps.Keys);
    }

    private OrderedDictionary<string, double> CapTerms(ColumnScale[] scales)
    {
        var caps = new OrderedDictionary<string, double>();
        var ordinary = new HashSet<string>();
        foreach (var (column, scale) in slopes.Zip(scales))
        {
            if (column.Factors is not [{ Variable: { Spline: null } variable }])
                continue;
            if (ChooseCap(variable.Value, scale, isCount: false) is { } cap)
                caps[variable.Name] = cap;
            else
                ordinary.Add(variable.Name);
        }
        // The range of a square is lopsided by nature. So age decides for I(age^2).
        foreach (var variable in model.Formula.Variables)
        {
            if (variable.Value.Columns is [var only] && ordinary.Contains(Syntax.QuoteName(only)))
                caps.Remove(variable.Name);
        }
        return caps;
    }

    // Null without a sign of a long tail. A cap that the formula has already is the researcher's decision.
    private static double? ChooseCap(Expression value, ColumnScale found, bool isCount)
    {
        if (value.Kind != ValueKind.Number || value.Name.Contains($"{CapFunction}(", StringComparison.Ordinal))
            return null;
        var (low, high) = value.Range;
        if (!found.IsLopsidedIn(value.Range) || found.Centre - low > high - found.Centre)
            return null;
        var end = found.Centre + CapInScales * found.Scale;
        var cap = Enumerable.Range(1, 15).Select(digits => NumberText.Round(end, digits))
            .FirstOrDefault(rounded => Math.Abs(rounded - end) <= found.Scale / 2, end);
        if (isCount || value.Step >= 1)
            cap = Math.Ceiling(cap);
        return cap < high ? cap : null;
    }

    private static Syntax AddCaps(Syntax syntax, OrderedDictionary<string, double> caps)
    {
        if (caps.TryGetValue($"{syntax}", out var cap))
            return Syntax.Call(Syntax.Name(CapFunction).Token, syntax, ExpressionText.Parse(NumberText.Of(cap)));
        // Only signs join terms. The argument of a function belongs to another variable.
        if (syntax.Token.Kind != TokenKind.Symbol || syntax.Calls("["))
            return syntax;
        return Syntax.Call(syntax.Token, [.. syntax.Arguments.Select(argument => AddCaps(argument, caps))]);
    }
}
