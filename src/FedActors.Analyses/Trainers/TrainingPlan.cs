using FedActors.Analyses.Inputs;
using FedActors.Analyses.Models;
using FedActors.Protocol.Settings;

namespace FedActors.Analyses.Trainers;

/// <summary>How updates become the next model.</summary>
public enum Algorithm
{
    FedAvg = 1, Newton = 2, FedAvgM = 3, FedProx = 4, FedAdam = 5, FedYogi = 6, FedAdagrad = 7,

    /// <summary>No training: the job only adds whole numbers. Policies name such jobs in this way.</summary>
    Sum = 15,
}

/// <summary>How a model is trained: <c>job.training</c>.</summary>
public sealed record TrainingPlan(
    [Setting("How updates become the next model. fedavg: local gradient steps, averaged by patients. fedprox: the "
        + "same, held near the round's model. fedavgm, fedadam, fedyogi, fedadagrad: the mean update drives an "
        + "optimiser at each hospital. newton: the exact fit of a regression, as with pooled data. See "
        + "docs/strategies.md. A regression without noise has the default newton.")]
    Algorithm Algorithm = Algorithm.FedAvg,
    [Setting("Rounds of training. newton stops as soon as it has converged; its default limit is 500. The recipe for "
        + "noise has the default 20.", Minimum = 1, Maximum = 1_000_000)]
    int Rounds = 60,
    [Setting("Gradient steps that a hospital takes in a round. newton takes none.", Minimum = 1, Maximum = 1_000_000)]
    int LocalSteps = 5,
    [Setting("Length of a gradient step, above 0. auto: 0.5, or less with many inputs, because inputs that repeat "
        + "each other need short steps: 16 divided by the number of inputs. If the target is a number: 2 divided "
        + "by the number of inputs. With noise for patients, auto chooses the recipe: see docs/privacy.md.",
        Default = "auto", Minimum = 1e-12, Maximum = 1e6, Word = "auto")]
    double LearningRate = 0,
    [Setting("Patients in a gradient step: a number, or full for all.", Default = "full", Minimum = 1, Word = "full")]
    int? BatchSize = null,
    [Setting("Weight of the penalty (l2/2)|w|^2, added to the sum of all patients' log losses. It does not apply to "
        + "biases.", Default = "1.0", Maximum = 1e12)]
    double L2 = 1)
{
    /// <summary>The default limit of an exact fit. Newton needs about 7 rounds, L-BFGS can need hundreds.</summary>
    public const int RoundsOfExactFit = 500;

    /// <summary>The default steps of the recipe for noise.</summary>
    public const int RoundsOfRecipe = 20;

    /// <summary>For a job that only tests a finished model.</summary>
    public static TrainingPlan None { get; } = new(Algorithm.Sum, Rounds: 0, L2: 0);

    [Setting("fedprox: weight of (mu/2)|w - w0|^2, added to a hospital's loss. w0 is the round's model.",
        Maximum = 1e6)]
    public double ProximalMu { get; init; } = 0.01;

    [Setting("Size of the global step, above 0: fedavgm, fedadam, fedyogi, fedadagrad. auto is 1 for fedavgm, else "
        + "0.1.", Default = "auto", Minimum = 1e-9, Maximum = 1e6, Word = "auto")]
    public double ServerLearningRate { get; init; }

    [Setting("fedavgm: weight of earlier steps in the next one, 0 to below 1.", Maximum = SettingAttribute.BelowOne)]
    public double Momentum { get; init; } = 0.9;

    [Setting("fedadam, fedyogi: weight of earlier rounds in the mean update, 0 to below 1.",
        Maximum = SettingAttribute.BelowOne)]
    public double Beta1 { get; init; } = 0.9;

    [Setting("fedadam, fedyogi: weight of earlier rounds in the squared mean update, 0 to below 1.",
        Maximum = SettingAttribute.BelowOne)]
    public double Beta2 { get; init; } = 0.99;

    [Setting("fedadam, fedyogi, fedadagrad: degree of adaptivity, above 0. A smaller one reacts more to the size of "
        + "each coordinate.", Minimum = 1e-12, Maximum = 1e6)]
    public double Tau { get; init; } = 0.001;

    /// <summary>The global step size. It alone sets the length of an adaptive step, so the adaptive algorithms have
    /// a smaller default.</summary>
    public double ChooseServerRate()
    {
        if (ServerLearningRate > 0)
            return ServerLearningRate;
        return Algorithm is Algorithm.FedAdam or Algorithm.FedYogi or Algorithm.FedAdagrad ? 0.1 : 1;
    }

    /// <summary>The plan with a learning rate that suits the model, unless the job gives one.</summary>
    /// <param name="squaredLength">Of a row's inputs. Null: each input adds 1.</param>
    public TrainingPlan For(ModelPlan model, double? squaredLength = null)
    {
        if (LearningRate > 0)
            return this;

        // A step longer than 2/c diverges, where c is the largest curvature of the loss. With n scaled inputs, c is at
        // most n for a squared loss and n/4 for a log loss, and only if all inputs are equal. A log loss has this
        // curvature only near the start, so it gets steps twice as long.
        var reach = model.Outcome == OutcomeKind.Real ? 2.0 : 16.0;
        var inputs = Math.Max(1, squaredLength ?? model.Features.Length);
        return this with { LearningRate = Math.Min(0.5, reach / inputs) };
    }
}
