using Akka.Actor;
using Akka.Cluster;
using FedActors.Hospital.Faults;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;

namespace FedActors.Hospital.Connection;

/// <summary>
/// The hub client for a hospital that is a member of the hub's cluster. Messages travel through Akka.Remote, and files
/// over HTTPS.
/// </summary>
/// <param name="https">Finds the leader, and moves the files.</param>
/// <param name="join">Joins the cluster. It is called once, when a leader has said that the hospital may, and
/// all seed nodes answer.</param>
public sealed class ClusterHubClient(HubClient https, ActorSystem system, Action join) : IHubClient
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LinkTimeout = TimeSpan.FromSeconds(8);

    private bool _hasJoined;

    /// <summary>FA-7173: this node of the hub does not let the hospital into the cluster.</summary>
    public static Fault ExplainUnlisted(HospitalId hospital, HostPort node) => new(HospitalFaults.NotInClusterList,
        $"The hub's node.hub.cluster.hospitals does not list '{hospital}', so it cannot join the cluster.", $"{node}",
        $"Ask the hub's operator to add '{hospital}' to that list, and to restart the hub's nodes one after another, "
            + "the leader last. Alternatively, remove attachment and cluster from this hospital's node file, and "
            + "restart it.");

    public async Task<IWireMessage> AskAsync(
        SessionProtocol.ISessionQuestion question, TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (!_hasJoined)
            await CheckLinksAsync(question.Hospital, cancellationToken);
        return await https.AskAsync(call => AskGatewayAsync(call, question), timeout, cancellationToken);
    }

    public Task FetchAsync(Download file, CancellationToken cancellationToken) =>
        https.FetchAsync(file, cancellationToken);

    public Task SendAsync(
        Digest name, long total, Func<long, ByteString> getChunkAt, CancellationToken cancellationToken) =>
        https.SendAsync(name, total, getChunkAt, cancellationToken);

    public void Dispose() => https.Dispose();

    // A seed node would soon remove a member that it cannot reach. So the hospital stays offline until all of them
    // answer, instead of dropping out of one round after another.
    private async Task CheckLinksAsync(HospitalId hospital, CancellationToken cancellationToken)
    {
        // If the link to the leader is the blocked one, a standby gives the list.
        using var call = await https.Leader.BeginAsync(cancellationToken);
        var hello = new SessionProtocol.SessionHello(hospital, default) { Version = SoftwareVersion.Text };
        var nodes = (call.Status.ClusterNodes ?? []).Select(HostPort.TryParse).OfType<HostPort>();
        var answers = nodes.Distinct().ToDictionary(node => node,
            Task (node) => HubCluster.ResolveGateway(node, system).Ask<IWireMessage>(hello, LinkTimeout, call.Token));
        await Task.WhenAll(answers.Values).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var silent = answers.Keys.Where(node => !answers[node].IsCompletedSuccessfully).ToList();
        if (silent.Count == 0)
            return;
        https.Leader.Invalidate();
        throw CreateSilenceException(hospital, silent);
    }

    private async Task<IWireMessage> AskGatewayAsync(LeaderCall call, SessionProtocol.ISessionQuestion question)
    {
        if (call.Status.ParseCluster() is not { } node)
            throw new HubException(ExplainUnlisted(question.Hospital, call.Address));
        ClusterAdmission.Of(system).AllowHospitals(call.Status.ClusterHospitals ?? []);
        if (!Interlocked.Exchange(ref _hasJoined, true))
            join();

        var gateway = HubCluster.ResolveGateway(node, system);
        var answer = gateway.Ask<IWireMessage>(question, call.Token);
        // A dead node ends no question, but Akka's failure detector notices it long before the timeout.
        while (await Task.WhenAny(answer, Task.Delay(CheckInterval)) != answer)
        {
            if (!Cluster.Get(system).FailureDetector.IsAvailable(gateway.Path.Address))
                call.CancelAfter(TimeSpan.Zero);
        }
        if (answer.IsCompletedSuccessfully)
            return await answer;
        throw CreateSilenceException(question.Hospital, [node]);
    }

    private HubException CreateSilenceException(HospitalId hospital, IEnumerable<HostPort> nodes)
    {
        var self = Cluster.Get(system).SelfAddress;
        return new HubException(HubCluster.ExplainSilence(
            $"{hospital} at {self.Host}:{self.Port}", $"the hub at {string.Join(" and ", nodes)}"));
    }
}
