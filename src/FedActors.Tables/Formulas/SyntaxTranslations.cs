namespace FedActors.Tables.Formulas;

/// <summary>The accepted <see cref="AlternativeSyntax"/> that no <see cref="CallPattern"/> describes. Each method gives
/// null for a call with another spelling.</summary>
internal static class SyntaxTranslations
{
    private static readonly string[] ArgumentsOfSurv = ["time", "time2", "event"];

    /// <summary>As R does: first by name, and the others in their order.</summary>
    public static Syntax? OrderSurv(Syntax call)
    {
        if (!call.Calls("Surv"))
            return null;
        var given = call.Arguments.RemoveAll(syntax => syntax is { Label: "type", Token.Text: "right" or "counting" });
        var matched = new Syntax?[ArgumentsOfSurv.Length];
        foreach (var argument in given.OrderBy(argument => argument.Label.Length == 0))
        {
            var index = argument.Label.Length > 0
                ? Array.IndexOf(ArgumentsOfSurv, argument.Label)
                : Array.IndexOf(matched, null);
            if (index < 0 || matched[index] is not null)
                return null;
            matched[index] = argument.WithoutLabel;
        }
        return Syntax.Call(call.Token, [.. matched.OfType<Syntax>()]);
    }

    /// <summary>An ordered factor has treatment contrasts here, so it is a factor.</summary>
    public static Syntax? DropOrdered(Syntax call) => call.Token.Text is "ordered" or "as.ordered" or "factor"
        ? Syntax.Call(
            call.Token with { Text = "factor" }, call.Arguments.RemoveAll(syntax => syntax.Label == "ordered"))
        : null;
}
