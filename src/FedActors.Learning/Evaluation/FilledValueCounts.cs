using FedActors.Core.Results;
using FedActors.Learning.Models;
using FedActors.Protocol.Text;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Designs;
using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Evaluation;

/// <summary>
/// Counts for each input of a training the hospitals that filled in values. The warnings name columns, but no hospital,
/// value or number of patients.
/// </summary>
internal sealed class FilledValueCounts(ModelPlan model)
{
    private readonly DesignMatrix _matrix = model.Design.Matrix;

    // A script prepares its columns itself.
    private readonly List<Variable> _inputs =
        model is { IsScript: false, Design.FillsMissing: true }
            ? [.. model.Design.Matrix.RequestedFormula.Variables]
            : [];

    public int Length => _inputs.Count;

    /// <param name="into">Length <see cref="Length"/>. Receives 1 for each input with a filled value.</param>
    public void Count(PatientRecords records, Span<double> into)
    {
        foreach (var (k, input) in _inputs.Index())
            into[k] = Array.Exists(input.Value.Evaluate(records), double.IsNaN) ? 1 : 0;
    }

    /// <param name="hospitals">The sum of all hospitals' counts.</param>
    public JobResult Warn(JobResult result, double[] hospitals)
    {
        const string Drop = "To leave such rows out, write a formula in place of inputs and target.";
        var missing = _inputs.Where((_, k) => hospitals[k] > 0).ToList();
        if (missing.FindAll(input => !input.HasLevels) is [_, ..] numbers)
        {
            var filled = $"Missing values of {Quote(numbers)} were replaced by the mean of the training rows";
            result = result.Warn(EvaluationFaults.ValuesFilledIn, $"{filled}. This can bias coefficients. {Drop}",
                numbers.Select(Name)).Explain($"{filled} (single imputation).");
        }
        foreach (var input in missing.Where(input => input.HasLevels && !_matrix.HasMissingIndicator(input)))
            result = result.Warn(EvaluationFaults.ValuesFilledIn, $"Missing values of '{Name(input)}' count as the "
                + $"reference '{_matrix.GetReferenceLevelName(input)}'. {Drop}", Name(input));
        if (missing.FindAll(_matrix.HasMissingIndicator) is [_, ..] marked)
            result = result.Explain($"Additional inputs indicate the missing values of {Quote(marked)}.");
        return result;
    }

    private static string Name(Variable input) => input.Value.Column!.Name;

    private static string Quote(List<Variable> inputs) =>
        TruncatedList.Of([.. inputs.Select(input => $"'{Name(input)}'")], PatientTableQuestion.MaxInputs);
}
