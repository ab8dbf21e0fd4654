using Akka.Actor;
using FedActors.Core.Identity;
using FedActors.Core.Rounds;
using FedActors.Core.Studies;

namespace FedActors.Actors.Site;

/// <summary>Services that the hub's actors share.</summary>
/// <param name="Hospitals">Sends messages to hospitals by id.</param>
/// <param name="Blobs">Stores models and running sums.</param>
/// <param name="Models">A cache of the newest models.</param>
/// <param name="Clock">The clock for events.</param>
/// <param name="Evaluator">Evaluates models on held-out patients. Nobody if there is no such actor.</param>
/// <param name="Identity">The hub's signing key and the roster. Null if no job uses secure sums.</param>
public sealed record HubServices(
    IHospitalDirectory Hospitals, IActorRef Blobs, ModelCache Models, TimeProvider Clock, IActorRef Evaluator,
    HubIdentity? Identity)
{
    /// <summary>Builds the analysis of a job. The hospitals must have the same.</summary>
    public AnalysisFactory Analyses { get; init; } = TrainingRounds.Alone;

    /// <summary>Plugin id of the journal that the hub's actors write to; empty for the configured one.</summary>
    public string Journal { get; init; } = "";

    /// <summary>The folder for updates that do not fit in memory, until they are added to the sum.</summary>
    public string Folder { get; init; } = Path.GetTempPath();

    /// <summary>
    /// Returns the node that currently opens secure sums for this node. Null if this node opens them itself.
    /// </summary>
    public Func<RemoteNode?> Aggregator { get; init; } = () => null;

    /// <summary>
    /// If at least this many masks must be removed from a sum of large vectors, the aggregator node removes them. Then
    /// sending the sum there and back costs this node less than removing the masks itself. An estimate, based on 30
    /// MB/s over the connection and 4 GB/s for removing masks.
    /// </summary>
    public int MasksWorthMoving { get; init; } = 256;
}

/// <summary>Another node of the hub.</summary>
/// <param name="Host">The actor that accepts work on that node.</param>
/// <param name="IsThere">Returns whether the cluster can still reach the node. Safe to call from any thread.</param>
public abstract record RemoteNode(IActorRef Host, Func<bool> IsThere)
{
    /// <summary>The actor that stands in for a session's aggregator there.</summary>
    public abstract Props AggregatorOf(HubServices hub, SupervisionProtocol.BeginSession task);
}

/// <summary>The hub's signing key and the members that it trusts.</summary>
/// <param name="roster">Returns the current roster. A new kit changes the roster while the hub runs.</param>
public sealed class HubIdentity(SiteKey key, Func<Roster> roster)
{
    public HubIdentity(SiteKey key, Roster roster) : this(key, () => roster)
    {
    }

    public SiteKey Key => key;

    public Roster Roster => roster();

    /// <summary>
    /// The same identity with a fixed roster. An attempt at a round keeps the roster that it starts with.
    /// </summary>
    public HubIdentity AtThisMoment() => new(key, Roster);
}
