//  dp-auto's recalibration
//      The clip shortens the gradients of surprising patients, so a rare outcome gets too low a risk. One noisy
//      histogram of the training patients gives each score a new slope and shift.
//  Classes:  each class is compared with the reference, among the patients of these two classes. A patient of the
//            reference counts in every comparison, with a smaller weight.
//  Source:   Platt, "Probabilistic outputs for support vector machines", 1999; Begg, Gray, Biometrika 1984;71:11.

using System.Numerics.Tensors;
using FedActors.Core.Numerics;
using FedActors.Core.Privacy;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Learning.Evaluation;
using FedActors.Learning.Trainers;
using FedActors.Tables.Inputs;
using FedActors.Tables.Questions;

namespace FedActors.Learning.TuningFree;

/// <summary>Corrects the scale of a regression's predictions, if the patients are enough for that.</summary>
internal sealed class Recalibrate(TrainingJob job) : IAnalysis
{
    private const double Share = 0.05;

    // With fewer patients for each unit of the sum's noise, the histogram is mostly noise.
    private const double FewestPatients = 80;

    private const int Cells = 2 * ScoreLine.Bins;

    public Disclosure Limits { get; } = new(MostRounds: 1)
    {
        Sums = ["counts of training patients by outcome and by range of prediction, with noise"],
    };

    public VectorLengths Longest => new(Outputs * Cells);

    private int Features => job.Model.Features.Length;

    private int Outputs => job.Model.Layout.Outputs;

    private bool IsNumber => job.Model.Outcome == OutcomeKind.Real;

    private double Width => IsNumber ? 0.5 : 1;

    // The weight of a patient of the reference in each comparison.
    private double ReferenceWeight => 1 / Math.Sqrt(Math.Max(1, Outputs - 1));

    /// <summary>The parts of the budget that the histogram will take; 0 if there will be none.</summary>
    public static int CountParts(TrainingJob job, State state)
    {
        var parts = job.Budget!.ToParts(Share);
        var counts = state.Find<NoisyCounts>()!;
        var isUseful = !job.Model.IsProgram && counts.Patients >= FewestPatients * counts.MeasureNoise(parts);
        return isUseful ? parts : 0;
    }

    public Step? NextStep(State state)
    {
        if (state.Sums > 0 || CountParts(job, state) is not (> 0 and var parts))
            return null;
        var question = new NoisyQuestion(job, state, Outputs * Cells, (own, _) => new(Split(own, state)));
        return question.ToStep("calibrate", parts);
    }

    public State Update(State state, OpenSum sum)
    {
        var scores = ListScores(state);
        var target = state.Find<TargetScale>() ?? new TargetScale(Centre: 0, Spread: 1);
        var weights = new double[job.Model.Layout.Length];
        for (var output = 0; output < Outputs; output++)
        {
            var line = Fit([.. sum.Totals.AsSpan(output * Cells, Cells)], sum.Noise);
            var own = weights.AsSpan(output * Features, Features);
            TensorPrimitives.Multiply(scores[output].Weights, line.Slope * target.Spread, own);
            var bias = line.Slope * scores[output].Bias + line.Shift;
            weights[Outputs * Features + output] = target.Centre + target.Spread * bias;
        }
        if (Outputs > 1)
            weights[Outputs * Features + FindReference(state)] = 0;
        return state with { Weights = GlobalModel.Of(weights, element: job.Model.Element) };
    }

    public JobResult Finish(State state, JobResult result) => result.Explain(CountParts(job, state) > 0
        ? "One histogram with noise has recalibrated the predictions."
        : "The patients were too few to correct the spread of the predictions (the calibration slope).");

    private ScoreLine Fit(double[] counts, double noise)
    {
        if (IsNumber)
            return ScoreLine.FitNumber(counts, Width, noise);
        var no = counts.AsSpan(0, ScoreLine.Bins);
        TensorPrimitives.Divide(no, ReferenceWeight, no);
        return ScoreLine.FitLogOdds(counts, Width, noise / ReferenceWeight, noise);
    }

    // The class that the model finds most probable for the mean patient. For yes or no, it is "no".
    private int FindReference(State state)
    {
        var centre = state.Find<Locations>()!.Inputs.Centre;
        return ReadScores(state).Index().MaxBy(score => score.Item.Apply(centre)).Index;
    }

    private Score[] ReadScores(State state)
    {
        var weights = job.ReadWeights(state.Weights);
        return [.. Enumerable.Range(0, Outputs).Select(output =>
            new Score(weights[(output * Features)..((output + 1) * Features)], weights[Outputs * Features + output]))];
    }

    // Log odds against the reference, or a number in spreads of the target.
    private Score[] ListScores(State state)
    {
        var scores = ReadScores(state);
        if (state.Find<TargetScale>() is { } target)
        {
            var weights = Array.ConvertAll(scores[0].Weights, weight => weight / target.Spread);
            return [new Score(weights, (scores[0].Bias - target.Centre) / target.Spread)];
        }
        var reference = scores[FindReference(state)];
        return Outputs == 1 ? scores : Array.ConvertAll(scores, score => score.Subtract(reference));
    }

    private PatientVectors Split(JobPatients patients, State state)
    {
        var table = ((TabularTrainer)patients.Trainer).Table;
        var scores = ListScores(state);
        var reference = FindReference(state);
        var target = state.Find<TargetScale>();
        return new PatientVectors(table.Units, (patient, cells) =>
        {
            var (first, count) = table.RowsOf(patient);
            for (var row = first; row < first + count; row++)
                AddRow(row, cells);
            TensorPrimitives.Divide(cells, count, cells);
        });

        void AddRow(int row, Span<double> cells)
        {
            var label = table.Labels[row];
            for (var output = 0; output < Outputs; output++)
            {
                var score = scores[output].Apply(table.Row(row));
                var cell = output * Cells + ScoreLine.FindBin(score, Width);
                var (no, yes) =
                    target is null ? WeighClass(label, output, reference) : WeighNumber(label, score, target);
                cells[cell] += no;
                cells[cell + ScoreLine.Bins] += yes;
            }
        }
    }

    private (double No, double Yes) WeighClass(double label, int output, int reference)
    {
        if (Outputs == 1)
            return (1 - label, label);
        if (output == reference)
            return (0, 0);
        return (label == reference ? ReferenceWeight : 0, label == output ? 1 : 0);
    }

    private static (double No, double Yes) WeighNumber(double label, double score, TargetScale target)
    {
        var residual = (label - target.Centre) / target.Spread - score;
        var yes = (1 + Math.Clamp(residual / ScoreLine.LargestResidual, -1, 1)) / 2;
        return (1 - yes, yes);
    }

    private sealed record Score(double[] Weights, double Bias)
    {
        public double Apply(ReadOnlySpan<double> row) => EightLanes.Dot(Weights, row) + Bias;

        public Score Subtract(Score other) =>
            new([.. Weights.Zip(other.Weights, (one, less) => one - less)], Bias - other.Bias);
    }
}
