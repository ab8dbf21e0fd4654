using System.Collections.Immutable;
using System.Numerics.Tensors;
using FedActors.Core.Numerics;

namespace FedActors.Tables.Patients;

/// <summary>
/// Patients as input for a model: scaled features and outcomes. A row is one record. The rows of one patient are
/// adjacent and form a unit. Immutable. The spans point into the table's own memory.
/// </summary>
public sealed class PatientTable
{
    private readonly ArraySegment<double> _values;
    private readonly int[]? _unitOfRow;
    private readonly int[]? _unitStarts;
    private double? _largestCurvature;
    private Standardised? _standardised;

    /// <param name="features">Names of the columns, in order.</param>
    /// <param name="values">Row-major, labels.Length × features.Length, all finite.
    /// Owned by the table from now on.</param>
    /// <param name="labels">0 or 1. Owned by the table from now on.</param>
    /// <exception cref="ArgumentException">Lengths differ, a value is not finite,
    /// or a label is neither 0 nor 1.</exception>
    public PatientTable(ImmutableArray<string> features, double[] values, double[] labels)
        : this(features, values, Outcomes.Binary(labels))
    {
    }

    /// <param name="features">Names of the columns, in order.</param>
    /// <param name="values">Row-major, as many rows as outcomes, all finite. Owned by the table from now on.</param>
    /// <param name="unitOfRow">The patient of each row, numbered 0, 1, 2, ... in the order of the rows. If null, each
    /// row is a patient. Owned by the table from now on.</param>
    /// <exception cref="ArgumentException">Lengths differ, a value is not finite,
    /// or units are not numbered so.</exception>
    public PatientTable(ImmutableArray<string> features, double[] values, Outcomes outcomes, int[]? unitOfRow = null)
        : this(features, outcomes, values, unitOfRow)
    {
    }

    /// <summary>A table whose values are a part of an array.</summary>
    internal PatientTable(
        ImmutableArray<string> features, Outcomes outcomes, ArraySegment<double> values, int[]? unitOfRow)
    {
        if (values.Count != (long)outcomes.Rows * features.Length)
            throw new ArgumentException(
                $"{values.Count} values do not fill {outcomes.Rows} rows of {features.Length} features.",
                nameof(values));
        if (values.Count > 0 && !TensorPrimitives.IsFiniteAll<double>(values))
            throw new ArgumentException("A value is not finite.", nameof(values));
        FeatureNames = features;
        _values = values;
        Outcomes = outcomes;
        if (unitOfRow is not null)
            (_unitOfRow, _unitStarts) = (unitOfRow, FindUnitStarts(unitOfRow, outcomes.Rows));
    }

    public ImmutableArray<string> FeatureNames { get; }

    /// <summary>The features that are 0 or 1, each with its share of 1 at all hospitals together.</summary>
    public ImmutableArray<(int Feature, double Share)> BinaryFeatureProportions { get; init; } = [];

    /// <summary>The share of positive records at all hospitals together; null if no statistics gave it.</summary>
    public double? OutcomePrevalence { get; init; }

    public Outcomes Outcomes { get; }

    /// <summary>How much each row counts in an exact fit; null if each counts once.</summary>
    public double[]? Weights { get; init; }

    /// <summary>What each row adds to its linear predictor in an exact fit; null for nothing.</summary>
    public double[]? Offsets { get; init; }

    /// <summary>The records whose follow-up these rows divide into intervals; null if the rows are records.</summary>
    public PatientTable? Unsplit { get; init; }

    public int Rows => Outcomes.Rows;

    public int Features => FeatureNames.Length;

    /// <summary>All values, row-major.</summary>
    public ReadOnlySpan<double> Values => _values;

    /// <summary><see cref="Outcomes.Labels"/>: 0 or 1 for each row if the outcome is binary.</summary>
    public ReadOnlySpan<double> Labels => Outcomes.Labels;

