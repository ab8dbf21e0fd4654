using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Releases;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using FedActors.Runtime.Logs;

namespace FedActors.Hospital.Sessions;

/// <summary>A hospital's side of the <see cref="ResultProtocol"/>. Each method throws
/// <see cref="ObjectionException"/> if the hospital does not answer.</summary>
internal static class ResultSigner
{
    // Each held result is an entry in the book, and an alert. A hub that offers two in turn must not flood the officer.
    private const int MostUnread = 10;

    /// <summary>The hospital's own outcome, under a new key.</summary>
    public static ResultProtocol.ResultProposed Propose(
        RoundId id, JobHistory history, SecretKey jobKey, SessionCall call)
    {
        var own = history.Conclude(call.StudyHospitals);
        // Another platform can have other last bits, and the hospitals that have signed accept no other bytes.
        if (KeptResult.Read(call.JobName, call) is { } kept && JobOutcome.Parse(kept.Outcome) is { } signed
            && own.FindDifference(signed) is null)
            own = signed;
        using var key = SecretKey.Draw(call.Random);
        var bytes = own.ToBytes();
        var room = OutcomeRoom.Measure(history, bytes.Length);
        var result = SealedResult.Pack(jobKey, history.Link, key, bytes, room, own.Fault is not null, call.Random);
        return new ResultProtocol.ResultProposed(id, call.Hospital, result);
    }

    /// <summary>Lets the hospital fetch an offered result, if it is as long as the hospital's own.</summary>
    public static ExpectedFile Expect(
        ResultProtocol.ResultOffered offered, JobHistory history, SecretKey jobKey, SessionCall call)
    {
        using var key = offered.Result.Unwrap(jobKey, history.Link) ?? throw RefuseResult();
        var own = history.Conclude(call.StudyHospitals).ToBytes();
        var length = Cipher.MeasurePadded(OutcomeRoom.Measure(history, own.Length));
        return offered.Result.Content.Length == length ? new ExpectedFile(offered, length) : throw RefuseResult();
    }

    /// <summary>Compares another hospital's outcome with this one's, records the verdict, and signs it.</summary>
    public static ResultProtocol.ResultAnswered Judge(
        ResultProtocol.ResultOffered offered, JobHistory history, SecretKey jobKey, ReleaseRule rule, SessionCall call)
    {
        using var key = offered.Result.Unwrap(jobKey, history.Link) ?? throw RefuseResult();
        var bytes = ResultPart.Outcome.Decrypt(key, offered.Result.Content.Bytes);
        if (bytes is null || JobOutcome.Parse(bytes) is not { } proposed
            || offered.Result.HasFailed != proposed.Fault is not null)
            throw RefuseResult();

        var claim = proposed.Claim(call.Permit.Study, call.Job);
        var signed = FindSigned(claim, call);
        var difference = history.Conclude(call.StudyHospitals).FindDifference(proposed);
        var name = offered.Result.Name();
        var kept = new KeptResult(call.Job.Hash, bytes, [])
        {
            Sealed = name,
            Key = key.Span.ToArray(),
            Hold = rule,
            Room = OutcomeRoom.Measure(history, bytes.Length),
            ModelRoom = history.MeasureModelRoom(),
        };
        var answer = difference is null
            ? Agree(claim, proposed, kept, signed, history, call)
            : Disagree(claim, difference, call);
        var sealedAnswer = ResultPart.Verdict.Encrypt(key, answer.ToBytes(), call.Random);
        var verdict = new SealedVerdict(call.Hospital, name, Agrees: difference is null, sealedAnswer);
        return new ResultProtocol.ResultAnswered(offered.Id, verdict.SignedBy(call.Site.Security.Key, call.Job.Hash));
    }

    /// <summary>Encrypts the key of a signed result to the study's researchers, once enough hospitals have signed.
    /// </summary>
    public static ResultProtocol.Released Release(ResultProtocol.ReleaseWanted wanted, SessionCall call)
    {
        if (KeptResult.Read(call.JobName, call) is not { Key.Length: SecretKey.Size } kept
            || kept.Sealed != wanted.Result)
            throw new ObjectionException(
                DropReason.Held, SumFaults.ResultHeld, "The hospital does not have this result.");
        using var key = SecretKey.Copy(kept.Key);
        if (kept.Hold is { } rule)
            LiftHold(kept, rule, wanted.Verdicts, key, call).Write(call.JobName, call);

        var model = Payload.Empty;
        if (wanted.WithModel && EarlierResult.Find(call.JobName, call) is { Result.WeightsSha256: not null } own)
        {
            LargeGarbage.Collect(kept.ModelRoom);
            var weights = own.ReadWeights(call).ToBytes();
            model = Payload.Of(ResultPart.Model.Encrypt(key, weights.AsSpan(), call.Random, kept.ModelRoom));
        }

        var boxes = ReaderBox.PackForAll(key, call.ListReaders(), call.Random);
        return new ResultProtocol.Released(wanted.Id, call.Hospital, wanted.Result, boxes, model);
    }

