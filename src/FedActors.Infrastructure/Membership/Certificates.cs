using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using FedActors.Infrastructure.Faults;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;

namespace FedActors.Infrastructure.Membership;

/// <summary>
/// Issues and validates a federation's X.509 certificates, all with P-256 keys. A certificate binds a name to a key,
/// while the <see cref="MembersFile"/> assigns the role. A member's key also signs its messages.
/// </summary>
public static class Certificates
{
    /// <summary>The key usage of a hub, which accepts TLS connections.</summary>
    public const string ServerUsage = "1.3.6.1.5.5.7.3.1";

    /// <summary>The key usage for opening TLS connections.</summary>
    public const string ClientUsage = "1.3.6.1.5.5.7.3.2";

    /// <summary>A warning is shown when the members file expires within this time.</summary>
    public static readonly TimeSpan ExpiryWarningPeriod = TimeSpan.FromDays(30);

    /// <summary>
    /// A certificate is valid from this long before it was made. So a machine whose clock is behind accepts it at once.
    /// </summary>
    public static readonly TimeSpan ClockSkewTolerance = TimeSpan.FromHours(1);

    private const string InvitationUnit = "OU=invitation";

    /// <summary>The certificate with its private key, in a form that TLS accepts on every system. The caller disposes
    /// it.</summary>
    public static X509Certificate2 PrepareForTls(X509Certificate2 certificate, ECDsa key)
    {
        // Windows refuses a key that exists only in memory (dotnet/runtime issue 114640). Loading PKCS #12 gives the
        // key a place. All systems take this way, so that the tests cover it.
        using var joined = certificate.CopyWithPrivateKey(key);
        // These bytes have no password, and stay in memory. The default of 2,000 iterations would protect nothing.
        var protection = new PbeParameters(PbeEncryptionAlgorithm.TripleDes3KeyPkcs12, HashAlgorithmName.SHA1, 1);
        var bytes = joined.ExportPkcs12(protection, password: null);
        try
        {
            return X509CertificateLoader.LoadPkcs12(bytes, password: null);
        }
        finally
        {
            CryptographicOperations.ZeroMemory(bytes);
        }
    }

