using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using System.Net.Security;
using System.Runtime.Serialization;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using FedActors.Hospital.Faults;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Hospital.Connection;

/// <summary>Makes a hospital's HTTPS requests to its hub, through a proxy if there is one. Thread-safe.</summary>
public sealed class HubClient : IHubClient
{
    private const int ChunkBytes = 1 << 18;

    // An honest answer holds one batch of about 100 kB.
    private const int MaxAnswerLength = 1 << 20;

    // The longest wait between two chunks of a file.
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan MinRetryDelay = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromSeconds(5);

    private readonly ImmutableArray<HostPort> _hubs;
    private readonly Func<HttpClient> _createClient;
    private readonly Lock _gate = new();
    private readonly PeerAuthorization _admission;
    private readonly HubProxy _proxy;
    private readonly TimeProvider _clock;
    private (HttpClient Client, SigningPublicKey HubKey) _http;
    private volatile Fault? _certificateFault;

    /// <param name="hubs">The hub's nodes.</param>
    /// <param name="isMember">Whether the hospital is a member of the hub's cluster.</param>
    /// <exception cref="FaultException">FA-7136: the proxy's password cannot be read.</exception>
    public HubClient(
        MemberIdentity identity, ImmutableArray<HostPort> hubs, ProxyOptions proxy, TimeProvider clock,
        bool isMember = false)
    {
        _hubs = hubs;
        _clock = clock;
        Leader = new LeaderLocator(() => hubs, ProbeAsync, clock) { AlwaysProbes = isMember };
        _proxy = new HubProxy(proxy);
        var localCertificate = new LocalCertificate(identity);
        _admission = new PeerAuthorization(identity, member => member.Role == Role.Hub, clock);
        _createClient = () => new HttpClient(new SocketsHttpHandler
        {
            AllowAutoRedirect = false,
            UseCookies = false,
            ActivityHeadersPropagator = null,
            AutomaticDecompression = DecompressionMethods.None,
            ConnectTimeout = IdleTimeout,
            Expect100ContinueTimeout = IdleTimeout,
            // A renewed certificate counts for new connections.
            PooledConnectionLifetime = HubTls.ConnectionLifetime,
            Proxy = _proxy,
            SslOptions = new SslClientAuthenticationOptions
            {
                AllowTlsResume = false,
                CertificateChainPolicy = Certificates.CreateChainPolicy(identity.Members.Root),
                LocalCertificateSelectionCallback = (_, _, _, _, _) => localCertificate.Newest.TargetCertificate,
                RemoteCertificateValidationCallback = (_, certificate, _, _) =>
                    ValidateHubCertificate(certificate as X509Certificate2),
            },
        })
        { Timeout = System.Threading.Timeout.InfiniteTimeSpan };
        _http = (_createClient(), identity.Roster.Coordinator);
    }

    public LeaderLocator Leader { get; }

    // TLS checks the hub's key only when a connection begins. So all connections end when the hub gets another key.
    private HttpClient Http
    {
        get
        {
            lock (_gate)
            {
                var key = _admission.Identity.Roster.Coordinator;
                if (!key.Equals(_http.HubKey))
                {
                    _http.Client.Dispose();
                    _http = (_createClient(), key);
                }
                return _http.Client;
            }
        }
    }

    public void Dispose()
    {
        lock (_gate)
            _http.Client.Dispose();
    }

    public Task<IWireMessage> AskAsync(
        SessionProtocol.ISessionQuestion question, TimeSpan timeout, CancellationToken cancellationToken) =>
        AskAsync(call => PostAsync(call, question), timeout, cancellationToken);