    /// <summary>The number of rows with label 1: those with the condition or with an event.</summary>
    public int Positives => Labels.Count(1.0);

    /// <summary>The number of patients. Privacy protects patients, not rows. The number of rows is the same, unless
    /// patients have several rows.</summary>
    public int Units => _unitStarts is null ? Rows : _unitStarts.Length - 1;

    public ReadOnlySpan<double> Row(int index) => Values.Slice(index * Features, Features);

    /// <summary>The same rows with (value - centre) / scale for each feature, and with other weights and offsets.
    /// </summary>
    public PatientTable Rescale(double[] centres, double[] scales, double[]? weights, double[]? offsets)
    {
        var values = new double[_values.Count];
        for (var row = 0; row < Rows; row++)
        {
            var scaledRow = values.AsSpan(row * Features, Features);
            TensorPrimitives.Subtract(Row(row), centres, scaledRow);
            TensorPrimitives.Divide<double>(scaledRow, scales, scaledRow);
        }
        return new PatientTable(FeatureNames, values, Outcomes, _unitOfRow) { Weights = weights, Offsets = offsets };
    }

    /// <summary>As <see cref="Rescale"/>, with the table's own weights and offsets. The last result is cached, because
    /// each step of a fit needs the same.</summary>
    public PatientTable Standardise(double[] centres, double[] scales)
    {
        if (_standardised is { } cached && cached.Centres.SequenceEqual(centres) && cached.Scales.SequenceEqual(scales))
            return cached.Table;
        var table = Rescale(centres, scales, Weights, Offsets);
        _standardised = new Standardised(centres, scales, table);
        return table;
    }

    /// <summary>The features and outcomes of these rows. Each row counts as a patient of its own.</summary>
    public PatientTable Select(int[] rows)
    {
        var values = new double[checked(rows.Length * Features)];
        foreach (var (index, row) in rows.Index())
            Row(row).CopyTo(values.AsSpan(index * Features));
        return new PatientTable(FeatureNames, values, Outcomes.Select(rows));
    }

    /// <summary>The same rows, as if each were a patient of its own.</summary>
    public PatientTable SeparateRows() =>
        new(FeatureNames, Outcomes, _values, unitOfRow: null) { Weights = Weights, Offsets = Offsets };

    public PatientTable WithOutcomes(Outcomes outcomes) =>
        new(FeatureNames, outcomes, _values, _unitOfRow) { Weights = Weights, Offsets = Offsets };

    public double GetWeight(int row) => Weights?[row] ?? 1;

    /// <summary>The linear predictor of a row, with its offset.</summary>
    /// <param name="parameters">One for each feature, and then perhaps a bias.</param>
    public double ComputeLinearPredictor(int row, ReadOnlySpan<double> parameters)
    {
        var bias = parameters.Length > Features ? parameters[Features] : 0;
        return DeterministicSum.Dot(parameters[..Features], Row(row)) + bias + (Offsets?[row] ?? 0);
    }

    /// <summary>Pairs of patients whose outcomes differ. Drawn once.</summary>
    public List<OutcomePair> Pairs => field ??= OutcomePair.Draw(this);

    /// <summary>Whether a patient can have several rows.</summary>
    public bool HasSeveralRows => _unitOfRow is not null;

    /// <summary>The patient of each row. Empty if each row is a patient.</summary>
    public ReadOnlyMemory<int> UnitOfRow => _unitOfRow;

    /// <summary>The patient of a row.</summary>
    public int GetUnit(int row) => _unitOfRow is null ? row : _unitOfRow[row];

    /// <summary>The rows of a patient: the index of the first, and their number.</summary>
    public (int First, int Count) GetRowRange(int unit) =>
        _unitStarts is null ? (unit, 1) : (_unitStarts[unit], _unitStarts[unit + 1] - _unitStarts[unit]);

