using System.Collections.Immutable;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;
using FedActors.Core.Steps;
using FedActors.Protocol.Numerics;
using FedActors.Protocol.Studies;
using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Imputation;

/// <summary>One hospital's patients with their imputed values. These follow from the public draws and a secret of the
/// hospital. So they are never stored or sent, and a restarted node computes the same values.</summary>
internal sealed class CompletedRecords
{
    private const int MostTries = 100, Digits = 12;

    private readonly Lock _lock = new();
    private readonly ImputationPlan _plan;
    private readonly ImputationModels _models;
    private readonly Design _design;
    private readonly byte[] _secret;
    private readonly double[][] _observed;                                      // by predictor and record
    private readonly int[][] _missing;                                             // by imputed column
    private readonly List<(DeclaredColumn Column, double[] Values)> _others;

    // By imputation and column: one value for each missing value.
    private readonly Dictionary<(int Imputation, int Column), double[]> _filled = [];
    private ImmutableArray<Draw> _applied = [];

    /// <param name="design">Knows the levels that patients have.</param>
    public CompletedRecords(Records records, ImputationPlan plan, ImputationModels models, Design design, string job)
    {
        _plan = plan;
        _models = models;
        _design = design;
        var lots = records.Map(row => records.Table.Lots!.Value[row]);
        _secret = HMACSHA256.HashData(
            MemoryMarshal.AsBytes(lots.AsSpan()), Encoding.UTF8.GetBytes($"imputation of {job}"));
        _observed = [.. models.Predictors.Select(predictor => predictor.Read(records))];
        _missing = [.. plan.Imputed.Select(
            (_, k) => Enumerable.Range(0, lots.Length).Where(i => double.IsNaN(_observed[k][i])).ToArray())];
        var read = plan.ListColumns(
            [.. plan.Model.Formula.Inputs, .. plan.Model.Survival?.Values ?? [plan.Model.Outcome]]);
        _others = [.. read.Except(plan.Imputed).Select(column => (column, Expression.Read(column).Evaluate(records)))];
    }

    private IEnumerable<int> All => Enumerable.Range(0, _observed[0].Length);

    /// <summary>The patients who have a column, as rows of that column's model.</summary>
    /// <param name="draws">All so far, in order.</param>
    /// <exception cref="SteeredFitException">The patients contradict a draw.</exception>
    public PatientTable ListKnown(ImmutableArray<Draw> draws, int imputation, int column) =>
        ListKnown(Read(draws, imputation), column);

    /// <summary>All patients, with the values of one imputation.</summary>
    /// <inheritdoc cref="ListKnown(ImmutableArray{Draw}, int, int)" path="/param|/exception"/>
    public Records Complete(ImmutableArray<Draw> draws, int imputation) => Tabulate(Read(draws, imputation), [.. All]);

    private PatientTable ListKnown(double[][] values, int column)
    {
        int[] known = [.. All.Where(i => !double.IsNaN(_observed[column][i]))];
        var width = _models.CountInputs(column);
        var inputs = new double[known.Length * width];
        foreach (var (row, record) in known.Index())
            _models.Encode(values, record, column).CopyTo(inputs, row * width);
        var outcomes = Outcomes.Real(
            Array.ConvertAll(known, record => _models.Predictors[column].Classify(values[column][record])));
        return new PatientTable([.. Enumerable.Range(0, width).Select(k => $"{k}")], inputs, outcomes);
    }

    private double[][] Read(ImmutableArray<Draw> draws, int imputation)
    {
        lock (_lock)
        {
            var done = Continues(draws) ? _applied.Length : 0;
            if (done == 0)
                _filled.Clear();
            // If a draw throws, the next call begins anew.
            _applied = [];
            foreach (var (step, draw) in draws.Index().Skip(done))
                Apply(draw, step);
            _applied = draws;
            return Fill(imputation);
        }
    }

    // Each draw depends on all earlier ones.
    private bool Continues(ImmutableArray<Draw> draws) => _applied.IsEmpty || (_applied.Length <= draws.Length
        && _applied[^1].Parameters[0].SequenceEqual(draws[_applied.Length - 1].Parameters[0]));

    private double[][] Fill(int imputation) => [.. _observed.Select((observed, column) =>
    {
        if (!_filled.TryGetValue((imputation, column), out var imputed))
            return observed;
        double[] values = [.. observed];
        foreach (var (record, value) in _missing[column].Zip(imputed))
            values[record] = value;
        return values;
    })];

    private void Apply(Draw draw, int step)
    {
        var column = draw.Column;
        var declared = _plan.Imputed[column];
        var readers = _plan.Model.Formula.Variables.Where(one => one.Value.Columns.Contains(declared.Name)).ToList();
        // A term can compare or cut a number, so it gets a value that the column can have. Like R's mice, we cut no
        // value at the column's range, because that would add a bias.
        var grid = readers.TrueForAll(one => one.Value.Column == declared) ? null : declared.Step;
        foreach (var (imputation, parameters) in draw.Parameters.Index())
        {
            var seed = HMACSHA256.HashData(_secret, MemoryMarshal.AsBytes<int>([step, imputation]));
            var secret = new SplitMix64(BitConverter.ToUInt64(seed));
            var values = Fill(imputation);
            _models.Judge(column, ListKnown(values, column), parameters);
            values[column] = [.. values[column]];
            var open = _missing[column];
            for (var tries = 0; tries < MostTries && open.Length > 0; tries++)
            {
                foreach (var record in open)
                {
                    var value = _models.Impute(column, _models.Encode(values, record, column), parameters, secret);
                    values[column][record] = grid is { } size
                        ? Math.Round(size * Math.Round(value / size), Digits)
                        : value;
                }
                open = ListUnusable(readers, values, open);
            }
            // An unusable value must not count as the reference of its category.
            foreach (var record in open)
                values[column][record] = double.NaN;
            _filled[(imputation, column)] = Array.ConvertAll(_missing[column], record => values[column][record]);
        }
    }

    // Such as a number below 0 in a logarithm, or a level that no patient has. A term waits for its other missing
    // values.
    private int[] ListUnusable(List<Variable> readers, double[][] values, int[] records)
    {
        var table = Tabulate(values, records);
        var unusable = new SortedSet<int>();
        foreach (var reader in readers)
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

    private Records Tabulate(double[][] values, int[] records)
    {
        var columns = _plan.Imputed.Zip(values).Concat(_others)
            .Select(one => ToColumn(one.Item1, Array.ConvertAll(records, record => one.Item2[record])));
        int[] rows = [.. Enumerable.Range(0, records.Length)];
        return new Records(new Table([.. columns], rows.Length), rows, rows);
    }

    private static Column ToColumn(DeclaredColumn declared, double[] values) => declared.Type == ColumnType.Category
        ? new Column(declared.Name, Array.ConvertAll(values, level => level >= 0 ? (int)level : -1), declared.Values)
        : new Column(declared.Name, values);
}
