using Akka.Actor;
using Akka.Configuration;
using FedActors.Hospital.Site;
using FedActors.Infrastructure.Storage;
using static FedActors.Infrastructure.Storage.RecordSchema;

namespace FedActors.Hospital.Agent;

/// <summary>
/// The schema of all events in a hospital's journal. An actor system that writes them needs <see cref="Config"/>.
/// </summary>
public sealed class HospitalJournal(ExtendedActorSystem system) : JournalSerializer(system, Records)
{
    /// <summary>The events. <see cref="ProtocolRecords"/> describes the parts that nodes also send.</summary>
    public static RecordSchema Records { get; } = new(
    [
        Message<LedgerHeadsSeen>("heads-witnessed/1", "Heads"),
        .. ProtocolRecords.Parts,
    ]);

    /// <summary>Tells Akka to store the events with this serializer.</summary>
    public static Config Config { get; } =
        Bind<HospitalJournal>(typeof(LedgerHeadsSeen));

    public override int Identifier => 4104;
}
