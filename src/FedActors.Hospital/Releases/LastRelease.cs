namespace FedActors.Hospital.Releases;

/// <summary>What a hospital has released for a job's latest round, derived from the release record.</summary>
/// <param name="Round">0 if the hospital has released nothing.</param>
/// <param name="State">As <see cref="ReleaseEntry.State"/>; null if it is not known.</param>
public sealed record LastRelease(int Round, string? State)
{
    /// <summary>A job may have this many entries, and two more for each round.</summary>
    public const int SpareEntries = 1000;

    public static LastRelease None { get; } = new(Round: 0, State: null);

    /// <summary>All entries of the job.</summary>
    public int Entries { get; private init; }

    /// <summary>Whether the job may add no further entry. A hub that repeats its questions must not fill the disk.
    /// </summary>
    public bool IsFull => Entries >= SpareEntries + 2L * Rounds;

    /// <summary>Whether the hospital has rejected any sum of the job.</summary>
    public bool HasRejected { get; private init; }

    /// <inheritdoc cref="ReleaseEntry.Revision"/>
    public int? Revision { get; private init; }

    // That of the last vector in the release record.
    private int Attempt { get; init; }

    // The rounds of the runs that an update has interrupted.
    private int EarlierRounds { get; init; }

    private int Rounds => EarlierRounds + Round;

    /// <summary>Whether the hospital has released a vector, and computed it with an older revision than this one.
    /// </summary>
    /// <param name="revision">Null for the signed one.</param>
    public bool IsBefore(int? revision) => Round > 0 && Nullable.Compare(Revision, revision) < 0;

    /// <summary>Whether the record's last vector answers a later attempt than this one.</summary>
    public bool IsAfter(int round, int attempt) => Round > round || (Round == round && Attempt > attempt);

    public LastRelease After(ReleaseEntry entry) => Follow(entry) with { Entries = Entries + 1 };

    public LastRelease AfterVector(int round, string? state, int? revision) =>
        this with
        {
            Round = round,
            State = state,
            Revision = revision,
            EarlierRounds = IsBefore(revision) ? Rounds : EarlierRounds,
        };

    private LastRelease Follow(ReleaseEntry entry) => entry switch
    {
        { Kind: ReleaseKind.Vector, Round: { } round } =>
            AfterVector(round, entry.State, entry.Revision) with { Attempt = entry.Attempt ?? 0 },
        { Kind: ReleaseKind.Rejection } => this with { HasRejected = true },
        _ => this,
    };
}
