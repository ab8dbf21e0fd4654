namespace FedActors.Protocol.Messages;

/// <summary>The phase of an attempt at a round. The numeric values are stored in journals and records.</summary>
public enum RoundPhase
{
    NotOpened = 0,

    /// <summary>The hospitals agree on the keys of a new key generation. Most attempts skip this.</summary>
    Keys = 1,

    /// <summary>Hospitals fold the last sum, and answer the next step. A direct attempt has no other phase.</summary>
    Training = 2,

    /// <summary>The dealers (S) are durable, and the hub collects their uploads.</summary>
    MaskedInput = 3,

    /// <summary>The survivors (U) are durable, and they sign both sets.</summary>
    Consistency = 4,

    /// <summary>The hub collects shares, and removes the masks.</summary>
    Unmask = 5,

    /// <summary>The coordinator makes the sealed sum durable.</summary>
    Commit = 6,

    /// <summary>After the last round: the hospitals compare, sign and release the result.</summary>
    Signing = 7,

    Closed = 8,
    Aborted = 9,
}

/// <summary>Named groups of round phases.</summary>
public static class RoundPhases
{
    public static bool IsOver(this RoundPhase phase) => phase is RoundPhase.Closed or RoundPhase.Aborted;

    public static bool IsOpen(this RoundPhase phase) => phase != RoundPhase.NotOpened && !phase.IsOver();
}
