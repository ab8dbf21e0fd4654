using FedActors.Client.Connection;
using FedActors.Infrastructure.Hocon;

namespace FedActors.Cli.Output;

/// <summary>Lets the other projects write to a terminal.</summary>
internal static class TerminalProgress
{
    public static ProgressLog ToProgress(this Terminal terminal) =>
        new(terminal.ProgressText.WriteLine, terminal.Clock);

    /// <summary>How a person's commands reach the hub.</summary>
    public static ProxyOptions ToProxy(this Terminal terminal) =>
        ProxyOptions.OfSystem with { Intercept = terminal.Intercept };

    /// <summary>Prints the notice that names the unverified parts of the next reply. It goes to standard error, so that
    /// it does not mix with the output that scripts read.</summary>
    public static void Mark(this Terminal terminal, string? mark)
    {
        if (mark is not null)
            terminal.WriteNotes([mark]);
    }
}
