using FedActors.Core.Steps;

namespace FedActors.Hub.Adding;

/// <summary>What the machines of a hub can look up.</summary>
/// <param name="Models">The newest states of the jobs. Hospitals download them from here.</param>
/// <param name="Identity">The hub's signing key and the roster.</param>
/// <param name="Analyses">Builds the analysis of a job. The hospitals must have the same.</param>
public sealed record HubContext(
    IHospitalView Hospitals, ModelCaches Models, HubIdentity Identity, AnalysisFactory Analyses)
{
    /// <summary>Returns an empty stream for updates that do not fit in memory. The caller disposes it.</summary>
    public Func<Stream> CreateScratch { get; init; } = () => new MemoryStream();

    /// <summary>How long a job rests after its first failed attempt. Later pauses are longer.</summary>
    public TimeSpan FirstPause { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Returns whether another node of the hub can open secure sums now.</summary>
    public Func<bool> HasAggregatorNode { get; init; } = () => false;

    /// <summary>
    /// If at least this many masks must be removed from a sum of large vectors, the aggregator node removes them. Then
    /// sending the sum there and back costs this node less than removing the masks itself.
    /// </summary>
    public int MasksWorthMoving { get; init; }
}
