using System.Net;
using System.Security.Cryptography.X509Certificates;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Membership;
using FedActors.Protocol.Faults;

namespace FedActors.Infrastructure.Transport;

/// <summary>
/// Sends membership requests to the hub for the office, and downloads members files from it. Both are public and
/// signed, so any hub certificate issued by the office is acceptable here, which lets a member learn that the hub has a
/// new key.
/// </summary>
public sealed class MembershipClient : IDisposable
{
    private const int MaxAnswerLength = 16 << 20;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);

    private readonly HttpClient _http;

    /// <summary>A client for an admitted member.</summary>
    public MembershipClient(MemberIdentity identity, ProxyOptions proxy, TimeProvider clock)
        : this(CreateCertificateSelector(identity), identity.Members.Root, proxy, clock)
    {
    }

    /// <summary>A client on a person's own connection, which decides whether a server is the hub.</summary>
    /// <param name="http">This client disposes it.</param>
    public MembershipClient(HttpClient http)
    {
        _http = http;
        _http.Timeout = Timeout;
        _http.MaxResponseContentBufferSize = MaxAnswerLength;
    }

    private MembershipClient(
        Func<X509Certificate2> getCertificate, X509Certificate2 root, ProxyOptions proxy, TimeProvider clock)
        : this(HubTls.CreateClient(getCertificate, root, certificate => IsHub(certificate, root, clock), proxy))
    {
    }

    /// <summary>
    /// Sends the request of a member that waits for admission. If the office has granted it, stores the members file.
    /// </summary>
    /// <param name="hubs">Empty for the addresses in the invitation, and in an imported members file.</param>
    /// <returns>Whether the member is admitted now.</returns>
    /// <exception cref="FaultException">FA-7101, exit code 5: the hub cannot be reached. FA-7204: the invitation is
    /// used. FA-7013: the hub's members file is forged.</exception>
    public static async Task<bool> JoinAsync(
        IdentityFolder folder, IReadOnlyList<HostPort> hubs, ProxyOptions proxy, TimeProvider clock,
        CancellationToken cancellationToken)
    {
        var imported = folder.ReadMembers();
        if (imported is not null)
            folder.FinishJoining(imported);
        if (!folder.IsWaiting)
            return true;
        var invitation = folder.ReadInvitation();
        using var certificate = invitation.LoadCertificate();
        using var root = Certificates.Parse(invitation.Root);
        using var client = new MembershipClient(() => certificate, root, proxy, clock);
        var request = MembershipJson.Write(folder.ReadRequest());
        if (hubs.Count == 0)
            hubs = [.. invitation.Hubs.Union(imported?.List.Hubs ?? [])];
        if (await client.RequestMembersFileAsync(hubs, "join", request, cancellationToken) is { } file)
            folder.Import(file, "the hub's answer");
        return !folder.IsWaiting;
    }

    /// <summary>Fetches and accepts the members file of the first node that answers, if that file is newer.</summary>
    /// <exception cref="FaultException">FA-7101, or as <see cref="MemberIdentity.Accept"/>.</exception>
    public async Task RefreshAsync(
        MemberIdentity identity, IReadOnlyList<HostPort> hubs, CancellationToken cancellationToken)
    {
        // The hub sends its file whenever the id differs. So a fork is detected even if its version is not higher.
        if (await RequestMembersFileAsync(
            hubs, $"members?known={identity.Members.Id}", body: null, cancellationToken) is not { } file)
            return;
        try
        {
            identity.Accept(file, "the hub's answer");
        }
        catch (FaultException e) when (e.Faults[0].Number == InfrastructureFaults.MembersFileOlder)
        {
            // The member has got a file from the office before the hub did.
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _http.Dispose();

    private static bool IsHub(X509Certificate2 certificate, X509Certificate2 root, TimeProvider clock) =>
        Certificates.ValidateIgnoringExpiry(certificate, root, Certificates.ServerUsage, clock.GetUtcNow(), "") is null;

    private static Func<X509Certificate2> CreateCertificateSelector(MemberIdentity identity)
    {
        var localCertificate = new LocalCertificate(identity);
        return () => localCertificate.Newest.TargetCertificate;
    }

    // Returns a members file, or null if the hub has none for this member.
    private async Task<byte[]?> RequestMembersFileAsync(
        IReadOnlyList<HostPort> hubs, string path, byte[]? body, CancellationToken cancellationToken)
    {
        var reason = "";
        foreach (var hub in hubs)
        {
            using var request = new HttpRequestMessage(
                body is null ? HttpMethod.Get : HttpMethod.Post, $"https://{hub}/v1/{path}");
            request.Version = _http.DefaultRequestVersion;
            if (body is not null)
                request.Content = new ByteArrayContent(body);
            try
            {
                using var response = await _http.SendAsync(request, cancellationToken);
                if (response.StatusCode == HttpStatusCode.OK)
                    return await response.Content.ReadAsByteArrayAsync(cancellationToken);
                if (response.IsSuccessStatusCode)
                    return null;
                if (response.StatusCode == HttpStatusCode.Conflict)
                    throw CreateInvitationUsedException(hub);
                reason = $"The hub responded with HTTP status {(int)response.StatusCode}.";
            }
            catch (HttpRequestException e) when (e.StatusCode == HttpStatusCode.ProxyAuthenticationRequired)
            {
                throw new FaultException(new Fault(InfrastructureFaults.ProxyLoginNeeded,
                    "The proxy requires a login, or rejected the one provided.", $"{hub}",
                    HubProxy.LoginAdvice));
            }
            catch (HttpRequestException e)
            {
                reason = DescribeFailure(e);
            }
            catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
            {
                reason = "The hub did not respond in time.";
            }
        }
        throw new FaultException(new Fault(InfrastructureFaults.HubUnreachable, reason,
            string.Join(", ", hubs),
            "Check that the hub is running and that the firewall and proxy allow this address. If the hub has moved, "
                + "ask its operator for the newest members file, and run 'fedactors members import members.json'."));
    }

    // The exception's own message can hold the proxy's password.
    private static string DescribeFailure(HttpRequestException failure) => failure.HttpRequestError switch
    {
        HttpRequestError.ProxyTunnelError => "The proxy could not connect to the hub.",
        HttpRequestError.NameResolutionError => "This machine cannot resolve the address of the hub or its proxy.",
        HttpRequestError.ConnectionError => "Could not connect to the hub or a proxy.",
        HttpRequestError.SecureConnectionError => $"{TlsFailure.Describe(failure)}.",
        _ => "The hub ended the connection. It does so if a key is revoked, or if an invitation has expired.",
    };

    private static FaultException CreateInvitationUsedException(HostPort hub) => new(new Fault(
        InfrastructureFaults.InvitationUsedTwice,
        "Another key has used this invitation, or the office has cancelled it or revoked its member.",
        $"{hub}",
        "Call the federation's office now, because the invitation may have been stolen, and ask for a new one."));
}