    public Task FetchAsync(Download file, CancellationToken cancellationToken) =>
        RetryTransferAsync(() => file.Received, async call =>
    {
        using var request = CreateRequest(call.Address, HttpMethod.Get, $"files/{file.Name}");
        request.Headers.Range = new RangeHeaderValue(file.Received, null);
        using var response = await SendAsync(call.Address, request, call.Token);
        await using var body = await response.Content.ReadAsStreamAsync(call.Token);
        await file.ReadAsync(body, () => call.CancelAfter(IdleTimeout), call.Token);
        return true;
    }, cancellationToken);

    public Task SendAsync(
        Digest name, long total, Func<long, ByteString> getChunkAt, CancellationToken cancellationToken)
    {
        var next = 0L;
        return RetryTransferAsync(() => next, async call =>
        {
            using var request = CreateRequest(call.Address, HttpMethod.Put, $"files/{name}?from={next}");
            request.Content = new ChunkedContent(next, total, getChunkAt, call);
            // After an interruption, only the hub knows where to continue. Ask before sending anything.
            request.Headers.ExpectContinue = total - next > ChunkBytes;
            using var response = await SendAsync(call.Address, request, call.Token);
            if (response.StatusCode != HttpStatusCode.Conflict)
                return true;
            next = ReadResumeOffset(response, call.Address, total);
            return false;
        }, cancellationToken);
    }

    /// <summary>Reads one part of a file that travels with a job. Null if the hub lacks the file.</summary>
    /// <exception cref="HubException">The transfer has failed.</exception>
    public Task<byte[]?> FetchPartAsync(
        string study, AttachedFile file, int part, CancellationToken cancellationToken) =>
        CallAsync(async call =>
        {
            using var request = CreateRequest(call.Address, HttpMethod.Get, $"files/{study}/{file.Sha256}/{part}");
            using var response = await SendAsync(call.Address, request, call.Token);
            var length = (int)Math.Min(AttachedFile.PartBytes, file.Bytes - (long)part * AttachedFile.PartBytes);
            if (response.Content.Headers.ContentLength != length)
                return null;
            var download = new Download(file.Sha256, length);
            await using var body = await response.Content.ReadAsStreamAsync(call.Token);
            await download.ReadAsync(body, () => call.CancelAfter(IdleTimeout), call.Token);
            return download.Bytes;
        }, IdleTimeout, cancellationToken);

    /// <summary>Asks one node for its status.</summary>
    /// <exception cref="HubException">The node cannot be reached, or refuses this hospital.</exception>
    public async Task<NodeStatus> ProbeAsync(HostPort node)
    {
        using var timeout = new CancellationTokenSource(LeaderLocator.ProbeTimeout);
        try
        {
            using var request = CreateRequest(node, HttpMethod.Get, "status");
            using var response = await SendAsync(node, request, timeout.Token);
            return await NodeStatus.ReadAsync(response, timeout.Token);
        }
        catch (Exception e) when (TranslateException(node, e) is { } problem)
        {
            throw problem;
        }
    }

    /// <summary>Asks the leader a question, over any transport.</summary>
    internal async Task<IWireMessage> AskAsync(
        Func<LeaderCall, Task<IWireMessage>> exchange, TimeSpan timeout, CancellationToken cancellationToken,
        bool isRepeated = false)
    {
        try
        {
            return await CallAsync(async call =>
            {
                var answer = await exchange(call);
                return answer is SessionProtocol.NotLeading ? throw CreateNoLeaderException() : answer;
            }, timeout, cancellationToken);
        }
        catch (HubException e)
            when (e.Fault.Number == InfrastructureFaults.ProxyLoginNeeded && _proxy.TryFallBackToBasic(isRepeated))
        {
            return await AskAsync(exchange, timeout, cancellationToken, isRepeated: true);
        }
    }

