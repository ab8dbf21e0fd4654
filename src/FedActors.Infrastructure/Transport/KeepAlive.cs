using System.Net.Sockets;

namespace FedActors.Infrastructure.Transport;

/// <summary>
/// Enables keep-alive so that the operating system notices when the other end of a connection has vanished.
/// </summary>
public static class KeepAlive
{
    private const int SecondsBeforeProbes = 10;
    private const int SecondsBetweenProbes = 5;
    private const int MaxProbes = 3;

    /// <summary>An idle connection then fails after 25 seconds, unless the other machine answers the probes.</summary>
    /// <param name="socket">Of TCP. If it listens, its connections inherit the setting.</param>
    public static void Enable(Socket socket)
    {
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, SecondsBeforeProbes);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, SecondsBetweenProbes);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, MaxProbes);
    }
}
