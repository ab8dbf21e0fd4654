using System.Text.RegularExpressions;
using FedActors.Protocol.Faults;

namespace FedActors.Web.Components;

/// <summary>A person in a browser has no command line. So each fault passes here before a page shows it.</summary>
public static partial class BrowserAdvice
{
    /// <summary>Whether a text names an option of a command, such as <c>--config</c>.</summary>
    public static bool NamesOption(string text) => Option().IsMatch(text);

    /// <summary>The fault, with advice that a person can follow from a page.</summary>
    public static Fault Adapt(Fault fault) => fault with
    {
        Where = NamesOption(fault.Where) ? "" : fault.Where,
        Fix = AdaptFix(fault.Fix),
    };

    /// <inheritdoc cref="Adapt"/>
    public static string AdaptFix(string fix) => NamesOption(fix)
        ? "This requires the command line. Pass this message on to the person who runs FedActors here; the error "
            + "reference lists the steps."
        : fix;

    [GeneratedRegex(@"(?<![\w-])--[a-z]")]
    private static partial Regex Option();
}
