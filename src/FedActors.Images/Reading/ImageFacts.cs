namespace FedActors.Images.Reading;

/// <summary>What a reader found in an image file.</summary>
/// <param name="Size">For example "128 x 128 pixels".</param>
/// <param name="Bits">Bits of one grey or colour value.</param>
/// <param name="HasBurntInText">The file says that text is part of its pixels.</param>
internal sealed record ImageFacts(string Size, int Bits, bool HasFrames, bool HasBurntInText)
{
    private const int MostNamed = 5;

    /// <summary>Why the file cannot be used; empty if it can.</summary>
    public string Fault { get; init; } = "";

    /// <summary>The hash of the file; empty if it is not known.</summary>
    public string Sha256 { get; init; } = "";

    public static ImageFacts Faulty(string fault) => new("", 0, false, false) { Fault = fault };

    /// <summary>Counts and names the files that differ from most others, and copies. Warns of text in images.
    /// </summary>
    /// <param name="files">The readable files, at least one.</param>
    public static IEnumerable<string> Notes(IReadOnlyList<(string Name, ImageFacts Facts)> files)
    {
        var size = files.CountBy(file => file.Facts.Size).MaxBy(count => count.Value).Key;
        var bits = files.CountBy(file => file.Facts.Bits).MaxBy(count => count.Value).Key;
        (string Title, Func<ImageFacts, bool> Applies)[] kinds =
        [
            ($"Images of another size than {size}, which are resized too", one => one.Size != size),
            ($"Images of another depth than {bits} bits, which may need a window", one => one.Bits != bits),
            ("Files with several frames, whose rows are named FILE#1, FILE#2 and need the join in docs/research/images.md",
                one => one.HasFrames),
            ("Files that say that text is part of their pixels", one => one.HasBurntInText),
        ];
        foreach (var (title, applies) in kinds)
        {
            if (files.Where(file => applies(file.Facts)).Select(file => file.Name).ToList() is [_, ..] names)
                yield return $"{title}: {Counted(names)}.";
        }
        var seen = new HashSet<string>();
        if (files.Where(file => file.Facts.Sha256.Length > 0 && !seen.Add(file.Facts.Sha256))
            .Select(file => file.Name).ToList() is [_, ..] copies)
            yield return $"Exact copies of another file: {Counted(copies)}. Remove them, or give them the same "
                + "patient. Otherwise an image can both train and test.";
        yield return "Text that is burnt into an image can identify a patient. FedActors does not remove it.";
    }

    /// <summary>The number of files, and the first names.</summary>
    public static string Counted(IReadOnlyList<string> files) =>
        files.Count == 0 ? "none" : $"{files.Count:#,0} ({FirstOf(files)})";

    public static string FirstOf(IReadOnlyList<string> files) =>
        string.Join(", ", files.Take(MostNamed)) + (files.Count > MostNamed ? ", ..." : "");
}
