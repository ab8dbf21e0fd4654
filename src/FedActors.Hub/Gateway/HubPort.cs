using System.Buffers;
using System.Data.Common;
using System.Globalization;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using Akka.Actor;
using Akka.Event;
using FedActors.Hub.Api;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FedActors.Hub.Gateway;

/// <summary>
/// The hub's only public port, which uses HTTPS with mutual TLS. The client certificate determines which paths are
/// available.
/// <code>
///   hospitals     POST /v1/messages               a question, answered by the hospital gateway
///                 GET  /v1/files/SHA256           a large payload of the hub, from the byte that Range names
///                 PUT  /v1/files/SHA256?from=N    a payload that the hub has requested, from byte N
///                 GET  /v1/files/STUDY/SHA256/N   part N of a file that travels with a job
///   people        all paths outside /v1           commands, see PortServices
///   all members   GET  /v1/members?known=ID       the members file, unless it has this id
///                 GET  /v1/status                 whether this node leads, see NodeStatus
///   the invited   POST /v1/join                   a request for the office
/// </code>
/// A node that is not the leader responds with 421, or says so in its reply to a request. Unknown peers, slow clients
/// and floods each have their own limits, so they cannot disrupt the hospitals.
/// </summary>
public sealed class HubPort : IAsyncDisposable
{
    /// <summary>The most connections that have not shown a valid certificate yet. A thousand hospitals behind one proxy
    /// can connect at the same moment.</summary>
    public const int MaxUnauthenticatedConnections = 1024;

    /// <summary>The most connections of one hospital. It needs four: for messages and files, in both directions. Each
    /// connection carries one request at a time, so this also limits a flood of requests.</summary>
    public const int MaxConnectionsPerHospital = 16;

    // Only a person may use HTTP/2. Their command watches a job, and fetches its progress reports on the same
    // connection.
    private const int MaxRequestsOfOneConnection = 8;

    private const int MaxMessageLength = 1 << 17;
    private const int ChunkBytes = 1 << 18;
    private const int BufferBytes = 1 << 20;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    // Longer than any question may wait for its answer.
    private static readonly TimeSpan AnswerLimit = TimeSpan.FromMinutes(2);

    private readonly ConnectionLimit<IPAddress> _unauthenticatedLimit =
        new(MaxUnauthenticatedConnections, MaxUnauthenticatedConnections);
    private readonly ConnectionLimit<SigningPublicKey> _authenticatedLimit =
        new(MaxConnectionsPerHospital, int.MaxValue);
    private readonly WebApplication _web;
    private readonly MemberIdentity _identity;
    private readonly WaitingRequests? _requests;
    private readonly HubClusterOptions? _cluster;
    private readonly OperatorHub? _hub;
    private readonly PeerAuthorization _admission;
    private readonly IActorRef _gateway;
    private readonly HospitalFiles _files;
    private readonly ILoggingAdapter _log;
    private readonly LocalCertificate _localCertificate;
    private readonly SslProtocols _tls;
    private long _refusalLogged;

