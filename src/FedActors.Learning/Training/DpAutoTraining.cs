using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Evaluation;
using FedActors.Learning.Trainers;
using FedActors.Learning.TuningFree;

namespace FedActors.Learning.Training;

/// <summary>The last part of dp-auto. It asks nothing, and publishes the model. See TuningFree/DpAuto.md.</summary>
internal sealed class DpAutoTraining(TrainingJob job, Descent descent) : IAnalysis
{
    public Disclosure Limits => field ??= job.Disclose(mostRounds: 0);

    public IJobModel Model => job;

    /// <summary>All parts of dp-auto after the count of the patients.</summary>
    public static IEnumerable<IAnalysis> ListParts(TrainingJob job)
    {
        yield return new CountMissing(job);
        if (LocateInputs.Suits(job))
            yield return new LocateInputs(job);
        Descent descent = job.Model.IsLinear ? new NesterovDescent(job) : new AdamDescent(job);
        yield return descent;
        yield return new DpAutoTraining(job, descent);
        if (Recalibrate.Suits(job.Model))
            yield return new Recalibrate(job);
    }

    public Step? NextStep(State state) => null;

    public State Update(State state, OpenSum sum) => state;

    public JobResult Finish(State state, JobResult result)
    {
        var preparation = LocateInputs.Suits(job) ? "Noisy sums found the centres and scales of the inputs. " : "";
        var steps = $"{preparation}It took {descent.CountSteps(state)} steps on the noisy mean of all patients' clipped "
            + "gradients. Their number and length follow from the budget. The model is the mean of the last ones.";
        var completed = FoundFeatures.Complete(job, state);
        return result.WithModel(completed).WithWeights(completed, state.Weights)
            .Explain($"The model was trained with dp-auto. {steps}")
            .Explain("A patient with several rows has the same weight as a patient with one row. The weights serve for "
                + "predictions. They are not estimates of effects.");
    }

    public JobResult Review(State state, JobResult result, IReadOnlyList<RoundRecord> rounds)
    {
        var counted = job with { Patients = (long)Math.Max(1, state.Find<NoisyCounts>()!.Training) };
        result = TrainingReview.AddTo(result, counted, rounds);
        var parts = rounds.Last(round => round.Iteration > 0).BudgetParts;
        var multiplier = job.Budget!.PlanNoise(parts).Multiplier;
        return result with { Privacy = result.Privacy with { NoiseMultiplier = multiplier } };
    }
}