    /// <summary>The largest eigenvalue of X'X / rows, where X has a last column of ones. A gradient step of a linear
    /// regression diverges if its rate is above 2 divided by this value. Estimated from below, and once.</summary>
    public double LargestCurvature => _largestCurvature ??= EstimateLargestCurvature();

    /// <summary>
    /// Joins the rows of all <paramref name="tables"/>, one table after the other. Patients of different tables stay
    /// different. If the values of the tables follow each other in one array, the result shares this array.
    /// </summary>
    /// <exception cref="ArgumentException">No table, features that differ, or outcomes of different kinds.</exception>
    public static PatientTable Concat(params IReadOnlyList<PatientTable> tables)
    {
        if (tables.Count == 0 || tables.Any(table => !table.FeatureNames.SequenceEqual(tables[0].FeatureNames)))
            throw new ArgumentException("Tables must be non-empty and have the same features.", nameof(tables));
        return new PatientTable(
            tables[0].FeatureNames, Outcomes.Concat([.. tables.Select(table => table.Outcomes)]),
            ConcatValues([.. tables.Select(table => table._values)]),
            tables.All(table => table._unitOfRow is null) ? null : ConcatUnits(tables));
    }

    private static ArraySegment<double> ConcatValues(List<ArraySegment<double>> parts)
    {
        var length = parts.Sum(part => part.Count);
        if (parts.Zip(parts.Skip(1), (segment, next) =>
            segment.Array == next.Array && segment.Offset + segment.Count == next.Offset)
            .All(isAdjacent => isAdjacent))
            return new(parts[0].Array!, parts[0].Offset, length);
        var values = new double[length];
        var index = 0;
        foreach (var part in parts)
        {
            part.CopyTo(values, index);
            index += part.Count;
        }
        return values;
    }

    private static int[] ConcatUnits(IReadOnlyList<PatientTable> tables)
    {
        var units = new List<int>();
        var unitOffset = 0;
        foreach (var table in tables)
        {
            for (var row = 0; row < table.Rows; row++)
                units.Add(unitOffset + table.GetUnit(row));
            unitOffset += table.Units;
        }
        return [.. units];
    }

    private static int[] FindUnitStarts(int[] unitOfRow, int rows)
    {
        var starts = new List<int>();
        for (var row = 0; row < unitOfRow.Length; row++)
        {
            if (unitOfRow[row] == starts.Count)
                starts.Add(row);
            else if (unitOfRow[row] != starts.Count - 1)
                throw new ArgumentException(
                    $"Row {row} does not continue its patient's rows or begin the next patient's.", nameof(unitOfRow));
        }
        return unitOfRow.Length == rows
            ? [.. starts, rows]
            : throw new ArgumentException(
                $"There are {unitOfRow.Length} patient numbers for {rows} rows.", nameof(unitOfRow));
    }

    // Power iteration (Golub and Van Loan, Matrix Computations, section 7.3). The start vector uses the golden ratio,
    // so that it is unlikely to be orthogonal to the leading eigenvector.
    private double EstimateLargestCurvature()
    {
        var next = Enumerable.Range(1, Features + 1).Select(k => 0.5 + k * 0.6180339887498949 % 1).ToArray();
        var direction = new double[next.Length];
        for (var pass = 0; pass < 20; pass++)
        {
            TensorPrimitives.Divide(next, Math.Sqrt(DeterministicSum.Dot(next, next)), direction);
            Array.Clear(next);
            for (var row = 0; row < Rows; row++)
            {
                var projection = (DeterministicSum.Dot(Row(row), direction.AsSpan(..^1)) + direction[^1]) / Rows;
                TensorPrimitives.MultiplyAdd(Row(row), projection, next.AsSpan(..^1), next.AsSpan(..^1));
                next[^1] += projection;
            }
        }
        return Math.Sqrt(DeterministicSum.Dot(next, next));
    }

    private sealed record Standardised(double[] Centres, double[] Scales, PatientTable Table);
}