    public static X509Certificate2 CreateRoot(string name, ECDsa key, DateTimeOffset now, TimeSpan lifetime)
    {
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(
            certificateAuthority: true, hasPathLengthConstraint: true, pathLengthConstraint: 0, critical: true));
        request.CertificateExtensions.Add(
            new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, false));
        return request.CreateSelfSigned(now - ClockSkewTolerance, now + lifetime);
    }

    /// <summary>A member's certificate. Only the hub's certificate can accept connections.</summary>
    public static X509Certificate2 CreateLeaf(
        string name, SigningPublicKey key, bool isHub, X509Certificate2 issuer, DateTimeOffset now,
        TimeSpan lifetime) =>
        Issue($"CN={name}", key, isHub, issuer, now, lifetime);

    /// <summary>The certificate of an invitation's one-time key. It opens only the hub's path for joining.</summary>
    public static X509Certificate2 CreateInvitation(
        string name, SigningPublicKey key, X509Certificate2 issuer, DateTimeOffset now, TimeSpan lifetime) =>
        Issue($"CN={name}, {InvitationUnit}", key, isHub: false, issuer, now, lifetime);

    /// <summary>Whether the certificate claims to belong to an invitation.</summary>
    public static bool IsInvitation(X509Certificate2 certificate) =>
        certificate.Subject.Contains(InvitationUnit, StringComparison.Ordinal);

    /// <summary>SHA-256 of the root's public key. It identifies the federation.</summary>
    public static Digest ComputeFingerprint(X509Certificate2 root) =>
        Digest.Of(root.PublicKey.ExportSubjectPublicKeyInfo());

    /// <summary>Reads a certificate from Base64.</summary>
    public static X509Certificate2 Parse(string text) =>
        X509CertificateLoader.LoadCertificate(Convert.FromBase64String(text));

    /// <summary>A public key as 128 hex digits.</summary>
    public static string FormatKey(SigningPublicKey key) => Convert.ToHexStringLower(key.Point.Span);

    /// <exception cref="FormatException">The text is not what <see cref="FormatKey"/> writes.</exception>
    public static SigningPublicKey ParseKey(string hex)
    {
        if (SigningPublicKey.TryParse(Convert.FromHexString(hex), out var key) && FormatKey(key) == hex)
            return key;
        throw new FormatException("The value is not a P-256 public key.");
    }

    /// <summary>The subject's common name.</summary>
    public static string GetName(X509Certificate2 certificate) =>
        certificate.GetNameInfo(X509NameType.SimpleName, forIssuer: false);

    /// <exception cref="ArgumentException">The certificate's key is not a P-256 key.</exception>
    public static SigningPublicKey GetPublicKey(X509Certificate2 certificate)
    {
        using var key = certificate.GetECDsaPublicKey()
            ?? throw new ArgumentException("The key is not a P-256 key.", nameof(certificate));
        return SigningPublicKey.Of(key);
    }

    /// <summary>Trusts only this root, and fetches nothing from the network.</summary>
    public static X509ChainPolicy CreateChainPolicy(X509Certificate2 root) => new()
    {
        TrustMode = X509ChainTrustMode.CustomRootTrust,
        CustomTrustStore = { root },
        RevocationMode = X509RevocationMode.NoCheck,
        DisableCertificateDownloads = true,
    };

    /// <summary>
    /// As <see cref="Validate"/>, but an expired certificate passes. Only the members file expires: while it lists a
    /// key, its owner can always get a new certificate. So an idle member can return, and no node must restart.
    /// </summary>
    public static Fault? ValidateIgnoringExpiry(
        X509Certificate2 certificate, X509Certificate2 root, string usage, DateTimeOffset now, string where)
    {
        var lastMoment = new DateTimeOffset(certificate.NotAfter).AddSeconds(-1);
        return Validate(certificate, root, usage, now < lastMoment ? now : lastMoment, where);
    }

    /// <summary>The first problem with a certificate's dates, root or usage; null if there is none.</summary>
    /// <param name="root">The only root that may have signed the certificate.</param>
    /// <param name="usage"><see cref="ServerUsage"/> or <see cref="ClientUsage"/>.</param>
    /// <param name="where">The place that the fault names.</param>
    public static Fault? Validate(
        X509Certificate2 certificate, X509Certificate2 root, string usage, DateTimeOffset now, string where)
    {
        var name = GetName(certificate);
        var isEarly = now < certificate.NotBefore;
        if (isEarly || now > certificate.NotAfter)
            return new Fault(isEarly
                ? InfrastructureFaults.CertificateNotYetValid
                : InfrastructureFaults.CertificateOutOfDate,
                Invariant($"The certificate of '{name}' is valid from {certificate.NotBefore.ToUniversalTime():u} ")
                    + Invariant($"to {certificate.NotAfter.ToUniversalTime():u}."),
                where,
                "Check this machine's clock. If it is right, ask the federation's office to check its own clock and "
                    + "sign a new members file. Then run 'fedactors members import' with it.");
        using var chain = new X509Chain { ChainPolicy = CreateChainPolicy(root) };
        chain.ChainPolicy.VerificationTime = now.UtcDateTime;
        if (!chain.Build(certificate))
            return new Fault(InfrastructureFaults.CertificateUntrusted,
                $"The certificate of '{name}' was not signed by '{GetName(root)}'.",
                where, "Join with an invitation from this federation's office.");
        var usages = certificate.Extensions.OfType<X509EnhancedKeyUsageExtension>()
            .SelectMany(extension => extension.EnhancedKeyUsages.Cast<Oid>());
        if (usages.Any(oid => oid.Value == usage))
            return null;
        return new Fault(InfrastructureFaults.CertificateWrongUsage,
            $"The certificate of '{name}' may not {(usage == ServerUsage ? "accept" : "open")} connections.",
            where, "Only the hub's certificate can accept connections. Use this member's own identity folder.");
    }

    private static X509Certificate2 Issue(
        string subject, SigningPublicKey key, bool isHub, X509Certificate2 issuer, DateTimeOffset now,
        TimeSpan lifetime)
    {
        var point = new ECPoint { X = key.Point.Span[..32].ToArray(), Y = key.Point.Span[32..].ToArray() };
        using var platformKey = ECDsa.Create(new ECParameters { Curve = ECCurve.NamedCurves.nistP256, Q = point });
        var publicKey = new PublicKey(platformKey);
        var request = new CertificateRequest(new X500DistinguishedName(subject), publicKey, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(
            certificateAuthority: false, hasPathLengthConstraint: false, pathLengthConstraint: 0, critical: true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, true));
        // The nodes of a hub also connect to each other.
        OidCollection usages = [new Oid(ClientUsage)];
        if (isHub)
            usages.Add(new Oid(ServerUsage));
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension(usages, true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(publicKey, false));
        var until = now + lifetime < issuer.NotAfter ? now + lifetime : issuer.NotAfter;
        var serial = RandomNumberGenerator.GetBytes(16);
        serial[0] = (byte)(serial[0] & 0x3F | 0x40);                            // positive and of full length
        return request.Create(issuer, now - ClockSkewTolerance, until, serial);
    }
}
