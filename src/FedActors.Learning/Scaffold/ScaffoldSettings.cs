//  SCAFFOLD, with Adam
//      Each hospital adds c - c_i to every local gradient. c_i is its own mean gradient in the last round that it
//      answered, and c is the weighted mean of all c_i. So its steps follow the pooled gradient instead of its own.
//  Source:   Karimireddy et al., ICML 2020, algorithm 1 with option II. Unlike the paper, each hospital keeps a local
//            optimiser between rounds, and c is the mean over the last round's hospitals.
//  Steps:    all hospitals take the same number, because the corrections would not cancel otherwise. A hospital's batch
//            is in proportion to its rows.
//  Absence:  after a hospital leaves or returns, the corrections of one round do not add up to zero. The next do again.

using FedActors.Core.Steps;
using FedActors.Learning.FedAvg;
using FedActors.Learning.Models;
using FedActors.Learning.Networks;
using FedActors.Learning.Plans;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Settings;
using FedActors.Protocol.Text;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Scaffold;

/// <summary>Trains a PyTorch network by local steps that are corrected for client drift.</summary>
[Setting("Like fedavg, but each local gradient is corrected for the differences between hospitals. Only for torch "
    + "without differential privacy. With more than 20 rounds, the default epochs shrink in proportion. "
    + "batch-size is the mean over the hospitals.")]
[Caption("local steps with SCAFFOLD's drift correction")]
internal sealed record ScaffoldSettings : FedAvgSettings
{
    private const double DefaultRounds = 20;
    private const int MinDefaultSteps = 10;

    internal override string UpdateName => "changes and mean gradients";

    // Many rounds share the passes that 20 would make.
    private double DefaultEpochs => Math.Min(1, DefaultRounds / Rounds);

    /// <summary>The passes over a hospital's rows in one round, and the steps that they take. As in FedAvg, a small
    /// dataset is repeated by default.</summary>
    /// <param name="hospitals">The most hospitals that a round invites.</param>
    public (double Epochs, int Steps) PlanRound(TrainingPlan plan, int hospitals)
    {
        var averageRows = (int)Math.Ceiling(plan.Patients * plan.Context.Participation.Fraction / hospitals);
        var epochs = Epochs ?? DefaultEpochs * CountRows(averageRows) / averageRows;
        var steps = (int)Math.Ceiling(epochs * averageRows / (BatchSize ?? averageRows));
        return (epochs, Math.Max(steps, Epochs is null && BatchSize == DefaultBatchSize ? MinDefaultSteps : 1));
    }

    internal override IEnumerable<Fault> FindFaults(TrainingPlan plan)
    {
        if (!plan.Model.IsNetwork || plan.HasNoise)
            yield return DescribeConflict(
                Key, "scaffold trains only PyTorch networks, and only without differential privacy.",
                "Remove the key, or set training.algorithm = fedavg.");
    }

    internal override IAnalysis CreateTraining(TrainingPlan plan, Func<AnalysisState, TrainingPlan> resolvePlan) =>
        new ScaffoldRounds(plan, resolvePlan);

    internal override ValueTask<TrainingResult> TrainNetworkAsync(
        TrainingTask task, NetworkModel network, PatientRecords records, Memory<byte> update,
        CancellationToken cancellationToken) =>
        new CorrectedSteps(this, network, task).RunAsync(records, update, cancellationToken);

    internal override IServerOptimizer CreateServerOptimizer(TrainingPlan plan, int round) =>
        new ScaffoldRounds.GlobalStep(plan, Sum: []);

    internal override int CountWords(ModelLayout layout, int hospitals) => 2 * layout.Length;

    internal override RoundPasses CountPasses(TrainingPlan plan) =>
        new(Epochs ?? DefaultEpochs, GrowsForFewRows: Epochs is null);

    /// <summary>In one place, nothing needs correcting.</summary>
    internal override Baseline ChooseBaseline(TrainingPlan plan)
    {
        var local = new FedAvgSettings
        {
            Rounds = Epochs is null ? (int)Math.Min(Rounds, DefaultRounds) : Rounds,
            Epochs = Epochs,
            BatchSize = BatchSize,
            LearningRate = LearningRate,
            Optimizer = Optimizer,
            Schedule = Schedule,
            WeightDecay = WeightDecay,
        };
        return new Baseline(local, local.Rounds < Rounds ? plan.Evaluation with { Every = 1 } : plan.Evaluation);
    }

    internal override string Describe(TrainingPlan plan) =>
        "The network was trained by local steps with SCAFFOLD's correction for client drift. In each round, every "
        + "hospital took the same number of steps, with batches in proportion to its training rows. "
        + $"The optimiser was {(Optimizer == OptimizerKind.Sgd ? "SGD with momentum" : "AdamW")}, with a learning "
        + $"rate of {NumberText.Of(LearningRate, 3)}, and each hospital kept it between rounds.";
}
