using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using FedActors.Core.Identity;
using FedActors.Core.Numerics;

namespace FedActors.Core.Jobs;

/// <summary>
/// The checked content of a job file without its data section. All hospitals of a job train by this plan.
/// <para>To add a setting, add a property with a <see cref="SettingAttribute"/> at the end of its record. The job
/// file's reader, the network messages, the plan's hash and <c>reference.conf</c> follow from the property.
/// See <see cref="PlanFields"/>.</para>
/// </summary>
public sealed record JobPlan(
    [Setting("Name of the job: letters, digits, '-', '_' or '.'. Required. It names the output folder and the entries "
        + "of the journal.", Example = "\"breast-tumour\"")]
    string Name,
    [Setting("Seed for the choice of hospitals, the batch order and the first weights. Never for keys, masks or "
        + "noise.", Default = "1")]
    long Seed,
    [Setting("Training patients at all hospitals together; in a job without noise, their records. The hospitals agree "
        + "to share this number. It scales the l2 penalty of a local step. 0: not given; a simulation or a secure sum "
        + "counts them.", Default = "0", Maximum = 1L << 40)]
    long Patients,
    ModelPlan Model,
    TrainingPlan Training,
    CohortPlan Cohort,
    SecureAggregationPlan SecureAggregation,
    PrivacyPlan Privacy,
    EvaluationPlan Evaluation)
{
    [Setting("Earlier job whose model is the starting point. Left out: training starts from weights that follow from "
        + "the seed. A hub uses the model of an earlier job at the same hub. A simulation uses the model in the "
        + "result folder next to its own. Both jobs need the same model and features.", Example = "\"breast-tumour\"")]
    public string? StartFrom { get; init; }

    /// <summary>
    /// SHA-256 of the parameters that the job starts from. Null: the parameters follow from <see cref="Seed"/>.
    /// Hospitals accept other parameters only if their policy lists them or if other hospitals computed them.
    /// </summary>
    public Digest? Start { get; init; }

    /// <summary>The number of training patients, if <see cref="Patients"/> counts records and some patients have
    /// several; else 0. Only a hospital's policy reads this number, so the plan's hash leaves it out.</summary>
    public long DistinctPatients { get; init; }

    [Setting("Statistics in a federation also count the patients of several hospitals, and each hospital's log names "
        + "its own. The hospitals need the same patient ids and the same holdout key. See docs/privacy.md.",
        Default = "off")]
    public bool FindSharedPatients { get; init; }

    /// <summary>The plan with the inputs and the target that this preparation makes. Chooses the metric if the job
    /// leaves it open.</summary>
    public JobPlan With(Preparation preparation)
    {
        var model = preparation.In(Model);
        return this with
        {
            Model = model,
            Training = Training.For(model),
            Evaluation = Evaluation.Metric == Metric.Auto
                ? Evaluation with { Metric = ModelRules.MetricsOf(model.Outcome)[0] }
                : Evaluation,
        };
    }

    /// <summary>The plan with what statistics decided.</summary>
    /// <param name="name">The job's own name, or the name of the statistics job that completes its model.</param>
    /// <param name="meaning">As <see cref="ModelPlan.Meaning"/>.</param>
    /// <param name="sums">As <see cref="ModelPlan.Sums"/>.</param>
    public JobPlan Decided(string name, ImmutableArray<string> meaning, int sums) =>
        Model.Kind == ModelKind.Statistics || name != Name
            ? StatisticsJob.Of(this, name, meaning, sums)
            : With(Preparation.Of(Model with { Meaning = meaning }));

    /// <summary>Count of numbers in one hospital's update.</summary>
    public int UpdateLength => Training.UpdateLength(Model.Layout);

    /// <summary>
    /// Whether hospitals evaluate models in this job. All code uses this property to decide. Hospitals do not evaluate
    /// in three cases: with plain sums, because the hub would see each hospital's results; under differential privacy,
    /// because the counts have no noise; and if hospitals keep layers to themselves, because each one then has a
    /// different model.
    /// </summary>
    public bool HospitalsEvaluate =>
        Evaluation.ByHospitals && SecureAggregation.Enabled && Privacy.Mode == PrivacyMode.Off
        && Training.LocalLayers.IsEmpty;

    /// <summary>Whether hospitals evaluate the model that this round starts from. They evaluate the initial model and
    /// the model of every <see cref="EvaluationPlan.Every"/>th round.</summary>
    public bool HospitalsEvaluateIn(int round) => HospitalsEvaluate && (round - 1) % Evaluation.Every == 0;

    /// <summary>The last round of training. A job that keeps the best model may need one more round, in which hospitals
    /// evaluate the last model.</summary>
    public int LastRound => Evaluation.Keep == KeptModel.Best && HospitalsEvaluateIn(Training.Rounds + 1)
        ? Training.Rounds + 1
        : Training.Rounds;

    /// <summary>The hospitals that a round needs. A robust rule can need more updates than <see cref="Cohort"/> asks
    /// for.
    /// </summary>
    public CohortPlan CohortRules => Training.Robust is { } robust
        ? Cohort with { Minimum = Math.Max(Cohort.Minimum, robust.LeastUpdates) }
        : Cohort;

    /// <summary>The plan and the records inside it. Never change their order, because the plan's hash follows it.
    /// </summary>
    internal IEnumerable<object> Parts() =>
        ((object?[])[this, Model, Training, Training.Server, Training.Robust, Cohort, SecureAggregation, Privacy,
            Evaluation]).OfType<object>();

    // Does not print all properties, because the layout of an untrusted plan can be too large.
    public override string ToString() => $"job {Name}";
}

