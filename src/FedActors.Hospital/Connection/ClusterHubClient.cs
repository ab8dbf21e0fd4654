using System.Collections.Immutable;
using Akka.Actor;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Runtime.Transport;

namespace FedActors.Hospital.Connection;

/// <summary>
/// The connection of a hospital that is a member of the hub's cluster. Messages travel through Akka.Remote, files over
/// HTTPS.
/// </summary>
/// <param name="gateways">The hospital gateways of the nodes that may lead.</param>
/// <param name="files">Reaches the hub's port for hospitals.</param>
public sealed class ClusterHubClient(ImmutableArray<IActorRef> gateways, IHubClient files) : IHubClient
{
    private int _asked;

    public async Task<IWireMessage> AskAsync(
        SessionProtocol.ISessionQuestion question, TimeSpan timeout, CancellationToken stop)
    {
        var gateway = gateways[_asked % gateways.Length];
        try
        {
            if (await gateway.Ask<IWireMessage>(question, timeout, stop) is var answer
                and not SessionProtocol.NotLeading)
                return answer;
        }
        catch (AskTimeoutException)
        {
            // The node may be gone.
        }
        _asked = (_asked + 1) % gateways.Length;
        throw new HubException(
            new Fault(JobFaults.HubNotReady, "This node does not lead the hub, or does not answer.",
            $"{gateway.Path.Address.Host}:{gateway.Path.Address.Port}", "Wait. The hospital asks the other nodes."));
    }

    public Task FetchAsync(Download file, CancellationToken stop) => files.FetchAsync(file, stop);

    public Task SendAsync(Digest name, long total, Func<long, ByteString> pieceAt, CancellationToken stop) =>
        files.SendAsync(name, total, pieceAt, stop);

    public void Dispose() => files.Dispose();
}
