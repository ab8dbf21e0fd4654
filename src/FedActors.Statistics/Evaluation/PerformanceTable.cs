using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Statistics.Numerics;
using FedActors.Tables.Inputs;

namespace FedActors.Statistics.Evaluation;

/// <summary>Writes the table <c>performance</c> of a test without noise. Add the test of all patients first.</summary>
internal sealed class PerformanceTable(EvaluationGoal goal)
{
    private static readonly Interval NoInterval = new(double.NaN, double.NaN);

    private readonly List<Line> _lines = [];
    private Func<int?, string, Cells> _nameWhole = (_, _) => Cells.None;

    private bool HasClasses => goal.Target.Kind is OutcomeKind.Class or OutcomeKind.Labels;

    /// <summary>Adds the rows of all patients.</summary>
    /// <param name="sums">Both sums of their test.</param>
    /// <param name="minimum">The study's minimum count.</param>
    public void AddAll(EvaluationSums sums, int minimum)
    {
        var evaluator = Evaluator.Create(goal with { MinimumCount = minimum });
        var tally = sums.Measures!;
        var ranks = evaluator.ReadRanks(sums.Histogram);
        var metrics = evaluator.AddCounts(evaluator.ReadMetrics(tally, ranks), tally);
        var cells = evaluator.NameMetrics(sums.Histogram, tally, minimum);
        var all = new TestedGroup("", sums.Patients, metrics, cells, OutputSums.Read(ranks, sums.ByOutput!, first: 0));

        // Other parts of the result have these figures too, with cells of their own.
        var own = new PerformanceCells(goal, variable: null, [all]);
        var nameElsewhere = evaluator.NameFigures(sums.Histogram, tally, minimum);
        _nameWhole = (output, figure) => Cells.Join(own.Name(0, output, figure), nameElsewhere(output, figure));
        AddGroup(PerformanceRow.All, all, _nameWhole);
    }

    /// <summary>Adds the rows of one variable.</summary>
    /// <param name="groups">They divide all tested patients.</param>
    public void Add(string variable, IReadOnlyList<TestedGroup> groups)
    {
        if (groups.Count == 0)
            return;
        var cells = new PerformanceCells(goal, variable, groups);
        var first = _lines.Count;
        foreach (var (k, group) in groups.Index())
            AddGroup(variable, group, (output, figure) => NameInGroup(cells.Name(k, output, figure), output, figure));
        if (!cells.HasSmallOutcome)
            return;
        for (var place = first; place < _lines.Count; place++)
            _lines[place] = _lines[place] with { Row = RoundAuroc(_lines[place].Row) };
    }

    /// <summary>Adds the metrics of a program to the row of a group. Without predictions, that row is new.</summary>
    /// <param name="sums">One for each declared metric.</param>
    public void AddOwn(string variable, string level, IReadOnlyList<MetricSums> sums)
    {
        var place = _lines.FindIndex(line => line.Row.Subgroup == variable && line.Row.Level == level);
        if (place < 0)
        {
            place = _lines.Count;
            var tested = sums[0].Tested;
            _lines.Add(new Line(new PerformanceRow(variable, level, Class: "", tested), _ => Cells.Of(tested)));
        }
        var (row, name) = _lines[place];
        _lines[place] = new Line(row with { Own = [.. sums.SelectMany(WriteOwn)] }, NameWithOwn);

        Cells NameWithOwn(string figure) =>
            sums.FirstOrDefault(own => figure.StartsWith($"{own.Metric.Name}.", StringComparison.Ordinal)) is { } own
                ? Cells.Of(own.Patients)
                : name(figure);
    }

    public JobResult AddTo(JobResult result)
    {
        // The row of a class has none of the program's metrics.
        var blank = _lines[0].Row.Own.Select(figure => figure with { Value = double.NaN }).ToImmutableArray();
        var rows = _lines.Select(line => line.Row.Own.IsEmpty ? line.Row with { Own = blank } : line.Row);
        return result.Add(PerformanceRow.Table.Write(rows), (row, column) => _lines[row].Name(RemoveEnd(column)));
    }