    private HubPort(
        IPEndPoint listen, MemberIdentity identity, IActorRef gateway, HospitalFiles files, TimeProvider clock,
        ILoggingAdapter log, PortServices? services, SslProtocols tls)
    {
        _tls = tls;
        _identity = identity;
        _localCertificate = new LocalCertificate(identity);
        _gateway = gateway;
        _files = files;
        _log = log;
        _requests = services?.Requests;
        _cluster = services?.Cluster;
        _hub = services?.Hub;
        _admission = new PeerAuthorization(identity, _ => true, clock);
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().UseKestrelHttpsConfiguration()
            .ConfigureKestrel(kestrel => ConfigureServer(kestrel, listen));
        builder.WebHost.UseSockets(sockets =>
        {
            sockets.MaxWriteBufferSize = BufferBytes;
            sockets.CreateBoundListenSocket = Bind;
        });
        builder.Services.AddSingleton<IMemoryPoolFactory<byte>, LargeBlocks>();
        builder.Services.AddSingleton<IHostLifetime, NoSignalsLifetime>();
        services?.AddServices(builder.Services);
        _web = builder.Build();
        if (services is not null)
            _web.MapWhen(TryAdmitCommand, services.AnswerPeople);
        _web.Run(AnswerAsync);

        static Socket Bind(EndPoint endpoint)
        {
            var socket = new Socket(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            KeepAlive.Enable(socket);
            socket.Bind(endpoint);
            return socket;
        }
    }

    /// <summary>The port that hospitals connect to.</summary>
    public int Port { get; private set; }

    /// <param name="port">0: the system chooses a port.</param>
    /// <exception cref="IOException">Another program uses the port, or the address does not belong to this
    /// machine.</exception>
    public static async Task<HubPort> OpenAsync(
        IPAddress address, int port, MemberIdentity identity, IActorRef gateway, HospitalFiles files,
        TimeProvider clock, ILoggingAdapter log, PortServices? services = null, SslProtocols tls = SslProtocols.Tls13)
    {
        var hubPort = new HubPort(
            new IPEndPoint(address, port), identity, gateway, files, clock, log, services, tls);
        try
        {
            await hubPort._web.StartAsync();
        }
        catch
        {
            await hubPort._web.DisposeAsync();
            throw;
        }
        hubPort.Port = new Uri(hubPort._web.Urls.Single()).Port;
        log.Info("The hub is listening for hospitals on {Address}", new IPEndPoint(address, hubPort.Port));
        if (tls != SslProtocols.Tls13)
            log.Info("The hub is using TLS 1.2 on loopback, because this system has no TLS 1.3 server");
        return hubPort;
    }

    public async ValueTask DisposeAsync()
    {
        // Hospitals keep requests open. Do not wait for them.
        await _web.StopAsync(new CancellationToken(canceled: true));
        await _web.DisposeAsync();
    }

    private void ConfigureServer(KestrelServerOptions kestrel, IPEndPoint listen)
    {
        kestrel.AddServerHeader = false;
        kestrel.Limits.MaxRequestBodySize = MaxMessageLength;
        // Reading, encrypting and sending a file then overlap.
        kestrel.Limits.MaxResponseBufferSize = BufferBytes;
        kestrel.Limits.RequestHeadersTimeout = Timeout;
        kestrel.Limits.KeepAliveTimeout = TimeSpan.FromMinutes(2);
        kestrel.Limits.Http2.MaxStreamsPerConnection = MaxRequestsOfOneConnection;
        kestrel.Limits.MinRequestBodyDataRate = new MinDataRate(bytesPerSecond: 1000, gracePeriod: 2 * Timeout);
        // Each chunk of a file has its own time limit. See SendFileAsync.
        kestrel.Limits.MinResponseDataRate = null;
        kestrel.Listen(listen, ConfigureTls);
    }

    private void ConfigureTls(ListenOptions listen)
    {
        listen.Protocols = HttpProtocols.Http1AndHttp2;
        listen.Use(next => connection => LimitUnauthenticatedAsync(next, connection));
        listen.UseHttps(new TlsHandshakeCallbackOptions
        {
            HandshakeTimeout = Timeout,
            OnConnection = context => new(new SslServerAuthenticationOptions
            {
                EnabledSslProtocols = _tls,
                AllowTlsResume = false,
                ClientCertificateRequired = true,
                ServerCertificateContext = _localCertificate.Newest,
                CertificateChainPolicy = Certificates.CreateChainPolicy(_identity.Members.Root),
                RemoteCertificateValidationCallback = (_, certificate, _, _) =>
                    IsAdmitted(certificate as X509Certificate2, context.Connection.RemoteEndPoint),
            }),
        });
        listen.Use(next => connection => LimitAuthenticatedAsync(next, connection));
    }

    private async Task LimitUnauthenticatedAsync(ConnectionDelegate next, ConnectionContext connection)
    {
        var address = (connection.RemoteEndPoint as IPEndPoint)?.Address ?? IPAddress.None;
        using var slot = _unauthenticatedLimit.Enter(address, () =>
            Abort(
                connection, $"more than {MaxUnauthenticatedConnections} connections have not presented a "
                    + "certificate yet"));
        connection.Items[_unauthenticatedLimit] = slot;
        await next(connection);
    }

    private async Task LimitAuthenticatedAsync(ConnectionDelegate next, ConnectionContext connection)
    {
        ((IDisposable)connection.Items[_unauthenticatedLimit]!).Dispose();
        var certificate = connection.Features.Get<ITlsConnectionFeature>()!.ClientCertificate!;
        var peer = new Peer(Certificates.GetName(certificate), Certificates.GetPublicKey(certificate), certificate);
        if (UsesHttp2(connection) && FindRole(peer) is null or Role.Hub or Role.Hospital)
        {
            Abort(connection, $"{peer.Name} is not a person and must use HTTP/1.1");
            return;
        }
        using var slot = _authenticatedLimit.Enter(peer.Key, () =>
            Abort(connection, $"{peer.Name} has more than {MaxConnectionsPerHospital} connections"));
        connection.Items[typeof(Peer)] = peer;
        if (FindRole(peer) == Role.Hospital)
        {
            connection.ConnectionClosed.Register(() =>
                _gateway.Tell(new GatewayMachine.Disconnected(peer.Hospital, null)));
            await next(connection);
            return;
        }
        // A person's request can last for hours, such as watching a job. A revocation ends it.
        _identity.Changed += EndIfRevoked;
        try
        {
            await next(connection);
        }
        finally
        {
            _identity.Changed -= EndIfRevoked;
        }

        void EndIfRevoked()
        {
            if (_identity.Members.IsRevoked(peer.Key))
                Abort(connection, $"{peer.Name} is no longer a member");
        }
    }

    private static bool UsesHttp2(ConnectionContext connection)
    {
        var agreed = connection.Features.Get<ITlsApplicationProtocolFeature>()!.ApplicationProtocol;
        return agreed.Span.SequenceEqual(SslApplicationProtocol.Http2.Protocol.Span);
    }

    private void Abort(ConnectionContext connection, string reason)
    {
        LogRefusal(connection.RemoteEndPoint, reason);
        connection.Abort();
    }

    private bool IsAdmitted(X509Certificate2? certificate, EndPoint? address)
    {
        var refusal = certificate is not null && Certificates.IsInvitation(certificate)
            ? CheckInvitation(certificate)
            : _admission.FindRefusal(certificate);
        if (refusal is null)
            return true;
        LogRefusal(address, refusal);
        return false;
    }

    private string? CheckInvitation(X509Certificate2 certificate)
    {
        var members = _identity.Members;
        // An admitted hospital may start its node weeks later. It then fetches its first members file.
        var isGranted = members.List.UsedInvitations.Contains(certificate.SerialNumber)
            && members.List.Find(Certificates.GetName(certificate)) is not null;
        var at = isGranted ? certificate.NotBefore + Certificates.ClockSkewTolerance : _admission.Clock.GetUtcNow();
        return Certificates.Validate(certificate, members.Root, Certificates.ClientUsage, at, "")?.What;
    }

    private void LogRefusal(object? address, string reason)
    {
        // One line a second is enough to find the cause. A flood must not fill the disk.
        var now = Environment.TickCount64;
        var last = Interlocked.Read(ref _refusalLogged);
        if (now - last >= 1000 && Interlocked.CompareExchange(ref _refusalLogged, now, last) == last)
            _log.Warning("Refused a connection from {Address}: {Reason}", address, UntrustedText.Sanitize(reason));
    }

    private static Peer FindPeer(HttpContext context) =>
        (Peer)context.Features.Get<IConnectionItemsFeature>()!.Items[typeof(Peer)]!;

    private bool TryAdmitCommand(HttpContext context)
    {
        var peer = FindPeer(context);
        if (context.Request.Path.StartsWithSegments("/v1"))
            return false;
        if (FindRole(peer) is not { } role || role is Role.Hub or Role.Hospital)
            return false;
        context.Features.Set(new Person(peer.Name, role, peer.Key));
        return true;
    }

    // Describe each new route in openapi-frame.json, from which docs/reference/openapi.json is generated.
    private async Task<int> RouteAsync(HttpContext context, Peer peer)
    {
        var method = context.Request.Method;
        var path = context.Request.Path.Value!.Split('/');
        var role = FindRole(peer);
        var isInvited = Certificates.IsInvitation(peer.Certificate) && CheckInvitation(peer.Certificate) is null;
        return (method, path) switch
        {
            ("POST", ["", "v1", "join"]) when isInvited => await ReceiveJoinRequestAsync(context, peer),
            ("GET", ["", "v1", "members"]) when role is not null => await SendMembersIfChangedAsync(context),
            ("GET", ["", "v1", "status"]) when role is not null => await SendStatusAsync(context, peer),
            _ when role != Role.Hospital => StatusCodes.Status403Forbidden,
            ("POST", ["", "v1", "messages"]) => await ExchangeAsync(context, peer),
            (_, ["", "v1", "files", ..]) when !_files.IsOpen => StatusCodes.Status421MisdirectedRequest,
            ("GET", ["", "v1", "files", var study, var name, var part]) =>
                await SendPartAsync(context, study, name, part),
            ("GET", ["", "v1", "files", var name]) when Digest.TryParse(name, out var file) =>
                await SendFileAsync(context, peer, file),
            ("PUT", ["", "v1", "files", var name]) when Digest.TryParse(name, out var file) =>
                await ReceiveFileAsync(context, peer, file),
            _ => StatusCodes.Status404NotFound,
        };
    }

    private async Task AnswerAsync(HttpContext context)
    {
        var peer = FindPeer(context);
        try
        {
            var status = await RouteAsync(context, peer);
            if (context.Response.HasStarted)
                return;
            context.Response.StatusCode = status;
            if (status == StatusCodes.Status403Forbidden)
                context.Response.Headers.Connection = "close";
        }
        catch (Microsoft.AspNetCore.Http.BadHttpRequestException refused) when (!context.Response.HasStarted)
        {
            context.Response.StatusCode = refused.StatusCode;
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            // The connection has failed, or the client was too slow. If it can, it continues later.
            context.Abort();
        }
        // The web server would answer 500 and log nothing. The exception's message could quote data.
        catch (Exception e)
        {
            _log.Error("{Number}: an unexpected error ended a {Method} request from {Member}: {Place}",
                InternalFaults.Unexpected.Code(), context.Request.Method, peer.Name, UnexpectedError.Locate(e));
            if (context.Response.HasStarted)
                context.Abort();
            else
            {
                context.Response.Headers.Clear();
                context.Response.StatusCode = StatusCodes.Status500InternalServerError;
            }
        }
    }

    // Null if the peer is no member now. A new members file also counts for connections that are already open.
    private Role? FindRole(Peer peer) => _identity.Members.Find(peer.Name, peer.Key)?.Role;

    private async Task<int> SendStatusAsync(HttpContext context, Peer peer)
    {
        var status = await _gateway.Ask<NodeStatus>(new GatewayMachine.StatusRequested(), context.RequestAborted);
        if (_cluster?.Hospitals.Contains(peer.Hospital) == true)
        {
            var seedNodes = (_hub?.Nodes() ?? []).Where(node => node.IsRunningSeedNode);
            status = status with
            {
                Cluster = $"{_cluster.Self}",
                ClusterHospitals = [.. _cluster.Hospitals.Select(hospital => $"{hospital}")],
                ClusterNodes = [.. seedNodes.Select(node => node.Address)],
            };
        }
        await context.Response.WriteAsJsonAsync(status, JsonSerializerOptions.Web, context.RequestAborted);
        return StatusCodes.Status200OK;
    }

    private async Task<int> SendMembersIfChangedAsync(HttpContext context)
    {
        if (context.Request.Query["known"] == _identity.Members.Id)
            return StatusCodes.Status204NoContent;
        return await SendMembersAsync(context);
    }

    private async Task<int> SendMembersAsync(HttpContext context)
    {
        var bytes = _identity.Members.Bytes;
        context.Response.ContentLength = bytes.Length;
        await context.Response.Body.WriteAsync(bytes, context.RequestAborted);
        return StatusCodes.Status200OK;
    }

    private async Task<int> ReceiveJoinRequestAsync(HttpContext context, Peer peer)
    {
        if (_requests is null)
            return StatusCodes.Status404NotFound;
        using var bytes = new MemoryStream();
        await context.Request.Body.CopyToAsync(bytes, context.RequestAborted);
        try
        {
            var answer = _requests.Take(MembershipJson.Parse<JoinRequest>(bytes.ToArray()), peer.Certificate);
            if (answer == JoinAnswer.InvitationUsed)
                LogRefusal(context.Connection.RemoteIpAddress, $"the invitation for {peer.Name} has already been used");
            return answer switch
            {
                JoinAnswer.Waiting => StatusCodes.Status202Accepted,
                JoinAnswer.Admitted => await SendMembersAsync(context),
                JoinAnswer.InvitationUsed => StatusCodes.Status409Conflict,
                _ => StatusCodes.Status400BadRequest,
            };
        }
        catch (JsonException)
        {
            return StatusCodes.Status400BadRequest;
        }
        catch (DbException)
        {
            return StatusCodes.Status503ServiceUnavailable;
        }
    }

    private async Task<int> ExchangeAsync(HttpContext context, Peer member)
    {
        using var bytes = new MemoryStream();
        await context.Request.Body.CopyToAsync(bytes, context.RequestAborted);
        var kind = $"{context.Request.Headers[HubHeaders.Kind]}";
        if (!WireSerializer.TryRead(kind, bytes.ToArray(), out var message, out _)
            || message is not SessionProtocol.ISessionQuestion question || question.Hospital != member.Hospital)
            return StatusCodes.Status400BadRequest;
        try
        {
            var answer = await _gateway.Ask<IWireMessage>(question, AnswerLimit, context.RequestAborted);
            context.Response.Headers[HubHeaders.Kind] = WireSerializer.ManifestOf(answer);
            var body = WireSerializer.Write(answer);
            context.Response.ContentLength = body.Length;
            await context.Response.Body.WriteAsync(body, context.RequestAborted);
            return StatusCodes.Status200OK;
        }
        catch (AskTimeoutException)
        {
            return StatusCodes.Status503ServiceUnavailable;
        }
        finally
        {
            if (context.RequestAborted.IsCancellationRequested)
                _gateway.Tell(new GatewayMachine.Disconnected(member.Hospital, question));
        }
    }

    private async Task<int> SendFileAsync(HttpContext context, Peer member, Digest name)
    {
        using var download = _files.OpenDownload(member.Hospital, name);
        if (download?.Bytes is not { } file)
            return StatusCodes.Status404NotFound;
        var from = context.Request.GetTypedHeaders().Range?.Ranges.FirstOrDefault()?.From ?? 0;
        if (from > file.Length)
            return StatusCodes.Status416RangeNotSatisfiable;
        var response = context.Response;
        response.StatusCode = StatusCodes.Status206PartialContent;
        // A hospital that already has all bytes gets an empty rest, so that it learns the length.
        response.Headers.ContentRange = $"bytes {Math.Min(from, file.Length - 1)}-{file.Length - 1}/{file.Length}";
        response.ContentLength = file.Length - from;
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted);
        for (var next = (int)from; next < file.Length;)
        {
            if (FindRole(member) is null)
                throw new IOException("The hospital is no longer a member.");
            var length = Math.Min(ChunkBytes, file.Length - next);
            file.Span.Slice(next, length).CopyTo(response.BodyWriter.GetSpan(length));
            response.BodyWriter.Advance(length);
            timeout.CancelAfter(2 * Timeout);
            await response.BodyWriter.FlushAsync(timeout.Token);
            next += length;
            _files.RecordDownloadProgress(member.Hospital, name, next);
        }
        return StatusCodes.Status206PartialContent;
    }

