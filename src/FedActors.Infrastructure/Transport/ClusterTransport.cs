using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Threading.RateLimiting;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote.Transport;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Membership;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using Google.Protobuf;

namespace FedActors.Infrastructure.Transport;

/// <summary>
/// An Akka.Remote transport that carries frames over TLS and checks each one before Akka reads it. Akka's own TCP
/// transport does not report which certificate a frame came with, so any peer could claim any address. Here,
/// <see cref="ClusterAdmission"/> decides who may connect and <see cref="FrameAllowlist"/> what they may send, and a
/// violation closes the connection.
/// </summary>
internal sealed class ClusterTransport : Akka.Remote.Transport.Transport
{
    /// <summary>The protocol in a transport's addresses. Akka puts "akka." in front of it.</summary>
    public const string Scheme = "ssl.tcp";

    // Akka's mailboxes have no limit, so each peer gets a budget: 4 MB of our messages per second, or 400 kB of gossip.
    private const int TokensPerSecond = 4000, TokensPerHandshake = 250;

    private static readonly TimeSpan HandshakeTimeout = TimeSpan.FromSeconds(5);

    private readonly ClusterAdmission _admission;
    private readonly ClusterNode _self;
    private readonly LocalCertificate _certificate;
    private readonly ILoggingAdapter _log;
    private readonly TaskCompletionSource<IAssociationEventListener> _akka = new();
    private readonly ConcurrentDictionary<SslStream, ClusterConnection> _connections = [];
    private readonly ConnectionLimit<IPAddress> _handshakes = new(each: 256, inAll: 1024);
    private readonly ConnectionLimit<string> _inbound = new(each: 64, inAll: int.MaxValue);
    private readonly PartitionedRateLimiter<string> _budgets = PartitionedRateLimiter.Create<string, string>(
        name => RateLimitPartition.GetTokenBucketLimiter(name, _ => CreateBudget()));
    private TcpListener? _listener;

    /// <summary>Akka calls this constructor.</summary>
    public ClusterTransport(ActorSystem system, Config config)
    {
        System = system;
        Config = config;
        SchemeIdentifier = Scheme;
        MaximumPayloadBytes = ClusterConnection.MaxFrameBytes;
        _admission = ClusterAdmission.Of(system);
        var identity = _admission.Identity;
        _self = new ClusterNode(identity.Name, identity.Role, HubCluster.GetAddress(_admission.Options.Self));
        _certificate = new LocalCertificate(identity);
        _log = Logging.GetLogger(system, typeof(ClusterTransport));
    }

    public override bool IsResponsibleFor(Address remote) => true;

    public override Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
    {
        var options = _admission.Options;
        _listener = new TcpListener(ListenAddress.Choose(options.Listen, options.Self.Host), options.Self.Port);
        _listener.Start();
        _ = AcceptAsync(_listener);
        _log.Info("This node is listening for its cluster on {Address}", _listener.LocalEndpoint);
        return Task.FromResult((_self.Address.WithProtocol(Scheme), _akka));
    }

