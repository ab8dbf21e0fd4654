using System.Collections.Immutable;
using System.Data.Common;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using FedActors.Protocol.Identity;
using FedActors.Runtime.Membership;

namespace FedActors.Hub.Api;

/// <summary>
/// Keeps requests at the hub until an operator carries them to the office. The hub decides nothing: its checks only
/// keep rubbish out. Each method blocks, and throws <see cref="DbException"/> if the database fails.
/// </summary>
public sealed class WaitingRequests(MemberIdentity hub, RequestStore store, TimeProvider clock)
{
    /// <summary>Takes a request from the holder of an invitation, or from a member.</summary>
    /// <param name="sender">The certificate that TLS has checked.</param>
    public JoinAnswer Take(JoinRequest request, X509Certificate2 sender)
    {
        var answer = Judge(request, sender, hub.Members);
        if (answer != JoinAnswer.Waiting)
            return answer;
        var text = Encoding.UTF8.GetString(MembershipJson.Write(request));
        return store.TryAdd(request.Serial, request.Key, text) ? JoinAnswer.Waiting : JoinAnswer.InvitationUsed;
    }

    /// <summary>The requests that the members file has not settled, and the hub's own renewal if it is due.</summary>
    public ImmutableArray<JoinRequest> List()
    {
        var waiting = new List<JoinRequest>();
        foreach (var text in store.List())
        {
            var request = MembershipJson.Parse<JoinRequest>(Encoding.UTF8.GetBytes(text));
            if (IsSettled(request, hub.Members.List))
                store.Remove(request.Serial);
            else
                waiting.Add(request);
        }
        if (hub.CreateRenewal(clock.GetUtcNow()) is { } own)
            waiting.Add(own);
        return [.. waiting.OrderBy(request => request.Name, StringComparer.Ordinal)];
    }

    private static JoinAnswer Judge(JoinRequest request, X509Certificate2 sender, MembersFile members)
    {
        var senderKey = Certificates.KeyOf(sender);
        if (request.Name != Certificates.NameOf(sender))
            return JoinAnswer.Forged;
        if (!Certificates.IsInvitation(sender))
            return JudgeRenewal(request, senderKey, members);
        if (request.Serial != sender.SerialNumber || !request.IsSigned(members.Roster.Federation, senderKey))
            return JoinAnswer.Forged;
        if (!IsSettled(request, members.List))
            return JoinAnswer.Waiting;
        return members.List.Find(request.Name)?.Key == request.Key ? JoinAnswer.Admitted : JoinAnswer.InvitationUsed;
    }

    private static JoinAnswer JudgeRenewal(JoinRequest request, SitePublicKey senderKey, MembersFile members)
    {
        if (request.Key != Certificates.WriteKey(senderKey) || !request.IsSigned(members.Roster.Federation, null))
            return JoinAnswer.Forged;
        return IsSettled(request, members.List) ? JoinAnswer.Admitted : JoinAnswer.Waiting;
    }

    private static bool IsSettled(JoinRequest request, MembersList list)
    {
        if (request.InvitationSignature is null)
            return list.Find(request.Name)?.Serial != request.Serial;
        return list.UsedInvitations.Contains(request.Serial);
    }
}
