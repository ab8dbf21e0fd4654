//  dp-auto's step for a linear model
//      Nesterov's momentum, on clipped and preconditioned gradients.
//  Length:   all steps together add noise of a fixed size to a typical patient's score. So few patients or a small
//            epsilon give short steps, and the model stays smooth instead of random. With little noise, the loss's
//            curvature limits a step, and the steps become more instead of longer.
//  Clip:     a short one saves noise, but makes a model too confident. Classes get no recalibration of their slope, so
//            their clip grows if the patients are many for the weights.
//  Memory:   the velocity, and the last noisy gradient.
//  Source:   Sutskever et al., ICML 2013.

using System.Numerics.Tensors;
using FedActors.Core.Numerics;
using FedActors.Core.Steps;
using FedActors.Learning.Evaluation;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Tables.Inputs;

namespace FedActors.Learning.DpAuto;

/// <summary>Trains a logistic, softmax or linear regression, which may be the last layer of a linear probe.
/// </summary>
internal sealed class NesterovDescent(TrainingPlan plan) : GradientDescent(plan)
{
    private const double Momentum = 0.8;

    // Two gradients oppose each other if their product is this many standard deviations too low.
    private const double CriticalValue = 3;

    // A softmax model with much signal can afford a larger clipping norm. The norm grows once the signal-to-noise
    // ratio exceeds this number times the square root of the number of weights. It doubles at most.
    private const double AmpleSignal = 60;

    private static readonly Hyperparameters Logistic = new(Clip: 1 / 3.0, ScoreNoise: 1.2, LongestStep: 64);
    private static readonly Hyperparameters Softmax = new(Clip: 0.47, ScoreNoise: 1.85, LongestStep: 32);
    private static readonly Hyperparameters Linear = new(Clip: 1.25, ScoreNoise: 1.2, LongestStep: 4);

    protected override double AveragedFraction => 0.6;

    // A module's random weights do not suit the scale of its features, so a new probe starts like any regression.
    protected override bool StartsAtZero => Plan.Model.IsProbe && Plan.Context.Terms.StartFrom is null;

    private Hyperparameters Settings => Plan.Model.Outcome switch
    {
        OutcomeKind.Real => Linear,
        OutcomeKind.Class => Softmax,
        _ => Logistic,
    };

    // For a mean gradient in units of the clip.
    private double MaxStepLength => Settings.LongestStep * Settings.Clip;

    protected override double CountUsefulSteps(AnalysisState state) =>
        Settings.ScoreNoise * (1 - Momentum) * MeasureSignalToNoise(state) / MaxStepLength;

    protected override void Initialize(AnalysisState state, Span<double> weights)
    {
        if (state.Find<TargetScale>() is { } target)
            weights[^1] = target.Centre;
    }

    protected override IQuestion CreateQuestion(AnalysisState state) =>
        ChoosePreconditioner(state).CreateQuestion(Plan, state, () => LookAhead(state), ChooseClip(state));

    protected override AnalysisState Observe(AnalysisState state, DecryptedSum sum)
    {
        var gradient = state.Find<NoisyCounts>()!.ToMeans(sum);
        var last = state.Weights.As(Plan.Model.Layout).State[^WeightCount..];
        var damping = state.Find<Damping>()?.Factor ?? 1;
        return state.With(new Damping(HasOvershot(gradient.Values, gradient.Noise, last) ? damping / 2 : damping));
    }

    protected override void UpdateWeights(
        AnalysisState state, int offset, Span<double> gradient, double noise, Span<double> weights,
        Span<double> memory)
    {
        var velocity = memory[..WeightCount];
        var last = memory[WeightCount..];
        if (HasOvershot(gradient, noise, last))
            velocity.Clear();
        gradient.CopyTo(last);

        var allowedByNoise = Settings.ScoreNoise * (1 - Momentum) / (noise * Math.Sqrt(CountSteps(state)));
        var length = state.Find<Damping>()!.Factor * Math.Min(MaxStepLength, allowedByNoise);
        ChoosePreconditioner(state).MapBack(gradient);
        TensorPrimitives.Multiply(velocity, Momentum, velocity);
        TensorPrimitives.MultiplyAdd(gradient, -length, velocity, velocity);
        TensorPrimitives.Add(weights, velocity, weights);
    }

    // Whether the last step has overshot: without their noise, the two gradients have a cosine below -1/2.
    private static bool HasOvershot(ReadOnlySpan<double> gradient, double noise, ReadOnlySpan<double> last)
    {
        var noiseVariance = last.Length * noise * noise;
        var now = Math.Max(0, DeterministicSum.Dot(gradient, gradient) - noiseVariance);
        var before = Math.Max(0, DeterministicSum.Dot(last, last) - noiseVariance);
        var error = noise * Math.Sqrt(noiseVariance + now + before);
        return DeterministicSum.Dot(gradient, last) < -Math.Sqrt(now * before) / 2 - CriticalValue * error;
    }

    private double ChooseClip(AnalysisState state)
    {
        if (Plan.Model.Outcome != OutcomeKind.Class)
            return Settings.Clip;
        var weights = (state.Find<InputLocationScales>()!.Inputs.UsedColumns + 1.0) * Plan.Model.Layout.Outputs;
        return Settings.Clip * Math.Clamp(MeasureSignalToNoise(state) / Math.Sqrt(weights) / AmpleSignal, 1, 2);
    }

    // Nesterov's method takes the gradient where the momentum leads.
    private double[] LookAhead(AnalysisState state)
    {
        var model = state.Weights.As(Plan.Model.Layout);
        var ahead = new double[WeightCount];
        TensorPrimitives.MultiplyAdd(model.State.Slice(WeightCount, WeightCount), Momentum, model.Parameters, ahead);
        return ahead;
    }

    private LinearPreconditioner ChoosePreconditioner(AnalysisState state) => new(
        Plan.Model.AsTableModel(), state.Find<InputLocationScales>()!.Inputs, state.Find<TargetScale>()?.Spread ?? 1);

    /// <param name="Clip">The longest preconditioned gradient of a patient.</param>
    /// <param name="ScoreNoise">The deviation that all steps together add to a typical score, at most.</param>
    /// <param name="LongestStep">The limit if there is little noise.</param>
    private sealed record Hyperparameters(double Clip, double ScoreNoise, double LongestStep);

    /// <param name="Factor">Shortens the steps. It halves whenever a step has overshot.</param>
    [StatePart("brake")]
    private sealed record Damping(double Factor);
}
