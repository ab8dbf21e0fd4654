using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;

namespace FedActors.Infrastructure.Membership;

/// <summary>
/// An admitted member's runtime identity: its newest members file, and the private key with which it signs messages and
/// opens TLS connections. Thread-safe.
/// </summary>
public sealed class MemberIdentity : IDisposable
{
    // In a node's data folder: a copy of the newest members file that the node has used.
    private const string NewestMembersFileName = "newest-members";

    private readonly Lock _gate = new();
    private volatile MembersFile _members;
    private volatile X509Certificate2 _certificate;
    private string? _dataFolder;

    private MemberIdentity(IdentityFolder folder, Member member, MembersFile members, ECDsa key)
    {
        Folder = folder;
        Name = member.Name;
        Role = member.Role;
        TlsKey = key;
        SiteKey = SigningKey.Wrap(folder.ReadKey());
        _members = members;
        _certificate = Certificates.Parse(member.Certificate);
    }

    /// <summary>Is raised after a newer members file was accepted, on the thread that accepted it.</summary>
    public event Action? Changed;

    /// <summary>The member's files.</summary>
    public IdentityFolder Folder { get; }

    /// <summary>The member's name.</summary>
    public string Name { get; }

    /// <summary>The member's role.</summary>
    public Role Role { get; }

    /// <summary>The private key, for TLS.</summary>
    public ECDsa TlsKey { get; }

    /// <summary>The same key, for signatures.</summary>
    public SigningKey SiteKey { get; }

    /// <summary>The newest members file.</summary>
    public MembersFile Members => _members;

    /// <summary>The keys in the newest members file.</summary>
    public Roster Roster => _members.Roster;

    /// <summary>The member's newest certificate. It counts for new connections.</summary>
    public X509Certificate2 Certificate => _certificate;

    /// <summary>The hub's first address.</summary>
    public HostPort HubAddress => _members.List.Hubs[0];

    /// <summary>Reads an identity folder. It does not check dates.</summary>
    /// <exception cref="FaultException">The folder is unusable, or its members file does not name its key.</exception>
    public static MemberIdentity Open(string path) => Open(new IdentityFolder(path));

    /// <inheritdoc cref="Open(string)"/>
    public static MemberIdentity Open(IdentityFolder folder)
    {
        var owner = folder.ReadOwner();
        var members = folder.ReadMembers();
        var key = folder.ReadKey();
        var publicKey = SigningPublicKey.Of(key);
        if (members?.Find(owner.Name, publicKey) is { } member)
            return new MemberIdentity(folder, member, members, key);
        key.Dispose();
        if (members?.IsRevoked(publicKey) == true)
            throw new FaultException(CreateRevokedFault(owner.Name, folder.Location));
        if (members is null || folder.IsWaiting)
            throw new FaultException(CreateNotAdmittedFault(folder));
        throw new FaultException(new Fault(InfrastructureFaults.KeyOfAnother,
            $"The members file does not list '{owner.Name}' with this private key.", folder.KeyFile,
            "Restore the key that 'fedactors join' created, or join again with a new invitation."));
    }

    /// <summary>FA-7202: the office has not admitted the owner of this folder yet.</summary>
    public static Fault CreateNotAdmittedFault(IdentityFolder folder) => new(InfrastructureFaults.NotAdmitted,
        $"'{folder.ReadOwner().Name}' has not been admitted yet.", folder.Location,
        "Wait until the office has admitted the request, and the hub has the new members file. The hub itself gets "
            + "its first file with 'fedactors members import'.");

    /// <summary>The key that opens a researcher's results.</summary>
    /// <exception cref="FaultException">FA-7012: the file is missing or damaged.</exception>
    public HybridKey ReadReaderKey() => Folder.ReadReaderKey(TlsKey);

    /// <summary>The reasons why a node cannot start with this identity. An expired file is none, because the node must
    /// run to get the next one.</summary>
    /// <param name="file">The node file, which a fault names.</param>
    /// <param name="data">The node's data folder.</param>
    public List<Fault> FindFaults(Role role, string file, string data, DateTimeOffset now)
    {
        var faults = new List<Fault>();
        if (CheckCertificate(now) is { } certificateFault)
            faults.Add(certificateFault);
        if (Role != role)
            faults.Add(new Fault(InfrastructureFaults.IdentityOfAnotherRole,
                $"'{Name}' has joined with the role {EnumNames.Of(Role)}.", $"{file}: node.role",
                "Set node.role to this role, or set node.identity to this node's own folder."));
        var copyPath = Path.Combine(data, NewestMembersFileName);
        if (ReadNewest(copyPath)?.CheckSuccessor(Members, Folder.MembersPath, copyPath) is { } refusal)
            faults.Add(refusal with { Fix = $"{refusal.Fix} Import it on this node with 'fedactors members import'." });
        return faults;
    }

