using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Releases;
using FedActors.Hospital.Site;
using FedActors.Infrastructure.Logs;
using FedActors.Protocol.Buffers;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Payloads;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.SecureAggregation;

/// <summary>
/// The hospital's side of the <see cref="ResultProtocol"/>. Every method throws <see cref="RoundRefusedException"/> if
/// the hospital declines to answer.
/// </summary>
internal static class ResultSigner
{
    // Each held result is an entry in the study log, and an alert. A hub that offers two in turn must not flood the
    // officer.
    private const int MaxUnreadResults = 10;

    /// <summary>The hospital's own outcome, under a new key.</summary>
    public static ResultProtocol.ResultProposed Propose(
        RoundId id, JobHistory history, SecretKey jobKey, AggregationContext context)
    {
        var local = history.GetOutcome(context.StudyHospitals);
        // Prefer an equivalent outcome that was already signed. Floating-point results can differ in the last bits
        // between platforms, and hospitals that have signed accept no other bytes.
        if (StoredResult.Read(context.JobName, context) is { } stored && JobOutcome.Parse(stored.Outcome) is { } signed
            && local.FindDifference(signed) is null)
            local = signed;
        using var key = SecretKey.Generate(context.Random);
        var bytes = local.ToBytes();
        var paddedLength = OutcomePadding.Measure(history, bytes.Length);
        var result =
            SealedResult.Encrypt(
                jobKey, history.Link, key, bytes, paddedLength, local.Fault is not null, context.Random);
        return new ResultProtocol.ResultProposed(id, context.Hospital, result);
    }

    /// <summary>Lets the hospital fetch an offered result, if it is as long as the hospital's own.</summary>
    public static ExpectedFile ExpectDownload(
        ResultProtocol.ResultOffered offered, JobHistory history, SecretKey jobKey, AggregationContext context)
    {
        using var key = offered.Result.Unwrap(jobKey, history.Link) ?? throw CreateBadResultException();
        var local = history.GetOutcome(context.StudyHospitals).ToBytes();
        var length = Cipher.GetPaddedLength(OutcomePadding.Measure(history, local.Length));
        return offered.Result.Content.Length == length
            ? new ExpectedFile(offered, length)
            : throw CreateBadResultException();
    }

    /// <summary>Compares another hospital's outcome with this one's, records the verdict, and signs it.</summary>
    public static ResultProtocol.ResultAnswered VerifyAndSign(
        ResultProtocol.ResultOffered offered, JobHistory history, SecretKey jobKey, ReleaseRule rule,
        AggregationContext context)
    {
        using var key = offered.Result.Unwrap(jobKey, history.Link) ?? throw CreateBadResultException();
        var bytes = ResultPart.Outcome.Decrypt(key, offered.Result.Content.Bytes);
        if (bytes is null || JobOutcome.Parse(bytes) is not { } proposed
            || offered.Result.HasFailed != (proposed.Fault is not null))
            throw CreateBadResultException();

        var claim = proposed.Claim(context.Authorization.Study, context.SignedJob);
        var signed = FindSigned(claim, context);
        var difference = history.GetOutcome(context.StudyHospitals).FindDifference(proposed);
        var name = offered.Result.ComputeHash();
        var stored = new StoredResult(context.SignedJob.Hash, bytes, [])
        {
            Sealed = name,
            Key = key.Span.ToArray(),
            Hold = rule,
            Room = OutcomePadding.Measure(history, bytes.Length),
            PaddedModelLength = history.GetPaddedModelLength(),
        };
        var answer = difference is null
            ? Agree(claim, proposed, stored, signed, history, context)
            : Disagree(claim, difference, context);
        var sealedAnswer = ResultPart.Verdict.Encrypt(key, answer.ToBytes(), context.Random);
        var verdict = new SealedVerdict(context.Hospital, name, Agrees: difference is null, sealedAnswer);
        return new ResultProtocol.ResultAnswered(
            offered.Id, verdict.SignedBy(context.Site.Security.Key, context.SignedJob.Hash));
    }

    /// <summary>Encrypts the key of a signed result to the study's researchers, once enough hospitals have signed.
    /// </summary>
    public static ResultProtocol.Released Release(ResultProtocol.ReleaseRequested request, AggregationContext context)
    {
        if (StoredResult.Read(context.JobName, context) is not { Key.Length: SecretKey.Size } stored
            || stored.Sealed != request.Result)
            throw new RoundRefusedException(
                DropReason.Held, SumFaults.ResultHeld, "The hospital does not have this result.");
        using var key = SecretKey.Copy(stored.Key);
        if (stored.Hold is { } rule)
            LiftHold(stored, rule, request.Verdicts, key, context).Write(context.JobName, context);

        var model = Payload.Empty;
        if (request.WithModel
            && WarmStartResult.Find(context.JobName, context) is { Result.WeightsSha256: not null } local)
        {
            LargeObjectCollector.Collect(stored.PaddedModelLength);
            var weights = local.ReadWeights(context).ToBytes();
            model =
                Payload.Of(ResultPart.Model.Encrypt(key, weights.AsSpan(), context.Random, stored.PaddedModelLength));
        }

        var wrappedKeys = WrappedKey.WrapForAll(key, context.ListReaders(), context.Random);
        return new ResultProtocol.Released(request.Id, context.Hospital, request.Result, wrappedKeys, model);
    }

