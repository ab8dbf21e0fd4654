using System.Security.Cryptography;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Randomness;

namespace FedActors.Infrastructure.Membership;

/// <summary>Who owns an identity folder, and which root it trusts.</summary>
/// <param name="Fingerprint">Of the office's root, in hex digits. It never changes.</param>
public sealed record IdentityOwner(string Name, Role Role, string Fingerprint);

/// <summary>
/// The folder that holds one member's private key, pinned root certificate and newest members file. Until the member is
/// admitted, it also holds the invitation and the join request.
/// </summary>
public sealed class IdentityFolder(string path)
{
    /// <summary>The folder's name beside a node file.</summary>
    public const string DefaultName = "identity";

    /// <summary>The folder.</summary>
    public string Location => path;

    /// <summary>Opens the member's key. A person's program sets it, because their key may have a passphrase.</summary>
    public KeyFiles Keys { get; init; } = KeyFiles.Unattended;

    /// <summary>The member's private key.</summary>
    public string KeyFile => Path.Combine(path, "member.key");

    /// <summary>A researcher's private key for progress and results: the seed of a <see cref="HybridKey"/>.</summary>
    public string ReaderFile => Path.Combine(path, "reader.key");

    /// <summary>The newest <see cref="MembersFile"/> that the member has accepted.</summary>
    public string MembersPath => Path.Combine(path, MembersFile.DefaultName);

    /// <summary>Where a person's program remembers the studies that it has seen, and the jobs that they have signed.
    /// </summary>
    public string StudiesFolder => Path.Combine(path, "studies");

    /// <summary>The request, for somebody who carries it to the office.</summary>
    public string RequestFile => Path.Combine(path, "request.json");

    /// <summary>Whether the member has asked to join, and has not seen the answer yet.</summary>
    public bool IsWaiting => File.Exists(InvitationPath);

    /// <summary>All files that the folder can have. The key comes last, because a node starts only with it.</summary>
    public IEnumerable<string> Files => [OwnerPath, MembersPath, RequestFile, InvitationPath, ReaderFile, KeyFile];

    private string InvitationPath => Path.Combine(path, "waiting.invite");

    private string OwnerPath => Path.Combine(path, "owner.json");

    /// <exception cref="FaultException">FA-7012: nobody has joined in this folder.</exception>
    public IdentityOwner ReadOwner()
    {
        var unreadable =
            new Fault(InfrastructureFaults.IdentityUnreadable, "This is not the identity folder of a member.",
            path, "Run 'fedactors join FILE.invite' first, and check that this user can read the folder that it "
                + "creates. A new federation gets its invitations from 'fedactors office init': see "
                + "docs/deploy/setup.md.");
        var owner = MembershipJson.Read<IdentityOwner>(OwnerPath, unreadable);
        return Digest.TryParse(owner.Fingerprint, out _) ? owner : throw new FaultException(unreadable);
    }

    /// <summary>The invitation of a member that <see cref="IsWaiting"/>.</summary>
    public InvitationFile ReadInvitation() => InvitationFile.Read(InvitationPath);

    /// <summary>The request of a member that <see cref="IsWaiting"/>.</summary>
    public JoinRequest ReadRequest() => JoinRequest.ReadAll(RequestFile)[0];

    /// <summary>Pins the invitation's root, makes a key unless the folder has one, and writes the request.</summary>
    /// <param name="choosePassphrase">Is called if the key has no passphrase yet. Null: the key stays as it is.</param>
    /// <exception cref="FaultException">FA-7024: the folder belongs to another member. FA-7203: the invitation has
    /// expired. FA-7205: a passphrase is missing or wrong.</exception>
    public JoinRequest Join(InvitationFile invitation, DateTimeOffset now, Func<string>? choosePassphrase = null)
    {
        using var root = Certificates.Parse(invitation.Root);
        using var certificate = Certificates.Parse(invitation.Certificate);
        if (Certificates.Validate(certificate, root, Certificates.ClientUsage, now, "") is { } fault)
            throw new FaultException(new Fault(InfrastructureFaults.InvitationUnusable,
                $"The invitation cannot be used. {fault.What}", $"{invitation.Name}.invite",
                "Check this machine's clock. If it is right, ask the federation's office for a new invitation."));
        var owner = new IdentityOwner(invitation.Name, invitation.Role, $"{Certificates.ComputeFingerprint(root)}");
        if (File.Exists(OwnerPath) && ReadOwner() != owner)
            throw new FaultException(new Fault(InfrastructureFaults.FolderTaken,
                "This folder belongs to another member, or to another federation.", path, "Choose another folder."));
        if (choosePassphrase is not null)
            RequirePerson(owner);
        var hasKey = File.Exists(KeyFile);
        var hasPassphrase = hasKey && KeyFiles.HasPassphrase(KeyFile);
        var passphrase = hasPassphrase ? null : choosePassphrase?.Invoke();
        PrivateFile.EnsureFolder(path);
        using var key = hasKey ? ReadKey() : ECDsa.Create(ECCurve.NamedCurves.nistP256);
        if (!hasKey || passphrase is not null)
            StoreKeys(key, passphrase);
        var reader = invitation.Role == Role.Researcher ? SignReaderKey(key) : null;
        var request = JoinRequest.Create(invitation, key, reader);
        PrivateFile.WriteAllBytes(OwnerPath, MembershipJson.Write(owner), isFlushed: true);
        PrivateFile.WriteAllBytes(RequestFile, MembershipJson.Write(new[] { request }), isFlushed: false);
        PrivateFile.WriteAllBytes(InvitationPath, MembershipJson.Write(invitation), isFlushed: false);
        return request;
    }

