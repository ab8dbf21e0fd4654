using System.Collections.Immutable;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hub.RoundSupervisors;

/// <summary>The supervisor's reply to a request for the state of the open round.</summary>
/// <param name="Ready">Hospitals whose update is ready.</param>
/// <param name="Dropped">Hospitals that have dropped out so far.</param>
public sealed record RoundStatus(
    RoundId Id, RoundPhase Phase, DateTimeOffset OpenedAt, DateTimeOffset Deadline,
    ImmutableArray<HospitalId> Participants,
    ImmutableArray<HospitalId> Ready, ImmutableArray<Dropout> Dropped) : IWireMessage;

/// <summary>Asks the coordinator for the state of the open round. Any actor may send it.</summary>
internal sealed record RoundStatusRequested : IWireMessage;
