using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Learning.Training;
using FedActors.Protocol.Studies;
using FedActors.Reports.Comparisons;
using FedActors.Reports.Sections;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Patients;

namespace FedActors.Reports.Cards;

/// <summary>Everything that the card of a trained model shows.</summary>
/// <param name="Report">Of the job that trained the model.</param>
public sealed record ModelCardView(ReportView Report)
{
    /// <summary>The study of the job; null if a simulation ran the job alone.</summary>
    public StudyPlan? Study { get; init; }

    /// <summary>The results of other jobs that have tested this model.</summary>
    public ImmutableArray<JobResult> LaterTests { get; init; } = [];

    /// <summary>The report without a simulation's own counts. They hide no small group, and a card travels with its
    /// model.</summary>
    public ReportView Published => Report with { Comparison = null, Notes = [] };

    /// <summary>The report with a simulation's tests at unseen hospitals; null if it has none. A hospital with fewer
    /// patients than the minimum count stays out, also of the mean.</summary>
    public ReportView? AtUnseenHospitals
    {
        get
        {
            if (Report.Comparison is not { Summary.Unseen: { } all } comparison)
                return null;
            var shown = all.Where(one => one.Federated.Failed is null && one.Federated.N >= Report.Result.MinimumCount);
            var summary = comparison.Summary with { Unseen = [.. shown] };
            if (summary.Unseen.Count == 0)
                return null;
            // A remark of that table repeats the main metric of the held-out patients.
            if (Report.Result.Metrics?.Main is double.NaN)
                summary = summary with { Federated = new ComparedMetrics() };
            return Report with { Comparison = comparison with { Summary = summary } };
        }
    }

    /// <summary>The card of a study's model, with each test of it among the study's results.</summary>
    /// <param name="trained">Has a model.</param>
    public static ModelCardView Collect(
        StudyPlan study, JobResult trained, IEnumerable<JobResult> results, bool isSimulation) =>
        new(new ReportView(trained, DataStory.None) { IsSimulation = isSimulation })
        {
            Study = study,
            LaterTests = [.. results.Where(result => result.TestedModel == trained.ModelSha256)],
        };
}
