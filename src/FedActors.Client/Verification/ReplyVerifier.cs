using System.Text.Json;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Runtime.Api;
using FedActors.Runtime.Commands;
using FedActors.Runtime.Membership;
using FedActors.Runtime.Storage;
using static FedActors.Runtime.Commands.OperatorRequest;

namespace FedActors.Client.Verification;

/// <summary>
/// Decides what a person's program may believe of each reply of the hub. A reply must be of the kind that the request
/// expects, and about the thing that it names. Whatever the program signs or saves must follow from a signature. All
/// the rest is the <see cref="UnverifiedReply"/>, and <c>docs/concepts/threat-model.md</c> lists it. A command without a line
/// here gets no reply.
/// </summary>
/// <param name="members">The person's own newest members file. No reply can replace it by an older one.</param>
internal sealed class ReplyVerifier(MembersFile members, LocalStudyStore store)
{
    /// <summary>Checks a reply that is shown.</summary>
    /// <param name="seen">For a study: as for <see cref="CheckStudy"/>.</param>
    /// <exception cref="FaultException">FA-8213: the reply is false. FA-8216: it is older than an earlier one.
    /// </exception>
    public VerifiedReply Check(OperatorRequest request, OperatorReply reply, KnownStudyVersions? seen) =>
        (request, reply.Document) switch
        {
            (ShowStudy asked, StudyDetails study) => Show(CheckStudy(asked.Name, study, seen)),
            (ProposeStudy sent, StudyDetails study) => CheckProposal(ReadSent<SignedStudy>(sent.Signed), study, seen),
            (ShowDataset asked, DatasetDetails dataset) => CheckDataset(asked, dataset),
            (ListMembers, MemberListing listing) => ShowOwnMembers(listing),
            (SubmitJob sent, JobAccepted job) => CheckSubmission(ReadSent<SignedJob>(sent.Signed), job),
            (PullRequests, RequestListing listing) => CheckRequests(listing),
            _ => Fits(request, reply.Document) ? Quote(reply.Document) : throw UnverifiedReply.RefuseKind(),
        };

    /// <summary>The study that a request is about; null if it is about none.</summary>
    public static string? NameStudy(OperatorRequest request) => request switch
    {
        ShowStudy asked => asked.Name,
        ProposeStudy sent => ReadSent<SignedStudy>(sent.Signed).Plan.Name,
        _ => null,
    };

    /// <summary>Checks a study, and remembers its versions.</summary>
    /// <param name="seen">What the memory held before the request. Another program may have seen more since.</param>
    /// <inheritdoc cref="Check" path="/exception"/>
    public VerifiedStudy CheckStudy(string name, StudyDetails details, KnownStudyVersions? seen)
    {
        var study = VerifiedStudy.Check(details, name, members, store.ListJobs(name), seen);
        if (seen is not null)
            study.RequireVersions(seen, index => store.LocateVersion(name, index));
        store.Remember(study);
        return study;
    }

    /// <summary>Checks that letters or a result are those of the job that the person means. If she has submitted that
    /// job from this machine, only the hash that she has signed will do.</summary>
    /// <param name="name">As she has written it: STUDY.JOB, or only JOB.</param>
    /// <returns>Whether she has submitted the job from this machine.</returns>
    /// <exception cref="FaultException">FA-8213: it is another job, or nobody has signed it.</exception>
    public bool CheckJob(string name, SignedJob job)
    {
        RequireJob(name, job.Job.Terms.FullName);
        if (!job.HasValidSignature(members.Roster) && !members.HasFormerKeySigned(job.Author, job.Hash, job.Signature))
            throw UnverifiedReply.Refuse("The hub has sent a job that no researcher has signed.");
        if (store.FindJob(job.Job.Terms.FullName) is not { } own)
            return false;
        if (!own.IsSameAs(job.ToHeader()))
            throw new FaultException(new Fault(StudyFaults.SignatureWrong,
                $"The hub answers about another job than the one that you have signed as '{name}'.", "",
                "If the hub was restored from a backup, a colleague may have taken this name. Then delete "
                    + $"{store.LocateJob(own.Terms.FullName)} to read her job. Else tell the federation's office."));
        return true;
    }

    private static T ReadSent<T>(string json) => JsonSerializer.Deserialize<T>(json, StudyJson.Options)!;

    private static VerifiedReply Show(VerifiedStudy study)
    {
        var shown = UnverifiedReply.RemoveControls(study.Shown);
        var mark = UnverifiedReply.Mark("What this says about the jobs, the times of proposals and who is away");
        return new VerifiedReply(shown, mark);
    }

    private static VerifiedReply Quote(HubReply reply)
    {
        var document = RemoveFigures(UnverifiedReply.RemoveControls(reply));
        if (document is JobStatus { Fault: { } fault } status)
            document = status with { Fault = UnverifiedReply.Quote(RequireNumber(fault), isMarked: true) };
        return new VerifiedReply(document, UnverifiedReply.Mark("This answer"));
    }

    private static FailureReply.Reason RequireNumber(FailureReply.Reason fault)
    {
        try
        {
            return FailureReply.Reason.From(fault.ToFault());
        }
        catch (FormatException)
        {
            throw UnverifiedReply.Refuse("The hub names a fault that does not exist.");
        }
    }

