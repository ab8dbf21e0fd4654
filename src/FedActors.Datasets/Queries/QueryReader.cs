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
using FedActors.Datasets.Faults;
using FedActors.Protocol.Faults;
using FedActors.Tables.Faults;
using Column = FedActors.Tables.Patients.Column;
using Table = FedActors.Tables.Patients.Table;

namespace FedActors.Datasets.Queries;

/// <summary>Runs a query and reads its result. Works with every database that has a .NET driver.</summary>
internal static class QueryReader
{
    // An Arrow record batch has about 2,000 rows.
    private const int MaxBufferedBatches = 64;

    // Memory that each row needs later: its hash, its patient and its index in the sort order.
    private const int OverheadBytesPerRow = 100;

    private const int RowsBetweenChecks = 4096;
    private const int MissingCode = -1;

    /// <param name="isIdentifier">Whether a column holds identifiers of patients or sites. Identifiers are read as
    /// text, so that they are never rounded.</param>
    /// <param name="source">Limits the size of the result, and is named in faults.</param>
    /// <exception cref="FaultException">FA-20nn: a column cannot be used, or the result is too large.</exception>
    public static Table Read(
        DbCommand query, Func<string, bool> isIdentifier, PatientSource source, CancellationToken cancellationToken)
    {
        if (query is DuckDBCommand files
            && TryReadArrowBatches(files, isIdentifier, source, cancellationToken) is { } table)
            return table;
        using var rows = query.ExecuteReader();
        var columns = CreateReaders(
            [.. Enumerable.Range(0, rows.FieldCount)
                .Select(i => (rows.GetName(i), GetFieldType(rows, i, isIdentifier)))],
            isIdentifier, source, QueryServer.HasOtherDriver(source) ? field =>
                GetFieldType(rows, field, isIdentifier) : null);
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
                        Invariant($"The database's driver cannot read '{columns[i].Name}' in row {count + 1:#,0}."),
                        source.Where,
                        e is DecoderFallbackException ? QueryFaults.ServerEncoding
                            : "Look for an impossible value, such as an infinite date or a word among numbers. "
                                + "Alternatively, make the query convert the column to a number or to text."));
                }
            }
            if (++count % RowsBetweenChecks != 0)
                continue;
            cancellationToken.ThrowIfCancellationRequested();
            CheckSize(columns, count, source);
        }
        return BuildTable(columns, count);
    }

    private static Type GetFieldType(DbDataReader rows, int field, Func<string, bool> isIdentifier)
    {
        try
        {
            // Some databases export whole ids as DECIMAL(10, 0).
            return rows.GetFieldType(field) is var type && type == typeof(decimal) && isIdentifier(rows.GetName(field))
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
    private static void CheckSize(ColumnReader[] columns, int rows, PatientSource source)
    {
        if ((long)rows * OverheadBytesPerRow
            + columns.Sum(column => column.Bytes) > source.MemoryMegabytes * 1_000_000L)
            throw new FaultException(new Fault(DataFaults.QueryFailed,
                Invariant($"The query returns more than {rows:#,0} rows, ")
                + Invariant($"which need more than {source.MemoryMegabytes:#,0} MB."),
                source.Where, "Check that each join has a condition. If the rows are correct, raise the memory setting "
                + "next to the query."));
    }

    // Reads DuckDB's result in Arrow batches, which is almost twice as fast as reading single values. Returns null if a
    // column's type is not supported here; the caller then reads row by row.
    private static Table? TryReadArrowBatches(
        DuckDBCommand query, Func<string, bool> isIdentifier, PatientSource source,
        CancellationToken cancellationToken)
    {
        using var batches = query.ExecuteArrowStream();
        var types = batches.Schema.FieldsList.Select(field => (field.Name, Type: GetClrType(field.DataType))).ToList();
        if (types.Exists(column => column.Type is null || column.Type == typeof(decimal) && isIdentifier(column.Name)))
            return null;
        var columns = CreateReaders([.. types.Select(column => (column.Name, column.Type!))], isIdentifier, source);
        var count = 0;
        // The database reads on while these rows are stored.
        using var batchQueue = new BlockingCollection<RecordBatch>(MaxBufferedBatches);
        using var readCancellation = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var reading = Task.Run(ReadAll, CancellationToken.None);
        try
        {
            foreach (var batch in batchQueue.GetConsumingEnumerable(cancellationToken))
            {
                for (var i = 0; i < columns.Length; i++)
                    columns[i].Add(batch.Column(i));
                count += batch.Length;
                batch.Dispose();
                CheckSize(columns, count, source);
            }
        }
        catch
        {
            readCancellation.Cancel();
            Task.WaitAny([reading], CancellationToken.None);
            throw;
        }
        reading.GetAwaiter().GetResult();
        return BuildTable(columns, count);

        async Task ReadAll()
        {
            try
            {
                while (await batches.ReadNextRecordBatchAsync(readCancellation.Token) is { } batch)
                    batchQueue.Add(batch, readCancellation.Token);
            }
            finally
            {
                batchQueue.CompleteAdding();
            }
        }
    }

    private static Table BuildTable(ColumnReader[] readers, int rows) =>
        new([.. readers.Select(reader => reader.End())], rows);

    private static Type? GetClrType(IArrowType type) => type.TypeId switch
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
    private static ColumnReader[] CreateReaders(
        ImmutableArray<(string Name, Type Type)> columns, Func<string, bool> isIdentifier,
        PatientSource source, Func<int, Type>? getCurrentType = null)
    {
        var where = source.Where;
        // The keys of a JSON object become columns. They can be the names of patients.
        if (!source.MayQuote && columns.Any(column => IsNested(column.Type) && !isIdentifier(column.Name)
            && !source.Query.Contains(column.Name, StringComparison.OrdinalIgnoreCase)))
            throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
                "A column holds lists, records or bytes instead of numbers or text.", where,
                "Convert the column in the query, or leave it out. 'fedactors doctor' shows its name on your screen."));
        // A name with several delimiters is a header line that was not split. If the file has no header, the line is a
        // patient's record, so the message must not quote it.
        if (columns.Any(column => ",;\t|".Any(delimiter => column.Name.Count(letter => letter == delimiter) > 1
            && !column.Name.Contains($"{delimiter} ", StringComparison.Ordinal))))
            throw new FaultException(new Fault(DataFaults.QueryFailed, "Whole lines were read as one column.", where,
                "Declare the separator of the file: read_csv('FILE', delim = ',')."));
        ColumnReader[] readers = [.. columns.Select((column, field) =>
        {
            var name = UnicodeLetters.HasLooseAccents(column.Name) ? UnicodeLetters.Joined(column.Name) : column.Name;
            return getCurrentType is null
                ? CreateReader(name, column.Type, isIdentifier, where)
                : new MixedColumnReader(name, () => CreateReader(name, getCurrentType(field), isIdentifier, where),
                    mayInferType: !source.KeepsPatientsApart && !isIdentifier(name));
        })];
        foreach (var sameName in readers.GroupBy(column => column.Name, StringComparer.OrdinalIgnoreCase))
        {
            if (sameName.Count() > 1)
                throw new FaultException(new Fault(InputFaults.DuplicateName,
                    $"The query returns two columns named '{sameName.Key}'.", where,
                    "Give each column a unique name with AS. With files, EXCLUDE leaves a column out."));
        }
        return readers;
    }

    private static ColumnReader CreateReader(string name, Type type, Func<string, bool> isIdentifier, string where)
    {
        var code = Type.GetTypeCode(type);
        // All lists would have the same text, and so would all blobs.
        if (isIdentifier(name) && (IsBlob(type) || IsNested(type)))
            throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
                $"'{name}' is a {TypeName(type)} rather than a number or text.", where,
                $"Convert it to text in the query: (...)::text AS {name}."));
        if (isIdentifier(name))
            return code is not (TypeCode.Single or TypeCode.Double or TypeCode.Decimal)
                ? new StringColumnReader(name)
                : throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
                    $"'{name}' is a number with decimals, or a very long one. Rounding could merge two different "
                        + "names.",
                    where, "Read it as text, under its name in the file: read_csv('FILE', types = {'COLUMN': "
                        + "'VARCHAR'}). If another program wrote 7 as 7.0, this is enough: COLUMN::BIGINT."));
        // Images are often named by a number.
        if (SqlSyntaxTree.Same(name, PatientSource.FileColumn) && code is TypeCode.Int32 or TypeCode.Int64)
            return new StringColumnReader(name);
        if (IsDate(type))
            return new StringColumnReader(name, holdsDates: true);
        if (type == typeof(string) || type == typeof(char) || type == typeof(Guid) || type.IsEnum)
            return new StringColumnReader(name);
        if (code is >= TypeCode.SByte and <= TypeCode.Decimal or TypeCode.Boolean || type == typeof(BigInteger))
            return new NumberColumnReader(name, type);
        throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
            $"'{name}' is a {TypeName(type)} rather than a number or text.", where,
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

    private abstract class ColumnReader(string name)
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

    // Reads a column of a dynamically typed database, such as SQLite. A mix of numbers and strings is treated as in a
    // CSV file. With a privacy ledger, one patient's string must not change the type of the other rows, so a
    // non-numeric string among numbers is rejected.
    private sealed class MixedColumnReader(string name, Func<ColumnReader> readerOfValue, bool mayInferType)
        : ColumnReader(name)
    {
        private ColumnReader? _reader;
        private int _rows;
        private bool _hasNumbers;

        public override long Bytes => _reader?.Bytes ?? 0;

        public override void AddOne(object value)
        {
            if (value is not (DBNull or ""))
                _reader ??= Backfill(readerOfValue(), _ => null);
            if (mayInferType && _reader is NumberColumnReader && value is string and not "" and var text
                && !Column.IsShortestNumber(text))
                _reader = Backfill(new StringColumnReader(Name), _reader.End().Text);
            _hasNumbers |= value is long or double;
            _reader?.AddOne(value);
            _rows++;
        }

        public override void Add(IArrowArray values) => throw new NotSupportedException("These values have a type.");

        public override Column End()
        {
            var column = (_reader ?? Backfill(new NumberColumnReader(Name, typeof(int)), _ => null)).End();
            if (!mayInferType || !_hasNumbers || !column.IsText)
                return column;
            if (column.HasOnlyPlainNumbers)
                return new Column(Name, [.. Enumerable.Range(0, _rows).Select(column.Number)]);
            return column.AsInferredText();
        }

        private ColumnReader Backfill(ColumnReader reader, Func<int, string?> textAt)
        {
            for (var row = 0; row < _rows; row++)
                reader.AddOne(textAt(row) ?? "");
            return reader;
        }
    }

    private sealed class NumberColumnReader(string name, Type type) : ColumnReader(name)
    {
        private readonly List<double[]> _fullBlocks = [];
        private double[] _block = new double[1024];
        private int _count;

        public override long Bytes => sizeof(double) * ((long)_fullBlocks.Count * Column.RowsInBlock + _count);

        // Each value can have a type of its own. GetInt64 would make 7 of 7.4, and GetDouble would make 0 of a word.
        public override void AddOne(object value) => Add(value switch
        {
            DBNull or "" => double.NaN,
            float single => ToShortestDouble(single),
            BigInteger integer => (double)integer,
            string text => Column.IsShortestNumber(text) ? Column.ParseNumber(text)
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
                        Add(array.GetValue(i) is { } value ? ToShortestDouble(value) : double.NaN);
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
            for (var copied = 0; copied < array.Length;)
            {
                if (_count == _block.Length)
                    Grow();
                var destination = _block.AsSpan(_count, Math.Min(_block.Length - _count, array.Length - copied));
                var values = array.Values.Slice(copied, destination.Length);
                for (var i = 0; i < destination.Length; i++)
                    destination[i] = double.CreateTruncating(values[i]);
                var known = array.NullCount > 0 ? array.NullBitmapBuffer.Span : [];
                for (var i = 0; !known.IsEmpty && i < destination.Length; i++)
                {
                    if (!BitUtility.GetBit(known, array.Offset + copied + i))
                        destination[i] = double.NaN;
                }
                copied += destination.Length;
                _count += destination.Length;
            }
        }

        public override Column End() => new([.. _fullBlocks, _block], Name)
        {
            HadDecimalPoints = type == typeof(double),
            HadBooleans = type == typeof(bool),
        };

        // 0.1 in single precision is 0.10000000149. Its shortest text is the number that was meant.
        private static double ToShortestDouble(float value) =>
            double.Parse(value.ToString("R", CultureInfo.InvariantCulture), CultureInfo.InvariantCulture);

        private void Add(double number)
        {
            if (_count == _block.Length)
                Grow();
            _block[_count++] = number;
        }

        // The first block grows by doubling, so that a small table does not allocate a full block.
        private void Grow()
        {
            if (_count < Column.RowsInBlock)
            {
                System.Array.Resize(ref _block, 2 * _count);
                return;
            }
            _fullBlocks.Add(_block);
            _block = GC.AllocateUninitializedArray<double>(Column.RowsInBlock);
            _count = 0;
        }
    }

    private sealed class StringColumnReader(string name, bool holdsDates = false) : ColumnReader(name)
    {
        private readonly Dictionary<string, int> _codes = new(StringComparer.Ordinal);
        private readonly List<string> _distinctValues = [];
        private readonly List<int> _rows = [];
        private readonly Dictionary<string, string> _normalizedValues = [];
        private readonly List<int> _paddedRows = [];
        private long _totalCharacters;

        // Each distinct value needs about 64 more bytes, for its object and its entries in the list and the dictionary.
        public override long Bytes =>
            (long)sizeof(int) * _rows.Count + sizeof(char) * _totalCharacters + 64L * _distinctValues.Count;

        public override void AddOne(object value) => Add(ToText(value));

        public override void Add(IArrowArray values)
        {
            if (values is StringArray strings)
            {
                AddAll(strings);
                return;
            }
            Func<int, string> textAt = values switch
            {
                Int64Array array => i => ToText(array.Values[i]),
                Int32Array array => i => ToText(array.Values[i]),
                BooleanArray array => i => ToText(array.GetValue(i)),
                _ => throw new InvalidOperationException($"{values.GetType().Name} is not read."),
            };
            for (var i = 0; i < values.Length; i++)
                Add(values.IsNull(i) ? "" : textAt(i));
        }

        // Looks values up by span, so that a repeated value allocates no string.
        [MethodImpl(MethodImplOptions.AggressiveOptimization)]
        private void AddAll(StringArray strings)
        {
            var known = _codes.GetAlternateLookup<ReadOnlySpan<char>>();
            Span<char> characters = stackalloc char[64];
            var starts = strings.ValueOffsets;
            var all = strings.Values;
            for (var (i, hasMissing) = (0, strings.NullCount > 0); i < strings.Length; i++)
            {
                var bytes = hasMissing && strings.IsNull(i) ? [] : all[starts[i]..starts[i + 1]];
                // Skip the lookup while most values are distinct, as in a column of ids.
                if (2 * _distinctValues.Count < _rows.Count
                    && Encoding.UTF8.TryGetChars(bytes, characters, out var length)
                    && known.TryGetValue(characters[..length], out var code))
                    _rows.Add(code);
                else
                    Add(Encoding.UTF8.GetString(bytes));
            }
        }

        private string ToText(object? value) => value switch
        {
            byte[] => throw new InvalidCastException("All blobs would have the same text."),
            IFormattable date when holdsDates => date.ToString("O", CultureInfo.InvariantCulture),
            _ => Convert.ToString(value, CultureInfo.InvariantCulture)!,
        };

        private void Add(string text)
        {
            if (text.AsSpan().Trim().Length < text.Length && _paddedRows.Count < Column.RowsInBlock)
                _paddedRows.Add(_rows.Count);
            text = text.Trim();
            // The same letter can have two spellings in Unicode.
            if (UnicodeLetters.HasLooseAccents(text))
                text = _normalizedValues.TryGetValue(text, out var known)
                    ? known
                    : _normalizedValues[text] = UnicodeLetters.Joined(text);
            if (text.Length == 0)
            {
                _rows.Add(MissingCode);
                return;
            }
            ref var code = ref CollectionsMarshal.GetValueRefOrAddDefault(_codes, text, out var isKnown);
            if (!isKnown)
            {
                code = _distinctValues.Count;
                _distinctValues.Add(text);
                _totalCharacters += text.Length;
            }
            _rows.Add(code);
        }

        public override Column End() =>
            new(Name, [.. _rows], [.. _distinctValues]) { HoldsDates = holdsDates, PaddedRows = _paddedRows };
    }
}