public enum ModelKind
{
    LogisticRegression = 1,
    Softmax = 2,
    LinearRegression = 3,
    Mlp = 4,
    Cox = 5,

    /// <summary>A program of the hospitals trains the model. Only the program knows what the parameters mean.</summary>
    External = 7,

    /// <summary>No model: the job adds whole numbers that describe patients.</summary>
    Statistics = 6,
}

/// <param name="Features">Names of the inputs, in order.</param>
public sealed record ModelPlan(
    [Setting("The kind of model. logistic-regression: one of two. softmax: one of several classes. linear-regression: "
        + "a number. cox: a time of survival, compared within each hospital only. mlp: a network with hidden "
        + "layers, for any of these but survival. cnn and resnet-18: networks for images, for one of two. See "
        + "docs/images.md. external: a program of the hospitals, for example in PyTorch. See docs/trainers.md.",
        Default = "logistic-regression")]
    ModelKind Kind,
    ImmutableArray<string> Features)
{
    /// <summary>What the model learns. Only a perceptron has a choice.</summary>
    public OutcomeKind Outcome { get; init; } = OutcomeKind.Binary;

    /// <summary>Names of the classes, in the order of their numbers. Empty if the outcome is not a class.</summary>
    public ImmutableArray<string> Classes { get; init; } = [];

    [Setting("mlp only: neurons of each hidden layer, 1 to 65536 each. Left out: one layer of 16. [] makes a linear "
        + "model.", Example = "[16]", Minimum = 1, Maximum = 65_536, Of = ModelKind.Mlp)]
    public ImmutableArray<int> Hidden { get; init; } = [];

    [Setting("mlp only: the function of the hidden neurons, tanh or relu.", Of = ModelKind.Mlp)]
    public Activation Activation { get; init; } = Activation.Tanh;

    /// <summary>The size of 1 in units that people read. It is 1 if the outcome is not a number.</summary>
    public double Unit { get; init; } = 1;

    /// <summary>How the columns of the patients' table become inputs and target, as lines of
    /// <see cref="Preparation"/>. For statistics, the questions. Only the trainer reads them.</summary>
    public ImmutableArray<string> Meaning { get; init; } = [];

    [Setting("How the model's numbers are stored and sent: float64, or float32 for half the size.", Key = "numbers")]
    public ElementType Element { get; init; } = ElementType.Float64;

    /// <summary>Statistics: how many numbers a hospital sends.</summary>
    public int Sums { get; init; }

    [Setting("external only: the name of the hospitals' program that trains the model. Each hospital decides what it "
        + "runs under this name: node.hospital.trainers.", Example = "chest", Of = ModelKind.External)]
    public string Trainer { get; init; } = "";

    [Setting("external only: SHA-256 of the program's files. Hospitals with other files decline the job. 'fedactors "
        + "job submit' fills it in from job.data.trainer.",
        Example = "\"...\"", Key = "sha256", Of = ModelKind.External)]
    public string Program { get; init; } = "";

    [Setting("external only: name and sizes of each tensor, as in [weight 16x3]. Left out, start gives them.",
        Example = "[\"weight 16x3\", \"bias 16\"]", Of = ModelKind.External)]
    public ImmutableArray<string> Tensors { get; init; } = [];

    /// <summary>
    /// A network that the job declares, as text of <see cref="NetworkPlan"/>. Empty for all other models.
    /// </summary>
    public string Network { get; init; } = "";

    /// <summary>Whether a program of the hospitals trains the model, and nobody else knows what it does.</summary>
    public bool IsUnknownProgram => Kind == ModelKind.External && Network.Length == 0;

    /// <summary>Whether the plan leaves nothing open about the model's inputs and target. A program of the hospitals
    /// prepares its inputs itself.</summary>
    public bool IsDecided => Kind == ModelKind.External || Preparation.Of(this).IsDecided;

    /// <summary>Tensors and outcome of the model. They follow from its kind.</summary>
    /// <exception cref="OverflowException">The model is too large.</exception>
    public ModelLayout Layout => Layouts.GetValue(this, plan => plan.OfKind() with { Element = plan.Element });

    // Every hospital asks for the layout in every round. A plan never changes.
    private static readonly ConditionalWeakTable<ModelPlan, ModelLayout> Layouts = [];

    private ModelLayout OfKind() => Kind switch
    {
        ModelKind.LogisticRegression => ModelLayout.Linear([Features.Length], "bias", 1, OutcomeKind.Binary),
        ModelKind.LinearRegression => ModelLayout.Linear([Features.Length], "bias", 1, OutcomeKind.Real),
        ModelKind.Softmax => ModelLayout.Linear(
            [Classes.Length, Features.Length], "biases", Classes.Length, OutcomeKind.Class),
        ModelKind.Mlp => ModelLayout.Dense([Features.Length, .. Hidden, Math.Max(1, Classes.Length)], Outcome),
        ModelKind.Cox => ModelLayout.Linear([Features.Length], "bias", 0, OutcomeKind.Survival),
        ModelKind.External when Network.Length > 0 => NetworkPlan.Started(ModelLayout.Of(Tensors, Outcome, outputs: 1)),
        ModelKind.External => ModelLayout.Of(Tensors, Outcome, Math.Max(1, Classes.Length)),
        ModelKind.Statistics => ModelLayout.Linear([Sums], "", 0, OutcomeKind.Nothing),
        _ => throw new ArgumentOutOfRangeException(nameof(Kind), Kind, "Unknown kind of model."),
    };

    /// <summary>The outcomes that a model of this kind can learn.</summary>
    public static ImmutableArray<OutcomeKind> OutcomesOf(ModelKind kind) => kind switch
    {
        ModelKind.LogisticRegression => [OutcomeKind.Binary],
        ModelKind.Softmax => [OutcomeKind.Class],
        ModelKind.LinearRegression => [OutcomeKind.Real],
        ModelKind.Cox => [OutcomeKind.Survival],
        ModelKind.Mlp => [OutcomeKind.Binary, OutcomeKind.Class, OutcomeKind.Real],
        ModelKind.External => [OutcomeKind.Binary, OutcomeKind.Real],
        ModelKind.Statistics => [OutcomeKind.Nothing],
        _ => throw new ArgumentOutOfRangeException(nameof(kind), kind, "Unknown kind of model."),
    };

    /// <summary>Whether the weights of one model can be used in the other.</summary>
    public bool HasWeightsOf(ModelPlan other) =>
        (Kind, Outcome, Activation) == (other.Kind, other.Outcome, other.Activation)
        && Features.SequenceEqual(other.Features) && Classes.SequenceEqual(other.Classes)
        && Hidden.SequenceEqual(other.Hidden) && Meaning.SequenceEqual(other.Meaning)
        && Tensors.SequenceEqual(other.Tensors);

    // Does not print all properties, because the layout of an untrusted plan can be too large.
    public override string ToString() => $"{Kind} of {Features.Length} inputs";
}

