using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Evaluation;
using FedActors.Learning.Trainers;
using FedActors.Tables.Faults;

namespace FedActors.Learning.TuningFree;

/// <summary>dp-auto's preparation of a program. Noisy sums measure the gradients at the start weights.</summary>
internal sealed class MeasureGradients(TrainingJob job) : IAnalysis
{
    // The findings of every round hold the direction.
    private const int MostWeightsOfDirection = 1 << 17;

    // The count of the patients has noise too.
    private const double MostPatients = 0.8;

    private static readonly SumAim RoughDirection = new(Precision: 0.06, LargestShare: 0.025);
    private static readonly SumAim Direction = new(Precision: 0.03, TrainingBudget.LargestShare);
    private static readonly SumAim Lengths = new(Precision: 0.02, LargestShare: 0.03);

    // A direction with more noise would do harm.
    private static readonly SumAim UsefulDirection = Direction with { Precision = 0.5 };

    public Disclosure Limits => field ??= new((int)ShapeStage.Done)
    {
        Sums = ["the direction and the length of the patients' gradients, with noise"],
        Noise = [job.Budget!.PlanNoise(job.Budget.ToParts(Direction.LargestShare))],
    };

    public VectorLengths Longest =>
        job.Model.Layout.Length <= MostWeightsOfDirection ? new(job.Model.Layout.Length) : default;

    public State Start(State before)
    {
        var weights = job.Model.Layout.Length;
        var hasDirection = weights <= MostWeightsOfDirection && UsefulDirection.IsAffordable(job, before, weights);
        return before.With(GradientShape.Begin(hasDirection ? weights : 0));
    }

    public Step? NextStep(State state)
    {
        var shape = state.Find<GradientShape>()!;
        if (shape.Stage == ShapeStage.Done)
            return null;
        var aim = shape.Stage switch
        {
            ShapeStage.RoughDirection => RoughDirection,
            ShapeStage.Direction => Direction,
            _ => Lengths,
        };
        var question = ScriptQuestion.AboutGradients(
            job, state, shape.Length, () => job.ReadWeights(state.Weights), shape.Describe);
        return job.Ask(state, "prepare", aim.ChooseParts(job, state, shape.Length), question);
    }

    public State Update(State state, OpenSum sum) =>
        state.With(state.Find<GradientShape>()!.Update(state.Find<NoisyCounts>()!.Divide(sum)));

    public JobResult Finish(State state, JobResult result)
    {
        var answering = Math.Max(0, state.Find<GradientShape>()!.Answering);
        if (answering > MostPatients)
            return result;
        return result.Warn(AnalysisFaults.NoiseCaveat, $"At most {100 * answering:0} % of the patients gave a "
            + "gradient. The script failed for the others, and the model has not learnt from them. The hospitals' logs "
            + "have its errors.");
    }
}
