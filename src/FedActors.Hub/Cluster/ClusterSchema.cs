using FedActors.Hub.SecureAggregators;
using FedActors.Infrastructure.Storage;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Exchanges;
using static FedActors.Hub.SecureAggregators.AggregationProtocol;
using static FedActors.Infrastructure.Storage.RecordSchema;

namespace FedActors.Hub.Cluster;

/// <summary>
/// The Protobuf schema for the large <see cref="AggregationProtocol"/> messages between hub nodes, which hospitals
/// never read or send. <see cref="ControlSerializer"/> handles the small ones.
/// </summary>
internal static class ClusterSchema
{
    /// <summary>A change needs a new <see cref="ProtocolVersion.Current"/>.</summary>
    public static RecordSchema Records { get; } = new(
    [
        Message<AddVector>("add-vector/1", "Id", "Group", "Vector"),
        Message<UnmaskRequested>("unmask-wanted/1", "Id", "Sum", "Masks"),
        Message<Added>("added/1", "Id", "Sum"),
        Part<UnmaskingKeys>("Invited", "Dealers", "Survivors", "Quorum", "Responses"),
        .. ProtocolRecords.Parts,
    ]);
}
