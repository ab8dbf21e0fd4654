//  Groups as bit sets
//      A group has one bit for each row. The rows of two groups together are the AND of their bits. So one word counts
//      64 rows, and a column is read once, however many groups use it.
//  Size:     the rows are taken part by part. A set has about a kilobyte, and an empty group has none.
//  Source:   Warren, "Hacker's Delight", 2013, ch. 6.1, finds the fields of a word that are not 0 with one addition.

using System.Numerics;
using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;

namespace FedActors.Tables.Groups;

/// <summary>A group that has rows.</summary>
/// <param name="Cell">Its index among the groups of its <see cref="Grouping"/>.</param>
/// <param name="Rows">One bit for each row of a part.</param>
internal sealed record GroupSet(int Cell, ulong[] Rows);

/// <summary>The groups in one part of a hospital's records. A part has all rows of its patients.</summary>
internal sealed class GroupSets
{
    private const int RowsInPart = 8192;
    private const int RowsInWord = 64;

    private readonly Table _table;
    private readonly ArraySegment<int> _rows;
    private readonly Dictionary<Variable, List<GroupSet>> _classes = [];
    private readonly Dictionary<Variable, ValueReader> _readers;
    private readonly ulong[] _allRows;

    // The last row of each patient.
    private readonly ulong[] _lastRowMask;

    private GroupSets(PatientRecords records, Range part, Dictionary<Variable, ValueReader> readers)
    {
        _table = records.Table;
        _rows = new ArraySegment<int>(records.RowsToCount)[part];
        _readers = readers;
        _allRows = CreateSet();
        _lastRowMask = CreateSet();
        var patients = records.Patients.AsSpan(part);
        for (var i = 0; i < patients.Length; i++)
        {
            SetBit(_allRows, i);
            if (i + 1 == patients.Length || patients[i + 1] != patients[i])
                SetBit(_lastRowMask, i);
        }
    }

    /// <summary>Divides the records into parts. The counts of all parts add up to those of the records.</summary>
    public static IEnumerable<GroupSets> SplitIntoParts(PatientRecords records)
    {
        var readers = new Dictionary<Variable, ValueReader>();
        var patients = records.Patients;
        for (int first = 0, end; first < patients.Length; first = end)
        {
            end = Math.Min(patients.Length, first + RowsInPart);
            while (end < patients.Length && patients[end] == patients[end - 1])
                end++;
            yield return new GroupSets(records, first..end, readers);
        }
    }

    /// <summary>The groups that have rows here, by their cell. A row with a missing value is in no group.</summary>
    public List<GroupSet> List(Grouping grouping)
    {
        List<GroupSet> groups = [new GroupSet(Cell: 0, _allRows)];
        foreach (var variable in grouping.Variables)
            groups = Split(groups, variable);
        return groups;
    }

    /// <summary>Adds the patients of each group to its cell.</summary>
    public void AddPatients(Grouping grouping, Span<double> cells)
    {
        foreach (var group in List(grouping))
            cells[group.Cell] += CountPatients(group);
    }

    // The patients who have a row in the group.
    private int CountPatients(GroupSet group)
    {
        var count = 0;
        var carry = 0UL;
        for (var k = 0; k < _lastRowMask.Length; k++)
        {
            var rows = group.Rows[k];
            var nonLastRows = ~_lastRowMask[k];
            // The bit of an inner row overflows, and the carry runs on to the patient's last row.
            var sum = unchecked((rows & nonLastRows) + nonLastRows + carry);
            count += BitOperations.PopCount((sum | rows) & _lastRowMask[k]);
            carry = (nonLastRows & (rows | ~sum)) >> (RowsInWord - 1);
        }
        return count;
    }

    private static void SetBit(ulong[] set, int row) => set[row / RowsInWord] |= 1UL << row;

    private ulong[] CreateSet() => new ulong[(_rows.Count + RowsInWord - 1) / RowsInWord];

    private List<GroupSet> Split(List<GroupSet> groups, Variable variable)
    {
        if (!_classes.TryGetValue(variable, out var classes))
            _classes[variable] = classes = ReadClasses(variable);
        var width = Grouping.CountClasses(variable);
        var parts = new List<GroupSet>();
        var intersection = CreateSet();
        foreach (var group in groups)
        {
            foreach (var groupSet in classes)
            {
                if (!Intersect(group.Rows, groupSet.Rows, intersection))
                    continue;
                parts.Add(new GroupSet(group.Cell * width + groupSet.Cell, intersection));
                intersection = CreateSet();
            }
        }
        return parts;
    }

    // Returns whether the two sets share a row.
    private static bool Intersect(ulong[] item, ulong[] other, ulong[] intersection)
    {
        var any = 0UL;
        for (var k = 0; k < intersection.Length; k++)
        {
            intersection[k] = item[k] & other[k];
            any |= intersection[k];
        }
        return any != 0;
    }

    private List<GroupSet> ReadClasses(Variable variable)
    {
        if (!_readers.TryGetValue(variable, out var reader))
            _readers[variable] = reader = variable.Value.CreateReader(_table);
        var classes = new ulong[Grouping.CountClasses(variable)][];
        var isNumber = variable is { HasLevels: false, Spline: null };
        var referenceValues = isNumber ? Grouping.GetReferenceValues(variable) : ValueRange.YesOrNo;
        Span<double> buffer = stackalloc double[ValueReader.RowsAtOnce];
        for (var first = 0; first < _rows.Count; first += buffer.Length)
        {
            var values = buffer[..Math.Min(buffer.Length, _rows.Count - first)];
            reader.Read(_rows.AsSpan(first, values.Length), values);
            if (isNumber)
            {
                AddRowsDifferentFrom(values, referenceValues.High, first, classes[ColumnSizes.No] ??= CreateSet());
                AddRowsDifferentFrom(values, referenceValues.Low, first, classes[ColumnSizes.Yes] ??= CreateSet());
            }
            else
            {
                AddClasses(values, variable, first, classes);
            }
        }
        return [.. classes.Select((rows, cell) => new GroupSet(cell, rows))
            .Where(groupSet => groupSet.Rows is not null)];
    }

    // Adds the rows that have another value than this one. The first row begins a word.
    private static void AddRowsDifferentFrom(ReadOnlySpan<double> values, double excludedValue, int first, ulong[] set)
    {
        for (var index = 0; index < values.Length; index += RowsInWord)
        {
            var wordValues = values.Slice(index, Math.Min(RowsInWord, values.Length - index));
            var word = 0UL;
            // Without a branch, because no processor can predict these values. A missing value fails both tests.
            for (var i = 0; i < wordValues.Length; i++)
                word |= ((wordValues[i] < excludedValue) | (wordValues[i] > excludedValue) ? 1UL : 0UL) << i;
            set[(first + index) / RowsInWord] = word;
        }
    }

    private void AddClasses(ReadOnlySpan<double> values, Variable variable, int first, ulong[][] classes)
    {
        for (var i = 0; i < values.Length; i++)
        {
            if (!double.IsNaN(values[i]))
                SetBit(classes[Grouping.FindClass(variable, values[i])] ??= CreateSet(), first + i);
        }
    }
}
