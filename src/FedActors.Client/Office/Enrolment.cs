using FedActors.Client.Connection;
using FedActors.Client.Files;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;

namespace FedActors.Client.Office;

/// <summary>How far a new member has come.</summary>
public enum EnrolmentStage
{
    /// <summary>Somebody must carry the request to the office, or the hub must get it later.</summary>
    Unsent,
    Waiting,
    Admitted,
}

/// <summary>The steps of a hub, a hospital or a person from an invitation to the admission. Each can be repeated.
/// </summary>
public sealed class Enrolment(
    InvitationFile invitation, IdentityFolder folder, ProxyOptions proxy, ProgressLog progress)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    public Digest Fingerprint => Digest.Parse(folder.ReadOwner().Fingerprint);

    /// <summary>The code that the member reads to the office by telephone.</summary>
    public string Code => folder.ReadRequest().ComputeCode(Fingerprint);

    /// <summary>Gives the passphrase of a person's new key. Null: the key gets none.</summary>
    public Func<string>? ChoosePassphrase { get; init; }

    /// <summary>Whether this invitation is for a node, and not for a person.</summary>
    public static bool IsNode(InvitationFile invitation) => invitation.Role is Role.Hub or Role.Hospital;

    /// <summary>Makes the member's key and its request. A node also gets its files.</summary>
    /// <param name="createLedger">Creates a hospital's privacy ledger.</param>
    /// <exception cref="FaultException">The invitation has expired, or a file cannot be written.</exception>
    public void WriteFiles(SiteFiles files, Action createLedger) => OutputFile.Write(folder.Location, () =>
    {
        folder.Join(invitation, progress.Clock.GetUtcNow(), ChoosePassphrase);
        if (IsNode(invitation))
            files.Write(invitation, folder, proxy.Address, createLedger);
    });

    /// <summary>Sends the request to the hub, unless the member is the hub itself.</summary>
    public async Task<EnrolmentStage> AskAsync(CancellationToken cancellationToken)
    {
        if (folder.ReadMembers() is { } members)
            folder.FinishJoining(members);
        if (invitation.Role == Role.Hub)
            return folder.IsWaiting ? EnrolmentStage.Unsent : EnrolmentStage.Admitted;
        try
        {
            var isAdmitted = await MembershipClient.JoinAsync(folder, [], proxy, progress.Clock, cancellationToken);
            return isAdmitted ? EnrolmentStage.Admitted : EnrolmentStage.Waiting;
        }
        catch (FaultException away) when (away.ExitCode == ExitCode.CannotConnect)
        {
            progress.Note($"{away.Faults[0]}");
            return EnrolmentStage.Unsent;
        }
    }

    /// <summary>Returns when the office has admitted the member.</summary>
    public async Task WaitAsync(CancellationToken cancellationToken)
    {
        progress.WriteLine($"Waiting for the office. Read this code to them over the telephone: {Code}");
        while (folder.IsWaiting)
        {
            await Task.Delay(Interval, progress.Clock, cancellationToken);
            try
            {
                if (invitation.Role != Role.Hub)
                    await MembershipClient.JoinAsync(folder, [], proxy, progress.Clock, cancellationToken);
            }
            catch (FaultException away) when (away.Faults[0].Number == InfrastructureFaults.HubUnreachable)
            {
                // The hub may start later.
            }
        }
    }
}
