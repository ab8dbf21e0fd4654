using FedActors.Protocol.Text;
using FedActors.Runtime.Api;
using static FedActors.Runtime.Commands.OperatorRequest;

namespace FedActors.Runtime.Commands;

/// <summary>Prints the hub's records for people. A person's program does so last, after it has checked and decrypted
/// a reply. The hub may have put any value into any field.</summary>
public static class ReplyText
{
    /// <summary>One or more lines without control characters, and without a final line break.</summary>
    public static string Write(OperatorRequest request, HubReply reply, DateTimeOffset now)
    {
        var lines = ListLines(request, reply, now).Prepend(Introduce(request, reply));
        return UntrustedText.RemoveControlsInLines(string.Join('\n', lines.Where(line => !string.IsNullOrEmpty(line))));
    }

    private static string? Introduce(OperatorRequest request, HubReply reply) => (request, reply) switch
    {
        (ProposeStudy sent, StudyDetails study) => StudyText.WriteProposal(sent, study),
        (ListRounds { Job: null }, RoundListing listing) => NameChoice(listing.Job),
        (WatchRounds { Job: null }, CommittedRound { Round: 1 } round) => NameChoice(round.Job),
        _ => null,
    };

    private static string NameChoice(string job) => $"This is job {job}. Choose another with --job NAME.";

    private static IEnumerable<string?> ListLines(OperatorRequest request, HubReply reply, DateTimeOffset now) =>
        reply switch
        {
            DatasetListing listing => StudyText.ListLines(listing),
            StudyDetails study => StudyText.ListLines(study),
            JobDetails job => JobStatusText.ListLines(job),
            JobStatus end =>
            [
                $"Job {end.Name}: {end.Stage}, {end.Reason}",
                JobStatusText.WarnOfStart(end.UnfinishedStart),
                end.Warning,
            ],
            RoundExplanation round => new ExplanationText(round, now).ListLines(request is ExplainRound { Last: true }),
            HospitalStatus hospital => ConnectionText.ListLines(hospital, now),
            NodeListing listing => ConnectionText.ListLines(listing),
            MemberListing listing => MembersText.ListLines(listing),
            PrivacyListing listing => [AuditText.WriteGuarantees(listing), AuditText.WriteLedgers(listing)],
            AuditReport report => AuditText.ListLines(report),
            _ => [WriteLineOrTable(request, reply, now)],
        };

    private static string WriteLineOrTable(OperatorRequest request, HubReply reply, DateTimeOffset now) => reply switch
    {
        DatasetDetails dataset => StudyText.Write(dataset),
        StudyListing listing => StudyText.Write(listing),
        JobAccepted accepted => JobStatusText.Write(accepted),
        JobChanged changed => JobStatusText.Write(request, changed),
        JobListing listing => JobStatusText.Write(listing, now),
        JobWaiting waiting => waiting.Reason,
        CommittedRound round when request is ShowRound => RoundText.WritePage(round),
        CommittedRound round => RoundText.WriteLine(round),
        FailedAttempt attempt => RoundText.WriteLine(attempt),
        OpenRound open => RoundText.WriteLine(open),
        RoundListing listing => RoundText.WriteTable(listing),
        RoundGrid grid => RoundText.WriteGrid(grid),
        HospitalListing listing => ConnectionText.Write(listing, now),
        HospitalChanged changed => ConnectionText.Write(request, changed),
        RequestListing listing => MembersText.Write(listing),
        MembersPushed pushed => MembersText.Write(pushed),
        TrailListing listing => AuditText.Write(listing),
        _ => reply.ToJson().GetRawText(),
    };
}
