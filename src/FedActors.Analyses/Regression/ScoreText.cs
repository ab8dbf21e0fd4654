using FedActors.Analyses.Fits;
using FedActors.Analyses.Formulas;
using FedActors.Analyses.Groups;
using FedActors.Analyses.Models;
using FedActors.Protocol.Numerics;

namespace FedActors.Analyses.Regression;

/// <summary>Writes a fitted model as one expression. People can read it, and <c>validate</c> and R can apply it.
/// </summary>
internal static class ScoreText
{
    public static Score Write(
        RegressionJob regression, Design design, Estimates estimates, CohortCounts counts, Family family)
    {
        var model = regression.Plan.Model;
        var summands = design.Columns.Index().Where(column => estimates.Exists(column.Index))
            .Select(column => column.Item.Factors.Select(factor => factor.Code)
                .Prepend(NumberText.Of(estimates.Read(column.Index))))
            .Select(factors => string.Join(" * ", factors))
            .Concat(model.Formula.Offsets.Select(offset => $"({offset.Name})"));
        var sum = string.Join(" + ", summands.DefaultIfEmpty("0"));
        var prediction = family switch
        {
            Family.Binomial => $"plogis({sum})",
            Family.Poisson => $"exp({sum})",
            _ => sum,
        };
        // A level that no patient had must not pass for the reference.
        var known = model.Formula.Variables
            .Where(variable => CanHaveUnknownLevel(variable, counts))
            .Select(variable => Design.WriteMembership(variable, counts.ListLevels(variable))).ToList();
        if (known.Count > 0)
            prediction = $"ifelse({string.Join(" & ", known)}, {prediction}, NA)";
        var columns = model.Formula.Inputs.Prepend(model.Outcome).SelectMany(value => value.Columns);
        return Score.Declare(model.Outcome.Name, prediction, columns, regression.Job);
    }

    // The levels of factor(number) follow from the declared range, and other patients may have a wider one.
    private static bool CanHaveUnknownLevel(Variable variable, CohortCounts counts)
    {
        if (variable.Value is { Kind: ValueKind.Category, Column: null })
            return true;
        return variable.HasLevels && counts.ListLevels(variable).Length < variable.Value.Levels.Length;
    }
}
