using FedActors.Hospital.Admin.Setup;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Web.Server;

namespace FedActors.Hospital.Admin.Officer;

/// <summary>Lets a data officer into the console of their hospital's node.</summary>
public static class OfficerLoginLink
{
    /// <summary>A link that logs an officer in at a running node.</summary>
    /// <exception cref="FaultException">FA-8300: the node serves no console on loopback.</exception>
    public static Uri Issue(HospitalNode node, string officer, TimeProvider clock)
    {
        if (string.IsNullOrWhiteSpace(officer) || officer.Length > UntrustedText.MaxLength)
            throw new FaultException(new Fault(
                InputFaults.Usage, "--officer is empty or too long.", "command line", "Enter your name."));
        try
        {
            var link = IsRunning(node) ? LoginLinks.ForNode(node.Data, clock).Issue(officer.Trim()) : null;
            return link ?? throw Unavailable("No running node serves a console for this node file.",
                "Start the node. Check that node.hospital.console.port is not off, and read the node's log.");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw Unavailable("The node's data folder cannot be written.", "Run this as the user that runs the node.");
        }

        FaultException Unavailable(string what, string fix) =>
            new(new Fault(ConsoleFaults.ConsoleUnavailable, what, node.File, fix));
    }

    internal static bool IsRunning(HospitalNode node)
    {
        if (!Directory.Exists(node.Data))
            return false;
        using var held = FolderLock.TryAcquire(node.Data);
        return held is null;
    }
}
