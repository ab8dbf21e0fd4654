using FedActors.Learning.Models;
using FedActors.Protocol.Text;
using FedActors.Tables.Designs;
using FedActors.Tables.Formulas;
using FedActors.Tables.Inputs;

namespace FedActors.Learning.Validation;

/// <summary>Writes a trained built-in model with one output as an expression. A job carries the weights of only one
/// model, so a second one travels in this form.</summary>
internal sealed class ModelExpression(ModelPlan model)
{
    // Each neuron repeats the whole layer before it, and officers must be able to open the job.
    private const int MaxSummands = 1000;

    public bool CanWrite => model is { IsBuiltIn: true, Outcome: not (OutcomeKind.Class or OutcomeKind.Labels) }
        && Hidden.Aggregate((double)model.Features.Length, (summands, neurons) => summands * neurons) <= MaxSummands;

    private int[] Hidden => model.Kind == ModelKind.Mlp ? [.. model.Hidden] : [];

    private DesignMatrix Matrix => model.Design.Matrix;

    /// <param name="weights">Layer by layer: the weights by input, and then the biases.</param>
    public string Write(double[] weights)
    {
        string[] values = [.. Matrix.Design.Columns.Zip(model.Design.Features, WriteFeature)];
        var offset = 0;
        foreach (var neurons in Hidden)
        {
            var length = (values.Length + 1) * neurons;
            values = [.. WriteLayer(values, neurons, weights[offset..]).Select(Activate)];
            offset += length;
        }
        return Restrict(WriteOutput(WriteLayer(values, neurons: 1, weights[offset..]).Single()));
    }

    // A Cox model has no bias.
    private static IEnumerable<string> WriteLayer(string[] inputs, int neurons, double[] weights) =>
        Enumerable.Range(0, neurons).Select(neuron => string.Join(" + ", inputs
            .Select((input, k) => $"{NumberText.Of(weights[k * neurons + neuron])} * {input}")
            .Prepend(NumberText.Of(weights.ElementAtOrDefault(inputs.Length * neurons + neuron)))));

    private string Activate(string sum) =>
        model.Activation == Activation.Relu ? $"pmax({sum}, 0)" : $"(2 * plogis(2 * ({sum})) - 1)";

    private string WriteOutput(string sum) => model.Design.Target switch
    {
        { Kind: OutcomeKind.Binary } => $"plogis({sum})",
        { Kind: OutcomeKind.Real, Centre: { } centre, Scale: { } scale } =>
            $"{NumberText.Of(centre)} + {NumberText.Of(scale)} * ({sum})",
        _ => sum,
    };

    private string WriteFeature(DesignColumn column, Feature feature)
    {
        if (Matrix.HasNoTerms)
            return "0";
        var value = string.Join(" * ", column.Factors.Select(WriteFactor).DefaultIfEmpty("1"));
        var input = column.Factors.FirstOrDefault()?.Variable.Name;
        if (model.Design.FillsMissing && Matrix.RequestedFormula.Variables.Any(variable => variable.Name == input))
            value = $"ifelse(is.na({input}), {NumberText.Of(feature.Fill)}, {value})";
        if (feature is { Centre: 0, Scale: 1 })
            return $"({value})";
        return $"(({value} - {NumberText.Of(feature.Centre)}) / {NumberText.Of(feature.Scale)})";
    }

    // The indicator of a category also marks the levels that the model does not know.
    private string WriteFactor(DesignFactor factor)
    {
        var marked = Matrix.RequestedFormula.Variables.FirstOrDefault(input => Matrix.HasMissingIndicator(input)
            && input.HasLevels && DesignMatrix.GetMissingIndicatorName(input) == factor.Variable.Name);
        return marked is null ? $"({factor.Code})" : $"(is.na({marked.Name}) | !({WriteIsKnown(marked)}))";
    }

    private string WriteIsKnown(Variable category) =>
        Design.FormatMembershipCondition(category, Matrix.ListLevels(category));

    // A model without imputation has no prediction for a level that it does not know.
    private string Restrict(string value)
    {
        var known = Matrix.RequestedFormula.Variables
            .Where(variable => !model.Design.FillsMissing && variable.Value.Kind == ValueKind.Category)
            .Select(WriteIsKnown).ToList();
        return known.Count == 0 ? value : $"ifelse({string.Join(" & ", known)}, {value}, NA)";
    }
}
