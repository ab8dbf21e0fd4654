using FedActors.Core.Results;
using FedActors.Reports.Wording;
using FedActors.Tables.Designs;
using FedActors.Tables.Formulas;

namespace FedActors.Reports.Sections;

/// <summary>A term of a regression, with the words and the step that readers need.</summary>
/// <param name="Per">What one unit of the term means.</param>
/// <param name="Step">A typical change of the input, in units of the term: its standard deviation, or 1.</param>
/// <param name="StepText">That change in words; empty if it is one unit.</param>
internal sealed record InputEffect(JobResult.Term Term, string Name, string Per, double Step = 1, string StepText = "")
{
    /// <summary>The change that <see cref="Per"/> names. It is 1, unless the column varies far less.</summary>
    public double Unit { get; private init; } = 1;

    /// <summary>The terms without intercepts. A model of classes has all inputs for each class.</summary>
    public static List<InputEffect> List(JobResult result, ModelDesign design)
    {
        var inputs = design.Features;
        var terms = result.Terms.Where(term => !term.Name.EndsWith("(Intercept)", StringComparison.Ordinal));
        var effects = new List<InputEffect>();
        foreach (var (k, term) in terms.Index())
        {
            var index = k % inputs.Length;
            var effect = Describe(term, design, design.Matrix.Design.Columns[index], inputs[index]);
            if (design.Target.Classes is [_, .. var compared])
                effect = effect with { Name = $"{compared[k / inputs.Length]}: {effect.Name}" };
            effects.Add(effect);
        }
        return effects;
    }

    private static InputEffect Describe(JobResult.Term term, ModelDesign design, DesignColumn column, Feature feature)
    {
        if (column.Factors is not [{ Variable: { Spline: null } variable } factor])
            return new InputEffect(term, column.Name, "part of an interaction or a spline", feature.Scale);
        var input = variable.Value.Column?.Name ?? variable.Name;
        if (variable.HasLevels)
            return new InputEffect(term, $"{input} = {variable.Value.Levels[factor.Index]}",
                $"instead of {design.Matrix.GetReferenceLevelName(variable)}");
        if (column.IsIndicator || feature.Share is not null)
            return new InputEffect(term, input, "yes instead of no");
        var step = feature.Scale;
        var unit = variable.Value.Column is { Unit: not "" and var declared } ? $" ({declared})" : "";
        var change = step < 0.2 ? Math.Pow(10, Math.Round(Math.Log10(step))) : 1;
        var per = $"{ResultText.Significant(change)} more{unit}";
        return new InputEffect(term, input, per, step, $"{ResultText.Significant(step)} more") { Unit = change };
    }
}
