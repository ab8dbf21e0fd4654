using FedActors.Core.Evaluation;
using FedActors.Core.Jobs;
using FedActors.Core.Studies;
using FedActors.Reports.Comparisons;
using Microsoft.AspNetCore.Components;

namespace FedActors.Reports;

/// <summary>A part of the report of a model.</summary>
public abstract class ModelSection : ComponentBase
{
    /// <summary>Nobody reads a longer list.</summary>
    protected const int LongestList = 30;

    [Parameter]
    [EditorRequired]
    public ModelView View { get; set; } = null!;

    protected JobResult Result => View.Result;

    /// <summary>Null for a real federation.</summary>
    protected RunSummary? Summary => View.Simulation?.Summary;

    protected CaseWords Words => field ??= CaseWords.Choose(View.Story, View.Model);

    protected Preparation Preparation => field ??= Preparation.Of(View.Model);

    protected OutcomeKind Outcome => View.Model.Outcome;

    protected Metric MainMetric => ModelRules.MetricsOf(Outcome)[0];

    protected string MainName => MetricInfo.Of(MainMetric).Name;

    protected bool HasSeveralRecords =>
        Result.Patients?.Rows is not null || Summary?.Patients.Rows > Summary?.Patients.Total;

    /// <summary>A model answers once for each record, so its tests count records.</summary>
    protected string Tested => HasSeveralRecords ? "records" : Words.Case;

    protected string FormatMain(double value) => ResultText.Brief(MainMetric, value);

    /// <summary>An axis with room for the main metric of these models.</summary>
    protected Axis ChooseAxis(IEnumerable<TestedMetrics> models)
    {
        var values = models.SelectMany(IEnumerable<double> (one) =>
            [one.Of(MainMetric), one.MainInterval?.Low ?? double.NaN, one.MainInterval?.High ?? double.NaN]);
        return Axis.Around("", values, 0, MetricInfo.Of(MainMetric).Largest, ticks: 2);
    }
}
