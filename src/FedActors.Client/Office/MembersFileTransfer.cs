using FedActors.Client.Connection;
using FedActors.Client.Files;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Commands;
using FedActors.Infrastructure.Membership;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;

namespace FedActors.Client.Office;

/// <summary>Carries files between the hub and the office, which has no network.</summary>
public static class MembersFileTransfer
{
    /// <summary>Writes the requests to join into a file, and returns the names of their members.</summary>
    /// <exception cref="FaultException">The hub cannot be reached, or the file cannot be written.</exception>
    public static async Task<List<string>> PullAsync(
        HubEndpoint hub, string path, bool force, CancellationToken cancellationToken)
    {
        OutputFile.RequireOwn(path, force, () => JoinRequest.ReadAll(path).All(request => request.Key is not null));
        var listing =
            await OperatorClient.AskAsync<RequestListing>(hub, new OperatorRequest.PullRequests(), cancellationToken);
        OutputFile.Write(path, () => File.WriteAllBytes(path, MembershipJson.Write(listing.Requests)));
        return [.. listing.Requests.Select(request => UntrustedText.Sanitize(request.Name))];
    }

    /// <summary>Gives a members file to one node or person, and returns the members that it has now.</summary>
    /// <exception cref="FaultException">The file is not a newer one of this federation, or cannot be kept.</exception>
    public static MembersList Import(string path, IdentityFolder folder, ProgressLog progress)
    {
        OutputFile.Write(folder.Location, () => folder.Import(MembersFile.ReadBytes(path), path));
        var members = folder.ReadMembers()!;
        if (members.CheckExpiry(progress.Clock.GetUtcNow()) is { } expired)
            progress.Note($"{expired}");
        var name = folder.ReadOwner().Name;
        if (folder.IsWaiting || members.List.Find(name) is null)
            progress.Note($"This file does not admit '{name}'.");
        return members.List;
    }
}
