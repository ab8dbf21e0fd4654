//  What each patient adds to the gradient of a regression
//      Logistic and linear: (prediction - label) x. Cox: the score residual, with Breslow's ties.
//  Source:   Liang, Zeger, Biometrika 1986;73:13; for Cox: Lin, Wei, J Am Stat Assoc 1989;84:1074.
//  Size:     O(n d) for the scores, O(patients d²) for their products.

using System.Numerics.Tensors;
using FedActors.Analyses.Models;
using FedActors.Analyses.Tables;
using FedActors.Core.Jobs;
using MathNet.Numerics.LinearAlgebra;

namespace FedActors.Analyses.Regression;

/// <summary>The middle of the sandwich estimate of <see cref="StandardErrors"/>.</summary>
internal static class PatientScores
{
    /// <summary>The sum of s sᵀ over one hospital's patients. s is the sum of the scores of a patient's rows.</summary>
    public static Matrix<double> Products(IModel model, ReadOnlySpan<double> parameters, PatientTable patients)
    {
        var scores = new double[patients.Units][];
        for (var unit = 0; unit < scores.Length; unit++)
            scores[unit] = new double[model.Layout.Length];
        var answers = model.Predict(parameters, patients).Answers.Span;
        if (model.Layout.Outcome == OutcomeKind.Survival)
            AddOfCox(patients, answers, scores);
        else
        {
            for (var row = 0; row < patients.Rows; row++)
            {
                var (score, error) = (scores[patients.UnitOf(row)], answers[row] - patients.Labels[row]);
                Add(patients.Row(row), error, score.AsSpan(..^1));
                score[^1] += error;
            }
        }
        var matrix = Matrix<double>.Build.DenseOfRowArrays(scores);
        return matrix.TransposeThisAndMultiply(matrix);
    }

    // A row's score is the sum over the times of events, until its own time, of (x - mean of those at risk) times
    // (expected - observed events). A hospital is one stratum.
    private static void AddOfCox(PatientTable patients, ReadOnlySpan<double> answers, double[][] scores)
    {
        var largest = TensorPrimitives.Max(answers);
        var risks = Array.ConvertAll(answers.ToArray(), answer => Math.Exp(answer - largest));
        var ties = new Stack<(int[] Rows, double Hazard, double[] Mean)>();
        var (atRisk, weighted) = (0.0, new double[patients.Features]);
        foreach (var rows in patients.Outcomes.RiskOrder.ToArray().GroupBy(row => patients.Outcomes.Times[row]))
        {
            foreach (var row in rows)
            {
                atRisk += risks[row];
                Add(patients.Row(row), risks[row], weighted);
            }
            ties.Push(([.. rows], rows.Sum(row => patients.Labels[row]) / atRisk,
                Array.ConvertAll(weighted, sum => sum / atRisk)));
        }
        var (hazard, means) = (0.0, new double[patients.Features]);
        foreach (var tie in ties)
        {
            hazard += tie.Hazard;
            Add(tie.Mean, tie.Hazard, means);
            foreach (var row in tie.Rows)
            {
                var (score, observed) = (scores[patients.UnitOf(row)], patients.Labels[row]);
                Add(patients.Row(row), risks[row] * hazard - observed, score);
                Add(means, -risks[row], score);
                Add(tie.Mean, observed, score);
            }
        }
    }

    private static void Add(ReadOnlySpan<double> vector, double factor, Span<double> sum) =>
        TensorPrimitives.MultiplyAdd(vector, factor, sum, sum);
}
