using FedActors.Client.Connection;

namespace FedActors.Cli;

/// <summary>Lets the other projects write to a terminal.</summary>
internal static class TerminalProgress
{
    public static ProgressLog ToProgress(this Terminal terminal) =>
        new(terminal.ProgressText.WriteLine, terminal.Clock);
}
