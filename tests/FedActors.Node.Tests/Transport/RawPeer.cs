using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Transport;

namespace FedActors.Node.Tests.Transport;

/// <summary>A hostile member's end of one connection in the cluster. It sends any bytes, and checks nobody.</summary>
internal sealed class RawPeer(SslStream stream) : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    /// <summary>Connects to a node, and claims an address. Null if the node refuses the handshake.</summary>
    public static async Task<RawPeer?> ConnectAsync(MemberIdentity identity, Address node, Address claimed)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(node.Host!, node.Port!.Value);
        var stream = OpenStream(socket, identity);
        var peer = new RawPeer(stream);
        try
        {
            await stream.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
            {
                ClientCertificateContext = new LocalCertificate(identity).Newest,
            });
            await peer.SendAsync(AkkaFrames.Handshake(claimed));
            if (await peer.ReadAsync() is not null)
                return peer;
        }
        catch (Exception e) when (e is IOException or AuthenticationException)
        {
            // With TLS 1.2, the refusal already ends the handshake.
        }
        peer.Dispose();
        return null;
    }

    /// <summary>Listens at an address until a node calls it.</summary>
    public static async Task<RawPeer> AcceptAsync(MemberIdentity identity, Address address)
    {
        using var listener = new TcpListener(IPAddress.Parse(address.Host!), address.Port!.Value);
        listener.Start();
        var stream = OpenStream(await listener.AcceptSocketAsync().WaitAsync(Timeout), identity);
        await stream.AuthenticateAsServerAsync(new SslServerAuthenticationOptions
        {
            ServerCertificateContext = new LocalCertificate(identity).Newest,
            ClientCertificateRequired = true,
        });
        var peer = new RawPeer(stream);
        await peer.ReadAsync();
        await peer.SendAsync(AkkaFrames.Handshake(address));
        return peer;
    }

    /// <summary>Sends a frame, unless the node has already closed the connection.</summary>
    public async Task SendAsync(byte[] frame)
    {
        try
        {
            await stream.WriteAsync((byte[])[.. BitConverter.GetBytes(frame.Length), .. frame]);
        }
        catch (IOException)
        {
            // The next read reports it.
        }
    }

    /// <summary>The next frame; null if the node has closed the connection.</summary>
    public async Task<byte[]?> ReadAsync()
    {
        using var timeout = new CancellationTokenSource(Timeout);
        try
        {
            return (await ClusterConnection.ReadFrameAsync(stream, timeout.Token)).ToByteArray();
        }
        catch (IOException)
        {
            return null;
        }
    }

    /// <summary>Completes when the node has closed the connection, and fails if it does not.</summary>
    public Task WaitUntilClosedAsync() => DrainAsync().WaitAsync(Timeout);

    public void Dispose() => stream.Dispose();

    private static SslStream OpenStream(Socket socket, MemberIdentity identity) =>
        new(new NetworkStream(socket, ownsSocket: true), false, (_, shown, _, _) =>
            identity.Members.List.Find(Certificates.GetName((X509Certificate2)shown!)) is not null);

    private async Task DrainAsync()
    {
        while (await ReadAsync() is not null)
        {
            // Heartbeats may arrive first.
        }
    }
}
