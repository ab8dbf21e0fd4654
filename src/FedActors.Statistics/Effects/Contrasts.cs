using System.Collections.Immutable;
using System.Globalization;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Settings;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Statistics.Fits;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;

namespace FedActors.Statistics.Effects;

/// <summary>One entry of the section <c>contrasts</c>.</summary>
/// <param name="Sum">Of coefficients, with their names as the result has them: <c>armB + 2 * armB:sexM</c>.</param>
public sealed record NamedContrast(
    [Caption("Name")]
    string Name,
    [Caption("sum of coefficients")]
    string Sum);

/// <summary>Linear combinations of coefficients. They follow from the fit, and need no further secure sum.</summary>
internal sealed class Contrasts
{
    private const int MaxContrasts = 50, CellsOfContrast = 5;

    private const string Usage = "Add or subtract coefficients, each optionally multiplied by a number: armB + 0.5 * "
        + "armB:sexM. Put an unusual name between backticks.";

    private readonly List<(string Name, List<Part> Parts)> _contrasts;

    /// <param name="names">Of all coefficients that the model can have.</param>
    /// <exception cref="FaultException">FA-1070: a text is no sum of these.</exception>
    public Contrasts(ImmutableArray<NamedContrast> contrasts, IReadOnlyCollection<string> names)
    {
        var hasValidNames = contrasts.All(contrast => HospitalId.IsPlain(contrast.Name) && contrast.Name != "all");
        if (contrasts.Length > MaxContrasts || !hasValidNames
            || contrasts.DistinctBy(contrast => contrast.Name).Count() < contrasts.Length)
            throw SettingFault.Refuse(
                InputFaults.ValueOutOfRange, "contrasts", "The contrasts have invalid names, or there are too many.",
                $"Give up to {MaxContrasts} of them a name of letters, digits, '-' and '_'. The name all is reserved.");
        _contrasts = [.. contrasts.Select(
            contrast => (contrast.Name,
                ParseLinearCombination(
                    new ExpressionSource(contrast.Sum, $"contrasts.{contrast.Name}", Usage), names)))];
    }

    public AnalysisLimits Limits => new(0) { MaxCells = CellsOfContrast * _contrasts.Count };

    /// <param name="result">Its terms name the coefficients.</param>
    public JobResult AddTo(JobResult result, Coefficients coefficients)
    {
        var names = result.Terms.Select(term => term.Name).ToList();
        foreach (var (name, parts) in _contrasts)
        {
            double[] factors = [.. names.Select(
                coefficient => parts.Where(part => part.Name == coefficient).Sum(part => part.Factor))];
            var hasAllCoefficients = parts.TrueForAll(part => names.Contains(part.Name));
            var effect = hasAllCoefficients ? coefficients.Publish(factors, name) : JobResult.Term.Hide(name);
            var sum = string.Join(" + ",
                parts.Select(part => part.Factor == 1 ? part.Name : $"{NumberText.Of(part.Factor)} × {part.Name}"));
            result = result.AddEffect(effect).Explain($"The contrast {name} is {sum}.");
            if (effect.Estimate is null)
                result = result.Warn(
                    AnalysisFaults.EstimateMissing, $"The contrast {name} needs a coefficient that has no estimate.",
                    parts.Select(part => part.Name));
        }
        return result;
    }

    private static List<Part> ParseLinearCombination(ExpressionSource source, IReadOnlyCollection<string> names)
    {
        return [.. Expand(Parser.Parse(source), factor: 1)];

        IEnumerable<Part> Expand(Syntax syntax, double factor)
        {
            ParsingBudget.Check();
            var name = syntax.IsName ? syntax.Token.Text : $"{syntax}";
            if (names.Contains(name))
                return [new Part(name, factor)];
            return (syntax.IsCall ? syntax.Token.Text : "", syntax.Arguments) switch
            {
                ("(" or "+", var parts) => parts.SelectMany(part => Expand(part, factor)),
                ("-", [var only]) => Expand(only, -factor),
                ("-", [var left, var right]) => Expand(left, factor).Concat(Expand(right, -factor)),
                ("*", [var left, var right]) when ReadNumber(left) is { } multiplier =>
                    Expand(right, factor * multiplier),
                ("*", [var left, var right]) when ReadNumber(right) is { } multiplier =>
                    Expand(left, factor * multiplier),
                ("/", [var left, var right]) when ReadNumber(right) is { } divisor => Expand(left, factor / divisor),
                _ => throw source.Refuse(syntax, $"'{name}' is not a coefficient.",
                    $"{Usage} The coefficients are {TruncatedList.Quote([.. names])}."),
            };
        }
    }

    // Null for 0, and for anything but a number.
    private static double? ReadNumber(Syntax syntax) =>
        double.TryParse($"{syntax}", NumberStyles.Float, CultureInfo.InvariantCulture, out var number)
            && double.IsNormal(number)
            ? number
            : null;

    private sealed record Part(string Name, double Factor);
}
