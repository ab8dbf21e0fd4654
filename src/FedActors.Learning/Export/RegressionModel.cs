using System.Collections.Immutable;
using FedActors.Core.Dictionaries;
using FedActors.Core.Results;
using FedActors.Core.VectorCodes;
using FedActors.Learning.Models;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Statistics.Regression;
using FedActors.Tables.Formulas;
using FedActors.Tables.Inputs;

namespace FedActors.Learning.Export;

/// <summary>
/// Turns the result of a regression into a <see cref="TrainedModel"/> that predicts the same. Its first input is a
/// variable: the formula's linear predictor, with the weight 1. The formula's columns follow with the weight 0, so that
/// an adaptation can learn from them.
/// </summary>
public static class RegressionModel
{
    private const string ScoreName = "score of the regression";
    private const string OutcomeName = "outcome of the regression";

    // Without a declared range, no value counts as far from the others.
    private const double UnknownSpread = 1e6;

    // A result names no step for the columns of its outcome. Its job has passed the rule for cuts already.
    private const double AnyStep = 1e-9;

    /// <summary>Whether this input is the linear predictor of a regression.</summary>
    public static bool IsScore(InputPlan input) => input.Column == ScoreName;

    /// <param name="where">The result's folder, for faults.</param>
    /// <exception cref="FaultException">FA-4008: the result is no logistic or linear regression that predicts.
    /// </exception>
    public static TrainedModel Read(JobResult result, string where)
    {
        if (result is not { Predictor: { Inverse: "plogis" or "" } predictor, Score: { } score })
            throw new FaultException(new Fault(JobFaults.NoModelToStartFrom,
                "The result has no model that this command can apply.", where,
                "Name a training, or a binomial or gaussian regression that shows all its coefficients and has no "
                    + "intercept for each hospital. For survival or classes, train model.kind = cox or softmax."));
        var isBinary = predictor.Inverse.Length > 0;
        var kept = KeptVariables.Of(result);
        var columns = predictor.Columns.Concat(kept.Sources).Concat(score.Columns.Select(Declare));
        ImmutableArray<DeclaredColumn> sources = [.. columns.DistinctBy(column => column.Name)];
        var definitions = kept.Definitions.Add(new Definition(ScoreName, predictor.Link));
        var target = score.Target;
        if (JobVariables.Declare(definitions, new DataDictionary(sources)).Find(target) is null)
        {
            definitions = definitions.Add(new Definition(OutcomeName, target));
            target = OutcomeName;
        }

        var outcome = isBinary
            ? new TargetPlan { Column = target, Kind = OutcomeKind.Binary }
            : new TargetPlan { Column = target, Kind = OutcomeKind.Real, Centre = 0, Scale = 1 };
        var inputs = predictor.Columns.Prepend(new DeclaredColumn(ScoreName, ColumnType.Number)).Select(PlanInput);
        var kind = isBinary ? ModelKind.LogisticRegression : ModelKind.LinearRegression;
        var plan = new ModelPlan(kind, []).With(new ShortForm([.. inputs], outcome)) with
        {
            Encoders = EncodedColumns.List(predictor.Columns),
        };
        var parameters = new double[plan.Layout.Length];
        parameters[0] = plan.Form.Inputs[0].Scale!.Value;
        var weights = GlobalModel.Of(parameters);
        return new TrainedModel(result.Job, plan, weights, $"{ModelHash.Of(plan, weights.Hash)}")
        {
            Variables = new KeptVariables(definitions, sources),
        };
    }

    private static DeclaredColumn Declare(ColumnMeaning meaning)
    {
        var type = EnumText.Parse<ColumnType>(meaning.Type);
        return new DeclaredColumn(meaning.Name, type)
        {
            Unit = meaning.Unit,
            Values = meaning.Values,
            Step = type == ColumnType.Number ? AnyStep : null,
        };
    }

    // A regression has no answer for a row with a missing value.
    private static InputPlan PlanInput(DeclaredColumn column)
    {
        var input = new InputPlan(column.Name)
        {
            Unit = column.Unit,
            Missing = MissingRule.Drop,
            MissingCodes = column.Missing,
        };
        if (column.Type == ColumnType.Category)
            return input with { Kind = ColumnKind.Category, Values = column.Values };
        input = input with { Kind = ColumnKind.Number, Centre = 0, Scale = UnknownSpread };
        if (column.Type == ColumnType.Boolean)
            return input with { IsBoolean = true, Scale = 1 };
        if (column is { Minimum: { } least, Maximum: { } most } && least < most)
            return input with { Centre = (least + most) / 2, Scale = (most - least) / 2 };
        return input;
    }
}
