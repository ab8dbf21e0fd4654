//  dp-auto's recalibration
//      The clip shortens the gradients of surprising patients, so a rare outcome gets too low a risk. One noisy
//      histogram of the training patients gives each score a new slope and shift.
//  Classes:  each class is compared with the reference, among the patients of these two classes. A patient of the
//            reference counts in every comparison, with a smaller weight.
//  Source:   Platt, "Probabilistic outputs for support vector machines", 1999; Begg, Gray, Biometrika 1984;71:11.

using System.Collections.Immutable;
using System.Numerics.Tensors;
using FedActors.Core.Numerics;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Learning.Evaluation;
using FedActors.Learning.Trainers;
using FedActors.Tables.Inputs;
using FedActors.Tables.PrivateQueries;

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
        var isUseful = !job.Model.IsNetwork && counts.Patients >= FewestPatients * counts.MeasureNoise(parts);
        return isUseful ? parts : 0;
    }

    public Step? NextStep(State state)
    {
        if (state.Sums > 0 || CountParts(job, state) is not (> 0 and var parts))
            return null;
        return job.Ask(state, "calibrate", parts, job.CreateQuestion(state, Outputs * Cells, CreateQuery));

        IPatientQuery CreateQuery() => new ScoreHistogram(
            [.. ListScores(state)], Width, FindReference(state), ReferenceWeight, state.Find<TargetScale>());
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
            TensorPrimitives.Multiply(scores[output].Weights.AsSpan(), line.Slope * target.Spread, own);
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
        return ReadScores(state).Index().MaxBy(score => score.Item.Apply(centre.AsSpan())).Index;
    }

    private Score[] ReadScores(State state)
    {
        var weights = job.ReadWeights(state.Weights);
        return [.. Enumerable.Range(0, Outputs).Select(output =>
            new Score([.. weights.AsSpan(output * Features, Features)], weights[Outputs * Features + output]))];
    }

    // Log odds against the reference, or a number in spreads of the target.
    private Score[] ListScores(State state)
    {
        var scores = ReadScores(state);
        if (state.Find<TargetScale>() is { } target)
        {
            var weights = scores[0].Weights.Select(weight => weight / target.Spread);
            return [new Score([.. weights], (scores[0].Bias - target.Centre) / target.Spread)];
        }
        var reference = scores[FindReference(state)];
        return Outputs == 1 ? scores : Array.ConvertAll(scores, score => score.Subtract(reference));
    }

    private static (double No, double Yes) WeighNumber(double label, double score, TargetScale target)
    {
        var residual = (label - target.Centre) / target.Spread - score;
        var yes = (1 + Math.Clamp(residual / ScoreLine.LargestResidual, -1, 1)) / 2;
        return (1 - yes, yes);
    }

    private sealed record Score(ImmutableArray<double> Weights, double Bias)
    {
        public double Apply(ReadOnlySpan<double> row) => EightLanes.Dot(Weights.AsSpan(), row) + Bias;

        public Score Subtract(Score other) =>
            new([.. Weights.Zip(other.Weights, (one, less) => one - less)], Bias - other.Bias);
    }

    /// <param name="Target">Null unless the outcome is a number.</param>
    private sealed record ScoreHistogram(
        ImmutableArray<Score> Scores, double Width, int Reference, double ReferenceWeight, TargetScale? Target)
        : IPatientQuery
    {
        public void Write(PatientRows patient, Span<double> vector)
        {
            foreach (var row in patient)
            {
                for (var output = 0; output < Scores.Length; output++)
                {
                    var score = Scores[output].Apply(row.Terms);
                    var cell = output * Cells + ScoreLine.FindBin(score, Width);
                    var (no, yes) =
                        Target is null ? WeighClass(row.Outcome, output) : WeighNumber(row.Outcome, score, Target);
                    vector[cell] += row.Weight * no;
                    vector[cell + ScoreLine.Bins] += row.Weight * yes;
                }
            }
        }

        private (double No, double Yes) WeighClass(double label, int output)
        {
            if (Scores.Length == 1)
                return (1 - label, label);
            if (output == Reference)
                return (0, 0);
            return (label == Reference ? ReferenceWeight : 0, label == output ? 1 : 0);
        }
    }
}