    /// <summary>Why the member's own certificate is revoked or not valid yet; otherwise null.</summary>
    public Fault? CheckCertificate(DateTimeOffset now)
    {
        if (Members.Find(Name, SiteKey.Public) is null)
            return CreateRevokedFault(Name, Folder.Location);
        return Certificates.ValidateIgnoringExpiry(
            Certificate, Members.Root, Certificates.ClientUsage, now, Folder.Location);
    }

    /// <summary>Warns if the members file has expired, or does so within
    /// <see cref="Certificates.ExpiryWarningPeriod"/>.</summary>
    public IEnumerable<Fault> ListNotices(DateTimeOffset now)
    {
        var members = Members;
        if (members.CheckExpiry(now) is { } expired)
            yield return expired;
        else if (members.List.Expires - now < Certificates.ExpiryWarningPeriod)
            yield return new Fault(InfrastructureFaults.MembersFileExpiresSoon,
                Invariant($"The members file expires on {members.List.Expires.UtcDateTime:u}. ")
                    + "All releases will then stop.",
                Folder.MembersPath,
                "The office runs 'fedactors office admit', and the hub's operator runs 'fedactors members push'.");
    }

    /// <summary>Uses and stores a members file, if the pinned root has signed it and it continues this one.</summary>
    /// <param name="where">Where the bytes come from, for a fault.</param>
    /// <returns>False if the member already uses this file.</returns>
    /// <exception cref="FaultException">FA-7013: the file is forged. FA-7031: it is older. FA-7032: it is a
    /// fork. FA-7207: it is in use, but could not be stored.</exception>
    public bool Accept(byte[] bytes, string where)
    {
        var file = MembersFile.Open(bytes, Roster.Federation, where);
        lock (_gate)
        {
            if (Members.CheckSuccessor(file, where, Folder.MembersPath) is { } refusal)
                throw new FaultException(refusal);
            if (file.Id == Members.Id)
                return false;
            if (file.Find(Name, SiteKey.Public) is { } member)
                _certificate = Certificates.Parse(member.Certificate);
            _members = file;
        }
        // A full disk must not delay a revocation, so the file counts before it is stored.
        Changed?.Invoke();
        Store();
        return true;
    }

    /// <summary>Keeps a copy of the members file in a node's data folder, now and for each newer file.</summary>
    public void KeepCopyIn(string data)
    {
        lock (_gate)
        {
            _dataFolder = data;
            SaveCopyInDataFolder();
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        TlsKey.Dispose();
        SiteKey.Dispose();
    }

    private void Store()
    {
        try
        {
            lock (_gate)
            {
                SaveCopyInDataFolder();
                Folder.Import(Members.Bytes, Folder.MembersPath);
            }
        }
        catch (FaultException e) when (e.Faults[0].Number == InfrastructureFaults.MembersFileOlder)
        {
            // Another process has stored an even newer file.
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new FaultException(new Fault(InfrastructureFaults.MembersFileNotStored,
                $"Version {Roster.Version} of the members file is in use, but cannot be saved. The node needs it after "
                    + "a restart.",
                Folder.MembersPath,
                    "Give this user write access to the folder and free up disk space, then import the file."));
        }
    }

    private void SaveCopyInDataFolder()
    {
        try
        {
            if (_dataFolder is not null)
                PrivateFile.WriteAllBytes(
                    Path.Combine(_dataFolder, NewestMembersFileName), Members.Bytes, isFlushed: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A node must start with a full disk too. Its health check reports the disk.
        }
    }

    private MembersFile? ReadNewest(string copyPath)
    {
        try
        {
            return Folder.Verify(MembersFile.ReadBytes(copyPath), copyPath);
        }
        catch (FaultException)
        {
            return null;                                                        // the first start in this federation
        }
    }

    private static Fault CreateRevokedFault(string name, string where) => new(InfrastructureFaults.CertificateRevoked,
        $"The office has revoked or replaced the key of '{name}'.", where,
        "Ask the federation's office for the reason. To rejoin, move the identity folder aside and join again.");
}
