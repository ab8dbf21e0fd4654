using System.Collections.Immutable;
using FedActors.Core.Studies;
using FedActors.Hospital.Approvals;
using FedActors.Protocol.Messages;

namespace FedActors.Hospital.Sessions;

/// <summary>A hospital's studies. Every real node has them.</summary>
/// <param name="Clock">Decides when a study has ended.</param>
public sealed record SiteStudies(IStoredBook Book, StudyReader Reader, TimeProvider Clock)
{
    /// <summary>The datasets that the hospital offers now. It may read files.</summary>
    public Func<ImmutableArray<StudyProtocol.OfferedDataset>> ListDatasets { get; init; } = () => [];
}
