using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Hospital.Site;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Payloads;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.SecureAggregation;

/// <summary>
/// The released result of a job that a later job warm-starts from. A hospital that lacks the result imports it from
/// another hospital. This is the only state that a hospital ever imports, so it must be signed by more hospitals than
/// may collude.
/// </summary>
internal sealed class WarmStartResult
{
    private const int BytesPerAnswer = 1 << 10;

    private readonly string _job;
    private readonly JobResult _result;

    private WarmStartResult(string job, JobOutcome outcome)
    {
        _job = job;
        _result = JobResult.Parse(outcome.Result);
        Parameters = outcome.Model;
        IsFinal = outcome.IsFinal || _result.Privacy.Epsilon is null;
    }

    /// <summary>As <see cref="ResultClaim.Model"/>.</summary>
    public Digest Parameters { get; }

    public JobResult Result => _result;

    /// <summary>Whether the job can have no later result. With differential privacy, an aborted job can go on after an
    /// export.</summary>
    public bool IsFinal { get; }

    /// <summary>Null if the hospital has no released result of this job.</summary>
    public static WarmStartResult? Find(string job, AggregationContext context)
    {
        if (StoredResult.Read(job, context) is not { Hold: null } stored)
            return null;
        return JobOutcome.Parse(stored.Outcome) is { Result: not null } outcome
            ? new WarmStartResult(job, outcome)
            : null;
    }

    /// <summary>The result that the call's job starts from, for another member of the key generation. Empty if this
    /// hospital lacks it too.</summary>
    public static Payload Pack(SecretKey jobKey, AggregationContext context)
    {
        if (context.SignedJob.Terms.EarlierJob is not { } name || Find(name, context) is not { IsFinal: true })
            return Payload.Empty;
        var stored = StoredResult.Read(name, context)!;
        var header = OutcomeJson.Write(stored.ToImport());
        var weights = context.Read(name, JobFileKind.Model) is [var bytes] ? bytes : [];
        // Base64 makes four bytes of three.
        var paddedLength = stored.Room / 3 * 4L + (stored.Answers.Length + 1) * BytesPerAnswer
            + stored.PaddedModelLength;
        // A zero byte separates header and weights, because JSON contains no zero byte.
        byte[] packed = [.. header, 0, .. weights];
        return Payload.Of(
            ResultPart.Start.Encrypt(jobKey, packed, context.Random, (int)Math.Min(paddedLength, int.MaxValue)));
    }

    /// <summary>Checks and keeps what another hospital has packed.</summary>
    /// <exception cref="RoundRefusedException">It is not the signed result of the earlier job.</exception>
    public static void Import(Payload packed, SecretKey jobKey, AggregationContext context)
    {
        var terms = context.SignedJob.Terms;
        var bytes = ResultPart.Start.Decrypt(jobKey, packed.Bytes) ?? [];
        var separatorIndex = Array.IndexOf(bytes, (byte)0);
        var stored = separatorIndex < 0 ? null : OutcomeJson.Read<StoredResult>(bytes.AsSpan(0, separatorIndex));
        var weights = bytes.AsMemory(separatorIndex + 1);
        if (stored is null || !HasEnoughSignatures(stored, weights.Span, terms.StartFrom!, context))
            throw new RoundRefusedException(DropReason.Refused, SumFaults.SecaggStartUnknown,
                $"This hospital has no released result of job '{terms.EarlierJob}', and no other hospital has sent it "
                + "with enough signatures. A hospital that has it may be offline or suspended.");
        context.Write(terms.EarlierJob!, JobFileKind.Model, weights);
        stored.ToImport().Write(terms.EarlierJob!, context);
    }

    /// <exception cref="RoundRefusedException">The hospital has lost the weights.</exception>
    public GlobalModel ReadWeights(AggregationContext context)
    {
        if (context.Read(_job, JobFileKind.Model) is [var bytes] && Digest.Of(bytes) is var hash
            && $"{hash}" == _result.WeightsSha256)
            return GlobalModel.WithUnknownLayout(bytes, hash);
        throw new RoundRefusedException(
            DropReason.Refused, SumFaults.SecaggStartUnknown, $"This hospital has lost the model of job '{_job}'.");
    }

    private static bool HasEnoughSignatures(
        StoredResult stored, ReadOnlySpan<byte> weights, string name, AggregationContext context)
    {
        if (JobOutcome.Parse(stored.Outcome) is not { Result: { } bytes } outcome)
            return false;
        var study = context.Authorization.Study;
        var claim = ResultClaim.ComputeHash(study, stored.Job, Digest.Of(bytes), outcome.Model);
        var signers = stored.Answers.Select(answer => ResultAnswer.Parse(answer)).OfType<ResultAnswer>()
            .Where(answer =>
                answer.Verdict == ResultVerdict.Computed && answer.HasValidSignature(study, claim, context.Roster))
            .DistinctBy(answer => answer.Hospital).Count();
        // Until an honest hospital has signed the result, its own number of colluders proves nothing.
        if (signers <= Thresholds.DefaultCorrupt(study.Plan.Hospitals.Length))
            return false;
        var earlier = new WarmStartResult(name, outcome);
        var result = earlier.Result;
        return earlier.IsFinal && signers > (result.SecureAggregation?.ToleratedColluders ?? 0) && result.Job == name
            && (weights.IsEmpty ? result.WeightsSha256 is null : result.WeightsSha256 == $"{Digest.Of(weights)}");
    }
}
