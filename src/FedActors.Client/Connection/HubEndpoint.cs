using System.Collections.Immutable;
using FedActors.Client.Verification;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;

namespace FedActors.Client.Connection;

/// <summary>
/// How a command reaches the hub: as a person through the hub's public port, or through the loopback port on the hub's
/// own machine.
/// </summary>
public sealed class HubEndpoint : IDisposable
{
    /// <summary>The environment variable that names a person's identity folder.</summary>
    public const string IdentityVariable = "FEDACTORS_IDENTITY";

    /// <summary>The environment variable that names the loopback port.</summary>
    public const string NodeVariable = "FEDACTORS_NODE";

    // Twice the longest cluster.stable-after.
    private static readonly TimeSpan MaxFailover = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan LeaderPollInterval = TimeSpan.FromSeconds(1);

    private readonly ProgressLog _progress;
    private readonly ProxyOptions _proxy;
    private readonly UserConnection _connection;
    private readonly bool _ownsConnection;
    private volatile bool _hasLostHub;

    private HubEndpoint(
        Func<ImmutableArray<HostPort>> listNodes, MemberIdentity? person, ProgressLog progress, ProxyOptions proxy,
        UserConnection? sharedConnection)
    {
        _connection = sharedConnection ?? new UserConnection { CanGrow = true };
        _ownsConnection = sharedConnection is null;
        Leader = new LeaderLocator(listNodes, ProbeAsync, progress.Clock);
        Person = person;
        _progress = progress;
        _proxy = proxy;
        Decryptor = person?.Role == Role.Researcher ? new ReplyDecryptor(this) : null;
    }

    internal LeaderLocator Leader { get; }

    internal ProgressLog Progress => _progress;

    internal TimeProvider Clock => _progress.Clock;

    /// <summary>The person's name, key and roster. Null at the loopback port.</summary>
    public MemberIdentity? Person { get; }

    /// <summary>Null at the loopback port.</summary>
    internal LocalStudyStore? StudyStore { get; private init; }

    /// <summary>Null unless the person is a researcher.</summary>
    internal ReplyDecryptor? Decryptor { get; }

    private ManagementToken? Token { get; init; }

    /// <summary>What to do if the hub cannot be reached.</summary>
    public string Advice => Person is null
        ? "Run this on the hub's machine, or specify your identity folder with --identity. Specify the loopback port "
            + $"with --node 127.0.0.1:PORT or in the environment variable {NodeVariable}. The hub's log shows the port."
        : "Check that the hub is running and that your network or the proxy in HTTPS_PROXY allows this address. If the "
            + "hub closes every connection, ask the federation's office whether your key was revoked.";

    /// <summary>The hub's loopback port, which has the operator's rights.</summary>
    /// <param name="node">HOST:PORT.</param>
    /// <param name="token">The hub's management token. Without one, it is read from the hub's folder.</param>
    public static HubEndpoint AtLoopback(string node, string? token = null)
    {
        if (Uri.TryCreate($"http://{node}/", UriKind.Absolute, out var uri) && uri.PathAndQuery == "/"
            && uri.UserInfo.Length == 0 && !uri.IsDefaultPort)
        {
            var silent = new ProgressLog(_ => { }, TimeProvider.System);
            return new HubEndpoint(
                () => [new(uri.Host, uri.Port)], person: null, silent, ProxyOptions.OfSystem, sharedConnection: null)
            {
                Token = string.IsNullOrWhiteSpace(token) ? null : new ManagementToken(token.Trim()),
            };
        }
        throw new FaultException(new Fault(InputFaults.Usage, $"'{node}' is not of the form HOST:PORT.",
            $"--node or {NodeVariable}", "Write, for example, 127.0.0.1:7072."));
    }

    /// <summary>
    /// Connects as a person. This completes a pending admission, and fetches a newer members file.
    /// </summary>
    /// <exception cref="FaultException">The person is not admitted, or the hub cannot be reached.</exception>
    public static Task<HubEndpoint> ConnectAsync(
        string identityFolder, ProgressLog progress, CancellationToken cancellationToken) =>
        ConnectAsync(identityFolder, ProxyOptions.OfSystem, progress, cancellationToken);

