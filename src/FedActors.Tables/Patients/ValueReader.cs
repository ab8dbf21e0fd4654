namespace FedActors.Tables.Patients;

/// <summary>Reads one number for each row of a table. Each number depends on its own row alone, and NaN is a missing
/// value. A reader can have buffers, so each thread needs its own.</summary>
public abstract class ValueReader
{
    /// <summary>So many rows are read at once. Their values stay in the processor's fastest cache.</summary>
    public const int RowsAtOnce = 512;

    private readonly WorkCounter? _counter = WorkCounter.Current;

    /// <summary>The value of one row.</summary>
    public abstract double ReadRow(int row);

    /// <summary>The values of many rows. This is several times as fast as reading each row.</summary>
    /// <param name="into">As long as <paramref name="rows"/>; overwritten.</param>
    public abstract void Read(ReadOnlySpan<int> rows, Span<double> into);

    /// <summary>The value of each record, in the order of the records.</summary>
    public double[] Read(PatientRecords records)
    {
        var ordered = records.InTableOrder;
        var all = new double[ordered.Rows.Length];
        var values = new double[Math.Min(RowsAtOnce, all.Length)];
        for (var first = 0; first < all.Length; first += RowsAtOnce)
        {
            var count = Math.Min(RowsAtOnce, all.Length - first);
            Read(ordered.Rows.AsSpan(first, count), values.AsSpan(0, count));
            var indices = ordered.Indices.AsSpan(first, count);
            for (var i = 0; i < indices.Length; i++)
                all[indices[i]] = values[i];
        }
        return all;
    }

    /// <summary>The smallest and the largest value of these records; NaN if they have none.</summary>
    public (double Min, double Most) FindEnds(PatientRecords records)
    {
        var rows = records.InTableOrder.Rows;
        var buffer = new double[Math.Min(RowsAtOnce, rows.Length)];
        var min = double.NaN;
        var max = double.NaN;
        for (var first = 0; first < rows.Length; first += RowsAtOnce)
        {
            var values = buffer.AsSpan(0, Math.Min(RowsAtOnce, rows.Length - first));
            Read(rows.AsSpan(first, values.Length), values);
            foreach (var value in values)
            {
                if (value >= min && value <= max)
                    continue;
                min = double.MinNumber(min, value);
                max = double.MaxNumber(max, value);
            }
        }
        return (min, max);
    }

    /// <summary>The same values, but an infinite one does not count as missing.</summary>
    public virtual ValueReader KeepInfinities() => this;

    /// <summary>Reads the numbers of a column.</summary>
    public static ValueReader ReadNumbers(Column column) => new Numbers(column);

    /// <summary>Reads a number that stands for each word of a column of text.</summary>
    /// <param name="ofWords">One for each of <see cref="Column.DistinctValues"/>.</param>
    public static ValueReader ReadWords(Column column, double[] ofWords) => new Words(column, ofWords);

    /// <summary>Reads what a function computes from the number of a row.</summary>
    public static ValueReader ReadEach(Func<int, double> compute) => new EachRow(compute);

    /// <summary>Reads a function of other values. A result that is not finite is missing.</summary>
    /// <param name="compute">Gets one value of each part.</param>
    public static ValueReader Combine(Func<double[], double> compute, ValueReader[] parts) =>
        new Combined(compute, parts, keepsInfinities: false);

    private sealed class Numbers(Column column) : ValueReader
    {
        public override double ReadRow(int row) => column.Number(row);

        public override void Read(ReadOnlySpan<int> rows, Span<double> into)
        {
            _counter?.AddValues(rows.Length);
            column.CopyNumbers(rows, into);
        }
    }

    private sealed class Words(Column column, double[] ofWords) : ValueReader
    {
        public override double ReadRow(int row)
        {
            var code = column.Code(row);
            return code < 0 ? double.NaN : ofWords[code];
        }

        public override void Read(ReadOnlySpan<int> rows, Span<double> into)
        {
            for (var i = 0; i < rows.Length; i++)
                into[i] = ReadRow(rows[i]);
        }
    }

    private sealed class EachRow(Func<int, double> compute) : ValueReader
    {
        public override double ReadRow(int row) => compute(row);

        public override void Read(ReadOnlySpan<int> rows, Span<double> into)
        {
            for (var i = 0; i < rows.Length; i++)
                into[i] = compute(rows[i]);
        }
    }

    private sealed class Combined(Func<double[], double> compute, ValueReader[] parts, bool keepsInfinities)
        : ValueReader
    {
        private readonly double[] _arguments = new double[parts.Length];

        // The values of all parts but the first, one part after the other.
        private double[] _further = [];

        public override ValueReader KeepInfinities() => new Combined(compute, parts, keepsInfinities: true);

        public override double ReadRow(int row)
        {
            for (var k = 0; k < parts.Length; k++)
                _arguments[k] = parts[k].ReadRow(row);
            return Compute();
        }

        public override void Read(ReadOnlySpan<int> rows, Span<double> into)
        {
            if (parts.Length == 0)
            {
                into.Fill(Compute());
                return;
            }
            if (_further.Length < (parts.Length - 1) * rows.Length)
                _further = new double[(parts.Length - 1) * rows.Length];
            parts[0].Read(rows, into);
            for (var k = 1; k < parts.Length; k++)
                parts[k].Read(rows, _further.AsSpan((k - 1) * rows.Length, rows.Length));
            for (var i = 0; i < into.Length; i++)
            {
                _arguments[0] = into[i];
                for (var k = 1; k < _arguments.Length; k++)
                    _arguments[k] = _further[(k - 1) * rows.Length + i];
                into[i] = Compute();
            }
        }

        private double Compute()
        {
            var result = compute(_arguments);
            _counter?.AddValues(1);
            return keepsInfinities || double.IsFinite(result) ? result : double.NaN;
        }
    }
}