    // These follow from sums, so the hub cannot know them. Only the hospitals' letters may fill them in.
    private static HubReply RemoveFigures(HubReply reply) => reply switch
    {
        CommittedRound round => round.WithoutFigures(),
        RoundListing listing => listing with { Rounds = [.. listing.Rounds.Select(round => round.WithoutFigures())] },
        RoundExplanation explanation => explanation with { Committed = explanation.Committed?.WithoutFigures() },
        RoundGrid grid => grid with { Curves = [] },
        JobDetails details => details with { WeightsSha256 = null },
        _ => reply,
    };

    private VerifiedReply CheckProposal(SignedStudy sent, StudyDetails reply, KnownStudyVersions? seen)
    {
        var study = CheckStudy(sent.Plan.Name, reply, seen);
        if (study.FindVersion(sent.Hash) is null)
            throw UnverifiedReply.Refuse("The hub shows the study without the version that you have sent.");
        return Show(study);
    }

    private VerifiedReply CheckDataset(ShowDataset asked, DatasetDetails reply)
    {
        var signed = SignedDictionary.Check(reply, asked, members.Roster);
        var dataset = signed with
        {
            Name = asked.Name,
            Hospitals = [.. signed.Hospitals.Select(UntrustedText.Safe)],
            Differences =
                [.. signed.Differences.Select(difference => UnverifiedReply.Lead + UntrustedText.Safe(difference))],
        };
        return new VerifiedReply(dataset, UnverifiedReply.Mark("Which hospitals have this dataset"));
    }

    private VerifiedReply ShowOwnMembers(MemberListing hubs)
    {
        var own = MembersText.Describe(members);
        if (hubs.Version == own.Version)
            return new VerifiedReply(own);
        return new VerifiedReply(own, $"{UnverifiedReply.Lead}It uses the members file of version {hubs.Version}.");
    }

    private VerifiedReply CheckSubmission(SignedJob sent, JobAccepted accepted)
    {
        if (accepted.Job != sent.Job.Terms.FullName || !accepted.Accepted)
            throw UnverifiedReply.Refuse(
                $"The hub has confirmed something else than your job '{sent.Job.Terms.FullName}'.");
        store.Remember(sent.ToHeader());
        return Quote(accepted);
    }

    private VerifiedReply CheckRequests(RequestListing listing)
    {
        if (!listing.Requests.All(request => request.IsSignedByItsKey(members.Roster.Federation)))
            throw UnverifiedReply.Refuse("The hub has sent a request for the office that its key has not signed.");
        return Quote(listing);
    }

    private bool Fits(OperatorRequest request, HubReply reply) => (request, reply) switch
    {
        (ShowJob asked, JobDetails job) => RequireJob(asked.Name, job.Name),
        (WatchJob asked, _) => FitsWatch(asked.Name, reply),
        (WatchRounds asked, _) => FitsWatch(asked.Job, reply),
        (AbortJob asked, JobChanged changed) => RequireJob(asked.Name, changed.Job),
        (PauseJob asked, JobChanged changed) => RequireJob(asked.Name, changed.Job),
        (ResumeJob asked, JobChanged changed) => RequireJob(asked.Name, changed.Job),
        (ListRounds asked, RoundListing listing) => RequireJob(asked.Job, listing.Job),
        (ShowGrid asked, RoundGrid grid) => RequireJob(asked.Job, grid.Job),
        (ShowRound asked, CommittedRound round) => RequireJob(asked.Job, round.Job) && round.Round == asked.Round,
        (ExplainRound asked, RoundExplanation explanation) => RequireJob(asked.Job, explanation.Job),
        (ShowHospital asked, HospitalStatus hospital) => hospital.Name == asked.Name,
        (SuspendHospital asked, HospitalChanged changed) => changed.Hospital == asked.Name,
        (ResumeHospital asked, HospitalChanged changed) => changed.Hospital == asked.Name,
        (ListDatasets, DatasetListing) or (ListStudies, StudyListing) or (ListJobs, JobListing) => true,
        (ListHospitals, HospitalListing) or (ShowCluster, NodeListing) or (ShowPrivacy, PrivacyListing) => true,
        (VerifyAudit, AuditReport) or (ListTrail, TrailListing) or (PushMembers, MembersPushed) => true,
        _ => false,
    };

    private bool FitsWatch(string? name, HubReply reply) => reply switch
    {
        CommittedRound round => RequireJob(name, round.Job),
        FailedAttempt attempt => RequireJob(name, attempt.Job),
        JobWaiting waiting => RequireJob(name, waiting.Job),
        JobStatus end => RequireJob(name, end.Name),
        _ => reply is OpenRound,
    };

    // Without a name, the person lets the hub choose the job.
    private bool RequireJob(string? asked, string named)
    {
        if (asked is null || asked == named || MayAbbreviate(asked, named))
            return true;
        throw new FaultException(new Fault(StudyFaults.SignatureWrong,
            $"The hub answers about another job than '{asked}'.", "",
            "Write the job's name as STUDY.JOB. If the fault stays, tell the federation's office."));
    }

    private bool MayAbbreviate(string asked, string named)
    {
        if (named.Split('.', 2)[^1] != asked || store.FindJob(asked) is not null)
            return false;
        if (store.Complete(asked) is [_, ..] own)
            return own.SequenceEqual([named]);
        var isFullName = asked.Contains('.') && store.FindStudy(asked.Split('.')[0]) is not null;
        return !isFullName;
    }
}
