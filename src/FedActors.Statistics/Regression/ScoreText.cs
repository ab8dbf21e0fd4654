using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Protocol.Text;
using FedActors.Statistics.Families;
using FedActors.Statistics.FormulaFits;
using FedActors.Tables.Formulas;

namespace FedActors.Statistics.Regression;

/// <summary>Writes a fitted model as one expression. People can read it, and <c>validate</c> and R can apply it.
/// </summary>
internal static class ScoreText
{
    /// <summary>The result with its <see cref="FittedRegression"/>. A model that compares any two patients of a
    /// hospital also gets its <see cref="Score"/>.</summary>
    /// <param name="values">The coefficient of each column; null if it has none.</param>
    /// <param name="levelsOf">The levels of a category that have a place in the design.</param>
    public static JobResult AddTo(
        JobResult result, FormulaModel model, Design design, IReadOnlyList<double?> values,
        Func<Variable, ImmutableArray<int>> levelsOf, JobContext job)
    {
        if (model.Spec.InverseLink is not { } inverse)
            return result;
        if (FittedRegression.Create(model, design, values, job) is { } fitted)
            result = result.WithPredictor(fitted);
        if (!model.Formula.Strata.IsEmpty)
            return result;

        var known = model.Formula.Variables
            .Where(variable => CanHaveUnknownLevel(variable, levelsOf))
            .Select(variable => Design.FormatMembershipCondition(variable, levelsOf(variable))).ToList();
        var sums = values.Chunk(design.Columns.Length).Select(block => WriteSum(model, design, block)).ToList();
        var prediction = model.Spec switch
        {
            CategoricalSpec => $"{Score.Several}({string.Join(", ", sums.Select(Restrict))})",
            { Survival: not null } or { InverseLink: "" } => Restrict(sums[0]),
            _ => Restrict($"{inverse}({sums[0]})"),
        };
        var read = (model.Survival?.Values ?? [model.Outcome]).Concat(model.Formula.Inputs);
        var score = Score.Declare(
            $"{model.Formula.Response}", prediction, read.SelectMany(expression => expression.Columns), job);
        return result.WithScore(
            score with { Classes = model.Spec is CategoricalSpec ? NameClasses(model, design) : null });

        // A level that no patient had must not pass for the reference.
        string Restrict(string value) => known.Count == 0 ? value : $"ifelse({string.Join(" & ", known)}, {value}, NA)";
    }

    /// <summary>The classes of a multinomial model, with the reference first.</summary>
    public static ImmutableArray<string> NameClasses(FormulaModel model, Design design) =>
        [.. design.ListLevels(new Variable(model.Outcome)).Select(level => model.Outcome.Levels[level])];

    private static string WriteSum(FormulaModel model, Design design, double?[] values)
    {
        var summands = design.Columns.Zip(values).Where(column => column.Second is not null)
            .Select(item => item.First.Factors.Select(factor => factor.Code).Prepend(NumberText.Of(item.Second!.Value)))
            .Select(factors => string.Join(" * ", factors))
            .Concat(model.Formula.Offsets.Select(offset => $"({offset.Name})"));
        return string.Join(" + ", summands.DefaultIfEmpty("0"));
    }

    // The levels of factor(number) follow from the declared range, and other patients may have a wider one.
    private static bool CanHaveUnknownLevel(Variable variable, Func<Variable, ImmutableArray<int>> levelsOf)
    {
        if (variable.Value is { Kind: ValueKind.Category, Column: null })
            return true;
        return variable.HasLevels && levelsOf(variable).Length < variable.Value.Levels.Length;
    }
}
