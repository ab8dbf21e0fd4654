using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Membership;
using FedActors.Learning.Models;
using FedActors.Learning.Rounds;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Studies;

namespace FedActors.Client.Verification;

/// <summary>A job's outcome, after the researcher has decrypted it and checked its signatures. Anybody can encrypt to
/// them. So only the signatures show that hospitals have computed it.</summary>
public sealed class DecryptedResult
{
    private readonly SecretKey _key;

    private DecryptedResult(SecretKey key, JobOutcome outcome, ResultEvidence evidence)
    {
        _key = key;
        Outcome = outcome;
        Evidence = evidence;
    }

    public JobOutcome Outcome { get; }

    /// <summary>It has an unsigned answer for each hospital of the result that has not answered.</summary>
    public ResultEvidence Evidence { get; }

    /// <summary>Null if a sum has ended the job before it had a model.</summary>
    public JobResult? Result => Outcome.Result is { } bytes ? JobResult.Parse(bytes) : null;

    /// <summary>STUDY.JOB.</summary>
    public string Job => Evidence.Claim.Job.Terms.FullName;

    /// <summary>Only a key of the person's own members file counts. Otherwise the hub could bring an older file, and
    /// sign any result with the keys of revoked hospitals.</summary>
    /// <exception cref="FaultException">FA-8213: the hub has sent something else than the job's signed outcome.
    /// FA-8211: too few members have signed it.</exception>
    internal static DecryptedResult Open(SealedExport export, MemberIdentity person)
    {
        using var reader = person.ReadReaderKey();
        const string CannotOpen = "Your key cannot decrypt the result that the hub sent.";
        var (key, bytes) = export.Result.Open(person.SiteKey.Public.Hash, reader)
            ?? throw UnverifiedReply.CreateVerificationFault(CannotOpen);
        var outcome = JobOutcome.Parse(bytes) ?? throw UnverifiedReply.CreateVerificationFault(CannotOpen);

        var members = person.Members;
        var evidence = CollectEvidence(export, key, outcome, members);
        if (evidence.FindInvalidSignature(members.Roster, members.ListFormerKeys) is { } forgery)
            throw UnverifiedReply.CreateVerificationFault(forgery.What);
        if (evidence.FindLackOfSigners() is { } lack)
            throw new FaultException(lack with { What = $"{lack.What} A revoked or replaced key does not count." });
        return new DecryptedResult(key, outcome, evidence);
    }

    /// <summary>Names the job in full, if the person has left out its study; otherwise null.</summary>
    /// <param name="asked">The job name that the user entered.</param>
    public string? DescribeChoice(string asked) => asked == Job ? null : $"This is the result of {Job}.";

    /// <summary>The result.</summary>
    /// <exception cref="FaultException">The fault with which a sum has ended the job.</exception>
    public JobResult RequireResult() => Result ?? throw new FaultException(Outcome.Fault
        ?? new Fault(JobFaults.JobNotDone, "The job ended without a result.", "",
            "Run 'job show' to see why."));

    /// <summary>Decrypts the weights of the result, and checks them against its hash.</summary>
    /// <exception cref="FaultException">FA-8213: they are other weights.</exception>
    internal GlobalModel OpenWeights(ByteString encrypted)
    {
        var result = RequireResult();
        if (ResultPart.Model.Decrypt(_key, encrypted) is { } bytes && Digest.Of(bytes) is var hash
            && $"{hash}" == result.WeightsSha256)
            return GlobalModel.WithUnknownLayout(bytes, hash).As(result.ModelMetadata!.Layout);
        throw UnverifiedReply.CreateVerificationFault(
            "The hub sent weights that differ from those the hospitals signed.");
    }

    private static ResultEvidence CollectEvidence(
        SealedExport export, SecretKey key, JobOutcome outcome, MembersFile members)
    {
        var verdicts = export.Result.Verdicts.Where(verdict => CheckVerdict(verdict, export.Job, members));
        var signed = verdicts.Select(verdict => verdict.Open(key)).OfType<ResultAnswer>().ToList();
        var named = outcome.Result is { } result ? JobResult.Parse(result).Hospitals : [];
        var silent = export.Study.Plan.Hospitals.Where(hospital => named.Contains($"{hospital}"))
            .Except(signed.Select(answer => answer.Hospital))
            .Select(hospital => ResultAnswer.WithoutSignature(hospital, ExplainSilence(hospital, members)));
        var answers = signed.Concat(silent).OrderBy(answer => answer.Hospital);

        // No signature of the result covers the snapshots.
        var claim = outcome.Claim(export.Study, export.Job with { Snapshots = [] });
        return new ResultEvidence(claim, [.. answers], [.. members.Bytes]);
    }

    // Returns whether the verdict counts. That of a former key does not.
    private static bool CheckVerdict(SealedVerdict verdict, SignedJob job, MembersFile members)
    {
        if (verdict.HasValidSignature(members.Roster, job.Hash))
            return true;
        if (members.HasFormerKey(verdict.Hospital))
            return false;
        throw UnverifiedReply.CreateVerificationFault(
            $"The hub sent a verdict on the result that {verdict.Hospital} has not signed.");
    }

    private static string ExplainSilence(HospitalId hospital, MembersFile members) =>
        members.HasFormerKey(hospital)
            ? "It was offline, or the office has since revoked or replaced the key with which it signed."
            : "It was offline or declined, or the hub is withholding its answer.";
}
