using System.Net.Security;
using FedActors.Infrastructure.Membership;

namespace FedActors.Infrastructure.Transport;

/// <summary>
/// This member's TLS certificate and private key. Once the office has renewed it, new connections use the renewed
/// certificate. Thread-safe.
/// </summary>
public sealed class LocalCertificate(MemberIdentity identity)
{
    private volatile SslStreamCertificateContext? _last;

    public SslStreamCertificateContext Newest
    {
        get
        {
            var newest = identity.Certificate;
            if (_last is { } last && last.TargetCertificate.Equals(newest))
                return last;
            return _last = SslStreamCertificateContext.Create(
                Certificates.PrepareForTls(newest, identity.TlsKey), null, offline: true);
        }
    }
}
