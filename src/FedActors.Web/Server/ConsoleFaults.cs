using FedActors.Protocol.Faults;

namespace FedActors.Web.Server;

/// <summary>Errors from the web server that both consoles share.</summary>
public static class ConsoleFaults
{
    /// <summary>A console cannot listen on its address or cannot read its certificate or secret, or
    /// <c>fedactors console --config</c> found no running node with a console. The node itself works without its
    /// console.</summary>
    /// <remedy>Start the node, check <c>node.hospital.console</c> and read the node's log. Run the command as the
    /// node's user.</remedy>
    public static readonly FaultNumber ConsoleUnavailable = new(8300, ExitCode.Failed);

    /// <summary>The link has already been used or is more than 15 minutes old, your session has ended, or your identity
    /// provider does not list you in the configured group.</summary>
    /// <remedy>Get a new link with <c>fedactors console</c>. On the intranet, log in again or ask the node's operator
    /// about <c>node.hospital.console.intranet.group</c>.</remedy>
    public static readonly FaultNumber LoginNeeded = new(8301, ExitCode.Refused);

    /// <summary>The console has no page at this address.</summary>
    /// <remedy>Start from the link that <c>fedactors console</c> prints.</remedy>
    public static readonly FaultNumber PageUnknown = new(8304, ExitCode.BadInput);

    /// <summary>The submitted form did not come from a page in your current session. The page may be left over from an
    /// earlier login, or another site may have sent the form. Nothing was changed.</summary>
    /// <remedy>Reload the page and submit your decision again.</remedy>
    public static readonly FaultNumber FormNotGenuine = new(8302, ExitCode.Refused);
}
