using System.Text.RegularExpressions;

namespace FedActors.Reports.Manuscripts;

/// <summary>Divides the texts of a result, so that a manuscript can say each thing once.</summary>
internal static partial class Sentences
{
    public static string[] Split(string text) => Gap().Split(text.Trim());

    // A full stop within a label ends no sentence.
    [GeneratedRegex(@"(?<=\.) +(?=[\p{Lu}'“])(?![^“]*”)")]
    private static partial Regex Gap();
}
