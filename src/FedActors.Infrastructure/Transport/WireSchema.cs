using FedActors.Infrastructure.Storage;
using static FedActors.Infrastructure.Storage.RecordSchema;
using static FedActors.Infrastructure.Transport.SessionProtocol;

namespace FedActors.Infrastructure.Transport;

/// <summary>The schema of every record that may be sent between nodes.</summary>
public static class WireSchema
{
    public static RecordSchema Records { get; } = new(
    [
        Message<SessionHello>("hello/1", "Hospital", "Nonce", "Version", "Protocol"),
        Message<VersionRefused>("version-refused/1", "Protocol"),
        Message<Challenge>("challenge/1",
            "Hospital", "Nonce", "HubNonce", "Signature", "Term", "At", "Version", "MembersVersion", "Protocol"),
        Message<Envelope>("envelope/1",
            "Session", "Hospital", "IsUp", "Number", "Conversation", "Manifest", "Part", "Parts", "Bytes", "Signature"),
        Message<Attach>("attach/1", "Nonce"),
        Message<Posted>("posted/1", "Hospital", "Messages"),
        Message<Acknowledged>("heard/1", "Number"),
        Message<MailRequested>("mail-wanted/1", "Hospital", "Session", "Heard", "Wait", "Signature", "Version"),
        Message<Mail>("mail/1", "Messages", "MembersVersion"),
        Message<Broken>("broken/1", "Session"),
        Message<NotLeading>("not-leading/1"),
        Message<FileRequested>("file-wanted/1", "File"),
        Message<Heartbeat>("pulse/1", "Heard"),
        Message<NodeProtocol.ReadinessRequested>("readiness-wanted/1"),
        Message<NodeProtocol.ReadinessReport>("readiness/1", "Faults"),

        .. ProtocolRecords.Lines,
    ]);
}