/// <summary>How updates become the next model.</summary>
public enum Algorithm
{
    FedAvg = 1, Newton = 2, FedAvgM = 3, FedProx = 4, FedAdam = 5, FedYogi = 6, FedAdagrad = 7, Scaffold = 8,
    Median = 9, TrimmedMean = 10, Krum = 11, MultiKrum = 12, GeometricMedian = 13, NormBound = 14,

    /// <summary>Adds whole numbers exactly. Only statistics use it.</summary>
    Sum = 15,
}

public static class Algorithms
{
    /// <summary>Whether the algorithm is a robust rule. A robust rule must see each update.</summary>
    public static bool IsRobust(this Algorithm algorithm) => algorithm
        is Algorithm.Median or Algorithm.TrimmedMean or Algorithm.Krum or Algorithm.MultiKrum
        or Algorithm.GeometricMedian or Algorithm.NormBound;
}

public sealed record TrainingPlan(
    [Setting("How updates become the next model. fedavg: local gradient steps, averaged by patients. fedprox, "
        + "scaffold: the same, held near the round's model, or corrected for each hospital's drift. fedavgm, "
        + "fedadam, fedyogi, fedadagrad: the mean update drives an optimiser at the coordinator. newton: gradients "
        + "and Hessians summed, solved at the coordinator. Without secure aggregation, one that a few faulty "
        + "hospitals cannot steer: median, trimmed-mean, krum, multi-krum, geometric-median, norm-bound. See "
        + "docs/strategies.md.", Default = "fedavg")]
    Algorithm Algorithm,
    [Setting("Rounds of training.", Default = "60", Minimum = 1, Maximum = 1_000_000)] int Rounds,
    [Setting("Gradient steps that a hospital takes in a round. newton takes none.",
        Default = "5", Minimum = 1, Maximum = 1_000_000)]
    int LocalSteps,
    [Setting("Length of a gradient step, above 0. auto: 0.5, or less with many inputs, because inputs that repeat "
        + "each other need short steps: 16 divided by the number of inputs. If the target is a number: 2 divided "
        + "by the number of inputs.", Default = "auto", Minimum = 1e-12, Maximum = 1e6, Word = "auto")]
    double LearningRate,
    [Setting("Patients in a gradient step: a number, or full for all.", Default = "full", Minimum = 1, Word = "full")]
    int? BatchSize,
    [Setting("Weight of the penalty (l2/2)|w|^2, added to the sum of all patients' log losses. It does not apply to "
        + "biases.", Default = "1.0", Maximum = 1e12)]
    double L2)
{
    /// <summary>How the hub turns a sum into the next model.</summary>
    public ServerPlan Server { get; init; } = ServerPlan.Plain;

    /// <summary>The plan with a learning rate that suits the model, unless the job gives one.</summary>
    // A step longer than 2/c diverges, where c is the largest curvature of the loss. With n scaled inputs, c is at most
    // n for a squared loss and n/4 for a log loss, and only if all inputs are equal. A log loss has this curvature
    // only near the start, so it gets steps twice as long.
    public TrainingPlan For(ModelPlan model) => LearningRate > 0 ? this : this with
    {
        LearningRate =
            Math.Min(0.5, (model.Outcome == OutcomeKind.Real ? 2.0 : 16.0) / Math.Max(1, model.Features.Length)),
    };

    [Setting("fedprox: weight of (mu/2)|w - w0|^2, added to a hospital's loss. w0 is the round's model.",
        Default = "0.01", Maximum = 1e6)]
    public double ProximalMu { get; init; }

    [Setting("Layers of the model that stay at the hospital, by name: [bias]. Not with newton or scaffold.")]
    public ImmutableArray<string> LocalLayers { get; init; } = [];

    /// <summary>The robust rule that replaces the mean, or null for the mean.</summary>
    public RobustPlan? Robust { get; init; }

    /// <summary>
    /// Count of numbers in one hospital's update. Newton sends the gradient and the packed Hessian. The other
    /// algorithms send the shared layers.
    /// </summary>
    public int UpdateLength(ModelLayout layout) => Algorithm == Algorithm.Newton
        ? checked(layout.Length + PackedUpper.Length(layout.Length))
        : layout.Length
            - layout.Tensors.Where(tensor => LocalLayers.Contains(tensor.Name)).Sum(tensor => tensor.Length);

    /// <summary>
    /// Count of numbers that a hospital keeps between rounds: SCAFFOLD's control variate, or its local layers.
    /// </summary>
    public int OwnLength(ModelLayout layout) => Algorithm == Algorithm.Scaffold
        ? layout.Length
        : layout.Tensors.Where(tensor => LocalLayers.Contains(tensor.Name)).Sum(tensor => tensor.Length);

    /// <summary>Whether hospitals keep numbers of their own between rounds.</summary>
    public bool KeepsOwnState => Algorithm == Algorithm.Scaffold || !LocalLayers.IsEmpty;
}

