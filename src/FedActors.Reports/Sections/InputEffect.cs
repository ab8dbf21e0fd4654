using FedActors.Core.Results;
using FedActors.Reports.Wording;
using FedActors.Tables.Inputs;

namespace FedActors.Reports.Sections;

/// <summary>A term of a regression, with the words and the step that readers need.</summary>
/// <param name="Per">What one unit of the term means.</param>
/// <param name="Step">A typical change of the input, in units of the term: its standard deviation, or 1.</param>
/// <param name="StepText">That change in words; empty if it is one unit.</param>
public sealed record InputEffect(JobResult.Term Term, string Name, string Per, double Step = 1, string StepText = "")
{
    /// <summary>The change that <see cref="Per"/> names. It is 1, unless the column varies far less.</summary>
    public double Unit { get; private init; } = 1;

    /// <summary>The terms without intercepts. A model of classes has all inputs for each class.</summary>
    public static List<InputEffect> List(JobResult result, ShortForm form)
    {
        var inputs = form.Inputs.SelectMany(column => column.Inputs.Select(name => (column, name))).ToList();
        var terms = result.Terms.Where(term => !term.Name.EndsWith("(Intercept)", StringComparison.Ordinal));
        var effects = new List<InputEffect>();
        foreach (var (k, term) in terms.Index())
        {
            var (column, name) = inputs[k % inputs.Count];
            var effect = Describe(term, column, name);
            if (form.Target.Classes is [_, .. var compared])
                effect = effect with { Name = $"{compared[k / inputs.Count]}: {effect.Name}" };
            effects.Add(effect);
        }
        return effects;
    }

    private static InputEffect Describe(JobResult.Term term, InputPlan column, string input)
    {
        if (column.MarksMissing && input == column.Inputs[^1])
            return new InputEffect(term, input, "missing instead of known");
        if (column.Kind == ColumnKind.Category)
            return new InputEffect(term, input.Replace("=", " = "), $"instead of {column.Values[0]}");
        var step = Math.Abs(column.Scale ?? 1);
        if (column.Transform == Transform.Log)
            return new InputEffect(
                term, input, "2.718 times the value", step, $"{ResultText.Short(Math.Exp(step))} times");
        if (step == 1 && !column.Shares.IsEmpty)
            return new InputEffect(term, input, "yes instead of no");
        var unit = column.Unit.Length > 0 ? $" ({column.Unit})" : "";
        var change = step < 0.2 ? Math.Pow(10, Math.Round(Math.Log10(step))) : 1;
        var per = $"{ResultText.Short(change)} more{unit}";
        return new InputEffect(term, input, per, step, $"{ResultText.Short(step)} more") { Unit = change };
    }
}
