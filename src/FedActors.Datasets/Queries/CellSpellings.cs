using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.RegularExpressions;
using Apache.Arrow;
using FedActors.Tables.Patients;
using Column = FedActors.Tables.Patients.Column;

namespace FedActors.Datasets.Queries;

/// <summary>The ways in which cells can be written. Each cell has one that depends on no other cell.</summary>
[Flags]
internal enum Spelling
{
    None = 0,
    Integer = 1 << 0,
    DecimalPoint = 1 << 1,          // 1.5, 1e-3
    DecimalComma = 1 << 2,          // 1,5
    PointAndThree = 1 << 3,         // 1.234
    CommaAndThree = 1 << 4,         // 1,234
    ThousandsCommas = 1 << 5,       // 1,234.5 and 1,234,567
    ThousandsPoints = 1 << 6,       // 1.234,5 and 1.234.567
    Boolean = 1 << 7,
    Time = 1 << 8,
    IsoDate = 1 << 9,
    IsoTimestamp = 1 << 10,         // without an offset
    OtherDate = 1 << 11,
    Word = 1 << 12,                 // also a code such as 007
}

/// <summary>How the cells of one column are written.</summary>
internal sealed partial class CellSpellings
{
    private const int MaxRemembered = 20_000, MaxMarkerBytes = 4, MaxIntegerDigits = 18;

    private readonly HashSet<string> _known = [];

    public Spelling Seen { get; private set; }

    /// <summary>The cells such as NA. They are not among the <see cref="Seen"/> spellings.</summary>
    public SortedSet<string> Markers { get; } = new(StringComparer.Ordinal);

    /// <summary>Whether a cell has spaces around it, or a number has a sign that the database does not read.</summary>
    public bool NeedsCleaning { get; private set; }

    /// <summary>Whether the column has values, and all of them have one of these spellings.</summary>
    public bool HasOnly(Spelling spellings) => Seen != Spelling.None && (Seen & ~spellings) == 0;

    public bool Has(Spelling spellings) => (Seen & spellings) != 0;

    /// <summary>Adds the same column of another file.</summary>
    public void Add(CellSpellings other)
    {
        Seen |= other.Seen;
        Markers.UnionWith(other.Markers);
        NeedsCleaning |= other.NeedsCleaning;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void Add(StringArray cells)
    {
        var starts = cells.ValueOffsets;
        var bytes = cells.Values;
        var known = _known.GetAlternateLookup<ReadOnlySpan<char>>();
        Span<char> text = stackalloc char[64];
        for (var row = 0; row < starts.Length - 1; row++)
        {
            var cell = bytes[starts[row]..starts[row + 1]];
            if (cell.IsEmpty)
                continue;
            var plain = ClassifyPlainNumber(cell);
            Seen |= plain;
            if (plain != Spelling.None || Has(Spelling.Word) && IsPlainWord(cell))
                continue;
            if (!Encoding.UTF8.TryGetChars(cell, text, out var length) || !known.Contains(text[..length]))
                Add(Encoding.UTF8.GetString(cell));
        }
    }

    private static bool IsPlainWord(ReadOnlySpan<byte> cell) =>
        cell is [> (byte)' ' and < 0x80, .., > (byte)' ' and < 0x80] && cell.Length > MaxMarkerBytes;

    private void Add(string cell)
    {
        if (_known.Count < MaxRemembered)
            _known.Add(cell);
        var text = cell.Trim();
        NeedsCleaning |= text.Length < cell.Length;
        if (ColumnChecks.IsMissingAmongNumbers(text))
            Markers.Add(text);
        else if (text.Length > 0 && !Has(Spelling.Word))
            Seen |= Classify(text);
    }

    private Spelling Classify(string text)
    {
        var number = Column.RemoveTypography(text);
        if (ClassifyNumber(number) is not Spelling.None and var spelling)
        {
            NeedsCleaning |= number != text;
            // After another thousands separator, a point or a comma begins the decimals.
            var isGrouped = number.Length < text.Length && number.Contains(',', StringComparison.Ordinal);
            return isGrouped ? Spelling.DecimalComma : spelling;
        }
        if (text.ToUpperInvariant() is "T" or "F" or "TRUE" or "FALSE" or "YES" or "NO")
            return Spelling.Boolean;
        if (TimePattern().IsMatch(text))
            return Spelling.Time;
        if (IsoPattern().IsMatch(text) && DateTime.TryParse(text, CultureInfo.InvariantCulture, out _))
            return text.Contains(':', StringComparison.Ordinal) ? Spelling.IsoTimestamp : Spelling.IsoDate;
        return DateFormats.IsDate(text) ? Spelling.OtherDate : Spelling.Word;
    }

    private static Spelling ClassifyNumber(string text) => ClassifyPlainNumber(Encoding.UTF8.GetBytes(text)) switch
    {
        not Spelling.None and var plain => plain,
        _ when OtherNumberPattern().IsMatch(text) =>
            long.TryParse(text, CultureInfo.InvariantCulture, out _) ? Spelling.Integer : Spelling.DecimalPoint,
        _ when OtherNumberPattern().IsMatch(text.Replace(',', '.')) => Spelling.DecimalComma,
        _ when Column.HasAmbiguousComma(text) => Spelling.ThousandsCommas,
        _ when ThousandsPointsPattern().IsMatch(text) => Spelling.ThousandsPoints,
        _ => Spelling.None,
    };

    // Knows digits with a sign and at most one point or comma, which most cells of a large file are.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Spelling ClassifyPlainNumber(ReadOnlySpan<byte> cell)
    {
        if (cell is [(byte)'-', ..])
            cell = cell[1..];
        var digits = CountDigits(cell);
        if (digits is 0 or > MaxIntegerDigits || digits > 1 && cell[0] == '0')
            return Spelling.None;
        if (digits == cell.Length)
            return Spelling.Integer;
        var decimals = CountDigits(cell[(digits + 1)..]);
        if (decimals == 0 || digits + 1 + decimals < cell.Length)
            return Spelling.None;
        var mayBeGrouped = decimals == 3 && digits <= 3 && cell[0] != '0';
        if (cell[digits] == '.')
            return mayBeGrouped ? Spelling.PointAndThree : Spelling.DecimalPoint;
        if (cell[digits] == ',')
            return mayBeGrouped ? Spelling.CommaAndThree : Spelling.DecimalComma;
        return Spelling.None;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int CountDigits(ReadOnlySpan<byte> text)
    {
        var count = 0;
        while (count < text.Length && (uint)(text[count] - '0') <= 9)
            count++;
        return count;
    }

    [GeneratedRegex(@"(?i)^-?((?!0[0-9])([0-9]+\.?[0-9]*|\.[0-9]+)(e[+-]?[0-9]+)?|inf|infinity)$")]
    private static partial Regex OtherNumberPattern();

    [GeneratedRegex(@"^-?[1-9][0-9]{0,2}(\.[0-9]{3})+(,[0-9]+)?$")]
    private static partial Regex ThousandsPointsPattern();

    [GeneratedRegex(@"^([01]?[0-9]|2[0-3]):[0-5][0-9](:[0-5][0-9](\.[0-9]+)?)?$")]
    private static partial Regex TimePattern();

    [GeneratedRegex(@"^\d{4}-\d\d-\d\d([ T]\d\d:\d\d(:\d\d(\.\d+)?)?)?$")]
    private static partial Regex IsoPattern();
}
