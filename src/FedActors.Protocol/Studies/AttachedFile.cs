using FedActors.Protocol.Cryptography;

namespace FedActors.Protocol.Studies;

/// <summary>
/// A file attached to a job. The signed job only refers to it, and the hub relays its bytes and can read them.
/// </summary>
/// <param name="Name">A relative path with '/' between its parts.</param>
/// <param name="Bytes">The file's size.</param>
public sealed record AttachedFile(string Name, Digest Sha256, long Bytes)
{
    /// <summary>The name of a network's graphs and frozen weights.</summary>
    public const string Network = "network";

    /// <summary>The name of the initial weights, as raw numbers.</summary>
    public const string Start = "start";

    /// <summary>The most files of one job.</summary>
    public const int MaxCount = 200;

    /// <summary>The size limit of one file.</summary>
    public const long MaxBytes = 1L << 30;

    /// <summary>The hub stores and sends a file in parts of this size.</summary>
    public const int PartBytes = 1 << 20;

    private const int MaxNameLength = 200;

    private ReadOnlyMemory<byte>? _content;

    /// <summary>Names these bytes, and keeps them for the upload.</summary>
    public static AttachedFile Of(string name, ReadOnlyMemory<byte> content) =>
        new(name, Digest.Of(content.Span), content.Length) { _content = content };

    /// <summary>Why a job cannot have these files, in a sentence; null if it can. Valid names stay within one folder
    /// on every operating system, and no two of them mean the same file.</summary>
    public static string? FindMistake(IReadOnlyCollection<AttachedFile> files)
    {
        if (files.Count > MaxCount)
            return $"The job has more than {MaxCount} files.";
        foreach (var file in files)
        {
            if (file.Name.Length > MaxNameLength || !file.Name.Split('/').All(IsPortable))
                return $"'{file.Name}' is not a valid file name.";
            if (file.Bytes is < 0 or > MaxBytes)
                return $"The file '{file.Name}' must have at most {MaxBytes >> 30} GiB.";
            if (files.Count(file.IsOrContains) > 1)
                return $"Two files or folders have the name '{file.Name}'.";
        }
        return null;
    }

    /// <summary>The bytes that these files occupy within one study. Equal contents are stored once.</summary>
    public static long Measure(IEnumerable<AttachedFile> files) =>
        files.DistinctBy(file => (file.Sha256, file.Bytes)).Sum(file => file.Bytes);

    /// <summary>The bytes, in the program that has read the job file; otherwise null. No message holds them.</summary>
    public ReadOnlyMemory<byte>? FindContent() => _content;

    /// <summary>Ignores whether the content is here.</summary>
    public bool Equals(AttachedFile? other) => Name == other?.Name && Sha256 == other.Sha256 && Bytes == other.Bytes;

    public override int GetHashCode() => Sha256.GetHashCode();

    // Windows drops a final dot, and takes some names for devices.
    private static bool IsPortable(string part)
    {
        if (part is "" or ['-', ..] or [.., '.'])
            return false;
        var stem = part.Split('.')[0].ToUpperInvariant();
        if (stem is "CON" or "PRN" or "AUX" or "NUL")
            return false;
        if (stem is [_, _, _, >= '0' and <= '9'] && stem[..3] is "COM" or "LPT")
            return false;
        return part.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '.' or '-' or '_');
    }

    private bool IsOrContains(AttachedFile other) => other.Name.StartsWith(Name, StringComparison.OrdinalIgnoreCase)
        && other.Name.AsSpan(Name.Length) is [] or ['/', ..];
}
