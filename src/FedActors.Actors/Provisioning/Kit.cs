using System.Globalization;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using FedActors.Actors.Configuration;
using FedActors.Actors.Storage;
using FedActors.Core.Faults;
using FedActors.Core.Identity;

namespace FedActors.Actors.Provisioning;

/// <summary>
/// A site's kit: both roots, the site's certificate and the signed list of members. The roster comes from this list.
/// The kit holds no private key, so it may be stored anywhere.
/// </summary>
public sealed class Kit
{
    public const string ManifestFile = "manifest.json";
    public const string SignatureFile = "manifest.sig";
    public const string HubRootFile = "hub-ca.crt";
    public const string SiteRootFile = "site-ca.crt";
    public const string CertificateFile = "site.crt";

    // In a node's data folder: the fingerprint and the version of the newest kit that the node has used.
    private const string NewestFile = "newest-kit";

    private volatile Lists _lists;
    private string? _data;

    // A newer kit with a new key for this site. Only its revocations count before the next start.
    private volatile Kit? _next;

    private Kit(
        string folder, KitManifest manifest, X509Certificate2 hubRoot, X509Certificate2 siteRoot,
        X509Certificate2 certificate, Roster roster)
    {
        (Folder, Manifest, _lists) = (folder, manifest, new Lists(manifest, roster, certificate));
        (HubRoot, SiteRoot, Certificate) = (hubRoot, siteRoot, certificate);
    }

    public string Folder { get; }

    /// <summary>The manifest at the node's start.</summary>
    public KitManifest Manifest { get; }

    public X509Certificate2 HubRoot { get; }

    public X509Certificate2 SiteRoot { get; }

    /// <summary>This site's certificate at the node's start.</summary>
    public X509Certificate2 Certificate { get; }

    /// <summary>This site's newest certificate. The office renews it from time to time. It counts for new
    /// connections.</summary>
    public X509Certificate2 NewestCertificate => _lists.Certificate;

    /// <summary>The current members of the federation. <see cref="TakeUpMembers"/> updates them.</summary>
    public Roster Roster => _lists.Roster;

    /// <summary>The newest list of members, even if this node must restart to use it. A member that it does not name
    /// with the same key is revoked.</summary>
    public Roster NewestRoster => (_next ?? this).Roster;

    /// <summary>The hub's address for hospitals, unless a node file names another.</summary>
    public HostPort HubAddress => new(Manifest.Hub.Host, Manifest.Hub.Port);

    public bool IsHub => Manifest.Site == Manifest.Hub.Name;

    /// <summary>
    /// SHA-256 of the hub root's public key. The office and a site compare it by telephone before the site trusts a
    /// kit.
    /// </summary>
    public string Fingerprint => Digest.Of(HubRoot.PublicKey.ExportSubjectPublicKeyInfo()).ToString();

    /// <summary>Reads a kit and checks everything except expiry dates and the private key.</summary>
    /// <exception cref="FaultException">FA-7012 to FA-7021.</exception>
    public static Kit Open(string folder)
    {
        try
        {
            var bytes = File.ReadAllBytes(Path.Combine(folder, ManifestFile));
            var hubRoot = Load(folder, HubRootFile);
            using (var key = hubRoot.GetECDsaPublicKey())
            {
                var signature = Convert.FromHexString(File.ReadAllText(Path.Combine(folder, SignatureFile)).Trim());
                if (key is null || !key.VerifyData(bytes, signature, HashAlgorithmName.SHA256))
                    throw Forged(folder, ManifestFile);
            }
            var manifest = JsonSerializer.Deserialize<KitManifest>(bytes, KitManifest.Json)!;
            foreach (var (file, sha256) in manifest.Files)
            {
                if (file != Path.GetFileName(file)
                    || Digest.Of(File.ReadAllBytes(Path.Combine(folder, file))).ToString() != sha256)
                    throw Forged(folder, file);
            }
            if (manifest.Schema != KitManifest.CurrentSchema
                || !((string[])[HubRootFile, SiteRootFile, CertificateFile]).All(manifest.Files.ContainsKey))
                throw Unreadable(folder, "it has another version, or a file is missing");
            var hospitals = manifest.Hospitals.Select(member =>
                KeyValuePair.Create(new HospitalId(member.Name), KeyOf(member.Key)));
            return new Kit(
                folder, manifest, hubRoot, Load(folder, SiteRootFile), Load(folder, CertificateFile),
                new Roster(KeyOf(manifest.Hub.Key), hospitals) { Version = manifest.Version });
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw Unreadable(folder, e.Message.TrimEnd('.'));
        }
        catch (Exception e) when (e is JsonException or FormatException or CryptographicException or ArgumentException)
        {
            throw Unreadable(folder,
                $"it does not have the format of 'fedactors provision package' ({e.GetType().Name})");
        }
    }

