using FedActors.Infrastructure.Api;
using FedActors.Protocol.Text;

namespace FedActors.Infrastructure.Commands;

/// <summary>Formats the hub's journals, its audit trail and the jobs' privacy guarantees for display.</summary>
internal static class AuditText
{
    public static string WriteGuarantees(PrivacyListing listing)
    {
        if (listing.Jobs.IsEmpty)
            return "There are no jobs.";
        var rows = listing.Jobs.Select(string[] (job) => [job.Job, job.Stage, job.Mode, job.Promise]);
        return TerminalTable.Of(["JOB", "STAGE", "MODE", "GUARANTEE OF THE WHOLE JOB"], rows)
            + "\nA job that never opened an aggregation has cost nothing. Each hospital's ledger records what has been "
            + "spent.";
    }

    // A hospital needs its ledger's head after a restore.
    public static string WriteLedgers(PrivacyListing listing)
    {
        if (listing.Ledgers.IsEmpty)
            return "The hub does not know any hospital's ledger head.";
        var rows =
            listing.Ledgers.Select(string[] (item) => [item.Hospital, UntrustedText.Sanitize(item.Scope), item.Head]);
        return $"\n{TerminalTable.Of(["HOSPITAL", "SCOPE", "NEWEST HEAD OF ITS LEDGER"], rows)}";
    }

    public static IEnumerable<string> ListLines(AuditReport report)
    {
        foreach (var journal in report.Jobs)
        {
            var result = journal.HasResult ? " and the result" : "";
            yield return $"Job {journal.Job}: all {journal.Rounds} committed aggregations{result} are unaltered.";
            yield return $"Link {journal.Link}";
        }
        if (report.Noted is { } round)
            yield return $"The given link matches: the journal of job {report.Job} is unchanged "
                + $"up to aggregation {round}.";
        yield return "Save each link where the hub's operators cannot change it, and compare it later with 'audit "
            + "verify --link'.";
    }

    public static string Write(TrailListing listing)
    {
        var rows = listing.Entries.Select(string[] (entry) =>
            [Invariant($"{entry.At:u}"), entry.Person, entry.Role, entry.Command, entry.Outcome, entry.Object]);
        return TerminalTable.Of(["TIME", "PERSON", "ROLE", "COMMAND", "OUTCOME", "OBJECT"], rows);
    }
}
