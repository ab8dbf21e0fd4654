//  dp-auto's recalibration
//      The clip shortens the gradients of surprising patients, so the scores spread too much or too little. One noisy
//      histogram of the training patients gives the score a new slope and shift.
//  Classes:  get none. Unequal slopes would change the decision between two classes.
//  Source:   Platt, "Probabilistic outputs for support vector machines", 1999.

using System.Collections.Immutable;
using System.Numerics.Tensors;
using FedActors.Core.Numerics;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Evaluation;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Tables.Inputs;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Learning.DpAuto;

/// <summary>Corrects the scale of a logistic or linear regression, if the patients are enough for that.</summary>
internal sealed class RecalibrationStage(TrainingPlan plan) : IAnalysis
{
    private const double Share = 0.05;

    // With fewer patients for each unit of the sum's noise, the histogram is mostly noise.
    private const double MinPatients = 80;

    private const int Cells = 2 * LinearRecalibration.Bins;

    public AnalysisLimits Limits { get; } = new(MaxRounds: 1)
    {
        Sums = ["counts of training patients by outcome and by range of prediction, with differential privacy"],
    };

    public MaxVectorLengths MaxVectorLengths => new(Cells);

    private bool IsNumber => plan.Model.Outcome == OutcomeKind.Real;

    private double Width => IsNumber ? 0.5 : 1;

    /// <summary>Whether the model has one linear score.</summary>
    public static bool AppliesTo(ModelPlan model) => model.IsLinear && model.Outcome != OutcomeKind.Class;

    /// <summary>The parts of the budget that the histogram will take; 0 if there will be none.</summary>
    public static int CountParts(TrainingPlan plan, AnalysisState state)
    {
        var parts = plan.Budget!.ToParts(Share);
        var counts = state.Find<NoisyCounts>()!;
        var isUseful = AppliesTo(plan.Model) && counts.Patients >= MinPatients * counts.GetNoiseSd(parts);
        return isUseful ? parts : 0;
    }

    public Step? NextStep(AnalysisState state)
    {
        if (state.Sums > 0 || CountParts(plan, state) is not (> 0 and var parts))
            return null;
        var step = plan.Ask(state, "calibrate", parts, plan.CreateQuestion(state, Cells, CreateQuery));
        return step with { EarlyEnd = new EarlyEnd("recalibration steps", Completed: 0, Planned: 1) };

        IPatientQuery CreateQuery() => new ScoreHistogram([.. ReadScore(state)], Width, state.Find<TargetScale>());
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        var line = IsNumber
            ? LinearRecalibration.FitNumber([.. sum.Totals], Width, sum.Noise)
            : LinearRecalibration.FitLogOdds([.. sum.Totals], Width, sum.Noise);
        var target = ReadTarget(state);
        var weights = ReadScore(state);
        TensorPrimitives.Multiply(weights, line.Slope * target.Spread, weights);
        weights[^1] += target.Centre + target.Spread * line.Shift;
        return state with { Weights = GlobalModel.Of(weights, element: plan.Model.Element) };
    }

    public AnalysisState EndEarly(AnalysisState state) => state.With(new Unpaid());

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        const string Purpose = "to correct the spread of the predictions (the calibration slope)";
        if (state.Find<Unpaid>() is not null)
            return result.Explain($"The job ended before the step {Purpose}.");
        return result.Explain(CountParts(plan, state) > 0
            ? "The predictions were recalibrated with one noisy histogram."
            : $"There were too few patients {Purpose}.");
    }

    private static TargetScale ReadTarget(AnalysisState state) =>
        state.Find<TargetScale>() ?? new(Centre: 0, Spread: 1);

    // The weights and the bias of the log odds, or of a number in spreads of the target.
    private double[] ReadScore(AnalysisState state)
    {
        var target = ReadTarget(state);
        var weights = plan.ReadWeights(state.Weights);
        weights[^1] -= target.Centre;
        TensorPrimitives.Divide(weights, target.Spread, weights);
        return weights;
    }

    [StatePart("unpaid-recalibration")]
    private sealed record Unpaid;

    /// <param name="Target">Null unless the outcome is a number.</param>
    private sealed record ScoreHistogram(ImmutableArray<double> Weights, double Width, TargetScale? Target)
        : IPatientQuery
    {
        public void Write(PatientRows patient, Span<double> vector)
        {
            foreach (var row in patient)
            {
                var score = DeterministicSum.Dot(Weights.AsSpan()[..^1], row.Terms) + Weights[^1];
                var cell = LinearRecalibration.FindBin(score, Width);
                var yes = Target is null ? row.Outcome : WeighResidual(row.Outcome, score, Target);
                vector[cell] += row.Weight * (1 - yes);
                vector[cell + LinearRecalibration.Bins] += row.Weight * yes;
            }
        }

        private static double WeighResidual(double outcome, double score, TargetScale target)
        {
            var residual = (outcome - target.Centre) / target.Spread - score;
            return (1 + Math.Clamp(residual / LinearRecalibration.MaxResidual, -1, 1)) / 2;
        }
    }
}
