//  FedSGD
//      In each round, every hospital sends the gradient of one mini-batch, and all take the same optimiser step. The
//      batches are a stratified sample of the pooled rows, so differences between hospitals cause no client drift.
//  Batches:  a hospital with n rows draws ceil(epochs * n) of them, and their mean gradient has the weight n. Rounding
//            up therefore gives a very small hospital a less noisy gradient, but no more influence.
//  Source:   McMahan et al., AISTATS 2017, section 2. The steps are those of PyTorch's AdamW and SGD.

using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Learning.FedAvg;
using FedActors.Learning.Models;
using FedActors.Learning.Networks;
using FedActors.Learning.Plans;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Settings;
using FedActors.Protocol.Text;
using FedActors.Tables.Patients;

namespace FedActors.Learning.FedSgd;

/// <summary>Trains a PyTorch network with one gradient per round, without differential privacy.</summary>
[Setting("Each hospital sends the gradient of one mini-batch, and all take the same step. This is pooled training "
    + "with a larger batch. Only for torch without differential privacy.")]
[Caption("federated SGD, with one gradient per round")]
internal sealed record FedSgdSettings() : TrainingAlgorithm(Rounds: 500)
{
    private const double DefaultPasses = 20;
    private const int DefaultEvaluations = 20;

    // The learning rate grows with the square root of the batch size (Malladi et al., NeurIPS 2022), up to this factor.
    private const double MaxRateFactor = 4;

    private const double MaxWarmUpShare = 0.1;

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

    /// <summary>The encoding that gradients need. Each word holds several of them, they can be as large as an unscaled
    /// target, and a large hospital must keep its full weight.</summary>
    public static SecureAggregationPlan Encoding { get; } = new() { RingBits = 64, Range = 1e6, WeightCap = 1 << 20 };

    internal override bool SamplesLoss => true;

    internal override int? EvaluationInterval => Math.Max(1, Rounds / DefaultEvaluations);

    internal override string UpdateName => "mini-batch gradients";

    internal override int UpdateCounts => 1;

    private bool UsesAdam => Optimizer != OptimizerKind.Sgd;

    /// <summary>The share of each hospital's rows in one round, above 0 and at most 1.</summary>
    /// <param name="allRows">The training rows of all hospitals together.</param>
    public double GetBatchFraction(long allRows) =>
        Epochs ?? Math.Min(1, Math.Max(DefaultPasses / Rounds, (double)FedAvgSettings.DefaultBatchSize / allRows));

    /// <summary>The size of the batch at a hospital with so many rows.</summary>
    /// <inheritdoc cref="GetBatchFraction" path="/param"/>
    public int CountRows(int rows, long allRows) => (int)Math.Ceiling(rows * GetBatchFraction(allRows) * (1 - 1e-12));

    internal override SecureAggregationPlan WithEncodingDefaults(
        SecureAggregationPlan given, Func<string, bool> isGiven) => new()
        {
            RingBits = given.RingBits == 0 ? Encoding.RingBits : given.RingBits,
            Range = isGiven("secure-aggregation.range") ? given.Range : Encoding.Range,
            WeightCap = isGiven("secure-aggregation.weight-cap") ? given.WeightCap : Encoding.WeightCap,
        };

    internal override IEnumerable<UnusedSetting> ListIdleSettings(bool trainsNetwork) =>
        base.ListIdleSettings(trainsNetwork).Concat(UnusedSetting.List(
            "fedsgd takes its batch size from the epochs in each round", "set training.algorithm = fedavg",
            "training.batch-size"));

    internal override IEnumerable<Fault> FindFaults(TrainingPlan plan)
    {
        if (!plan.Model.IsNetwork || plan.HasNoise)
            yield return DescribeConflict(
                Key, "fedsgd trains only PyTorch networks, and only without differential privacy.",
                "Remove the key. With differential privacy, the default also sends one gradient in each round.");
        if (plan.SecureAggregation.RingBits != Encoding.RingBits)
            yield return DescribeConflict(
                "secure-aggregation.ring-bits", "fedsgd packs its gradients into words of 64 bits.",
                "Remove the key, or set training.algorithm = fedavg.");
    }

    internal override IAnalysis CreateTraining(TrainingPlan plan, Func<AnalysisState, TrainingPlan> resolvePlan) =>
        new AnalysisSequence(new GradientSizeStage(plan, resolvePlan), new FedSgdRounds(plan, resolvePlan));

