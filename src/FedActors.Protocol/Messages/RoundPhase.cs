namespace FedActors.Protocol.Messages;

/// <summary>The phase of a round. The numbers are frozen because journals and records hold them.</summary>
public enum RoundPhase
{
    NotOpened = 0,

    /// <summary>Hospitals train.</summary>
    Training = 1,

    /// <summary>The hub collects signed ephemeral keys (U1).</summary>
    AdvertiseKeys = 2,

    /// <summary>The hub collects sealed shares (U2).</summary>
    ShareKeys = 3,

    /// <summary>The hub adds updates to the running sum.</summary>
    MaskedInput = 4,

    /// <summary>The survivor set (U3) is durable, and the survivors sign it.</summary>
    Consistency = 5,

    /// <summary>The hub collects shares of the masks and opens the sum.</summary>
    Unmask = 6,

    /// <summary>The sum is open, and the coordinator makes the next model durable.</summary>
    Commit = 7,

    Closed = 8,
    Aborted = 9,
}

/// <summary>Groups of phases. The numbers of phases say nothing about their order.</summary>
public static class RoundPhases
{
    public static bool IsOver(this RoundPhase phase) => phase is RoundPhase.Closed or RoundPhase.Aborted;

    public static bool IsOpen(this RoundPhase phase) => phase != RoundPhase.NotOpened && !phase.IsOver();

    /// <summary>Whether the round needs nothing more from hospitals.</summary>
    public static bool IsDecided(this RoundPhase phase) => phase == RoundPhase.Commit || phase.IsOver();
}