    private async Task<int> SendPartAsync(HttpContext context, string study, string name, string part)
    {
        if (_hub is null || !Digest.TryParse(name, out var file)
            || !int.TryParse(part, CultureInfo.InvariantCulture, out var number))
            return StatusCodes.Status404NotFound;
        try
        {
            var bytes = await _hub.ReadFileAsync(
                new(study, FindPeer(context).Name, file, number), context.RequestAborted);
            context.Response.ContentLength = bytes.Length;
            await context.Response.Body.WriteAsync(bytes, context.RequestAborted);
            return StatusCodes.Status200OK;
        }
        catch (FaultException)
        {
            return StatusCodes.Status404NotFound;
        }
    }

    private async Task<int> ReceiveFileAsync(HttpContext context, Peer member, Digest name)
    {
        if (!long.TryParse(context.Request.Query["from"], CultureInfo.InvariantCulture, out var from) || from < 0)
            return StatusCodes.Status400BadRequest;
        context.Features.Get<IHttpMaxRequestBodySizeFeature>()!.MaxRequestBodySize = null;
        switch (await _files.ReceiveUploadAsync(
            member.Hospital, name, from, context.Request.Body, context.RequestAborted))
        {
            case null:
                return StatusCodes.Status201Created;
            case < 0:
                return StatusCodes.Status404NotFound;
            case var next:
                context.Response.Headers[HubHeaders.NextByte] = $"{next}";
                return StatusCodes.Status409Conflict;
        }
    }

    /// <summary>Makes Kestrel read and write up to 32 KB at once instead of 4 KB. Large files travel faster.
    /// Connections without data hold no block.</summary>
    private sealed class LargeBlocks : IMemoryPoolFactory<byte>
    {
        public MemoryPool<byte> Create(MemoryPoolOptions? options) => new Pool();

        private sealed class Pool : MemoryPool<byte>
        {
            private const int BlockBytes = 1 << 15;

            public override int MaxBufferSize => Shared.MaxBufferSize;

            public override IMemoryOwner<byte> Rent(int minBufferSize = -1) =>
                Shared.Rent(Math.Max(minBufferSize, BlockBytes));

            protected override void Dispose(bool disposing) { }
        }
    }

    private sealed record Peer(string Name, SigningPublicKey Key, X509Certificate2 Certificate)
    {
        public HospitalId Hospital { get; } = new(Name);
    }
}
