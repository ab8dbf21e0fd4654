using System.Collections.Immutable;
using FedActors.Client.Files;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Membership;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;

namespace FedActors.Client.Office;

/// <summary>The work of the federation's office: it decides who belongs to the federation, and writes the files that
/// say so. It uses no network.</summary>
public sealed class FederationOffice(CertificateAuthority authority)
{
    /// <summary>The name of the first member that the office invites.</summary>
    public const string HubName = "hub";

    public Digest Fingerprint => authority.Fingerprint;

    /// <summary>The members as of the last file.</summary>
    public MembersList Members => authority.State.List;

    /// <summary>Creates a federation.</summary>
    /// <param name="hubs">The hub's addresses, each as HOST:PORT.</param>
    /// <param name="choosePassphrase">Returns the passphrase of the office's key, or null for none.</param>
    /// <exception cref="FaultException">An address is malformed, or the folder holds a federation.</exception>
    public static FederationOffice Create(
        string folder, string federation, string[] hubs, Func<string?> choosePassphrase, TimeProvider clock) =>
        new(CertificateAuthority.Init(folder, federation, ParseHubs(hubs), choosePassphrase(), clock));

    /// <summary>Call this before the office changes anything, so that a refusal leaves it as it was.</summary>
    /// <exception cref="FaultException">FA-3001: an invitation would replace another kind of file.</exception>
    public static void RequireOwnInvitations(IEnumerable<string> names, string folder, bool force)
    {
        foreach (var path in names.Select(name => CertificateAuthority.LocateInvitation(folder, name)))
            OutputFile.RequireOwn(path, force, () => InvitationFile.Read(path).Name.Length > 0);
    }

    /// <summary>Writes the hub's invitation into a folder, and returns its path.</summary>
    public string InviteHub(string folder) =>
        Invite([HubName], Role.Hub, folder, CertificateAuthority.InvitationDays)[0];

    /// <summary>Writes one invitation for each name into a folder, and returns their paths.</summary>
    /// <exception cref="FaultException">A name is not valid, or a file cannot be written.</exception>
    /// <param name="identity">For the data officers' pages. A full name needs a single invitation.</param>
    public List<string> Invite(
        IReadOnlyList<string> names, Role role, string folder, int days, RealIdentity? identity = null)
    {
        const int Longest = 200;
        if (identity is { FullName.Length: > Longest } or { Institution.Length: > Longest }
            || identity is { FullName.Length: > 0 } && names.Count > 1)
            throw new FaultException(new Fault(InputFaults.Usage, "The full name or the institution is not valid.",
                "command line", $"Invite one person for each full name, and write at most {Longest} characters."));
        var files = new List<string>();
        var lifetime = TimeSpan.FromDays(days);
        foreach (var name in names.Distinct())
            OutputFile.Write(folder, () => files.Add(authority.Invite(name, role, folder, lifetime, identity)));
        return files;
    }

    /// <summary>Grants the requests in these files.</summary>
    /// <param name="codes">Only the requests with these codes are read; empty for all.</param>
    /// <param name="hubs">The hub's new addresses; empty to keep them.</param>
    /// <exception cref="FaultException">A file, a code or an address is wrong. Then nobody is admitted.</exception>
    public ImmutableArray<RequestOutcome> Admit(string[] files, string[] codes, string[] hubs)
    {
        var requests = files.SelectMany(JoinRequest.ReadAll).ToList();
        if (codes.Length > 0)
            requests = SelectByCode(requests, codes);
        if (hubs.Length > 0)
            authority.MoveHub(ParseHubs(hubs));
        return authority.Admit(requests);
    }

    /// <summary>Revokes a member's key, or cancels its invitation.</summary>
    public void Revoke(string name) => authority.Revoke(name);

    /// <summary>Takes over what these members files say, and this copy of the office has missed.</summary>
    /// <exception cref="FaultException">FA-7012, FA-7013: a file is missing or forged. Then nothing changes.
    /// </exception>
    public OfficeRecoveryReport CatchUp(string[] paths)
    {
        var files = paths.Select(path => MembersFile.Open(MembersFile.ReadBytes(path), Fingerprint, path)).ToList();
        var missed = files.FindAll(file => !authority.State.Knows(file.List));
        var before = Members.Members.Select(member => member.Name).ToList();
        // The newest file comes first. The office then knows the earlier files of its branch.
        foreach (var file in missed.OrderByDescending(file => file.List.Version))
            authority.CatchUp(file);
        var after = Members.Members.Select(member => member.Name).ToList();
        var listed = before.Concat(missed.SelectMany(file => file.List.Members).Select(member => member.Name));
        var doubtful = authority.State.Invitations.Where(invitation => invitation.IsDoubtful);
        return new OfficeRecoveryReport(
            HadMissed: missed.Count > 0, Joined: [.. after.Except(before)], Revoked: [.. listed.Except(after)],
            Uninvited: [.. doubtful.Select(invitation => invitation.Name)]);
    }

    /// <summary>Writes the next members file.</summary>
    /// <exception cref="FaultException">FA-3001: the file cannot be written.</exception>
    public void Issue(string path, int days)
    {
        var bytes = authority.Issue(TimeSpan.FromDays(days));
        OutputFile.Write(path, () => File.WriteAllBytes(path, bytes));
    }

    private static ImmutableArray<HostPort> ParseHubs(string[] texts) =>
    [
        .. texts.Select(text => HostPort.TryParse(text) ?? throw new FaultException(new Fault(
            InfrastructureFaults.AddressMalformed, $"'{text}' is not a valid address.",
            "--hub", "Write host:port, with a host name or an IPv4 address."))),
    ];

    private List<JoinRequest> SelectByCode(List<JoinRequest> requests, string[] codes)
    {
        var known = requests.Select(request => request.ComputeCode(Fingerprint));
        if (codes.Except(known).FirstOrDefault() is { } unknown)
            throw new FaultException(new Fault(InfrastructureFaults.RequestMalformed,
                $"No request has the code {unknown}. Nobody was admitted.", "--code",
                "Check the code. If it is right, the request has not arrived, or the member's invitation is forged."));
        return requests.FindAll(request => codes.Contains(request.ComputeCode(Fingerprint)));
    }
}
