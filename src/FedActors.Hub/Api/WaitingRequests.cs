using System.Collections.Immutable;
using System.Data.Common;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using FedActors.Infrastructure.Membership;

namespace FedActors.Hub.Api;

/// <summary>
/// Holds membership requests at the hub until an operator takes them to the office. The hub makes no decisions, and its
/// checks only filter out junk. All methods block, and throw <see cref="DbException"/> if the database fails.
/// </summary>
public sealed class WaitingRequests(MemberIdentity hub, RequestStore store)
{
    /// <summary>Takes a request from the holder of an invitation.</summary>
    /// <param name="sender">The invitation's certificate, which TLS has checked.</param>
    public JoinAnswer Take(JoinRequest request, X509Certificate2 sender)
    {
        var answer = Evaluate(request, sender, hub.Members);
        if (answer != JoinAnswer.Waiting)
            return answer;
        var text = Encoding.UTF8.GetString(MembershipJson.Write(request));
        return store.TryAdd(request.Serial, request.Key, text) ? JoinAnswer.Waiting : JoinAnswer.InvitationUsed;
    }

    /// <summary>The requests that the members file has not settled.</summary>
    public ImmutableArray<JoinRequest> List()
    {
        var waiting = new List<JoinRequest>();
        foreach (var text in store.List())
        {
            var request = MembershipJson.Parse<JoinRequest>(Encoding.UTF8.GetBytes(text));
            if (hub.Members.List.HasClosed(request.Serial))
                store.Remove(request.Serial);
            else
                waiting.Add(request);
        }
        return [.. waiting.OrderBy(request => request.Name, StringComparer.Ordinal)];
    }

    private static JoinAnswer Evaluate(JoinRequest request, X509Certificate2 sender, MembersFile members)
    {
        var senderKey = Certificates.GetPublicKey(sender);
        if (request.Name != Certificates.GetName(sender))
            return JoinAnswer.Forged;
        if (request.Serial != sender.SerialNumber || !request.IsSigned(members.Roster.Federation, senderKey))
            return JoinAnswer.Forged;
        if (members.List.CancelledInvitations.Contains(request.Serial))
            return JoinAnswer.InvitationUsed;
        if (!members.List.UsedInvitations.Contains(request.Serial))
            return JoinAnswer.Waiting;
        return members.List.Find(request.Name)?.Key == request.Key ? JoinAnswer.Admitted : JoinAnswer.InvitationUsed;
    }
}