    internal override ValueTask<TrainingResult> TrainNetworkAsync(
        TrainingTask task, NetworkModel network, PatientRecords records, Memory<byte> update,
        CancellationToken cancellationToken) =>
        new MiniBatchGradient(this, network, task).RunAsync(records, update, cancellationToken);

    internal override int CountWords(ModelLayout layout, int hospitals) =>
        new PackedWords(hospitals).CountWords(layout.Length);

    // The range must hold for every hospital, and none has more rows than all of them together.
    internal override int? ChooseTypicalWeight(TrainingPlan plan) =>
        plan.Patients > 0 ? (int)Math.Min(plan.Patients, plan.WeightCap) : null;

    internal override RoundPasses CountPasses(TrainingPlan plan) =>
        new(GetBatchFraction(allRows: long.MaxValue), GrowsForFewRows: Epochs is null);

    /// <inheritdoc/>
    /// <remarks>It expects the negative gradient as the mean update.</remarks>
    internal override IServerOptimizer CreateServerOptimizer(TrainingPlan plan, int round)
    {
        var rate = ChooseRate(plan) * FedAvgSettings.GetDecayFactor(Schedule, (round - 1.0) / Rounds);
        rate *= Math.Min(1, (double)round / CountWarmUpRounds(plan));
        return new TorchOptimizer(Optimizer, rate, WeightDecay ?? 0, step: round);
    }

    /// <summary>Ordinary mini-batch training with the same optimiser. It makes at least the default number of passes,
    /// so that the comparison exposes an undertrained job.</summary>
    internal override Baseline ChooseBaseline(TrainingPlan plan)
    {
        var local = new FedAvgSettings().WithNetworkDefaults();
        var passes = Rounds * Epochs;
        local = local with
        {
            Epochs = passes > DefaultPasses ? passes / local.Rounds : null,
            LearningRate = LearningRate / ScaleRate(plan.Patients),
            Optimizer = Optimizer,
            Schedule = Schedule,
            WeightDecay = WeightDecay,
        };
        return new Baseline(local.WithNetworkLearningRate(plan.Model), plan.Evaluation with { Every = 1 });
    }

    internal override string Describe(TrainingPlan plan)
    {
        var share = NumberText.Of(100 * GetBatchFraction(plan.Patients), 2);
        var optimizer = UsesAdam ? "AdamW" : "SGD with momentum";
        var schedule = Schedule == RateSchedule.Constant ? "constant" : "cosine";
        var warmUp = CountWarmUpRounds(plan) is > 1 and var rounds ? $" after a warm-up of {rounds} rounds" : "";
        return "The network was trained by federated SGD: in each round, every hospital sent the gradient of a random "
            + $"{share}% of its training rows. The optimiser was {optimizer}, with a learning rate of "
            + $"{NumberText.Of(ChooseRate(plan), 3)}, a {schedule} schedule{warmUp} and a weight decay of "
            + $"{NumberText.Of(WeightDecay ?? 0)}.";
    }

    private double ChooseRate(TrainingPlan plan) => LearningRate > 0
        ? LearningRate
        : FedAvgSettings.GetDefaultLearningRate(plan.Model, Optimizer) * ScaleRate(Math.Max(1, plan.Patients));

    // Adam's first step moves every weight by the whole rate, and so a layer's output by the rate times its inputs.
    // The rate rises slowly enough to keep that near 1. A job that sets its own rate gets exactly that.
    private int CountWarmUpRounds(TrainingPlan plan)
    {
        if (LearningRate > 0 || !UsesAdam)
            return 1;
        var inputs = plan.Model.Layout.Tensors.Where(tensor => tensor.Shape.Length > 1)
            .Select(tensor => tensor.Length / Math.Max(1, tensor.Shape[0])).DefaultIfEmpty().Max();
        return (int)Math.Max(1, Math.Min(ChooseRate(plan) * inputs, MaxWarmUpShare * Rounds));
    }

    private double ScaleRate(long allRows)
    {
        var batch = GetBatchFraction(allRows) * allRows;
        return UsesAdam ? Math.Clamp(Math.Sqrt(batch / FedAvgSettings.DefaultBatchSize), 1, MaxRateFactor) : 1;
    }
}
