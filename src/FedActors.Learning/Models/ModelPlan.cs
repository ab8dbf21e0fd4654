using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using FedActors.Core.Quantization;
using FedActors.Protocol.Settings;
using FedActors.Protocol.Text;
using FedActors.Statistics.Evaluation.TimeToEvent;
using FedActors.Tables.Designs;
using FedActors.Tables.Inputs;

namespace FedActors.Learning.Models;

/// <summary>The kinds of model that a job can train.</summary>
public enum ModelKind
{
    LogisticRegression = 1,
    Softmax = 2,
    LinearRegression = 3,
    [Caption("multilayer perceptron")] Mlp = 4,
    Cox = 5,

    /// <summary>A script that travels with the job trains the model. Only it knows what the weights mean.</summary>
    [Caption("defined by the script")] Script = 7,

    /// <summary>A graph of tensor operations that travels with the job. The hospitals' runner computes it.</summary>
    [Caption("PyTorch network")] Torch = 8,
}

/// <summary>The abilities of a kind of model.</summary>
/// <param name="Outcomes">The outcomes that the model can learn.</param>
/// <param name="HasHessian">Whether the model is a regression, which has an exact fit.</param>
/// <param name="IsAdditive">Whether the loss is a sum over patients. Only then can a trainer limit the contribution of
/// one patient.</param>
internal sealed record ModelTraits(ImmutableArray<OutcomeKind> Outcomes, bool HasHessian, bool IsAdditive)
{
    public static ModelTraits Of(ModelKind kind) => kind switch
    {
        ModelKind.LogisticRegression => new([OutcomeKind.Binary], HasHessian: true, IsAdditive: true),
        ModelKind.Softmax => new([OutcomeKind.Class], HasHessian: true, IsAdditive: true),
        ModelKind.LinearRegression => new([OutcomeKind.Real], HasHessian: true, IsAdditive: true),
        ModelKind.Cox => new([OutcomeKind.Survival], HasHessian: true, IsAdditive: false),
        ModelKind.Mlp =>
            new([OutcomeKind.Binary, OutcomeKind.Class, OutcomeKind.Real], HasHessian: false, IsAdditive: true),
        ModelKind.Torch => new(
            [OutcomeKind.Binary, OutcomeKind.Class, OutcomeKind.Real, OutcomeKind.Nothing],
            HasHessian: false, IsAdditive: true),
        ModelKind.Script => new(
            [OutcomeKind.Binary, OutcomeKind.Class, OutcomeKind.Labels, OutcomeKind.Real, OutcomeKind.Nothing],
            HasHessian: false, IsAdditive: true),
        _ => throw new ArgumentOutOfRangeException(nameof(kind), kind, "Unknown kind of model."),
    };
}

/// <summary>A model without its weights. Each node derives it from the job's settings, its dictionary and its sums.
/// </summary>
/// <param name="Features">Names of the inputs, in order.</param>
public sealed record ModelPlan(ModelKind Kind, ImmutableArray<string> Features)
{
    /// <summary>What the model learns. Only perceptrons and scripts have a choice.</summary>
    public OutcomeKind Outcome { get; init; } = OutcomeKind.Binary;

    /// <summary>Names of the classes or labels, in the order of their numbers. Empty for other outcomes.</summary>
    public ImmutableArray<string> Classes { get; init; } = [];

    /// <summary>For a perceptron: the neurons of each hidden layer.</summary>
    public ImmutableArray<int> Hidden { get; init; } = [];

    public Activation Activation { get; init; } = Activation.Tanh;

    /// <summary>The scale of a numeric target: one unit of the model's output, in the target's original unit. 1 for
    /// other outcomes.</summary>
    public double Unit { get; init; } = 1;

    /// <summary>How the columns of the patients' table become inputs and target. <see cref="With"/> sets it.</summary>
    public ModelDesign Design { get; private init; } = ModelDesign.None;

    /// <summary>The image encoders that a model of version 4.0 lists, as JSON. Its hash covers them.</summary>
    internal string? Encoders { get; init; }

    public ElementType Element { get; init; } = ElementType.Float64;

    /// <summary>For a script: the file that starts. A model's description does not have it.</summary>
    public string Run { get; init; } = "";

    /// <summary>For a script or a network: name and sizes of each trained tensor, as in <c>weight 16x3</c>.
    /// </summary>
    public ImmutableArray<string> Tensors { get; init; } = [];

    /// <summary>The settings for the script, as texts of <see cref="ScriptSetting"/>, sorted by
    /// key.</summary>
    public ImmutableArray<string> Settings { get; init; } = [];

    /// <summary>Whether a script trains the model, and nobody else knows what it does.</summary>
    public bool IsScript => Kind == ModelKind.Script;

    /// <summary>Null unless the model is a PyTorch network.</summary>
    public NetworkDescription? Network { get; init; }

    /// <summary>The name of the hospitals' Python environment that computes the model.</summary>
    public string Environment { get; init; } = ModelSettings.DefaultEnvironment;

    public bool IsNetwork => Kind == ModelKind.Torch;

    /// <summary>Whether the job trains this network as a <see cref="LinearProbe"/>. That also depends on its algorithm.
    /// </summary>
    public bool IsProbe { get; init; }

    /// <summary>Whether the runner computes the model's gradients.</summary>
    public bool IsGeneralNetwork => IsNetwork && !IsProbe;

    /// <summary>Whether the node computes the model in its own process.</summary>
    public bool IsBuiltIn => !IsScript && !IsNetwork;

    /// <summary>The number of a built-in model's features without its missing-value indicators. A private model has one
    /// for every input, and most of them are always 0.</summary>
    public int CountRequestedFeatures() => Features.Length - Design.Marked.Length;

