using FedActors.Core.Faults;
using FedActors.Core.Numerics;
using FedActors.Core.Settings;
using FedActors.Learning.Models;
using FedActors.Learning.Networks;
using FedActors.Learning.Plans;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Settings;
using FedActors.Tables.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Learning.FedAvg;

/// <summary>The optimiser of a network.</summary>
internal enum OptimizerKind { Adam = 1, Sgd = 2 }

/// <summary>How the learning rate of a network changes.</summary>
internal enum RateSchedule { Cosine = 1, Constant = 2 }

/// <summary>Federated averaging: McMahan et al., AISTATS 2017, algorithm 1.</summary>
[Setting("Local gradient steps, averaged with patient counts as weights. With differential privacy, each step is a "
    + "DP-SGD step.")]
[Caption("federated averaging")]
internal record FedAvgSettings : LocalSgdSettings
{
    internal const int DefaultBatchSize = 32;

    internal const string MeaningOfOptimizer = "torch only: adam, or sgd with a momentum of 0.9. Except with fedsgd "
        + "and scaffold, it is reset in each round. Defaults to adam.";

    internal const string MeaningOfSchedule =
        "torch only: cosine lowers the learning rate to 0 over all rounds, and constant keeps it fixed. Defaults to "
            + "cosine.";

    internal const string MeaningOfEpochs = "torch only: passes over a hospital's rows in each round; a fraction "
        + "takes a sample. Defaults to 1, or up to 5 at a hospital that would take fewer than 25 steps. With fedsgd, "
        + "it is at most 1 and defaults to 20 divided by the rounds, or enough for a batch of 32 rows in total.";

    internal const string MeaningOfWeightDecay =
        "torch only: the weight decay, as in PyTorch's AdamW and SGD. Defaults to 0.";

    private const int DefaultNetworkRounds = 20;

    // By default, a small hospital repeats its rows until it has taken so many steps.
    private const double DefaultSteps = 25;
    private const int MaxDefaultEpochs = 5;

    [Setting("Rows in a gradient step: a number, or full for all. A torch model has 32 by default.", Minimum = 1,
        Word = "full")]
    [Caption("Batch size")]
    public int? BatchSize { get; init; }

    [Setting(MeaningOfOptimizer, Example = "adam")]
    [Caption("Optimiser")]
    public OptimizerKind? Optimizer { get; init; }

    [Setting(MeaningOfSchedule, Example = "cosine")]
    [Caption("Learning rate schedule")]
    public RateSchedule? Schedule { get; init; }

    [Setting(MeaningOfEpochs, Example = "2", Minimum = 1e-3, Maximum = 1000)]
    [Caption("Epochs per round")]
    public double? Epochs { get; init; }

    [Setting(MeaningOfWeightDecay, Example = "0.01", Maximum = 100)]
    [Caption("Weight decay")]
    public double? WeightDecay { get; init; }

    public sealed override int? MiniBatchSize => BatchSize;

    /// <summary>The algorithm with its defaults for a PyTorch network without differential privacy.</summary>
    public FedAvgSettings WithNetworkDefaults() =>
        this with { Rounds = DefaultNetworkRounds, BatchSize = DefaultBatchSize };

    /// <summary>The rows that pass through a network in one round, at a hospital with so many rows.</summary>
    public int CountRows(int rows)
    {
        var steps = Math.Ceiling((double)rows / (BatchSize ?? rows));
        var epochs = Epochs ?? Math.Min(MaxDefaultEpochs, Math.Ceiling(DefaultSteps / steps));
        return (int)Math.Ceiling(epochs * rows);
    }

    /// <summary>The learning rate of a network after so many rounds.</summary>
    public double ComputeLearningRate(double roundsDone) =>
        LearningRate * GetDecayFactor(Schedule, roundsDone / Rounds);

    public sealed override TrainingAlgorithm WithDefaults(ModelSettings model, PrivacyPlan privacy) =>
        model.Kind == ModelKind.Torch && !privacy.HasNoise ? WithNetworkDefaults() : base.WithDefaults(model, privacy);

    internal sealed override TrainingAlgorithm WithNetworkLearningRate(ModelPlan model) =>
        LearningRate > 0 ? this : this with { LearningRate = GetDefaultLearningRate(model, Optimizer) };

    internal override IEnumerable<Fault> FindFaults(TrainingPlan plan)
    {
        if (plan.HasNoise && BatchSize is { } size)
            yield return SettingFault.Describe(PrivacyFaults.ModeNeedsOtherSettings, "privacy.sampling-rate",
                $"Differential privacy does not support batches of a fixed size ({size} patients): it needs Poisson "
                    + "samples.",
                "Set job.training.batch-size = full, and set job.privacy.sampling-rate to the share of patients in a "
                    + "step.");
    }

    internal override ValueTask<TrainingResult> TrainNetworkAsync(
        TrainingTask task, NetworkModel network, PatientRecords records, Memory<byte> update,
        CancellationToken cancellationToken) =>
        new NetworkClientUpdate(this, network, task).RunAsync(records, update, cancellationToken);

    internal override RoundPasses CountPasses(TrainingPlan plan) =>
        plan.HasNoise ? base.CountPasses(plan) : new RoundPasses(Epochs ?? 1);

    /// <summary>The share of the learning rate that remains. Cosine: Loshchilov, Hutter, ICLR 2017.</summary>
    /// <param name="progress">From 0 at the start of the training to 1 at its end.</param>
    internal static double GetDecayFactor(RateSchedule? schedule, double progress) =>
        schedule == RateSchedule.Constant ? 1 : (1 + PortableMath.CosPi(progress)) / 2;

    /// <summary>A network's default learning rate for batches of the default size.</summary>
    internal static double GetDefaultLearningRate(ModelPlan model, OptimizerKind? optimizer)
    {
        // The network returns a number in its own units, so a large target needs large weights.
        var size = Math.Max(1, Math.Abs(model.Design.Target.Centre ?? 0) + model.Unit);
        if (optimizer == OptimizerKind.Sgd)
            return 0.03 / size;
        return model.Network!.Images.IsEmpty ? Math.Min(0.2, 0.01 * Math.Sqrt(size)) : 0.003;
    }
}

/// <summary>FedProx: Li et al., MLSys 2020, algorithm 2.</summary>
[Setting("Like fedavg, but each step is kept close to the round's model.")]
[Caption("federated averaging with a proximal term")]
internal sealed record FedProxSettings : FedAvgSettings
{
    [Setting("Weight of (mu/2)|w - w0|^2, added to a hospital's loss. w0 is the round's model.", Maximum = 1e6)]
    [Caption("Proximal weight")]
    public double ProximalMu { get; init; } = 0.01;

    public override double ProximalWeight => ProximalMu;

    internal override IEnumerable<Fault> FindFaults(TrainingPlan plan)
    {
        if (!plan.Model.IsScript)
            return base.FindFaults(plan);
        return base.FindFaults(plan).Prepend(DescribeConflict(
            Key, "fedprox changes the training steps, but a script takes its own steps.",
            "Use fedavg, fedavgm, fedadam, fedyogi or fedadagrad, or add the proximal term in the script."));
    }
}
