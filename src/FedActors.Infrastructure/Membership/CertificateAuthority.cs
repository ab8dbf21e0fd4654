using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;

namespace FedActors.Infrastructure.Membership;

/// <summary>The office's decision on one membership request.</summary>
/// <param name="Code">As <see cref="JoinRequest.ComputeCode"/>.</param>
/// <param name="Member">Null if the request is refused.</param>
/// <param name="Refusal">Null if the request is granted.</param>
public sealed record RequestOutcome(JoinRequest Request, string Code, Member? Member, Fault? Refusal);

/// <summary>
/// The federation's certificate authority (the "office"): a folder that holds the root certificate, its private key and
/// the <see cref="OfficeState"/>. Keep this folder on an offline machine. It never contains members' private keys.
/// </summary>
public sealed class CertificateAuthority
{
    /// <summary>The file of the root's private key.</summary>
    public const string RootKeyName = "root.key";

    /// <summary>
    /// How long a members file and its certificates are valid by default, in days. The office signs a file every 90
    /// days. So the warnings of <see cref="Certificates.ExpiryWarningPeriod"/> begin only when it is five days late.
    /// </summary>
    public const int DefaultValidityDays = 125;

    /// <summary>How long an invitation is valid by default, in days.</summary>
    public const int InvitationDays = 14;

    private const string StateFileName = "office.json";

    // Members pin the root's key, so it cannot be replaced. Its certificate therefore lasts 100 years.
    private static readonly TimeSpan RootLifetime = TimeSpan.FromDays(36_500);

    private readonly string _folder;
    private readonly X509Certificate2 _root;
    private readonly TimeProvider _clock;

    private CertificateAuthority(string folder, X509Certificate2 root, OfficeState state, TimeProvider clock)
    {
        _folder = folder;
        _root = root;
        _clock = clock;
        State = state;
    }

    /// <summary>The members, the revocations and the open invitations.</summary>
    public OfficeState State { get; private set; }

    /// <summary>The fingerprint of the root.</summary>
    public Digest Fingerprint => Certificates.ComputeFingerprint(_root);

    /// <summary>Creates a federation in an empty or new folder.</summary>
    /// <param name="passphrase">Encrypts the root's key; null for none.</param>
    /// <exception cref="FaultException">FA-7024: the folder already holds a federation.</exception>
    public static CertificateAuthority Init(
        string folder, string federation, ImmutableArray<HostPort> hubs, string? passphrase, TimeProvider clock)
    {
        if (File.Exists(Path.Combine(folder, RootKeyName)))
            throw new FaultException(
                new Fault(InfrastructureFaults.FolderTaken, "This folder already contains a federation.",
                folder, "Choose another folder. The root of a federation is created only once."));
        CheckName(federation);
        PrivateFile.EnsureFolder(folder);
        var now = clock.GetUtcNow();
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        KeyFiles.Write(Path.Combine(folder, RootKeyName), key, passphrase);
        var list = new MembersList(federation, Version: 0, now, now, hubs, HubsSince: now, [], [], [], [], []);
        var root = Certificates.CreateRoot($"{federation} office", key, now, RootLifetime);
        var office = new CertificateAuthority(folder, root, new OfficeState(list, []), clock);
        office.Save(office.State);
        return office;
    }

    /// <param name="askPassphrase">Is called only if the root's key is encrypted.</param>
    /// <exception cref="FaultException">FA-7012: there is no federation in the folder. FA-7205: the passphrase is
    /// wrong.</exception>
    public static CertificateAuthority Open(string folder, Func<string?> askPassphrase, TimeProvider clock)
    {
        var stored = MembershipJson.Read<Stored>(Path.Combine(folder, StateFileName), new Fault(
            InfrastructureFaults.IdentityUnreadable, "There is no federation in this folder.",
            folder, "Create a federation with 'fedactors office init', or specify its folder with --office."));
        using var key = new KeyFiles(askPassphrase).Read(Path.Combine(folder, RootKeyName));
        using var root = Certificates.Parse(stored.Root);
        return new CertificateAuthority(folder, root.CopyWithPrivateKey(key), stored.State, clock);
    }

    /// <summary>Adds, changes or removes the passphrase of the root's key.</summary>
    /// <param name="chooseNewPassphrase">Returns the new passphrase, or null for none. It is called once the key is
    /// open.</param>
    /// <exception cref="FaultException">FA-7205: the present passphrase is wrong.</exception>
    public static void SetPassphrase(string folder, KeyFiles keys, Func<string?> chooseNewPassphrase)
    {
        var path = Path.Combine(folder, RootKeyName);
        using var key = keys.Read(path);
        KeyFiles.Write(path, key, chooseNewPassphrase());
    }

    public static string LocateInvitation(string folder, string name) => Path.Combine(folder, $"{name}.invite");

    /// <summary>
    /// Writes <c>NAME.invite</c> into a folder, and returns its path. A member that is invited again can join with a
    /// new key.
    /// </summary>
    /// <exception cref="FaultException">FA-7026: the name has another role.</exception>
    public string Invite(string name, Role role, string folder, TimeSpan lifetime, RealIdentity? identity = null)
    {
        CheckName(name);
        if (State.CheckInvitation(name, role) is { } fault)
            throw new FaultException(fault);
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var publicKey = SigningPublicKey.Of(key);
        using var certificate = Certificates.CreateInvitation(name, publicKey, _root, _clock.GetUtcNow(), lifetime);
        var invitation = new InvitationFile(
            State.List.Federation, name, role, State.List.Hubs, Convert.ToBase64String(_root.RawData),
            Convert.ToBase64String(certificate.RawData), Convert.ToBase64String(key.ExportPkcs8PrivateKey()));
        var path = LocateInvitation(folder, name);
        Directory.CreateDirectory(folder);
        PrivateFile.WriteAllBytes(path, MembershipJson.Write(invitation), isFlushed: false);
        var invitationRecord = new OpenInvitation(
            name, role, certificate.SerialNumber, Certificates.FormatKey(publicKey), certificate.NotAfter);
        Save(State.Invite(invitationRecord with { Identity = identity }));
        return path;
    }

