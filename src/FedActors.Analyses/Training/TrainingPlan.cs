using System.Collections.Immutable;
using FedActors.Protocol.Settings;

namespace FedActors.Analyses.Training;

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

    /// <summary>The coordinator's step if the job gives none. The rate alone sets the length of an adaptive step, so
    /// the adaptive algorithms need a smaller rate.</summary>
    public static double DefaultServerRate(this Algorithm algorithm) =>
        algorithm is Algorithm.FedAdam or Algorithm.FedYogi or Algorithm.FedAdagrad ? 0.1 : 1;
}

public sealed record TrainingPlan(
    [Setting("How updates become the next model. fedavg: local gradient steps, averaged by patients. fedprox, "
        + "scaffold: the same, held near the round's model, or corrected for each hospital's drift. fedavgm, "
        + "fedadam, fedyogi, fedadagrad: the mean update drives an optimiser at the coordinator. newton: the exact "
        + "fit of a regression, as with pooled data. Without secure aggregation, one that a few faulty "
        + "hospitals cannot steer: median, trimmed-mean, krum, multi-krum, geometric-median, norm-bound. See "
        + "docs/strategies.md. A regression without noise has the default newton.", Default = "fedavg")]
    Algorithm Algorithm,
    [Setting("Rounds of training. newton stops as soon as it has converged; its default limit is 500.",
        Default = "60", Minimum = 1, Maximum = 1_000_000)]
    int Rounds,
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
    /// <summary>The default limit of an exact fit. Newton needs about 7 rounds, L-BFGS can need hundreds.</summary>
    public const int RoundsOfExactFit = 500;

    /// <summary>No training: a single sum. The privacy ledger counts it as one round of one step.</summary>
    public static TrainingPlan OneSum { get; } =
        new(Algorithm.Sum, Rounds: 1, LocalSteps: 1, LearningRate: 1, BatchSize: null, L2: 0);

    /// <summary>How the hub turns a sum into the next model.</summary>
    public ServerPlan Server { get; init; } = ServerPlan.Plain;

    /// <summary>The plan with a learning rate that suits the model, unless the job gives one.</summary>
    /// <param name="squaredLength">Of a row's inputs. Null: each input adds 1.</param>
    // A step longer than 2/c diverges, where c is the largest curvature of the loss. With n scaled inputs, c is at most
    // n for a squared loss and n/4 for a log loss, and only if all inputs are equal. A log loss has this curvature
    // only near the start, so it gets steps twice as long.
    public TrainingPlan For(ModelPlan model, double? squaredLength = null) => LearningRate > 0 ? this : this with
    {
        LearningRate = Math.Min(0.5,
            (model.Outcome == OutcomeKind.Real ? 2.0 : 16.0) / Math.Max(1, squaredLength ?? model.Features.Length)),
    };

    [Setting("fedprox: weight of (mu/2)|w - w0|^2, added to a hospital's loss. w0 is the round's model.",
        Default = "0.01", Maximum = 1e6)]
    public double ProximalMu { get; init; }

    [Setting("Layers of the model that stay at the hospital, by name: [bias]. Not with newton or scaffold.")]
    public ImmutableArray<string> LocalLayers { get; init; } = [];

    /// <summary>The robust rule that replaces the mean, or null for the mean.</summary>
    public RobustPlan? Robust { get; init; }

    /// <summary>Count of numbers in one hospital's update: those of the shared layers.</summary>
    public int UpdateLength(ModelLayout layout) =>
        layout.Length - layout.Tensors.Where(tensor => LocalLayers.Contains(tensor.Name)).Sum(tensor => tensor.Length);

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
