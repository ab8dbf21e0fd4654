using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Statistics.Evaluation.Classification;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Statistics.Inference;
using FedActors.Tables.Inputs;

namespace FedActors.Statistics.Evaluation.BySubgroup;

/// <summary>Builds the table <c>performance</c> of an evaluation without differential privacy. Call
/// <see cref="AddOverall"/> first.</summary>
/// <param name="result">Rounds the counts.</param>
internal sealed class PerformanceTable(EvaluationGoal goal, JobResult result)
{
    private static readonly Interval NoInterval = new(double.NaN, double.NaN);

    private readonly List<PerformanceRow> _rows = [];

    private SmallCounts Small => result.SmallCounts;

    private bool HasClasses => goal.Target.Kind is OutcomeKind.Class or OutcomeKind.Labels;

    /// <summary>Adds the rows of all patients.</summary>
    /// <param name="sums">The totals of both rounds of the evaluation.</param>
    public void AddOverall(EvaluationSums sums)
    {
        var evaluator = Evaluator.Create(goal);
        var vector = sums.Measures!;
        var ranks = evaluator.ReadRanks(sums.Histogram);
        var metrics = evaluator.WithCounts(evaluator.ReadMetrics(vector, ranks), vector);
        var outputs = OutputSums.Read(ranks, sums.ByOutput!, first: 0);
        AddGroup(PerformanceRow.All, new EvaluatedGroup("", sums.Patients, metrics, outputs));
    }

    /// <summary>Adds the rows of one variable.</summary>
    public void Add(string variable, IReadOnlyList<EvaluatedGroup> groups)
    {
        foreach (var group in groups)
            AddGroup(variable, group);
    }

    /// <summary>Adds the row of a level that is too small for estimates.</summary>
    public void AddSuppressedLevel(string variable, string level) =>
        _rows.Add(new PerformanceRow(variable, level, Class: "", PublishedCount.Hidden));

    /// <summary>Adds a script's custom metrics to the row of a group. Creates the row if the script returned no
    /// predictions.</summary>
    /// <param name="sums">One for each declared metric.</param>
    public void AddCustomMetrics(string variable, string level, IReadOnlyList<MetricSums> sums)
    {
        if (sums[0].Class is not null)
        {
            AddMask(new PerformanceRow(variable, level, Class: "", result.RoundTotal(sums[0].Tested)), sums);
            return;
        }
        var index = _rows.FindIndex(row => row.Subgroup == variable && row.Level == level);
        if (index < 0)
        {
            index = _rows.Count;
            _rows.Add(new PerformanceRow(variable, level, Class: "", result.RoundTotal(sums[0].Tested)));
        }
        _rows[index] = _rows[index] with { Own = [.. sums.SelectMany(CreateCustomMetricColumns)] };
    }

    public ResultTable ToResultTable()
    {
        // Per-class rows have no custom metrics, but need the same columns as the other rows.
        var emptyMetrics = _rows[0].Own.Select(metric => metric with { Value = double.NaN }).ToImmutableArray();
        return PerformanceRow.Table.Write(_rows.Select(row => row.Own.IsEmpty ? row with { Own = emptyMetrics } : row));
    }

    private void AddMask(PerformanceRow group, IReadOnlyList<MetricSums> sums)
    {
        if (MaskMetrics.Estimate(sums, Small.Minimum, Small) is { } metrics)
            _rows.AddRange(MaskMetrics.Tabulate(group, metrics.RoundCounts(Small)));
        else
            _rows.Add(group);
    }

    private NamedValue[] CreateCustomMetricColumns(MetricSums sums) =>
        (sums.Estimate(Small.Minimum) ?? CustomMetric.CreateUnknown(sums.Metric, sums.Patients)).ToColumns();

    private PerformanceRow CreateSummaryRow(string variable, EvaluatedGroup group)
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

    private void AddGroup(string variable, EvaluatedGroup group)
    {
        var summaryRow = CreateSummaryRow(variable, group);
        if (!HasClasses && group.Outputs is [var risk])
            summaryRow = WithOutputMetrics(summaryRow, risk) with { Events = Small.Round(risk.Sensitivity.Patients) };
        if (variable != PerformanceRow.All && RestsOnSmallGroup(group))
            summaryRow = new PerformanceRow(variable, group.Level, Class: "", summaryRow.Patients, summaryRow.Events);
        _rows.Add(summaryRow);
        if (!HasClasses)
            return;
        foreach (var (output, sums) in group.Outputs.Index())
        {
            var patients = sums.Sensitivity.Patients;
            var row = new PerformanceRow(variable, group.Level, goal.Target.Classes[output], Small.Round(patients));
            _rows.Add(Small.IsSmall(patients) ? row : WithOutputMetrics(row, sums));
        }
    }

    // Such metrics describe a few patients, and an observed risk would give their number away.
    private bool RestsOnSmallGroup(EvaluatedGroup group) => !HasClasses && group.Outputs is [var risk]
        ? Small.IsSmall(risk.Sensitivity.Patients) || Small.IsSmall(risk.Specificity.Patients)
        : Small.IsSmall(group.Metrics.Events ?? 0);

    private PerformanceRow WithOutputMetrics(PerformanceRow row, OutputSums sums)
    {
        var auroc = sums.AurocInterval;
        var sensitivity = sums.Sensitivity.GetWilsonInterval();
        row = row with
        {
            Auroc = sums.Ranks.Auroc,
            AurocLow = auroc.Low,
            AurocHigh = auroc.High,
            Sensitivity = sums.Sensitivity.Value,
            SensitivityLow = sensitivity.Low,
            SensitivityHigh = sensitivity.High,
            PredictedRisk = sums.Risk.Value,
            ObservedRisk = sums.ObservedRisk,
        };
        // Omit the specificity of a class: the confusion matrix already reports its false positives.
        if (goal.Target.Kind == OutcomeKind.Class)
            return row;
        var (low, high) = sums.Specificity.GetWilsonInterval();
        return row with { Specificity = sums.Specificity.Value, SpecificityLow = low, SpecificityHigh = high };
    }
}
