using System.Collections.Immutable;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using FedActors.Core.Faults;
using FedActors.Core.Identity;

namespace FedActors.Actors.Provisioning;

/// <summary>
/// Makes and checks a federation's X.509 certificates. All keys are P-256. The federation has two roots, one for hubs
/// and one for hospitals. A site's certificate key also signs the protocol's messages.
/// </summary>
public static class Certificates
{
    /// <summary>The key usage of a hub, which accepts TLS connections.</summary>
    public const string ServerUsage = "1.3.6.1.5.5.7.3.1";

    /// <summary>The key usage of a hospital, which opens TLS connections.</summary>
    public const string ClientUsage = "1.3.6.1.5.5.7.3.2";

    /// <summary>A warning is shown when a certificate expires within this time.</summary>
    public static readonly TimeSpan Notice = TimeSpan.FromDays(30);

    /// <summary>
    /// A certificate is valid from this long before it was made. So a machine whose clock is behind accepts it at once.
    /// </summary>
    public static readonly TimeSpan Slack = TimeSpan.FromHours(1);

    public static X509Certificate2 NewRoot(string name, ECDsa key, DateTimeOffset now, TimeSpan lifetime)
    {
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, true, 0, true));
        request.CertificateExtensions.Add(
            new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, false));
        return request.CreateSelfSigned(now - Slack, now + lifetime);
    }

    /// <param name="host">The hub's DNS name or address; null for a hospital.</param>
    public static X509Certificate2 NewLeaf(
        string name, PublicKey key, string? host, X509Certificate2 issuer, DateTimeOffset now, TimeSpan lifetime)
    {
        var request = new CertificateRequest(new X500DistinguishedName($"CN={name}"), key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(false, false, 0, true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, true));
        request.CertificateExtensions.Add(
            new X509EnhancedKeyUsageExtension([new Oid(host is null ? ClientUsage : ServerUsage)], true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(key, false));
        if (host is not null)
        {
            var names = new SubjectAlternativeNameBuilder();
            if (IPAddress.TryParse(host, out var address))
                names.AddIpAddress(address);
            else
                names.AddDnsName(host);
            request.CertificateExtensions.Add(names.Build());
        }
        var until = now + lifetime < issuer.NotAfter ? now + lifetime : issuer.NotAfter;
        var serial = RandomNumberGenerator.GetBytes(16);
        serial[0] = (byte)(serial[0] & 0x3F | 0x40);                            // positive and of full length
        return request.Create(issuer, now - Slack, until, serial);
    }

    /// <summary>The subject's common name.</summary>
    public static string NameOf(X509Certificate2 certificate) =>
        certificate.GetNameInfo(X509NameType.SimpleName, forIssuer: false);

    /// <exception cref="ArgumentException">The certificate's key is not a P-256 key.</exception>
    public static SitePublicKey KeyOf(X509Certificate2 certificate)
    {
        using var key = certificate.GetECDsaPublicKey()
            ?? throw new ArgumentException("The key is not a P-256 key.", nameof(certificate));
        return SitePublicKey.Of(key);
    }

    /// <summary>Trusts only this root, and fetches nothing from the network.</summary>
    public static X509ChainPolicy PolicyOf(X509Certificate2 root) => new()
    {
        TrustMode = X509ChainTrustMode.CustomRootTrust,
        CustomTrustStore = { root },
        RevocationMode = X509RevocationMode.NoCheck,
        DisableCertificateDownloads = true,
    };

    /// <summary>The first problem with this certificate as a hub's or a hospital's; null if it is valid.</summary>
    /// <param name="root">The only root that may have signed the certificate.</param>
    /// <param name="usage"><see cref="ServerUsage"/> or <see cref="ClientUsage"/>.</param>
    /// <param name="revoked">Serial numbers of revoked certificates.</param>
    /// <param name="where">The place that the fault names.</param>
    public static Fault? FaultOf(
        X509Certificate2 certificate, X509Certificate2 root, string usage, ImmutableArray<string> revoked,
        DateTimeOffset now, string where)
    {
        var name = NameOf(certificate);
        if (now < certificate.NotBefore || now > certificate.NotAfter)
            return new Fault(FaultNumber.CertificateOutOfDate,
                $"The certificate of '{name}' is valid from {certificate.NotBefore.ToUniversalTime():u} "
                    + $"to {certificate.NotAfter.ToUniversalTime():u}.",
                where,
                "Check this machine's clock. If the clock is right, ask the federation's office for a new certificate "
                    + "('fedactors provision rotate').");
        using var chain = new X509Chain { ChainPolicy = PolicyOf(root) };
        chain.ChainPolicy.VerificationTime = now.UtcDateTime;
        if (!chain.Build(certificate))
            return new Fault(FaultNumber.CertificateUntrusted,
                $"The certificate of '{name}' was not signed by '{NameOf(root)}'.",
                where, "Use the kit that this federation's office made for this site.");
        if (revoked.Contains(certificate.SerialNumber))
            return new Fault(FaultNumber.CertificateRevoked, $"The certificate of '{name}' is revoked.", where,
                "Ask the federation's office for the reason. "
                + "For a new certificate, move the old key away and make a new request: 'fedactors provision csr'.");
        var usages = certificate.Extensions.OfType<X509EnhancedKeyUsageExtension>()
            .SelectMany(extension => extension.EnhancedKeyUsages.Cast<Oid>());
        return usages.Any(oid => oid.Value == usage)
            ? null
            : new Fault(FaultNumber.CertificateWrongUsage,
                $"The certificate of '{name}' is not a {(usage == ServerUsage ? "hub" : "hospital")} certificate.",
                where, "A hub cannot use a hospital's certificate, and a hospital cannot use a hub's. Use "
                    + "this site's own kit.");
    }
}
