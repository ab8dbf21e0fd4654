using System.Text.Json;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Commands;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using static FedActors.Infrastructure.Commands.OperatorRequest;

namespace FedActors.Client.Verification;

/// <summary>Verifies the hub's replies on the client. A reply must have the type that the request expects, and must
/// concern the study, job or hospital that the request names. Anything that the client signs or saves must be backed by
/// a signature. All other content is marked as unverified: see <see cref="UnverifiedReply"/> and
/// <c>docs/concepts/threat-model.md</c>. The reply to a request type that is not listed here is rejected.</summary>
/// <param name="members">The user's newest local members file. A reply cannot replace it with an older version.</param>
internal sealed class ReplyVerifier(MembersFile members, LocalStudyStore store)
{
    /// <summary>Verifies a reply before it is displayed.</summary>
    /// <param name="knownVersions">For a study: as for <see cref="CheckStudy"/>.</param>
    /// <exception cref="FaultException">FA-8213: the reply is false. FA-8216: it is older than an earlier one.
    /// </exception>
    public VerifiedReply Check(OperatorRequest request, OperatorReply reply, KnownStudyVersions? knownVersions) =>
        (request, reply.Document) switch
        {
            (ShowStudy requested, StudyDetails study) =>
                CreateStudyReply(CheckStudy(requested.Name, study, knownVersions)),
            (ProposeStudy sent, StudyDetails study) =>
                CheckProposal(ParseSigned<SignedStudy>(sent.Signed), study, knownVersions),
            (ShowDataset requested, DatasetDetails dataset) => CheckDataset(requested, dataset),
            (ListMembers, MemberListing listing) => CreateLocalMembersReply(listing),
            (SubmitJob sent, JobAccepted submitted) => CheckSubmission(ParseSigned<SignedJob>(sent.Signed), submitted),
            (PullRequests, RequestListing listing) => CheckRequests(listing),
            _ => MatchesRequest(request, reply.Document)
                ? MarkUnverified(reply.Document)
                : throw UnverifiedReply.CreateWrongTypeFault(),
        };

    /// <summary>The study that a request is about; null if it is about none.</summary>
    public static string? GetStudyName(OperatorRequest request) => request switch
    {
        ShowStudy requested => requested.Name,
        ProposeStudy sent => ParseSigned<SignedStudy>(sent.Signed).Plan.Name,
        _ => null,
    };

    /// <summary>Verifies a study, and saves its versions in the local store.</summary>
    /// <param name="knownVersions">The versions that the local store held before the request. Another process may have
    /// stored more since.</param>
    /// <inheritdoc cref="Check" path="/exception"/>
    public VerifiedStudy CheckStudy(string name, StudyDetails details, KnownStudyVersions? knownVersions)
    {
        var study = VerifiedStudy.Check(details, name, members, store.ListJobs(name), knownVersions);
        if (knownVersions is not null)
            study.RequireVersions(knownVersions, index => store.GetVersionPath(name, index));
        store.Save(study);
        return study;
    }

    /// <summary>Verifies that a signed job is the job that the user asked for. If the job was submitted from this
    /// machine, it must match the stored header.</summary>
    /// <param name="name">The name that the user entered: STUDY.JOB, or only JOB.</param>
    /// <returns>Whether the job was submitted from this machine.</returns>
    /// <exception cref="FaultException">FA-8213: it is another job, or nobody has signed it.</exception>
    public bool CheckJob(string name, SignedJob job)
    {
        RequireJob(name, job.Terms.FullName);
        if (!job.HasValidSignature(members.Roster) && !members.HasFormerKeySigned(job.Author, job.Hash, job.Signature))
            throw UnverifiedReply.CreateVerificationFault("The hub sent a job that no researcher has signed.");
        if (store.FindJob(job.Terms.FullName) is not { } local)
            return false;
        if (!local.IsSameIgnoringAuthor(job.ToHeader()))
            throw new FaultException(new Fault(StudyFaults.SignatureWrong,
                $"The hub replied about a different job from the one that you signed as '{name}'.", "",
                "If the hub was restored from a backup, a colleague may have taken this name. In that case, delete "
                    + $"{store.GetJobPath(local.Terms.FullName)} to read their job. Otherwise, tell the federation's "
                    + "office."));
        return true;
    }

    private static T ParseSigned<T>(string json) => JsonSerializer.Deserialize<T>(json, StudyJson.Options)!;

    private static VerifiedReply CreateStudyReply(VerifiedStudy study)
    {
        var sanitized = UnverifiedReply.RemoveControlCharacters(study.DisplayDetails);
        var notice =
            UnverifiedReply.FormatNotice("The information on jobs, proposal times and offline hospitals");
        return new VerifiedReply(sanitized, notice);
    }

    private static VerifiedReply MarkUnverified(HubReply reply)
    {
        var document = RemoveMetrics(UnverifiedReply.RemoveControlCharacters(reply));
        if (document is JobStatus { Fault: { } fault } status)
            document = status with { Fault = UnverifiedReply.Quote(RequireKnownFaultCode(fault), addsPrefix: true) };
        return new VerifiedReply(document, UnverifiedReply.FormatNotice("This answer"));
    }

    private static FailureReply.Reason RequireKnownFaultCode(FailureReply.Reason fault)
    {
        try
        {
            return FailureReply.Reason.From(fault.ToFault());
        }
        catch (FormatException)
        {
            throw UnverifiedReply.CreateVerificationFault("The hub reported an error number that does not exist.");
        }
    }

