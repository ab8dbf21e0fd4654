using System.Runtime.CompilerServices;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Plans;
using FedActors.Statistics.Describe;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Faults;
using FedActors.Tables.Groups;
using FedActors.Tables.Inputs;

namespace FedActors.Learning.Evaluation;

/// <summary>One exact sum gives the table of the patients who trained a model.</summary>
/// <param name="jobIn">The job with its inputs decided.</param>
internal sealed class PatientTableStage(TrainingPlan plan, Func<AnalysisState, TrainingPlan> jobIn) : IAnalysis
{
    private readonly ConditionalWeakTable<TrainingPlan, PatientTableQuestion> _questions = [];

    public AnalysisLimits Limits { get; } = new(MaxRounds: 1)
    {
        Sums = [CohortCountStage.Sums, MomentSums.Sums, "counts of hospitals that filled in values"],
    };

    public MaxVectorLengths MaxVectorLengths => new(PatientTableQuestion.MeasureMaxLengths(plan));

    public Step? NextStep(AnalysisState state) =>
        state.Sums > 0 ? null : jobIn(state).CreateSumStep("patients", GetQuestion(state));

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        var decided = jobIn(state);
        var question = GetQuestion(state);
        var vector = question.CreateTally().Read(sum.Totals.AsSpan());
        var outcome = question.ReadOutcome(vector);
        if (decided.Model.Design.Target is { Kind: OutcomeKind.Real, Centre: { } centre, Scale: { } scale })
            outcome = new MeanAndSd((outcome.Mean - centre) / scale, outcome.Deviation / scale);
        var share =
            vector.Counts[PatientTableQuestion.EventRowsOffset] / vector.Counts[PatientTableQuestion.RowsOffset];
        var threshold = decided.Evaluation.Threshold ?? Metric.ChooseThreshold(share);
        var table = sum.Totals[vector.Length..question.Length];
        return state.With(new TrainingCohort(vector, outcome, threshold, [.. table]));
    }

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        var cohort = state.Find<TrainingCohort>()!;
        var question = GetQuestion(state);
        var counts = cohort.Tally.Counts;
        var patients = result.Patients!;
        if (!question.HasEvents)
            result = result with { Patients = patients with { Events = null } };
        // The job itself asks for its filter.
        var reasons = patients.LeftOut.Select(leftOutPatients => leftOutPatients.Reason).Except(["where"]).ToList();
        if (reasons.Count > 0)
            result = result.Warn(
                AnalysisFaults.InputsChanged, $"Training left out some patients: {string.Join("; ", reasons)}.");
        if (jobIn(state).Model.Outcome == OutcomeKind.Binary)
            result = result.AddToModel("threshold", cohort.Threshold);
        result = question.Filled.Warn(result, counts[^question.Filled.Length..]);
        if (question.InputsLeftOut > 0)
            result = result.Explain(
                $"The patient table includes only the first {PatientTableQuestion.MaxInputs} inputs.");
        if (question.Table.Columns.IsEmpty)
            return result;
        var statistics = question.Table.Read(cohort.Table);
        return new TableOne(statistics, [], result.SmallCounts) { HasQuartiles = false }.AddRowsTo(result);
    }

    private PatientTableQuestion GetQuestion(AnalysisState state) =>
        _questions.GetValue(jobIn(state), decided => new(decided));
}

/// <summary>The state part that is written by <see cref="PatientTableStage"/>.</summary>
/// <param name="Outcome">Of the labels as the model sees them, or of the times of survival.</param>
/// <param name="Threshold">The probability from which a case counts as positive.</param>
/// <param name="Table">The totals of <see cref="TableCounts"/>.</param>
[StatePart("training-cohort")]
internal sealed record TrainingCohort(SumVector Tally, MeanAndSd Outcome, double Threshold, double[] Table)
{
    public double Used => Tally.Counts[PatientTableQuestion.UsedOffset];

    public double HeldOut => Tally.Counts[PatientTableQuestion.HeldOutOffset];
}
