using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Protocol.Numerics;
using FedActors.Statistics.FormulaFits;
using FedActors.Tables.Formulas;

namespace FedActors.Statistics.Regression;

/// <summary>Writes a fitted model as one expression. People can read it, and <c>validate</c> and R can apply it.
/// </summary>
internal static class ScoreText
{
    /// <summary>The result with its <see cref="LinearPredictor"/>. A model of a mean also gets its <see cref="Score"/>.
    /// </summary>
    /// <param name="values">The coefficient of each column; null if it has none.</param>
    /// <param name="levelsOf">The levels of a category that have a place in the design.</param>
    public static JobResult AddTo(
        JobResult result, FormulaModel model, Design design, IReadOnlyList<double?> values,
        Func<Variable, ImmutableArray<int>> levelsOf, JobContext job)
    {
        if (model.Form.InverseLink is not { } inverse)
            return result;
        var summands = design.Columns.Index().Where(column => values[column.Index] is not null)
            .Select(column => column.Item.Factors.Select(factor => factor.Code)
                .Prepend(NumberText.Of(values[column.Index]!.Value)))
            .Select(factors => string.Join(" * ", factors))
            .Concat(model.Formula.Offsets.Select(offset => $"({offset.Name})"));
        var sum = string.Join(" + ", summands.DefaultIfEmpty("0"));
        var known = model.Formula.Variables
            .Where(variable => CanHaveUnknownLevel(variable, levelsOf))
            .Select(variable => Design.WriteMembership(variable, levelsOf(variable))).ToList();
        var inputs = model.Formula.Inputs.SelectMany(value => value.Columns).Distinct().ToList();
        var declared = inputs.Select(name => job.Columns.Find(name)!);
        result = result.WithPredictor(new LinearPredictor(Restrict(sum), inverse, [.. declared]));
        if (model.Survival is not null)
            return result;
        var prediction = Restrict(inverse.Length > 0 ? $"{inverse}({sum})" : sum);
        return result.WithScore(
            Score.Declare(model.Outcome.Name, prediction, model.Outcome.Columns.Concat(inputs), job));

        // A level that no patient had must not pass for the reference.
        string Restrict(string value) => known.Count == 0 ? value : $"ifelse({string.Join(" & ", known)}, {value}, NA)";
    }

    // The levels of factor(number) follow from the declared range, and other patients may have a wider one.
    private static bool CanHaveUnknownLevel(Variable variable, Func<Variable, ImmutableArray<int>> levelsOf)
    {
        if (variable.Value is { Kind: ValueKind.Category, Column: null })
            return true;
        return variable.HasLevels && levelsOf(variable).Length < variable.Value.Levels.Length;
    }
}
