using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Membership;
using FedActors.Protocol.Identity;

namespace FedActors.Infrastructure.Transport;

/// <summary>Creates HTTP clients for the hub's port, using mutual TLS and a proxy if needed.</summary>
public static class HubTls
{
    /// <summary>A hospital replaces each connection after this time.</summary>
    public static readonly TimeSpan ConnectionLifetime = TimeSpan.FromHours(1);

    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Accepts only the hub of a member's newest members file.</summary>
    public static PeerAuthorization CreateHubAuthorization(MemberIdentity identity, TimeProvider clock) =>
        new(identity, member => member.Role == Role.Hub, clock);

    /// <summary>A client with its own connections, and without a time limit.</summary>
    public static HttpClient CreateClient(
        Func<X509Certificate2> getCertificate, X509Certificate2 root, Func<X509Certificate2, bool> isHub,
        ProxyOptions proxy)
    {
        var handler = CreateHandler(getCertificate, root, isHub, proxy);
        return new HttpClient(proxy.Intercept?.Invoke(handler) ?? handler) { Timeout = Timeout.InfiniteTimeSpan };
    }

    /// <summary>Holds connections that several clients can share.</summary>
    public static SocketsHttpHandler CreateHandler(
        Func<X509Certificate2> getCertificate, X509Certificate2 root, Func<X509Certificate2, bool> isHub,
        ProxyOptions proxy) =>
        new()
        {
            AllowAutoRedirect = false,
            UseCookies = false,
            ConnectTimeout = ConnectTimeout,
            ConnectCallback = ConnectAsync,
            PooledConnectionLifetime = ConnectionLifetime,
            Proxy = new HubProxy(proxy),
            SslOptions = new SslClientAuthenticationOptions
            {
                AllowTlsResume = false,
                CertificateChainPolicy = Certificates.CreateChainPolicy(root),
                LocalCertificateSelectionCallback = (_, _, _, _, _) => getCertificate(),
                RemoteCertificateValidationCallback = (_, certificate, _, _) =>
                    certificate is X509Certificate2 hub && isHub(hub),
            },
        };

    // An answer may take long, so a request has no time limit. Only keep-alive probes show that the hub has vanished.
    private static async ValueTask<Stream> ConnectAsync(
        SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(context.DnsEndPoint, cancellationToken);
            KeepAlive.Enable(socket);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
