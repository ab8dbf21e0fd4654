using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Statistics.Evaluation.Classification;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Statistics.Inference;
using FedActors.Tables.Inputs;

namespace FedActors.Statistics.Evaluation.BySubgroup;

/// <summary>Writes the table <c>performance</c> of a test without differential privacy. Add the test of all patients
/// first.</summary>
/// <param name="result">Rounds the counts.</param>
internal sealed class PerformanceTable(EvaluationGoal goal, JobResult result)
{
    private static readonly Interval NoInterval = new(double.NaN, double.NaN);

    private readonly List<PerformanceRow> _rows = [];

    private SmallCounts Small => result.SmallCounts;

    private bool HasClasses => goal.Target.Kind is OutcomeKind.Class or OutcomeKind.Labels;

    /// <summary>Adds the rows of all patients.</summary>
    /// <param name="sums">Both sums of their test.</param>
    public void AddAll(EvaluationSums sums)
    {
        var evaluator = Evaluator.Create(goal);
        var vector = sums.Measures!;
        var ranks = evaluator.ReadRanks(sums.Histogram);
        var metrics = evaluator.AddCounts(evaluator.ReadMetrics(vector, ranks), vector);
        var outputs = OutputSums.Read(ranks, sums.ByOutput!, first: 0);
        AddGroup(PerformanceRow.All, new TestedGroup("", sums.Patients, metrics, outputs));
    }

    /// <summary>Adds the rows of one variable.</summary>
    public void Add(string variable, IReadOnlyList<TestedGroup> groups)
    {
        foreach (var group in groups)
            AddGroup(variable, group);
    }

    /// <summary>Adds the row of a level that is too small for estimates.</summary>
    public void AddSmall(string variable, string level) =>
        _rows.Add(new PerformanceRow(variable, level, Class: "", PublishedCount.Hidden));

    /// <summary>Adds the metrics of a script to the row of a group. Without predictions, that row is new.</summary>
    /// <param name="sums">One for each declared metric.</param>
    public void AddOwn(string variable, string level, IReadOnlyList<MetricSums> sums)
    {
        var index = _rows.FindIndex(row => row.Subgroup == variable && row.Level == level);
        if (index < 0)
        {
            index = _rows.Count;
            _rows.Add(new PerformanceRow(variable, level, Class: "", result.RoundTotal(sums[0].Tested)));
        }
        _rows[index] = _rows[index] with { Own = [.. sums.SelectMany(WriteOwn)] };
    }

    public ResultTable Write()
    {
        // The row of a class has none of the script's metrics.
        var blank = _rows[0].Own.Select(figure => figure with { Value = double.NaN }).ToImmutableArray();
        return PerformanceRow.Table.Write(_rows.Select(row => row.Own.IsEmpty ? row with { Own = blank } : row));
    }

    private NamedValue[] WriteOwn(MetricSums sums)
    {
        var name = sums.Metric.Name;
        var own = sums.Estimate(Small.Minimum) ?? new CustomMetric(sums.Metric, double.NaN, double.NaN, double.NaN, 0);
        return [new($"{name}.mean", own.Mean), new($"{name}.low", own.Low), new($"{name}.high", own.High)];
    }

    private PerformanceRow WriteWhole(string variable, TestedGroup group)
    {
        var metrics = group.Metrics;
        var auroc = metrics.AurocInterval ?? metrics.MacroAurocInterval ?? NoInterval;
        var accuracy = metrics.AccuracyInterval ?? NoInterval;
        var rmse = metrics.RmseInterval ?? NoInterval;
        var concordance = metrics.CIndexInterval ?? NoInterval;
        return new PerformanceRow(variable, group.Level, Class: "", result.RoundTotal(group.Patients))
        {
            Events = Small.Round(metrics.Events ?? double.NaN),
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

    private void AddGroup(string variable, TestedGroup group)
    {
        var whole = WriteWhole(variable, group);
        if (!HasClasses && group.Outputs is [var risk])
            whole = AddOutput(whole, risk) with { Events = Small.Round(risk.Found.Patients) };
        _rows.Add(whole);
        if (!HasClasses)
            return;
        foreach (var (output, sums) in group.Outputs.Index())
        {
            var patients = sums.Found.Patients;
            var row = new PerformanceRow(variable, group.Level, goal.Target.Classes[output], Small.Round(patients));
            _rows.Add(Small.IsSmall(patients) ? row : AddOutput(row, sums));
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
}