/// <summary>A robust rule that replaces the weighted mean. It needs plain sums, because it must see each
/// update.</summary>
/// <param name="Rule">One of the robust algorithms.</param>
public sealed record RobustPlan(
    Algorithm Rule,
    [Setting("Robust rules: number of hospitals whose updates may be wrong. trimmed-mean removes this many values at "
        + "each end. krum and multi-krum call this number f.", Default = "1", Maximum = 10_000)]
    int Faulty,
    [Setting("multi-krum: number of updates to average. auto is the number of updates minus faulty minus 2.",
        Default = "auto", Minimum = 1, Maximum = 100_000, Word = "auto")]
    int? Selected,
    [Setting("norm-bound: longest update that is not shortened. auto is the median length of the round's updates.",
        Default = "auto", Minimum = 1e-12, Maximum = 1e12, Word = "auto")]
    double? NormBound)
{
    /// <summary>The rule protects against <see cref="Faulty"/> hospitals only with at least this many updates.
    /// </summary>
    public int LeastUpdates => Rule is Algorithm.Krum or Algorithm.MultiKrum
        ? Math.Max(2 * Faulty + 3, Selected ?? 1)
        : 2 * Faulty + 1;
}

/// <summary>How the coordinator uses the mean update.</summary>
public sealed record ServerPlan(
    [Setting("Step of the coordinator, above 0: fedavgm, fedadam, fedyogi, fedadagrad, scaffold. auto is 0.1 for "
        + "fedadam, fedyogi and fedadagrad, else 1.",
        Default = "auto", Key = "server-learning-rate", Minimum = 1e-9, Maximum = 1e6, Word = "auto")]
    double Rate,
    [Setting("fedavgm: weight of earlier steps in the next one, 0 to below 1.",
        Default = "0.9", Maximum = SettingAttribute.BelowOne)]
    double Momentum,
    [Setting("fedadam, fedyogi: weight of earlier rounds in the mean update, 0 to below 1.",
        Default = "0.9", Maximum = SettingAttribute.BelowOne)]
    double Beta1,
    [Setting("fedadam, fedyogi: weight of earlier rounds in the squared mean update, 0 to below 1.",
        Default = "0.99", Maximum = SettingAttribute.BelowOne)]
    double Beta2,
    [Setting("fedadam, fedyogi, fedadagrad: degree of adaptivity, above 0. A smaller one reacts more to the size of "
        + "each coordinate.", Default = "0.001", Minimum = 1e-12, Maximum = 1e6)]
    double Tau)
{
    /// <summary>Adds the mean update to the model and keeps no state.</summary>
    public static ServerPlan Plain { get; } = new(1, 0, 0, 0, 1);
}

