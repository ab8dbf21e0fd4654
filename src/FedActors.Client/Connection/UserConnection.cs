using System.Net;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Transport;

namespace FedActors.Client.Connection;

/// <summary>
/// A person's TLS connection to the hub. It speaks HTTP/2, so requests can overlap. It holds no reply of the hub, and
/// so it may serve one command after another. Thread-safe.
/// </summary>
/// <remarks>TLS checks both certificates only when a connection begins. So a connection serves only the certificate
/// and the members file with which it began.</remarks>
public sealed class UserConnection : IDisposable
{
    private readonly Lock _gate = new();
    private readonly List<Link> _retired = [];
    private Link? _link;

    /// <summary>Whether it opens further connections for requests beyond the hub's limit, as a console needs. .NET then
    /// sometimes opens a second one without need. Otherwise, such requests wait.</summary>
    internal bool CanGrow { get; init; }

    /// <summary>Whether a server has shown a certificate. If none has, a new connection would not reach one either.
    /// </summary>
    internal bool HasMetServer
    {
        get
        {
            lock (_gate)
                return _link?.HasMetServer == true;
        }
    }

    /// <summary>Ends the connection. A later request opens a new one.</summary>
    public void Dispose()
    {
        Retire();
        CloseRetired();
    }

    /// <summary>A client without a time limit. The caller disposes it, and the connection stays open.</summary>
    internal HttpClient CreateClient(MemberIdentity person, TimeProvider clock, ProxyOptions proxy)
    {
        var handler = FindLink(person, clock, proxy).Handler;
        return new HttpClient(proxy.Intercept?.Invoke(handler) ?? handler, disposeHandler: false)
        {
            Timeout = Timeout.InfiniteTimeSpan,
            DefaultRequestVersion = HttpVersion.Version20,
        };
    }

    /// <summary>Gives later requests a new connection. Running requests keep the old one.</summary>
    internal void Retire()
    {
        lock (_gate)
        {
            if (_link is not null)
                _retired.Add(_link);
            _link = null;
        }
    }

    /// <summary>Ends the earlier connections. Call this only while no request runs.</summary>
    internal void CloseRetired()
    {
        lock (_gate)
        {
            foreach (var link in _retired)
                link.Handler.Dispose();
            _retired.Clear();
        }
    }

    private Link FindLink(MemberIdentity person, TimeProvider clock, ProxyOptions proxy)
    {
        var trust = new Trust(person.Members.Id, Convert.ToHexString(person.Certificate.RawData));
        lock (_gate)
        {
            if (_link?.Trust != trust)
                Retire();
            if (_link is null)
            {
                _link = new Link(trust, person, clock, proxy);
                _link.Handler.EnableMultipleHttp2Connections = CanGrow;
            }
            return _link;
        }
    }

    private sealed record Trust(string MembersFile, string OwnCertificate);

    private sealed class Link
    {
        private volatile bool _hasMetServer;

        public Link(Trust trust, MemberIdentity person, TimeProvider clock, ProxyOptions proxy)
        {
            Trust = trust;
            // A command disposes its person's key. This certificate has its own copy.
            var own = new LocalCertificate(person).Newest.TargetCertificate;
            var admission = HubTls.CreateHubAuthorization(person, clock);
            Handler = HubTls.CreateHandler(() => own, person.Members.Root, shown =>
            {
                _hasMetServer = true;
                return admission.FindRefusal(shown) is null;
            }, proxy);
        }

        public Trust Trust { get; }

        public SocketsHttpHandler Handler { get; }

        public bool HasMetServer => _hasMetServer;
    }
}
