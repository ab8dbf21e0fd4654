using System.Collections.Immutable;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using FedActors.Core.Dictionaries;
using FedActors.Core.Privacy.Sampling;
using FedActors.Protocol.Studies;

namespace FedActors.Tables.Patients;

/// <summary>The result of a query, column by column.</summary>
/// <param name="Columns">In the order of the query. Their names differ, also without upper and lower case.</param>
public sealed record Table(ImmutableArray<Column> Columns, int Rows)
{
    /// <summary>For each row, the <see cref="KeyedHoldout.HashPatients(IReadOnlyList{string})">keyed hash</see> of its
    /// patient. Null if the rows have not been assigned to patients.</summary>
    public Lazy<ulong[]>? PatientHashes { get; init; }

    /// <summary>For each row, a public number that follows from its patient alone. It decides who is a validation
    /// patient. Null if the rows have not been assigned to patients.</summary>
    public Lazy<byte[]>? ValidationHashes { get; init; }

    /// <summary>What the user should know about the query's files.</summary>
    public ImmutableArray<string> Notes { get; init; } = [];

    /// <summary>The columns of a data frame that were not read, because the job does not use them.</summary>
    public ImmutableArray<string> UnreadColumns { get; init; } = [];

    /// <summary>One entry for each column whose images or masks have been decoded.</summary>
    public ImmutableArray<ImageSummaries> Images { get; init; } = [];

    /// <summary>Whether a network's frozen layers have added their features as columns.</summary>
    public bool HasComputedFeatures { get; init; }

    /// <summary>The column that names a file for each row, such as an image; null if there is none.</summary>
    public Column? Files => Columns.FirstOrDefault(column => column.NamesFiles);

    /// <summary>The column with this name, in upper or lower case; null if there is none.</summary>
    public Column? Find(string name) =>
        Columns.FirstOrDefault(column => string.Equals(column.Name, name, StringComparison.OrdinalIgnoreCase));

    /// <summary>The entry of <see cref="Images"/> for a column; null if there is none.</summary>
    public ImageSummaries? FindImages(string column) =>
        Images.FirstOrDefault(images => string.Equals(images.Column, column, StringComparison.OrdinalIgnoreCase));

    /// <summary>The table with only the columns that a dictionary declares.</summary>
    public Table Keep(DataDictionary dictionary) =>
        this with { Columns = Columns.RemoveAll(column => dictionary.Find(column.Name) is null) };

    /// <summary>The table that a query would have returned with only these rows. No word of another row is left.
    /// </summary>
    public Table KeepRows(int[] rows) => new([.. Columns.Select(column => column.KeepRows(rows))], rows.Length);

    /// <summary>The names and declared types of the columns, without any row or word.</summary>
    public Table WithoutRows()
    {
        var columns = Columns.Select(column => column.IsText
            ? new Column(column.Name, codes: [], words: []) { Declared = column.Declared }
            : new Column(column.Name, numbers: []));
        return new Table([.. columns], Rows: 0)
        {
            PatientHashes = new Lazy<ulong[]>(() => []),
            ValidationHashes = new Lazy<byte[]>(() => []),
        };
    }

    /// <summary>The table with a change to some of its columns of text.</summary>
    public Table WithTexts(Func<Column, bool> predicate, Func<Column, Column> change) => this with
    {
        Columns = [.. Columns.Select(column => column.IsText && predicate(column) ? change(column) : column)],
    };

    /// <summary>Parses a boolean: 1 for true, yes or 1; 0 for false, no or 0; otherwise NaN.</summary>
    public static double ParseBoolean(string word) => word.ToUpperInvariant() switch
    {
        "TRUE" or "YES" => 1,
        "FALSE" or "NO" => 0,
        _ => Column.ParseNumber(word) is var number and (0 or 1) ? number : double.NaN,
    };
}

/// <summary>An immutable column of numbers, or of dictionary-encoded strings.</summary>
public sealed partial class Column
{
    // Codes with so few values can contain a letter.
    private const int MaxCodeLevels = 20;

    private const int ShortScale = 6;

    private const int RowsInSample = 10_000;

    // Numbers are stored in blocks, because growing a single array would take about as long as reading the values.
    private const int BlockBits = 16;

    /// <summary>Swiss and French thousands: an apostrophe, or a space that does not break.</summary>
    public const string OtherThousandsMarks = "'\u2019\u00A0\u202F\u2009";

    private const string OtherMark = $"[{OtherThousandsMarks}]";

