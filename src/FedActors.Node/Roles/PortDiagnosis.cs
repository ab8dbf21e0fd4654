using System.Net.Sockets;
using FedActors.Node.Faults;
using FedActors.Protocol.Faults;

namespace FedActors.Node.Roles;

/// <summary>Explains why a node cannot listen at a port.</summary>
internal static class PortDiagnosis
{
    /// <summary>The socket's error inside an exception of Akka or Kestrel; null if the cause is another.</summary>
    public static SocketException? FindCause(Exception failure) =>
        failure.GetBaseException().GetBaseException() as SocketException;

    /// <summary>For the hospitals' port and the cluster's port.</summary>
    public static FaultException Explain(SocketException cause, int port) => new(new Fault(
        NodeFaults.PortInUse, $"The node cannot listen: {cause.Message.TrimEnd('.')}.", $"port {port}",
        "Stop the program that uses the port, or set node.hub.listen to an address of this machine."));
}
