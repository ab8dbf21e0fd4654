using FedActors.Hospital.Agent;
using FedActors.Hospital.Site;
using FedActors.Hub.Scheduling;
using FedActors.Infrastructure.Storage;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Identity;

namespace FedActors.TestKit;

/// <summary>The bytes that real nodes store and send, for tests that do not reference Akka.</summary>
public static class RealFormats
{
    private static readonly HubJournal AtHub = new(null!);
    private static readonly HospitalJournal AtHospital = new(null!);

    public static (string Manifest, byte[] Bytes) WriteEvent(object @event)
    {
        JournalSerializer journal = @event is LedgerHeadsSeen ? AtHospital : AtHub;
        return (journal.Manifest(@event), journal.ToBinary(@event));
    }

    public static object ReadEvent((string Manifest, byte[] Bytes) stored)
    {
        JournalSerializer journal = HubJournal.Records.Find(stored.Manifest) is null ? AtHospital : AtHub;
        return journal.FromBinary(stored.Bytes, stored.Manifest);
    }

    public static (string Manifest, byte[] Bytes) WriteMessage(IWireMessage message) =>
        (WireSerializer.ManifestOf(message), WireSerializer.Write(message));

    public static IWireMessage ReadMessage((string Manifest, byte[] Bytes) sent) =>
        WireSerializer.Read(sent.Manifest, sent.Bytes);
}
