using System.Collections.Immutable;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;
using FedActors.Core.Steps;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.Studies;
using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Imputation;

/// <summary>One hospital's patients in one imputation.</summary>
/// <param name="Outcomes">One for each record; null unless the job imputes the outcome.</param>
internal sealed record Completed(PatientRecords Records, double[]? Outcomes);

/// <summary>One hospital's patients with their imputed values. These follow from the public draws and a secret of the
/// hospital. So they are never stored or sent, and a restarted node computes the same values.</summary>
internal sealed class CompletedRecords
{
    private const int MaxTries = 100, Digits = 12;

    private readonly Lock _lock = new();
    private readonly ImputationPlan _plan;
    private readonly ImputationModels _models;
    private readonly Design _design;
    private readonly byte[] _secret;
    private readonly double[][] _observed;                          // by predictor and record, on the predictor's scale
    private readonly int[][] _missing;                              // by target
    private readonly int[][] _known;                                // by target
    private readonly List<ImputedColumn> _columns;
    private readonly List<(DeclaredColumn Column, double[] Values)> _completeColumns;

    // By imputation and target: one value for each missing value, on the predictor's scale.
    private readonly Dictionary<(int Imputation, int Column), double[]> _imputedValues = [];
    private ImmutableArray<Draw> _appliedDraws = [];

    /// <param name="design">Knows the levels that patients have.</param>
    public CompletedRecords(
        PatientRecords records, ImputationPlan plan, ImputationModels models, Design design, string job)
    {
        _plan = plan;
        _models = models;
        _design = design;
        var patientHashes = records.Map(row => records.Table.PatientHashes!.Value[row]);
        _secret = HMACSHA256.HashData(
            MemoryMarshal.AsBytes(patientHashes.AsSpan()), Encoding.UTF8.GetBytes($"imputation of {job}"));
        _observed = [.. models.Predictors.Select(predictor => predictor.Read(records))];
        _missing = [.. plan.Targets.Select(
            (_, k) => Enumerable.Range(0, patientHashes.Length).Where(i => double.IsNaN(_observed[k][i])).ToArray())];
        _known = [.. _missing.Select(missing => RecordIndices.Except(missing).ToArray())];
        _columns = [.. plan.Imputed.Select((_, column) => new ImputedColumn(plan, column, records))];
        var requiredColumns = plan.ListColumns(
            [.. plan.Model.Formula.Inputs, .. plan.Model.Survival?.Values ?? [plan.Model.Outcome]]);
        _completeColumns = [.. requiredColumns.Except(plan.Imputed)
            .Select(column => (column, Expression.FromColumn(column).Evaluate(records)))];
    }

    private IEnumerable<int> RecordIndices => Enumerable.Range(0, _observed[0].Length);

    /// <summary>The patients who have a column, as rows of that column's model.</summary>
    /// <param name="draws">All so far, in order.</param>
    /// <exception cref="ManipulatedFitException">The patients contradict a draw.</exception>
    public PatientTable TabulateObserved(ImmutableArray<Draw> draws, int imputation, int column) =>
        ListKnown(Read(draws, imputation), column);

    /// <summary>All patients, with the values of one imputation.</summary>
    /// <inheritdoc cref="TabulateObserved(ImmutableArray{Draw}, int, int)" path="/param|/exception"/>
    public Completed Complete(ImmutableArray<Draw> draws, int imputation)
    {
        var values = Read(draws, imputation);
        return new Completed(
            Tabulate(values, [.. RecordIndices]), _plan.ImputesOutcome ? values[_columns.Count] : null);
    }

    private PatientTable ListKnown(double[][] values, int column)
    {
        var observedRows = _known[column];
        var width = _models.CountInputs(column);
        var inputs = _models.Encode(values, observedRows, column);
        var outcomes = Outcomes.Real(Array.ConvertAll(observedRows, record => values[column][record]));
        return new PatientTable([.. Enumerable.Range(0, width).Select(k => $"{k}")], inputs, outcomes);
    }

    private double[][] Read(ImmutableArray<Draw> draws, int imputation)
    {
        lock (_lock)
        {
            var appliedCount = ExtendsAppliedDraws(draws) ? _appliedDraws.Length : 0;
            if (appliedCount == 0)
                _imputedValues.Clear();
            // If a draw throws, the next call begins anew.
            _appliedDraws = [];
            foreach (var (step, draw) in draws.Index().Skip(appliedCount))
                Apply(draw, step);
            _appliedDraws = draws;
            return GetFilledValues(imputation);
        }
    }

    // Whether the draws continue those already applied. Each draw depends on all earlier draws, so comparing the last
    // is enough.
    private bool ExtendsAppliedDraws(ImmutableArray<Draw> draws) =>
        _appliedDraws.IsEmpty || (_appliedDraws.Length <= draws.Length
        && _appliedDraws[^1].Parameters[0].SequenceEqual(draws[_appliedDraws.Length - 1].Parameters[0]));

    private double[][] GetFilledValues(int imputation) => [.. _observed.Select((observed, column) =>
    {
        if (!_imputedValues.TryGetValue((imputation, column), out var imputed))
            return observed;
        double[] values = [.. observed];
        foreach (var (record, value) in _missing[column].Zip(imputed))
            values[record] = value;
        return values;
    })];