    // Sends a request to the current leader. All messages and files pass here, so they reach the same node.
    private async Task<T> CallAsync<T>(
        Func<LeaderCall, Task<T>> request, TimeSpan timeout, CancellationToken cancellationToken)
    {
        using var call = await Leader.BeginAsync(cancellationToken);
        if (!call.HasLeader)
            throw CreateNoLeaderException();
        call.CancelAfter(timeout);
        try
        {
            return await request(call);
        }
        catch (Exception e)
            when (!cancellationToken.IsCancellationRequested && TranslateException(call.Address, e) is { } problem)
        {
            if (call.IsReplaced)
                throw new HubException(new Fault(JobFaults.HubNotReady, "Another node has replaced this leader.",
                    $"{call.Address}", "No action is needed. The hospital will connect to the new leader."));
            Leader.Invalidate();
            throw problem;
        }
    }

    // Tries again until the transfer returns true, or until the hub refuses it. Every new try follows a pause, so
    // that no answer of the hub makes the hospital spin.
    private async Task RetryTransferAsync(
        Func<long> getProgress, Func<LeaderCall, Task<bool>> transfer, CancellationToken cancellationToken)
    {
        var delay = MinRetryDelay;
        var maxProgress = -1L;
        while (true)
        {
            try
            {
                if (await CallAsync(transfer, IdleTimeout, cancellationToken))
                    return;
            }
            catch (HubException e) when (!e.IsFinal)
            {
                // Retry silently. The session's regular messages report connection failures.
            }
            delay = getProgress() > maxProgress ? MinRetryDelay : Min(2 * delay, MaxRetryDelay);
            maxProgress = Math.Max(maxProgress, getProgress());
            await Task.Delay(delay, _clock, cancellationToken);
        }
    }

    private static long ReadResumeOffset(HttpResponseMessage response, HostPort hub, long fileLength)
    {
        if (response.Headers.TryGetValues(HubHeaders.NextByte, out var values)
            && long.TryParse(values.Single(), CultureInfo.InvariantCulture, out var offset) && offset >= 0
            && offset <= fileLength)
            return offset;
        throw CreateBadResponseException(hub, "The hub did not say which byte it expects.");
    }

    private async Task<IWireMessage> PostAsync(LeaderCall call, SessionProtocol.ISessionQuestion question)
    {
        using var request = CreateRequest(call.Address, HttpMethod.Post, "messages");
        request.Headers.Add(HubHeaders.Kind, WireSerializer.ManifestOf(question));
        request.Content = new ByteArrayContent(WireSerializer.Write(question));
        using var response = await SendAsync(call.Address, request, call.Token);
        var kind = response.Headers.TryGetValues(HubHeaders.Kind, out var kinds) ? kinds.Single() : "";
        await response.Content.LoadIntoBufferAsync(MaxAnswerLength, call.Token);
        return WireSerializer.Read(kind, await response.Content.ReadAsByteArrayAsync(call.Token));
    }

    private static HttpRequestMessage CreateRequest(HostPort hub, HttpMethod method, string path) =>
        new(method, $"https://{hub}/v1/{path}") { Version = HttpVersion.Version11 };

