//  FedSGD
//      In each round, every hospital sends the gradient of one mini-batch, and all take the same optimiser step. The
//      batches are a stratified sample of the pooled rows, so differences between hospitals cause no client drift.
//  Batches:  a hospital with n rows draws ceil(epochs * n) of them, and their mean gradient has the weight n. Rounding
//            up therefore gives a very small hospital a less noisy gradient, but no more influence.
//  Source:   McMahan et al., AISTATS 2017, section 2. The steps are those of PyTorch's AdamW and SGD.

using FedActors.Core.Numerics;
using FedActors.Core.Settings;
using FedActors.Learning.FedAvg;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Protocol.Settings;
using FedActors.Protocol.Text;

namespace FedActors.Learning.FedSgd;

/// <summary>Trains a PyTorch network with one gradient per round, without differential privacy.</summary>
[Setting("Each hospital sends the gradient of one mini-batch, and all take the same step. This is pooled training "
    + "with a larger batch. Only for torch without differential privacy.")]
[Caption("federated SGD, with one gradient per round")]
internal sealed record FedSgdSettings() : TrainingAlgorithm(Rounds: 500)
{
    /// <summary>A network with more trainable parameters would need too much traffic for this to be the default.
    /// </summary>
    public const int MaxDefaultParameters = 1_000_000;

    private const double DefaultPasses = 20;

    // The learning rate grows with the square root of the batch size (Malladi et al., NeurIPS 2022), up to this factor.
    private const double MaxRateFactor = 4;

    // The same as in the local steps of FedAvg. Adam's constants are PyTorch's defaults.
    private const double Momentum = 0.9, Beta1 = 0.9, Beta2 = 0.999, Epsilon = 1e-8;

    [Setting(LocalSgdSettings.MeaningOfRate, Minimum = 1e-12, Maximum = 1e6, Word = "auto")]
    [Caption("Learning rate")]
    public double LearningRate { get; init; }

    [Setting(FedAvgSettings.MeaningOfOptimizer, Example = "adam")]
    [Caption("Optimiser")]
    public OptimizerKind? Optimizer { get; init; }

    [Setting(FedAvgSettings.MeaningOfSchedule, Example = "cosine")]
    [Caption("Learning rate schedule")]
    public RateSchedule? Schedule { get; init; }

    [Setting(FedAvgSettings.MeaningOfEpochs, Example = "0.1", Minimum = 1e-6, Maximum = 1)]
    [Caption("Epochs per round")]
    public double? Epochs { get; init; }

    [Setting(FedAvgSettings.MeaningOfWeightDecay, Example = "0.01", Maximum = 100)]
    [Caption("Weight decay")]
    public double? WeightDecay { get; init; }

    /// <summary>The encoding that gradients need. They range from Adam's epsilon to the size of an unscaled target,
    /// which 32 bits cannot span, and a large hospital must keep its full weight.</summary>
    public static SecureAggregationPlan Encoding { get; } = new() { RingBits = 64, Range = 1e6, WeightCap = 1 << 20 };

    private bool UsesAdam => Optimizer != OptimizerKind.Sgd;

    /// <summary>The share of each hospital's rows in one round, above 0 and at most 1.</summary>
    /// <param name="allRows">The training rows of all hospitals together.</param>
    public double GetBatchFraction(long allRows) =>
        Epochs ?? Math.Min(1, Math.Max(DefaultPasses / Rounds, (double)FedAvgSettings.DefaultBatchSize / allRows));

    /// <summary>The size of the batch at a hospital with so many rows.</summary>
    /// <inheritdoc cref="GetBatchFraction" path="/param"/>
    public int CountRows(int rows, long allRows) => (int)Math.Ceiling(rows * GetBatchFraction(allRows) * (1 - 1e-12));

    /// <summary>The optimiser step of one round. It expects the negative gradient as the mean update.</summary>
    /// <param name="round">From 1.</param>
    /// <inheritdoc cref="GetBatchFraction" path="/param"/>
    public IServerOptimizer CreateServerOptimizer(ModelPlan model, long allRows, int round)
    {
        var rate = ChooseRate(model, allRows) * FedAvgSettings.GetDecayFactor(Schedule, (round - 1.0) / Rounds);
        var decay = WeightDecay ?? 0;
        if (!UsesAdam)
            return new WeightDecay(new ServerMomentum(rate, Momentum), shrinkage: 0, penalty: decay);

        // Adam's bias correction is folded into its rate and its epsilon: Kingma and Ba, ICLR 2015, section 2.
        var correction = Math.Sqrt(1 - PortableMath.Raise(Beta2, round));
        var correctedRate = rate * correction / (1 - PortableMath.Raise(Beta1, round));
        var adam = new FederatedAdaptive(SecondMoment.Adam, correctedRate, Beta1, Beta2, tau: Epsilon * correction)
        {
            InitialSecondMoment = 0,
        };
        return new WeightDecay(adam, shrinkage: rate * decay, penalty: 0);
    }

    /// <summary>Ordinary mini-batch training with the same optimiser, for the comparison with data in one place. It
    /// makes at least the default number of passes, so that the comparison exposes an undertrained job.</summary>
    /// <inheritdoc cref="GetBatchFraction" path="/param"/>
    public FedAvgSettings ToLocalTraining(long allRows)
    {
        var local = new FedAvgSettings().WithNetworkDefaults();
        var passes = Rounds * Epochs;
        return local with
        {
            Epochs = passes > DefaultPasses ? passes / local.Rounds : null,
            LearningRate = LearningRate / ScaleRate(allRows),
            Optimizer = Optimizer,
            Schedule = Schedule,
            WeightDecay = WeightDecay,
        };
    }

    /// <summary>Describes the training for a result's methods.</summary>
    /// <inheritdoc cref="GetBatchFraction" path="/param"/>
    public string Describe(ModelPlan model, long allRows)
    {
        var share = NumberText.Of(100 * GetBatchFraction(allRows), 2);
        var optimizer = UsesAdam ? "AdamW" : "SGD with momentum";
        var schedule = Schedule == RateSchedule.Constant ? "constant" : "cosine";
        return "The network was trained by federated SGD: in each round, every hospital sent the gradient of a random "
            + $"{share}% of its training rows. The optimiser was {optimizer}, with a learning rate of "
            + $"{NumberText.Of(ChooseRate(model, allRows), 3)}, a {schedule} schedule and a weight decay of "
            + $"{NumberText.Of(WeightDecay ?? 0)}.";
    }

    private double ChooseRate(ModelPlan model, long allRows) =>
        LearningRate > 0 ? LearningRate : FedAvgSettings.GetDefaultLearningRate(model, Optimizer) * ScaleRate(allRows);

    private double ScaleRate(long allRows)
    {
        var batch = GetBatchFraction(allRows) * allRows;
        return UsesAdam ? Math.Clamp(Math.Sqrt(batch / FedAvgSettings.DefaultBatchSize), 1, MaxRateFactor) : 1;
    }
}