public sealed record CohortPlan(
    [Setting("Minimum number of hospitals in a round's sum. With fewer, the round is repeated.",
        Default = "3", Minimum = 1, Maximum = 100_000)]
    int Minimum,
    [Setting("Share of the hospitals that is invited to a round, above 0 to 1.",
        Default = "1.0", Minimum = 1e-6, Maximum = 1)]
    double Fraction,
    [Setting("Longest time from the opening of a round until its hospitals are fixed. For model.kind = external, 24h "
        + "is the default.", Default = "60s", Minimum = 0.1, Maximum = 30 * SettingAttribute.Day)]
    TimeSpan Deadline,
    [Setting("Hospitals that every round needs.", Default = "[]")] ImmutableArray<HospitalId> Require,
    [Setting("Smallest share of all training patients that a round needs, 0 to 1.", Default = "0", Maximum = 1)]
    double MinimumSampleShare,
    [Setting("Attempts at one round before the job fails. They are counted since the job was last submitted. Waiting "
        + "for absent hospitals is no attempt.", Default = "3", Minimum = 1, Maximum = 1000)]
    int Attempts);

public sealed record SecureAggregationPlan(
    [Setting("Hospitals mask their updates, so that the hub can read only the sum. off: the hub can read every "
        + "update.", Default = "on")]
    bool Enabled,
    [Setting("Bits of the integers in a sum: auto, 32 or 64. auto is 64 for newton, else 32.",
        Default = "auto", Only = new[] { 32, 64 }, Word = "auto")]
    int RingBits,
    [Setting("Largest absolute value of an update's coordinate. A hospital shortens an update that is beyond it: one "
        + "factor for the whole update, so that its direction stays. The round's record says how many hospitals "
        + "did so. The training loss is capped by itself. With newton, the limit is range times weight-cap, divided by "
        + "the hospital's patients.", Default = "8.0", Minimum = 1e-6, Maximum = 1e6)]
    double Range,
    [Setting("Largest number of patients that one hospital counts for in a weighted mean.",
        Default = "4096", Minimum = 1, Maximum = 1 << 24)]
    int WeightCap,
    [Setting("Longest time of each phase after training: keys, shares, masked updates, unmasking.",
        Default = "60s", Minimum = 0.1, Maximum = SettingAttribute.Day)]
    TimeSpan PhaseDeadline);

