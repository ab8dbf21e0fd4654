//  The missing-value indicators of inputs that are never empty
//      A private model has an indicator for every input, because its size must not depend on the patients. Training
//      one that nobody has would only fill its weights with noise, so dp-auto leaves it out of its steps.
//  New rows: a patient who does lack such an input counts as an average one. A number is filled with its mean anyway.
//            A category would get its reference level, so its indicator takes the mean of the levels' weights.

using FedActors.Core.Quantization;
using FedActors.Core.Steps;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Tables.Designs;
using FedActors.Tables.Formulas;

namespace FedActors.Learning.DpAuto;

/// <summary>The indicators of a built-in model for which <see cref="MissingValueCountStage"/> has found no patients.
/// </summary>
internal sealed class UnusedIndicators(TrainingPlan plan, AnalysisState state)
{
    private DesignMatrix Matrix => plan.Model.Design.Matrix;

    private IEnumerable<Variable> Inputs => Matrix.InputsThatMayBeMissing
        .Where(input => plan.Model.IsBuiltIn && !MissingValueCountStage.HasMissingValues(state, input));

    /// <summary>The names of their terms.</summary>
    public HashSet<string> ListTerms() => [.. Inputs.Select(DesignMatrix.GetMissingIndicatorName)];

    /// <summary>The trained weights, in which each unused indicator of a category stands for an average patient.
    /// </summary>
    public GlobalModel CompleteWeights()
    {
        // The indicators of an earlier model keep what they have learned.
        if (!plan.Model.IsBuiltIn || plan.Context.StartWeights is not null)
            return state.Weights;
        var shares = state.Find<InputLocationScales>()!.Inputs.Centre;
        var columns = Matrix.Design.Columns.Index().ToLookup(item => item.Item.Term!.Name, item => item.Index);
        var weights = plan.ReadWeights(state.Weights);
        var outputs = plan.Model.Layout.Tensors[1].Length;
        foreach (var category in Inputs.Where(input => input.HasLevels))
        {
            var indicator = columns[DesignMatrix.GetMissingIndicatorName(category)].Single();
            var levels = columns[category.Name];
            for (var output = 0; output < outputs; output++)
                weights[Locate(indicator, output)] =
                    levels.Sum(level => Math.Clamp(shares[level], 0, 1) * weights[Locate(level, output)]);
        }
        return GlobalModel.Of(weights, element: plan.Model.Element);

        // A perceptron has a row of weights for each feature, and a regression has a column.
        int Locate(int feature, int output) =>
            plan.Model.Kind == ModelKind.Mlp ? feature * outputs + output : output * shares.Length + feature;
    }
}
