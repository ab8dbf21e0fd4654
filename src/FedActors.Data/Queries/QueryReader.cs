using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Data.Common;
using System.Globalization;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using Apache.Arrow;
using Apache.Arrow.Types;
using DuckDB.NET.Data;
using FedActors.Data.Faults;
using FedActors.Protocol.Faults;
using FedActors.Tables.Faults;
using Column = FedActors.Tables.Patients.Column;
using Table = FedActors.Tables.Patients.Table;

namespace FedActors.Data.Queries;

/// <summary>Runs a query and reads its result. Works with every database that has a .NET driver.</summary>
internal static class QueryReader
{
    // A part has some 2,000 rows.
    private const int PartsAhead = 64;

    // Each row later needs its hash, its patient and its place in the order.
    private const int BytesOfRow = 100;

    /// <param name="isName">Whether a column holds names or numbers of persons or places. These are never
    /// rounded.</param>
    /// <param name="source">Limits the size of the result, and is named in faults.</param>
    /// <exception cref="FaultException">FA-20nn: a column cannot be used, or the result is too large.</exception>
    public static Table Read(
        DbCommand query, Func<string, bool> isName, PatientSource source, CancellationToken cancellationToken)
    {
        if (query is DuckDBCommand files && ReadColumns(files, isName, source, cancellationToken) is { } table)
            return table;
        using var rows = query.ExecuteReader();
        var columns = ReadersOf(
            [.. Enumerable.Range(0, rows.FieldCount).Select(i => (rows.GetName(i), TypeAt(rows, i, isName)))],
            isName, source, QueryServer.HasOtherDriver(source) ? field => TypeAt(rows, field, isName) : null);
        var count = 0;
        while (rows.Read())
        {
            for (var i = 0; i < columns.Length; i++)
            {
                try
                {
                    columns[i].AddOne(rows.GetValue(i));
                }
                catch (Exception e) when (IsUnreadable(e))
                {
                    throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
                        $"The database's driver cannot read '{columns[i].Name}' in row {count + 1:#,0}.", source.Where,
                        e is DecoderFallbackException ? QueryFaults.ServerEncoding
                            : "Look for an impossible value, such as an infinite date or a word among numbers. Or let "
                                + "the query convert the column to a number or to text."));
                }
            }
            if ((++count & 0xFFF) != 0)
                continue;
            cancellationToken.ThrowIfCancellationRequested();
            CheckSize(columns, count, source);
        }
        return TableOf(columns, count);
    }

    private static Type TypeAt(DbDataReader rows, int field, Func<string, bool> isName)
    {
        try
        {
            // Some databases export whole ids as DECIMAL(10, 0).
            return rows.GetFieldType(field) is var type && type == typeof(decimal) && isName(rows.GetName(field))
                && $"{rows.GetSchemaTable()?.Rows[field][SchemaTableColumn.NumericScale]}" == "0"
                ? typeof(BigInteger)
                : type;
        }
        catch (Exception e) when (IsUnreadable(e))
        {
            return typeof(object);
        }
    }

    private static bool IsUnreadable(Exception e) => e is InvalidCastException or InvalidOperationException
        or NotSupportedException or OverflowException or ArgumentOutOfRangeException or DecoderFallbackException
        or FormatException;

    // The database limits only its own memory. The result is in the memory of this program.
    private static void CheckSize(Reader[] columns, int rows, PatientSource source)
    {
        if ((long)rows * BytesOfRow + columns.Sum(column => column.Bytes) > source.MemoryMegabytes * 1_000_000L)
            throw new FaultException(new Fault(DataFaults.QueryFailed,
                $"The query returns more than {rows:#,0} rows. They need more than {source.MemoryMegabytes:#,0} MB.",
                source.Where, "Check that each join has a condition. If the rows are right, raise memory beside the "
                + "query."));
    }

    // The driver for files also gives thousands of values at once. With single values, reading a large file takes
    // almost twice as long. Null if a column has a rare type.
    private static Table? ReadColumns(DuckDBCommand query, Func<string, bool> isName, PatientSource source,
        CancellationToken cancellationToken)
    {
        using var parts = query.ExecuteArrowStream();
        var types = parts.Schema.FieldsList.Select(field => (field.Name, TypeOf(field.DataType))).ToList();
        if (types.Exists(column => column.Item2 is null || column.Item2 == typeof(decimal) && isName(column.Name)))
            return null;
        var columns = ReadersOf([.. types.Select(column => (column.Name, column.Item2!))], isName, source);
        var count = 0;
        // The database reads on while these rows are stored.
        using var ready = new BlockingCollection<RecordBatch>(PartsAhead);
        using var failed = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var reading = Task.Run(ReadAll, CancellationToken.None);
        try
        {
            foreach (var part in ready.GetConsumingEnumerable(cancellationToken))
            {
                for (var i = 0; i < columns.Length; i++)
                    columns[i].Add(part.Column(i));
                count += part.Length;
                part.Dispose();
                CheckSize(columns, count, source);
            }
        }
        catch
        {
            failed.Cancel();
            Task.WaitAny([reading], CancellationToken.None);
            throw;
        }
        reading.GetAwaiter().GetResult();
        return TableOf(columns, count);

        async Task ReadAll()
        {
            try
            {
                while (await parts.ReadNextRecordBatchAsync(failed.Token) is { } part)
                    ready.Add(part, failed.Token);
            }
            finally
            {
                ready.CompleteAdding();
            }
        }
    }

    private static Table TableOf(Reader[] readers, int rows) => new([.. readers.Select(reader => reader.End())], rows);

    private static Type? TypeOf(IArrowType type) => type.TypeId switch
    {
        ArrowTypeId.Boolean => typeof(bool),
        ArrowTypeId.Int32 => typeof(int),
        ArrowTypeId.Int64 => typeof(long),
        ArrowTypeId.Float => typeof(float),
        ArrowTypeId.Double => typeof(double),
        ArrowTypeId.Decimal128 => typeof(decimal),
        ArrowTypeId.String => typeof(string),
        _ => null,
    };

    // typeNow: the type of a field in the current row. Null if each column has one type.
    private static Reader[] ReadersOf(ImmutableArray<(string Name, Type Type)> columns, Func<string, bool> isName,
        PatientSource source, Func<int, Type>? typeNow = null)
    {
        var where = source.Where;
        // The keys of a JSON object become columns. They can be the names of patients.
        if (!source.MayQuote && columns.Any(column => IsNested(column.Type) && !isName(column.Name)
            && !source.Query.Contains(column.Name, StringComparison.OrdinalIgnoreCase)))
            throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
                "A column holds lists, records or bytes instead of numbers or words.", where,
                "Convert the column in the query, or leave it out. 'fedactors doctor' shows its name on your screen."));
        // A header in one piece. Without a header, it would be a patient, so the message does not show it.
        if (columns.Any(column => ",;\t|".Any(mark => column.Name.Count(letter => letter == mark) > 1
            && !column.Name.Contains($"{mark} ", StringComparison.Ordinal))))
            throw new FaultException(new Fault(DataFaults.QueryFailed, "Whole lines were read as one column.", where,
                "A line of the file probably has more or fewer fields than the first one. Correct this line. To leave "
                + "such lines out, write read_csv('FILE', delim = ',', header = true, ignore_errors = true)."));
        Reader[] readers = [.. columns.Select((column, field) =>
        {
            var name = UnicodeLetters.HasLooseAccents(column.Name) ? UnicodeLetters.Joined(column.Name) : column.Name;
            return typeNow is null
                ? ReaderOf(name, column.Type, isName, where)
                : new MixedReader(name, () => ReaderOf(name, typeNow(field), isName, where),
                    mayGuess: !source.KeepsPatientsApart && !isName(name));
        })];
        foreach (var twin in readers.GroupBy(column => column.Name, StringComparer.OrdinalIgnoreCase))
        {
            if (twin.Count() > 1)
                throw new FaultException(new Fault(InputFaults.DuplicateName,
                    $"The query returns two columns named '{twin.Key}'.", where,
                    "Give each column a name of its own with AS. With files, EXCLUDE leaves a column out."));
        }
        return readers;
    }

    private static Reader ReaderOf(string name, Type type, Func<string, bool> isName, string where)
    {
        var code = Type.GetTypeCode(type);
        // All lists would have the same text, and so would all blobs.
        if (isName(name) && (IsBlob(type) || IsNested(type)))
            throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
                $"'{name}' is neither a number nor a word, but a {TypeName(type)}.", where,
                $"Convert it to text in the query: (...)::text AS {name}."));
        if (isName(name))
            return code is not (TypeCode.Single or TypeCode.Double or TypeCode.Decimal)
                ? new WordReader(name)
                : throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
                    $"'{name}' is a number with decimals, or a very long one. Rounding could make two names one.",
                    where, "Read it as text, under its name in the file: read_csv('FILE', types = {'COLUMN': "
                        + "'VARCHAR'}). If another program wrote 7 as 7.0, this is enough: COLUMN::BIGINT."));
        // Images are often named by a number.
        if (SqlSyntaxTree.Same(name, PatientSource.FileColumn) && code is TypeCode.Int32 or TypeCode.Int64)
            return new WordReader(name);
        if (IsDate(type))
            return new WordReader(name, holdsDates: true);
        if (type == typeof(string) || type == typeof(char) || type == typeof(Guid) || type.IsEnum)
            return new WordReader(name);
        if (code is >= TypeCode.SByte and <= TypeCode.Decimal or TypeCode.Boolean || type == typeof(BigInteger))
            return new NumberReader(name, type);
        throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
            $"'{name}' is neither a number nor a word, but a {TypeName(type)}.", where,
            type == typeof(TimeSpan)
                ? "Days: later::date - earlier::date. Years: extract(year FROM age(later, earlier))."
                : $"Convert the column in the query, or leave it out. With files: SELECT * EXCLUDE (\"{name}\")."));
    }

    private static bool IsDate(Type type) => type == typeof(DateTime) || type == typeof(DateOnly)
        || type == typeof(DateTimeOffset) || type == typeof(TimeOnly);

    private static bool IsBlob(Type type) => type == typeof(byte[]) || type == typeof(Stream);

    private static bool IsNested(Type type) => type == typeof(object) || type.IsGenericType
        || type != typeof(string) && type.IsAssignableTo(typeof(System.Collections.IEnumerable));

    private static string TypeName(Type type)
    {
        if (IsBlob(type))
            return "blob";
        if (IsNested(type))
            return "list or a structure";
        if (type == typeof(TimeSpan))
            return "time interval";
        return type.Name;
    }

    private abstract class Reader(string name)
    {
        public string Name => name;

        /// <summary>About how much memory the values need.</summary>
        public abstract long Bytes { get; }

        /// <param name="value">DBNull or an empty text if the value is missing.</param>
        public abstract void AddOne(object value);

        /// <summary>Adds the values of many rows.</summary>
        public abstract void Add(IArrowArray values);

        public abstract Column End();
    }

    // In databases such as SQLite, only values have a type. A column with numbers and texts is read like one of a CSV
    // file. With a privacy ledger, one patient's word must not change the other rows, so such a word is refused.
    private sealed class MixedReader(string name, Func<Reader> readerOfValue, bool mayGuess) : Reader(name)
    {
        private Reader? _reader;
        private int _rows;
        private bool _hasNumbers;

        public override long Bytes => _reader?.Bytes ?? 0;

        public override void AddOne(object value)
        {
            if (value is not (DBNull or ""))
                _reader ??= Filled(readerOfValue(), _ => null);
            if (mayGuess && _reader is NumberReader && value is string and not "" and var word
                && !Column.IsShortestNumber(word))
                _reader = Filled(new WordReader(Name), _reader.End().Text);
            _hasNumbers |= value is long or double;
            _reader?.AddOne(value);
            _rows++;
        }

        public override void Add(IArrowArray values) => throw new NotSupportedException("These values have a type.");

        public override Column End()
        {
            var column = (_reader ?? Filled(new NumberReader(Name, typeof(int)), _ => null)).End();
            if (!mayGuess || !_hasNumbers || !column.IsText)
                return column;
            if (column.HasOnlyPlainNumbers)
                return new Column(Name, [.. Enumerable.Range(0, _rows).Select(column.Number)]);
            return column.AsGuessedText();
        }

        private Reader Filled(Reader reader, Func<int, string?> textAt)
        {
            for (var row = 0; row < _rows; row++)
                reader.AddOne(textAt(row) ?? "");
            return reader;
        }
    }

    private sealed class NumberReader(string name, Type type) : Reader(name)
    {
        private readonly List<double[]> _full = [];
        private double[] _block = new double[1024];
        private int _count;

        public override long Bytes => sizeof(double) * ((long)_full.Count * Column.RowsInBlock + _count);

        // Each value can have a type of its own. GetInt64 would make 7 of 7.4, and GetDouble would make 0 of a word.
        public override void AddOne(object value) => Add(value switch
        {
            DBNull or "" => double.NaN,
            float single => NumberOf(single),
            BigInteger whole => (double)whole,
            string word => Column.IsShortestNumber(word) ? Column.NumberOf(word)
                : throw new FormatException("As numbers, the codes 250.0 and 250.00 would become one."),
            _ => Convert.ToDouble(value, CultureInfo.InvariantCulture),
        });

        public override void Add(IArrowArray values)
        {
            switch (values)
            {
                case DoubleArray array:
                    AddAll(array);
                    break;
                case Int64Array array:
                    AddAll(array);
                    break;
                case Int32Array array:
                    AddAll(array);
                    break;
                case FloatArray array:
                    for (var i = 0; i < array.Length; i++)
                        Add(array.GetValue(i) is { } value ? NumberOf(value) : double.NaN);
                    break;
                case BooleanArray array:
                    for (var i = 0; i < array.Length; i++)
                        Add(array.GetValue(i) switch { true => 1, false => 0, null => double.NaN });
                    break;
                // A sum of whole numbers can have more digits than a decimal.
                case Decimal128Array array:
                    for (var i = 0; i < array.Length; i++)
                        Add(array.IsNull(i) ? double.NaN : double.Parse(array.GetString(i),
                            CultureInfo.InvariantCulture));
                    break;
            }
        }

        // Generic code is not compiled ahead. Without this attribute, a slow first version would read much of a file.
        [MethodImpl(MethodImplOptions.AggressiveOptimization)]
        private void AddAll<T>(PrimitiveArray<T> array)
            where T : struct, INumber<T>
        {
            for (var done = 0; done < array.Length;)
            {
                if (_count == _block.Length)
                    Grow();
                var into = _block.AsSpan(_count, Math.Min(_block.Length - _count, array.Length - done));
                var values = array.Values.Slice(done, into.Length);
                for (var i = 0; i < into.Length; i++)
                    into[i] = double.CreateTruncating(values[i]);
                var known = array.NullCount > 0 ? array.NullBitmapBuffer.Span : [];
                for (var i = 0; !known.IsEmpty && i < into.Length; i++)
                {
                    if (!BitUtility.GetBit(known, array.Offset + done + i))
                        into[i] = double.NaN;
                }
                done = done + into.Length;
                _count = _count + into.Length;
            }
        }

        public override Column End() => new([.. _full, _block], Name)
        {
            HadPoints = type == typeof(double),
            HadTruthValues = type == typeof(bool),
        };

        // 0.1 in single precision is 0.10000000149. Its shortest text is the number that was meant.
        private static double NumberOf(float value) =>
            double.Parse(value.ToString("R", CultureInfo.InvariantCulture), CultureInfo.InvariantCulture);

        private void Add(double number)
        {
            if (_count == _block.Length)
                Grow();
            _block[_count++] = number;
        }

        // A small table needs less than a block.
        private void Grow()
        {
            if (_count < Column.RowsInBlock)
            {
                System.Array.Resize(ref _block, 2 * _count);
                return;
            }
            _full.Add(_block);
            _block = GC.AllocateUninitializedArray<double>(Column.RowsInBlock);
            _count = 0;
        }
    }

    private sealed class WordReader(string name, bool holdsDates = false) : Reader(name)
    {
        private readonly Dictionary<string, int> _codes = new(StringComparer.Ordinal);
        private readonly List<string> _words = [];
        private readonly List<int> _rows = [];
        private readonly Dictionary<string, string> _joined = [];
        private readonly List<int> _padded = [];
        private long _letters;

        // A word also needs an object, and its entries in the list and in the dictionary.
        public override long Bytes => (long)sizeof(int) * _rows.Count + sizeof(char) * _letters + 64L * _words.Count;

        public override void AddOne(object value) => Add(TextOf(value));

        public override void Add(IArrowArray values)
        {
            if (values is StringArray words)
            {
                AddAll(words);
                return;
            }
            Func<int, string> textAt = values switch
            {
                Int64Array array => i => TextOf(array.Values[i]),
                Int32Array array => i => TextOf(array.Values[i]),
                BooleanArray array => i => TextOf(array.GetValue(i)),
                _ => throw new InvalidOperationException($"{values.GetType().Name} is not read."),
            };
            for (var i = 0; i < values.Length; i++)
                Add(values.IsNull(i) ? "" : textAt(i));
        }

        // A word that came before needs no new string.
        [MethodImpl(MethodImplOptions.AggressiveOptimization)]
        private void AddAll(StringArray words)
        {
            var known = _codes.GetAlternateLookup<ReadOnlySpan<char>>();
            Span<char> letters = stackalloc char[64];
            var starts = words.ValueOffsets;
            var all = words.Values;
            for (var (i, hasMissing) = (0, words.NullCount > 0); i < words.Length; i++)
            {
                var bytes = hasMissing && words.IsNull(i) ? [] : all[starts[i]..starts[i + 1]];
                // Most words of a column of ids are new.
                if (2 * _words.Count < _rows.Count && Encoding.UTF8.TryGetChars(bytes, letters, out var length)
                    && known.TryGetValue(letters[..length], out var code))
                    _rows.Add(code);
                else
                    Add(Encoding.UTF8.GetString(bytes));
            }
        }

        private string TextOf(object? value) => value switch
        {
            byte[] => throw new InvalidCastException("All blobs would have the same text."),
            IFormattable date when holdsDates => date.ToString("O", CultureInfo.InvariantCulture),
            _ => Convert.ToString(value, CultureInfo.InvariantCulture)!,
        };

        private void Add(string word)
        {
            if (word.AsSpan().Trim().Length < word.Length && _padded.Count < Column.RowsInBlock)
                _padded.Add(_rows.Count);
            word = word.Trim();
            // The same letter can have two spellings in Unicode.
            if (UnicodeLetters.HasLooseAccents(word))
                word = _joined.TryGetValue(word, out var known) ? known : _joined[word] = UnicodeLetters.Joined(word);
            if (word.Length == 0)
            {
                _rows.Add(-1);
                return;
            }
            ref var code = ref CollectionsMarshal.GetValueRefOrAddDefault(_codes, word, out var isKnown);
            if (!isKnown)
            {
                code = _words.Count;
                _words.Add(word);
                _letters += word.Length;
            }
            _rows.Add(code);
        }

        public override Column End() =>
            new(Name, [.. _rows], [.. _words]) { HoldsDates = holdsDates, PaddedRows = _padded };
    }
}
