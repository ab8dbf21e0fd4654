using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;

namespace FedActors.Tables.Designs;

/// <summary>Tells the owner of a table which of its cells a model reads otherwise than they may expect. Each note is
/// one sentence.</summary>
/// <param name="design">Decided.</param>
public sealed class InputNotes(ModelDesign design, PatientRecords records)
{
    private const int FarDeviations = 10, EnoughRows = 20;

    private DesignMatrix Matrix => design.Matrix;

    /// <summary>The categories with empty cells or unknown words that the model fills.</summary>
    public IEnumerable<string> ListUnknownWords()
    {
        if (!design.FillsMissing || design.Features.IsEmpty)
            yield break;
        foreach (var input in Matrix.RequestedFormula.Variables.Where(variable => variable.HasLevels))
        {
            var name = input.Value.Column!.Name;
            var substitute = Matrix.HasMissingIndicator(input) ? "missing" : $"'{Matrix.GetReferenceLevelName(input)}'";
            var empty = input.Value.Evaluate(records).Count(double.IsNaN);
            if (empty > 0 && !Matrix.HasMissingIndicator(input))
                yield return Invariant($"Empty cells in '{name}': {empty:#,0}. They are treated as {substitute}.");
            if (Matrix.CreateMissingIndicator(input).Evaluate(records).Sum() - empty is > 0 and var unknown)
                yield return
                    Invariant(
                        $"Words in '{name}' that the model does not know: {unknown:#,0}. They are treated as ")
                            + Invariant($"{substitute}.");
        }
    }

    /// <summary>All notes for a prediction.</summary>
    public IEnumerable<string> ListForNewPatients() =>
    [
        .. Matrix.Predictable.CountLeftOut(records)
            .Select(reason => Invariant($"Rows with {reason.Key}: {reason.Value:#,0}. They get no prediction.")),
        .. Matrix.ImputedVariables.SelectMany(DescribeNumber),
        .. ListUnknownWords(),
    ];

    private IEnumerable<string> DescribeNumber(Variable input)
    {
        var name = input.Value.Column!.Name;
        var feature = design.Features.First(item => item.Name == input.Name);
        var values = input.Value.Evaluate(records);
        if (values.Count(IsFar) is > 0 and var far)
            yield return Invariant($"Values of '{name}' that are far from the training data: {far:#,0}. They ")
                + "are used unchanged, so check their unit. If they mean unknown, make them NULL with --query.";

        var empty = values.Count(double.IsNaN);
        if (empty > 0 && !Matrix.HasMissingIndicator(input))
            yield return Invariant($"Empty cells in '{name}': {empty:#,0}. The model has no missing-value indicator, ")
                + "so they are treated as the mean."
                + (feature.Share is null ? "" : $" {ColumnChecks.GetCheckboxAdvice(name, "0", "1")}");
        else if (empty == values.Length && empty >= EnoughRows)
            yield return $"'{name}' is empty in every row.";

        bool IsFar(double value) =>
            feature.Share is null ? Math.Abs(feature.Apply(value)) > FarDeviations : value is < 0 or > 1;
    }
}
