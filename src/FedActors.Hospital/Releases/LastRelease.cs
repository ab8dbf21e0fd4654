using System.Collections.Immutable;
using FedActors.Protocol.Identity;

namespace FedActors.Hospital.Releases;

/// <summary>What a hospital has released for the newest round of a job. It follows from the release record.</summary>
/// <param name="Round">0 if the hospital has released nothing.</param>
/// <param name="State">As <see cref="ReleaseEntry.State"/>; null if it is not known.</param>
/// <param name="Vectors">The attempts at this round that got a vector.</param>
public sealed record LastRelease(int Round, string? State, int Vectors)
{
    /// <summary>A job may have this many entries, and two more for each round.</summary>
    public const int SpareEntries = 1000;

    public static LastRelease None { get; } = new(Round: 0, State: null, Vectors: 0);

    /// <summary>All entries of the job.</summary>
    public int Entries { get; private init; }

    /// <summary>Whether the job may add no further entry. A hub that repeats its questions must not fill the disk.
    /// </summary>
    public bool IsFull => Entries >= SpareEntries + 2L * Round;

    /// <summary>Whether the hospital has rejected any sum of the job.</summary>
    public bool HasRejected { get; private init; }

    /// <summary>The round of the newest sum that the hospital has rejected; 0 if there is none.</summary>
    public int RejectedRound { get; private init; }

    /// <summary>The hospitals of the first rejected sum of that round.</summary>
    public ImmutableArray<HospitalId> RejectedHospitals { get; private init; } = [];

    public LastRelease After(ReleaseEntry entry) => Follow(entry) with { Entries = Entries + 1 };

    public LastRelease AfterVector(int round, string? state) =>
        this with { Round = round, State = state, Vectors = round == Round ? Vectors + 1 : 1 };

    private LastRelease Follow(ReleaseEntry entry) => entry switch
    {
        { Kind: ReleaseKind.Vector, Round: { } round } => AfterVector(round, entry.State),
        { Kind: ReleaseKind.Rejection, Round: { } round, Partners.IsEmpty: false } when round > RejectedRound =>
            this with
            {
                HasRejected = true,
                RejectedRound = round,
                RejectedHospitals = [.. entry.Partners.Select(name => new HospitalId(name))],
            },
        { Kind: ReleaseKind.Rejection } => this with { HasRejected = true },
        _ => this,
    };
}
