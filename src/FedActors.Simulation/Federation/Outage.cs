using FedActors.Protocol.Identity;

namespace FedActors.Simulation.Federation;

/// <summary>A fault that a simulation causes at a hospital. Its rounds are those of the hub, from 1.</summary>
public abstract record Outage(HospitalId Hospital, int FirstRound)
{
    /// <summary>The hub cannot reach the hospital in these rounds. Afterwards, the hospital catches up.</summary>
    public sealed record Disconnection(HospitalId Hospital, int FirstRound, int LastRound)
        : Outage(Hospital, FirstRound)
    {
        public bool Covers(int round) => round >= FirstRound && round <= LastRound;
    }

    /// <summary>The hospital's actors stop when this round begins. New ones start without the round's keys.</summary>
    public sealed record Crash(HospitalId Hospital, int FirstRound) : Outage(Hospital, FirstRound);
}
