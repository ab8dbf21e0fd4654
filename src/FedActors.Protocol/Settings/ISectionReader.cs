using FedActors.Protocol.Faults;

namespace FedActors.Protocol.Settings;

/// <summary>
/// Reads one section of a settings file and collects its errors. An invalid value is read as a default so that reading
/// can continue, and a key without <c>otherwise</c> is required.
/// </summary>
public interface ISectionReader
{
    /// <summary>The file of this section, as faults name it.</summary>
    string File { get; }

    /// <summary>The absolute folder of the file. Relative paths start here.</summary>
    string Folder { get; }

    /// <summary>The keys of this section, sorted by name.</summary>
    IReadOnlyList<string> Keys { get; }

    /// <summary>The keys of this section, in the order of the file.</summary>
    IReadOnlyList<string> KeysAsWritten { get; }

    /// <summary>The path of this section or of one of its keys.</summary>
    string GetPath(string key = "");

    bool Has(string key);

    string Text(string key, string? otherwise = null);

    /// <summary>The absolute path that the key names; empty if it names none.</summary>
    string FilePath(string key, string? otherwise = null);

    /// <summary>One of <paramref name="names"/>. Any other value is a fault, which suggests the nearest name.</summary>
    string OneOf(string key, IReadOnlyCollection<string> names, string? otherwise = null);

    long Integer(string key, long minimum, long maximum, long? otherwise = null);

    double Number(string key, double minimum, double maximum, double? otherwise = null);

    /// <summary>A setting that is on or off.</summary>
    bool Switch(string key, bool? otherwise = null);

    TimeSpan Duration(string key, TimeSpan minimum, TimeSpan maximum, TimeSpan? otherwise = null);

    /// <summary>A number of bytes, written as 500M or 16G. The units are powers of 1024.</summary>
    long Size(string key);

    /// <summary>A list of texts. A missing list reads as empty.</summary>
    IReadOnlyList<string> Texts(string key);

    /// <summary>As <see cref="Texts"/>, for the values of a table. The word null can be such a value.</summary>
    IReadOnlyList<string> Cells(string key);

    /// <summary>A section within this one. A missing section reads as empty.</summary>
    ISectionReader Section(string key);

    /// <summary>Whether this key has a fault. Then its value is only a default.</summary>
    bool IsFaulty(string key);

    /// <summary>Adds a fault about one of this section's keys, or about a key below it.</summary>
    /// <param name="key">Empty for the section itself.</param>
    void Report(FaultNumber number, string what, string key, string fix);

    /// <summary>Reports every key that was not read as unknown.</summary>
    void ReportUnknownKeys();
}
