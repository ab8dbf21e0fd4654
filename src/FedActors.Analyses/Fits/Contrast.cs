using FedActors.Analyses.Formulas;
using FedActors.Analyses.Inputs;
using FedActors.Analyses.Models;

namespace FedActors.Analyses.Fits;

/// <summary>One published coefficient as a linear function of the parameters. The model works with scaled inputs, and
/// readers want the units of the columns.</summary>
/// <param name="Name">As R names it: <c>age</c>, <c>sexM</c>, <c>log(crp)</c>. With classes: <c>late:age</c>.</param>
/// <param name="Parts">The first part has the term's own parameter.</param>
public sealed record Contrast(string Name, Contrast.Part[] Parts, double Constant = 0)
{
    public const string Intercept = DesignColumn.Intercept;

    /// <summary>The term's own parameter.</summary>
    public int Parameter => Parts[0].Parameter;

    /// <summary>Whether the term adds the shifts of centred inputs to its own parameter.</summary>
    public bool IsIntercept { get; init; }

    /// <summary>The terms of a regression, in R's order. Each class is compared with the first.</summary>
    public static Contrast[] List(ModelPlan model)
    {
        var form = model.Form;
        var inputs = form.Inputs.IsEmpty
            ? model.Features.Select(name => new Input(name)).ToList()
            : [.. form.Inputs.SelectMany(ListInputs)];
        var first = ListForOutput(model, form.Target, inputs, output: 0);
        if (model.Outcome != OutcomeKind.Class)
            return first;
        return
        [
            .. from output in Enumerable.Range(1, model.Classes.Length - 1)
               from pair in ListForOutput(model, form.Target, inputs, output).Zip(first)
               let reference = pair.Second.Parts.Select(part => part with { Factor = -part.Factor })
               select pair.First with
               {
                   Name = $"{model.Classes[output]}:{pair.First.Name}",
                   Parts = [.. pair.First.Parts, .. reference],
               },
        ];
    }

    /// <summary>How much a step of the parameters changes the term.</summary>
    public double Apply(double[] step) => Parts.Sum(part => part.Factor * step[part.Parameter]);

    /// <summary>The factor of each parameter.</summary>
    public double[] ToVector(int parameters)
    {
        var vector = new double[parameters];
        foreach (var part in Parts)
            vector[part.Parameter] = part.Factor;
        return vector;
    }

    private static Contrast[] ListForOutput(ModelPlan model, TargetPlan target, List<Input> inputs, int output)
    {
        Contrast[] slopes =
        [
            .. inputs.Select((input, i) =>
                new Contrast(input.Name, [new Part(output * inputs.Count + i, model.Unit / input.Scale)])),
        ];
        if (model.Layout.Tensors is not [_, var biases])
            return slopes;
        var shifts = slopes.Zip(inputs, (slope, input) =>
            new Part(slope.Parameter, -slope.Parts[0].Factor * input.Centre));
        Part[] parts = [new Part(biases.Offset + output, model.Unit), .. shifts.Where(part => part.Factor != 0)];
        var centre = model.Outcome == OutcomeKind.Real ? target.Centre : null;
        return [new Contrast(Intercept, parts, centre ?? 0) { IsIntercept = true }, .. slopes];
    }

    private static IEnumerable<Input> ListInputs(InputPlan plan)
    {
        var column = plan.Column;
        foreach (var name in plan.Inputs)
        {
            if (name == column)
                yield return new Input(plan.Transform == Transform.Log ? $"log({column})" : column,
                    plan.Centre!.Value, plan.Scale!.Value);
            else if (name[column.Length] == '=')
                yield return new Input(name.Remove(column.Length, 1));
            else
                yield return new Input($"is.na({column})");
        }
    }

    public readonly record struct Part(int Parameter, double Factor);

    private sealed record Input(string Name, double Centre = 0, double Scale = 1);
}
