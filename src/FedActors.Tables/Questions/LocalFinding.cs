namespace FedActors.Tables.Questions;

/// <summary>What a check has found in one hospital's own data. It stays at that hospital.</summary>
/// <param name="Text">One sentence that names the column and the kind. It has no figure, so a log may hold it.</param>
/// <param name="Details">The figures and the remedy, for the hospital's data officer.</param>
public sealed record LocalFinding(string Text, string Details)
{
    /// <summary>The column that it is about; null if it is about a whole job.</summary>
    public string? Column { get; init; }

    /// <summary>Identifies the kind of finding and what it is about. An officer's mark refers to it, so it must stay
    /// the same when the <see cref="Text"/> is reworded.</summary>
    public string Key
    {
        get => field ?? ToKey(Text);
        init => field = ToKey(value);
    }

    /// <summary>A tripwire has withheld a sum. This names the harmless cause.</summary>
    internal static LocalFinding ContradictedFit { get; } = new(
        "The patients contradict the coefficients of a fit, so some sums were withheld.",
        "Check the unit and the coding of the outcome and of each input.")
    {
        Key = "The-patients-contradict-the-coefficients-of-a-fit,-so-some-sums-were-withheld.",
    };

    /// <summary>The key of a finding or mark that was stored without one. A key that spells out its finding's
    /// original sentence therefore also matches those records.</summary>
    public static string ToKey(string sentence) => sentence.Replace(' ', '-');
}
