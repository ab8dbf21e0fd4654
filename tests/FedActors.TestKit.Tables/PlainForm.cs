using System.Collections.Immutable;
using FedActors.Learning.Models;
using FedActors.Protocol.Studies;
using FedActors.Tables.Designs;
using FedActors.Tables.Formulas;
using FedActors.Tables.Inputs;

namespace FedActors.TestKit.Tables;

/// <summary>Gives a model to tests whose tables are prepared already.</summary>
public static class PlainForm
{
    /// <summary>The same model with a form whose inputs are its features, as they are.</summary>
    public static ModelPlan WithPlainForm(this ModelPlan model)
    {
        var inputs = model.Features.Select(name => PlainInput.Number(name.Trim('`')));
        var target = model.Outcome switch
        {
            OutcomeKind.Survival => new TargetPlan { Time = "plain_time", Event = "plain_event" },
            OutcomeKind.Real => new TargetPlan { Column = "plain_target", Centre = 0, Scale = 1 },
            _ => new TargetPlan { Column = "plain_target", Classes = model.Classes },
        };
        return model.With(Create([.. inputs], target with { Kind = model.Outcome })) with { Features = model.Features };
    }

    /// <summary>The decided design that adds these inputs.</summary>
    public static ModelDesign Create(PlainInput[] inputs, TargetPlan target)
    {
        var design = new ModelDesign(target)
        {
            Inputs = [.. inputs.Select(input => input.Column.Name)],
            Columns = [.. inputs.Select(input => input.Column)],
            Marked = [.. inputs.Where(input => input.IsMarked).Select(input => Syntax.QuoteName(input.Column.Name))],
        };
        if (inputs.Length == 0)
            return design;
        var byName = inputs.ToDictionary(input => Syntax.QuoteName(input.Column.Name));
        var features = design.WithoutScaling().Features.Select(feature => byName.TryGetValue(feature.Name, out var own)
            ? new Feature(feature.Name, own.Centre, own.Scale) { Fill = own.Fill }
            : feature);
        return design with { Features = [.. features] };
    }
}

/// <summary>An input with what sums would have decided about it.</summary>
public sealed record PlainInput(DeclaredColumn Column, double Centre = 0, double Scale = 1, double Fill = 0)
{
    public bool IsMarked { get; init; }

    public static PlainInput Number(string name, double centre = 0, double scale = 1, double fill = 0) =>
        new(new DeclaredColumn(name, ColumnType.Number), centre, scale, fill);

    public static PlainInput Category(string name, params ImmutableArray<string> values) =>
        new(new DeclaredColumn(name, ColumnType.Category) { Values = values });
}