    private static NamedValue[] WriteOwn(MetricSums sums)
    {
        var name = sums.Metric.Name;
        var own = sums.Estimate(fewest: 1) ?? new OwnMetric(sums.Metric, double.NaN, double.NaN, double.NaN, 0);
        return [new($"{name}.mean", own.Mean), new($"{name}.low", own.Low), new($"{name}.high", own.High)];
    }

    private static PerformanceRow RoundAuroc(PerformanceRow row) => row with
    {
        Auroc = Math.Round(row.Auroc, 3),
        AurocLow = Math.Round(row.AurocLow, 3),
        AurocHigh = Math.Round(row.AurocHigh, 3),
    };

    private static string RemoveEnd(string column) =>
        column.Replace("Low", "", StringComparison.Ordinal).Replace("High", "", StringComparison.Ordinal);

    private static PerformanceRow WriteWhole(string variable, TestedGroup group)
    {
        var metrics = group.Metrics;
        var auroc = metrics.AurocInterval ?? metrics.MacroAurocInterval ?? NoInterval;
        var accuracy = metrics.AccuracyInterval ?? NoInterval;
        var rmse = metrics.RmseInterval ?? NoInterval;
        var concordance = metrics.CIndexInterval ?? NoInterval;
        return new PerformanceRow(variable, group.Level, Class: "", group.Patients, metrics.Events ?? double.NaN)
        {
            Auroc = metrics.Auroc ?? metrics.MacroAuroc ?? double.NaN,
            AurocLow = auroc.Low,
            AurocHigh = auroc.High,
            Accuracy = metrics.Accuracy ?? double.NaN,
            AccuracyLow = accuracy.Low,
            AccuracyHigh = accuracy.High,
            Rmse = metrics.Rmse ?? double.NaN,
            RmseLow = rmse.Low,
            RmseHigh = rmse.High,
            CIndex = metrics.CIndex ?? double.NaN,
            CIndexLow = concordance.Low,
            CIndexHigh = concordance.High,
        };
    }

    // The counts of the groups add up to that of all patients. So they reveal whatever that count reveals.
    private Cells NameInGroup(Cells own, int? output, string figure) =>
        figure is "sensitivity" or "specificity" or "accuracy" ? Cells.Join(own, _nameWhole(output, figure)) : own;

    private void AddGroup(string variable, TestedGroup group, Func<int?, string, Cells> name)
    {
        var whole = WriteWhole(variable, group);
        if (!HasClasses && group.Outputs is [var risk])
            whole = AddOutput(whole, risk) with { Events = risk.Found.Patients };
        _lines.Add(new Line(whole, figure => name(null, figure)));
        if (!HasClasses)
            return;
        foreach (var (output, sums) in group.Outputs.Index())
        {
            var row = new PerformanceRow(variable, group.Level, goal.Target.Classes[output], sums.Found.Patients);
            _lines.Add(new Line(AddOutput(row, sums), figure => name(output, figure)));
        }
    }

    private PerformanceRow AddOutput(PerformanceRow row, OutputSums sums)
    {
        var auroc = sums.AurocInterval;
        var found = sums.Found.BoundShare();
        row = row with
        {
            Auroc = sums.Ranks.Auroc,
            AurocLow = auroc.Low,
            AurocHigh = auroc.High,
            Sensitivity = sums.Found.Value,
            SensitivityLow = found.Low,
            SensitivityHigh = found.High,
            PredictedRisk = sums.Risk.Value,
            ObservedRisk = sums.ObservedRisk,
        };
        // The confusion matrix has the false alarms of a class.
        if (goal.Target.Kind == OutcomeKind.Class)
            return row;
        var (low, high) = sums.Cleared.BoundShare();
        return row with { Specificity = sums.Cleared.Value, SpecificityLow = low, SpecificityHigh = high };
    }

    /// <param name="Name">Gives the cells of one of its figures.</param>
    private sealed record Line(PerformanceRow Row, Func<string, Cells> Name);
}