    /// <summary>Adds, changes or removes the passphrase of a person's keys.</summary>
    /// <param name="choose">Returns the new passphrase, or null for none. It is called once the key is open.</param>
    /// <exception cref="FaultException">FA-7205: the present passphrase is wrong, or this is a node.</exception>
    public void SetPassphrase(Func<string?> choose)
    {
        RequirePerson(ReadOwner());
        using var key = ReadKey();
        StoreKeys(key, choose());
    }

    internal ECDsa ReadKey() => Keys.Read(KeyFile);

    internal HybridKey ReadReaderKey(ECDsa key)
    {
        try
        {
            return RecipientKeyFile.Read(ReaderFile, key);
        }
        catch (Exception e)
            when (e is IOException or UnauthorizedAccessException or ArgumentException or CryptographicException)
        {
            throw new FaultException(new Fault(InfrastructureFaults.IdentityUnreadable,
                "The key that opens your results is missing or damaged.", ReaderFile,
                "Restore the file, or move the identity folder aside and join with a new invitation. You regain access "
                    + "to your results once the data officers have approved your new key."));
        }
    }

    /// <summary>Null if the member has no members file yet.</summary>
    /// <exception cref="FaultException">FA-7012, FA-7013.</exception>
    public MembersFile? ReadMembers() =>
        File.Exists(MembersPath) ? Verify(MembersFile.ReadBytes(MembersPath), MembersPath) : null;

    /// <summary>
    /// Stores a members file, if the pinned root has signed it and it continues the folder's file. A running node uses
    /// it within a second.
    /// </summary>
    /// <param name="where">Where the bytes come from, for a fault.</param>
    /// <exception cref="FaultException">FA-7013: the file is forged. FA-7031: it is older. FA-7032: it is a
    /// fork.</exception>
    public MembersFile Import(byte[] bytes, string where)
    {
        var file = Verify(bytes, where);
        if (ReadUndamagedMembers()?.CheckSuccessor(file, where, MembersPath) is { } refusal)
            throw new FaultException(refusal);
        Store(file);
        FinishJoining(file);
        return file;
    }

    /// <summary>Deletes the invitation if this members file grants the member's request.</summary>
    public void FinishJoining(MembersFile file)
    {
        if (!IsWaiting)
            return;
        var request = ReadRequest();
        if (file.List.UsedInvitations.Contains(request.Serial) && file.List.Find(request.Name)?.Key == request.Key)
            File.Delete(InvitationPath);
    }

    internal MembersFile Verify(byte[] bytes, string where) =>
        MembersFile.Open(bytes, Digest.Parse(ReadOwner().Fingerprint), where);

    internal void Store(MembersFile file) => PrivateFile.ReplaceShared(MembersPath, file.Bytes);

    private void RequirePerson(IdentityOwner owner)
    {
        if (owner.Role is Role.Hub or Role.Hospital)
            throw new FaultException(new Fault(InfrastructureFaults.PassphraseWrong,
                "A node's key cannot have a passphrase, because the node must start unattended.", path,
                "Leave the key as it is, and encrypt the node's disk."));
    }

    // The reader key comes first. After a crash between the two files, both keys still open.
    private void StoreKeys(ECDsa key, string? passphrase)
    {
        if (passphrase is not null && File.Exists(ReaderFile))
        {
            using var reader = ReadReaderKey(key);
            RecipientKeyFile.WriteEncrypted(ReaderFile, reader, key);
        }
        KeyFiles.Write(KeyFile, key, passphrase);
    }

    private RecipientKey SignReaderKey(ECDsa key)
    {
        if (!File.Exists(ReaderFile))
        {
            using var created = HybridKey.Generate(SecureRandomSource.Instance);
            if (KeyFiles.HasPassphrase(KeyFile))
                RecipientKeyFile.WriteEncrypted(ReaderFile, created, key);
            else
                RecipientKeyFile.Write(ReaderFile, created);
        }
        using var reader = ReadReaderKey(key);
        using var signer = SigningKey.Wrap(ECDsa.Create(key.ExportParameters(includePrivateParameters: true)));
        return RecipientKey.Sign(reader.Public, signer);
    }

    // A genuine file may replace a damaged one.
    private MembersFile? ReadUndamagedMembers()
    {
        try
        {
            return ReadMembers();
        }
        catch (FaultException e) when (e.Faults[0].Number == InfrastructureFaults.MembersFileForged)
        {
            return null;
        }
    }
}
