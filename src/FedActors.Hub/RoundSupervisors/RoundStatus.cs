using System.Collections.Immutable;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hub.RoundSupervisors;

/// <summary>Supervisor → requester.</summary>
/// <param name="Ready">Hospitals whose update is ready.</param>
/// <param name="Dropped">Hospitals that have dropped out so far.</param>
public sealed record RoundStatus(
    RoundId Id, RoundPhase Phase, DateTimeOffset OpenedAt, DateTimeOffset Deadline,
    ImmutableArray<HospitalId> Participants,
    ImmutableArray<HospitalId> Ready, ImmutableArray<Dropout> Dropped) : IWireMessage;

/// <summary>Anyone → coordinator. Asks for the state of the open round.</summary>
internal sealed record RoundStatusRequested : IWireMessage;
