using FedActors.Protocol.Faults;

namespace FedActors.Tables.Formulas;

/// <summary>The faults and warnings of the folder Formulas.</summary>
internal static class FormulaFaults
{
    /// <summary>A filter, formula or prediction cannot be read, or it asks for more than the dictionary allows. A
    /// comparison has a declared column, and one of its values or a multiple of its <c>step</c>. A filter knows
    /// <c>==</c>, <c>!=</c>, <c>&lt;</c>, <c>&lt;=</c>, <c>&gt;</c>, <c>&gt;=</c>, <c>%in% c(...)</c>,
    /// <c>is.na(...)</c>, <c>!</c>, <c>&amp;</c>, <c>|</c> and brackets, as in R.
    /// [statistics.md](../research/statistics.md#formulas) lists what a formula knows.</summary>
    /// <remedy>Correct the text at the character that the message names.</remedy>
    public static readonly FaultNumber ExpressionRefused = new(1070, ExitCode.BadInput);
}
