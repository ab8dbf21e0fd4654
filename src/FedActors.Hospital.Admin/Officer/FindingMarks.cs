using System.Text;
using FedActors.Datasets;
using FedActors.Hospital.Faults;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;

namespace FedActors.Hospital.Admin.Officer;

/// <summary>Lets the data officer mark the data-quality findings of a study's snapshot as false alarms.</summary>
public sealed class FindingMarks(DataOfficer officer)
{
    /// <summary>The value of <see cref="DataOfficer.ReviewedPageHash"/> for <see cref="Check"/>.</summary>
    public static string Stamp(StoredFinding finding) =>
        $"{Digest.Of(Encoding.UTF8.GetBytes(string.Concat(finding.Kinds.Select(kind => kind.Text + kind.Details))))}";

    /// <summary>Records that the findings in one column are no faults. Later results say so, and do not warn of them.
    /// The mark covers neither another kind of finding, nor a snapshot with other patients.</summary>
    /// <param name="subject">See <see cref="StoredFinding.Subject"/>.</param>
    /// <param name="reason">It stays at the hospital.</param>
    /// <returns>The finding as it is now.</returns>
    /// <exception cref="FaultException">FA-8114: the study is not approved, or has no such finding.</exception>
    public StoredFinding Check(string name, string subject, string reason) => SetMark(name, subject,
        finding => new FindingDismissal(officer.Now, officer.Name, reason, [.. finding.Kinds.Select(kind => kind.Text)])
        {
            Keys = [.. finding.Kinds.Select(kind => kind.Key)],
        });

    /// <summary>Undoes <see cref="Check"/>.</summary>
    /// <inheritdoc cref="Check" path="/param[@name='subject']|/returns|/exception"/>
    public StoredFinding Reopen(string name, string subject) => SetMark(name, subject, _ => null);

    private StoredFinding SetMark(string name, string subject, Func<StoredFinding, FindingDismissal?> decide)
    {
        var snapshot = officer.RequireApproved(name).Approval!.Snapshot;
        var finding = officer.Snapshots.Findings.List(snapshot).FirstOrDefault(kept => kept.Subject == subject);
        if (finding is null || HasChanged(finding))
            throw new FaultException(new Fault(HospitalFaults.DecisionImpossible,
                $"Nothing was changed. The study has no finding in '{subject}', or it has changed since you read it.",
                name,
                officer.IsInBrowser ? "Go back and reload the page." : "'findings list' shows the findings."));
        var mark = decide(finding);
        try
        {
            officer.Snapshots.Findings.SetMark(snapshot, subject, mark);
            return finding with { Mark = mark };
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw DataOfficer.RefuseUnwritable("The mark", e);
        }
    }

    private bool HasChanged(StoredFinding finding) =>
        officer.ReviewedPageHash is not null && officer.ReviewedPageHash != Stamp(finding);
}
