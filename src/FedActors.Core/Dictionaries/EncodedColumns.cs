using System.Collections.Immutable;
using System.Text;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Studies;

namespace FedActors.Core.Dictionaries;

/// <summary>The columns that one image encoder has computed. A table proves their origin with a <i>marker</i>: a column
/// that names the encoder in each row. So the marker survives a join, a CSV file, a database and a data
/// frame.</summary>
/// <param name="Encoder">As <see cref="DeclaredColumn.Encoder"/>.</param>
public sealed record EncodedColumns(string Encoder, ImmutableArray<string> Columns)
{
    /// <summary>The usual name of the marker. <c>ct_encoder</c> marks only the columns that begin with <c>ct_</c>.
    /// </summary>
    public const string MarkerColumnName = "encoder";

    // A placeholder for "the same encoder as the previous entry". No real encoder has an empty name.
    private const string SameAsPrevious = "";

    /// <summary>Whether a column of this name is a marker.</summary>
    public static bool IsMarkerColumn(string column) =>
        column.Equals(MarkerColumnName, StringComparison.OrdinalIgnoreCase)
        || column.EndsWith($"_{MarkerColumnName}", StringComparison.OrdinalIgnoreCase);

    /// <summary>The encoders of these columns, in the order of their first column.</summary>
    public static ImmutableArray<EncodedColumns> List(IEnumerable<DeclaredColumn> columns) =>
    [
        .. columns.Where(column => column.Encoder is not null)
            .GroupBy(column => column.Encoder!, column => column.Name)
            .Select(group => new EncodedColumns(group.Key, [.. group])),
    ];

    /// <summary>The markers of a new table with these columns: the name of each marker, and its encoder.</summary>
    public static List<KeyValuePair<string, string>> ListMarkerColumns(IEnumerable<DeclaredColumn> columns) =>
    [
        .. columns.Where(column => column.Encoder is not null)
            .Select(column => KeyValuePair.Create(GetMarkerColumnName(column.Name), column.Encoder!))
            .DistinctBy(mark => mark.Key, StringComparer.OrdinalIgnoreCase),
    ];

    /// <summary>
    /// Replaces each encoder that equals the previous entry's with a short placeholder. An embedding can have a
    /// thousand columns, and repeating the encoder for each would exceed the size limit of a study.
    /// </summary>
    public static ImmutableArray<DeclaredColumn> Abbreviate(ImmutableArray<DeclaredColumn> entries)
    {
        return [.. entries.Select((entry, k) => Repeats(k) ? entry with { Encoder = SameAsPrevious } : entry)];

        bool Repeats(int k) => k > 0 && entries[k].Encoder is not null && entries[k].Encoder == entries[k - 1].Encoder;
    }

    /// <summary>Undoes <see cref="Abbreviate"/>.</summary>
    public static ImmutableArray<DeclaredColumn> Restore(ImmutableArray<DeclaredColumn> entries)
    {
        var restored = entries.ToBuilder();
        for (var k = 1; k < restored.Count; k++)
        {
            if (restored[k].Encoder == SameAsPrevious)
                restored[k] = restored[k] with { Encoder = restored[k - 1].Encoder ?? SameAsPrevious };
        }
        return restored.ToImmutable();
    }

    /// <summary>The hash by which a policy allows the encoder: that of its file, or else that of its text.</summary>
    public Digest ComputeHash()
    {
        if (Encoder.Split(' ') is ["sha256", var hashText, ..] && Digest.TryParse(hashText, out var fileHash))
            return fileHash;
        return Digest.Of(Encoding.UTF8.GetBytes(Encoder));
    }

    /// <summary>The columns for people, such as "f1 to f960".</summary>
    public string FormatColumns() => Columns.Length > 2 ? $"{Columns[0]} to {Columns[^1]}" : string.Join(", ", Columns);

    private static string GetMarkerColumnName(string column) =>
        column[..(column.LastIndexOf('_') + 1)] + MarkerColumnName;
}
