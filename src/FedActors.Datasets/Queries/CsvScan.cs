//  One quick pass over a CSV file
//      Most files have only ASCII letters, lines of the same length, and numbers that keep their form. This pass shows
//      that, so the slower checks can be left out.
//  Forms:    DuckDB takes a column's type from the first lines. If these have whole numbers, it silently makes 7 of a
//            later 7.4, 74e-1 or 007, and 123 of a later 12_3. If they have dates, it drops a later time of day.
//            Letting DuckDB look at all lines takes several times as long as reading the file.
//  Method:   32 bytes at a time become bit masks. A byte's column is the number of delimiters since the last line end.

using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using System.Text;

namespace FedActors.Datasets.Queries;

/// <summary>The result of one quick pass over a CSV file.</summary>
internal sealed class CsvScan
{
    private const int BlockBytes = 32, DecimalFlag = 1, CodeFlag = 2, TimeFlag = 4;

    // The first lines may be titles, so their formats are ignored. DuckDB samples more lines of each file than this
    // scan.
    private const int MaxTitleLines = 20, SampledLines = 1000;

    // For each column, the format flags seen in the sampled lines. Columns beyond the array share its last entry.
    private readonly byte[] _formatFlags = new byte[1 << 16];
    private readonly byte _delimiter;
    private long _line;
    private int _column, _delimitersInFirstLine;
    private bool _isQuoted;

    private CsvScan(byte delimiter) => _delimiter = delimiter;

    /// <summary>Which columns have decimals, codes such as 007 or times, as a text for comparing files.</summary>
    public string FormatSignature => Convert.ToHexString(_formatFlags.AsSpan().TrimEnd((byte)0));

    /// <summary>Whether the file is pure ASCII.</summary>
    public bool IsAscii { get; private set; } = true;

    /// <summary>Whether each line has as many cells as the first one, and no quote needs a closer look.</summary>
    public bool IsRegular { get; private set; } = true;

    /// <param name="delimiter">The field delimiter.</param>
    /// <returns>Null if a column's values change their form after the first lines. Also null if this pass cannot tell
    /// the cells apart, as in UTF-16.</returns>
    public static CsvScan? TryScan(Stream file, byte delimiter)
    {
        // Each block also looks at the two bytes before it.
        var scan = new CsvScan(delimiter);
        var bytes = new byte[2 + (1 << 16)];
        while (file.ReadAtLeast(bytes.AsSpan(2), bytes.Length - 2, throwOnEndOfStream: false) is > 0 and var read)
        {
            bytes.AsSpan(2 + read).Clear();
            if (bytes.AsSpan(2, read).Contains((byte)0) || !scan.TryRead(bytes))
                return null;
            scan.IsAscii &= Ascii.IsValid(bytes);
            bytes.AsSpan(^2).CopyTo(bytes);
        }
        // The last line may lack its line end.
        scan.IsRegular &= scan._column == 0 || scan._column == scan._delimitersInFirstLine;
        return scan._isQuoted ? null : scan;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private bool TryRead(byte[] bytes)
    {
        for (var index = 2; index < bytes.Length; index += BlockBytes)
        {
            var current = Vector256.Create(bytes, index);
            var previous = Vector256.Create(bytes, index - 1);
            var secondPrevious = Vector256.Create(bytes, index - 2);
            var quoted = _isQuoted ? uint.MaxValue : 0;
            for (var quotes = MatchByte(current, '"'); quotes != 0; quotes &= quotes - 1, _isQuoted = !_isQuoted)
                quoted ^= uint.MaxValue << BitOperations.TrailingZeroCount(quotes);
            // After a quote inside a cell, as in 5'10", this method cannot tell the cells apart.
            var cellStarts = MatchByte(previous, _delimiter) | MatchByte(previous, '\n') | MatchByte(
                previous, '\r') | MatchByte(previous, '"')
                // the file's start, or its byte order mark
                | MatchByte(previous, 0) | MatchByte(previous, 0xbf);
            if ((MatchByte(current, '"') & quoted & ~cellStarts) != 0)
                return false;
            var delimiters = MatchByte(current, _delimiter) & ~quoted;
            var lineEnds = MatchByte(current, '\r') | MatchByte(current, '\n') & ~MatchByte(previous, '\r');
            // A quoted line break, an apostrophe that may be a quote, or \" requires the full check.
            IsRegular &= (lineEnds & quoted | MatchByte(
                current, '\'') & ~quoted & (cellStarts | MatchByte(previous, ' '))
                | MatchByte(current, '"') & MatchByte(previous, '\\')) == 0;
            lineEnds &= ~quoted;
            // So does text after a closing quote. Zeros follow the end of the file.
            var afterClosingQuote = MatchByte(previous, '"') & ~quoted;
            IsRegular &= (afterClosingQuote & ~(MatchByte(current, '"') | delimiters | lineEnds | MatchByte(
                current, 0))) == 0;
            // Each mask marks the digit that reveals a format: 1.5 or 1e-3 (decimal), 12:30 (time), 007 or 1_000
            // (code).
            var exponents = MatchByte(previous, '-') & (MatchByte(secondPrevious, 'e') | MatchByte(secondPrevious, 'E'))
                | (MatchByte(previous, 'e') | MatchByte(previous, 'E')) & MatchDigits(secondPrevious);
            var decimals = MatchDigits(current) & (MatchByte(previous, '.') | exponents);
            var times = MatchDigits(current) & MatchByte(previous, ':') & MatchDigits(secondPrevious);
            var codes = MatchDigits(
                current) & (MatchByte(previous, '0') & ~MatchDigits(secondPrevious) & ~MatchByte(secondPrevious, '.')
                | MatchByte(previous, '_') & MatchDigits(secondPrevious));
            for (var bits = lineEnds | decimals | codes | times; bits != 0; bits &= bits - 1)
            {
                var bit = 1u << BitOperations.TrailingZeroCount(bits);
                var delimitersBefore = BitOperations.PopCount(delimiters & (bit - 1));
                if ((lineEnds & bit) != 0)
                {
                    _delimitersInFirstLine = _line == 0 ? _column + delimitersBefore : _delimitersInFirstLine;
                    IsRegular &= _column + delimitersBefore == _delimitersInFirstLine;
                    _column = -delimitersBefore;
                    _line++;
                    continue;
                }
                ref var seenFormats = ref _formatFlags[Math.Min(_column + delimitersBefore, _formatFlags.Length - 1)];
                var format = CodeFlag;
                if ((decimals & bit) != 0)
                    format = DecimalFlag;
                else if ((times & bit) != 0)
                    format = TimeFlag;
                if ((seenFormats & format) != 0 || _line < MaxTitleLines)
                    continue;
                if (_line > SampledLines)
                    return false;
                seenFormats |= (byte)format;
            }
            _column += BitOperations.PopCount(delimiters);
        }
        return true;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static uint MatchByte(Vector256<byte> bytes, int value) =>
        Vector256.Equals(bytes, Vector256.Create((byte)value)).ExtractMostSignificantBits();

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static uint MatchDigits(Vector256<byte> bytes) =>
        Vector256.LessThan(bytes - Vector256.Create((byte)'0'), Vector256.Create((byte)10))
            .ExtractMostSignificantBits();
}
