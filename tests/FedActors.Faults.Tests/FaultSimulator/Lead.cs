using FedActors.Hub.Gateway;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Payloads;

namespace FedActors.Faults.Tests.FaultSimulator;

/// <summary>One node's time as the hub's leader, from its claim until it resigns or dies. It has the files that
/// travel, and the checks of its sessions.</summary>
internal sealed class Lead(HubNode hub, long term)
    : HospitalPresence(() => hub.World.Scenario.Hospitals, TimeSpan.FromSeconds(5), hub.World.Time)
{
    public long Term => term;

    /// <summary>Whether the gateway still serves this lead.</summary>
    public bool IsOpen => hub.IsUp && hub.Gateway.Lead == this;

    /// <summary>The actor of each conversation.</summary>
    public Dictionary<long, Mailbox> Askers { get; } = [];

    /// <summary>The files that hospitals may read.</summary>
    public Dictionary<Digest, Payload> Offered { get; } = [];

    /// <summary>The messages that wait for a hospital's file.</summary>
    public Dictionary<(HospitalId Hospital, Digest File), GatewayMachine.AwaitFile> Awaited { get; } = [];

    /// <summary>The messages to each hospital. Only the offer of a round that is over may be dropped.</summary>
    public Dictionary<HospitalId, Deliveries> Down { get; } = hub.World.Scenario.Hospitals.ToDictionary(
        hospital => hospital,
        hospital => new Deliveries(hub.World.Time, $"from {hub} to {hospital}",
            mayDrop: letter => letter.Kind == typeof(RoundProtocol.Offered) && !letter.Asker.IsAlive));

    /// <summary>The answers of each hospital. Only an answer to an actor that has stopped may be dropped.</summary>
    public Dictionary<HospitalId, Deliveries> Up { get; } = hub.World.Scenario.Hospitals.ToDictionary(
        hospital => hospital,
        hospital => new Deliveries(
            hub.World.Time, $"from {hospital} to {hub}", mayDrop: letter => !letter.Asker.IsAlive));
}
