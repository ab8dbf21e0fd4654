namespace FedActors;

/// <summary>The kind of model that a <see cref="TrainingJob"/> trains.</summary>
public sealed class ModelType
{
    private ModelType(string kind) => Kind = kind;

    /// <summary>Predicts the probability of a binary outcome.</summary>
    public static ModelType LogisticRegression { get; } = new("logistic-regression");

    /// <summary>Predicts one of several classes, by multinomial logistic regression.</summary>
    public static ModelType Softmax { get; } = new("softmax");

    /// <summary>Predicts a number.</summary>
    public static ModelType LinearRegression { get; } = new("linear-regression");

    internal string Kind { get; }

    internal IReadOnlyList<int>? HiddenLayers { get; private init; }

    internal string? TimeColumn { get; private init; }

    /// <summary>The built-in multilayer perceptron, which predicts a binary outcome, a class or a number.</summary>
    /// <param name="hiddenLayers">The number of units in each hidden layer, from 1 to 65,536. The default is one layer
    /// of 16.</param>
    public static ModelType NeuralNetwork(params int[] hiddenLayers) =>
        new("mlp") { HiddenLayers = hiddenLayers is [] ? null : [.. hiddenLayers] };

    /// <summary>A Cox proportional hazards model, stratified by hospital. The job's target is the event.</summary>
    /// <param name="timeColumn">The column with the time until the event or the end of follow-up.</param>
    public static ModelType Cox(string timeColumn)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(timeColumn);
        return new ModelType("cox") { TimeColumn = timeColumn };
    }

    /// <summary>Returns the model's kind as a job file spells it.</summary>
    public override string ToString() => Kind;
}
