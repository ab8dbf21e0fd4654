using System.Globalization;

namespace FedActors.Protocol.Text;

/// <summary>Formats numbers for display: 0.05, 88 or 1e-5, never 1E-05.</summary>
public static class NumberText
{
    /// <summary>
    /// Rounds to the given number of significant digits. Without it, writes as many digits as identify the number.
    /// </summary>
    public static string Of(double value, int? digits = null)
    {
        var text = value.ToString(digits is { } max ? $"G{max}" : "R", CultureInfo.InvariantCulture);
        var mark = text.IndexOf('E', StringComparison.Ordinal);
        if (mark < 0)
            return text;
        var exponent =
            int.Parse(text.AsSpan(mark + 1), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture);
        return string.Create(CultureInfo.InvariantCulture, $"{text[..mark]}e{exponent}");
    }

    /// <summary>A count with its noun, such as "1 round" or "2,000 rounds".</summary>
    /// <param name="noun">A noun in the singular whose plural ends in "s".</param>
    public static string Plural(long count, string noun) => Plural(count, noun, $"{noun}s");

    /// <summary>As <see cref="Plural(long, string)"/>, for a noun with an irregular plural.</summary>
    public static string Plural(long count, string one, string many) =>
        Invariant($"{count:#,0} {(count == 1 ? one : many)}");

    /// <summary>The nearest number with this many significant digits.</summary>
    public static double Round(double value, int digits) =>
        double.Parse(Of(value, digits), CultureInfo.InvariantCulture);

    /// <summary>
    /// Rounds an upper bound up to the given number of significant digits, so that the printed bound also holds.
    /// </summary>
    /// <param name="bound">Finite, above 0.</param>
    public static string RoundUp(double bound, int digits)
    {
        var unit = Math.Pow(10, Math.Floor(Math.Log10(bound)) - digits + 1);
        var text = Of(bound, digits);
        var nearest = double.Parse(text, CultureInfo.InvariantCulture);
        return nearest < bound ? Of(nearest + unit, digits) : text;
    }
}
