using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using FedActors.Actors.Provisioning;

namespace FedActors.Actors.Transport;

/// <summary>
/// This site's certificate with its private key, for TLS. After the office has renewed the certificate, new connections
/// use the new one. Thread-safe.
/// </summary>
/// <param name="key">The private key of the kit's certificate.</param>
internal sealed class OwnCertificate(Kit kit, ECDsa key)
{
    private volatile SslStreamCertificateContext? _last;

    public SslStreamCertificateContext Newest
    {
        get
        {
            var newest = kit.NewestCertificate;
            return _last is { } last && last.TargetCertificate.Equals(newest)
                ? last
                : _last = SslStreamCertificateContext.Create(newest.CopyWithPrivateKey(key), null, offline: true);
        }
    }
}
