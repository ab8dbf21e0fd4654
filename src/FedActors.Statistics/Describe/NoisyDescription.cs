using System.Collections.Immutable;
using FedActors.Core.Dictionaries;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Statistics.Describe;

/// <summary>The analysis <c>describe</c> with differential privacy. Each patient adds to the cells of each
/// <see cref="NoisyColumn"/> in their group. The columns share the budget equally.</summary>
internal sealed class NoisyDescription
{
    // A mean or a proportion is published only if its patient count is this many standard deviations of the noise.
    private const double MinSignalToNoise = 5;

    // With a usual range of eight standard deviations, a mean's noise equals its sampling error at so many patients for
    // each unit of a cell's variance.
    private const double PatientsPerVariance = 32;

    private readonly ImmutableArray<NoisyColumn> _columns;
    private readonly ImmutableArray<string> _variables;
    private readonly NoisyColumn? _by;
    private readonly NoisyCohort _cohort;

    /// <exception cref="FaultException">A number has no range, or the target makes no groups.</exception>
    public NoisyDescription(DescribedColumns inputs)
    {
        var (_, listed, target) = inputs;
        var dictionary = inputs.Context.Columns;
        _columns = [.. listed.Select(input => Bind(dictionary, input.Name))];
        if (_columns.IsEmpty)
            throw SettingFault.Refuse(InputFaults.MissingKey, "inputs", "The job describes no columns.", "List at "
                + "least one.");
        _variables = inputs.Limits.Variables;
        var selection = inputs.SelectRows();
        selection.Event = null;
        if (target.Column.Length > 0)
        {
            _by = BindGroups(Expression.FromColumn(dictionary.Find(target.Column)!));
            selection.Require("by", _by.Value);
        }
        var budget = RepeatedSum.PlanBudget(inputs.Context);
        _cohort = new NoisyCohort(inputs.Context, selection, budget, GetRequiredSampleSize, inputs.Limits.Columns)
        {
            Columns = new(inputs.Context)
            {
                Outcome = _by?.Value ?? Expression.Zero,
                Values = [.. _columns.Select(column => column.Value)],
            },
        };
    }

    private int Groups => _by?.Levels.Length ?? 1;

    private int GroupLength => _columns.Sum(column => column.Cells);

    private double Weight => 1 / Math.Sqrt(_columns.Length);

    public AnalysisSequence CreateAnalysis()
    {
        var query = new CellsQuery([.. _columns.Select(column => column.Encoding)], GroupLength, Weight);
        var cells = _cohort.CreateQuestion(Groups * GroupLength, () => query);
        var limits = new AnalysisLimits(MaxRounds: 0)
        {
            Work = [DescriptionStage.Work],
            Variables = _variables,
            MaxCells = (long)(Groups + 1) * GroupLength,
        };
        const string Sums = "counts of patients for each value, and sums of each number and of its square, by group";
        var counts = new RepeatedSum(_cohort, "count", Sums, _ => cells)
        {
            MaxVectorLengths = new(cells.Length),
            CountPatients = totals => ReadGroups(totals).Select(all => (all.Patients, all.NoiseOfPatients)).First(),
        };
        return new AnalysisSequence(_cohort, counts, new PublicationStage(limits, Publish));
    }

    private static NoisyColumn Bind(DataDictionary dictionary, string name)
    {
        var value = Expression.FromColumn(dictionary.Find(name)!);
        var isNumber = value.Kind == ValueKind.Number;
        return new NoisyColumn(value, isNumber ? NoisyCohort.RequireRange(value, "dictionary") : null);
    }

    private static NoisyColumn BindGroups(Expression by) =>
        by.Kind != ValueKind.Number && by.Levels.Length <= PatientStatistics.FindMaxClasses(by.Name)
            ? new NoisyColumn(by, Range: null)
            : throw SettingFault.Forbid(
                "by", $"'{by.Name}' is neither a boolean nor a category with up to eight values");

    private RequiredSampleSize GetRequiredSampleSize(double noise)
    {
        var hasNumbers = _columns.Any(column => column.Range is not null);
        var variance = noise * noise * _columns.Length;
        var patientsPerGroup = Math.Max(variance * (hasNumbers ? PatientsPerVariance : 2), 10 * Math.Sqrt(variance));
        return new RequiredSampleSize(
            "for the noise to be smaller than the sampling error", Groups * patientsPerGroup, Events: 0);
    }

    private JobResult Publish(AnalysisState state, JobResult result)
    {
        var groups = ReadGroups(RepeatedSum.Read(state)!);
        var table = new Table(_cohort, groups);
        table.AddRow("", "", "patients", group => _cohort.RoundOrSuppress(group.Patients, group.NoiseOfPatients));
        foreach (var (k, column) in _columns.Index())
            table.AddColumn(column, k);

        result = _cohort.AddPatients(result, groups[0].Patients, events: null, groups[0].NoiseOfPatients)
            .Add(PatientsRow.Table.Write(table.Rows))
            .Explain("Means, standard deviations and percentages come from noisy sums, without rounding any value. "
                + "Percentages exclude missing values. Their 95% intervals (delta method) account for the noise. With "
                + "differential privacy, there are no quartiles, and the groups were not tested.")
            .WithUnits(_columns.Select(
                noisyColumn => KeyValuePair.Create(noisyColumn.Value.Column!.Name, noisyColumn.Value.Column.Unit)));
        if (table.Hidden.Count > 0)
            result = result.Warn(NoiseFaults.HiddenByNoise,
                $"The noise hides figures of {TruncatedList.Quote(table.Hidden)}. "
                + "Describe fewer columns, declare narrower ranges, include more patients, or raise privacy.epsilon.",
                table.Hidden);
        return NoisyEstimate.AddNoiseTable(result, table.Shown);
    }

