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
using FedActors.Learning.Models;
using FedActors.Learning.Plans;

namespace FedActors.Learning.DpAuto;

/// <summary>Trains a model with hidden layers, whose inputs should have a magnitude of about 1.</summary>
internal abstract class AdamDescent(TrainingPlan plan) : GradientDescent(plan)
{
    // A smaller norm would clip most patients' gradients, which would miscalibrate the predicted risks.
    protected const double Clip = 4;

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

    protected override double AveragedFraction => 0.3;

    protected ModelLayout Layout => Plan.Model.Layout;

    protected override double CountUsefulSteps(AnalysisState state) =>
        MeasureSignalToNoise(state) / SignalToNoisePerStep;

    protected override void UpdateWeights(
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
            var fanIn = tensor.Shape.Length < 2 ? FanInOfVector : GetFanIn(tensor);
            var rate = correction * layerNoise / Math.Sqrt((double)steps * fanIn);
            var end = Math.Min(tensor.Offset + tensor.Length - offset, weights.Length);
            for (var i = Math.Max(tensor.Offset - offset, 0); i < end; i++)
            {
                means[i] = Beta1 * means[i] + (1 - Beta1) * gradient[i];
                squares[i] = Beta2 * squares[i] + (1 - Beta2) * gradient[i] * gradient[i];
                change[i] = rate * means[i] / (Math.Sqrt(squares[i]) + Epsilon);
            }
        }
        MapBack(state, change);
        TensorPrimitives.Subtract(weights, change, weights);
    }

    /// <summary>Returns the number of inputs that each neuron of a weight matrix has.</summary>
    protected abstract int GetFanIn(ModelTensor matrix);

    /// <summary>Converts a step from the coordinates that Adam sees to those of the stored weights, in place.</summary>
    protected virtual void MapBack(AnalysisState state, Span<double> change)
    {
    }

    private static double CorrectBias(double beta, int step) => 1 - PortableMath.Exp(step * PortableMath.Log(beta));
}
