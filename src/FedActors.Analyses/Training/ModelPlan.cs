using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Settings;

namespace FedActors.Analyses.Training;

public enum ModelKind
{
    LogisticRegression = 1,
    Softmax = 2,
    LinearRegression = 3,
    Mlp = 4,
    Cox = 5,

    /// <summary>A program of the hospitals trains the model. Only the program knows what the parameters mean.</summary>
    External = 7,

    /// <summary>The job trains no model.</summary>
    None = 6,
}

/// <summary>The abilities of a kind of model.</summary>
/// <param name="Outcomes">The outcomes that the model can learn.</param>
/// <param name="HasHessian">Whether the model is a regression, which has an exact fit.</param>
/// <param name="IsAdditive">Whether the loss is a sum over patients. Only then can a trainer limit the contribution of
/// one patient.</param>
public sealed record ModelTraits(ImmutableArray<OutcomeKind> Outcomes, bool HasHessian, bool IsAdditive)
{
    public static ModelTraits Of(ModelKind kind) => kind switch
    {
        ModelKind.LogisticRegression => new([OutcomeKind.Binary], HasHessian: true, IsAdditive: true),
        ModelKind.Softmax => new([OutcomeKind.Class], HasHessian: true, IsAdditive: true),
        ModelKind.LinearRegression => new([OutcomeKind.Real], HasHessian: true, IsAdditive: true),
        ModelKind.Cox => new([OutcomeKind.Survival], HasHessian: true, IsAdditive: false),
        ModelKind.Mlp =>
            new([OutcomeKind.Binary, OutcomeKind.Class, OutcomeKind.Real], HasHessian: false, IsAdditive: true),
        ModelKind.External => new(
            [OutcomeKind.Binary, OutcomeKind.Class, OutcomeKind.Labels, OutcomeKind.Real, OutcomeKind.Nothing],
            HasHessian: false, IsAdditive: true),
        ModelKind.None => new([OutcomeKind.Nothing], HasHessian: false, IsAdditive: true),
        _ => throw new ArgumentOutOfRangeException(nameof(kind), kind, "Unknown kind of model."),
    };
}

/// <param name="Features">Names of the inputs, in order.</param>
public sealed record ModelPlan(
    [Setting("The kind of model. logistic-regression: yes or no. softmax: one of several classes. linear-regression: "
        + "a number. cox: a time of survival, compared within each hospital only. mlp: a network with hidden "
        + "layers, for any of these but survival. external: a program of the hospitals, for example in PyTorch. See "
        + "docs/trainers.md.",
        Default = "logistic-regression")]
    ModelKind Kind,
    ImmutableArray<string> Features)
{
    /// <summary>What the model learns. Only perceptrons and programs have a choice.</summary>
    public OutcomeKind Outcome { get; init; } = OutcomeKind.Binary;

    /// <summary>Names of the classes or labels, in the order of their numbers. Empty for other outcomes.</summary>
    public ImmutableArray<string> Classes { get; init; } = [];

    [Setting("mlp only: neurons of each hidden layer, 1 to 65536 each. Left out: one layer of 16. [] makes a linear "
        + "model.", Example = "[16]", Minimum = 1, Maximum = 65_536, Of = ModelKind.Mlp)]
    public ImmutableArray<int> Hidden { get; init; } = [];

    [Setting("mlp only: the function of the hidden neurons, tanh or relu.", Of = ModelKind.Mlp)]
    public Activation Activation { get; init; } = Activation.Tanh;

    /// <summary>The size of 1 in units that people read. It is 1 if the outcome is not a number.</summary>
    public double Unit { get; init; } = 1;

    /// <summary>How the columns of the patients' table become inputs and target, as lines of
    /// <see cref="Preparation"/>. Only analyses and trainers read them.</summary>
    public ImmutableArray<string> Meaning { get; init; } = [];

    [Setting("How the model's numbers are stored and sent: float64, or float32 for half the size.", Key = "numbers")]
    public ElementType Element { get; init; } = ElementType.Float64;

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

    /// <summary>The settings for the hospitals' program, as texts of <see cref="ProgramSetting"/>, sorted by
    /// key.</summary>
    public ImmutableArray<string> Settings { get; init; } = [];

    /// <summary>Whether a program of the hospitals trains the model, and nobody else knows what it does.</summary>
    public bool IsProgram => Kind == ModelKind.External;

    /// <summary>Whether the plan leaves nothing open about the model's inputs and target. A program of the hospitals
    /// prepares its inputs itself.</summary>
    public bool IsDecided => Kind == ModelKind.External || Preparation.Of(this).IsDecided;

    /// <summary>The names of BatchNorm's running statistics in PyTorch and in Keras.</summary>
    public static ImmutableArray<string> UsualStatistics { get; } =
        ["*running_mean", "*running_var", "*moving_mean*", "*moving_variance*"];

    [Setting("external only: the tensors that hold running statistics, such as those of BatchNorm. * stands for any "
        + "text. They become plain weighted means. secure-aggregation.range and server optimisers do not apply to "
        + "them. With noise, they keep their start values.", Of = ModelKind.External)]
    public ImmutableArray<string> Statistics { get; init; } = UsualStatistics;

    /// <summary>Tensors and outcome of the model. They follow from its kind.</summary>
    /// <exception cref="OverflowException">The model is too large.</exception>
    public ModelLayout Layout => Layouts.GetValue(this, plan => plan.CreateLayout());

    // Every hospital asks for the layout in every round. A plan never changes.
    private static readonly ConditionalWeakTable<ModelPlan, ModelLayout> Layouts = [];

    private ModelLayout CreateLayout()
    {
        var layout = OfKind() with { Element = Element };
        return Kind == ModelKind.External ? layout.MarkStatistics(Statistics) : layout;
    }

    private ModelLayout OfKind() => Kind switch
    {
        ModelKind.LogisticRegression => ModelLayout.Linear([Features.Length], "bias", 1, OutcomeKind.Binary),
        ModelKind.LinearRegression => ModelLayout.Linear([Features.Length], "bias", 1, OutcomeKind.Real),
        ModelKind.Softmax => ModelLayout.Linear(
            [Classes.Length, Features.Length], "biases", Classes.Length, OutcomeKind.Class),
        ModelKind.Mlp => ModelLayout.Dense([Features.Length, .. Hidden, Math.Max(1, Classes.Length)], Outcome),
        ModelKind.Cox => ModelLayout.Linear([Features.Length], "bias", 0, OutcomeKind.Survival),
        ModelKind.External => ModelLayout.Of(Tensors, Outcome, Math.Max(1, Classes.Length)),
        ModelKind.None => ModelLayout.Linear([0], "", 0, OutcomeKind.Nothing),
        _ => throw new ArgumentOutOfRangeException(nameof(Kind), Kind, "Unknown kind of model."),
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