    /// <summary>Whether the model is trained as a regression, whose logits or predictions are linear in its inputs.
    /// </summary>
    public bool IsLinear => IsProbe || IsBuiltIn && Kind != ModelKind.Mlp;

    /// <summary>The model that the node's own code trains. For a linear probe, that is the regression on its features,
    /// which has the same weights. Any other model is returned as it is.</summary>
    /// <remarks>The design of a probe must have its declarations.</remarks>
    public ModelPlan AsTableModel() =>
        IsProbe ? TableModels.GetValue(this, plan => plan.Network!.Probe!.PlanRegression(plan.Design)) : this;

    /// <summary>Whether the decision threshold is the mean predicted risk instead of the prevalence. A loss that
    /// weights the cases would otherwise make nearly everybody positive.</summary>
    /// <param name="configured">The job's own threshold; null if it has none.</param>
    public bool ThresholdFollowsRisks(double? configured) =>
        configured is null && Network is { Loss: not null, Outcome: OutcomeKind.Binary };

    /// <summary>The index range of the biases that are added to the logits, one for each output. Null unless the model
    /// predicts risks and has such weights.</summary>
    public Range? FindIntercepts()
    {
        if (IsScript || Outcome is not (OutcomeKind.Binary or OutcomeKind.Class))
            return null;
        if (!IsGeneralNetwork)
            return ^Math.Max(1, Classes.Length)..;
        var tensor = Layout.Tensors.FirstOrDefault(modelTensor => modelTensor.Name == Network!.Intercepts);
        return tensor?.Length == Network!.Outputs ? tensor.Offset..(tensor.Offset + tensor.Length) : null;
    }

    /// <summary>Whether the model's inputs and target are fully determined. Always true for a script, which prepares
    /// its inputs itself.</summary>
    public bool IsDecided => IsScript || Design.IsDecided;

    /// <summary>The names of BatchNorm's running statistics in PyTorch and in Keras.</summary>
    public static ImmutableArray<string> DefaultStatistics { get; } =
        ["*running_mean", "*running_var", "*moving_mean*", "*moving_variance*"];

    /// <summary>For a script: patterns for the tensors that hold running statistics.</summary>
    public ImmutableArray<string> Statistics { get; init; } = DefaultStatistics;

    /// <summary>Tensors and outcome of the model. They follow from its kind.</summary>
    /// <exception cref="OverflowException">The model is too large.</exception>
    public ModelLayout Layout => Layouts.GetValue(this, plan => plan.CreateLayout());

    // Every hospital asks for the layout in every round. A plan never changes.
    private static readonly ConditionalWeakTable<ModelPlan, ModelLayout> Layouts = [];
    private static readonly ConditionalWeakTable<ModelPlan, ModelPlan> TableModels = [];

    private ModelLayout CreateLayout()
    {
        var layout = CreateLayoutForKind() with { Element = Element };
        return Kind == ModelKind.Script ? layout.WithStatisticsMarked(Statistics) : layout;
    }

    private ModelLayout CreateLayoutForKind() => Kind switch
    {
        ModelKind.Mlp => ModelLayout.Dense([Features.Length, .. Hidden, Math.Max(1, Classes.Length)], Outcome),
        ModelKind.Script or ModelKind.Torch => ModelLayout.Parse(Tensors, Outcome, Math.Max(1, Classes.Length)),
        _ => ModelLayout.Linear(ModelTraits.Of(Kind).Outcomes.Single(), Features.Length, Classes.Length),
    };

    /// <summary>The built-in regression of this design.</summary>
    public static ModelPlan PlanRegression(ModelDesign design) =>
        new ModelPlan(EnumText.Parse<ModelKind>(ModelMetadata.NameRegression(design.Target.Kind!.Value)), [])
            .With(design);

    /// <summary>Counts the weights of a built-in model without creating its layout, which may be huge.</summary>
    public double CountWeights()
    {
        double weights = 0;
        double inputs = Features.Length;
        foreach (var outputs in Hidden.Add(Math.Max(1, Classes.Length)))
        {
            weights += (inputs + 1) * outputs;
            inputs = outputs;
        }
        return weights;
    }

    /// <summary>What the other projects may know of this model.</summary>
    /// <inheritdoc cref="Layout" path="/exception"/>
    public ModelMetadata ToMetadata() => new(EnumText.Of(Kind), Design, Outcome, Layout)
    {
        Script = IsScript ? new TrainingScript(Run, Settings) : null,
        Network = Network,
        IsProbe = IsProbe,
        Environment = Environment,
    };

    /// <summary>Null unless a finished Cox model predicts risks.</summary>
    public BaselineHazard? Baseline { get; init; }

    /// <summary>The model with these inputs and this target.</summary>
    public ModelPlan With(ModelDesign design) => this with
    {
        Design = design,
        Features = [.. design.Features.Select(feature => feature.Name)],
        Outcome = design.Target.Kind ?? Outcome,
        Classes = design.Target.Classes,
        Unit = design.Target.Scale ?? 1,
    };

    /// <summary>Whether the weights of one model can be used in the other.</summary>
    public bool HasCompatibleWeights(ModelPlan other) =>
        (Kind, Outcome, Activation) == (other.Kind, other.Outcome, other.Activation)
        && Features.SequenceEqual(other.Features) && Classes.SequenceEqual(other.Classes)
        && Hidden.SequenceEqual(other.Hidden) && Design.IsSameAs(other.Design)
        && Tensors.SequenceEqual(other.Tensors)
        && Network?.Sha256 == other.Network?.Sha256;

    // Does not print all properties, because the layout of an untrusted plan can be too large.
    public override string ToString() => $"{Kind} of {Features.Length} inputs";
}
