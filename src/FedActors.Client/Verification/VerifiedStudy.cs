using System.Collections.Immutable;
using System.Text.Json;
using FedActors.Client.Faults;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Studies;
using FedActors.Runtime.Api;
using FedActors.Runtime.Membership;

namespace FedActors.Client.Verification;

/// <summary>A study, as far as checked signatures and this machine's memory show it. A researcher's program decides
/// what to sign from this alone.</summary>
public sealed class VerifiedStudy
{
    private readonly ImmutableArray<StudyEvidence.Entry> _answers;

    private VerifiedStudy(StudyDetails shown, StudyEvidence evidence, ImmutableArray<JobHeader> jobs)
    {
        Versions = [.. evidence.Earlier, shown.Signed];
        _answers = evidence.Answers;
        Shown = shown with { Evidence = null };
        Jobs = jobs;
    }

    /// <summary>The newest version.</summary>
    public SignedStudy Signed => Versions[^1];

    public StudyPlan Plan => Signed.Plan;

    /// <summary>Oldest first.</summary>
    public ImmutableArray<SignedStudy> Versions { get; }

    /// <summary>The jobs that its people have submitted. Each has another name.</summary>
    public ImmutableArray<JobHeader> Jobs { get; }

    /// <summary>The present snapshot of each hospital that has approved the study.</summary>
    public IEnumerable<SignedSnapshot> Snapshots => Uses.Select(use => use.Snapshot);

    /// <summary>The signed timeline of each hospital that has approved the study, and whose answer the hub has passed
    /// on.</summary>
    public IReadOnlyDictionary<HospitalId, StudyTimeline> Timelines =>
        _answers.Where(entry => entry.Answer.Use is not null)
        .ToDictionary(entry => entry.Hospital, entry => entry.Answer.Use!.Timeline);

    /// <summary>For people. Its dates, its stages and the absence of hospitals are the hub's word.</summary>
    internal StudyDetails Shown { get; }

    private IEnumerable<StudyProtocol.StudyUse> Uses =>
        _answers.Select(entry => entry.Answer.Use).OfType<StudyProtocol.StudyUse>();

    /// <summary>Checks the hub's reply about a study.</summary>
    /// <param name="name">The study that the person has asked for.</param>
    /// <param name="own">The jobs of this study that she has submitted. They win over the hub's.</param>
    /// <param name="seen">What this machine remembers of the study.</param>
    /// <exception cref="FaultException">FA-8213: a signature is wrong, or the reply does not follow from them.
    /// </exception>
    public static VerifiedStudy Check(
        StudyDetails reply, string name, MembersFile members, IEnumerable<JobHeader> own,
        KnownStudyVersions? seen = null)
    {
        if (reply.Evidence is not { } evidence || reply.Versions.Length != evidence.Earlier.Length + 1)
            throw UnverifiedReply.Refuse("The hub has sent a study without the signatures of all its versions.");
        ImmutableArray<SignedStudy> versions = [.. evidence.Earlier, reply.Signed];
        CheckVersions(versions, name, members);
        if (!JsonElement.DeepEquals(Describe(reply, evidence).ToJson(), reply.ToJson()))
            throw UnverifiedReply.Refuse("The hub's description of the study does not follow from what was signed.");

        var present = CheckAnswers(evidence, reply.Signed, members);
        if (!reply.Signed.HasValidSignature(members.Roster) && seen?.Versions.Contains(reply.Signed.Hash) != true)
            RequireWitness(reply.Signed, present);
        var listed = evidence.Jobs.Where(job => CheckJob(job, versions, present, members)).ToList();
        var jobs = own.Where(job => versions.Any(version => version.Hash == job.Study)).Concat(listed);
        return new VerifiedStudy(Describe(reply, present), present, [.. jobs.DistinctBy(job => job.Terms.Name)]);
    }

    /// <summary>Refuses a study that lacks a version which this machine has seen.</summary>
    /// <param name="locate">The file in which this machine keeps a version, by its place from 0. For the fault.</param>
    /// <exception cref="FaultException">FA-8216.</exception>
    public void RequireVersions(KnownStudyVersions seen, Func<int, string> locate)
    {
        var common = Summarise().Versions.AsSpan().CommonPrefixLength(seen.Versions.AsSpan());
        if (common == seen.Versions.Length)
            return;
        var fix = common == Versions.Length
            ? $"If it was, the author of the first lost version runs: fedactors study propose {locate(common)}"
            : $"If it was, somebody has since signed another version. Delete the file 'versions' beside "
                + locate(common);
        throw new FaultException(new Fault(ClientFaults.StudyGoesBack,
            $"This machine has seen the study up to version {seen.Newest}. The hub lacks one of those versions.",
            $"study {Plan.Name}",
            "Ask the hub's operator whether the hub was restored from a backup. If it was not, tell the office. "
                + fix));
    }

    /// <summary>What a machine remembers of the study.</summary>
    public KnownStudyVersions Summarise() => new(Plan.Version, [.. Versions.Select(version => version.Hash)]);

    /// <summary>Null if the study has no version with this hash.</summary>
    public SignedStudy? FindVersion(Digest hash) => Versions.FirstOrDefault(version => version.Hash == hash);

    /// <summary>The earlier submission of exactly this job; null if there is none.</summary>
    public JobHeader? FindSubmission(CompiledJob job) => Jobs.FirstOrDefault(known => known.Plan == job.Hash);

