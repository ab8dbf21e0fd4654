using FedActors.Hub.SecureAggregators;
using FedActors.Infrastructure.Storage;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Exchanges;
using static FedActors.Hub.SecureAggregators.AggregationProtocol;
using static FedActors.Infrastructure.Storage.RecordSchema;

namespace FedActors.Hub.Cluster;

/// <summary>
/// The long messages of the <see cref="AggregationProtocol"/> between the nodes of a hub, as Protobuf. No hospital
/// reads or sends them. <see cref="ControlSerializer"/> has the short ones.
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
