//  dp-auto's steps
//      Full-batch gradient descent with Nesterov's momentum, on clipped and preconditioned gradients. The result is the
//      mean of the last models.
//  Length:   all steps together add noise of a fixed size to a typical patient's score. So few patients or a small
//            epsilon give short steps, and the model stays smooth instead of random.
//  State:    after the weights come the velocity, the mean of the models so far, and the last noisy gradient.
//  Source:   Abadi et al., CCS 2016; Polyak, Juditsky, SIAM J. Control Optim. 1992;30:838.

using System.Numerics.Tensors;
using FedActors.Core.Numerics;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Learning.Evaluation;
using FedActors.Learning.Models;
using FedActors.Learning.Optimisers;
using FedActors.Learning.Trainers;

namespace FedActors.Learning.TuningFree;

/// <summary>Spends all of the budget that the preparation has left and that no later sum needs.</summary>
internal sealed class Descend(TrainingJob job) : IAnalysis
{
    private const double Momentum = 0.8;

    // The share of the steps whose models are averaged.
    private const double Tail = 0.3;

    // Two gradients oppose each other if their product is this many standard deviations too low.
    private const double Clear = 3;

    private static readonly Pace OfRisks = new(Clip: 1 / 3.0, ScoreNoise: 2.6, LongestStep: 64);
    private static readonly Pace OfClasses = new(Clip: 0.47, ScoreNoise: 1.85, LongestStep: 32);
    private static readonly Pace OfNumbers = new(Clip: 1.25, ScoreNoise: 1.2, LongestStep: 4);

    public Disclosure Limits => field ??= new(Steps)
    {
        Sums = [FormattableString.Invariant($"gradients of the model's {Weights:#,0} weights, with noise")],
        Noise = [job.Noise!],
    };

    public VectorLengths Longest => new() { InTraining = Weights };

    private int Steps => job.Training.Rounds;

    private int Weights => job.Model.Layout.Length;

    private Pace Constants => job.Model.Kind switch
    {
        ModelKind.LinearRegression => OfNumbers,
        ModelKind.Softmax => OfClasses,
        _ => OfRisks,
    };

    public State Start(State before)
    {
        var weights = job.ReadWeights(before.Weights);
        if (before.Weights.IsEmpty && before.Find<TargetScale>() is { } target)
            weights[^1] = target.Centre;
        var start = GlobalModel.Of(weights, new double[3 * Weights], job.Model.Element);
        return before.With(new Brake(1)) with { Weights = start };
    }

    public Step? NextStep(State state)
    {
        if (state.Sums >= Steps)
            return null;
        var question = ChoosePreconditioner(state).CreateQuestion(job, state, () => LookAhead(state), Constants.Clip);
        return Ask(job, state, question);
    }

    /// <summary>The next step of the training, with an equal share of the parts that are left for the steps.</summary>
    public static SumStep Ask(TrainingJob job, State state, IQuestion question)
    {
        var later = Recalibrate.CountParts(job, state) + job.Budget!.MeanRiskParts.Sum();
        var left = job.Budget.Whole.Parts - SpentParts.Read(state, TestFollows.ChooseTraining(job, state)) - later;
        var step = job.Ask(state, "train", Math.Max(1, left / (job.Rounds - state.Sums)), question);
        return step with { Iteration = state.Sums + 1, FullWeight = job.Patients };
    }

    public State Update(State state, OpenSum sum)
    {
        var model = state.Weights.As(job.Model.Layout);
        var weights = model.Parameters.ToArray();
        var memory = model.State.ToArray();
        var velocity = memory.AsSpan(0, Weights);
        var mean = memory.AsSpan(Weights, Weights);
        var last = memory.AsSpan(2 * Weights);

        var gradient = state.Find<NoisyCounts>()!.Divide(sum);
        var brake = state.Find<Brake>()!.Factor;
        if (Opposes(gradient, last))
        {
            brake /= 2;
            velocity.Clear();
        }
        gradient.Values.CopyTo(last);

        var change = gradient.Values;
        ChoosePreconditioner(state).MapBack(change);
        TensorPrimitives.Multiply(velocity, Momentum, velocity);
        TensorPrimitives.MultiplyAdd(change, -brake * ChooseLength(gradient.Noise), velocity, velocity);
        TensorPrimitives.Add(weights, velocity, weights);

        var averaged = (int)Math.Ceiling(Tail * Steps);
        if (state.Sums >= Steps - averaged)
            TensorPrimitives.MultiplyAdd(weights, 1.0 / averaged, mean, mean);
        if (!ModelBound.Holds(weights, memory))
            throw NextModel.NotFinite();
        var element = job.Model.Element;
        var next =
            state.Sums + 1 < Steps ? GlobalModel.Of(weights, memory, element) : GlobalModel.Of(mean, [], element);
        return state.With(new Brake(brake)) with { Weights = next };
    }

    public JobResult Finish(State state, JobResult result) => result;

    // Whether the last step has overshot: without their noise, the two gradients have a cosine below -1/2.
    private static bool Opposes(NoisyMeans gradient, ReadOnlySpan<double> last)
    {
        var ofNoise = last.Length * gradient.Noise * gradient.Noise;
        var now = Math.Max(0, EightLanes.Dot(gradient.Values, gradient.Values) - ofNoise);
        var before = Math.Max(0, EightLanes.Dot(last, last) - ofNoise);
        var error = gradient.Noise * Math.Sqrt(ofNoise + now + before);
        return EightLanes.Dot(gradient.Values, last) < -Math.Sqrt(now * before) / 2 - Clear * error;
    }

    // The length of a step, for a mean gradient in units of the clip.
    private double ChooseLength(double noise) =>
        Math.Min(
            Constants.LongestStep * Constants.Clip, Constants.ScoreNoise * (1 - Momentum) / (noise * Math.Sqrt(Steps)));

    // Nesterov's method takes the gradient where the momentum leads.
    private double[] LookAhead(State state)
    {
        var model = state.Weights.As(job.Model.Layout);
        var ahead = new double[Weights];
        TensorPrimitives.MultiplyAdd(model.State[..Weights], Momentum, model.Parameters, ahead);
        return ahead;
    }

    private StandardInputs ChoosePreconditioner(State state) =>
        new(job.Model, state.Find<Locations>()!.Inputs, state.Find<TargetScale>()?.Spread ?? 1);

    /// <param name="Clip">The longest preconditioned gradient of a patient.</param>
    /// <param name="ScoreNoise">The deviation that all steps together add to a typical score, at most.</param>
    /// <param name="LongestStep">The limit if there is little noise.</param>
    private sealed record Pace(double Clip, double ScoreNoise, double LongestStep);

    /// <param name="Factor">Shortens the steps. It halves whenever a step has overshot.</param>
    [StatePart("brake")]
    private sealed record Brake(double Factor);
}
