using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Protocol.SecureSum;

namespace FedActors.Simulation.Federation;

/// <summary>What a simulated federation tells its user while the job runs.</summary>
public abstract record FederationProgress
{
    /// <summary>The first news of each run, also if an earlier run has finished the job.</summary>
    /// <param name="Rounds">Those that an earlier run has committed.</param>
    public sealed record Started(ImmutableArray<RoundRecord> Rounds) : FederationProgress;

    /// <summary>The hub has committed a round, and the hospitals have folded its sum.</summary>
    public sealed record RoundEnded(RoundRecord Round) : FederationProgress;

    public sealed record AttemptLost(RoundId Id, FaultNumber Number, string Reason) : FederationProgress;
}
