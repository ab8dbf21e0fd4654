using FedActors.Analyses.Tables;

namespace FedActors.Analyses.Models;

/// <summary>The patients of one step: a whole table, or some of its rows.</summary>
public readonly ref struct PatientBatch
{
    private readonly ReadOnlySpan<int> _rows;
    private readonly int _first;
    private readonly bool _isRange;

    private PatientBatch(PatientTable patients, ReadOnlySpan<int> rows, int first, int count, bool isRange)
    {
        Patients = patients;
        Count = count;
        _first = first;
        _isRange = isRange;
        _rows = rows;
    }

    /// <summary>Every row of <paramref name="patients"/>, in its order.</summary>
    public static PatientBatch All(PatientTable patients) => new(patients, default, 0, patients.Rows, true);

    /// <summary>The given rows in the given order. Rows may repeat. A row that the table does not have throws when it
    /// is read.</summary>
    public static PatientBatch Of(PatientTable patients, ReadOnlySpan<int> rows) =>
        new(patients, rows, 0, rows.Length, false);

    /// <summary>All rows of the given patients.</summary>
    /// <param name="units">Ascending, each once.</param>
    /// <param name="rows">A buffer for the row numbers, which the batch keeps using. The number of rows in the table is
    /// always enough.</param>
    /// <exception cref="ArgumentException">There is no such patient, or the buffer is too small.</exception>
    public static PatientBatch OfUnits(PatientTable patients, ReadOnlySpan<int> units, Span<int> rows)
    {
        if (!patients.HasSeveralRows && units.Length <= rows.Length
            && !units.ContainsAnyExceptInRange(0, patients.Units - 1))
        {
            units.CopyTo(rows);
            return Of(patients, rows[..units.Length]);
        }
        var taken = 0;
        foreach (var unit in units)
        {
            ArgumentOutOfRangeException.ThrowIfNegative(unit, nameof(units));
            ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual(unit, patients.Units, nameof(units));
            var (first, count) = patients.RowsOf(unit);
            if (taken + count > rows.Length)
                throw new ArgumentException($"The buffer has room for only {rows.Length} rows.", nameof(rows));
            for (var i = 0; i < count; i++)
                rows[taken++] = first + i;
        }
        return Of(patients, rows[..taken]);
    }

    /// <summary>The table of the rows.</summary>
    public PatientTable Patients { get; }

    /// <summary>Whether the batch is the whole table, in its order.</summary>
    public bool IsAll => _isRange && Count == Patients.Rows;

    /// <summary>Whether a clipped sum takes the mean of each patient's rows instead of their sum.</summary>
    public bool AveragesRows { get; init; }

    /// <summary>The number of rows in the batch.</summary>
    public int Count { get; }

    /// <summary>The table's row at an index of the batch.</summary>
    /// <param name="index">0 to <see cref="Count"/> - 1.</param>
    public int RowAt(int index) => _isRange ? _first + index : _rows[index];

    /// <summary>Part of the batch.</summary>
    internal PatientBatch Slice(int start, int count) => _isRange
        ? new PatientBatch(Patients, default, _first + start, count, true) { AveragesRows = AveragesRows }
        : new PatientBatch(Patients, _rows.Slice(start, count), 0, count, false) { AveragesRows = AveragesRows };

    /// <summary>Turns the factor that clips the sum of a patient's rows into the factor for their clipped mean, if
    /// the batch <see cref="AveragesRows"/>. The factor never grows, so the clip still holds.</summary>
    internal double LimitFactor(double factor, int rows) =>
        AveragesRows && rows > 1 ? Math.Min(factor, 1.0 / rows) : factor;

    /// <summary>The number of rows of one patient, starting at an index of the batch.</summary>
    internal int UnitLength(int index)
    {
        if (!Patients.HasSeveralRows)
            return 1;
        var unit = Patients.UnitOf(RowAt(index));
        var end = index + 1;
        while (end < Count && Patients.UnitOf(RowAt(end)) == unit)
            end++;
        return end - index;
    }

    /// <summary>The number of rows of successive patients, starting at an index of the batch. Counts only patients with
    /// few enough rows, up to the given total.</summary>
    internal int WholeUnits(int index, int most, int longest)
    {
        if (!Patients.HasSeveralRows)
            return Math.Min(Count - index, most);
        var end = index;
        while (end < Count && UnitLength(end) is var length && length <= longest && end + length - index <= most)
            end += length;
        return end - index;
    }

    /// <summary>Checks that rows are ascending. Then no row counts twice, and the rows of a patient are
    /// adjacent.</summary>
    internal void CheckUnits()
    {
        for (var i = 1; i < _rows.Length; i++)
        {
            if (_rows[i] <= _rows[i - 1])
                throw new ArgumentException("The rows of a batch to clip are not in ascending order.");
        }
    }
}
