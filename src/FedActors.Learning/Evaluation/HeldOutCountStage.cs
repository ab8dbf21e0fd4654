using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Statistics.Evaluation.Noisy;

namespace FedActors.Learning.Evaluation;

/// <summary>The first sum of a training with differential privacy counts its held-out patients. If they are too few for
/// a test, they train with the others.</summary>
internal sealed class HeldOutCountStage(TrainingPlan plan) : IAnalysis
{
    public AnalysisLimits Limits => field ??= plan.Budget!.DescribeLimits(NoisyCountStage.Sum, rounds: 1, Parts);

    public MaxVectorLengths MaxVectorLengths => new(Parts == 0 ? 0 : Outcomes);

    private int Parts => plan.Budget!.HeldOutCountParts;

    private int Outcomes => NoisyOutcome.CountOutcomes(plan.Goal.Target);

    public Step? NextStep(AnalysisState state)
    {
        if (state.Sums >= Limits.MaxRounds)
            return null;
        var question = plan.CreateQuestion(state, Outcomes, () => new OutcomeCount());
        return plan.Ask(state, "count", Parts, question, PatientSets.HeldOut);
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        state = state.With(new HeldOutCounts([.. sum.Totals], sum.Noise, sum.Noise * Math.Sqrt(Parts)));
        return state.With(new HeldOutEvaluationDecision(NoisyEvaluationStage.HasEnoughPatients(plan, state)));
    }

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        if (plan.Evaluation.HeldOut == 0
            || HeldOutEvaluationDecision.ChooseTraining(plan, state) == PatientSets.Training)
            return result;
        result = result.WithHeldOutShare(0);
        return result.Explain("No evaluation was possible, so all patients were used for training and none were held "
            + "out.");
    }
}

/// <summary>The state part that is written by <see cref="HeldOutCountStage"/>. Its counts need not be whole or
/// positive.</summary>
/// <param name="Patients">One count for each class. Yes or no has "no" first. A number has a single count.</param>
/// <param name="Noise">The standard deviation of each count.</param>
/// <param name="NoiseOfPart">The same for a sum that takes one part of the budget.</param>
[StatePart("held-out-counts")]
internal sealed record HeldOutCounts(double[] Patients, double Noise, double NoiseOfPart)
{
    public double Total => Patients.Sum();

    public double NoiseOfTotal => Noise * Math.Sqrt(Patients.Length);
}
