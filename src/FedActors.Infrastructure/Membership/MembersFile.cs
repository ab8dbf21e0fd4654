using System.Collections.Frozen;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using System.Text.Json.Serialization;
using FedActors.Infrastructure.Faults;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;

namespace FedActors.Infrastructure.Membership;

/// <summary>
/// The public list of a federation's members, signed with the office's root key. It includes the root certificate, so
/// the root's fingerprint is enough to verify it. The hub only relays the file.
/// </summary>
/// <remarks>The signature covers the list as JSON. So a later version can add a field to it, which this version checks
/// and then ignores.</remarks>
public sealed class MembersFile
{
    /// <summary>The file's name at the office and in an identity folder.</summary>
    public const string DefaultName = "members.json";

    private const string Schema = "fedactors.members/4";

    private static readonly JsonSerializerOptions WithLaterFields =
        new(MembershipJson.Options) { UnmappedMemberHandling = JsonUnmappedMemberHandling.Skip };

    private readonly FrozenDictionary<string, Member> _members;

    private MembersFile(byte[] bytes, X509Certificate2 root, MembersList list)
    {
        Bytes = bytes;
        Root = root;
        List = list;
        Id = list.ComputeId();
        _members = list.Members.ToFrozenDictionary(member => member.Name);
        Roster = CreateRoster(list, Certificates.ComputeFingerprint(root));
    }

    /// <summary>The file as the office wrote it. Do not change the array.</summary>
    public byte[] Bytes { get; }

    /// <summary>The certificate of the office's root.</summary>
    public X509Certificate2 Root { get; }

    /// <summary>The signed content.</summary>
    public MembersList List { get; }

    /// <inheritdoc cref="MembersList.ComputeId"/>
    public string Id { get; }

    /// <summary>The keys of the hub, the hospitals and the people.</summary>
    public Roster Roster { get; }

    /// <summary>Checks the office's signature, and returns the members. An expired file passes.</summary>
    /// <exception cref="FaultException">FA-7013, exit code 6: the root with this fingerprint has not signed the
    /// file.</exception>
    /// <param name="where">Where the bytes come from, for the fault.</param>
    public static MembersFile Open(byte[] bytes, Digest fingerprint, string where)
    {
        try
        {
            if (MembershipJson.Parse<Header>(bytes).Schema != Schema)
                throw CreateForgeryException("Another version of FedActors wrote the members file.", where);
            var signed = MembershipJson.Parse<SignedList>(bytes);
            var root = Certificates.Parse(signed.Root);
            if (Certificates.ComputeFingerprint(root) != fingerprint)
                throw CreateForgeryException(
                    "The members file belongs to another federation: the fingerprint differs.", where);
            var signature = new Signature(Convert.FromHexString(signed.Signature));
            if (!Certificates.GetPublicKey(root).Verify(ComputeSignedDigest(signed.List, root), signature))
                throw CreateForgeryException("The office's signature does not match the members file.", where);
            if (signed.List.Deserialize<MembersList>(WithLaterFields) is not { } list || HasNullElements(list))
                throw new JsonException("The list holds null.");
            if (list.ListRevokedKeys().Overlaps(list.Members.Select(member => member.Key)))
                throw CreateForgeryException("The members file admits a key that it also revokes.", where);
            return new MembersFile(bytes, root, list);
        }
        catch (Exception e) when (MembershipJson.IsMalformed(e))
        {
            throw CreateForgeryException("This is not a members file, or the file is damaged.", where);
        }
    }

    /// <summary>Whether the bytes claim to be a members file of any federation. Checks no signature.</summary>
    public static bool HasSchema(byte[] bytes)
    {
        try
        {
            return MembershipJson.Parse<Header>(bytes).Schema == Schema;
        }
        catch (Exception e) when (MembershipJson.IsMalformed(e))
        {
            return false;
        }
    }

