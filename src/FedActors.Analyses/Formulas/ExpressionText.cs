using FedActors.Core.Dictionaries;
using FedActors.Protocol.Faults;

namespace FedActors.Analyses.Formulas;

/// <summary>Reads a setting that holds a column's name, or an expression.</summary>
internal static class ExpressionText
{
    /// <param name="key">The setting's key below <c>job</c>, for faults.</param>
    /// <exception cref="FaultException">FA-1070, with the place in the text.</exception>
    public static Expression Read(string text, string key, DataDictionary dictionary)
    {
        if (dictionary.Entries.Any(entry => entry.Name == text))
            text = Syntax.QuoteName(text);
        var source = new Source(text, key, "Write a column, or an expression such as plogis(0.04 * age - 5).");
        var expression = new Binder(source, dictionary).Bind(Parser.Read(source));
        return expression.Columns.IsEmpty ? throw source.Refuse(0, $"'{text}' reads no column.") : expression;
    }
}
