using System.Text.Json.Serialization;
using FedActors.Core.Noise;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Learning.DpAuto;
using FedActors.Learning.DpSgd;
using FedActors.Learning.FedAvg;
using FedActors.Learning.FedSgd;
using FedActors.Learning.Models;
using FedActors.Learning.Networks;
using FedActors.Learning.Newton;
using FedActors.Learning.Scaffold;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Settings;
using FedActors.Tables.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Plans;

/// <summary>How a model is trained: <c>job.training</c>. Each algorithm is a record that owns its keys, defaults,
/// checks and steps. This file is the only list of them, and no other code asks which one a job has.</summary>
/// <param name="Rounds">The most rounds that improve the model.</param>
[Setting(
    "How the model is trained. Each algorithm has its own keys. With differential privacy, the default is dp-auto. "
    + "Without it, the default is newton for a regression or a linear probe, fedsgd for any other torch model, and "
    + "otherwise fedavg. A torch model gets scaffold if the job sets rounds or epochs. See docs/research/training.md.")]
[JsonPolymorphic(TypeDiscriminatorPropertyName = "algorithm")]
[JsonDerivedType(typeof(NewtonSettings), "newton")]
[JsonDerivedType(typeof(DpAutoSettings), "dp-auto")]
[JsonDerivedType(typeof(DpSgdSettings), "dp-sgd")]
[JsonDerivedType(typeof(FedAvgSettings), "fedavg")]
[JsonDerivedType(typeof(FedSgdSettings), "fedsgd")]
[JsonDerivedType(typeof(ScaffoldSettings), "scaffold")]
[JsonDerivedType(typeof(FedProxSettings), "fedprox")]
[JsonDerivedType(typeof(FedAvgMSettings), "fedavgm")]
[JsonDerivedType(typeof(FedAdamSettings), "fedadam")]
[JsonDerivedType(typeof(FedYogiSettings), "fedyogi")]
[JsonDerivedType(typeof(FedAdagradSettings), "fedadagrad")]
public abstract record TrainingAlgorithm(
    [property: Setting("Rounds of training. auto: 500 for newton, which stops when it has converged; 100 for dp-auto, "
        + "which takes fewer if the noise is large; 500 for fedsgd; 20 for other torch jobs without "
        + "differential privacy; otherwise 60, or 300 in mode patient-distributed.",
        IsAutomatic = true, Minimum = 1, Maximum = 1_000_000)]
    [property: Caption("Maximum training rounds")]
    int Rounds)
{
    /// <summary>The name under which a policy allows the jobs that train nothing.</summary>
    public const string OnlySums = "sum";

    private protected const string Key = "training.algorithm";

    private protected const string MeaningOfL2 =
        "Weight of the penalty (l2/2)|w|^2, added to the sum of all patients' log losses. It does not apply to biases.";

    private static readonly SettingChoice Choice = SettingChoice.Find(typeof(TrainingAlgorithm))!;

    /// <summary>For a job that only applies a finished model. No job can name it.</summary>
    public static TrainingAlgorithm None { get; } = new NoTraining();

    /// <summary>The names that jobs can use.</summary>
    public static IEnumerable<string> Names => Choice.Options.Select(option => option.Name);

    /// <summary>As a job names it.</summary>
    public string Name => Choice.Name(this) ?? OnlySums;

    /// <summary>The weight of the ridge penalty; 0 if the algorithm has none.</summary>
    public virtual double Penalty => 0;

    /// <summary>Whether the hospitals get exactly the fit of their pooled rows. Every sum then needs all of them.
    /// </summary>
    internal virtual bool IsExact => false;

    /// <summary>Whether the hospitals' updates are averaged, each with a weight that the job can cap.</summary>
    internal virtual bool AveragesUpdates => true;

    /// <summary>Whether a network in which only the last layer trains is treated as a linear probe.</summary>
    internal virtual bool FitsProbes => false;

    /// <summary>Whether noisy sums estimate the inputs' scales and imputation values.</summary>
    internal virtual bool EstimatesInputs => false;

    /// <summary>Whether each round measures the loss on another mini-batch.</summary>
    internal virtual bool SamplesLoss => false;

    /// <summary>The rounds that it takes in any case; null if sums do not decide their number.</summary>
    internal virtual int? MinRounds => null;

    /// <summary>The default of <c>evaluation.every</c>; null for the declared one.</summary>
    internal virtual int? EvaluationInterval => null;

    /// <summary>The steps that a hospital takes on its own in a round; null if the job does not set such steps.
    /// </summary>
    internal virtual GradientSteps? Steps => null;

    internal virtual BudgetDemand BudgetDemand => new();

    /// <summary>What a hospital sends about the weights, for the approval page.</summary>
    internal virtual string UpdateName => "changes";

    /// <summary>The whole numbers that accompany an update.</summary>
    internal virtual int UpdateCounts => 0;

    /// <summary>How long the training takes, if <see cref="Rounds"/> is only a limit; otherwise null.</summary>
    internal virtual string? OpenEnd => MinRounds < Rounds ? $"{MinRounds} to {Rounds} rounds" : null;

    /// <summary>The job with the default algorithm of a network without differential privacy.</summary>
    internal static TrainingPlan WithNetworkDefault(TrainingPlan plan)
    {
        var settings = plan.Context.Settings with { SecureAggregation = FedSgdSettings.Encoding };
        return plan with { Context = plan.Context with { Settings = settings }, Algorithm = new FedSgdSettings() };
    }

    /// <summary>The algorithm of a job that names none.</summary>
    /// <param name="setsLength">Whether the job sets its rounds or epochs. Twenty rounds of FedSGD would be only twenty
    /// steps.</param>
    public static TrainingAlgorithm ChooseDefault(ModelSettings model, PrivacyPlan privacy, bool setsLength)
    {
        if (privacy.HasNoise)
            return new DpAutoSettings();
        if (ModelTraits.Of(model.Kind).HasHessian)
            return new NewtonSettings();
        if (model.Network?.Probe is not null && !setsLength)
            return new NewtonSettings();
        if (model.Network is null)
            return new FedAvgSettings();
        return setsLength ? new ScaffoldSettings() : new FedSgdSettings();
    }

    /// <summary>The algorithm with its defaults for this model and this privacy.</summary>
    public virtual TrainingAlgorithm WithDefaults(ModelSettings model, PrivacyPlan privacy) => this;

    /// <summary>The algorithm with the settings that it leaves to the model's inputs.</summary>
    /// <param name="squaredLength">Of a row's inputs. Null: each input adds 1.</param>
    public virtual TrainingAlgorithm WithModelDefaults(ModelPlan model, double? squaredLength = null) => this;

    /// <summary>The algorithm with the settings that it leaves to a network without differential privacy.</summary>
    internal virtual TrainingAlgorithm WithNetworkLearningRate(ModelPlan model) => WithModelDefaults(model);

    /// <summary>A private job for a built-in model, with the settings that follow from its inputs' ranges.</summary>
    internal virtual TrainingPlan WithPrivateDefaults(TrainingPlan plan) => plan;

    /// <summary>The job's secure aggregation, with the algorithm's defaults for the keys that are not given.</summary>
    internal virtual SecureAggregationPlan WithEncodingDefaults(
        SecureAggregationPlan given, Func<string, bool> isGiven) => given;

    /// <summary>The settings that the algorithm never reads.</summary>
    /// <param name="trainsNetwork">Whether the model is a network, and the job has no differential privacy.</param>
    internal virtual IEnumerable<UnusedSetting> ListIdleSettings(bool trainsNetwork)
    {
        var idle = UnusedSetting.List($"the algorithm is {Name}", "set training.algorithm = newton",
            "participation.timeout", "patients-per-coefficient");
        if (!trainsNetwork)
            return idle;
        return idle.Concat(UnusedSetting.List("a network trains in epochs",
            "set training.epochs or training.weight-decay instead", "training.local-steps", "training.l2"));
    }

    /// <summary>The job's settings that do not suit the algorithm. The answer depends on the job alone.</summary>
    internal virtual IEnumerable<Fault> FindFaults(TrainingPlan plan) => [];

    /// <summary>The stages that train the model.</summary>
    /// <param name="resolvePlan">Completes the plan from earlier stages.</param>
    internal abstract IAnalysis CreateTraining(TrainingPlan plan, Func<AnalysisState, TrainingPlan> resolvePlan);

    /// <summary>A hospital's step with a network, without differential privacy.</summary>
    /// <param name="update">All zeros. Receives the update, as 32-bit floats.</param>
    internal virtual ValueTask<TrainingResult> TrainNetworkAsync(
        TrainingTask task, NetworkModel network, PatientRecords records, Memory<byte> update,
        CancellationToken cancellationToken) => throw new NotSupportedException($"{Name} has no step for a network.");

    /// <summary>A hospital's step with a built-in model, without differential privacy.</summary>
    /// <param name="update">Receives the change of the parameters.</param>
    internal virtual TrainingResult TrainTable(
        TrainingTask task, IModel model, ReadOnlySpan<double> start, PatientTable patients, Span<double> update,
        CancellationToken cancellationToken) => throw new NotSupportedException($"{Name} has no step for a table.");

    /// <summary>The global step of a round, counted from 1.</summary>
    internal virtual IServerOptimizer CreateServerOptimizer(TrainingPlan plan, int round) =>
        throw new NotSupportedException($"{Name} has no server optimiser.");

    /// <summary>The noise of a round with differential privacy.</summary>
    internal virtual StepNoise PlanNoise(TrainingPlan plan, TrainingBudget budget) =>
        new(budget.Whole, Math.Max(1, plan.StepLength), plan.SecureAggregation.WeightCap)
        {
            Parts = budget.PartsPerRound,
            Rounds = Rounds,
            RingBits = plan.Privacy.IsDistributed ? plan.SecureAggregation.RingBits : null,
        };

    /// <summary>The words of the secure sum that a hospital's update takes.</summary>
    internal virtual int CountWords(ModelLayout layout, int hospitals) => layout.Length;

    /// <summary>The weight that the fixed-point scale must suit; null for that of an average hospital.</summary>
    internal virtual int? ChooseTypicalWeight(TrainingPlan plan) => null;

    /// <summary>How much of a hospital's data a network reads in one round.</summary>
    internal virtual RoundPasses CountPasses(TrainingPlan plan) => new(1);

    /// <summary>The job as it would be trained with all rows in one place, for a simulation's comparison.</summary>
    internal virtual Baseline ChooseBaseline(TrainingPlan plan)
    {
        var isRegression = ModelTraits.Of(plan.Model.Kind).HasHessian;
        return new Baseline(isRegression ? NewtonSettings.ForBaseline(Penalty) : this, plan.Evaluation);
    }

    /// <summary>Describes the training for a result's methods; null if the algorithm's name says enough.</summary>
    internal virtual string? Describe(TrainingPlan plan) => null;

    private protected static Fault DescribeConflict(string key, string what, string fix) =>
        SettingFault.Describe(InputFaults.NotAllowedTogether, key, what, fix);

    private protected Fault RefuseWithoutNoise() => DescribeConflict(
        Key, $"{Name} adds differential privacy, which this job does not ask for.",
        "Set privacy.epsilon. To train without differential privacy, set training.algorithm = fedavg.");

    private sealed record NoTraining() : TrainingAlgorithm(Rounds: 0)
    {
        internal override IAnalysis CreateTraining(TrainingPlan plan, Func<AnalysisState, TrainingPlan> resolvePlan) =>
            new AnalysisSequence();
    }
}