    private async Task<HttpResponseMessage> SendAsync(
        HostPort hub, HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var response = await Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancellationToken);
        if (response.IsSuccessStatusCode || response.StatusCode == HttpStatusCode.Conflict)
            return response;
        using var _ = response;
        throw response.StatusCode switch
        {
            HttpStatusCode.Forbidden => new HubException(new Fault(HospitalFaults.HospitalNotAdmitted,
                "The hub no longer accepts this hospital's certificate.", $"{hub}",
                "Ask the federation's office whether it has revoked this hospital."), isFinal: true),
            HttpStatusCode.MisdirectedRequest => CreateNoLeaderException(),
            HttpStatusCode.NotFound or HttpStatusCode.RequestedRangeNotSatisfiable =>
                new HubException(new Fault(HospitalFaults.FileNotOffered,
                "The hub does not offer or expect this file.", $"{hub}",
                "Ignore this error if it happens once. The round may be over."), isFinal: true),
            HttpStatusCode.InternalServerError => new HubException(new Fault(InfrastructureFaults.EndpointFailed,
                "An unexpected error occurred at the hub (HTTP status 500).", $"{hub}",
                "The hospital will retry. If the error persists, ask the hub's operator to read the hub's log.")),
            var status => CreateBadResponseException(hub, $"The hub responded with HTTP status {(int)status}."),
        };
    }

    private HubException CreateNoLeaderException() => new(new Fault(JobFaults.HubNotReady,
        "None of the reachable nodes is the hub's leader.", string.Join(", ", _hubs),
        "Electing a new leader takes a moment. If the error persists, check that this machine can reach each of "
            + "the hub's nodes, and ask the hub's operator."));

    private bool ValidateHubCertificate(X509Certificate2? certificate)
    {
        var isHub = _admission.FindRefusal(certificate) is null;
        _certificateFault = isHub ? null : CreateCertificateFault(certificate);
        return isHub;
    }

    private Fault CreateCertificateFault(X509Certificate2? certificate)
    {
        var root = _admission.Identity.Members.Root;
        var now = _admission.Clock.GetUtcNow();
        // Another federation can have the same name.
        if (certificate?.Issuer == root.Subject
            && Certificates.ValidateIgnoringExpiry(certificate, root, Certificates.ServerUsage, now, "")
            is var fault && fault?.Number != InfrastructureFaults.CertificateUntrusted)
            return new Fault(HospitalFaults.HubNotGenuine,
                $"The hub's certificate does not match the members file. {fault?.What ?? "The file has another key."}",
                "", fault?.Number == InfrastructureFaults.CertificateNotYetValid
                    ? fault.Fix
                    : "The hospital fetches a newer file automatically. A hub with a new key must restart.");
        return new Fault(HospitalFaults.HubNotGenuine,
            $"Another server responded instead of the hub: its certificate is from '{certificate?.Issuer}'.", "",
            "If a proxy or firewall decrypts TLS, ask its administrator to exempt this address. "
                + "The connection needs certificates on both sides, so it cannot pass such a device.");
    }

    // Only host and port, because the system's address can hold a password. Null if there is no proxy.
    private string? GetProxyAuthority(HostPort hub) => GetProxyAddress(hub)?.Authority;

    private Uri? GetProxyAddress(HostPort hub) => _proxy.GetProxy(new Uri($"https://{hub}"));

    private static HubException CreateBadResponseException(HostPort hub, string what) =>
        new(new Fault(InfrastructureFaults.HubUnreachable,
        $"The hub's answer cannot be used: {what}", $"{hub}",
        "Check that the hub and this hospital run the same version of FedActors."));

    /// <summary>Explains a failed request. Null if the exception has another cause.</summary>
    private HubException? TranslateException(HostPort hub, Exception failure)
    {
        var firewall = $"the firewall allows outgoing connections to {hub}";
        const string IfMoved = "If the hub has moved, import the newest members file, and restart this node.";
        return failure switch
        {
            HubException known => known,
            HttpRequestException { InnerException: HubException inner } => inner,
            // The handler checks each TLS connection against the hub's certificate, also one to a proxy.
            HttpRequestException or OperationCanceledException when GetProxyAddress(hub) is { Scheme: "https" } =>
                CreateException(
                    InfrastructureFaults.HubUnreachable,
                    $"The address of the proxy {GetProxyAuthority(hub)} begins with https://.",
                    "Write http:// in the variable HTTPS_PROXY. The connection to the hub stays encrypted.",
                    isFinal: true),
            // The exception's message has the proxy's address with its password.
            HttpRequestException { HttpRequestError: HttpRequestError.ProxyTunnelError } tunnel =>
                (int?)tunnel.StatusCode switch
                {
                    407 or 401 => CreateException(InfrastructureFaults.ProxyLoginNeeded,
                        $"The proxy {GetProxyAuthority(hub)} requires a login, or rejected the one provided.",
                        HubProxy.LoginAdvice, isFinal: true),
                    var status => CreateException(InfrastructureFaults.HubUnreachable,
                        $"The proxy {GetProxyAuthority(hub)} could not connect to the hub."
                            + (status is not null ? $" It responded with HTTP status {status}." : ""),
                        "Check that the hub is running, and ask the proxy's administrator to allow this address.",
                        isFinal: status == 403),
                },
            HttpRequestException { HttpRequestError: HttpRequestError.SecureConnectionError }
                when _certificateFault is { } certificateFault =>
                    new HubException(certificateFault with { Where = $"{hub}" }, cause: failure),
            HttpRequestException { InnerException: AuthenticationException } =>
                CreateException(InfrastructureFaults.HubUnreachable, $"{TlsFailure.Describe(failure)}.",
                    $"Check that this system has TLS 1.3, and that {firewall}."),
            HttpRequestException
            {
                HttpRequestError: HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError,
            } http when GetProxyAuthority(hub) is { } proxy =>
                CreateException(
                    InfrastructureFaults.HubUnreachable, $"The proxy {proxy} is not responding: {DescribeCause(http)}.",
                    $"Check {_proxy.Setting}, and that the proxy is running."),
            HttpRequestException { HttpRequestError: HttpRequestError.NameResolutionError } =>
                CreateException(
                    InfrastructureFaults.HubUnreachable, $"This machine cannot resolve the name {hub.Host}.",
                    "Check the name. If only a proxy can reach the internet, set node.hospital.proxy. " + IfMoved),
            // With TLS 1.3, a client hears of a refused certificate only in this way.
            HttpRequestException { HttpRequestError: HttpRequestError.ResponseEnded } =>
                CreateException(InfrastructureFaults.HubUnreachable, "The hub ended the connection without an answer.",
                    "If the error persists, the hub is refusing this hospital's certificate, for example because it is "
                        + "revoked. Ask the federation's office."),
            HttpRequestException http => CreateException(InfrastructureFaults.HubUnreachable,
                $"The hub is not responding: {DescribeCause(http)}.",
                $"Check that the hub is running and that {firewall}. {IfMoved}"),
            OperationCanceledException =>
                CreateException(InfrastructureFaults.HubUnreachable, "The hub did not respond in time.",
                $"Check that the hub is running and that {firewall}. {IfMoved}"),
            IOException or SerializationException => CreateException(InfrastructureFaults.HubUnreachable,
                $"The connection to the hub failed: {DescribeCause(failure)}.", $"Check that {firewall}."),
            _ => null,
        };

        HubException CreateException(FaultNumber number, string what, string fix, bool isFinal = false)
        {
            if (GetProxyAuthority(hub) is { } proxyAuthority
                && !what.Contains(proxyAuthority, StringComparison.Ordinal))
                fix = $"The connection goes through the proxy {proxyAuthority}, which may be the cause. {fix}";
            return new(new Fault(number, what, $"{hub}", fix), isFinal, failure);
        }
    }

    // The message can quote a proxy's answer.
    private static string DescribeCause(Exception e) =>
        UntrustedText.Sanitize(e.GetBaseException().Message.Split('\n')[0].TrimEnd('.'));

    private static TimeSpan Min(TimeSpan span, TimeSpan other) => span < other ? span : other;

    /// <summary>The rest of a file, read chunk by chunk while it is sent.</summary>
    private sealed class ChunkedContent(long from, long total, Func<long, ByteString> getChunkAt, LeaderCall call)
        : HttpContent
    {
        protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context)
        {
            for (var next = from; next < total;)
            {
                call.CancelAfter(IdleTimeout);
                var chunk = getChunkAt(next);
                await stream.WriteAsync(chunk.AsMemory(), call.Token);
                next += chunk.Length;
            }
            call.CancelAfter(IdleTimeout);
        }

        protected override bool TryComputeLength(out long length)
        {
            length = total - from;
            return true;
        }
    }
}
