using Akka.Actor;
using Akka.Configuration;
using FedActors.Protocol.SecureSum;
using FedActors.Runtime.Storage;
using static FedActors.Runtime.Storage.RecordSchema;

namespace FedActors.Hospital.Agent;

/// <summary>All events of a hospital's journal. An actor system that writes them needs <see cref="Config"/>.</summary>
public sealed class HospitalJournal(ExtendedActorSystem system) : JournalSerializer(system, Records)
{
    /// <summary>The events. <see cref="ProtocolRecords"/> describes the parts that nodes also send.</summary>
    public static RecordSchema Records { get; } = new(
    [
        // None of these events contains a secret. A hospital only writes what it is about to send, or what is public.
        Message<MaskingEvent.MaskedReady>("masked-ready/1", "Session", "Spec", "Sharers", "Message", "Ledgers", "Job"),
        Message<MaskingEvent.SurvivorSetSigned>("survivor-set-signed/1", "Session", "Hospitals", "Message"),
        Message<MaskingEvent.SharesReleased>("shares-released/1", "Session", "Model", "Hospitals", "Message"),
        Message<MaskingEvent.ModelKnown>("model-known/1",
            "Session", "Training", "Round", "Model", "Parameters", "IsComputed", "Trained"),
        Message<MaskingEvent.SessionsClosed>("sessions-closed/1", "Session", "Job"),
        Message<MaskingEvent.Snapshot>("hospital-snapshot/1",
            "Session", "Ledgers", "Models", "Parameters", "Attempts", "Masked", "Signed", "Released"),

        Part<LastMasked>("Training", "Round", "Attempt"),
        .. ProtocolRecords.Parts,
    ]);

    /// <summary>Tells Akka to store the events with this serializer.</summary>
    public static Config Config { get; } =
        Bind<HospitalJournal>(typeof(MaskingEvent));

    public override int Identifier => 4104;
}