    /// <inheritdoc cref="ConnectAsync(string, ProgressLog, CancellationToken)"/>
    public static Task<HubEndpoint> ConnectAsync(
        string identityFolder, ProxyOptions proxy, ProgressLog progress, CancellationToken cancellationToken) =>
        ConnectAsync(new IdentityFolder(identityFolder), proxy, sharedConnection: null, progress, cancellationToken);

    /// <inheritdoc cref="ConnectAsync(string, ProgressLog, CancellationToken)"/>
    /// <param name="sharedConnection">The connection of earlier endpoints, which are all disposed. It stays open for
    /// later ones.
    /// Null: the endpoint has its own connection.</param>
    public static async Task<HubEndpoint> ConnectAsync(
        IdentityFolder folder, ProxyOptions proxy, UserConnection? sharedConnection, ProgressLog progress,
        CancellationToken cancellationToken)
    {
        var clock = progress.Clock;
        if (folder.IsWaiting)
            await MembershipClient.JoinAsync(folder, [], proxy, clock, cancellationToken);
        var person = MemberIdentity.Open(folder);
        var endpoint = new HubEndpoint(() => person.Members.List.Hubs, person, progress, proxy, sharedConnection)
        {
            StudyStore = new LocalStudyStore(folder.StudiesFolder, progress.Note),
        };
        try
        {
            if (person.Roster.FindPerson(person.Name) is null)
                throw new FaultException(new Fault(InfrastructureFaults.RoleRefused,
                    $"'{person.Name}' has the role {EnumNames.Of(person.Role)}, but only people can run commands.",
                    folder.Location, "Use the identity folder of a researcher, an operator or an auditor."));
            if (person.CheckCertificate(clock.GetUtcNow()) is { } certificateFault)
                throw new FaultException(certificateFault);
            await endpoint.RefreshMembersAsync(cancellationToken);
            endpoint._connection.CloseRetired();
            foreach (var notice in person.ListNotices(clock.GetUtcNow()))
                progress.Note($"{notice}");
            return endpoint;
        }
        catch
        {
            endpoint.Dispose();
            throw;
        }
    }

    /// <summary>The person, for a command that must sign something.</summary>
    /// <exception cref="FaultException">FA-7206: the command has no identity.</exception>
    public MemberIdentity RequirePerson() => Person ?? throw new FaultException(new Fault(
        InfrastructureFaults.RoleRefused, "This command requires a person's key.", "command line",
        $"Specify your identity folder with --identity or in the environment variable {IdentityVariable}."));

    /// <summary>A client without a time limit. The caller disposes it, and a person's connection stays open.
    /// </summary>
    internal HttpClient CreateClient()
    {
        if (Person is not null)
            return _connection.CreateClient(Person, Clock, _proxy);
        return new HttpClient(new ManagementLogin(Token)) { Timeout = Timeout.InfiniteTimeSpan };
    }

    public void Dispose()
    {
        if (_ownsConnection)
            _connection.Dispose();
        Person?.Dispose();
    }

    /// <inheritdoc cref="UserConnection.Retire"/>
    internal void RetireConnection() => _connection.Retire();

    /// <summary>Fetches the office's members file from the hub, if the hub has a newer one.</summary>
    internal async Task RefreshMembersAsync(CancellationToken cancellationToken)
    {
        var person = RequirePerson();
        // Any node has the file. But the first one may be frozen, and the leader is known to answer.
        await FindLeaderAsync(cancellationToken);
        try
        {
            using var client = new MembershipClient(CreateClient());
            await client.RefreshAsync(person, Leader.ListNodes(), cancellationToken);
        }
        catch (FaultException e) when (e.Faults[0].Number == InfrastructureFaults.HubUnreachable
            && _connection.HasMetServer)
        {
            // The hub may have restarted, or may have a key that only a newer members file lists. Retrying on a new
            // connection is safe, because this request is read-only and precedes every command.
            _connection.Retire();
            using var freshClient = new MembershipClient(person, _proxy, Clock);
            await freshClient.RefreshAsync(person, Leader.ListNodes(), cancellationToken);
        }
        _hasLostHub = false;
    }

