using FedActors.Core.Quantization;
using FedActors.Core.Steps;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Inputs;
using FedActors.Tables.Questions;

namespace FedActors.Learning.Evaluation;

/// <summary>The hospitals test a model between two rounds of training, in one sum. See InterimEvaluation.md.</summary>
/// <param name="plan">With its inputs decided.</param>
internal sealed class InterimEvaluation(TrainingPlan plan, GlobalModel weights) : ITableQuestion
{
    private const int FailuresOffset = 0, PatientsOffset = 1, CustomMetricsOffset = 2;

    // Null for a job without a target.
    private readonly Evaluator? _evaluator =
        plan.Model.Outcome == OutcomeKind.Nothing ? null : Evaluator.Create(plan.Goal);

    public int Length => TallyOffset + (_evaluator?.CreateInterimSumVector().Length ?? 0);

    private int TallyOffset => CustomMetricsOffset + MetricSums.Length * plan.CustomMetricSums.Length;

    /// <summary>Whether a hospital in the sum could not apply the model.</summary>
    public static bool HasFailed(ReadOnlySpan<double> totals) => totals[FailuresOffset] > 0;

    public ValueTask<Readiness> PrepareAsync(IJobData data) => data.Trainer.PrepareAsync(plan, default);

    public ValueTask AnswerAsync(JobPatients patients, Memory<double> answer, CancellationToken cancellationToken) =>
        AnswerAsync(patients.Trainer, answer, cancellationToken);

    public async ValueTask AnswerAsync(ITrainer trainer, Memory<double> answer, CancellationToken cancellationToken)
    {
        var model = weights.As(plan.Model.Layout).ParameterBytes();
        try
        {
            // The test patients must have no say in the choice of a model.
            var rows = plan.Evaluation.Selects
                ? trainer.ValidateAsync(model, cancellationToken)
                : trainer.PredictAsync(model, cancellationToken);
            Count(await rows, answer.Span);
        }
        // A model that gives no numbers must not end a long training.
        catch (FaultException e) when (e is not HospitalFailedException)
        {
            answer.Span.Fill(MultiWordEncoding.Withheld);
            answer.Span[FailuresOffset] = 1;
        }
    }

    /// <summary>Counts one hospital's cases, however few. If small hospitals did not count, a sum could hold the
    /// figures of a single large hospital.</summary>
    /// <exception cref="FaultException">An answer is not finite.</exception>
    public void Count(Predictions rows, Span<double> answer)
    {
        answer[PatientsOffset] = rows.CountPatients(rows.Truth.Rows);
        MetricSums.Write(rows.CustomMetricSums, answer[CustomMetricsOffset..]);
        if (rows.Truth.Rows > 0)
            _evaluator?.ComputeInterimSums(rows).Write(answer[TallyOffset..]);
    }

    /// <summary>The metrics of all hospitals; null if one has failed, or if they have too few patients.</summary>
    public Metrics? Read(ReadOnlySpan<double> totals, int hospitals)
    {
        if (HasFailed(totals))
            return null;
        Metrics? metrics = null;
        if (_evaluator is not null && totals[PatientsOffset] >= plan.Evaluation.MinimumPatients)
            metrics = _evaluator.ReadInterim(totals[TallyOffset..]) with { Hospitals = hospitals };
        var sums = MetricSums.Read(plan.CustomMetricSums, totals[CustomMetricsOffset..]);
        return Metrics.WithCustomMetrics(metrics, sums, plan.MinEvaluatedPatients, plan.Context.MinimumCount);
    }
}
