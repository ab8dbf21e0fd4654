using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Core.Dictionaries;

/// <summary>Validates one entry in a data dictionary.</summary>
public static class DeclarationRules
{
    /// <summary>The limit for both ends of a range, and for a step. No step is smaller than its inverse.</summary>
    public const double MaxMagnitude = 1e18;

    /// <summary>
    /// Validates one declaration. Each fault's location is the column name and the key, such as <c>age.minimum</c>.
    /// </summary>
    public static IEnumerable<Fault> FindFaults(DeclaredColumn column)
    {
        var faults = column.Type switch
        {
            ColumnType.Number => CheckNumber(column),
            ColumnType.Category => CheckCategory(column),
            ColumnType.Boolean or ColumnType.File => [],
            _ => [new Fault(
                InputFaults.UnknownName, "The column has no known type.", "type", "See docs/research/data.md.")],
        };
        return faults.Concat(CheckOtherKeys(column))
            .Select(fault => fault with { Where = $"{column.Name}.{fault.Where}" });
    }

    private static IEnumerable<Fault> CheckNumber(DeclaredColumn column)
    {
        const string Fix = "Correct the range.";
        if (column.Minimum is < -MaxMagnitude or > MaxMagnitude)
            yield return new Fault(InputFaults.ValueOutOfRange, "minimum is out of range.", "minimum", Fix);
        if (column.Maximum is < -MaxMagnitude or > MaxMagnitude)
            yield return new Fault(InputFaults.ValueOutOfRange, "maximum is out of range.", "maximum", Fix);
        if (column.Minimum >= column.Maximum)
            yield return new Fault(InputFaults.ValueOutOfRange, "minimum is not below maximum.", "minimum", Fix);
        if (column.Step is < 1 / MaxMagnitude or > MaxMagnitude)
            yield return new Fault(
                InputFaults.ValueOutOfRange, "step is out of range.", "step", "Specify a step above 0.");
    }

    private static IEnumerable<Fault> CheckCategory(DeclaredColumn column)
    {
        if (column.Values.IsEmpty)
            yield return new Fault(
                InputFaults.MissingKey, "A category needs its values.", "values", "Write values = [F, M].");
        if (column.Values.Except(column.Missing).Count() < column.Values.Length)
            yield return new Fault(InputFaults.DuplicateName, "A value appears twice in values and missing.", "values",
                "List each value once.");
    }

    private static IEnumerable<Fault> CheckOtherKeys(DeclaredColumn column)
    {
        if (column.Type != ColumnType.Category && !column.Values.IsEmpty)
            yield return new Fault(
                InputFaults.NotAllowedTogether, "Only a category has values.", "values", "Remove the key.");

        var hasWrongLabelCount = !column.Labels.IsEmpty && column.Labels.Distinct().Count() != column.Values.Length;
        if (hasWrongLabelCount || column.Labels.Length > column.Values.Length)
            yield return new Fault(InputFaults.ValueOutOfRange, "Each value needs one label of its own.", "labels",
                "Write values = [F, M], labels = [Female, Male].");
        var hasKeysOfNumber = column is not { Unit: "", Minimum: null, Maximum: null, Step: null };
        if (column.Type != ColumnType.Number && hasKeysOfNumber)
            yield return new Fault(
                InputFaults.NotAllowedTogether, "Only a number has a unit, a range or a step.", "type",
                "Remove these keys, or declare a number.");
    }
}
