using System.Collections.Immutable;
using System.Text;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Studies;

namespace FedActors.Core.Results;

/// <summary>
/// A job's final outcome. One hospital proposes it, the others compare it with their own, and the job's researchers
/// receive it encrypted.
/// </summary>
/// <param name="Result">The bytes of <c>result.json</c>. For a job that is not done, they describe its newest model.
/// Null if it has none.</param>
/// <param name="Fault">Why a sum has ended the job; otherwise null.</param>
/// <param name="Model">As <see cref="ResultClaim.Model"/>.</param>
/// <param name="Rounds">For people who follow the job. They are one hospital's word, and no signature covers them.
/// </param>
public sealed record JobOutcome(byte[]? Result, Fault? Fault, Digest Model, ImmutableArray<RoundRecord> Rounds)
{
    /// <summary>False if the job could have gone on.</summary>
    public bool IsFinal { get; init; }

    /// <summary>Reads <see cref="ToBytes"/>; null if the bytes are not an outcome.</summary>
    public static JobOutcome? Parse(ReadOnlySpan<byte> bytes) => OutcomeJson.Read<JobOutcome>(bytes);

    public byte[] ToBytes() => OutcomeJson.Write(this);

    /// <summary>What hospitals sign about this outcome.</summary>
    public ResultClaim Claim(SignedStudy study, SignedJob job) =>
        new(study, job, Digest.Of(Result ?? Encoding.UTF8.GetBytes($"{Fault}")), Model);

    /// <summary>Where another hospital's outcome differs from this one; null if it does not.</summary>
    public string? FindDifference(JobOutcome other)
    {
        if (Fault != other.Fault || IsFinal != other.IsFinal || Result is null != other.Result is null)
            return "The job ended differently at this hospital.";
        if (Result is not null && ResultComparison.FindDifference(Result, other.Result) is { } path)
            return $"The first difference is at {path}.";
        return Model == other.Model ? null : "The model differs.";
    }
}

/// <summary>The plaintext of an <see cref="EncryptedProgress"/>.</summary>
/// <param name="Rounds">The rounds since the last progress report, without their hospitals.</param>
/// <param name="Refusal">The reason of a refusal that follows from a sum; otherwise null.</param>
public sealed record JobProgressReport(ImmutableArray<RoundRecord> Rounds, Fault? Refusal = null)
{
    /// <summary>The most rounds in one progress report.</summary>
    public const int MaxRounds = 128;

    private const int BytesPerRound = 1 << 10;
    private const int OtherBytes = 1 << 12;

    /// <summary>The news of these rounds. A record that is too long for its fixed room loses its details.</summary>
    public static JobProgressReport Of(IEnumerable<RoundRecord> rounds) =>
        new([.. rounds.Take(MaxRounds).Select(Shorten)]);

    /// <summary>Reads <see cref="ToBytes"/>; null if the bytes are not news.</summary>
    public static JobProgressReport? Parse(ReadOnlySpan<byte> bytes) => OutcomeJson.Read<JobProgressReport>(bytes);

    public byte[] ToBytes() => OutcomeJson.Write(this);

    /// <summary>The length that the hub sees. It depends only on the number of rounds.</summary>
    public int GetPaddedLength() => Rounds.IsEmpty ? OtherBytes : (Rounds.Length + 1) * BytesPerRound;

    private static RoundRecord Shorten(RoundRecord round)
    {
        var whole = round with { Included = [], Dropped = [] };
        var withoutDetails = whole with
        {
            Figures = [.. whole.Figures.Select(figure => figure with { Details = "{}" })],
            OutOfRangeTensors = [],
        };
        RoundRecord[] forms = [whole, withoutDetails];
        return Array.Find(forms, form => OutcomeJson.Write(form).Length < BytesPerRound)
            ?? withoutDetails with { Figures = [] };
    }
}
