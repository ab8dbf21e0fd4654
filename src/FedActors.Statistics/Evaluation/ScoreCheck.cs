using FedActors.Core.Results;
using FedActors.Tables.Checks;
using FedActors.Tables.Inputs;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.Evaluation;

/// <summary>Tests whether one hospital's outcomes contradict a model: its higher scores go with lower outcomes.
/// </summary>
internal static class ScoreCheck
{
    // The test of a model does not know the number of hospitals. So it allows for this many comparisons.
    private const int ManyComparisons = 1000;

    /// <summary>Checks the predictions of a finished model, and tells the hospital what it finds. This also covers
    /// programs, whose inputs no other check knows.</summary>
    /// <returns>1 if the outcomes contradict the model; else 0.</returns>
    public static int Count(Predictions rows, JobPatients hospital)
    {
        if (rows.Truth.Kind == OutcomeKind.Nothing || rows.Answers.Length < rows.Truth.Rows * rows.Outputs)
            return 0;
        var finding = Enumerable.Range(0, rows.Outputs).Select(output => CompareOutput(rows, output))
            .FirstOrDefault(one => one is not null);
        if (finding is null)
            return 0;
        hospital.OnFinding(finding.Describe("The outcome"));
        return 1;
    }

    /// <param name="hospitals">The total of <see cref="Count"/>.</param>
    /// <param name="outcome">The name of the target; empty if the prediction has none.</param>
    public static JobResult Warn(JobResult result, double hospitals, string outcome)
    {
        var code = CheckFaults.OutcomeContradicts.Code();
        if (hospitals == 0 || result.Warnings.Any(warning => warning.Code == code))
            return result;
        var subject = outcome.Length > 0 ? $"the outcome '{outcome}'" : "the outcome";
        return result.Warn(CheckFaults.OutcomeContradicts, Difference.Contradiction.Warn(hospitals, subject));
    }

    private static DataFinding? CompareOutput(Predictions rows, int output)
    {
        var scores = new double[rows.Truth.Rows];
        var outcomes = new double[scores.Length];
        var hasClasses = rows.Truth.Kind is OutcomeKind.Class or OutcomeKind.Labels;
        for (var row = 0; row < scores.Length; row++)
        {
            scores[row] = rows.Answers.Span[row * rows.Outputs + output];
            outcomes[row] = hasClasses ? Convert.ToDouble(rows.Truth.Has(row, output)) : rows.Truth.Labels[row];
        }
        var chance = new SignificanceLevel(ManyComparisons);
        return Correlation.FindContradiction(scores, outcomes, rows.PatientsOf(scores.Length), chance);
    }
}
