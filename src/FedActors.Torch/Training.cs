//  One round of training
//      Shuffled passes over the images -> random changes -> gradient -> AdamW -> weights.
//  Source:   AdamW: Loshchilov, Hutter, ICLR 2019. It starts anew in each round, so a hospital keeps nothing between
//            rounds.
//  Repeats:  the same seed, machine and number of threads give the same bits.

using FedActors.Core.Jobs;
using FedActors.Core.Numerics;
using static TorchSharp.torch;
using F = TorchSharp.torch.nn.functional;

namespace FedActors.Torch;

/// <summary>What a job says about the steps of a round.</summary>
/// <param name="Target">The column with the outcome.</param>
/// <param name="Rounds">Rounds of the job.</param>
/// <param name="Steps">Steps in a round.</param>
/// <param name="Batch">Images in a step; null for all.</param>
/// <param name="Rate">Length of a step in the first round.</param>
/// <param name="Decay">Weight of the penalty on weights, for one image.</param>
internal sealed record StepPlan(
    NetworkPlan Network, string Target, int Rounds, int Steps, int? Batch, double Rate, double Decay);

/// <summary>Trains and tests networks.</summary>
internal static class Training
{
    private const int MostAtOnce = 64;                                          // images in memory as activations

    /// <returns>The mean loss.</returns>
    /// <param name="onStep">Receives the number of finished steps.</param>
    public static double Run(
        Network network, ImageTable images, StepPlan plan, int round, ulong seed, Action<int> onStep)
    {
        var (order, shuffle, taken) = (new int[images.Trained.Length], new SplitMix64(seed), images.Trained.Length);
        var size = Math.Min(plan.Batch ?? order.Length, order.Length);
        var rate = RateOf(plan, round);
        using var mean = zeros_like(network.All);
        using var square = zeros_like(network.All);
        using var gradient = zeros_like(network.All);
        using var random = new Generator(seed, network.All.device);
        var losses = 0.0;
        for (var step = 1; step <= plan.Steps; step++)
        {
            if (taken + size > order.Length)
            {
                shuffle.Permute(order);
                taken = 0;
            }
            var rows = Array.ConvertAll(order[taken..(taken + size)], i => images.Trained[i]);
            taken += size;
            gradient.zero_();
            foreach (var part in rows.Chunk(MostAtOnce))
                losses += AddGradient(
                    network, images, part, plan.Network, random, gradient, (double)part.Length / size);
            Step(network, gradient, mean, square, step, rate, plan.Decay);
            onStep(step);
        }
        return losses / plan.Steps;
    }

    /// <summary>The probability for each row.</summary>
    public static double[] Predict(Network network, ImageTable images, int[] rows)
    {
        using var quiet = no_grad();
        return [.. rows.Chunk(MostAtOnce).SelectMany(part =>
        {
            using var scope = NewDisposeScope();
            return network.Score(images.Load(part).Images).to(ScalarType.Float64).sigmoid().cpu().data<double>()
                .ToArray();
        })];
    }

    /// <summary>The length of a step in this round.</summary>
    public static double RateOf(StepPlan plan, int round) => plan.Network.Schedule == RateSchedule.Constant
        ? plan.Rate
        : plan.Rate * (1 + Math.Cos(Math.PI * (round - 1) / plan.Rounds)) / 2;

    private static double AddGradient(
        Network network, ImageTable table, int[] rows, NetworkPlan plan, Generator random, Tensor sum, double share)
    {
        using var scope = NewDisposeScope();
        var (images, labels) = table.Load(rows);
        images = Augmentation.Change(images, plan.Augmentation, random);
        var loss = share * F.binary_cross_entropy_with_logits(network.Score(images, isTraining: true), labels);
        var slopes = autograd.grad([loss], [.. network.Trained.Select(tensor => network[tensor.Name])]);
        using var quiet = no_grad();
        foreach (var (tensor, slope) in network.Trained.Zip(slopes))
            sum.narrow(0, tensor.Offset, tensor.Length).add_(slope.reshape(-1));
        return loss.item<float>();
    }

    private static void Step(
        Network network, Tensor gradient, Tensor mean, Tensor square, int step, double rate, double decay)
    {
        const double first = .9, second = .999, least = 1e-8;
        using var scope = NewDisposeScope();
        using var quiet = no_grad();
        mean.mul_(first).add_(gradient, 1 - first);
        square.mul_(second).addcmul_(gradient, gradient, 1 - second);
        foreach (var tensor in network.Trained.Where(tensor => tensor.Shape.Length > 1))
            network.All.narrow(0, tensor.Offset, tensor.Length).mul_(1 - rate * decay);
        var size = (square / (1 - Math.Pow(second, step))).sqrt_().add_(least);
        network.All.addcdiv_(mean, size, -rate / (1 - Math.Pow(first, step)));
    }
}
