using FedActors.Core.Settings;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Protocol.Settings;
using FedActors.Tables.Inputs;

namespace FedActors.Learning.FedAvg;

/// <summary>An algorithm in which each hospital takes gradient steps, and the mean of their updates gives the next
/// model.</summary>
public abstract record LocalSgdSettings() : TrainingAlgorithm(Rounds: 60)
{
    internal const string MeaningOfRate = "Size of a gradient step, above 0. auto: 0.5, or less with many inputs, "
        + "because redundant inputs need small steps: 16 divided by the number of inputs. If the target "
        + "is a number: 2 divided by the number of inputs. For torch, see docs/research/pytorch.md.";

    [Setting("Gradient steps that a hospital takes in a round. auto: 5, and 1 in mode patient-distributed.",
        IsAutomatic = true, Minimum = 1, Maximum = 1_000_000)]
    [Caption("Gradient steps per round")]
    public int LocalSteps { get; init; } = 5;

    [Setting(MeaningOfRate, Minimum = 1e-12, Maximum = 1e6, Word = "auto")]
    [Caption("Learning rate")]
    public double LearningRate { get; init; }

    [Setting(MeaningOfL2, Maximum = 1e12)]
    [Caption("Ridge penalty")]
    public double L2 { get; init; } = 1;

    public sealed override double Penalty => L2;

    /// <summary>The patients in a step; null for all.</summary>
    public virtual int? MiniBatchSize => null;

    /// <summary>The weight of the proximal term, which pulls each step back to the round's model.</summary>
    public virtual double ProximalWeight => 0;

    /// <summary>The server optimiser. Each hospital applies it to the mean update.</summary>
    public virtual IServerOptimizer CreateServerOptimizer() => new FedAvgServerOptimizer();

    /// <inheritdoc/>
    /// <remarks>Shared noise needs a secure sum after each step. The steps in all stay the same.</remarks>
    public sealed override TrainingAlgorithm WithDefaults(PrivacyMode mode) =>
        mode == PrivacyMode.PatientDistributed ? this with { Rounds = Rounds * LocalSteps, LocalSteps = 1 } : this;

    public sealed override TrainingAlgorithm WithModelDefaults(ModelPlan model, double? squaredLength = null)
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
