using FedActors.Infrastructure.Api;
using FedActors.Protocol.Text;
using static FedActors.Infrastructure.Commands.OperatorRequest;

namespace FedActors.Infrastructure.Commands;

/// <summary>
/// Formats the hub's replies for display, which the client does only after verifying and decrypting them. Any field may
/// contain any value that the hub chose.
/// </summary>
public static class ReplyText
{
    /// <summary>One or more lines without control characters, and without a final line break.</summary>
    public static string Write(OperatorRequest request, HubReply reply, DateTimeOffset now)
    {
        var lines = ListLines(request, reply, now).Prepend(FormatIntroduction(request, reply));
        return UntrustedText.RemoveControlsInLines(string.Join('\n', lines.Where(line => !string.IsNullOrEmpty(line))));
    }

    private static string? FormatIntroduction(OperatorRequest request, HubReply reply) => (request, reply) switch
    {
        (ProposeStudy sent, StudyDetails study) => StudyText.FormatProposal(sent, study),
        (ListRounds { Job: null }, RoundListing listing) => FormatDefaultJobNotice(listing.Job),
        (WatchRounds { Job: null }, CommittedRound { Round: 1 } round) => FormatDefaultJobNotice(round.Job),
        _ => null,
    };

    private static string FormatDefaultJobNotice(string job) => $"This is job {job}. Choose another with --job NAME.";

    private static IEnumerable<string?> ListLines(OperatorRequest request, HubReply reply, DateTimeOffset now) =>
        reply switch
        {
            DatasetListing listing => StudyText.ListLines(listing),
            StudyDetails study => StudyText.ListLines(study),
            JobDetails job => JobStatusText.ListLines(job),
            JobStatus end =>
            [
                $"Job {end.Name}: {end.Stage}, {end.Reason}",
                JobStatusText.FormatUnfinishedStartWarning(end.UnfinishedStart),
                end.Warning,
            ],
            RoundExplanation round => new ExplanationText(round, now).ListLines(request is ExplainRound { Last: true }),
            HospitalStatus hospital => ConnectionText.ListLines(hospital, now),
            NodeListing listing => ConnectionText.ListLines(listing),
            MemberListing listing => MembersText.ListLines(listing),
            PrivacyListing listing => [AuditText.WriteGuarantees(listing), AuditText.WriteLedgers(listing)],
            AuditReport report => AuditText.ListLines(report),
            _ => [FormatLineOrTable(request, reply, now)],
        };

    private static string FormatLineOrTable(OperatorRequest request, HubReply reply, DateTimeOffset now) => reply switch
    {
        DatasetDetails dataset => StudyText.Format(dataset),
        StudyListing listing => StudyText.Write(listing),
        JobAccepted accepted => JobStatusText.Write(accepted),
        JobChanged changed => JobStatusText.Write(request, changed),
        JobListing listing => JobStatusText.Format(listing, now),
        JobWaiting waiting => waiting.Reason,
        CommittedRound round when request is ShowRound => RoundText.FormatPage(round),
        CommittedRound round => RoundText.WriteLine(round),
        FailedAttempt attempt => RoundText.FormatLine(attempt),
        OpenRound open => RoundText.WriteLine(open),
        RoundListing listing => RoundText.FormatTable(listing),
        RoundGrid grid => RoundText.FormatGrid(grid),
        HospitalListing listing => ConnectionText.Format(listing, now),
        HospitalChanged changed => ConnectionText.Write(request, changed),
        ApplicantListing listing => MembersText.ListApplicants(listing.Names),
        RequestListing listing => MembersText.ListApplicants([.. listing.Requests.Select(join => join.Name)]),
        MembersPushed pushed => MembersText.Write(pushed),
        TrailListing listing => AuditText.Write(listing),
        _ => reply.ToJson().GetRawText(),
    };
}
