using System.Text.RegularExpressions;

namespace FedActors.TestKit;

/// <summary>The table of limits in docs/concepts/limits.md. A limit is a number with the word that follows it, such as
/// "64 levels".</summary>
public static partial class LimitsPage
{
    /// <summary>The limits in the table's order. Two rows can have the same limit.</summary>
    public static IReadOnlyList<string> Limits { get; } =
    [
        .. File.ReadLines(Path.Combine(Checkout.Root, "docs/concepts/limits.md"))
            .Where(line => line.StartsWith('|'))
            .SelectMany(row => Limit().Matches(row))
            .Select(match => match.Value),
    ];

    /// <summary>Asserts that the page states a limit, and that a refusal names it.</summary>
    /// <param name="wording">The limit in the refusal's words, if they differ from the page's.</param>
    public static void AssertNames(string? refusal, string limit, string? wording = null)
    {
        Assert.That(Limits, Does.Contain(limit));
        Assert.That(RemoveCommas($"{refusal}"), Does.Contain(RemoveCommas(wording ?? limit)));
    }

    private static string RemoveCommas(string text) => text.Replace(",", "", StringComparison.Ordinal);

    [GeneratedRegex(@"\d+(,\d{3})*( \w+)?")]
    private static partial Regex Limit();
}