    /// <summary>A digest of the kit's files in the folder. It changes with each file that is copied there.</summary>
    public Digest Imprint()
    {
        try
        {
            using var all = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
            foreach (var file in Manifest.Files.Keys.Concat([ManifestFile, SignatureFile]))
                all.AppendData(File.ReadAllBytes(Path.Combine(Folder, file)));
            return new Digest(all.GetHashAndReset());
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return default;
        }
    }

    /// <summary>
    /// Reads the list of members from the kit that is in the folder now: new members, removed members, and new keys of
    /// other members.
    /// </summary>
    /// <returns>Null, or FA-7031 if the kit is older, belongs to another site, or has a new key for this site. Then the
    /// previous list stays in use. The revocations in a kit with a new key count all the same.</returns>
    public Fault? TakeUpMembers()
    {
        string trouble;
        try
        {
            var newer = Open(Folder);
            if (newer.Fingerprint != Fingerprint || newer.Manifest.Site != Manifest.Site)
                trouble = "it belongs to another federation or another site";
            else if (newer.Manifest.Version < NewestRoster.Version)
                trouble = $"it has version {newer.Manifest.Version}, which is older";
            else if (!Certificates.KeyOf(newer.Certificate).Equals(Certificates.KeyOf(Certificate)))
            {
                _next = newer;
                Remember();
                return NeedsRestart;
            }
            else
            {
                (_lists, _next) = (newer._lists, null);
                Remember();
                return null;
            }
        }
        catch (FaultException refused)
        {
            trouble = refused.Faults[0].What.TrimEnd('.');
        }
        return NotTakenUp(
            trouble, "Copy the complete newest kit into this folder. Until then, no member is added or removed.");
    }

    /// <summary>Writes the kit's version into a node's data folder, now and for each newer kit.</summary>
    public void RememberIn(string data)
    {
        _data = data;
        Remember();
    }

    /// <summary>FA-7031 if the node with this data folder has used a newer kit; else null. An older kit would admit
    /// revoked members again.</summary>
    public Fault? FaultIfOlder(string data)
    {
        var file = Path.Combine(data, NewestFile);
        try
        {
            return File.ReadAllText(file).Split(' ') is [var federation, var text] && federation == Fingerprint
                && int.TryParse(text, CultureInfo.InvariantCulture, out var newest) && newest > Manifest.Version
                ? new Fault(FaultNumber.KitNotTakenUp,
                    $"The kit has version {Manifest.Version}, but this node has already used version {newest}. The "
                        + "older kit may admit revoked members.", Folder,
                    $"Copy the newest kit into this folder. If the office really has no newer kit, delete {file}.")
                : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;                                                        // the node's first start
        }
    }

    private void Remember()
    {
        try
        {
            if (_data is not null)
                PrivateFile.WriteAllText(Path.Combine(_data, NewestFile), $"{Fingerprint} {NewestRoster.Version}");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A full disk must not delay a revocation.
        }
    }

    /// <summary>A fault if <see cref="TakeUpMembers"/> has found a new key for this site; else null.</summary>
    public Fault? NeedsRestart => _next is null ? null : NotTakenUp("it holds a new key for this site",
        "Restart this node with its new key. Revoked members are refused already.");

    private Fault NotTakenUp(string trouble, string fix) => new(FaultNumber.KitNotTakenUp,
        $"The changed kit cannot be used: {trouble}. The node keeps the list of members of version {Roster.Version}.",
        Folder, fix);

    /// <summary>The problems with running this kit and this key now; empty if there are none.</summary>
    public IEnumerable<Fault> Faults(ECDsa? key, DateTimeOffset now)
    {
        var where = Path.Combine(Folder, CertificateFile);
        if (FaultOf(Certificate, IsHub, now, where) is { } fault)
            yield return fault;
        var name = Certificates.NameOf(Certificate);
        var isHospital = Manifest.Hospitals.Any(member => member.Name == Manifest.Site);
        var expected = IsHub ? Roster.Coordinator
            : isHospital ? Roster.KeyOf(new HospitalId(Manifest.Site))
            : null;
        if (name != Manifest.Site || expected is null || !expected.Equals(Certificates.KeyOf(Certificate)))
            yield return new Fault(FaultNumber.KitOfAnotherSite,
                $"The kit is for '{Manifest.Site}', but its certificate is for '{name}'.",
                where, "Ask the federation's office to package the kit again.");
        if (key is not null && !SitePublicKey.Of(key).Equals(Certificates.KeyOf(Certificate)))
            yield return new Fault(FaultNumber.KeyOfAnother, "The private key does not match the certificate.",
                where, "Use the key that was made together with this site's request, or send a new "
                    + "request to the office.");
    }

