using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;

namespace FedActors.Tables.Formulas;

/// <summary>A filter or a formula, and the place in the job that it comes from.</summary>
/// <param name="Key">Its key below <c>job</c>.</param>
/// <param name="Example">Advice for a text that cannot be read.</param>
public sealed record ExpressionSource(string Text, string Key, string Example)
{
    /// <summary>FA-1070, with the place in the text.</summary>
    /// <param name="index">From 0.</param>
    public FaultException Refuse(int index, string what, string? fix = null) => new(new Fault(
        FormulaFaults.ExpressionRefused, UntrustedText.Sanitize(what), $"job.{Key}, character {index + 1}",
        UntrustedText.Sanitize(fix ?? Example)));

    /// <inheritdoc cref="Refuse(int, string, string?)"/>
    public FaultException Refuse(Syntax at, string what, string? fix = null) => Refuse(at.Position, what, fix);
}
