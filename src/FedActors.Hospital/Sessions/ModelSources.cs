using FedActors.Hospital.Approvals;
using FedActors.Protocol.Identity;

namespace FedActors.Hospital.Sessions;

/// <summary>
/// Finds the jobs behind a model, in all studies of a hospital. A job with noise may run unseen, and its author can
/// shape its model. A job without noise that used this model would answer her unseen question exactly.
/// </summary>
internal sealed class ModelSources(SessionCall call)
{
    /// <summary>Whether the hospital allows these weights by their hash, or has computed them.</summary>
    public bool IsKnown(Digest weights) => call.Site.AllowsStart(weights) || ListJobs(weights).Any();

    /// <summary>False if the call's job needs a model that its officer has seen, and an unseen job has shaped it.
    /// </summary>
    /// <param name="brought">The hash by which the hospital knows the job's own weights; null if it brings none.
    /// </param>
    public bool AreSeenEnough(Digest? brought)
    {
        if (FindStanding(call.JobName) is not { NeedsSeenModel: true })
            return true;
        return IsSeen(brought, call.Job.Job.Terms.EarlierJob, visited: []);
    }

    private bool IsSeen(Digest? weights, string? earlier, HashSet<string> visited)
    {
        if (earlier is not null)
            return IsSeen(earlier, visited);
        if (weights is not { } hash || call.Site.AllowsStart(hash))
            return true;
        return ListJobs(hash).Any(job => IsSeen(job, visited));
    }

    private bool IsSeen(string job, HashSet<string> visited)
    {
        if (!visited.Add(job) || FindStanding(job) is not { IsSeen: true })
            return false;
        var terms = call.Site.Studies!.Book.Read().FindJob(job)!.Signed.Job.Terms;
        return IsSeen(terms.Weights, terms.EarlierJob, visited);
    }

    private IEnumerable<string> ListJobs(Digest weights) =>
        call.UseDisk(call.Site.Store.ListJobs).Where(job => EarlierResult.Find(job, call)?.IsNamed(weights) == true);

    // Null in a simulation without studies.
    private JobStanding? FindStanding(string name)
    {
        if (call.Site.Studies is not { } studies)
            return null;
        var book = studies.Book.Read();
        return book.FindJob(name) is { } job ? new(studies.Reader, book.GetStudy(job), job, call.Roster) : null;
    }
}