    private readonly double[][]? _numbers;
    private readonly int[] _codes = [];
    private double[]? _numbersOfWords;
    private FileDefect[]? _defects;
    private bool _isGuessedText;
    private Tuple<double, double>? _range;

    // Matches 1,234 and 1,234,567.8.
    [GeneratedRegex(@"^[+-]?[1-9]\d{0,2}(,\d{3})+(\.\d+)?$")]
    private static partial Regex EnglishThousands();

    // Matches 1.234,5. The decimal comma is required.
    [GeneratedRegex(@"^[+-]?[1-9]\d{0,2}(\.\d{3})+,\d+$")]
    private static partial Regex GermanThousands();

    // Matches each separator in 1'234'567.
    [GeneratedRegex(@"(?<=^[+-]?[1-9]\d{0,2}(" + OtherMark + @"\d{3})*)" + OtherMark + @"(?=\d{3}(\D|$))")]
    private static partial Regex OtherThousands();

    /// <param name="numbers">One for each row; NaN if it is missing.</param>
    public Column(string name, double[] numbers)
        : this([.. numbers.Chunk(RowsInBlock)], name)
    {
    }

    /// <param name="blocks">One number for each row, and then anything; NaN if it is missing. Each block but the last
    /// has <see cref="RowsInBlock"/> rows. Owned by the column from now on.</param>
    public Column(double[][] blocks, string name) => (Name, _numbers, DistinctValues) = (name, blocks, []);

    /// <param name="codes">The index of each row's word; -1 if it is missing. Owned by the column from now on.</param>
    /// <param name="words">All different words.</param>
    public Column(string name, int[] codes, ImmutableArray<string> words) =>
        (Name, _codes, DistinctValues) = (name, codes, words);

    public static int RowsInBlock => 1 << BlockBits;

    public string Name { get; private set; }

    /// <summary>Whether the database read numbers with a point, even if they are whole.</summary>
    public bool HadDecimalPoints { get; init; }

    /// <summary>The first rows whose word had spaces around it. The database may take such a word for
    /// text.</summary>
    public IReadOnlyList<int> PaddedRows { get; init; } = [];

    /// <summary>Whether the words are dates or times of day. No model can use them as they are.</summary>
    public bool HoldsDates { get; init; }

    /// <summary>Whether this is the column <see cref="PatientRoles.File"/>. It is never an input. A variable of
    /// that name is a category, so a job cannot choose files.</summary>
    public bool NamesFiles =>
        IsText && Declared != ColumnType.Category && Name.Equals(PatientRoles.File, StringComparison.OrdinalIgnoreCase);

    /// <summary>Whether the values name files or folders for a training program.</summary>
    public bool HoldsPaths => NamesFiles || Declared == ColumnType.File;

    /// <summary>The type that the values were checked against; null before the check.</summary>
    public ColumnType? Declared { get; init; }

    /// <summary>Whether the database returned true and false. It also reads yes, no, T and F in this way.</summary>
    public bool HadBooleans { get; init; }

    /// <summary>Whether the database returned text.</summary>
    public bool IsText => _numbers is null;

    /// <summary>Whether the column is categorical. Text counts as numeric if it has decimal commas, if nearly all of
    /// many distinct values are numbers, or if the database chose text only because of spaces or missing-value markers.
    /// Text that consists entirely of plain numbers is categorical, because the query must have cast it on
    /// purpose.</summary>
    public bool IsCategorical
    {
        get
        {
            if (!IsText)
                return false;
            if (Declared is not null)
                return true;
            var nonNumericCount =
                DistinctValues.Where((word, k) => double.IsNaN(ParsedValues[k]) && !HasAmbiguousComma(word))
                .Count();
            if (_isGuessedText && (nonNumericCount > 0 || PaddedRows.Count > 0)
                && nonNumericCount < DistinctValues.Length
                && HasOnlyNumbersOrMissing)
                return false;
            return nonNumericCount > 0
                ? nonNumericCount > DistinctValues.Length / 10 || DistinctValues.Length <= MaxCodeLevels
                : !DistinctValues.Any(word => word.Contains(',', StringComparison.Ordinal) || HasOtherThousands(word));
        }
    }

