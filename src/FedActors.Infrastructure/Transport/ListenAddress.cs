using System.Net;
using System.Net.Sockets;

namespace FedActors.Infrastructure.Transport;

/// <summary>Chooses the address of each port that other machines call.</summary>
public static class ListenAddress
{
    /// <param name="listen">The operator's own choice, which is never widened; empty if there is none.</param>
    /// <param name="host">The name or address at which others call this node.</param>
    /// <exception cref="SocketException">The name has no address.</exception>
    public static IPAddress Choose(string listen, string host) => Choose(listen, host, Dns.GetHostAddresses);

    internal static IPAddress Choose(string listen, string host, Func<string, IPAddress[]> resolve)
    {
        var name = listen.Length > 0 ? listen : host;
        if (IPAddress.TryParse(name, out var written))
            return written;
        var address = resolve(name).OrderBy(IPAddress.IsLoopback)
            .ThenBy(one => one.AddressFamily != AddressFamily.InterNetwork)
            .FirstOrDefault() ?? throw new SocketException((int)SocketError.HostNotFound);

        // Debian gives a machine's own name a loopback address, which no other machine can reach.
        var meansLoopback = name.Split('.').Contains("localhost", StringComparer.OrdinalIgnoreCase);
        return IPAddress.IsLoopback(address) && listen.Length == 0 && !meansLoopback ? IPAddress.Any : address;
    }
}
