using System.Collections.Immutable;
using System.Text.Json;
using FedActors.Client.Faults;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Membership;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Studies;

namespace FedActors.Client.Verification;

/// <summary>A study, as established by verified signatures and the local study store. The client decides what to sign
/// from this object alone.</summary>
public sealed class VerifiedStudy
{
    private readonly ImmutableArray<StudyEvidence.Entry> _answers;

    private VerifiedStudy(StudyDetails details, StudyEvidence evidence, ImmutableArray<JobHeader> jobs)
    {
        Versions = [.. evidence.Earlier, details.Signed];
        _answers = evidence.Answers;
        DisplayDetails = details with { Evidence = null };
        Jobs = jobs;
    }

    /// <summary>The newest version.</summary>
    public SignedStudy Signed => Versions[^1];

    public StudyPlan Plan => Signed.Plan;

    /// <summary>Oldest first.</summary>
    public ImmutableArray<SignedStudy> Versions { get; }

    /// <summary>The jobs that the study's researchers have submitted. Their names are distinct.</summary>
    public ImmutableArray<JobHeader> Jobs { get; }

    /// <summary>The present snapshot of each hospital that has approved the study.</summary>
    public IEnumerable<SignedSnapshot> Snapshots => Uses.Select(use => use.Snapshot);

    /// <summary>Each hospital's signed answer to the newest version.</summary>
    public ImmutableArray<StudyStatus.Approval> Approvals => DisplayDetails.Hospitals;

    /// <summary>For display only. The dates, the job stages and the hospitals' absence are unverified.</summary>
    internal StudyDetails DisplayDetails { get; }

    private IEnumerable<StudyProtocol.StudyUse> Uses =>
        _answers.Select(entry => entry.Answer.Use).OfType<StudyProtocol.StudyUse>();

    /// <summary>Checks the hub's reply about a study.</summary>
    /// <param name="name">The study that the person has asked for.</param>
    /// <param name="localJobs">The study's jobs in the local store. They take precedence over the hub's list.</param>
    /// <param name="knownVersions">The versions in the local store.</param>
    /// <exception cref="FaultException">FA-8213: a signature is wrong, or the reply does not follow from them.
    /// </exception>
    public static VerifiedStudy Check(
        StudyDetails reply, string name, MembersFile members, IEnumerable<JobHeader> localJobs,
        KnownStudyVersions? knownVersions = null)
    {
        if (reply.Evidence is not { } evidence || reply.Versions.Length != evidence.Earlier.Length + 1)
            throw UnverifiedReply.CreateVerificationFault(
                "The hub sent a study without the signatures of all its versions.");
        ImmutableArray<SignedStudy> versions = [.. evidence.Earlier, reply.Signed];
        CheckVersions(versions, name, members);
        if (!JsonElement.DeepEquals(ListClaims(RebuildDetails(reply, evidence)), ListClaims(reply)))
            throw UnverifiedReply.CreateVerificationFault(
                "The hub's description of the study does not match what was signed.");

        var signedEvidence = CheckAnswers(evidence, reply.Signed, members);
        if (!reply.Signed.HasValidSignature(members.Roster)
            && knownVersions?.Versions.Contains(reply.Signed.Hash) != true)
            RequireHospitalConfirmation(reply.Signed, signedEvidence);
        var listed = evidence.Jobs.Where(job => CheckJob(job, versions, signedEvidence, members)).ToList();
        var jobs = localJobs.Where(job => versions.Any(version => version.Hash == job.Study)).Concat(listed);
        return new VerifiedStudy(
            RebuildDetails(reply, signedEvidence), signedEvidence, [.. jobs.DistinctBy(job => job.Terms.Name)]);
    }

