using System.Collections.Immutable;
using System.Text.Json.Serialization;
using FedActors.Analyses.Export;
using FedActors.Analyses.Models;
using FedActors.Analyses.Regression;
using FedActors.Analyses.Tables;
using FedActors.Core.Evaluation;
using FedActors.Core.Jobs;
using FedActors.Core.Numerics;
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
    // A matrix of more inputs takes too long to invert, and nobody reads a longer table.
    private const int MostInputs = 500;

    // Shares of the precision that come from the penalty.
    private const double Much = 0.25, NearlyAll = 0.99;

    // Cluster-robust errors need at least this many patients with an input, and as many without it.
    private const int EnoughPatients = 10;

    /// <summary>Whether the penalty shapes the estimate, because the patients say little about this input.</summary>
    [JsonIgnore]
    public bool LeansOnPenalty { get; private init; }

    /// <summary>A typical step of the column: its standard deviation, or 1 for a category.</summary>
    [JsonIgnore]
    public double Step { get; private init; } = 1;

    /// <summary>The typical step in words: <c>9.6 years more</c>.</summary>
    [JsonIgnore]
    public string StepText { get; private init; } = "";

    // For a predicted number: the patients minus the parameters. Null for a ratio.
    private int? DegreesOfFreedom { get; init; }

    /// <summary>The estimate for a typical step.</summary>
    [JsonIgnore]
    public double StepEstimate => Estimate * Step;

    /// <summary>The effect of a typical step: a ratio, or a number if there is no ratio.</summary>
    [JsonIgnore]
    public (double Value, Interval Interval) Effect =>
        EffectOf(Estimate * Step, StandardError * Step, Ratio is not null, DegreesOfFreedom);

    /// <summary>The model's inputs, in order, without those that no patient has. Empty for a model without a
    /// Hessian.</summary>
    /// <param name="table">The patients' columns.</param>
    /// <param name="warnings">Receives the reasons not to publish these numbers, one sentence each.</param>
    public static ImmutableArray<Coefficient> Of(
        TrainedModel model, FederatedData data, Table table, double l2, ICollection<string>? warnings = null)
    {
        List<PatientTable> trained = [.. data.Hospitals.Select(at => at.Train)];
        if (model.Model.Kind == ModelKind.External
            || ModelCatalog.Create(model.Model) is not SecondOrderModel regression
            || regression.Layout.Length > MostInputs
            || StandardErrors.Of(regression, model.Parameters.AsSpan(), trained, l2)
                is not { Errors: var errors } found)
            return [];
        var (preparation, all) = (model.Preparation, ImmutableArray.CreateBuilder<Coefficient>());
        var (unit, hasRatio) = (model.Model.Outcome == OutcomeKind.Real ? preparation.Target.Scale!.Value : 1,
            model.Model.Outcome != OutcomeKind.Real);
        int? freedom = hasRatio ? null
            : Math.Max(1, data.Hospitals.Sum(one => one.Train.Units) - errors.Count(double.IsFinite));
        foreach (var column in preparation.Inputs)
        {
            foreach (var input in column.Inputs)
            {
                var (step, per, stepText) = StepOf(column, input, table);
                var perUnit = unit / step;
                var (estimate, error) = (perUnit * model.Parameters[all.Count], Math.Abs(perUnit) * errors[all.Count]);
                var (value, interval) = EffectOf(estimate, error, hasRatio, freedom);
                var z = Math.Abs(estimate / error);
                all.Add(new Coefficient(
                    input, estimate, error, hasRatio ? value : null, interval, per,
                    2 * (freedom is { } df && double.IsFinite(z) ? StudentT.CDF(0, 1, df, -z)
                        : StandardNormal.UpperTail(z)))
                {
                    DegreesOfFreedom = freedom,
                    LeansOnPenalty = l2 > 0 && found.PenaltyShares[all.Count] > Much,
                    Step = Math.Abs(step),
                    StepText = stepText,
                });
            }
        }
        if (!found.HasConverged)
            warnings?.Add("The training has not reached the best fit, so do not publish this model's coefficients. "
                + (PredictsTooMany(regression, model.Parameters, trained)
                    ? "The model also predicts too many cases, so its probabilities and decisions are wrong. " : "")
                + "For the best fit, add: --set job.training.algorithm=newton. If the job uses newton, train more "
                + "rounds, and give skewed inputs transform = log.");
        if (trained.Exists(patients => patients.Units < patients.Rows)
            && all.Where((one, i) => !double.IsNaN(one.StandardError) && IsRare(i, trained))
                .Select(one => $"'{one.Input}'").ToList() is [_, ..] rare)
            warnings?.Add($"Fewer than {EnoughPatients} patients have these inputs, or lack them: "
                + $"{HospitalChecks.Some(rare)}. Patients have several records, so the intervals and p values of these "
                + "inputs can be far too small. Leave the inputs out.");
        if (hasRatio && all.Where((_, i) => found.PenaltyShares[i] > NearlyAll).Select(one => $"'{one.Input}'").ToList()
            is [_, ..] endless)
            warnings?.Add($"No ratio can be estimated for {string.Join(", ", endless.Take(3))}. Either all patients "
                + "with this input have the same outcome, or inputs repeat each other"
                + (model.Model.Kind == ModelKind.Cox ? ", or the input varies within no hospital" : "")
                + (l2 > 1 ? ", or the penalty is too strong" : "")
                + $". Leave the input out{(l2 == 1 ? "" : ", or set job.training.l2 to 1")}.");
        return [.. all.Where(one => !double.IsNaN(one.StandardError))];
    }

    // Training starts by predicting 50 % for everybody. For a rare outcome, it needs many steps to predict less.
    private static bool PredictsTooMany(IModel model, ImmutableArray<double> parameters, List<PatientTable> trained) =>
        model is LogisticRegression
        && trained.Sum(patients => model.Predict(parameters.AsSpan(), patients).Answers.ToArray().Sum())
            > 1.1 * trained.Sum(patients => patients.Positives);

    // Whether an input is 0 or 1, and few patients have one of these values.
    private static bool IsRare(int input, List<PatientTable> trained)
    {
        var patients = new int[2];
        foreach (var table in trained)
        {
            int[] counted = [-1, -1];
            for (var row = 0; row < table.Rows; row++)
            {
                var value = table.Row(row)[input];
                if (value is < 0 or > 1)
                    return false;
                // The mean stands for a missing value.
                if (value is not (0 or 1))
                    continue;
                patients[(int)value] += counted[(int)value] == table.UnitOf(row) ? 0 : 1;
                counted[(int)value] = table.UnitOf(row);
            }
        }
        return patients.Min() is > 0 and < EnoughPatients;
    }

    private static (double Value, Interval Interval) EffectOf(
        double estimate, double error, bool isRatio, int? freedom)
    {
        var interval = freedom is { } df && StudentT.InvCDF(0, 1, df, 0.975) * error is var half
            ? new Interval(estimate - half, estimate + half)
            : Interval.Around(estimate, error);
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