    // Beside a short scale, a dash can mean no. Zeros at the front, or a few large numbers, suggest codes.
    private bool HasOnlyNumbersOrMissing => DistinctValues.Zip(ParsedValues).All(item => double.IsNaN(item.Second)
        ? ColumnChecks.IsMissingMark(item.First)
            || ColumnChecks.IsMissingAmongNumbers(item.First) && DistinctValues.Length > ShortScale
        : !HasLeadingZero(item.First) && (DistinctValues.Length > MaxCodeLevels || Math.Abs(item.Second) <= 100));

    /// <summary>Whether each word spells another number, and none has a zero at the front.</summary>
    public bool HasOnlyPlainNumbers =>
        ParsedValues.Where(double.IsFinite).Distinct().Count() == DistinctValues.Length
            && !DistinctValues.Any(HasLeadingZero);

    private static bool HasLeadingZero(string word) => word is ['0', >= '0' and <= '9', ..];

    /// <summary>The different words of a text column.</summary>
    public ImmutableArray<string> DistinctValues { get; }

    /// <summary>The number that each of <see cref="DistinctValues"/> spells; NaN if it spells none.</summary>
    public IReadOnlyList<double> ParsedValues => _numbersOfWords ??= ParseNumbers(DistinctValues);

    /// <summary>Returns a copy that records that the database inferred the type text, and the query did not request
    /// it.</summary>
    public Column AsInferredText() =>
        new(Name, _codes, DistinctValues) { _isGuessedText = true, HoldsDates = HoldsDates, PaddedRows = PaddedRows };

    /// <summary>The index of a row's word in <see cref="DistinctValues"/>; -1 if it is missing. Only for
    /// text.</summary>
    public int Code(int row) => _codes[row];

    /// <summary>The number in a row; NaN if it is missing. A word counts as the number that it spells.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public double Number(int row) =>
        _numbers is not null ? _numbers[row >> BlockBits][row & (RowsInBlock - 1)] : GetParsedValue(row);

    private double GetParsedValue(int row) => _codes[row] < 0 ? double.NaN : ParsedValues[_codes[row]];

    /// <summary>The numbers in some rows, as <see cref="Number"/> gives them.</summary>
    /// <param name="destination">As long as <paramref name="rows"/>; overwritten.</param>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void CopyNumbers(ReadOnlySpan<int> rows, Span<double> destination)
    {
        for (var i = 0; i < rows.Length; i++)
            destination[i] = Number(rows[i]);
    }

    /// <summary>The smallest and the largest number; NaN if there is none.</summary>
    /// <param name="rowCount">The number of rows in the table.</param>
    public Tuple<double, double> GetRange(int rowCount)
    {
        if (_range is not null)
            return _range;
        var min = double.NaN;
        var max = double.NaN;
        foreach (var (k, block) in (_numbers ?? [[.. ParsedValues]]).Index())
        {
            var numbers = block.AsSpan(0, Math.Min(block.Length, rowCount - k * RowsInBlock));
            foreach (var value in numbers)
            {
                // False for nearly all values, so that the processor can work ahead.
                if (!(value >= min && value <= max))
                    (min, max) = (double.MinNumber(min, value), double.MaxNumber(max, value));
            }
        }
        return _range = Tuple.Create(min, max);
    }

    /// <summary>The numbers of some thousand rows from all over the table, the smallest first.</summary>
    /// <param name="rowCount">The number of rows in the table.</param>
    internal List<double> GetSortedSample(int rowCount)
    {
        var values = new List<double>();
        for (var row = 0; row < rowCount; row += 1 + rowCount / RowsInSample)
            values.Add(Number(row));
        return CountingSort.SortKnown([.. values]);
    }

    /// <summary>The value of a row as text; null if it is missing.</summary>
    public string? Text(int row)
    {
        if (_numbers is null)
            return _codes[row] < 0 ? null : DistinctValues[_codes[row]];
        if (IsMissing(row))
            return null;
        return Number(row).ToString("R", CultureInfo.InvariantCulture);
    }

    public bool IsMissing(int row) => _numbers is null ? _codes[row] < 0 : double.IsNaN(Number(row));

    /// <summary>The column with only these rows, and with only their words.</summary>
    internal Column KeepRows(int[] rows)
    {
        if (!IsText)
            return new Column(Name, Array.ConvertAll(rows, Number))
            {
                Declared = Declared,
                HadDecimalPoints = HadDecimalPoints,
                HadBooleans = HadBooleans,
            };
        int[] used = [.. rows.Select(Code).Where(code => code >= 0).Distinct().Order()];
        var codes = Array.ConvertAll(rows, row => Math.Max(-1, Array.BinarySearch(used, Code(row))));
        return new Column(Name, codes, [.. used.Select(code => DistinctValues[code])])
        {
            _defects = _defects is null ? null : Array.ConvertAll(rows, GetDefect),
            _isGuessedText = _isGuessedText,
            Declared = Declared,
            HoldsDates = HoldsDates,
            PaddedRows = [.. PaddedRows.Select(row => Array.IndexOf(rows, row)).Where(index => index >= 0)],
        };
    }

