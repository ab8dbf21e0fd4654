//  A linear probe is a table model
//      If only the last, linear layer of a network trains, that layer is a regression on its inputs: the features that
//      the frozen layers compute from a row's images, and the row's terms. Each hospital adds the features to its table
//      as ordinary columns, and the code of the built-in regressions does the rest.
//  Weights:  the regression leaves the features and a numeric target unscaled, and orders its inputs as the layer
//            does. So its weights are the layer's own tensors, bit for bit, in every round.
//  Source:   Alain, Bengio, "Understanding intermediate layers using linear classifier probes", 2016;
//            Tramèr, Boneh, "Differentially private learning needs better features", ICLR 2021.

using System.Collections.Immutable;
using FedActors.Core.Quantization;
using FedActors.Protocol.Studies;
using FedActors.Tables.Designs;
using FedActors.Tables.Formulas;
using FedActors.Tables.Inputs;

namespace FedActors.Learning.Models;

/// <summary>The inputs of a linear probe's last layer.</summary>
/// <param name="Features">The number of inputs that the frozen layers compute from the images.</param>
/// <param name="TermsAt">The number of features that come before the table's terms.</param>
public sealed record LinearProbe(int Features, int TermsAt)
{
    /// <summary>Begins the name of each feature's column. No other column of the job may begin like this.</summary>
    public const string ColumnPrefix = "frozen.feature.";

    // _probe.py has the same limits.
    private const int MaxFeatures = 16_384;
    private const int MaxWeights = 500_000;

    /// <summary>The names of the columns that hold the features.</summary>
    public ImmutableArray<string> ListColumns() =>
        [.. Enumerable.Range(1, Features).Select(number => $"{ColumnPrefix}{number}")];

    /// <summary>The default ridge penalty. As a prior, it gives the linear predictor a standard deviation of 2. A
    /// table's default of 1 would overfit hundreds of features.</summary>
    public double ChoosePenalty() => Math.Max(1, Features / 4.0);

    /// <summary>Lists one value for each input of the layer.</summary>
    /// <param name="ofFeatures">One value for each feature.</param>
    /// <param name="ofTerms">The values that stand between them.</param>
    internal ImmutableArray<T> Arrange<T>(IEnumerable<T> ofFeatures, IEnumerable<T> ofTerms) =>
        [.. ofFeatures.Take(TermsAt), .. ofTerms, .. ofFeatures.Skip(TermsAt)];

    /// <summary>The last layer as a built-in regression on a table with the feature columns.</summary>
    /// <param name="network">The network's design. If it is not decided yet, the result has only the right shape.
    /// </param>
    internal ModelPlan PlanRegression(ModelDesign network)
    {
        if (!network.IsDecided)
            network = network.WithoutScaling();
        var names = ListColumns();
        var design = network with
        {
            Inputs = Arrange(names, network.Inputs),
            Columns = [.. network.Columns, .. names.Select(name => new DeclaredColumn(name, ColumnType.Number))],
            Features = Arrange(names.Select(name => new Feature(name)), network.Inputs.IsEmpty ? [] : network.Features),
        };
        if (design.Target.Kind == OutcomeKind.Real)
            design = design with { Target = design.Target with { Centre = 0, Scale = 1 } };
        return ModelPlan.PlanRegression(design) with { Element = ElementType.Float32 };
    }

    /// <summary>Whether an export could have given these numbers, which are untrusted input.</summary>
    internal bool IsValidFor(NetworkDescription network)
    {
        var inputs = (long)Features + network.Terms.Length;
        if (TermsAt < 0 || TermsAt > Features || inputs is < 1 or > MaxFeatures)
            return false;
        var hasImagesForFeatures = Features == 0 || !network.Images.IsEmpty;
        return hasImagesForFeatures && network.Mask is null && inputs * network.Outputs <= MaxWeights;
    }

    /// <summary>Whether these are the layer's weights, and then its biases.</summary>
    internal bool HasLayout(NetworkDescription network, ModelLayout layout) =>
        layout.Tensors is [var weights, var biases]
        && weights.Length == (Features + network.Terms.Length) * network.Outputs && biases.Length == network.Outputs;
}