    // Metrics derive from aggregates that the hub cannot read. Only the hospitals' signed reports may supply them.
    private static HubReply RemoveMetrics(HubReply reply) => reply switch
    {
        CommittedRound round => round.WithoutFigures(),
        RoundListing listing => listing with { Rounds = [.. listing.Rounds.Select(round => round.WithoutFigures())] },
        RoundExplanation explanation => explanation with { Committed = explanation.Committed?.WithoutFigures() },
        RoundGrid grid => grid with { Curves = [] },
        JobDetails details => details with { WeightsSha256 = null },
        _ => reply,
    };

    private VerifiedReply CheckProposal(SignedStudy sent, StudyDetails reply, KnownStudyVersions? knownVersions)
    {
        var study = CheckStudy(sent.Plan.Name, reply, knownVersions);
        if (study.FindVersion(sent.Hash) is null)
            throw UnverifiedReply.CreateVerificationFault(
                "The hub shows the study without the version that you sent.");
        return CreateStudyReply(study);
    }

    private VerifiedReply CheckDataset(ShowDataset requested, DatasetDetails reply)
    {
        var signed = SignedDictionary.Check(reply, requested, members.Roster);
        var dataset = new SignedProfiles(requested, members).Check(signed) with
        {
            Name = requested.Name,
            Hospitals = [.. signed.Hospitals.Select(UntrustedText.Sanitize)],
            Differences =
                [.. signed.Differences.Select(
                    difference => UnverifiedReply.SentencePrefix + UntrustedText.Sanitize(difference))],
        };
        return new VerifiedReply(dataset, UnverifiedReply.FormatNotice("The list of hospitals with this dataset"));
    }

    private VerifiedReply CreateLocalMembersReply(MemberListing hubListing)
    {
        var local = MembersText.Describe(members);
        if (hubListing.Version == local.Version)
            return new VerifiedReply(local);
        return new VerifiedReply(
            local, $"{UnverifiedReply.SentencePrefix}It uses version {hubListing.Version} of the members file.");
    }

    private VerifiedReply CheckSubmission(SignedJob sent, JobAccepted accepted)
    {
        if (accepted.Job != sent.Terms.FullName || !accepted.Accepted)
            throw UnverifiedReply.CreateVerificationFault(
                $"The hub confirmed something other than your job '{sent.Terms.FullName}'.");
        store.Remember(sent.ToHeader());
        return MarkUnverified(accepted);
    }

    private VerifiedReply CheckRequests(RequestListing listing)
    {
        if (!listing.Requests.All(request => request.IsSignedByItsKey(members.Roster.Federation)))
            throw UnverifiedReply.CreateVerificationFault(
                "The hub sent a request for the office that its key has not signed.");
        return MarkUnverified(listing);
    }

    private bool MatchesRequest(OperatorRequest request, HubReply reply) => (request, reply) switch
    {
        (ShowJob requested, JobDetails job) => RequireJob(requested.Name, job.Name),
        (WatchJob requested, _) => MatchesWatchedJob(requested.Name, reply),
        (WatchRounds requested, _) => MatchesWatchedJob(requested.Job, reply),
        (AbortJob requested, JobChanged changed) => RequireJob(requested.Name, changed.Job),
        (PauseJob requested, JobChanged changed) => RequireJob(requested.Name, changed.Job),
        (ResumeJob requested, JobChanged changed) => RequireJob(requested.Name, changed.Job),
        (ListRounds requested, RoundListing listing) => RequireJob(requested.Job, listing.Job),
        (ShowGrid requested, RoundGrid grid) => RequireJob(requested.Job, grid.Job),
        (ShowRound requested, CommittedRound round) =>
            RequireJob(requested.Job, round.Job) && round.Round == requested.Round,
        (ExplainRound requested, RoundExplanation explanation) => RequireJob(requested.Job, explanation.Job),
        (ShowHospital requested, HospitalStatus hospital) => hospital.Name == requested.Name,
        (SuspendHospital requested, HospitalChanged changed) => changed.Hospital == requested.Name,
        (ResumeHospital requested, HospitalChanged changed) => changed.Hospital == requested.Name,
        (ListDatasets, DatasetListing) or (ListStudies, StudyListing) or (ListJobs, JobListing) => true,
        (ListHospitals, HospitalListing) or (ShowCluster, NodeListing) or (ShowPrivacy, PrivacyListing) => true,
        (ListApplicants, ApplicantListing) => true,
        (VerifyAudit, AuditReport) or (ListTrail, TrailListing) or (PushMembers, MembersPushed) => true,
        _ => false,
    };

    private bool MatchesWatchedJob(string? name, HubReply reply) => reply switch
    {
        CommittedRound round => RequireJob(name, round.Job),
        FailedAttempt attempt => RequireJob(name, attempt.Job),
        JobWaiting waiting => RequireJob(name, waiting.Job),
        JobStatus end => RequireJob(name, end.Name),
        _ => reply is OpenRound,
    };

    // Throws if the reply concerns another job. If the request names no job, any job is accepted.
    private bool RequireJob(string? requested, string repliedName)
    {
        if (requested is null || requested == repliedName || IsUnambiguousShortName(requested, repliedName))
            return true;
        throw new FaultException(new Fault(StudyFaults.SignatureWrong,
            $"The hub replied about a job other than '{requested}'.", "",
            "Write the job's name as STUDY.JOB. If the error persists, tell the federation's office."));
    }

    private bool IsUnambiguousShortName(string requested, string repliedName)
    {
        if (repliedName.Split('.', 2)[^1] != requested || store.FindJob(requested) is not null)
            return false;
        if (store.FindFullJobNames(requested) is [_, ..] local)
            return local.SequenceEqual([repliedName]);
        var isFullName = requested.Contains('.') && store.FindStudy(requested.Split('.')[0]) is not null;
        return !isFullName;
    }
}
