//  A histogram of risks with differential privacy
//      A cell is: training or held out, the label, and a range of the predicted risk. The ranges are constants.
//  Privacy:  a row's cell depends only on that row and on the public model. The rows of a patient share a weight of 1,
//            so a patient's vector has a length of at most 1. Both kinds of patients count, because a choice between
//            them would depend on whether the hospital has a held-out patient.

using System.Collections.Immutable;
using FedActors.Analyses.Models;
using FedActors.Analyses.Questions;
using FedActors.Analyses.Tables;
using FedActors.Analyses.Trainers;
using FedActors.Core.Privacy;
using FedActors.Core.VectorCodes;

namespace FedActors.Analyses.Evaluation;

/// <summary>The hospital's half of <see cref="EvaluateWithNoise"/>.</summary>
internal sealed class NoisyTestQuestion(TrainingJob job, GlobalModel weights) : ITableQuestion
{
    public static ImmutableArray<double> Edges { get; } =
        [0, 0.01, 0.02, 0.035, 0.05, 0.075, 0.1, 0.15, 0.2, 0.3, 0.4, 0.5, 0.6, 0.7, 0.8, 0.9, 1];

    public static int Bins => Edges.Length - 1;

    public static int Cells => 4 * Bins;

    public int Length => Cells;

    public ValueTask AnswerAsync(JobPatients patients, Memory<double> answer, CancellationToken stop) =>
        throw new NotSupportedException("This question has no answer without noise.");

    public async ValueTask<IClipsPatients> SplitByPatientAsync(JobPatients patients, CancellationToken stop)
    {
        // The hospital's own figures need no noise, because they stay there.
        if (patients.OnTested is not null)
            await FinalPredictions.GetAsync(patients, job, weights, stop);
        return new ClippedCells([.. ListCells(patients.Train, 0), .. ListCells(patients.Test, 2 * Bins)]);
    }

    // For each patient: the cell of each row.
    private IEnumerable<int[]> ListCells(Records records, int first)
    {
        var preparation = job.Model.Preparation;
        var usable = records.Usable(preparation, onlyLearnable: true);
        if (usable.Count == 0)
            return [];
        var table = PreparedTable.Of(preparation, usable, "the hospital's query");
        var risks = ModelCatalog.Create(job.Model).Predict(weights.As(job.Model.Layout).Parameters, table).Answers;
        return Enumerable.Range(0, table.Rows).GroupBy(table.UnitOf, FindCell).Select(cells => cells.ToArray());

        int FindCell(int row)
        {
            var bin = 0;
            while (bin < Bins - 1 && risks.Span[row] >= Edges[bin + 1])
                bin++;
            return first + (int)table.Labels[row] * Bins + bin;
        }
    }

    private sealed class ClippedCells(int[][] cells) : IClipsPatients
    {
        public int Patients => cells.Length;

        public ValueTask ClippedSumAsync(
            ReadOnlyMemory<double> model, ReadOnlyMemory<int> patients, double clip, Memory<double> sum,
            CancellationToken stop)
        {
            sum.Span.Clear();
            var weight = NormClipping.Factor(1, clip, sum.Length);
            foreach (var patient in patients.Span)
            {
                foreach (var (cell, rows) in cells[patient].CountBy(cell => cell))
                    sum.Span[cell] += weight * rows / cells[patient].Length;
            }
            return ValueTask.CompletedTask;
        }
    }
}
