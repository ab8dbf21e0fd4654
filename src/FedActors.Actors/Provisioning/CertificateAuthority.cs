using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using System.Text.Json.Serialization;
using FedActors.Actors.Storage;
using FedActors.Core.Faults;
using FedActors.Core.Identity;

namespace FedActors.Actors.Provisioning;

/// <summary>
/// The folder of the federation's office. It holds both roots with their private keys, the list of members, and the
/// issued certificates. Keep the folder on a machine without a network connection. Private keys of sites never come
/// here.
/// </summary>
public sealed class CertificateAuthority
{
    private const string StateFile = "federation.json";
    private const string IssuedFolder = "issued";
    private static readonly TimeSpan RootLifetime = TimeSpan.FromDays(3650);

    private readonly string _folder;
    private readonly TimeProvider _clock;
    private State _state;

    private CertificateAuthority(string folder, State state, TimeProvider clock) =>
        (_folder, _state, _clock) = (folder, state, clock);

    /// <summary>Creates a federation in an empty or new folder.</summary>
    /// <exception cref="FaultException">FA-7024: the folder already holds a federation.</exception>
    public static CertificateAuthority Init(
        string folder, string federation, string hub, string host, int port, TimeProvider clock)
    {
        if (File.Exists(Path.Combine(folder, StateFile)))
            throw new FaultException(new Fault(FaultNumber.FolderTaken, "This folder already holds a federation.",
                folder, "Choose another folder. The roots of a federation are created only once."));
        CheckName(federation);
        CheckName(hub);
        Directory.CreateDirectory(Path.Combine(folder, IssuedFolder));
        var now = clock.GetUtcNow();
        foreach (var (file, what) in new[] { (Kit.HubRootFile, "hubs"), (Kit.SiteRootFile, "sites") })
        {
            using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
            PrivateFile.Write(Path.Combine(folder, Path.ChangeExtension(file, ".key")), key);
            using var root = Certificates.NewRoot($"{federation} {what}", key, now, RootLifetime);
            File.WriteAllText(Path.Combine(folder, file), root.ExportCertificatePem() + "\n");
        }
        var office = new CertificateAuthority(
            folder, new State(federation, 1, new Place(hub, host, port), [], []), clock);
        office.Save();
        return office;
    }

    /// <exception cref="FaultException">FA-7012: there is no federation in the folder.</exception>
    public static CertificateAuthority Open(string folder, TimeProvider clock)
    {
        try
        {
            var state = File.ReadAllText(Path.Combine(folder, StateFile));
            return new CertificateAuthority(folder, JsonSerializer.Deserialize<State>(state, KitManifest.Json)!, clock);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException)
        {
            throw new FaultException(new Fault(FaultNumber.KitUnreadable, "There is no federation in this folder.",
                folder, "Create a federation with 'fedactors provision init', or give the folder of an existing one."));
        }
    }

