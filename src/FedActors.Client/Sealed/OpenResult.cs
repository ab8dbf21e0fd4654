using FedActors.Analyses.Models;
using FedActors.Core.Results;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Studies;
using FedActors.Runtime.Api;
using FedActors.Runtime.Membership;

namespace FedActors.Client.Sealed;

/// <summary>A job's outcome, after the researcher has decrypted it and checked its signatures. Anybody can encrypt to
/// her. So only the signatures show that hospitals have computed it.</summary>
public sealed class OpenResult
{
    private readonly SecretKey _key;

    private OpenResult(SecretKey key, JobOutcome outcome, ResultEvidence evidence)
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

    /// <param name="name">The job that the researcher has asked for: STUDY.JOB, or only JOB.</param>
    /// <exception cref="FaultException">FA-8213: the hub has sent something else than the job's signed outcome.
    /// </exception>
    public static OpenResult Open(SealedExport export, string name, MemberIdentity person)
    {
        var terms = export.Job.Job.Terms;
        if (name != terms.FullName && name != terms.Name)
            throw Forged($"The hub has sent the result of another job than '{name}'.");

        using var reader = person.Folder.ReadReaderKey();
        if (export.Result.Open(person.SiteKey.Public.Hash, reader) is not var (key, bytes)
            || JobOutcome.Parse(bytes) is not { } outcome)
            throw Forged("Your key does not open the result that the hub has sent.");

        var evidence = CollectEvidence(export, key, outcome);
        var members = MembersFile.Open([.. evidence.Members], person.Roster.Federation, "the hub's result");
        if ((evidence.FindForgery(members.Roster, members.ListFormerKeys) ?? evidence.FindLackOfSigners()) is { } fault)
            throw Forged(fault.What);
        return new OpenResult(key, outcome, evidence);
    }

    /// <summary>The result.</summary>
    /// <exception cref="FaultException">The fault with which a sum has ended the job.</exception>
    public JobResult RequireResult() => Result ?? throw new FaultException(Outcome.Fault
        ?? new Fault(JobFaults.JobNotDone, "The job has ended before it had a result.", "", "'job show' says why."));

    /// <summary>Decrypts the weights of the result, and checks them against its hash.</summary>
    /// <exception cref="FaultException">FA-8213: they are other weights.</exception>
    public GlobalModel OpenWeights(ByteString encrypted)
    {
        var result = RequireResult();
        if (ResultPart.Model.Decrypt(_key, encrypted) is { } bytes && Digest.Of(bytes) is var hash
            && $"{hash}" == result.WeightsSha256)
            return GlobalModel.Unread(bytes, hash).As(ModelJson.Read(result.Model!).Layout);
        throw Forged("The hub has sent other weights than the hospitals have signed.");
    }

    private static ResultEvidence CollectEvidence(SealedExport export, SecretKey key, JobOutcome outcome)
    {
        var released = export.Result;
        var signed = released.Verdicts.Select(verdict => verdict.Open(key)).OfType<ResultAnswer>().ToList();
        var silent = released.Hospitals.Except(signed.Select(answer => answer.Hospital))
            .Select(hospital => ResultAnswer.WithoutSignature(hospital, "It was away, or has declined."));
        var answers = signed.Concat(silent).OrderBy(answer => answer.Hospital);
        return new ResultEvidence(outcome.Claim(export.Study, export.Job), [.. answers], released.Members);
    }

    private static FaultException Forged(string what) => new(new Fault(StudyFaults.SignatureWrong, what, "",
        "Nothing was written. Export the job again. If the fault stays, tell the federation's office."));
}