    /// <summary>Refuses a study that lacks a version which this machine has seen.</summary>
    /// <param name="getPath">Returns the path of a stored version from its zero-based index. Used in the fault's
    /// message.</param>
    /// <exception cref="FaultException">FA-8216.</exception>
    public void RequireVersions(KnownStudyVersions knownVersions, Func<int, string> getPath)
    {
        var matching = Summarise().Versions.AsSpan().CommonPrefixLength(knownVersions.Versions.AsSpan());
        if (matching == knownVersions.Versions.Length)
            return;
        var fix = matching == Versions.Length
            ? $"If it was, the author of the first lost version runs: fedactors study propose {getPath(matching)}"
            : $"If it was, somebody has since signed another version. Delete the file 'versions' beside "
                + getPath(matching);
        throw new FaultException(new Fault(ClientFaults.StudyGoesBack,
            $"This machine has seen the study up to version {knownVersions.Newest}. "
                + "The hub is missing one of those versions.",
            $"study {Plan.Name}",
            "Ask the hub's operator whether the hub was restored from a backup. If it was not, tell the office. "
                + fix));
    }

    /// <summary>Returns the record of versions that the local store saves.</summary>
    public KnownStudyVersions Summarise() => new(Plan.Version, [.. Versions.Select(version => version.Hash)]);

    /// <summary>Null if the study has no version with this hash.</summary>
    public SignedStudy? FindVersion(Digest hash) => Versions.FirstOrDefault(version => version.Hash == hash);

    /// <summary>The earlier submission of exactly this job; null if there is none.</summary>
    public JobHeader? FindSubmission(CompiledJob job) => Jobs.FirstOrDefault(header => header.Plan == job.Hash);

    /// <summary>Returns how often a job has ended, according to the hub. The value is unverified, and is only sent back
    /// to the hub unsigned.</summary>
    public int GetUnverifiedEndCount(string job) =>
        DisplayDetails.Jobs.FirstOrDefault(header => header.Name == job)?.Ends ?? 0;

    /// <inheritdoc cref="StudyStatus.ListRenewals"/>
    public string[] ListRenewals(string job) => DisplayDetails.ListRenewals(job);

    /// <summary>Says whose officers will see a job's result first; null if none will, or if the job is over.</summary>
    /// <param name="job">STUDY.JOB.</param>
    public string? DescribeReview(string job)
    {
        var reviewers = DisplayDetails.Hospitals.Where(approval => approval.Use?.Reviews == true)
            .Select(approval => approval.Hospital).ToList();
        if (reviewers.Count == 0 || DisplayDetails.Jobs.Any(header => header.Name == job && header.IsOver))
            return null;
        return $"The result of {job} will wait until the data officer at {string.Join(", ", reviewers)} has seen it.";
    }

    /// <summary>False only if each hospital of the job that is still in the study has signed that it has not begun the
    /// job. So a hub that withholds an answer cannot make a job spend its budget twice.</summary>
    public bool MayHaveBegun(JobHeader job)
    {
        var hospitals = FindVersion(job.Study)!.Plan.Hospitals.Intersect(Plan.Hospitals);
        var denials = _answers.Where(entry => entry.Answer.DeniesBeginning(job.Terms.FullName));
        var hasOneBegun = Uses.Any(use => use.Begun.Contains(job.Terms.FullName));
        return hasOneBegun || hospitals.Except(denials.Select(entry => entry.Hospital)).Any();
    }

    // A rebuilt description takes the jobs and the evidence from the reply itself, so they need no comparison.
    private static JsonElement ListClaims(StudyDetails details) =>
        (details with { Jobs = [], Evidence = null }).ToJson();

    private static StudyDetails RebuildDetails(StudyDetails reply, StudyEvidence evidence)
    {
        var times = reply.Versions.Select(version => version.ProposedAt).ToList();
        var absentHospitals = reply.Hospitals.Where(approval => approval.Away).Select(approval => approval.Hospital)
            .ToList();
        var details = StudyDetails.Describe(reply.Signed, evidence, times, absentHospitals, reply.Jobs);
        return details with { New = reply.New };
    }

