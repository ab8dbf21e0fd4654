namespace FedActors.Images.Reading;

/// <summary>What a reader found in an image file.</summary>
/// <param name="Size">For example "128 x 128 pixels".</param>
/// <param name="Bits">Bits of one grey or colour value.</param>
/// <param name="HasBurntInText">The file says that text is part of its pixels.</param>
internal sealed record ImageFacts(string Size, int Bits, bool HasFrames, bool HasBurntInText)
{
    private const int MaxNamesShown = 5;

    /// <summary>Why the file cannot be used; empty if it can.</summary>
    public string Fault { get; init; } = "";

    /// <summary>The hash of the file; empty if it is not known.</summary>
    public string Sha256 { get; init; } = "";

    public static ImageFacts Faulty(string fault) =>
        new(Size: "", Bits: 0, HasFrames: false, HasBurntInText: false) { Fault = fault };

    /// <summary>Counts and names the files that differ from most others, and copies. Warns of text in images.
    /// </summary>
    /// <param name="files">The readable files, at least one.</param>
    public static IEnumerable<string> ListNotes(IReadOnlyList<(string Name, ImageFacts Facts)> files)
    {
        var commonSize = files.CountBy(file => file.Facts.Size).MaxBy(count => count.Value).Key;
        var commonBits = files.CountBy(file => file.Facts.Bits).MaxBy(count => count.Value).Key;
        (string Title, Func<ImageFacts, bool> Applies)[] kinds =
        [
            ($"Images of another size than {commonSize}, which are resized too", facts => facts.Size != commonSize),
            ($"Images of another depth than {commonBits} bits, which may need a window", facts =>
                facts.Bits != commonBits),
            ("Files with several frames, whose rows are named FILE#1, FILE#2 and need the join in "
                + "docs/research/images.md",
                facts => facts.HasFrames),
            ("Files that say that text is part of their pixels", facts => facts.HasBurntInText),
        ];
        foreach (var (title, applies) in kinds)
        {
            if (files.Where(file => applies(file.Facts)).Select(file => file.Name).ToList() is [_, ..] names)
                yield return $"{title}: {FormatCountAndNames(names)}.";
        }
        var seenHashes = new HashSet<string>();
        if (files.Where(file => file.Facts.Sha256.Length > 0 && !seenHashes.Add(file.Facts.Sha256))
            .Select(file => file.Name).ToList() is [_, ..] copies)
            yield return $"Exact copies of another file: {FormatCountAndNames(copies)}. Remove them, or give them the "
                + "same patient. Otherwise an image can both train and test.";
        yield return "Text that is burnt into an image can identify a patient. FedActors does not remove it.";
    }

    /// <summary>The number of files, and the first names.</summary>
    public static string FormatCountAndNames(IReadOnlyList<string> files) =>
        files.Count == 0 ? "none" : $"{files.Count:#,0} ({FormatFirstNames(files)})";

    public static string FormatFirstNames(IReadOnlyList<string> files) =>
        string.Join(", ", files.Take(MaxNamesShown)) + (files.Count > MaxNamesShown ? ", ..." : "");
}
