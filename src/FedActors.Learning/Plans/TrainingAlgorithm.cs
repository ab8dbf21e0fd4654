using System.Text.Json.Serialization;
using FedActors.Core.Settings;
using FedActors.Learning.DpAuto;
using FedActors.Learning.DpSgd;
using FedActors.Learning.FedAvg;
using FedActors.Learning.FedSgd;
using FedActors.Learning.Models;
using FedActors.Learning.Newton;
using FedActors.Protocol.Settings;

namespace FedActors.Learning.Plans;

/// <summary>How a model is trained: <c>job.training</c>. Each algorithm is a record with its own keys and defaults.
/// </summary>
/// <param name="Rounds">The most rounds that improve the model.</param>
[Setting(
    "How the model is trained. Each algorithm has its own keys. With differential privacy, the default is dp-auto. "
    + "Without it, the default is newton for a regression or a linear probe, fedsgd for any other torch model with at "
    + "most a million trainable parameters, and otherwise fedavg. A torch model also gets fedavg if the job sets "
    + "rounds or epochs. See docs/research/training.md.")]
[JsonPolymorphic(TypeDiscriminatorPropertyName = "algorithm")]
[JsonDerivedType(typeof(NewtonSettings), "newton")]
[JsonDerivedType(typeof(DpAutoSettings), "dp-auto")]
[JsonDerivedType(typeof(DpSgdSettings), "dp-sgd")]
[JsonDerivedType(typeof(FedAvgSettings), "fedavg")]
[JsonDerivedType(typeof(FedSgdSettings), "fedsgd")]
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
        var isSmallNetwork =
            model.Network is not null && model.ToPlan().Layout.Length <= FedSgdSettings.MaxDefaultParameters;
        return isSmallNetwork && !setsLength ? new FedSgdSettings() : new FedAvgSettings();
    }

    /// <summary>The algorithm with its defaults for this privacy mode.</summary>
    public virtual TrainingAlgorithm WithDefaults(PrivacyMode mode) => this;

    /// <summary>The algorithm with the settings that it leaves to the model's inputs.</summary>
    /// <param name="squaredLength">Of a row's inputs. Null: each input adds 1.</param>
    public virtual TrainingAlgorithm WithModelDefaults(ModelPlan model, double? squaredLength = null) => this;

    private sealed record NoTraining() : TrainingAlgorithm(Rounds: 0);
}
