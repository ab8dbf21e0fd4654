using FedActors.Runtime.Storage;
using FedActors.Runtime.Transport;
using static FedActors.Hub.Adding.SupervisionProtocol;
using static FedActors.Runtime.Storage.RecordSchema;

namespace FedActors.Hub.Cluster;

/// <summary>
/// The long messages of a secure session between the nodes of a hub, as Protobuf. No hospital reads or sends them.
/// <see cref="ControlSerializer"/> has the short ones.
/// </summary>
public static class ClusterSchema
{
    /// <summary>A change needs a new <see cref="ProtocolVersion.Current"/>.</summary>
    public static RecordSchema Records { get; } = new(
    [
        Message<BeginSession>("begin-session/1", "Id", "Spec", "Trained", "Journal", "Accumulator", "Ledgers"),
        Message<SessionAdvanced>("session-advanced/1", "Id", "Fixed"),
        Message<LedgersShown>("ledgers-shown/1", "Id", "Heads"),
        Message<CollectionEnded>("collection-ended/1", "Id", "Complete", "Accumulator", "Name", "BytesReceived"),
        .. ProtocolRecords.Parts,
    ]);
}