    private static RoundRefusedException CreateBadResultException() =>
        new(DropReason.Withdrew, SumFaults.SecaggMalformed,
        "The offered result cannot be opened, or is based on different sums from those that this hospital has "
            + "processed.");

    private static StoredResult LiftHold(
        StoredResult stored, ReleaseRule rule, ImmutableArray<SealedVerdict> verdicts, SecretKey key,
        AggregationContext context)
    {
        var agreeing = verdicts.Where(verdict => verdict.Agrees && verdict.Result == stored.Sealed)
            .DistinctBy(verdict => verdict.Hospital)
            .Where(verdict => verdict.HasValidSignature(context.Roster, context.SignedJob.Hash))
            .ToList();
        var signers = agreeing.Select(verdict => verdict.Hospital).ToHashSet();
        if (rule.ListMissing(signers) is [_, ..] missing)
            throw new RoundRefusedException(DropReason.Held, SumFaults.ResultHeld,
                $"The result lacks signatures. These hospitals have not signed it: {string.Join(", ", missing)}.");
        var others = agreeing.Where(verdict => verdict.Hospital != context.Hospital)
            .Select(verdict => verdict.Open(key)?.ToBytes()).OfType<byte[]>();
        return stored with { Hold = null, Answers = [stored.Answers[0], .. others] };
    }

    // Null if the hospital has not signed this claim. Without differential privacy, it does not even compare a second
    // result. Its verdicts would let a researcher guess that result, one number after the other.
    private static StoredResult? FindSigned(ResultClaim claim, AggregationContext context)
    {
        if (StoredResult.Read(context.JobName, context) is not { } earlier)
            return null;
        if (JobOutcome.Parse(earlier.Outcome)?.Claim(claim.Study, claim.Job).ComputeHash() == claim.ComputeHash())
            return earlier;
        if (context.SignedJob.Outline.HasNoise)
            return null;
        throw new RoundRefusedException(
            DropReason.NotApproved, StudyFaults.JobRunsOnce, "The hospital has already signed a different result for "
                + "this job.");
    }

    // Writes the result to disk before answering, so that the hospital cannot sign another result after a crash.
    private static ResultAnswer Agree(
        ResultClaim claim, JobOutcome outcome, StoredResult result, StoredResult? signed, JobHistory history,
        AggregationContext context)
    {
        if (signed is null && context.Site.ReviewsResults)
            RequireReview(claim.Result, outcome, context);

        var answer = signed is null ? null : FindLocalAnswer(signed, context);
        answer ??= Sign(claim, ResultVerdict.Computed, detail: "", context);
        var hasModel = outcome.Model != default;
        context.Write(
            context.JobName, JobFileKind.Model, hasModel ? history.State.Weights.ToBytes().AsMemory() : default);
        (result with { Answers = [answer.ToBytes()] }).Write(context.JobName, context);
        context.Site.StoreResult(context.JobName, outcome);
        context.Effects.Info("{Hospital} signed its statement for job {Job}: it {Verdict}. Disclosure log link: {Link}",
            context.Hospital, context.JobName, ResultAnswer.Describe(answer.Verdict), answer.Link);
        return answer;
    }

    // The hub asks again until the officer has decided.
    private static void RequireReview(Digest result, JobOutcome outcome, AggregationContext context)
    {
        var studyLog = context.Site.Studies!.StudyLog;
        var job = studyLog.Read().FindJob(context.JobName)!;
        if (job.Accepted?.Result == result)
            return;
        if (job.Held?.Result != result && job.UnreadResults < MaxUnreadResults)
        {
            context.Site.StoreResult(context.JobName, outcome);
            context.UseDisk(() =>
            {
                studyLog.Write(_ => new StudyEvent.ResultHeld(context.Now, context.JobName, result));
                return true;
            });
            context.Effects.Warn(
                LogEvents.Approval + " The result of job {Job} is waiting for the data officer", context.JobName);
        }
        throw new RoundRefusedException(
            DropReason.Held, SumFaults.ResultHeld, "The result is waiting for the data officer.");
    }

    private static ResultAnswer? FindLocalAnswer(StoredResult stored, AggregationContext context) =>
        ResultAnswer.Parse(stored.Answers[0]) is { } first && first.Hospital == context.Hospital ? first : null;

    private static ResultAnswer Disagree(ResultClaim claim, string difference, AggregationContext context)
    {
        context.Effects.Error(
            "{Number}: {Hospital} computed a result for job {Job} that differs from the one the hub offered. {Detail}",
            StudyFaults.ResultDisputed.Code(), context.Hospital, context.JobName, difference);
        return Sign(claim, ResultVerdict.Differs, difference, context);
    }

    private static ResultAnswer Sign(
        ResultClaim claim, ResultVerdict verdict, string detail, AggregationContext context)
    {
        var statement = $"The hospital {ResultAnswer.Describe(verdict)}. SHA-256 of result.json: {claim.Result}";
        var link = context.UseDisk(
            () => context.Site.ReleaseRecord?.Append(ReleaseEntry.DescribeSignature(context.Authorization, statement)));
        var answer = new ResultAnswer(context.Hospital, verdict, detail, link.GetValueOrDefault(), Signature: default);
        answer = answer with { Snapshot = context.Authorization.SnapshotName, Version = SoftwareVersion.Text };
        return answer.Sign(claim, context.Site.Security.Key);
    }
}
