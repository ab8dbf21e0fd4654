using FedActors.Protocol.Faults;

namespace FedActors.Tables.Formulas;

/// <summary>Errors in filters, formulas and predictions.</summary>
public static class FormulaFaults
{
    /// <summary>A filter, formula or prediction cannot be parsed, or asks for more than the dictionary allows. A
    /// comparison must be between a declared column and either one of its values or a multiple of its <c>step</c>. As
    /// in R, filters support <c>==</c>, <c>!=</c>, <c>&lt;</c>, <c>&lt;=</c>, <c>&gt;</c>, <c>&gt;=</c>,
    /// <c>%in% c(...)</c>, <c>is.na(...)</c>, <c>!</c>, <c>&amp;</c>, <c>|</c> and parentheses. For the formula syntax,
    /// see [statistics.md](../research/statistics.md#formulas).</summary>
    /// <remedy>Fix the expression at the character position given in the message.</remedy>
    public static readonly FaultNumber ExpressionRefused = new(1070, ExitCode.BadInput);
}
