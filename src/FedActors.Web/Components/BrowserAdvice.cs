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
        : PageCommand().Replace(fix, NamePage);

    private static string NamePage(Match command)
    {
        var page = command.Groups["command"].Value switch
        {
            "study show" => "the study's page",
            "study list" => "the Studies page",
            "job show" or "rounds explain" => "the job's page",
            "job list" => "the Jobs page",
            "datasets list" => "the Datasets page",
            _ => "the inbox",
        };
        var text = command.Groups["verb"].Success ? $"open {page}" : page;
        return command.Groups["start"].Success ? char.ToUpperInvariant(text[0]) + text[1..] : text;
    }

    // A command whose answer is on a page.
    [GeneratedRegex(@"(?<start>^|(?<=\. ))?(?<verb>[Rr]un )?'(fedactors )?"
        + "(?<command>(study|job) (show|list)|rounds explain|(datasets|incidents) list)'")]
    private static partial Regex PageCommand();

    [GeneratedRegex(@"(?<![\w-])--[a-z]")]
    private static partial Regex Option();
}
