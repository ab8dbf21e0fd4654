using FedActors.Protocol.Studies;

namespace FedActors.Hospital.Approvals;

/// <summary>A job whose attached files a hospital should have.</summary>
/// <param name="Author">Who has signed the job, or the version of the study that plans it.</param>
/// <param name="IsApproved">Whether the officer has approved the job, or it has begun.</param>
public sealed record RequiredFiles(CompiledJob Compiled, string Author, bool IsApproved)
{
    /// <summary>Whether the job has read patients.</summary>
    public bool HasBegun { get; private init; }

    /// <summary>Whether the files would exceed the policy's limit for their author.</summary>
    public bool IsAboveLimit { get; private init; }

    /// <summary>The jobs with files in all studies that are approved or undecided. Earlier ones get room first.
    /// </summary>
    /// <param name="isUnfinished">Whether a submitted job may still run.</param>
    /// <param name="limit">The most bytes of one author's unapproved jobs.</param>
    public static List<RequiredFiles> List(
        StudyLog studyLog, DateTimeOffset now, Func<JobEntry, bool> isUnfinished, long limit)
    {
        var demands = new List<RequiredFiles>();
        var used = new Dictionary<string, long>();
        foreach (var study in studyLog.Studies.Where(
            entry => entry.FindVerdict(now) is Verdict.Approved or Verdict.Pending))
        {
            var stored = new HashSet<AttachedFile>();
            var approvedFirst = List(study, isUnfinished).OrderBy(demand => !demand.IsApproved);
            foreach (var demand in approvedFirst.DistinctBy(demand => demand.Compiled.Hash))
            {
                var files = demand.Compiled.Terms.Files;
                var total = used.GetValueOrDefault(demand.Author);
                if (!demand.IsApproved)
                    total += AttachedFile.Measure(files.Where(file => !stored.Contains(file)));
                demands.Add(demand with { IsAboveLimit = total > limit });
                if (total > limit)
                    continue;
                used[demand.Author] = total;
                stored.UnionWith(files);
            }
        }
        return demands;
    }

    private static IEnumerable<RequiredFiles> List(StudyEntry study, Func<JobEntry, bool> isUnfinished)
    {
        foreach (var job in study.Jobs.Where(job => HasFiles(job.Signed.Compiled) && isUnfinished(job)))
        {
            var hasBegun = job.Begun is not null;
            if (job.Decision is not { IsApproved: false })
                yield return new(job.Signed.Compiled, job.Signed.Author, hasBegun || job.Decision is not null)
                {
                    HasBegun = hasBegun,
                };
        }
        foreach (var job in study.Plan.Jobs.Where(HasFiles))
            yield return new(job, study.Signed.Author, IsApproved: study.Approval is not null);
        foreach (var job in study.Amendment?.Plan.Jobs.Where(HasFiles) ?? [])
            yield return new(job, study.Newest.Author, IsApproved: false);
    }

    private static bool HasFiles(CompiledJob job) => !job.Terms.Files.IsEmpty;
}