    /// <summary>The hub's word on how often a job has ended. It only goes back to the hub, unsigned.</summary>
    public int CountEnds(string job) => Shown.Jobs.FirstOrDefault(known => known.Name == job)?.Ends ?? 0;

    /// <inheritdoc cref="StudyStatus.ListRenewals"/>
    public string[] ListRenewals(string job) => Shown.ListRenewals(job);

    /// <summary>Says whose officers will see a job's result first; null if none will, or if the job is over.</summary>
    /// <param name="job">STUDY.JOB.</param>
    public string? DescribeReview(string job)
    {
        var reviewers = Shown.Hospitals.Where(one => one.Use?.Reviews == true).Select(one => one.Hospital).ToList();
        if (reviewers.Count == 0 || Shown.Jobs.Any(known => known.Name == job && known.IsOver))
            return null;
        return $"The result of {job} will wait until the data officer of {string.Join(", ", reviewers)} has seen it.";
    }

    /// <summary>False only if each hospital of the job that is still in the study has signed that it has not begun the
    /// job. So a hub that withholds an answer cannot make a job spend its budget twice.</summary>
    public bool MayHaveBegun(JobHeader job)
    {
        var hospitals = FindVersion(job.Study)!.Plan.Hospitals.Intersect(Plan.Hospitals);
        var denials = _answers.Where(entry => entry.Answer.DeniesBeginning(job.Terms.FullName));
        var hasOneBegun = Uses.Any(use => use.Timeline.HasBegun(job.Terms.FullName));
        return hasOneBegun || hospitals.Except(denials.Select(entry => entry.Hospital)).Any();
    }

    private static StudyDetails Describe(StudyDetails reply, StudyEvidence evidence)
    {
        var times = reply.Versions.Select(version => version.ProposedAt).ToList();
        var away = reply.Hospitals.Where(one => one.Away).Select(one => one.Hospital).ToList();
        return StudyDetails.Describe(reply.Signed, evidence, times, away, reply.Jobs) with { New = reply.New };
    }

    private static void CheckVersions(ImmutableArray<SignedStudy> versions, string name, MembersFile members)
    {
        foreach (var (index, version) in versions.Index())
        {
            if (version.Plan.Name != name || version.Federation != members.Roster.Federation)
                throw UnverifiedReply.Refuse($"The hub has sent another study than '{name}'.");
            if (!version.HasValidSignature(members.Roster)
                && !members.HasFormerKeySigned(version.Author, version.Hash, version.Signature))
                throw UnverifiedReply.Refuse("The hub has sent a study that no researcher has signed.");
            var breaksRule = StudyRules.FindFaults(version).Any()
                || index > 0 && StudyVersions.Check(versions[..index], version, DateTimeOffset.MinValue) is not null;
            if (breaksRule)
                throw UnverifiedReply.Refuse("The hub has sent a version of the study that no hospital would accept.");
        }
    }

    // A study may outlast its author's key. But a thief of that key could invent a version, which no hospital keeps.
    private static void RequireWitness(SignedStudy newest, StudyEvidence present)
    {
        if (!present.Answers.Any(entry => entry.Answer.Number != JobFaults.SignerUnknown))
            throw UnverifiedReply.Refuse(
                $"Version {newest.Plan.Version} of the study has a former key of {newest.Author}, "
                + "and no hospital has confirmed that it knows this version. One of its hospitals must be connected.");
    }

    // The hub may not know yet that the office has revoked a hospital's key. Such an answer counts as not heard.
    private static StudyEvidence CheckAnswers(StudyEvidence evidence, SignedStudy newest, MembersFile members)
    {
        var hospitals = evidence.Answers.Select(entry => entry.Hospital).ToList();
        if (!hospitals.SequenceEqual(newest.Plan.Hospitals.Intersect(hospitals))
            || evidence.Answers.Any(entry => entry.Answer.Request != newest.Hash))
            throw UnverifiedReply.Refuse("The hub has sent answers that do not belong to this version of the study.");
        var present = evidence.KeepSignedAnswers(members.Roster);
        var unsigned = hospitals.Except(present.Answers.Select(entry => entry.Hospital));
        if (unsigned.Where(hospital => !members.HasFormerKey(hospital)).ToList() is [var forged, ..])
            throw UnverifiedReply.Refuse($"The hub has sent an answer that {forged} has not signed.");
        return present;
    }

    // Returns whether the job counts. A stolen key could invent a job, or a further run of one. So a job with a former
    // key counts only if its version plans it, and if a hospital has signed that it has begun.
    private static bool CheckJob(
        JobHeader job, ImmutableArray<SignedStudy> versions, StudyEvidence present, MembersFile members)
    {
        var study = versions.FirstOrDefault(version => version.Hash == job.Study)?.Plan;
        if (study is null || job.Terms.Study != study.Name || !study.People.Contains(job.Author))
            throw UnverifiedReply.Refuse("The hub lists a job that does not belong to this study.");
        if (job.HasValidSignature(members.Roster))
            return true;
        if (!members.HasFormerKeySigned(job.Author, job.ComputeHash(), job.Signature))
            throw UnverifiedReply.Refuse("The hub lists a job that no researcher has signed.");
        var planned = study.Jobs.FirstOrDefault(one => one.Terms.Name == JobRun.Parse(job.Terms.Name).Job);
        var hasBegun = present.Answers.Any(entry => entry.Answer.Use?.Timeline.HasBegun(job.Terms.FullName) == true);
        return hasBegun && planned?.Rename(job.Terms.Name).Hash == job.Plan;
    }
}
