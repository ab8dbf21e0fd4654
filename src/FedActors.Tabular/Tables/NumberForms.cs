//  The forms of numbers in each column of a CSV file
//      DuckDB takes a column's type from the first lines, and rounds later decimals in a column of whole numbers.
//      Letting it look at all lines takes several times as long as reading the file. This check tells when it must.
//  Method:   32 bytes at a time become bit masks. A place's column is the number of marks since the last line end.

using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;

namespace FedActors.Tabular.Tables;

/// <summary>Finds columns whose numbers change their form after the first lines.</summary>
internal sealed class NumberForms(byte mark)
{
    private const int Block = 32, Decimals = 1, LeadingZero = 2;

    // The first lines can be titles. DuckDB looks at more lines than FirstLines in every file.
    private const int Titles = 20, FirstLines = 1000;

    // The forms that each column has in the first lines. Further columns share the last entry.
    private readonly byte[] _forms = new byte[1 << 16];
    private long _line;
    private int _column;
    private bool _isQuoted;

    /// <summary>Which columns have decimals or zeros at the front, as a text for comparing files. Null if the first
    /// lines do not tell this. The database would then silently make 7 of 7.4 and of 007.</summary>
    /// <param name="mark">Stands between the cells.</param>
    public static string? Of(Stream file, byte mark)
    {
        // Each block also looks at the two bytes before it.
        var (forms, bytes) = (new NumberForms(mark), new byte[2 + (1 << 16)]);
        while (file.ReadAtLeast(bytes.AsSpan(2), bytes.Length - 2, throwOnEndOfStream: false) is > 0 and var read)
        {
            bytes.AsSpan(2 + read).Clear();
            // UTF-16 is not checked here, so the database looks at all lines.
            if (bytes.AsSpan(2, read).Contains((byte)0) || forms.HasNewForm(bytes))
                return null;
            bytes.AsSpan(^2).CopyTo(bytes);
        }
        return forms._isQuoted ? null : Convert.ToHexString(forms._forms.AsSpan().TrimEnd((byte)0));
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private bool HasNewForm(byte[] bytes)
    {
        for (var at = 2; at < bytes.Length; at += Block)
        {
            var (here, before, twoBefore) =
                (Vector256.Create(bytes, at), Vector256.Create(bytes, at - 1), Vector256.Create(bytes, at - 2));
            var quoted = _isQuoted ? uint.MaxValue : 0;
            for (var quotes = Is(here, '"'); quotes != 0; quotes &= quotes - 1, _isQuoted = !_isQuoted)
                quoted ^= uint.MaxValue << BitOperations.TrailingZeroCount(quotes);
            // After a quote inside a cell, as in 5'10", this method cannot tell the cells apart.
            var starts = Is(before, mark) | Is(before, '\n') | Is(before, '\r') | Is(before, '"')
                // the file's start, or its byte order mark
                | Is(before, 0) | Is(before, 0xbf);
            if ((Is(here, '"') & quoted & ~starts) != 0)
                return true;
            var marks = Is(here, mark) & ~quoted;
            var ends = (Is(here, '\r') | Is(here, '\n') & ~Is(before, '\r')) & ~quoted;
            var decimals = Digits(here) & Is(before, '.');
            var zeros = Digits(here) & Is(before, '0') & ~Digits(twoBefore) & ~Is(twoBefore, '.');
            for (var places = ends | decimals | zeros; places != 0; places &= places - 1)
            {
                var place = 1u << BitOperations.TrailingZeroCount(places);
                var passed = BitOperations.PopCount(marks & (place - 1));
                if ((ends & place) != 0)
                {
                    (_column, _line) = (-passed, _line + 1);
                    continue;
                }
                ref var known = ref _forms[Math.Min(_column + passed, _forms.Length - 1)];
                var form = (decimals & place) != 0 ? Decimals : LeadingZero;
                if ((known & form) != 0 || _line < Titles)
                    continue;
                if (_line > FirstLines)
                    return true;
                known |= (byte)form;
            }
            _column += BitOperations.PopCount(marks);
        }
        return false;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static uint Is(Vector256<byte> bytes, int value) =>
        Vector256.Equals(bytes, Vector256.Create((byte)value)).ExtractMostSignificantBits();

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static uint Digits(Vector256<byte> bytes) =>
        Vector256.LessThan(bytes - Vector256.Create((byte)'0'), Vector256.Create((byte)10))
            .ExtractMostSignificantBits();
}
