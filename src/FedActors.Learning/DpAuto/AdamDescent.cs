//  dp-auto's step for a model with hidden layers
//      Adam, with a learning rate for each tensor.
//  Length:   where a gradient is mostly noise, Adam moves its weight by the learning rate in each step. The rates are
//            such that all steps together add noise of a fixed size to the input of each neuron. The noise of many
//            layers adds up, so a deep network gets less in each.
//  Memory:   the moving means of the gradient and of its square.
//  Source:   Kingma, Ba, ICLR 2015; Large et al., "Scalable optimization in the modular norm", NeurIPS 2024.

using System.Numerics.Tensors;
using FedActors.Core.Numerics;
using FedActors.Core.Steps;
using FedActors.Learning.Evaluation;
using FedActors.Learning.Models;
using FedActors.Learning.Networks;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;

namespace FedActors.Learning.DpAuto;

/// <summary>Trains a perceptron or a PyTorch network. Its layers should have inputs of about the size 1.</summary>
internal sealed class AdamDescent(TrainingPlan job) : GradientDescent(job)
{
    // A shorter clip would take the size of their errors from most patients, and so spoil the risks.
    private const double Clip = 4;

    // The deviation that all steps together add to a neuron's input: at most in one layer, and summed over the layers.
    private const double LayerNoise = 1.4;
    private const double NetworkNoise = 6;

    // A bias or a gain moves as far as one of so many weights.
    private const int FanInOfVector = 16;

    private const double SignalToNoisePerStep = 10;

    // Few and long steps need less momentum than the usual 0.9.
    private const double Beta1 = 0.5;
    private const double Beta2 = 0.999;
    private const double Epsilon = 1e-8;

    protected override double Tail => 0.3;

    private ModelLayout Layout => Job.Model.Layout;

    protected override double CountUsefulSteps(AnalysisState state) =>
        MeasureSignalToNoise(state) / SignalToNoisePerStep;

    protected override void Initialize(AnalysisState state, Span<double> weights)
    {
        if (Job.Model.IsNetwork)
            return;
        new PerceptronPreconditioner(Layout, state).MapBack(weights);
        weights[^1] += state.Find<TargetScale>()?.Centre ?? 0;
    }

    protected override IQuestion CreateQuestion(AnalysisState state)
    {
        if (Job.Model.IsNetwork)
            return ModelQuestion.CreateNetworkStep(Job, () => Job.ReadNetworkWeights(state.Weights), Clip, unit: 1);
        var perceptron = new PerceptronPreconditioner(Layout, state);
        return Job.CreateQuestion(
            state, Weights,
            () => perceptron.CreateQuery(new RowModel(Job.Model, Job.ReadWeights(state.Weights)), Clip));
    }

    protected override AnalysisState Observe(AnalysisState state, DecryptedSum sum)
    {
        if (!Job.Model.IsNetwork)
            return state;
        var total = AuxiliaryTotals.Decode(Job.StepLength - 1, Job.Noise!, range: 1, sum.Decoded);
        var mean = total / state.Find<NoisyCounts>()!.CountIn(sum);
        return state with { Loss = GradientAndLoss.ReadLoss(Job.Model, mean) };
    }

    protected override void Move(
        AnalysisState state, int offset, Span<double> gradient, double noise, Span<double> weights,
        Span<double> memory)
    {
        var means = memory[..weights.Length];
        var squares = memory[weights.Length..];
        var step = state.Sums + 1;
        var steps = CountSteps(state);
        var layers = Layout.Tensors.Count(tensor => tensor.Shape.Length > 1);
        var layerNoise = Math.Min(LayerNoise, NetworkNoise / layers);
        var correction = Math.Sqrt(CorrectBias(Beta2, step)) / CorrectBias(Beta1, step);
        var change = gradient;
        foreach (var tensor in Layout.Tensors)
        {
            var rate = correction * layerNoise / Math.Sqrt((double)steps * CountInputs(tensor));
            var end = Math.Min(tensor.Offset + tensor.Length - offset, weights.Length);
            for (var i = Math.Max(tensor.Offset - offset, 0); i < end; i++)
            {
                means[i] = Beta1 * means[i] + (1 - Beta1) * gradient[i];
                squares[i] = Beta2 * squares[i] + (1 - Beta2) * gradient[i] * gradient[i];
                change[i] = rate * means[i] / (Math.Sqrt(squares[i]) + Epsilon);
            }
        }
        if (!Job.Model.IsNetwork)
            new PerceptronPreconditioner(Layout, state).MapBack(change);
        TensorPrimitives.Subtract(weights, change, weights);
    }

    private static double CorrectBias(double beta, int step) => 1 - PortableMath.Exp(step * PortableMath.Log(beta));

    // The fan-in. PyTorch has a layer's outputs in the first dimension, and our perceptron has its inputs there.
    private int CountInputs(ModelTensor tensor)
    {
        if (tensor.Shape.Length < 2)
            return FanInOfVector;
        return Job.Model.IsNetwork ? tensor.Length / tensor.Shape[0] : tensor.Shape[0];
    }
}
