using System.Collections.Immutable;
using FedActors.Hub.Faults;
using FedActors.Hub.Scheduling;
using FedActors.Infrastructure.Api;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using static FedActors.Infrastructure.Commands.OperatorRequest;

namespace FedActors.Hub.Api;

/// <summary>The hub's side of <c>audit verify</c>.</summary>
internal static class AuditCommands
{
    // Without a name, all jobs are checked. The document's first fields describe the job of the link, else the default.
    public static async Task<HubReply> VerifyAsync(
        OperatorHub hub, VerifyAudit request, CancellationToken cancellationToken)
    {
        Digest link = default;
        if (request.Link is not null && !Digest.TryParse(request.Link, out link))
            throw new FaultException(new Fault(InputFaults.Usage, $"'{request.Link}' is not a link.", "--link",
                "Write the 64 hex digits that 'audit verify' printed."));
        var chosen = await hub.GetJobAsync(request.Job, cancellationToken);
        var audits = new List<JobAudit>();
        foreach (var job in request.Job is null ? (await hub.GetViewAsync(cancellationToken)).Jobs : [chosen])
        {
            try
            {
                audits.Add(await AuditJobAsync(hub, job.Name, cancellationToken));
            }
            // A job that waits for its approvals has no journal yet.
            catch (FaultException e) when (e.Faults[0].Number == HubFaults.NothingCommitted && request.Job is null)
            {
            }
        }
        if (audits.Count == 0)
            throw new FaultException(new Fault(
                HubFaults.NothingCommitted, "No job has begun yet.", "", "Try again after a job has started."));
        var main = audits.Find(audit => audit.Job == chosen.Scheduled.Name) ?? audits[^1];
        if (request.Link is not null)
            main = audits.Find(audit => audit.Links.Contains(link)) ?? throw DescribeMissingLink(request);
        int? noted = request.Link is null ? null : main.Links.IndexOf(link);
        var (name, verified, rounds, newest, _) = main.Summarise();
        var journals = audits.Select(audit => audit.Summarise());
        return new AuditReport(name, verified, rounds, newest, noted, [.. journals]);
    }

    private static async Task<JobAudit> AuditJobAsync(OperatorHub hub, string job, CancellationToken cancellationToken)
    {
        var audited =
            await hub.AskAsync<SchedulerProtocol.Audited>(new SchedulerProtocol.AuditRequested(job), cancellationToken);
        var view = await hub.GetJobAsync(job, cancellationToken);
        var result = await hub.FindResultAsync(view, cancellationToken);
        if (result is not null)
        {
            await hub.LoadAsync(result.Result.Content, cancellationToken);
            if (!view.Scheduled.IsModelDeleted)
                await hub.LoadAsync(result.Model, cancellationToken);
        }
        return new JobAudit(job, audited.Links, result is not null);
    }

    private static FaultException DescribeMissingLink(VerifyAudit request)
    {
        var what = request.Job is null
            ? "No job's journal contains this link."
            : $"The journal of job '{request.Job}' does not contain this link.";
        var owner = request.Job is null ? "hub" : "job";
        return new FaultException(new Fault(
            HubFaults.JournalAltered, what, request.Link!,
            $"Either the journal was altered after the link was printed, or the link belongs to a different {owner}. "
                + "Compare the journal with a backup."));
    }

    /// <param name="Links">The link before the first round, and one for each committed round.</param>
    private sealed record JobAudit(string Job, ImmutableArray<Digest> Links, bool HasResult)
    {
        public AuditReport.Journal Summarise() =>
            new(Job, Verified: true, Links.Length - 1, $"{Links[^1]}", HasResult);
    }
}