    /// <summary>
    /// At a site: makes a new private key and a certificate request for the office. The key stays at the site.
    /// </summary>
    /// <returns>The path of the request file.</returns>
    /// <exception cref="FaultException">FA-7024: a key with this name already exists.</exception>
    public static string Request(string folder, string name)
    {
        CheckName(name);
        Directory.CreateDirectory(folder);
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var file = Path.Combine(folder, name + ".key");
        if (File.Exists(file))
            throw new FaultException(new Fault(FaultNumber.FolderTaken, "This site already has a key.",
                file, "To renew the certificate, send the former .csr file to the office again. If you need a new key, "
                    + "first move the old key away. Then ask the office to rotate the certificate."));
        PrivateFile.Write(file, key);
        var request = Path.Combine(folder, name + ".csr");
        var text = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256).CreateSigningRequestPem();
        File.WriteAllText(request, text + "\n");
        return request;
    }

    /// <summary>
    /// Issues a certificate for a request. A request with the hub's name gets a hub certificate, any other a hospital
    /// certificate.
    /// </summary>
    /// <param name="isRotation">Whether the site already has a certificate, which is then revoked.</param>
    /// <returns>The site's name, and whether the list of members has changed.</returns>
    /// <exception cref="FaultException">FA-7017, FA-7025 to FA-7027.</exception>
    public (string Site, bool HasNewKey) Sign(string requestFile, bool isRotation, TimeSpan lifetime)
    {
        var request = ReadRequest(requestFile);
        var name = request.SubjectName.Name.StartsWith("CN=", StringComparison.Ordinal)
            ? request.SubjectName.Name[3..]
            : "";
        CheckName(name);
        var known = _state.Members.FirstOrDefault(member => member.Name == name);
        if (known is not null && !isRotation)
            throw new FaultException(new Fault(FaultNumber.SiteNameTaken, $"'{name}' already has a certificate.",
                requestFile,
                "If the request comes from the same site, use 'fedactors provision rotate', which revokes the old "
                    + "certificate. If it comes from another site, that site needs another name."));
        if (known is null && isRotation)
            throw new FaultException(Unknown(name, requestFile));
        var isHub = name == _state.Hub.Name;
        using var root = Root(isHub ? Kit.HubRootFile : Kit.SiteRootFile);
        var host = isHub ? _state.Hub.Host : null;
        using var certificate = Certificates.NewLeaf(
            name, request.PublicKey, host, root, _clock.GetUtcNow(), lifetime);
        string key;
        try
        {
            key = Convert.ToHexStringLower(Certificates.KeyOf(certificate).Point.Span);
        }
        catch (ArgumentException)
        {
            throw Malformed(requestFile, "its key is not a P-256 key");
        }
        if (_state.Members.Any(member => member.Key == key && member.Name != name))
            throw new FaultException(new Fault(FaultNumber.SiteNameTaken, "Another site already uses this key.",
                requestFile, "Each site must make its own key. Run 'fedactors provision csr' at that site."));
        var former = _state.FormerKeys;
        if (known is not null && known.Key != key)
            former = former.Add(known.Key);
        if (former.Contains(key))
            throw new FaultException(new Fault(
                FaultNumber.CertificateRevoked, "The key in this request is revoked, or was replaced.", requestFile,
                $"Ask '{name}' for the request of its current key. If the site has no other key, it must move the old "
                    + "key away and make a new request: 'fedactors provision csr'."));
        File.WriteAllText(IssuedFile(name), certificate.ExportCertificatePem() + "\n");
        var others = _state.Members.Where(member => member.Name != name);
        var member = new Member(name, key, certificate.SerialNumber);
        _state = _state with
        {
            Version = _state.Version + 1,
            Members = [.. others.Append(member).OrderBy(one => one.Name, StringComparer.Ordinal)],
            Revoked = known is null ? _state.Revoked : _state.Revoked.Add(known.Serial),
            FormerKeys = former,
        };
        Save();
        return (name, known?.Key != key);
    }

    /// <summary>Revokes the site's certificate and removes the site from the roster.</summary>
    /// <exception cref="FaultException">FA-7027.</exception>
    public void Revoke(string name)
    {
        var member = _state.Members.FirstOrDefault(member => member.Name == name)
            ?? throw new FaultException(Unknown(name, _folder));
        _state = _state with
        {
            Version = _state.Version + 1,
            Members = _state.Members.Remove(member),
            Revoked = _state.Revoked.Add(member.Serial),
            FormerKeys = _state.FormerKeys.Add(member.Key),
        };
        Save();
    }

    /// <summary>
    /// Writes a site's kit: the certificates, the list of members, and its signature. The kit holds no private key.
    /// </summary>
    /// <exception cref="FaultException">FA-7027: the site, the hub or every hospital still has no
    /// certificate.</exception>
    public void Package(string name, string folder)
    {
        var hub = _state.Members.FirstOrDefault(member => member.Name == _state.Hub.Name)
            ?? throw new FaultException(Unknown(_state.Hub.Name, _folder));
        if (_state.Members.All(member => member.Name != name))
            throw new FaultException(Unknown(name, _folder));
        var hospitals = _state.Members.Where(member => member != hub).ToList();
        if (hospitals.Count == 0)
            throw new FaultException(new Fault(FaultNumber.UnknownSite,
                "No kit was made, because no hospital has a certificate.",
                _folder, "Sign a hospital's request first. If you have revoked the last hospital, stop the hub."));
        Directory.CreateDirectory(folder);
        var sources = new Dictionary<string, string>
        {
            [Kit.HubRootFile] = Path.Combine(_folder, Kit.HubRootFile),
            [Kit.SiteRootFile] = Path.Combine(_folder, Kit.SiteRootFile),
            [Kit.CertificateFile] = IssuedFile(name),
        };
        foreach (var (file, source) in sources)
            File.Copy(source, Path.Combine(folder, file), overwrite: true);
        var kit = new KitManifest(
            KitManifest.CurrentSchema, _state.Federation, _state.Version, _clock.GetUtcNow(), name,
            new KitHub(hub.Name, _state.Hub.Host, _state.Hub.Port, hub.Key),
            [.. hospitals.Select(member => new KitMember(member.Name, member.Key))], _state.Revoked,
            sources.Keys.ToImmutableSortedDictionary(file => file, file => HashOf(Path.Combine(folder, file))));
        var manifest = JsonSerializer.SerializeToUtf8Bytes(kit, KitManifest.Json);
        File.WriteAllBytes(Path.Combine(folder, Kit.ManifestFile), manifest);
        using var key = PrivateFile.Read(Path.Combine(_folder, Path.ChangeExtension(Kit.HubRootFile, ".key")));
        var signature = Convert.ToHexStringLower(key.SignData(manifest, HashAlgorithmName.SHA256));
        File.WriteAllText(Path.Combine(folder, Kit.SignatureFile), signature + "\n");

        static string HashOf(string path) => Digest.Of(File.ReadAllBytes(path)).ToString();
    }

    /// <summary>Every site with a valid certificate.</summary>
    public IEnumerable<string> Members => _state.Members.Select(member => member.Name);

    private X509Certificate2 Root(string file)
    {
        using var certificate = X509CertificateLoader.LoadCertificateFromFile(Path.Combine(_folder, file));
        using var key = PrivateFile.Read(Path.Combine(_folder, Path.ChangeExtension(file, ".key")));
        return certificate.CopyWithPrivateKey(key);
    }

    private string IssuedFile(string name) => Path.Combine(_folder, IssuedFolder, name + ".crt");

    // Write a new file and move it over the old one. After a crash, the list is either the old or the new one.
    private void Save()
    {
        var file = Path.Combine(_folder, StateFile);
        File.WriteAllText(file + ".tmp", JsonSerializer.Serialize(_state, KitManifest.Json));
        File.Move(file + ".tmp", file, overwrite: true);
    }

    private static CertificateRequest ReadRequest(string file)
    {
        try
        {
            // Loading checks that the requester holds the private key. The office ignores the request's extensions and
            // sets its own.
            return CertificateRequest.LoadSigningRequestPem(File.ReadAllText(file), HashAlgorithmName.SHA256);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw Malformed(file, "it cannot be read");
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw Malformed(file, "it is not a certificate request, or its signature is wrong");
        }
    }

    private static void CheckName(string name)
    {
        if (!HospitalId.IsPlain(name))
            throw new FaultException(new Fault(FaultNumber.ValueOutOfRange,
                $"'{name}' is not a valid name for a site or a federation.",
                "command line", "Use 1 to 64 letters, digits, '-', '_' or '.', the first a letter or a digit."));
    }

    private static FaultException Malformed(string file, string reason) => new(new Fault(FaultNumber.RequestMalformed,
        $"The request cannot be signed: {reason}.", file,
            "Ask the site to make a new request with 'fedactors provision csr'."));

    private Fault Unknown(string name, string where) => File.Exists(IssuedFile(name))
        ? new Fault(FaultNumber.UnknownSite, $"The certificate of '{name}' is revoked.", where,
            "To admit the site again, sign a request with a new key: 'fedactors provision sign'.")
        : new Fault(FaultNumber.UnknownSite, $"No certificate was issued for '{name}'.", where,
            "Sign the site's request first, with 'fedactors provision sign'.");

    private sealed record State(
        string Federation, int Version, Place Hub, ImmutableArray<Member> Members, ImmutableArray<string> Revoked)
    {
        /// <summary>Keys that were revoked or replaced. They may be stolen, so they never get a certificate again.
        /// </summary>
        [JsonRequired]
        public ImmutableSortedSet<string> FormerKeys { get; init; } = [];
    }

    private sealed record Place(string Name, string Host, int Port);

    private sealed record Member(string Name, string Key, string Serial);
}