/// <summary>The metrics that can judge a model. Auto is the first metric for the model's outcome.</summary>
public enum Metric
{
    Auto = 0,
    Auroc = 1,
    Accuracy = 2,
    LogLoss = 3,
    Sensitivity = 4,
    Specificity = 5,
    MacroAuroc = 6,
    Rmse = 7,
    RSquared = 8,
    CIndex = 9,
    PartialLogLoss = 10,
}

/// <summary>Which model is the result of a job.</summary>
public enum KeptModel { Last = 1, Best = 2 }

public sealed record EvaluationPlan(
    [Setting("Number of rounds between two evaluations. The last model is always evaluated.",
        Default = "5", Minimum = 1, Maximum = 1_000_000)]
    int Every,
    [Setting("The metric that tables and plots show, and by which the best model is chosen. Of two: auroc, accuracy, "
        + "log-loss, sensitivity, specificity. Of classes: macro-auroc, accuracy, log-loss. Of a number: rmse, "
        + "r-squared. Of survival: c-index, partial-log-loss (stratified by hospital). auto is the first of the "
        + "target's.", Default = "auto")]
    Metric Metric,
    [Setting("Hospitals also evaluate the model on their own patients, inside the secure sum. A hospital uses its "
        + "test patients. If it has none, it uses its training patients. They evaluate the models that rounds "
        + "every + 1, 2 every + 1, ... start from. Hospitals do not evaluate with plain sums or with a privacy "
        + "mode.", Default = "on")]
    bool ByHospitals = false,
    [Setting("Minimum number of patients for showing the hospitals' combined metrics.",
        Default = "10", Minimum = 1, Maximum = 1_000_000)]
    int MinimumPatients = 1,
    [Setting("Final model of the job: last, or best by the metric that the hospitals calculate. Only a model that the "
        + "hospitals evaluated can be the best. They evaluate the model that a round starts from. So a job with "
        + "keep = best has one more round if rounds is a multiple of every. In this round the hospitals evaluate "
        + "the last model. If they have evaluated no trained model, the job keeps the last one.")]
    KeptModel Keep = KeptModel.Last,
    [Setting("Number of evaluations by hospitals without a better model after which the job stops. off: never.",
        Minimum = 1, Maximum = 1_000_000, Word = "off")]
    int Patience = 0)
{
    [Setting("Probability from which a case counts as positive. auto: the share of positive training patients. A "
        + "simulation uses it for all models that it compares, and model.json contains it. A hub knows the share only "
        + "from the statistics before round 1. The hospitals' own evaluation uses one half.",
        Maximum = 1, Word = "auto")]
    public double? Threshold { get; init; }

    [Setting("The report gives the sensitivity at this specificity.", Minimum = 0.01, Maximum = 0.999)]
    public double Specificity { get; init; } = 0.9;

    [Setting("cox: the model predicts the risk of an event until this time, in the unit of the target's time. auto: a "
        + "round number near the median time of observation.", Minimum = 0.01, Maximum = 9e7, Word = "auto")]
    public double? Horizon { get; init; }

    /// <summary>Whether the hospitals' evaluations decide which model is kept or when the job stops.</summary>
    public bool Selects => Keep == KeptModel.Best || Patience > 0;
}