    /// <summary>FA-7030 if this site's certificate expires soon; else null.</summary>
    /// <param name="isInCluster">A node in a cluster keeps the certificate of its start.</param>
    public Fault? NoticeOf(DateTimeOffset now, bool isInCluster = false)
    {
        var used = isInCluster ? Certificate : NewestCertificate;
        var until = new DateTimeOffset(used.NotAfter).ToUniversalTime();
        return until - now >= Certificates.Notice ? null : new Fault(
            FaultNumber.CertificateExpiresSoon,
            string.Create(CultureInfo.InvariantCulture, $"The certificate of '{Manifest.Site}' expires on {until:u}."),
            Folder, used.Equals(NewestCertificate)
                ? "Send this site's .csr file to the office again. The office runs 'fedactors provision rotate'."
                : "The kit has a newer certificate. Restart this node, so that the cluster uses it too.");
    }

    /// <summary>
    /// Whether the newest list revokes this certificate. A certificate that was replaced but keeps its key stays valid
    /// until it expires: the member uses the new one after its next start.
    /// </summary>
    public bool Revokes(X509Certificate2 certificate) =>
        _lists.Manifest.Revoked.Contains(certificate.SerialNumber) && !IsOfMember(certificate)
        || _next?.Revokes(certificate) == true
            && !Certificates.KeyOf(certificate).Equals(Certificates.KeyOf(Certificate));

    /// <summary>FA-7040 if a hospital and its hub have different lists of members; else null.</summary>
    /// <param name="own">The hash and the version of the hospital's list.</param>
    /// <param name="hub">The same of the hub's list.</param>
    public static Fault? Difference(
        HospitalId hospital, (Digest Hash, int Version) own, (Digest Hash, int Version) hub) =>
        own.Hash == hub.Hash ? null : new Fault(FaultNumber.KitsDiffer,
            $"{hospital} takes part in no secure sum. It has the kit of version {own.Version}, and the hub has "
                + $"version {hub.Version}.", "",
            $"Replace the kit of {(own.Version < hub.Version ? $"{hospital}" : "the hub")}. No restart is needed.");

    /// <summary>The first problem with a peer's certificate; null if it is valid.</summary>
    public Fault? FaultOf(X509Certificate2 certificate, bool isHub, DateTimeOffset now, string where) =>
        Certificates.FaultOf(
            certificate, isHub ? HubRoot : SiteRoot, isHub ? Certificates.ServerUsage : Certificates.ClientUsage,
            Revokes(certificate) ? [certificate.SerialNumber] : [], now, where);

    private bool IsOfMember(X509Certificate2 certificate)
    {
        var name = Certificates.NameOf(certificate);
        var key = name == Manifest.Hub.Name ? Roster.Coordinator
            : HospitalId.IsPlain(name) ? Roster.KeyOf(new HospitalId(name))
            : null;
        return key is not null && key.Equals(Certificates.KeyOf(certificate));
    }

    private static X509Certificate2 Load(string folder, string file) =>
        X509CertificateLoader.LoadCertificateFromFile(Path.Combine(folder, file));

    private static SitePublicKey KeyOf(string hex) =>
        SitePublicKey.TryParse(Convert.FromHexString(hex), out var key)
            ? key
            : throw new FormatException("The value is not a P-256 public key.");

    private static FaultException Forged(string folder, string file) =>
        new(ExitCode.VerificationFailed, new Fault(FaultNumber.KitForged,
            $"The office's signature does not match '{file}'.",
            folder, "Do not use this kit. Fetch it again and compare its fingerprint with the office by telephone."));

    private static FaultException Unreadable(string folder, string reason) => new(new Fault(FaultNumber.KitUnreadable,
        $"The kit cannot be used: {reason}.",
        folder, "Give the complete folder from the federation's office. Check it with 'fedactors provision verify'."));

    private sealed record Lists(KitManifest Manifest, Roster Roster, X509Certificate2 Certificate);
}
