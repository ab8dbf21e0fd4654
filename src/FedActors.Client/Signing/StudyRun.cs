using FedActors.Client.Connection;
using FedActors.Client.Faults;
using FedActors.Client.Results;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Reports.Studies;

namespace FedActors.Client.Signing;

/// <summary>Runs all planned jobs of a study. The hub keeps the jobs, so a second call continues the first.</summary>
public sealed class StudyRun(HubEndpoint hub, ProgressLog progress)
{
    private readonly Researcher _researcher = new(hub, progress);

    /// <summary>Whether the results may replace files that are not from this study.</summary>
    public bool Force { get; init; }

    /// <summary>Submits all jobs, and writes each result into a folder with the job's name. A job that fails does not
    /// stop the others.</summary>
    /// <exception cref="FaultException">The study is unknown or plans no job, or the hub is away or lies.</exception>
    public async Task<List<PlannedOutcome>> RunAsync(string name, string folder, CancellationToken cancellationToken)
    {
        var study = await _researcher.FetchStudyAsync(name, cancellationToken);
        var planned = study.Plan.Jobs;
        if (planned.IsEmpty)
            throw new FaultException(new Fault(JobFaults.UnknownJob, "The study has no planned jobs.", name,
                "Run your jobs with 'fedactors job run', or plan them with 'fedactors study amend'."));
        var federation = hub.RequirePerson().Roster.Federation;
        foreach (var job in planned.Select(job => job.Terms.Name))
            FolderClaim.ForExport(Path.Combine(folder, job), federation, name, job, Force);
        var pages = new StudyFolder(folder, Force, isOwn: other => other.FindSignedClaim()?.Job.Terms.Study == name);
        var submissions = new List<Task<string>>();
        foreach (var job in planned)
        {
            submissions.Add(SubmitAsync(job));
            await ((Task)submissions[^1]).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (submissions[^1].Exception?.InnerException is FaultException fault && !IsFaultOfJob(fault))
                throw fault;
        }
        var outcomes = new List<PlannedOutcome>();
        foreach (var (job, submission) in planned.Zip(submissions))
            outcomes.Add(await FinishAsync(job.Terms.Name, submission, folder, cancellationToken));
        pages.Write(new StudyIndexView(study.Plan, outcomes, IsSimulation: false), progress);
        return outcomes;

        async Task<string> SubmitAsync(CompiledJob job) =>
            (await _researcher.SubmitPlannedAsync(study, job, cancellationToken)).Job;
    }

    // An absent or a lying hub stops the whole command.
    private static bool IsFaultOfJob(FaultException failure) => failure.ExitCode != ExitCode.CannotConnect
        && !failure.Faults[0].Number.IsAnyOf(StudyFaults.SignatureWrong, ClientFaults.StudyGoesBack);

    private async Task<PlannedOutcome> FinishAsync(
        string job, Task<string> submission, string parent, CancellationToken cancellationToken)
    {
        var folder = Path.Combine(parent, job);
        try
        {
            var name = await submission;
            progress.Detail($"Waiting for job {name}.");
            await _researcher.AwaitEndAsync(name, cancellationToken);
            var result = await ResultExport.SaveInStudyAsync(hub, name, folder, progress, Force, cancellationToken);
            return new PlannedOutcome(job, folder, result, Fault: null);
        }
        catch (FaultException e) when (IsFaultOfJob(e))
        {
            var earlier = new ResultFolder(folder);
            if (earlier.Contains(SignatureFile.Name))
                earlier.MarkOutdated(
                    $"These files are from an earlier run, because the latest run failed. {e.Faults[0]}");
            return new PlannedOutcome(job, folder, Result: null, e.Faults[0]);
        }
    }
}
