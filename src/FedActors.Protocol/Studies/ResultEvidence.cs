using System.Collections.Immutable;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Text;

namespace FedActors.Protocol.Studies;

/// <summary>
/// The evidence needed to prove, without a hub, who requested a result and which hospitals computed it.
/// </summary>
/// <param name="Answers">One for each hospital of the result, sorted.</param>
/// <param name="Members">The researcher's own members file at the export. Later revocations do not change it.</param>
public sealed record ResultEvidence(
    ResultClaim Claim, ImmutableArray<ResultAnswer> Answers, ImmutableArray<byte> Members)
{
    /// <summary>The hospitals that gave this verdict.</summary>
    public ImmutableArray<HospitalId> List(ResultVerdict verdict) =>
        [.. Answers.Where(answer => answer.Verdict == verdict).Select(answer => answer.Hospital)];

    /// <summary>Names the data that the hospitals have signed, in a sentence.</summary>
    public string DescribeData()
    {
        var snapshots = Answers.Where(answer => answer.Verdict != ResultVerdict.Unsigned)
            .GroupBy(answer => answer.Snapshot)
            .Select(same => $"{same.Key} at {string.Join(", ", same.Select(answer => answer.Hospital))}");
        return $"Data used by study {Claim.Study.Plan.Name}: {string.Join("; ", snapshots)}.";
    }

    /// <summary>Checks every signature of a person or a hospital.</summary>
    /// <param name="roster">Read from <see cref="Members"/>, under a fingerprint that the reader trusts.</param>
    /// <param name="formerKeys">The former keys of a researcher. A study may outlast its author's key. The
    /// hospitals' signatures show that the key was valid when they accepted the study or the job.</param>
    /// <returns>The first forgery; null if there is none.</returns>
    public Fault? FindInvalidSignature(Roster roster, Func<string, IEnumerable<SigningPublicKey>> formerKeys)
    {
        var study = Claim.Study;
        var job = Claim.Job;
        if (study.Federation != roster.Federation)
            return Forged("The study belongs to another federation.");
        if (!study.HasValidSignature(roster)
            && !formerKeys(study.Author).Any(key => key.Verify(study.Hash, study.Signature)))
            return Forged("The study is not one that a researcher of this federation signed.");
        var jobHash = job.ComputeHash();
        if (!job.HasValidSignature(roster) && !formerKeys(job.Author).Any(key => key.Verify(jobHash, job.Signature)))
            return Forged("The job is not one that a researcher of this federation signed.");
        if (job.Study != study.Hash || !study.Plan.People.Contains(job.Author))
            return Forged("The job does not belong to this study.");
        if (Answers.DistinctBy(answer => answer.Hospital).Count() < Answers.Length)
            return Forged("A hospital has two answers.");
        var signed = Answers.Where(answer => answer.Verdict != ResultVerdict.Unsigned);
        if (signed.FirstOrDefault(answer => !answer.HasValidSignature(Claim, roster)) is { } wrong)
            return Forged($"The signature of {wrong.Hospital} does not fit this study, job and result.");
        return null;
    }

    /// <summary>Says which hospital computed another result; null if none did.</summary>
    public Fault? FindDispute()
    {
        if (Answers.FirstOrDefault(answer => answer.Verdict == ResultVerdict.Differs) is not { } first)
            return null;
        var names = string.Join(", ", List(ResultVerdict.Differs));
        return new Fault(StudyFaults.ResultDisputed,
            $"{names} computed a different result. {UntrustedText.Sanitize(first.Detail)}", "",
            "Do not use the result. Check that all hospitals run the same version of FedActors. If they do, tell the "
            + "federation's office.");
    }

    /// <summary>Says that so few hospitals have signed that all of them may lie; null if there are enough.</summary>
    /// <remarks>Anybody can encrypt a made-up result to a researcher. Only signatures show who computed it.</remarks>
    public Fault? FindLackOfSigners()
    {
        var signers = List(ResultVerdict.Computed).Length;
        var needed = Claim.Job.CountSigners(Claim.Study.Plan);
        if (signers >= needed)
            return null;
        return new Fault(StudyFaults.ResultNotSigned,
            $"Too few hospitals have confirmed this result: {signers}. It needs {needed}.", "",
            "Run the job again under a new name while its hospitals are connected.");
    }

    private static Fault Forged(string what) => new(StudyFaults.SignatureWrong, what, SignatureFile.Name,
        "Do not use the result. Export it again, and tell the federation's office if the error persists.");
}
