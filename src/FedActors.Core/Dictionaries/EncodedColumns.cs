using System.Collections.Immutable;
using System.Text;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Studies;

namespace FedActors.Core.Dictionaries;

/// <summary>The columns that one image encoder has computed. A table proves their origin with a <i>mark</i>: a column
/// that names the encoder in each row. So the mark survives a join, a CSV file, a database and a data frame.</summary>
/// <param name="Encoder">As <see cref="DeclaredColumn.Encoder"/>.</param>
public sealed record EncodedColumns(string Encoder, ImmutableArray<string> Columns)
{
    /// <summary>The usual name of the mark. <c>ct_encoder</c> marks only the columns that begin with <c>ct_</c>.
    /// </summary>
    public const string Mark = "encoder";

    // No declaration has this encoder.
    private const string Repeated = "";

    /// <summary>Whether a column of this name is a mark.</summary>
    public static bool IsMark(string column) =>
        column.Equals(Mark, StringComparison.OrdinalIgnoreCase)
        || column.EndsWith($"_{Mark}", StringComparison.OrdinalIgnoreCase);

    /// <summary>The encoders of these columns, in the order of their first column.</summary>
    public static ImmutableArray<EncodedColumns> List(IEnumerable<DeclaredColumn> columns) =>
    [
        .. columns.Where(column => column.Encoder is not null)
            .GroupBy(column => column.Encoder!, column => column.Name)
            .Select(same => new EncodedColumns(same.Key, [.. same])),
    ];

    /// <summary>The marks of a new table with these columns: the name of each mark, and its encoder.</summary>
    public static List<KeyValuePair<string, string>> ListMarks(IEnumerable<DeclaredColumn> columns) =>
    [
        .. columns.Where(column => column.Encoder is not null)
            .Select(column => KeyValuePair.Create(NameMark(column.Name), column.Encoder!))
            .DistinctBy(mark => mark.Key, StringComparer.OrdinalIgnoreCase),
    ];

    /// <summary>The entries without an encoder that only repeats the one before. A job has an entry for each of a
    /// thousand numbers, and a study has room for few such jobs.</summary>
    public static ImmutableArray<DeclaredColumn> Abbreviate(ImmutableArray<DeclaredColumn> entries)
    {
        return [.. entries.Select((entry, k) => Repeats(k) ? entry with { Encoder = Repeated } : entry)];

        bool Repeats(int k) => k > 0 && entries[k].Encoder is not null && entries[k].Encoder == entries[k - 1].Encoder;
    }

    /// <summary>Undoes <see cref="Abbreviate"/>.</summary>
    public static ImmutableArray<DeclaredColumn> Restore(ImmutableArray<DeclaredColumn> entries)
    {
        var restored = entries.ToBuilder();
        for (var k = 1; k < restored.Count; k++)
        {
            if (restored[k].Encoder == Repeated)
                restored[k] = restored[k] with { Encoder = restored[k - 1].Encoder ?? Repeated };
        }
        return restored.ToImmutable();
    }

    /// <summary>The hash by which a policy allows the encoder: that of its file, or else that of its text.</summary>
    public Digest Identify()
    {
        if (Encoder.Split(' ') is ["sha256", var named, ..] && Digest.TryParse(named, out var file))
            return file;
        return Digest.Of(Encoding.UTF8.GetBytes(Encoder));
    }

    /// <summary>The columns for people, such as "f1 to f960".</summary>
    public string NameColumns() => Columns.Length > 2 ? $"{Columns[0]} to {Columns[^1]}" : string.Join(", ", Columns);

    private static string NameMark(string column) => column[..(column.LastIndexOf('_') + 1)] + Mark;
}
