using System.Collections.Immutable;
using FedActors.Core.Dictionaries;
using FedActors.Learning.Models;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Tables.Designs;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;

namespace FedActors.Learning.Networks;

/// <summary>The inputs of a network. Its first layer has a fixed size, so its terms follow from the dictionary alone.
/// </summary>
public static class NetworkInputs
{
    /// <summary>The share of the patients who may lack a category that has no missing-value indicator.</summary>
    internal const double MaxUnmarkedShare = 0.01;

    /// <summary>The names of the terms that a network gets for these inputs. Columns of files give none.</summary>
    /// <exception cref="FaultException">FA-2071: an input is not declared.</exception>
    public static ImmutableArray<string> List(ImmutableArray<string> inputs, DataDictionary dictionary) =>
        List(Declare(ModelDesign.None with { Inputs = inputs }, dictionary));

    /// <summary>The design with its files apart from its other inputs, which have all their declared levels.
    /// </summary>
    internal static ModelDesign Declare(ModelDesign design, DataDictionary dictionary)
    {
        var listed = new ListedColumns(design.Inputs, design.Target);
        var files = listed.DeclareNamed(dictionary).Where(declaredColumn => declaredColumn.Type == ColumnType.File)
            .Select(declaredColumn => declaredColumn.Name);
        var others = design.Inputs.Except(files, StringComparer.OrdinalIgnoreCase).ToList();
        var inputs = others.Count == 0 ? [] : (listed with { Inputs = [.. others] }).Declare(dictionary);
        design = design with { Inputs = [.. inputs.Select(column => column.Name)], Files = [.. files] };
        design = design.WithDeclarations(dictionary) with { HasFixedTerms = true };
        return DataIndependentDefaults.WithMissingIndicators(design, dictionary);
    }

    /// <summary>Checks that a network was exported for the columns, the terms and the target of its design.</summary>
    /// <exception cref="FaultException">FA-4150.</exception>
    internal static void RequireCompatible(ModelPlan model, DataDictionary dictionary)
    {
        var network = model.Network!;
        var files = network.Files.Select(file => file.Column).ToList();
        if (files.Find(column => dictionary.Require(column, "job.inputs").Type != ColumnType.File) is { } other)
            throw Refuse($"The network reads files from '{other}', but the dictionary declares a different type for "
                + "that column.");
        if (!files.ToHashSet(StringComparer.OrdinalIgnoreCase).SetEquals(model.Design.Files))
            throw Refuse($"The network reads the files in [{TruncatedList.Of(files)}], but the job lists those in "
                + $"[{TruncatedList.Of(model.Design.Files)}].");
        var terms = List(model.Design);
        if (!terms.SequenceEqual(network.Terms))
            throw Refuse($"The network expects {network.Terms.Length} terms [{TruncatedList.Of(network.Terms)}], but "
                + $"the job's inputs give {terms.Length}: [{TruncatedList.Of(terms)}].");
        var hasOutputs = network.Mask is not null || network.Outputs == Math.Max(1, model.Classes.Length);
        if (network.Outcome != model.Outcome || !hasOutputs)
            throw Refuse("The network was exported for a different kind of target or a different number of classes.");
        if (network.Probe?.HasLayout(network, model.Layout) == false)
            throw Refuse("The network is described as a linear probe, but its trained tensors are not one layer.");
        if (model.Design.ListColumns().FirstOrDefault(IsFeatureName) is { } taken)
            throw Refuse($"The column '{taken}' needs a different name, because this one is reserved for features.");
    }

    /// <summary>The inputs whose missing values no term shows, neither an indicator nor a variable of the job.
    /// </summary>
    internal static IEnumerable<Variable> ListUnmarked(ModelDesign design)
    {
        var variables = design.Variables.Where(variable => design.Inputs.Any(variable.HasName))
            .Select(variable => ExpressionText.Normalise(variable.Is)).ToList();
        return design.Matrix.InputsThatMayBeMissing.Where(input => !design.Matrix.HasMissingIndicator(input)
            && !variables.Exists(text => text.Contains(
                DesignMatrix.GetMissingIndicatorName(input), StringComparison.OrdinalIgnoreCase)));
    }

    /// <summary>FA-4160, for a category that a network would read as its first value in too many rows.</summary>
    internal static FaultException RefuseUnmarked(Variable category)
    {
        var indicator = DesignMatrix.GetMissingIndicatorName(category);
        return SettingFault.Refuse(NetworkFaults.CategoryMissing, "inputs",
            $"Some patients lack {category.Name}, and the network would mistake that for its first value.",
            $"Define a variable that is {indicator}, add it to the inputs, and give the network one more term. Or "
            + $"exclude these patients with the condition !{indicator} in job.where.");
    }

    internal static FaultException Refuse(string what) => SettingFault.Refuse(NetworkFaults.NetworkUnfit, "model.file",
        what, "Export the network with the job's inputs and target, and with the hospitals' dictionary.");

    private static bool IsFeatureName(string column) =>
        column.StartsWith(LinearProbe.ColumnPrefix, StringComparison.OrdinalIgnoreCase);

    private static ImmutableArray<string> List(ModelDesign design) =>
        design.Matrix.HasNoTerms ? [] : [.. design.Matrix.Design.Columns.Select(column => column.Name)];
}
