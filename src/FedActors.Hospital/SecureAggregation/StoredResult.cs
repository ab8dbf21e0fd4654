using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Hospital.Site;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.SecureAggregation;

/// <summary>
/// The single result that a hospital has signed or imported for a job. It is kept until the study ends, for later jobs
/// and in case a researcher has a new key.
/// </summary>
/// <param name="Job">As <see cref="SignedJob.Hash"/>.</param>
/// <param name="Outcome">The bytes of the <see cref="JobOutcome"/>.</param>
/// <param name="Answers">The bytes of each <see cref="ResultAnswer"/> that this hospital holds, its own first.</param>
internal sealed record StoredResult(Digest Job, byte[] Outcome, ImmutableArray<byte[]> Answers)
{
    /// <summary>As <see cref="SealedResult.ComputeHash"/>; default for an imported result.</summary>
    public Digest Sealed { get; init; }

    /// <summary>R; empty for an imported result.</summary>
    public byte[] Key { get; init; } = [];

    /// <summary>As <see cref="Core.Steps.OutcomePadding"/>.</summary>
    public int Room { get; init; }

    /// <summary>The length that the weights are padded to.</summary>
    public int PaddedModelLength { get; init; }

    /// <summary>The signatures that the result still needs; null once it is released.</summary>
    public ReleaseRule? Hold { get; init; }

    /// <summary>Null if the hospital has no result of this job.</summary>
    internal static StoredResult? Read(string job, AggregationContext context) =>
        context.Read(job, JobFileKind.Result, Parse);

    /// <summary>The result without this hospital's key and rule, as another hospital may have it.</summary>
    internal StoredResult ToImport() =>
        new(Job, Outcome, Answers) { Room = Room, PaddedModelLength = PaddedModelLength };

    internal void Write(string job, AggregationContext context) =>
        context.Write(job, JobFileKind.Result, OutcomeJson.Write(this));

    public override string ToString() => "kept result";

    private static StoredResult? Parse(IReadOnlyList<byte[]> parts)
    {
        if (parts is not [var bytes] || OutcomeJson.Read<StoredResult>(bytes) is not { } stored)
            return null;
        return JobOutcome.Parse(stored.Outcome) is null ? null : stored;
    }
}
