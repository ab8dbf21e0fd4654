using System.Collections.Immutable;
using FedActors.Protocol.Identity;

namespace FedActors.Hospital.Releases;

/// <summary>What a hospital has released for the newest round of a job. It follows from the release record.</summary>
/// <param name="Round">0 if the hospital has released nothing.</param>
/// <param name="State">As <see cref="ReleaseEntry.State"/>; null if it is not known.</param>
/// <param name="Vectors">The attempts at this round that got a vector.</param>
public sealed record LastRelease(int Round, string? State, int Vectors)
{
    public static LastRelease None { get; } = new(Round: 0, State: null, Vectors: 0);

    /// <summary>Whether the hospital has rejected any sum of the job.</summary>
    public bool HasRejected { get; private init; }

    /// <summary>The round of the newest sum that the hospital has rejected; 0 if there is none.</summary>
    public int RejectedRound { get; private init; }

    /// <summary>The hospitals of the first rejected sum of that round.</summary>
    public ImmutableArray<HospitalId> RejectedHospitals { get; private init; } = [];

    public LastRelease After(ReleaseEntry entry) => entry switch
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

    public LastRelease AfterVector(int round, string? state) =>
        this with { Round = round, State = state, Vectors = round == Round ? Vectors + 1 : 1 };
}
