//  Whether hospitals differ by more than chance
//      The cube root of a chi-square is nearly normal. This needs no logarithm, so every platform decides alike.
//  Source:   Wilson, Hilferty, Proc. Natl. Acad. Sci. 1931;17:684.

namespace FedActors.Statistics.FormulaFits.Hospitals;

/// <summary>Judges a chi-square between hospitals.</summary>
internal static class Chance
{
    /// <summary>Whether p is below about 0.001. One randomised trial in a thousand has such arms.</summary>
    public static bool IsRuledOut(double chiSquare, double degreesOfFreedom) =>
        Exceeds(chiSquare, degreesOfFreedom, deviations: 3.09);

    /// <summary>Whether p is below about 0.05.</summary>
    public static bool IsUnlikely(double chiSquare, double degreesOfFreedom) =>
        Exceeds(chiSquare, degreesOfFreedom, deviations: 1.645);

    private static bool Exceeds(double chiSquare, double degreesOfFreedom, double deviations)
    {
        var variance = 2 / (9 * degreesOfFreedom);
        var root = 1 - variance + deviations * Math.Sqrt(variance);
        return degreesOfFreedom > 0 && chiSquare > degreesOfFreedom * root * root * root;
    }
}
