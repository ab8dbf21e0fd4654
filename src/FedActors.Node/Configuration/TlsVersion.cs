using System.Net;
using System.Security.Authentication;
using FedActors.Node.Faults;
using FedActors.Protocol.Faults;

namespace FedActors.Node.Configuration;

/// <summary>
/// Chooses the TLS version of the hub's port. TLS 1.2 shows both certificates to the network. So only a federation
/// that never leaves its machine may use it, and only if the system has no TLS 1.3 server.
/// </summary>
internal static class TlsVersion
{
    private const int WindowsServer2022Build = 20_348;

    /// <summary>Whether .NET can accept TLS 1.3 connections on this system.</summary>
    public static bool SystemHasTls13Server()
    {
        if (OperatingSystem.IsWindows())
            return OperatingSystem.IsWindowsVersionAtLeast(10, 0, WindowsServer2022Build);
        return !OperatingSystem.IsMacOS();
    }

    /// <param name="hosts">The host that the hub listens on, and all hosts at which its members call it.</param>
    /// <exception cref="FaultException">FA-7104: the hub needs TLS 1.3, and the system lacks it.</exception>
    public static SslProtocols Choose(bool hasTls13Server, IEnumerable<string> hosts)
    {
        if (hasTls13Server)
            return SslProtocols.Tls13;
        if (hosts.FirstOrDefault(host => !IsLoopback(host)) is not { } reachable)
            return SslProtocols.Tls12;
        throw new FaultException(new Fault(NodeFaults.Tls13Missing,
            "A hub that other machines can reach needs TLS 1.3, but .NET has no such server on this system.",
            reachable, "Run the hub on Linux. 'fedactors demo' and 'fedactors rehearse' need no TLS 1.3."));
    }

    private static bool IsLoopback(string host) =>
        IPAddress.TryParse(host, out var address) ? IPAddress.IsLoopback(address) : host == "localhost";
}