    /// <summary>Reads the bytes of a members file from the disk, without checking them.</summary>
    /// <exception cref="FaultException">FA-7012: the file cannot be read.</exception>
    public static byte[] ReadBytes(string path)
    {
        try
        {
            return File.ReadAllBytes(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new FaultException(
                new Fault(InfrastructureFaults.IdentityUnreadable, "The members file cannot be read.",
                path, "Specify the file that 'fedactors office admit' wrote, and check that this user can read it."));
        }
    }

    /// <summary>Makes the bytes of a members file.</summary>
    public static byte[] Sign(MembersList list, X509Certificate2 root, ECDsa rootKey) =>
        Sign(JsonSerializer.SerializeToElement(list, MembershipJson.Options), root, rootKey);

    /// <summary>The same for a list that is JSON already.</summary>
    public static byte[] Sign(JsonElement list, X509Certificate2 root, ECDsa rootKey)
    {
        // A reader sees the texts as the file escapes them.
        var written = JsonElement.Parse(MembershipJson.Write(list));
        var signature = Convert.ToHexStringLower(rootKey.SignHash(ComputeSignedDigest(written, root).ToBytes()));
        return MembershipJson.Write(new SignedList(Schema, written, Convert.ToBase64String(root.RawData), signature));
    }

    /// <summary>The member with this name and this key; null if there is none.</summary>
    public Member? Find(string name, SigningPublicKey key)
    {
        if (_members.TryGetValue(name, out var member) && member.Key == Certificates.FormatKey(key))
            return member;
        return null;
    }

    /// <summary>Whether the office has revoked or replaced this key.</summary>
    public bool IsRevoked(SigningPublicKey key)
    {
        var text = Certificates.FormatKey(key);
        return List.Revoked.Any(revocation => revocation.Key == text);
    }

    /// <summary>The keys of this researcher that the office has revoked or replaced. A key that had another role is not
    /// among them.</summary>
    public IEnumerable<SigningPublicKey> ListFormerKeys(string researcher) =>
        List.ListFormerKeys(researcher, Role.Researcher).Select(Certificates.ParseKey);

    /// <summary>Whether the office has revoked or replaced a key of this hospital.</summary>
    public bool HasFormerKey(HospitalId hospital) => List.ListFormerKeys($"{hospital}", Role.Hospital).Any();

    /// <summary>Whether one of <see cref="ListFormerKeys"/> has made this signature.</summary>
    public bool HasFormerKeySigned(string researcher, Digest statement, Signature signature) =>
        ListFormerKeys(researcher).Any(key => key.VerifyOnce(statement, signature));

    /// <summary>Why a member that has this file refuses another one; null if that file is this one, or a later one.
    /// </summary>
    /// <param name="where">Where the offered file comes from.</param>
    /// <param name="keptAt">The path of this file.</param>
    public Fault? CheckSuccessor(MembersFile offered, string where, string keptAt) =>
        MembersHistory.Compare(List, offered.List) switch
        {
            MembersFileRelation.Earlier => new Fault(InfrastructureFaults.MembersFileOlder,
                $"The members file has version {offered.List.Version}, but this member already knows version "
                    + $"{List.Version}. The older file may admit revoked members.", where,
                "Get the newest file from the federation's office."),
            MembersFileRelation.Fork => new Fault(InfrastructureFaults.MembersFileForks,
                $"Version {offered.List.Version} of the members file does not follow from this member's version "
                    + $"{List.Version}. An old copy of the office signed one of them, and may admit revoked "
                    + "members.", where,
                $"Take {keptAt} to the office and run 'fedactors office catch-up' with it there. If it is not the "
                    + "hub's file, pass the hub's file too. Then send the office's new file to the hub."),
            _ => null,
        };

    /// <summary>FA-7200 if the file has expired; otherwise null.</summary>
    public Fault? CheckExpiry(DateTimeOffset now)
    {
        if (now <= List.Expires)
            return null;
        return new Fault(InfrastructureFaults.MembersFileExpired,
            Invariant($"Version {List.Version} of the members file expired on {List.Expires.UtcDateTime:u}. Hospitals ")
                + "release nothing until they have a newer file.", DefaultName,
            "The office runs 'fedactors office admit', and the hub's operator runs 'fedactors members push'. If the "
                + "hub withholds the file, get it from the office and run 'fedactors members import'.");
    }

    // The fingerprint covers only the root's key. So the hub could otherwise swap the rest of the root's certificate.
    private static Digest ComputeSignedDigest(JsonElement list, X509Certificate2 root)
    {
        var writer = new CanonicalWriter("FA/members-file/v2").Bytes(root.RawData);
        // Hash the JSON tokens and not the raw bytes, so that a mail program may change the line endings.
        var tokens = new Utf8JsonReader(JsonMarshal.GetRawUtf8Value(list));
        while (tokens.Read())
            writer.Int32((int)tokens.TokenType).Bytes(tokens.ValueSpan);
        return writer.ToDigest();
    }

    // JSON may hold null in place of an array's element.
    private static bool HasNullElements(MembersList list) => list.Hubs.Contains(null!) || list.Members.Contains(null!)
        || list.Revoked.Contains(null!) || list.UsedInvitations.Contains(null!)
        || list.CancelledInvitations.Contains(null!) || list.Predecessors.Contains(null!);

    private static Roster CreateRoster(MembersList list, Digest fingerprint)
    {
        var hub = list.Members.FirstOrDefault(member => member.Role == Role.Hub);
        if (hub is null || list.Hubs.IsEmpty)
            throw new FormatException("A members file names a hub and its address.");
        var hospitals = list.Members.Where(member => member.Role == Role.Hospital)
            .Select(member => KeyValuePair.Create(new HospitalId(member.Name), Certificates.ParseKey(member.Key)));
        var people = list.Members.Where(member => member.Role is not (Role.Hub or Role.Hospital))
            .Select(member => new Person(member.Name, member.Role, Certificates.ParseKey(member.Key))
            {
                Reader = member.Reader is null ? null : RecipientKey.Parse(member.Reader),
                FullName = member.Identity?.FullName ?? "",
                Institution = member.Identity?.Institution ?? "",
            });
        return new Roster(Certificates.ParseKey(hub.Key), hospitals)
        {
            Version = list.Version,
            Federation = fingerprint,
            People = [.. people],
        };
    }

    private static FaultException CreateForgeryException(string what, string where) => new(new Fault(
        InfrastructureFaults.MembersFileForged, what, where,
        "Do not use this file. Get it again from the federation's office, and compare the fingerprint by telephone."));

    [JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Skip)]
    private sealed record Header(string Schema);

    private sealed record SignedList(string Schema, JsonElement List, string Root, string Signature);
}