    private void Apply(Draw draw, int step)
    {
        var column = draw.Column;
        foreach (var (imputation, parameters) in draw.Parameters.Index())
        {
            var seed = HMACSHA256.HashData(_secret, MemoryMarshal.AsBytes<int>([step, imputation]));
            var random = new SplitMix64(BitConverter.ToUInt64(seed));
            var values = GetFilledValues(imputation);
            var impute = CreateImputer(column, ListKnown(values, column), parameters, random);
            values[column] = [.. values[column]];
            var pendingRecords = _missing[column];
            for (var tries = 0; tries < MaxTries && pendingRecords.Length > 0; tries++)
            {
                var inputs = _models.Encode(values, pendingRecords, column).Chunk(_models.CountInputs(column));
                foreach (var (record, own) in pendingRecords.Zip(inputs))
                    values[column][record] = impute(own);
                pendingRecords = _plan.IsOutcome(column) ? [] : ListUnusable(column, values, pendingRecords);
            }
            // An unusable value must not count as the reference of its category.
            foreach (var record in pendingRecords)
                values[column][record] = double.NaN;
            _imputedValues[(imputation, column)] = Array.ConvertAll(_missing[column], record => values[column][record]);
        }
    }

    // Checks the drawn parameters, and returns a function that imputes a value from a patient's predictors.
    private Func<double[], double> CreateImputer(
        int column, PatientTable observedRows, double[] parameters, SplitMix64 random)
    {
        _models.CheckForManipulation(column, observedRows, parameters);
        if (_plan.HasHospitalIntercepts)
            parameters = HospitalIntercepts.DrawShift(_models, column, observedRows, parameters, random);
        if (!_plan.UsesPredictiveMeanMatching(column))
            return inputs => _models.Impute(column, inputs, parameters, random);
        if (observedRows.Rows >= MatchingDonors.Min)
            return new MatchingDonors(observedRows, parameters, random).Match;
        return inputs => Math.Max(0, Math.Round(_models.Impute(column, inputs, parameters, random)));
    }

    // Lists the records whose imputed value makes a term invalid, such as a negative number in a logarithm, or a level
    // that no patient has. Terms with another input that is still missing are not checked.
    private int[] ListUnusable(int column, double[][] values, int[] records)
    {
        var table = Tabulate(values, records);
        var imputedColumn = table.Table.Find(_plan.Imputed[column].Name)!;
        var unusable = new SortedSet<int>(records.Where((_, row) => imputedColumn.IsMissing(row)));
        foreach (var reader in _columns[column].Readers)
        {
            var sources = reader.Value.Columns.Select(name => table.Table.Find(name)!).ToList();
            var levels = reader.Value.Kind == ValueKind.Category ? _design.ListLevels(reader) : [];
            foreach (var (row, value) in reader.Value.Evaluate(table).Index())
            {
                var isUsable = !double.IsNaN(value) && (levels.IsEmpty || levels.Contains((int)value));
                if (!isUsable && !sources.Exists(source => source.IsMissing(row)))
                    unusable.Add(records[row]);
            }
        }
        return [.. unusable];
    }

    private PatientRecords Tabulate(double[][] values, int[] records)
    {
        var imputed = _columns.Select((column, k) =>
            ToColumn(_plan.Imputed[k], Array.ConvertAll(records, record => column.Read(record, values[k][record]))));
        var columns = imputed.Concat(
            _completeColumns.Select(
                other => ToColumn(other.Column, Array.ConvertAll(records, record => other.Values[record]))));
        int[] rows = [.. Enumerable.Range(0, records.Length)];
        return new PatientRecords(new Table([.. columns], rows.Length), rows, rows);
    }

    private static Column ToColumn(DeclaredColumn declared, double[] values) => declared.Type == ColumnType.Category
        ? new Column(declared.Name, Array.ConvertAll(values, level => level >= 0 ? (int)level : -1), declared.Values)
        : new Column(declared.Name, values);

    /// <summary>Turns the drawn values of one column into those that its terms read.</summary>
    private sealed class ImputedColumn
    {
        private readonly double[] _observed;
        private readonly InvertibleTransform? _scale;
        private readonly double? _step;

        public ImputedColumn(ImputationPlan plan, int column, PatientRecords records)
        {
            var declared = plan.Imputed[column];
            var formula = plan.Model.Formula;
            Readers = [.. formula.Variables.Where(variable => variable.Value.Columns.Contains(declared.Name))];
            _observed = plan.Targets[column].Evaluate(records);
            _scale = plan.FindScale(column);
            // A term that compares or cuts a number gets a value that the column can have. Like R's mice, we cut no
            // value at the column's range, because that would add a bias.
            if (!Readers.TrueForAll(variable => InvertibleTransform.IsSmooth(variable.Value, formula.Binder)))
                _step = declared.Step;
        }

        public List<Variable> Readers { get; }

        /// <summary>The record's own value if it has one. NaN if the drawn value stands for none.</summary>
        public double Read(int record, double drawn)
        {
            if (!double.IsNaN(_observed[record]))
                return _observed[record];
            var value = _scale?.Invert(drawn) ?? drawn;
            if (!double.IsFinite(value))
                return double.NaN;
            return _step is { } step ? Math.Round(step * Math.Round(value / step), Digits) : value;
        }
    }
}