    private static ObjectionException RefuseResult() => new(DropReason.Withdrew, SumFaults.SecaggMalformed,
        "The offered result cannot be opened, or belongs to other sums than this hospital has folded.");

    private static KeptResult LiftHold(
        KeptResult kept, ReleaseRule rule, ImmutableArray<SealedVerdict> verdicts, SecretKey key, SessionCall call)
    {
        var agreeing = verdicts.Where(verdict => verdict.Agrees && verdict.Result == kept.Sealed)
            .DistinctBy(verdict => verdict.Hospital).Where(verdict => verdict.IsGenuine(call.Roster, call.Job.Hash))
            .ToList();
        var signers = agreeing.Select(verdict => verdict.Hospital).ToHashSet();
        if (rule.ListMissing(signers) is [_, ..] missing)
            throw new ObjectionException(DropReason.Held, SumFaults.ResultHeld,
                $"The result lacks signatures. These hospitals have not signed it: {string.Join(", ", missing)}.");
        var others = agreeing.Where(verdict => verdict.Hospital != call.Hospital)
            .Select(verdict => verdict.Open(key)?.ToBytes()).OfType<byte[]>();
        return kept with { Hold = null, Answers = [kept.Answers[0], .. others] };
    }

    // Null if the hospital has not signed this claim. Without noise, it does not even compare a second result. Its
    // verdicts would let a researcher guess that result, one number after the other.
    private static KeptResult? FindSigned(ResultClaim claim, SessionCall call)
    {
        if (KeptResult.Read(call.JobName, call) is not { } earlier)
            return null;
        if (JobOutcome.Parse(earlier.Outcome)?.Claim(claim.Study, claim.Job).ComputeHash() == claim.ComputeHash())
            return earlier;
        if (call.Job.Outline.HasNoise)
            return null;
        throw new ObjectionException(
            DropReason.NotApproved, StudyFaults.JobRunsOnce, "The hospital has signed another result of this job.");
    }

    // The files come first. After a crash, they keep the hospital from signing another result.
    private static ResultAnswer Agree(
        ResultClaim claim, JobOutcome outcome, KeptResult result, KeptResult? signed, JobHistory history,
        SessionCall call)
    {
        if (signed is null && call.Site.ReviewsResults)
            RequireReview(claim.Result, outcome, call);

        var answer = signed is null ? null : FindOwn(signed, call);
        answer ??= Sign(claim, ResultVerdict.Computed, detail: "", call);
        var hasModel = outcome.Model != default;
        call.Write(call.JobName, KeptFile.Model, hasModel ? history.State.Weights.ToBytes().AsMemory() : default);
        (result with { Answers = [answer.ToBytes()] }).Write(call.JobName, call);
        call.Site.KeepResult(call.JobName, outcome);
        call.Effects.Info("{Hospital} signed for job {Job} that it {Verdict}. Release record: link {Link}",
            call.Hospital, call.JobName, ResultAnswer.Describe(answer.Verdict), answer.Link);
        return answer;
    }

    // The hub asks again until the officer has decided.
    private static void RequireReview(Digest result, JobOutcome outcome, SessionCall call)
    {
        var book = call.Site.Studies!.Book;
        var job = book.Read().FindJob(call.JobName)!;
        if (job.Accepted?.Result == result)
            return;
        if (job.Held?.Result != result && job.UnreadResults < MostUnread)
        {
            call.Site.KeepResult(call.JobName, outcome);
            call.UseDisk(() =>
            {
                book.Write(_ => new StudyEvent.ResultHeld(call.Now, call.JobName, result));
                return true;
            });
            call.Effects.Warn(
                LogEvents.Approval + " The result of job {Job} waits for the data officer", call.JobName);
        }
        throw new ObjectionException(DropReason.Held, SumFaults.ResultHeld, "The result waits for the data officer.");
    }

    private static ResultAnswer? FindOwn(KeptResult kept, SessionCall call) =>
        ResultAnswer.Parse(kept.Answers[0]) is { } first && first.Hospital == call.Hospital ? first : null;

    private static ResultAnswer Disagree(ResultClaim claim, string difference, SessionCall call)
    {
        call.Effects.Error(
            "{Number}: {Hospital} computed another result of job {Job} than the hub has offered. {Detail}",
            StudyFaults.ResultDisputed.Code(), call.Hospital, call.JobName, difference);
        return Sign(claim, ResultVerdict.Differs, difference, call);
    }

    private static ResultAnswer Sign(ResultClaim claim, ResultVerdict verdict, string detail, SessionCall call)
    {
        var statement = $"The hospital {ResultAnswer.Describe(verdict)}. SHA-256 of result.json: {claim.Result}";
        var link = call.UseDisk(
            () => call.Site.Releases?.Append(ReleaseEntry.DescribeSignature(call.Permit, statement)));
        var answer = new ResultAnswer(call.Hospital, verdict, detail, link.GetValueOrDefault(), Signature: default);
        answer = answer with { Snapshot = call.Permit.SnapshotName, Version = SoftwareVersion.Text };
        return answer.Sign(claim, call.Site.Security.Key);
    }
}
