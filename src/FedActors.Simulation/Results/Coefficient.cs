using System.Collections.Immutable;
using System.Text.Json.Serialization;
using FedActors.Analyses.Export;
using FedActors.Analyses.Models;
using FedActors.Analyses.Regression;
using FedActors.Analyses.Tables;
using FedActors.Core.Evaluation;
using FedActors.Core.Jobs;
using FedActors.Core.Numerics;
using FedActors.Core.Studies;
using MathNet.Numerics.Distributions;

namespace FedActors.Simulation.Results;

/// <summary>What one input does to the prediction of a regression, in units of its column.</summary>
/// <param name="Input">The model's input: a column, or <c>column=value</c>.</param>
/// <param name="Estimate">The change of the log odds, of the log hazard, or of the predicted number.</param>
/// <param name="Ratio">The odds ratio or hazard ratio; null for a predicted number.</param>
/// <param name="Interval">The interval of the ratio, or of the estimate if there is no ratio.</param>
/// <param name="Per">The step of the column that the estimate belongs to.</param>
/// <param name="P">Two-sided, from the normal distribution. For a predicted number, from Student's.</param>
public sealed record Coefficient(
    string Input, double Estimate, double StandardError, double? Ratio, Interval Interval, string Per, double P)
{
    /// <summary>A typical step of the column: its standard deviation, or 1 for a category.</summary>
    [JsonIgnore]
    public double Step { get; private init; } = 1;

    /// <summary>The typical step in words: <c>9.6 years more</c>.</summary>
    [JsonIgnore]
    public string StepText { get; private init; } = "";

    /// <summary>The estimate for a typical step.</summary>
    [JsonIgnore]
    public double StepEstimate => Estimate * Step;

    /// <summary>The effect of a typical step: a ratio, or a number if there is no ratio.</summary>
    [JsonIgnore]
    public (double Value, Interval Interval) Effect =>
        EffectOf(Estimate * Step, Reach * Step, Ratio is not null);

    // Half the width of the estimate's interval.
    private double Reach { get; init; }

    /// <summary>The federation's terms that have an interval, in the order of the model's inputs.</summary>
    /// <param name="table">The patients' columns.</param>
    public static ImmutableArray<Coefficient> Of(TrainedModel model, JobResult result, Table table)
    {
        if (model.Model.Outcome == OutcomeKind.Class)
            return [];
        var hasRatio = model.Model.Outcome != OutcomeKind.Real;
        var inputs = model.Preparation.Inputs.SelectMany(column => column.Inputs.Select(input => (column, input)));
        var all = ImmutableArray.CreateBuilder<Coefficient>();
        foreach (var ((column, input), term) in inputs.Zip(result.Terms.TakeLast(model.Model.Features.Length)))
        {
            if (term is not { Estimate: { } estimate, StandardError: { } error, High: { } high })
                continue;
            var (step, per, stepText) = StepOf(column, input, table);
            var (value, interval) = EffectOf(estimate, high - estimate, hasRatio);
            var p = term.P ?? double.NaN;
            all.Add(new Coefficient(input, estimate, error, hasRatio ? value : null, interval, per, p)
            {
                Reach = high - estimate,
                Step = Math.Abs(step),
                StepText = stepText,
            });
        }
        return all.ToImmutable();
    }

    private static (double Value, Interval Interval) EffectOf(double estimate, double reach, bool isRatio)
    {
        var interval = new Interval(estimate - reach, estimate + reach);
        return isRatio
            ? (Math.Exp(estimate), new Interval(Math.Exp(interval.Low), Math.Exp(interval.High)))
            : (estimate, interval);
    }

    private static (double Step, string Per, string StepText) StepOf(InputPlan column, string input, Table table)
    {
        if (column.MarksMissing && input == column.Inputs[^1])
            return (1, "missing instead of known", "missing instead of known");
        if (column.Kind == ColumnKind.Category)
            return (1, $"instead of {column.Values[0]}", $"instead of {column.Values[0]}");
        if ((column.Centre, column.Scale) == (0, 1) && IsYesOrNo(table.Find(column.Column)!, table.Rows))
            return (1, "1 instead of 0", "yes instead of no");
        var scale = column.Scale!.Value;
        var unit = column.Unit.Length > 0 ? $" {column.Unit}" : "";
        return column.Transform == Transform.Log
            ? (scale, "2.718 times the value", $"{ResultText.Short(Math.Exp(Math.Abs(scale)))} times the value")
            : (scale, column.Unit.Length > 0 ? $"1 ({column.Unit})" : "1",
                $"{ResultText.Short(Math.Abs(scale))}{unit} more");
    }

    internal static bool IsYesOrNo(Column column, int rows) =>
        Enumerable.Range(0, rows).All(row => column.IsMissing(row) || column.Number(row) is 0 or 1);
}
