using FedActors.Core.Results;
using FedActors.Learning.Models;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Evaluation;

/// <summary>
/// Counts for each input of a training the hospitals that filled in values. The warnings name columns, but no hospital,
/// value or number of patients.
/// </summary>
internal sealed class FilledValues
{
    private const int FilledAt = 0, NoLogarithmAt = 1, CountsOfColumn = 2;

    private readonly List<InputPlan> _columns;
    private readonly string _fill;

    /// <param name="job">As it was submitted.</param>
    /// <param name="decided">With its inputs decided.</param>
    public FilledValues(TrainingJob job, TrainingJob decided)
    {
        // A program prepares its columns itself.
        _columns =
            decided.Model.Kind == ModelKind.External ? [] : [.. decided.Model.Form.Inputs.Where(one => !one.IsIgnored)];
        _fill = job.Model.IsDecided ? "a constant of the job" : "the mean of the training rows";
    }

    public int Length => CountsOfColumn * _columns.Count;

    /// <param name="into">Length <see cref="Length"/>, all zeros. Receives 1 for each kind of filled value.</param>
    public void Count(Records records, Span<double> into)
    {
        foreach (var (k, input) in _columns.Index())
        {
            var column = records.Table.Find(input.Column)!;
            var missing = Array.FindAll(records.InTableOrder.Rows, row => input.IsMissing(column, row));
            var lacksLogarithm =
                input.Transform == Transform.Log && Array.Exists(missing, row => column.Number(row) <= 0);
            into[k * CountsOfColumn + FilledAt] = Math.Min(1, missing.Length);
            into[k * CountsOfColumn + NoLogarithmAt] = lacksLogarithm ? 1 : 0;
        }
    }

    /// <param name="hospitals">The sum of all hospitals' counts.</param>
    public JobResult Warn(JobResult result, double[] hospitals)
    {
        const string Drop = "To leave such rows out, give the input missing = drop.";
        if (Find(NoLogarithmAt) is [_, ..] logarithms)
            result = result.Warn(EvaluationFaults.ValuesFilledIn, $"Values of 0 or less in {Name(logarithms)} have no "
                + "logarithm, so they count as missing. Add a constant in the query, or remove the transform.",
                logarithms.Select(input => input.Column));
        var missing = Find(FilledAt);
        if (missing.FindAll(input => input.Kind != ColumnKind.Category) is [_, ..] numbers)
        {
            var filled = $"Missing values of {Name(numbers)} were replaced by {_fill}";
            result = result.Warn(EvaluationFaults.ValuesFilledIn, $"{filled}. This can bias coefficients. {Drop}",
                numbers.Select(input => input.Column)).Explain($"{filled} (single imputation).");
        }
        foreach (var input in missing.Where(input => input is { Kind: ColumnKind.Category, MarksMissing: false }))
            result = result.Warn(EvaluationFaults.ValuesFilledIn,
                $"Missing values of '{input.Column}' count as the reference '{input.Values[0]}'. {Drop}", input.Column);
        if (missing.FindAll(input => input.MarksMissing) is [_, ..] marked)
            result = result.Explain($"Further inputs mark the missing values of {Name(marked)}.");
        return result;

        List<InputPlan> Find(int kind) => [.. _columns.Where((_, k) => hospitals[k * CountsOfColumn + kind] > 0)];
    }

    private static string Name(List<InputPlan> inputs) =>
        ShortList.Of([.. inputs.Select(input => $"'{input.Column}'")], PatientTableQuestion.MostInputs);
}
