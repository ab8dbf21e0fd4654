using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Steps;

namespace FedActors.Learning.Plans;

/// <summary>The state part which says that the held-out patients are enough for a test with differential privacy. Only
/// the job and their noisy count decide this.</summary>
[StatePart("test-follows")]
internal sealed record HeldOutEvaluationDecision(bool IsSo)
{
    public static bool Read(AnalysisState state) => state.Find<HeldOutEvaluationDecision>() is { IsSo: true };

    /// <summary>The patients that the sums of a training with differential privacy read.</summary>
    public static PatientSets ChooseTraining(TrainingPlan plan, AnalysisState state) =>
        plan.Evaluation.AlwaysHoldOut || Read(state) ? PatientSets.Training : PatientSets.All;
}