    // All patients, and then each group.
    private List<Group> ReadGroups(NoisyTotals totals)
    {
        var byGroup = totals.Values.Select(total => total / Weight).Chunk(GroupLength).ToList();
        var noise = totals.Noise / Weight;
        double[] all = [.. Enumerable.Range(0, GroupLength).Select(cell => byGroup.Sum(cells => cells[cell]))];
        var namedGroups = (_by?.Levels ?? [])
            .Zip(byGroup, (level, cells) => Read($"{_by!.Name}={level}", cells, noise));
        return [Read("all", all, noise * Math.Sqrt(Groups)), .. namedGroups];

        Group Read(string name, double[] cells, double cellNoise)
        {
            var remainingCells = new Queue<double>(cells);
            var columns =
                _columns.Select(
                    column => Enumerable.Range(0, column.Cells).Select(_ => remainingCells.Dequeue()).ToArray());
            return new Group(name, [.. columns], cellNoise);
        }
    }

    /// <param name="Columns">The cells of each column.</param>
    /// <param name="Noise">The standard deviation of each cell.</param>
    private sealed record Group(string Name, double[][] Columns, double Noise)
    {
        // Every column counts every patient. A column with fewer cells has less noise, and so more weight.
        public double Patients => Columns.Sum(cells => cells.Sum() / cells.Length) / Precision;

        public double NoiseOfPatients => Noise / Math.Sqrt(Precision);

        private double Precision => Columns.Sum(cells => 1.0 / cells.Length);
    }

    // Collects the rows of the table "patients".
    private sealed class Table(NoisyCohort cohort, List<Group> groups)
    {
        public List<PatientsRow> Rows { get; } = [];

        public List<NamedEstimate> Shown { get; } = [];

        public List<string> Hidden { get; } = [];

        public void AddRow(string column, string value, string statistic, Func<Group, double> read)
        {
            var byGroup = groups.Skip(1).Select(group => new NamedValue(group.Name, read(group)));
            Rows.Add(new PatientsRow(column, value, statistic, read(groups[0]), [.. byGroup]));
        }

        public void AddColumn(NoisyColumn column, int index)
        {
            var firstRow = Rows.Count;
            if (column.Range is { } range)
            {
                AddEstimate(column.Name, "", "mean", range, group => EstimateIfReliable(group, column.EstimateMean));
                AddRow(column.Name, "", "deviation", group =>
                    EstimateIfReliable(group, column.EstimateStandardDeviation) ?? double.NaN);
            }
            foreach (var (cell, level) in column.Levels.Index().Skip(column.Value.Kind == ValueKind.Boolean ? 1 : 0))
                AddEstimate(column.Name, level, "share", ValueRange.YesOrNo,
                    group => EstimateIfReliable(
                        group, (observedCells, noise) => NoisyEstimate.EstimateProportion(observedCells, cell, noise)));
            if (Rows.Skip(firstRow).Any(row => row.Figures.Contains(double.NaN)))
                Hidden.Add(column.Name);
            AddRow(column.Name, "", "missing", group => cohort.RoundOrSuppress(group.Columns[index][^1], group.Noise));

            T? EstimateIfReliable<T>(Group group, Func<double[], double, T> estimator) where T : struct
            {
                var observedCells = group.Columns[index][..^1];
                var min =
                    Math.Max(
                        cohort.Context.MinimumCount, MinSignalToNoise * group.Noise * Math.Sqrt(observedCells.Length));
                return observedCells.Sum() < min ? null : estimator(observedCells, group.Noise);
            }
        }

        private void AddEstimate(
            string column, string value, string statistic, ValueRange range, Func<Group, NoisyEstimate?> estimator)
        {
            AddRow(column, value, statistic, group => GetClampedEstimate(group).Value);
            AddRow(column, value, $"{statistic} low", group => GetClampedEstimate(group).Low);
            AddRow(column, value, $"{statistic} high", group => GetClampedEstimate(group).High);
            var name = value.Length > 0 ? $"{column} = {value}" : column;
            foreach (var group in groups)
            {
                if (estimator(group) is { } estimate)
                    Shown.Add(new NamedEstimate($"{name}, {group.Name}", estimate));
            }

            (double Value, double Low, double High) GetClampedEstimate(Group group) =>
                estimator(group)?.ClampInterval(range) ?? (double.NaN, double.NaN, double.NaN);
        }
    }

    // A row's outcome is its group.
    private sealed record CellsQuery(ImmutableArray<CellEncoding> Columns, int GroupLength, double Weight)
        : IPatientQuery
    {
        public void Write(PatientRows patient, Span<double> vector)
        {
            foreach (var row in patient)
            {
                var index = (int)row.Outcome * GroupLength;
                for (var k = 0; k < Columns.Length; k++)
                {
                    Columns[k].Add(row.Values[k], Weight * row.Weight, vector[index..]);
                    index += Columns[k].Cells;
                }
            }
        }
    }
}
