using FedActors.Core.Results;
using FedActors.Tables.Checks;
using FedActors.Tables.Inputs;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.Evaluation;

/// <summary>Tests whether one hospital's outcomes contradict a model: its higher scores go with lower outcomes.
/// </summary>
internal static class InvertedScoreCheck
{
    // The test of a model does not know the number of hospitals. So it allows for this many comparisons.
    private const int ManyComparisons = 1000;

    /// <summary>Checks the predictions of a finished model, and tells the hospital what it finds. This also covers
    /// scripts, whose inputs no other check knows.</summary>
    /// <param name="outcome">The name of the target; empty if the prediction has none.</param>
    /// <returns>Null unless the outcomes contradict the model.</returns>
    public static LocalFinding? Run(Predictions rows, JobPatients hospital, string outcome)
    {
        if (rows.Truth.Kind == OutcomeKind.Nothing || rows.Values.Length < rows.Truth.Rows * rows.Outputs)
            return null;
        var found = Enumerable.Range(0, rows.Outputs).Select(output => CompareOutput(rows, output))
            .FirstOrDefault(dataFinding => dataFinding is not null);
        if (found is null)
            return null;
        if (hospital.Train.Table.Columns.Any(column => column.HoldsPaths))
            found = found with { Kind = DataDiscrepancy.ImageContradiction };
        var finding = found.DescribeOutcome(outcome.Length > 0 ? outcome : "outcome", outcome);
        hospital.OnFinding(finding);
        return finding;
    }

    /// <summary>Adds the hospitals' findings to the result.</summary>
    public static JobResult Report(JobResult result, EvaluationSums sums, EvaluationGoal goal)
    {
        var kind = goal.ReadsFiles ? DataDiscrepancy.ImageContradiction : DataDiscrepancy.Contradiction;
        var outcome = goal.Target.Name;
        var subject = DataDiscrepancy.NameOutcome(outcome);
        var code = CheckFaults.OutcomeContradicts.Code();
        if (sums.Contradictions > 0 && !result.Warnings.Any(warning => warning.Code == code))
            result = kind.Report(result, sums.Contradictions, subject, outcome, isChecked: false);
        if (sums.CheckedContradictions == 0)
            return result;
        return kind.Report(result, sums.CheckedContradictions, subject, outcome, isChecked: true);
    }

    private static DataFinding? CompareOutput(Predictions rows, int output)
    {
        var scores = new double[rows.Truth.Rows];
        var outcomes = new double[scores.Length];
        var hasClasses = rows.Truth.Kind is OutcomeKind.Class or OutcomeKind.Labels;
        for (var row = 0; row < scores.Length; row++)
        {
            scores[row] = rows.Values.Span[row * rows.Outputs + output];
            outcomes[row] = hasClasses ? Convert.ToDouble(rows.Truth.HasLabel(row, output)) : rows.Truth.Labels[row];
        }
        var chance = new SignificanceLevel(ManyComparisons);
        return Correlation.FindContradiction(scores, outcomes, rows.CountPatients(scores.Length), chance);
    }
}
