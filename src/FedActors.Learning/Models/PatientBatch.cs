using FedActors.Tables.Patients;

namespace FedActors.Learning.Models;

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
    public static PatientBatch FromRows(PatientTable patients, ReadOnlySpan<int> rows) =>
        new(patients, rows, 0, rows.Length, false);

    /// <summary>The table of the rows.</summary>
    public PatientTable Patients { get; }

    /// <summary>The number of rows in the batch.</summary>
    public int Count { get; }

    /// <summary>The table's row at an index of the batch.</summary>
    /// <param name="index">0 to <see cref="Count"/> - 1.</param>
    public int RowAt(int index) => _isRange ? _first + index : _rows[index];

    /// <summary>The inputs, row after row. They may lie at the start of the buffer.</summary>
    internal ReadOnlySpan<double> ReadInputs(Span<double> buffer)
    {
        var width = Patients.Features;
        if (_isRange || Count == 1)
            return Patients.Values.Slice(RowAt(0) * width, Count * width);
        for (var i = 0; i < Count; i++)
            Patients.Row(_rows[i]).CopyTo(buffer[(i * width)..]);
        return buffer[..(Count * width)];
    }

    /// <summary>Part of the batch.</summary>
    internal PatientBatch Slice(int start, int count) => _isRange
        ? new PatientBatch(Patients, default, _first + start, count, true)
        : new PatientBatch(Patients, _rows.Slice(start, count), 0, count, false);
}