    /// <summary>Rejects the command if the user's members file has expired, because the hub may be withholding a
    /// revocation.</summary>
    /// <exception cref="FaultException">FA-7200: the hub has no newer file either.</exception>
    internal async Task RequireValidMembersAsync(CancellationToken cancellationToken)
    {
        if (Person is null)
            return;
        // A long-running console may have missed a newer members file, which may also hold a new key for the hub.
        if (_hasLostHub || Person.Members.CheckExpiry(Clock.GetUtcNow()) is not null)
            await RefreshMembersAsync(cancellationToken);
        if (Person.Members.CheckExpiry(Clock.GetUtcNow()) is { } expired)
            throw new FaultException(expired);
    }

    /// <summary>The address of a path at one of the hub's nodes.</summary>
    internal Uri GetUri(HostPort node, string path) =>
        new(new Uri(Person is null ? $"http://{node}/" : $"https://{node}/"), path);

    /// <summary>Sends a request. If the hub has several nodes and its leader fails, waits for the next one, and sends
    /// the request again.</summary>
    /// <param name="isIdempotent">Whether the hub may get the request twice.</param>
    internal async Task<T> RetryAsync<T>(bool isIdempotent, Func<Task<T>> request, CancellationToken cancellationToken)
    {
        long? failedAt = null;
        while (true)
        {
            try
            {
                return await request();
            }
            catch (FaultException e) when (IsLeaderFault(e.Faults[0].Number))
            {
                Leader.Invalidate();
                _hasLostHub |= e.Faults[0].Number == InfrastructureFaults.EndpointUnreachable;
                var isSafe = isIdempotent || e.Faults[0].Number == InfrastructureFaults.NodeNotLeading;
                if (!isSafe || Leader.ListNodes().Length == 1)
                    throw;
                if (failedAt is null)
                    _progress.WriteLine($"{e.Faults[0].What} Waiting for a leader to respond.");
                failedAt ??= Clock.GetTimestamp();
                if (!await AwaitLeaderAsync(failedAt.Value, cancellationToken))
                    throw;
                _hasLostHub = false;
            }
        }
    }

    private static bool IsLeaderFault(FaultNumber number) =>
        number.IsAnyOf(
            InfrastructureFaults.EndpointUnreachable, InfrastructureFaults.NodeNotLeading, JobFaults.HubNotReady);

    // False if no node answers, or if the failover takes too long.
    private async Task<bool> AwaitLeaderAsync(long failedAt, CancellationToken cancellationToken)
    {
        while (Clock.GetElapsedTime(failedAt) < MaxFailover)
        {
            await Task.Delay(LeaderPollInterval, Clock, cancellationToken);
            if (await FindLeaderAsync(cancellationToken) is not { } status)
                return false;
            if (status.Term is not null)
                return true;
        }
        return false;
    }

    // The status of the leader, or else of another node. Null if no node answers.
    private async Task<NodeStatus?> FindLeaderAsync(CancellationToken cancellationToken)
    {
        try
        {
            using var call = await Leader.BeginAsync(cancellationToken);
            return call.Status;
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }

    private async Task<NodeStatus> ProbeAsync(HostPort node)
    {
        using var http = CreateClient();
        using var timeout = new CancellationTokenSource(LeaderLocator.ProbeTimeout);
        try
        {
            using var response = await http.GetAsync(
                GetUri(node, "v1/status"), HttpCompletionOption.ResponseHeadersRead, timeout.Token);
            return await NodeStatus.ReadAsync(response, timeout.Token);
        }
        catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
        {
            throw new HttpRequestException(HttpRequestError.ConnectionError, "The node is not responding.", e);
        }
    }
}
