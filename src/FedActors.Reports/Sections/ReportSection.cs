using FedActors.Core.Results;
using FedActors.Learning.Models;
using FedActors.Reports.Comparisons;
using FedActors.Reports.Plots;
using FedActors.Reports.Wording;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Designs;
using FedActors.Tables.Inputs;
using Microsoft.AspNetCore.Components;

namespace FedActors.Reports.Sections;

/// <summary>A part of the report of a job.</summary>
public abstract class ReportSection : ComponentBase
{
    /// <summary>Nobody reads a longer list.</summary>
    protected const int MaxListLength = 20;

    [Parameter]
    [EditorRequired]
    public ReportView View { get; set; } = null!;

    protected JobResult Result => View.Result;

    /// <summary>Null unless a simulation has trained a model.</summary>
    protected RunSummary? Summary => View.Comparison?.Summary;

    protected CaseNouns Nouns => field ??= CaseNouns.Choose(View.DataDescription, View.Model, Result.Label);

    /// <summary>Only for the sections that need a <see cref="ReportView.Model"/>.</summary>
    protected ModelMetadata Model => View.Model!;

    protected ModelDesign Design => Model.Design;

    protected OutcomeKind Outcome => View.Model?.Outcome ?? Result.Metrics?.Outcome ?? OutcomeKind.Nothing;

    /// <summary>The figures that lead the report. A simulation may have test patients that no hospital has.</summary>
    protected EvaluatedMetrics? HeadlineMetrics => UsesSimulation ? Summary!.Federated : Result.Metrics;

    protected bool UsesSimulation => Summary is { HasTestSet: true };

    /// <summary>The metrics that the report explains, the main one first.</summary>
    protected IReadOnlyList<Metric> ShownMetrics =>
        field ??= (HeadlineMetrics ?? Summary?.Federated) is { Main: not null } figures
        ? ComparisonColumns.ListMetrics(figures)
        : Metric.ListFor(Outcome).Remove(Metric.PartialLogLoss);

    protected Metric MainMetric => ShownMetrics.Count > 0 ? ShownMetrics[0] : Metric.Auto;

    protected string MainName => MetricInfo.Of(MainMetric).Name;

    protected bool HasSeveralRecords =>
        Result.Patients?.Rows is not null || Summary?.Patients.Rows > Summary?.Patients.Total;

    /// <summary>A model answers once for each record, so its tests count records.</summary>
    protected string EvaluatedNoun => HasSeveralRecords && Outcome != OutcomeKind.Nothing ? "records" : Nouns.Case;

    protected string FormatMain(double value) => ResultText.FormatMetricBriefly(MainMetric, value);

    /// <summary>An axis with room for the main metric of these models.</summary>
    protected Axis ChooseAxis(IEnumerable<EvaluatedMetrics> models)
    {
        var values = models.SelectMany(IEnumerable<double> (metrics) =>
            metrics.FindInterval(MainMetric) is var (low, high)
                ? [metrics.GetValue(MainMetric), low, high]
                : [metrics.GetValue(MainMetric)]);
        return Axis.Around("", values, MainMetric.Minimum, MainMetric.Maximum, ticks: 2);
    }
}