    /// <summary>
    /// Grants the genuine requests, and skips those that it granted earlier. If two keys ask with one invitation, one
    /// of them has stolen it, and both are refused. The members learn of the result through <see cref="Issue"/>.
    /// </summary>
    public ImmutableArray<RequestOutcome> Admit(IEnumerable<JoinRequest> requests)
    {
        var now = _clock.GetUtcNow();
        var fingerprint = Fingerprint;
        var pendingRequests = requests.Distinct().Where(request => !State.HasGranted(request)).ToList();
        var validRequests = pendingRequests.Where(request => State.CheckRequest(request, fingerprint, now) is null)
            .ToList();
        var state = State;
        var outcomes = new List<RequestOutcome>();
        foreach (var request in pendingRequests)
        {
            if (state.HasGranted(request))
                continue;
            var refusal = state.CheckRequest(request, fingerprint, now)
                ?? FindDuplicateUseFault(request, validRequests);
            if (refusal is null)
                state = state.Admit(request, now);
            var member = refusal is null ? state.List.Find(request.Name) : null;
            outcomes.Add(new RequestOutcome(request, request.ComputeCode(fingerprint), member, refusal));
        }
        Save(state);
        return [.. outcomes];
    }

    /// <summary>Removes a member, or cancels an invitation. The members learn of it through <see cref="Issue"/>.
    /// </summary>
    /// <exception cref="FaultException">FA-7027.</exception>
    public void Revoke(string name)
    {
        if (State.CheckRevocation(name) is { } fault)
            throw new FaultException(fault);
        Save(State.Revoke(name, _clock.GetUtcNow()));
    }

    /// <summary>Changes the hub's addresses in later invitations and members files.</summary>
    public void MoveHub(ImmutableArray<HostPort> hubs) =>
        Save(State with { List = State.List with { Hubs = hubs, HubsSince = _clock.GetUtcNow() } });

    /// <summary>Takes over a file that this copy of the office has missed. The next file continues both.</summary>
    /// <param name="file">Was opened with <see cref="Fingerprint"/>.</param>
    public void CatchUp(MembersFile file) => Save(State.CatchUp(file.List, _clock.GetUtcNow()));

    /// <summary>Signs the next members file, with a new certificate for each member. Returns its bytes.</summary>
    /// <exception cref="FaultException">FA-7027: the hub is not admitted yet.</exception>
    public byte[] Issue(TimeSpan lifetime)
    {
        if (State.List.Members.All(member => member.Role != Role.Hub))
            throw new FaultException(new Fault(InfrastructureFaults.UnknownMember,
                "No members file was written, because the hub is not a member.", _folder,
                "Run 'fedactors join hub.invite' on the hub's machine, and admit the request that it writes. If "
                    + "its key was revoked, first invite it again, and move its identity folder away."));
        var now = _clock.GetUtcNow();
        var expires = now + lifetime;
        var list = State.List with
        {
            Version = State.List.Version + 1,
            Issued = now,
            Expires = expires,
            Members = [.. State.List.Members.Select(member => Certify(member, now, expires))],
        };
        Save(State.Record(list));
        using var key = _root.GetECDsaPrivateKey()!;
        return MembersFile.Sign(list, _root, key);
    }

    private static Fault? FindDuplicateUseFault(JoinRequest request, List<JoinRequest> validRequests)
    {
        if (!validRequests.Any(other => other.Serial == request.Serial && other.Key != request.Key))
            return null;
        return new Fault(InfrastructureFaults.InvitationUsedTwice,
            $"Several keys have asked to join with the invitation for '{request.Name}', so it may have been stolen.",
            request.Name,
            "Ask the member for its code by telephone, then admit only that request with --code.");
    }

    // The certificate begins with the admission. Otherwise an office whose clock is ahead would lock out all members.
    private Member Certify(Member member, DateTimeOffset now, DateTimeOffset expires)
    {
        var key = Certificates.ParseKey(member.Key);
        var from = member.Since < now ? member.Since : now;
        var isHub = member.Role == Role.Hub;
        using var certificate = Certificates.CreateLeaf(member.Name, key, isHub, _root, from, expires - from);
        return member with { Certificate = Convert.ToBase64String(certificate.RawData) };
    }

    private void Save(OfficeState state)
    {
        var stored = new Stored(Convert.ToBase64String(_root.RawData), state);
        PrivateFile.WriteAllBytes(Path.Combine(_folder, StateFileName), MembershipJson.Write(stored), isFlushed: true);
        State = state;
    }

    private static void CheckName(string name)
    {
        if (!HospitalId.IsPlain(name))
            throw new FaultException(new Fault(InputFaults.ValueOutOfRange,
                $"'{name}' is not a valid name for a member or a federation.",
                "command line", "Use 1 to 64 letters, digits, '-', '_' or '.', starting with a letter or a digit."));
    }

    private sealed record Stored(string Root, OfficeState State);
}
