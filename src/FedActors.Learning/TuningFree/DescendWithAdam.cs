//  dp-auto's steps for a network
//      Full-batch Adam on the noisy mean of the clipped gradients.
//  State:    after the weights come the moving means of the gradient and of its square.
//  Source:   Kingma, Ba, ICLR 2015.

using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Learning.Evaluation;
using FedActors.Learning.Models;
using FedActors.Learning.Networks;
using FedActors.Learning.Optimisers;
using FedActors.Learning.Trainers;
using FedActors.Tables.Numerics;

namespace FedActors.Learning.TuningFree;

/// <summary>Spends all of the budget that the counts have left.</summary>
internal sealed class DescendWithAdam(TrainingJob job) : IAnalysis
{
    private const double LearningRate = 0.01;
    private const double Beta1 = 0.9;
    private const double Beta2 = 0.999;
    private const double Epsilon = 1e-8;

    public Disclosure Limits => field ??= new(job.Rounds)
    {
        Sums = new Descend(job).Limits.Sums.Add(GradientAndLoss.Sum),
        Noise = [job.Noise!],
    };

    public VectorLengths Longest => new() { InTraining = job.StepLength };

    private int Weights => job.Model.Layout.Length;

    public State Start(State before) => before with
    {
        Weights = GlobalModel.Of(job.ReadWeights(before.Weights), new double[2 * Weights], job.Model.Element),
    };

    public Step? NextStep(State state) => state.Sums < job.Rounds
        ? Descend.Ask(job, state, ModelQuestion.CreateNetworkStep(job, () => job.ReadWeights(state.Weights), clip: 1))
        : null;

    public State Update(State state, OpenSum sum)
    {
        var model = state.Weights.As(job.Model.Layout);
        var weights = model.Parameters.ToArray();
        var memory = model.State.ToArray();
        var means = memory.AsSpan(..Weights);
        var squares = memory.AsSpan(Weights..);
        var gradient = state.Find<NoisyCounts>()!.Divide(sum).Values;
        var step = state.Sums + 1;
        var rate = LearningRate * Math.Sqrt(CorrectBias(Beta2, step)) / CorrectBias(Beta1, step);
        for (var i = 0; i < weights.Length; i++)
        {
            means[i] = Beta1 * means[i] + (1 - Beta1) * gradient[i];
            squares[i] = Beta2 * squares[i] + (1 - Beta2) * gradient[i] * gradient[i];
            weights[i] -= rate * means[i] / (Math.Sqrt(squares[i]) + Epsilon);
        }
        if (!ModelBound.Holds(weights, memory))
            throw NextModel.NotFinite();
        return state with
        {
            Weights = GlobalModel.Of(weights, step < job.Rounds ? memory : [], job.Model.Element),
            Loss = GradientAndLoss.ReadLoss(job.Model, gradient[^1]),
        };
    }

    public JobResult Finish(State state, JobResult result) => result;

    private static double CorrectBias(double beta, int step) => 1 - PortableMath.Exp(step * PortableMath.Log(beta));
}
