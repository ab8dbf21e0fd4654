using System.Collections.Immutable;
using FedActors.Core.Quantization;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Settings;
using FedActors.Tables.Faults;

namespace FedActors.Learning.Models;

/// <summary>What a job says about its model: <c>job.model</c>.</summary>
public sealed record ModelSettings : IStartSection
{
    /// <summary>The size of the one hidden layer of a perceptron that lists none.</summary>
    public const int DefaultNeurons = 16;

    /// <summary>The Python environment of a job that names none.</summary>
    public const string DefaultEnvironment = "default";

    [Setting("The kind of model. logistic-regression: yes or no. softmax: one of several classes. linear-regression: "
        + "a number. cox: a survival time, compared within each hospital only. mlp: a network with hidden "
        + "layers, for any of these but survival. torch: a PyTorch network, see docs/research/pytorch.md. script: your "
        + "own training loop, see docs/research/scripts.md.")]
    [Caption("Model type")]
    public ModelKind Kind { get; init; } = ModelKind.LogisticRegression;

    [Setting("mlp only: the number of neurons in each hidden layer, 1 to 65536 each. Defaults to one layer of 16, and "
        + "[] gives a linear model.", Example = "[16]", Minimum = 1, Maximum = 65_536, OnlyFor = "mlp")]
    [Caption("Hidden layer sizes")]
    public ImmutableArray<int>? Hidden { get; init; }

    [Setting("mlp only: the activation function of the hidden neurons, tanh or relu.", OnlyFor = "mlp")]
    [Caption("Activation function")]
    public Activation Activation { get; init; } = Activation.Tanh;

    [Setting("How the model's numbers are stored and sent: float64, or float32 for half the size.")]
    [Caption("Weight precision", IsTechnical = true)]
    public ElementType Numbers { get; init; } = ElementType.Float64;

    /// <inheritdoc cref="ModelPlan.Run"/>
    [Caption("Entry script")]
    public string Run { get; init; } = "";

    /// <summary>As <see cref="ModelPlan.Tensors"/>. The client takes them from the file with the weights.</summary>
    [Caption(CaptionAttribute.Elsewhere)]
    public ImmutableArray<string> Tensors { get; init; } = [];

    [Setting("script only: the tensors that hold running statistics, such as those of BatchNorm. * stands for any "
        + "text. They become plain weighted means. secure-aggregation.range and server optimisers do not apply to "
        + "them.", OnlyFor = "script")]
    [Caption("Tensors with running statistics")]
    public ImmutableArray<string> Statistics { get; init; } = ModelPlan.DefaultStatistics;

    /// <inheritdoc cref="ModelPlan.Settings"/>
    [Caption("Script settings")]
    public ImmutableArray<string> Settings { get; init; } = [];

    [Setting("torch and script only: the name of the hospitals' Python environment, in node.hospital.environments. "
        + "If omitted, the one named default is used.", Example = "gpu", OnlyFor = "torch or script")]
    [Caption("Python environment")]
    public string? Environment { get; init; }

    /// <summary>The client takes it from <c>model.file</c>.</summary>
    [Caption(CaptionAttribute.Elsewhere)]
    public NetworkDescription? Network { get; init; }

    public bool RunsScript() => Kind == ModelKind.Script;

    public bool RunsNetwork() => Kind == ModelKind.Torch;

    public IStartSection WithNetwork(NetworkDescription network) => this with { Network = network };

    public IScriptSection WithScript(TrainingScript script) =>
        this with { Run = script.Run, Settings = script.Settings };

    public IStartSection WithTensors(ImmutableArray<string> tensors, ElementType numbers) =>
        this with { Tensors = tensors, Numbers = numbers };

    /// <summary>The model without inputs and target.</summary>
    /// <exception cref="FaultException">A key belongs to another kind of model.</exception>
    public ModelPlan ToPlan()
    {
        if (Kind != ModelKind.Mlp && Hidden is not null)
            throw SettingFault.Forbid("model.hidden", "only an mlp has hidden layers");
        if (Kind != ModelKind.Script && FindScriptOnlyKey() is { } key)
            throw SettingFault.Forbid($"model.{key}", "the model is not a script");
        if (Kind != ModelKind.Torch && Network is not null)
            throw SettingFault.Forbid("model.file", "the model is not a PyTorch network");

        var model = new ModelPlan(Kind, []) { Outcome = ModelTraits.Of(Kind).Outcomes[0], Element = Numbers };
        return Kind switch
        {
            ModelKind.Mlp => model with { Hidden = Hidden ?? [DefaultNeurons], Activation = Activation },
            ModelKind.Torch => model with
            {
                Network = RequireNetwork(),
                Environment = Environment ?? DefaultEnvironment,
                Tensors = Tensors,
            },
            ModelKind.Script => model with
            {
                Run = Run,
                Environment = Environment ?? DefaultEnvironment,
                Tensors = Tensors,
                Statistics = Statistics,
                Settings = Settings,
            },
            _ => model,
        };
    }

    private NetworkDescription RequireNetwork()
    {
        if (Network?.IsValid() == true && Numbers == ElementType.Float32)
            return Network;
        throw SettingFault.Refuse(InputFaults.MissingKey, "model.file", "The job does not describe a valid network.",
            "Specify the file that the Python package wrote. See docs/research/pytorch.md.");
    }

    private string? FindScriptOnlyKey() => this switch
    {
        { Run.Length: > 0 } => "run",
        { Environment: not null, Network: null } => "environment",
        { Tensors.IsEmpty: false, Network: null } => "tensors",
        { Settings.IsEmpty: false } => "settings",
        _ => null,
    };
}