    private static void CheckVersions(ImmutableArray<SignedStudy> versions, string name, MembersFile members)
    {
        foreach (var (index, version) in versions.Index())
        {
            if (version.Plan.Name != name || version.Federation != members.Roster.Federation)
                throw UnverifiedReply.CreateVerificationFault($"The hub sent a study other than '{name}'.");
            if (!version.HasValidSignature(members.Roster)
                && !members.HasFormerKeySigned(version.Author, version.Hash, version.Signature))
                throw UnverifiedReply.CreateVerificationFault(
                    "The hub sent a study that no researcher has signed.");
            var breaksRule = StudyRules.FindFaults(version).Any()
                || index > 0 && StudyVersions.Check(versions[..index], version, DateTimeOffset.MinValue) is not null;
            if (breaksRule)
                throw UnverifiedReply.CreateVerificationFault(
                    "The hub sent a version of the study that no hospital would accept.");
        }
    }

    // A study may outlive its author's key. But a thief of the former key could forge a version, so a hospital must
    // confirm that it knows the version.
    private static void RequireHospitalConfirmation(SignedStudy newest, StudyEvidence signedEvidence)
    {
        if (!signedEvidence.Answers.Any(entry => entry.Answer.Number != JobFaults.SignerUnknown))
            throw UnverifiedReply.CreateVerificationFault(
                $"Version {newest.Plan.Version} of the study uses an old key belonging to {newest.Author}, "
                + "and no hospital has confirmed that it knows this version. One of its hospitals must be connected.");
    }

    // The hub may not know yet that a hospital's key was revoked. An answer signed with such a key is treated as
    // absent.
    private static StudyEvidence CheckAnswers(StudyEvidence evidence, SignedStudy newest, MembersFile members)
    {
        var hospitals = evidence.Answers.Select(entry => entry.Hospital).ToList();
        if (!hospitals.SequenceEqual(newest.Plan.Hospitals.Intersect(hospitals))
            || evidence.Answers.Any(entry => entry.Answer.Request != newest.Hash))
            throw UnverifiedReply.CreateVerificationFault(
                "The hub sent answers that do not belong to this version of the study.");
        var signedEvidence = evidence.KeepSignedAnswers(members.Roster);
        var unsigned = hospitals.Except(signedEvidence.Answers.Select(entry => entry.Hospital));
        if (unsigned.Where(hospital => !members.HasFormerKey(hospital)).ToList() is [var forged, ..])
            throw UnverifiedReply.CreateVerificationFault($"The hub sent an answer that {forged} has not signed.");
        return signedEvidence;
    }

    // Returns whether the job counts. A stolen key could invent a job, or a further run of one. So a job with a former
    // key counts only if its version plans it, and if a hospital has signed that it has begun.
    private static bool CheckJob(
        JobHeader job, ImmutableArray<SignedStudy> versions, StudyEvidence signedEvidence, MembersFile members)
    {
        var study = versions.FirstOrDefault(version => version.Hash == job.Study)?.Plan;
        if (study is null || job.Terms.Study != study.Name || !study.People.Contains(job.Author))
            throw UnverifiedReply.CreateVerificationFault("The hub lists a job that does not belong to this study.");
        if (job.HasValidSignature(members.Roster))
            return true;
        if (!members.HasFormerKeySigned(job.Author, job.ComputeHash(), job.Signature))
            throw UnverifiedReply.CreateVerificationFault("The hub lists a job that no researcher has signed.");
        var planned =
            study.Jobs.FirstOrDefault(compiledJob => compiledJob.Terms.Name == JobRun.Parse(job.Terms.Name).Job);
        var hasBegun =
            signedEvidence.Answers.Any(entry => entry.Answer.Use?.Begun.Contains(job.Terms.FullName) == true);
        return hasBegun && planned?.Rename(job.Terms.Name).Hash == job.Plan;
    }
}