    /// <summary>The same column of files, in which the rows with these defects have a missing value.</summary>
    public Column WithDefects(IReadOnlyDictionary<int, FileDefect> defectsByRow)
    {
        int[] codes = [.. _codes];
        FileDefect[] defects = [.. _defects ?? new FileDefect[codes.Length]];
        foreach (var (row, defect) in defectsByRow)
        {
            codes[row] = -1;
            defects[row] = defect;
        }
        return new Column(Name, codes, DistinctValues) { Declared = Declared, _defects = defects };
    }

    /// <summary>Why the file of a row has become a missing value.</summary>
    public FileDefect GetDefect(int row) => _defects?[row] ?? FileDefect.None;

    /// <summary>The same column with another name.</summary>
    public Column Rename(string name)
    {
        var renamed = (Column)MemberwiseClone();
        renamed.Name = name;
        return renamed;
    }

    /// <summary>The same column with other words.</summary>
    /// <param name="map">Two words can become one. Null stands for a missing value.</param>
    public Column MapValues(Func<string, string?> map)
    {
        var newCodes = new OrderedDictionary<string, int>();
        int[] codes = [.. DistinctValues.Select(map).Select(Number)];
        return new Column(Name, Array.ConvertAll(_codes, code => code < 0 ? code : codes[code]), [.. newCodes.Keys]);

        int Number(string? word)
        {
            if (word is null)
                return -1;
            newCodes.TryAdd(word, newCodes.Count);
            return newCodes[word];
        }
    }

    /// <summary>
    /// The number that a word spells, with a decimal point or a decimal comma; otherwise NaN. A comma before exactly
    /// three digits may separate thousands, so such a word alone is not a number. The rest of its column decides.
    /// </summary>
    public static double ParseNumber(string word)
    {
        if (double.TryParse(word, NumberStyles.Float, CultureInfo.InvariantCulture, out var number))
            return double.IsFinite(number) ? number : double.NaN;
        if (word is ['\u2212', .. var rest])                                     // the minus sign of typesetters
            return -ParseNumber(rest);
        if (HasOtherThousands(word))
            return ParseNumber(OtherThousands().Replace(word, "").Replace(',', '.'));
        if (!word.Contains(',', StringComparison.Ordinal))
            return double.NaN;
        if (GermanThousands().IsMatch(word))
            return ParseNumber(word.Replace(".", "", StringComparison.Ordinal).Replace(',', '.'));
        return !EnglishThousands().IsMatch(word) && !word.Contains('.', StringComparison.Ordinal)
            ? ParseNumber(word.Replace(',', '.'))
            : double.NaN;
    }

    /// <summary>A number without the minus sign of typesetters, and without <see cref="OtherThousandsMarks"/>.
    /// </summary>
    public static string RemoveTypography(string word) => OtherThousands().Replace(word.Replace('\u2212', '-'), "");

    /// <summary>Whether a comma can mean decimals or thousands, as in 7,411.</summary>
    public static bool HasAmbiguousComma(string word) => EnglishThousands().IsMatch(word);

    /// <summary>Whether a word is a number as <see cref="Text"/> spells it: 1, but not 1.0 or 01.</summary>
    public static bool IsShortestNumber(string word) =>
        ParseNumber(word) is var number && !double.IsNaN(number)
        && number.ToString("R", CultureInfo.InvariantCulture) == word;

    private static bool HasOtherThousands(string word) =>
        word is [>= '+' and <= '9', ..] && OtherThousands().IsMatch(word);

    // Commas mean the same in all words of a column: 2,125 beside 2,5 has a decimal comma. Nothing else is guessed.
    private static double[] ParseNumbers(ImmutableArray<string> words)
    {
        var hasDecimalCommas = words.Any(word => word.Contains(',') && !double.IsNaN(ParseNumber(word)));
        return [.. words.Select(
            word => ParseNumber(hasDecimalCommas && HasAmbiguousComma(word) ? word.Replace(',', '.') : word))];
    }
}
