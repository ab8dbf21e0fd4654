namespace FedActors.Tables.Questions;

/// <summary>What a check has found in one hospital's own data. It stays at that hospital.</summary>
/// <param name="Text">One sentence that names the column and the kind. It has no figure, so a log may hold it.</param>
/// <param name="Details">The figures and the remedy, for the hospital's data officer.</param>
public sealed record LocalFinding(string Text, string Details)
{
    /// <summary>The column that it is about; null if it is about a whole job.</summary>
    public string? Column { get; init; }

    /// <summary>A tripwire has withheld a sum. This names the harmless cause.</summary>
    internal static LocalFinding ContradictedFit { get; } = new(
        "The patients contradict the coefficients of a fit, so some sums were withheld.",
        "Check the unit and the coding of the outcome and of each input.");
}
