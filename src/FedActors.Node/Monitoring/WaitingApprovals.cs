using FedActors.Hospital.Officer;
using FedActors.Node.Configuration;
using FedActors.Protocol.Studies;

namespace FedActors.Node.Monitoring;

/// <summary>The studies and the jobs that wait for a hospital's data officer.</summary>
internal sealed class WaitingApprovals(NodePlan node, TimeProvider clock) : INeeds
{
    private const string Study = "study-approval";
    private const string Job = "job-approval";

    private readonly DataOfficer _officer = new(node.AsHospital(), officer: "", clock);

    public IReadOnlyList<string> Kinds => [Study, Job];

    public Task<IReadOnlyList<Need>> ListAsync(CancellationToken cancel) =>
        Task.FromResult<IReadOnlyList<Need>>([.. _officer.ListStudies().SelectMany(List)]);

    private IEnumerable<Need> List(StudyReview review)
    {
        var advice = node.Hospital!.Console.Intranet is { Address: var address }
            ? $"Open https://{address}/"
            : "Run 'fedactors console --config NODE.conf'.";
        var name = review.Plan.Name;
        if (review.Verdict == Verdict.Pending)
            yield return new Need(Study, name, review.Study.ReceivedAt,
                $"Study {name} of {review.Study.Signed.Author} waits for the data officer. {advice}");
        foreach (var job in review.Waiting)
            yield return new Need(Job, job.Name, job.ReceivedAt,
                $"The job {job.Name} of {job.Signed.Author} waits for the data officer. {advice}");
    }
}