    public override async Task<AssociationHandle> Associate(Address remoteAddress)
    {
        var node = new HostPort(remoteAddress.Host!, remoteAddress.Port!.Value);
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        using var timeout = new CancellationTokenSource(HandshakeTimeout);
        try
        {
            await socket.ConnectAsync(node.Host, node.Port, timeout.Token);
            var stream = OpenStream(socket, $"{node}");
            await stream.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
            {
                AllowTlsResume = false,
                CertificateChainPolicy = Certificates.CreateChainPolicy(_admission.Identity.Members.Root),
                ClientCertificateContext = _certificate.Newest,
            }, timeout.Token);
            var peer = _admission.Identify(stream, HubCluster.GetAddress(node));
            if (_admission.FindRefusal(peer) is { } refusal)
                throw new AuthenticationException($"{peer.Name} answers there, but {refusal}.");
            var known = ListOwners().FirstOrDefault(other => other.Name == peer.Name && other.Address != peer.Address);
            if (peer.Role == Role.Hospital && known is not null)
                throw new AuthenticationException($"A hospital has only one address, and {known} is connected.");
            var connection = new ClusterConnection(socket, stream, _self, peer) { IsOutbound = true };
            _ = ServeAsync(connection, handshake: null);
            return connection;
        }
        catch (Exception e) when (IsNetworkFailure(e))
        {
            socket.Dispose();
            var reason = e is OperationCanceledException ? "It is not responding." : e.Message;
            throw new InvalidAssociationException($"{_self} cannot connect to {node}. {reason}");
        }
    }

    public override async Task<bool> Shutdown()
    {
        _listener?.Dispose();
        await Task.WhenAll(_connections.Values.Select(connection => connection.CloseAsync()));
        await _budgets.DisposeAsync();
        return true;
    }

    private static TokenBucketRateLimiterOptions CreateBudget() => new()
    {
        TokenLimit = TokensPerSecond,
        TokensPerPeriod = TokensPerSecond / 10,
        ReplenishmentPeriod = TimeSpan.FromSeconds(1) / 10,
        QueueLimit = int.MaxValue,
    };

    // A closed stream or listener throws InvalidOperationException.
    private static bool IsNetworkFailure(Exception e) => e is IOException or SocketException or AuthenticationException
        or OperationCanceledException or TimeoutException or InvalidOperationException;

    private async Task AcceptAsync(TcpListener listener)
    {
        await _akka.Task;
        while (true)
        {
            try
            {
                _ = ShakeHandsAsync(await listener.AcceptSocketAsync());
            }
            catch (SocketException)
            {
                // The caller has hung up, or the process is out of sockets for the moment.
                await Task.Delay(TimeSpan.FromMilliseconds(100));
            }
            catch (InvalidOperationException)
            {
                return;
            }
        }
    }

    private async Task ShakeHandsAsync(Socket socket)
    {
        using var timeout = new CancellationTokenSource(HandshakeTimeout);
        try
        {
            var caller = ((IPEndPoint)socket.RemoteEndPoint!).Address;
            using var pending = _handshakes.Enter(caller, socket.Dispose);
            await using var stream = OpenStream(socket, $"{caller}");
            await stream.AuthenticateAsServerAsync(new SslServerAuthenticationOptions
            {
                AllowTlsResume = false,
                CertificateChainPolicy = Certificates.CreateChainPolicy(_admission.Identity.Members.Root),
                ClientCertificateRequired = true,
                ServerCertificateContext = _certificate.Newest,
            }, timeout.Token);
            var handshake = await ClusterConnection.ReadFrameAsync(stream, timeout.Token);
            if (FrameAllowlist.ReadOrigin(handshake) is not { } origin)
                return;
            var peer = _admission.Identify(stream, origin);
            using var paid = await _budgets.AcquireAsync(peer.Name, TokensPerHandshake, timeout.Token);
            if (!IsAdmitted(peer))
                return;
            pending.Dispose();
            var connection = new ClusterConnection(socket, stream, _self, peer) { IsOutbound = false };
            using var open = _inbound.Enter(peer.Name, connection.Abort);
            (await _akka.Task).Notify(new InboundAssociation(connection));
            await ServeAsync(connection, handshake);
        }
        catch (Exception e) when (IsNetworkFailure(e) || e is InvalidDataException)
        {
            // A port scanner is not worth a line in the log, and a refused certificate already has one.
            socket.Dispose();
        }
    }

    private SslStream OpenStream(Socket socket, string peer)
    {
        socket.NoDelay = true;
        KeepAlive.Enable(socket);
        return new SslStream(new NetworkStream(socket, ownsSocket: true), false, (_, certificate, _, _) =>
        {
            var refusal = _admission.FindRefusal(certificate as X509Certificate2);
            if (refusal is not null)
                LogRefusedPeer(peer, refusal);
            return refusal is null;
        });
    }

    private async Task ServeAsync(ClusterConnection connection, ByteString? handshake)
    {
        _connections[connection.Stream] = connection;
        var sending = connection.SendAsync();
        IHandleEventListener? akka = null;
        try
        {
            akka = await connection.ReadHandlerSource.Task.WaitAsync(HandshakeTimeout);
            var frame = handshake ?? await ClusterConnection.ReadFrameAsync(connection.Stream);
            while (await IsAllowedAsync(frame, connection.Peer))
            {
                akka.Notify(new InboundPayload(frame));
                frame = await ClusterConnection.ReadFrameAsync(connection.Stream);
            }
        }
        catch (InvalidDataException e)
        {
            LogRefusedFrame(connection.Peer, e.Message);
        }
        catch (Exception e) when (IsNetworkFailure(e))
        {
            // Akka reconnects when it has something to send, and logs it if that fails.
        }
        finally
        {
            connection.Abort();
            _connections.TryRemove(connection.Stream, out _);
            akka?.Notify(new Disassociated(DisassociateInfo.Unknown));
            await sending;
            await connection.Stream.DisposeAsync();
        }
    }

    private async Task<bool> IsAllowedAsync(ByteString frame, ClusterNode peer)
    {
        if (FrameAllowlist.FindRefusal(frame, peer, _self) is { } refusal)
        {
            LogRefusedFrame(peer, refusal);
            return false;
        }
        // The hub's nodes share one key, so they trust each other with any amount of data.
        if (peer.Name != _self.Name)
            (await _budgets.AcquireAsync(peer.Name, FrameAllowlist.EstimateCost(frame))).Dispose();
        return IsAdmitted(peer);
    }

    private bool IsAdmitted(ClusterNode peer)
    {
        var refusal = _admission.FindRefusal(peer);
        if (ListOwners().FirstOrDefault(other => other.Address == peer.Address && other.Name != peer.Name) is { } owner)
            refusal = $"that address belongs to {owner.Name}";
        if (refusal is not null)
            LogRefusedPeer($"{peer}", refusal);
        return refusal is null;
    }

    // An address belongs to whoever answers there. Claiming one that nobody owns gains nothing, because Akka sends only
    // over the connections that it has made itself.
    private IEnumerable<ClusterNode> ListOwners() =>
        _connections.Where(entry => entry.Value.IsOutbound).Select(entry => entry.Value.Peer);

    private void LogRefusedPeer(string peer, string reason) => _log.Warning("{Fault}", new Fault(
        InfrastructureFaults.ClusterPeerRefused, $"The cluster connection with {peer} was refused: {reason}.",
        $"{_self}",
        "If that node should be a member, check its cluster.self and the hub's cluster.hospitals."));

    private void LogRefusedFrame(ClusterNode peer, string reason) => _log.Warning("{Fault}", new Fault(
        InfrastructureFaults.ClusterFrameRefused, $"A frame from {peer} was refused: {reason}.", $"{_self}",
        "Check that both nodes run the same version of FedActors. If they do, treat this as an attack."));
}
