using Akka.Actor;
using FedActors.Core.Steps;
using FedActors.Protocol.Machines;
using FedActors.Runtime.Storage;

namespace FedActors.Hub.Adding;

/// <summary>Services that the hub's actors share.</summary>
/// <param name="Hospitals">Sends messages to hospitals by id.</param>
/// <param name="Blobs">Stores models and running sums.</param>
/// <param name="Models">A cache of the newest models.</param>
/// <param name="Clock">The clock for events.</param>
/// <param name="Identity">The hub's signing key and the roster.</param>
/// <param name="Analyses">Builds the analysis of a job. The hospitals must have the same.</param>
public sealed record HubServices(
    IHospitalDirectory Hospitals, IActorRef Blobs, ModelCaches Models, TimeProvider Clock, HubIdentity Identity,
    AnalysisFactory Analyses)
{
    /// <summary>Makes the machine that adds the vectors of one attempt.</summary>
    public Func<HubContext, StateMachine> CreateAggregator { get; init; } = hub => new SecureSumMachine(hub);

    /// <inheritdoc cref="HubContext.FirstPause"/>
    public TimeSpan FirstPause { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Plugin id of the journal that the hub's actors write to; empty for the configured one.</summary>
    public string Journal { get; init; } = "";

    /// <summary>The folder for updates that do not fit in memory, until they are added to the sum.</summary>
    public string Folder { get; init; } = Path.GetTempPath();

    /// <summary>
    /// Returns the node that currently opens secure sums for this node. Null if this node opens them itself.
    /// </summary>
    public Func<RemoteNode?> Aggregator { get; init; } = () => null;

    /// <summary>As <see cref="HubContext.MasksWorthMoving"/>. An estimate, based on 30 MB/s over the connection and
    /// 4 GB/s for removing masks.</summary>
    public int MasksWorthMoving { get; init; } = 256;

    /// <summary>The part that machines may read.</summary>
    public HubContext ToContext() => new(Hospitals, Models, Identity, Analyses)
    {
        FirstPause = FirstPause,
        CreateScratch = () => NamelessFile.Create(Folder),
        HasAggregatorNode = () => Aggregator() is not null,
        MasksWorthMoving = MasksWorthMoving,
    };
}

/// <summary>Another node of the hub.</summary>
/// <param name="Host">The actor that accepts work on that node.</param>
/// <param name="IsThere">Returns whether the cluster can still reach the node. Safe to call from any thread.</param>
public abstract record RemoteNode(IActorRef Host, Func<bool> IsThere)
{
    /// <summary>The actor that stands in for a session's aggregator there.</summary>
    public abstract Props AggregatorOf(HubServices hub, SupervisionProtocol.BeginSession task);
}
