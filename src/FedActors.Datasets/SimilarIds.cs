using System.Text;

namespace FedActors.Datasets;

/// <summary>
/// Finds the ids that differ from a given one only in leading zeros, case, spaces or punctuation. Zeros lead each group
/// of digits. So 12-034 resembles both 12034 and 12-34.
/// </summary>
public sealed class SimilarIds
{
    private readonly HashSet<string> _known = [];

    public SimilarIds(IEnumerable<string> ids)
    {
        foreach (var id in ids)
            _known.UnionWith(ListForms(id));
    }

    /// <summary>Whether one of the ids equals this one, apart from its spelling.</summary>
    public bool Resembles(string id) => ListForms(id).Any(_known.Contains);

    private static string[] ListForms(string id)
    {
        var plain = DropPunctuation(id);
        // A line of dashes is no id.
        if (plain.Length == 0)
            return [];
        return [DropZeros(plain), DropPunctuation(DropZeros(id))];
    }

    private static string DropPunctuation(string id) =>
        new string([.. id.Where(char.IsLetterOrDigit)]).ToUpperInvariant();

    private static string DropZeros(string id)
    {
        var kept = new StringBuilder(id.Length);
        foreach (var letter in id)
        {
            var followsDigit = kept.Length > 0 && char.IsDigit(kept[^1]);
            if (letter != '0' || followsDigit)
                kept.Append(letter);
        }
        return kept.ToString();
    }
}
