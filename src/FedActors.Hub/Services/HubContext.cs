namespace FedActors.Hub.Services;

/// <summary>The information that a hub's state machines can look up.</summary>
/// <param name="Identity">The hub's signing key and the roster.</param>
public sealed record HubContext(IHospitalView Hospitals, HubIdentity Identity)
{
    public const long DefaultKeptSumBytes = 4L << 30;

    /// <summary>How long a job rests after its first failed attempt. Later pauses are longer.</summary>
    public TimeSpan FirstPause { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>How long a job rests after each committed round.</summary>
    public TimeSpan RoundPause { get; init; }

    /// <summary>The most bytes of large sums that a job keeps for hospitals that are behind.</summary>
    public long KeptSumBytes { get; init; } = DefaultKeptSumBytes;

    /// <summary>Without masks, hospitals agree on no keys, a direct attempt may lose some of them, and one signs the
    /// result. The hospitals of nodes always use masks.</summary>
    public bool HospitalsUseMasks { get; init; } = true;

    /// <summary>Whether an absent hospital can return while a job waits. In a simulation, it returns only in a later
    /// round, so no job waits for it to start.</summary>
    public bool HospitalsMayReturn { get; init; } = true;

    /// <summary>Whether the hospitals keep their records on disks, so that the hub must witness the heads. The
    /// hospitals of nodes always do.</summary>
    public bool HospitalsHaveDisks { get; init; }
}
