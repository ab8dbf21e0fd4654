using FedActors.Protocol.Faults;

namespace FedActors.Web.Server;

/// <summary>The faults of the server that both consoles use.</summary>
public static class ConsoleFaults
{
    /// <summary>A console cannot listen, or cannot read its certificate or its secret. Or <c>fedactors console
    /// --config</c> found no running node with a console. A node works without its console.</summary>
    /// <remedy>Start the node. Check <c>node.hospital.console</c>, and read the node's log. Run the command as the user
    /// that runs the node.</remedy>
    public static readonly FaultNumber ConsoleUnavailable = new(8300, ExitCode.Failed);

    /// <summary>The link was used already or is older than 15 minutes, the login has ended, or your provider does not
    /// put you into the configured group.</summary>
    /// <remedy>Get a new link with <c>fedactors console</c>. On the intranet, log in again, or ask the node's operator
    /// about <c>node.hospital.console.intranet.group</c>.</remedy>
    public static readonly FaultNumber LoginNeeded = new(8301, ExitCode.Refused);

    /// <summary>The console has no page at this address.</summary>
    /// <remedy>Begin at the link that <c>fedactors console</c> prints.</remedy>
    public static readonly FaultNumber PageUnknown = new(8304, ExitCode.BadInput);

    /// <summary>A form did not come from this login's page. The page may be from an earlier login, or another site
    /// may have sent the form. Nothing was changed.</summary>
    /// <remedy>Load the page again, and repeat your decision.</remedy>
    public static readonly FaultNumber FormNotGenuine = new(8302, ExitCode.Refused);
}
