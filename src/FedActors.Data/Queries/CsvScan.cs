//  One quick pass over a CSV file
//      Most files have only ASCII letters, lines of the same length, and numbers that keep their form. This pass shows
//      that, so the slower checks can be left out.
//  Forms:    DuckDB takes a column's type from the first lines. If these have whole numbers, it silently makes 7 of a
//            later 7.4, 74e-1 or 007, and 123 of a later 12_3. If they have dates, it drops a later time of day.
//            Letting DuckDB look at all lines takes several times as long as reading the file.
//  Method:   32 bytes at a time become bit masks. A place's column is the number of marks since the last line end.

using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using System.Text;

namespace FedActors.Data.Queries;

/// <summary>The result of one quick pass over a CSV file.</summary>
internal sealed class CsvScan
{
    private const int Block = 32, Decimals = 1, Code = 2, TimeOfDay = 4;

    // The first lines can be titles. DuckDB looks at more lines than FirstLines in every file.
    private const int Titles = 20, FirstLines = 1000;

    // The forms that each column has in the first lines. Further columns share the last entry.
    private readonly byte[] _forms = new byte[1 << 16];
    private readonly byte _mark;
    private long _line;
    private int _column, _marksOfFirstLine;
    private bool _isQuoted;

    private CsvScan(byte mark) => _mark = mark;

    /// <summary>Which columns have decimals, codes such as 007 or times, as a text for comparing files.</summary>
    public string Forms => Convert.ToHexString(_forms.AsSpan().TrimEnd((byte)0));

    /// <summary>Whether all letters are ASCII.</summary>
    public bool IsAscii { get; private set; } = true;

    /// <summary>Whether each line has as many cells as the first one, and no quote needs a closer look.</summary>
    public bool IsRegular { get; private set; } = true;

    /// <param name="mark">Stands between the cells.</param>
    /// <returns>Null if a column's values change their form after the first lines. Also null if this pass cannot tell
    /// the cells apart, as in UTF-16.</returns>
    public static CsvScan? Of(Stream file, byte mark)
    {
        // Each block also looks at the two bytes before it.
        var scan = new CsvScan(mark);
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
        scan.IsRegular &= scan._column == 0 || scan._column == scan._marksOfFirstLine;
        return scan._isQuoted ? null : scan;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private bool TryRead(byte[] bytes)
    {
        for (var at = 2; at < bytes.Length; at += Block)
        {
            var here = Vector256.Create(bytes, at);
            var before = Vector256.Create(bytes, at - 1);
            var twoBefore = Vector256.Create(bytes, at - 2);
            var quoted = _isQuoted ? uint.MaxValue : 0;
            for (var quotes = Is(here, '"'); quotes != 0; quotes &= quotes - 1, _isQuoted = !_isQuoted)
                quoted ^= uint.MaxValue << BitOperations.TrailingZeroCount(quotes);
            // After a quote inside a cell, as in 5'10", this method cannot tell the cells apart.
            var starts = Is(before, _mark) | Is(before, '\n') | Is(before, '\r') | Is(before, '"')
                // the file's start, or its byte order mark
                | Is(before, 0) | Is(before, 0xbf);
            if ((Is(here, '"') & quoted & ~starts) != 0)
                return false;
            var marks = Is(here, _mark) & ~quoted;
            var ends = Is(here, '\r') | Is(here, '\n') & ~Is(before, '\r');
            // A line end in quotes, an apostrophe that may be a quote, and \" need a closer look.
            IsRegular &= (ends & quoted | Is(here, '\'') & ~quoted & (starts | Is(before, ' '))
                | Is(here, '"') & Is(before, '\\')) == 0;
            ends &= ~quoted;
            // So does text after a closing quote. Zeros follow the end of the file.
            IsRegular &= (Is(before, '"') & ~quoted & ~(Is(here, '"') | marks | ends | Is(here, 0))) == 0;
            var exponents = Is(before, '-') & (Is(twoBefore, 'e') | Is(twoBefore, 'E'))
                | (Is(before, 'e') | Is(before, 'E')) & Digits(twoBefore);
            var decimals = Digits(here) & (Is(before, '.') | exponents);
            var times = Digits(here) & Is(before, ':') & Digits(twoBefore);
            var codes = Digits(here) & (Is(before, '0') & ~Digits(twoBefore) & ~Is(twoBefore, '.')
                | Is(before, '_') & Digits(twoBefore));
            for (var places = ends | decimals | codes | times; places != 0; places &= places - 1)
            {
                var place = 1u << BitOperations.TrailingZeroCount(places);
                var passed = BitOperations.PopCount(marks & (place - 1));
                if ((ends & place) != 0)
                {
                    _marksOfFirstLine = _line == 0 ? _column + passed : _marksOfFirstLine;
                    IsRegular &= _column + passed == _marksOfFirstLine;
                    _column = -passed;
                    _line = _line + 1;
                    continue;
                }
                ref var known = ref _forms[Math.Min(_column + passed, _forms.Length - 1)];
                var form = (decimals & place) != 0 ? Decimals : (times & place) != 0 ? TimeOfDay : Code;
                if ((known & form) != 0 || _line < Titles)
                    continue;
                if (_line > FirstLines)
                    return false;
                known |= (byte)form;
            }
            _column += BitOperations.PopCount(marks);
        }
        return true;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static uint Is(Vector256<byte> bytes, int value) =>
        Vector256.Equals(bytes, Vector256.Create((byte)value)).ExtractMostSignificantBits();

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static uint Digits(Vector256<byte> bytes) =>
        Vector256.LessThan(bytes - Vector256.Create((byte)'0'), Vector256.Create((byte)10))
            .ExtractMostSignificantBits();
}
