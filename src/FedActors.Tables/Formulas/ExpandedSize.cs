using FedActors.Core.Dictionaries;
using FedActors.Protocol.Studies;

namespace FedActors.Tables.Formulas;

/// <summary>The size of an expression in which each variable is replaced by its definition. Binding a variable is
/// cheap, but code that evaluates it walks this whole tree.</summary>
internal readonly record struct ExpandedSize(double Parts, int Depth)
{
    // Each part gets buffers for its values.
    private const int BytesOfPart = 16 << 10;

    public static ExpandedSize Measure(Syntax syntax, DataDictionary dictionary)
    {
        if (syntax.IsName && dictionary.Find(syntax.Token.Text) is DerivedColumn { Size: var defined })
            return defined with { Depth = defined.Depth + 1 };
        var size = new ExpandedSize(Parts: 1, Depth: 1);
        foreach (var argument in syntax.Arguments)
        {
            var (parts, depth) = Measure(argument, dictionary);
            size = new ExpandedSize(size.Parts + parts, Math.Max(size.Depth, depth + 1));
        }
        return size;
    }

    /// <summary>Ends the reading unless its budget has room for the tree.</summary>
    public void Reserve()
    {
        ParsingBudget.CheckDepth(Depth);
        ParsingBudget.Reserve(Parts * BytesOfPart);
    }
}
