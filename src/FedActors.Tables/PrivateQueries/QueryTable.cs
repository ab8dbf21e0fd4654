//  From a hospital's table to one patient at a time
//      Computes every expression of a private query for every row, and replaces each unused row with a dummy row of
//      zeros. The query then runs for every sampled patient. So a patient costs the same work, selected or not.
//  Proof:    FedActors.Core/Privacy/Clipping/ClippedSum.md

using FedActors.Core.Numerics;
using FedActors.Core.Privacy.Clipping;
using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;

namespace FedActors.Tables.PrivateQueries;

/// <summary>The values of some <see cref="QueryColumns"/> for all patients of a charged set.</summary>
public sealed class QueryTable
{
    private readonly int _termCount;
    private readonly int _valueCount;

    // Row after row.
    private readonly double[] _terms;
    private readonly double[] _values;
    private readonly double[] _outcomes;
    private readonly double[] _weights;

    // The first row of each patient, and then the number of rows.
    private readonly int[] _starts;
    private readonly PatientStatus[] _statuses;

    internal QueryTable(QueryColumns columns, PatientRecords records)
    {
        Columns = columns;
        Records = records;
        _termCount = columns.Design?.Columns.Length ?? 0;
        _valueCount = columns.Values.Length;
        _terms = columns.Design?.Evaluate(records) ?? [];
        _values = ComputeValues(records);
        _outcomes = columns.Outcome.Evaluate(records);
        _weights = new double[records.Rows.Length];
        _starts = FindStarts(records);
        _statuses = new PatientStatus[records.Count];

        var isSelected = Array.ConvertAll(columns.Filter.Evaluate(records), value => value == 1);
        var isUsable = ApplyRules(records, isSelected);
        for (var patient = 0; patient < _statuses.Length; patient++)
            PreparePatient(patient, isSelected, isUsable);
    }

    public QueryColumns Columns { get; }

    /// <summary>The rows of this table, in its order.</summary>
    public PatientRecords Records { get; }

    /// <summary>The rules that are false for some selected row. Only the hospital may learn them.</summary>
    public List<RowRule> BrokenRules { get; } = [];

    /// <summary>Whether a patient exceeds <see cref="QueryColumns.MaxRows"/>. Only the hospital may learn this.
    /// </summary>
    public bool HasExtraRows { get; private set; }

    /// <summary>The vectors of one sum.</summary>
    public IPatientVectors Run(IPatientQuery query, INetworkOutputs? network = null) =>
        new Vectors(this, query, network);

    /// <summary>The numbers of a patient's rows.</summary>
    public IEnumerable<int> ListRows(int patient) =>
        Enumerable.Range(_starts[patient], _starts[patient + 1] - _starts[patient]);

    /// <summary>Whether zeros have replaced this row.</summary>
    public bool IsDummyRow(int row) => _weights[row] == 0 || _statuses[Records.Patients[row]] != PatientStatus.Used;

    public PatientRow GetRow(int row) => new()
    {
        Weight = _weights[row],
        Terms = _terms.AsSpan(row * _termCount, _termCount),
        Outcome = _outcomes[row],
        Values = _values.AsSpan(row * _valueCount, _valueCount),
    };

    private static int[] FindStarts(PatientRecords records)
    {
        var starts = new int[records.Count + 1];
        for (var row = 0; row < records.Rows.Length; row++)
            starts[records.Patients[row] + 1] = row + 1;
        return starts;
    }

    private static void ZeroUnlessUsed(Span<double> values, bool isUsed)
    {
        foreach (ref var value in values)
            value = Subnormals.Flush(isUsed ? value : 0);
    }

    private double[] ComputeValues(PatientRecords records)
    {
        var matrix = new double[checked(records.Rows.Length * _valueCount)];
        foreach (var (column, expression) in Columns.Values.Index())
        {
            var values = expression.Evaluate(records);
            for (var row = 0; row < values.Length; row++)
                matrix[row * _valueCount + column] = values[row];
        }
        return matrix;
    }

    private bool[] ApplyRules(PatientRecords records, bool[] isSelected)
    {
        var isUsable = isSelected.ToArray();
        foreach (var rule in Columns.Rules)
        {
            var ruleValues = rule.Keeps.Evaluate(records);
            var isBroken = false;
            for (var row = 0; row < ruleValues.Length; row++)
            {
                isBroken |= isSelected[row] && ruleValues[row] == 0;
                isUsable[row] &= ruleValues[row] == 1;
            }
            if (isBroken)
                BrokenRules.Add(rule);
        }
        return isUsable;
    }

    private void PreparePatient(int patient, ReadOnlySpan<bool> isSelected, ReadOnlySpan<bool> isUsable)
    {
        var first = _starts[patient];
        var end = _starts[patient + 1];
        var usableRows = isUsable[first..end].Count(true);
        var isUsed = usableRows > 0 && usableRows <= Columns.MaxRows;
        HasExtraRows |= usableRows > Columns.MaxRows;
        if (isSelected[first..end].Contains(true))
            _statuses[patient] = isUsed ? PatientStatus.Used : PatientStatus.Dropped;

        for (var row = first; row < end; row++)
        {
            PrepareRow(row, isUsed && isUsable[row]);
            var rowWeight = isUsable[row] ? 1.0 / usableRows : 0;
            _weights[row] = isUsed ? rowWeight : 1.0 / (end - first);
        }
    }

    private void PrepareRow(int row, bool isUsed)
    {
        var terms = _terms.AsSpan(row * _termCount, _termCount);
        var features = Columns.Features;
        for (var k = 0; k < features.Length; k++)
            terms[k] = features[k].Apply(terms[k]);
        ZeroUnlessUsed(terms, isUsed);
        ZeroUnlessUsed(_values.AsSpan(row * _valueCount, _valueCount), isUsed);
        ZeroUnlessUsed(_outcomes.AsSpan(row, 1), isUsed);
    }

    private sealed class Vectors(QueryTable table, IPatientQuery query, INetworkOutputs? network) : IPatientVectors
    {
        private readonly double[] _scratch = new double[query.ScratchLength];
        private readonly WorkCounter? _counter = WorkCounter.Current;

        public int Patients => table._statuses.Length;

        public int BorrowedLength => network?.GradientLength ?? 0;

        public BorrowedCoordinates Borrowed { get; private set; }

        public PatientStatus GetStatus(int patient) => table._statuses[patient];

        public void Prefetch(ReadOnlyMemory<int> drawn) => network?.Prefetch(drawn);

        // Only a network needs to be awaited. Other queries avoid the cost of an async call for each patient.
        public ValueTask WriteAsync(int patient, Memory<double> vector, CancellationToken cancellationToken)
        {
            if (network is not null)
                return WriteWithNetworkAsync(patient, vector, cancellationToken);
            Write(patient, vector.Span, outputs: null);
            return ValueTask.CompletedTask;
        }

        private async ValueTask WriteWithNetworkAsync(
            int patient, Memory<double> vector, CancellationToken cancellationToken)
        {
            var outputs = await network!.ComputeAsync(patient, cancellationToken);
            Write(patient, vector.Span, outputs);
        }

        private void Write(int patient, Span<double> vector, double[][]? outputs)
        {
            var first = table._starts[patient];
            var end = table._starts[patient + 1];
            Array.Clear(_scratch);
            var rows = new PatientRows(table, first, end, outputs) { Scratch = _scratch };
            query.Write(rows, vector);
            Borrowed = new BorrowedCoordinates(network?.Gradient ?? default, query.ScaleGradient(rows));
            _counter?.AddCall(end - first);
        }
    }
}
