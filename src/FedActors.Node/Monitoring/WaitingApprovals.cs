using FedActors.Hospital.Admin.Officer;
using FedActors.Node.Configuration;

namespace FedActors.Node.Monitoring;

/// <summary>The studies, jobs and incidents that wait for a hospital's data officer.</summary>
internal sealed class WaitingApprovals(NodeOptions node, TimeProvider clock) : IAlertSource
{
    private const string Study = "study-approval";
    private const string Job = "job-approval";
    private const string Incident = "incident";

    private readonly DataOfficer _officer = new(node.AsHospital(), officer: "", clock);

    public IReadOnlyList<string> Kinds => [Study, Job, Incident];

    public Task<IReadOnlyList<Alert>> ListAsync(CancellationToken cancellationToken) =>
        Task.FromResult<IReadOnlyList<Alert>>([.. _officer.ListStudies().SelectMany(List)]);

    private IEnumerable<Alert> List(StudyReview review)
    {
        var advice = node.Hospital!.Console.Intranet is { Address: var address }
            ? $"Open https://{address}/"
            : "Run 'fedactors console --config NODE.conf'.";
        var name = review.Plan.Name;
        if (review.NeedsDecision)
            yield return new Alert(Study, name, review.Study.Versions[^1].At,
                $"Study '{name}', proposed by {review.Study.Newest.Author}, is waiting for the data officer. {advice}");
        else if (review is { OptOutFault: not null, Study.MayHaveReleased: true })
            yield return new Alert(Study, name, review.Study.Approval!.At,
                $"Study '{name}' is waiting for the data officer to renew its snapshot. {advice}");
        foreach (var job in review.WaitingJobs)
            yield return new Alert(Job, job.Name, job.ReceivedAt,
                $"Job {job.Name}, submitted by {job.Signed.Author}, is waiting for the data officer. {advice}");
        foreach (var job in review.HeldJobs)
            yield return new Alert(Job, job.Name, job.Held!.At,
                $"The result of job {job.Name} is waiting for the data officer. {advice}");
        foreach (var incident in review.Incidents.Where(incident => incident.Acknowledgement is null))
            yield return new Alert(Incident, name, incident.At,
                $"{incident.Headline}. It is waiting for the data officer. {advice}");
    }
}
