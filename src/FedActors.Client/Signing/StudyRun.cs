using FedActors.Analyses;
using FedActors.Client.Connection;
using FedActors.Client.Faults;
using FedActors.Client.JobFiles;
using FedActors.Client.Results;
using FedActors.Client.Verification;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Studies;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Reports.Cards;
using FedActors.Reports.Manuscripts;

namespace FedActors.Client.Signing;

/// <summary>How a planned job has ended. It has either a result or a fault.</summary>
/// <param name="Job">Its name in the study.</param>
public sealed record PlannedOutcome(string Job, string Folder, JobResult? Result, Fault? Fault)
{
    /// <inheritdoc cref="ReportedJob.Run"/>
    public string Run { get; init; } = "";

    /// <summary>Writes the report of a whole study, with its failed jobs.</summary>
    /// <param name="planned">The planned jobs, as a hospital reads them.</param>
    /// <param name="history">Null for a simulation.</param>
    /// <exception cref="FaultException">FA-3001: a file could not be written.</exception>
    public static void Report(
        StudyPlan study, IEnumerable<StudyJob> planned, IReadOnlyList<PlannedOutcome> outcomes, StudyHistory? history,
        string folder, ProgressLog progress)
    {
        var byHospital = planned.Where(job => job.Limits.ShowsHospitals).Select(job => job.Job.ShortName).ToHashSet();
        var reportedJobs = outcomes.Select(outcome => new ReportedJob(outcome.Job, outcome.Result)
        {
            Fault = outcome.Fault,
            Run = outcome.Run,
            ShowsHospitals = byHospital.Contains(outcome.Job),
        });
        new ResultFolder(folder).WriteStudy(new StudyPaper(study, [.. reportedJobs], history));
        progress.Say($"The study's report is {Path.Combine(folder, ResultFolder.StudyPage)}. "
            + $"{ResultFolder.StudyDocument} and {ResultFolder.StudySupplement} beside it have the same for Word.");
        var results = outcomes.Select(outcome => outcome.Result).OfType<JobResult>().ToList();
        foreach (var trained in outcomes.Where(outcome => outcome.Result?.ModelSha256 is not null))
        {
            var card = ModelCardView.Collect(study, trained.Result!, results, isSimulation: history is null);
            var file = new ResultFolder(folder).WriteStudyCard(trained.Job, card);
            progress.Say($"The model card of job {trained.Job}, with the study's tests of that model, is {file}.");
        }
    }
}

/// <summary>Runs all planned jobs of a study. The hub keeps the jobs, so a second call continues the first.</summary>
public sealed class StudyRun(HubEndpoint hub, ProgressLog progress)
{
    private readonly Researcher _researcher = new(hub, progress);

    /// <summary>Submits all jobs, and writes each result into a folder with the job's name. A job that fails does not
    /// stop the others.</summary>
    /// <exception cref="FaultException">The study is unknown or plans no job, or the hub is away or lies.</exception>
    public async Task<List<PlannedOutcome>> RunAsync(string name, string folder, CancellationToken cancellationToken)
    {
        var study = await _researcher.FetchStudyAsync(name, cancellationToken);
        var planned = study.Plan.Jobs;
        if (planned.IsEmpty)
            throw new FaultException(new Fault(JobFaults.UnknownJob, "The study plans no job.", name,
                "Run your jobs with 'fedactors job run', or plan them with 'fedactors study amend'."));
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
        await ReportAsync(study, outcomes, folder, cancellationToken);
        return outcomes;

        async Task<string> SubmitAsync(CompiledJob job) =>
            (await _researcher.SubmitPlannedAsync(study, job, cancellationToken)).Job;
    }

    /// <summary>Writes the report of a study, with the history that its hospitals have signed.</summary>
    /// <param name="study">As it was when its jobs were submitted.</param>
    /// <exception cref="FaultException">The hub is away or lies, or a file could not be written.</exception>
    public async Task ReportAsync(
        VerifiedStudy study, List<PlannedOutcome> outcomes, string folder, CancellationToken cancellationToken)
    {
        // Only now do the hospitals' timelines have these jobs. If they also have a newer version, the report says so.
        var record = await _researcher.FetchStudyAsync(study.Plan.Name, cancellationToken);
        var history = new StudyHistory(study.Versions, record.Timelines, Identify)
        {
            SubmittedJobs = [.. record.Jobs.Select(job => job.Terms.FullName)],
        };
        var jobs = new StudyReader(AnalysisCatalog.BuiltIn.Create).ReadPlanned(study.Signed).Known;
        PlannedOutcome.Report(study.Plan, jobs, outcomes, history, folder, progress);
    }

    // A new revision, or a column that a dictionary gains, changes the hash of a job, but not its question.
    private static Digest Identify(CompiledJob job, StudyPlan study)
    {
        try
        {
            var trimmed = UsedColumns.Keep(job, study, AnalysisCatalog.BuiltIn);
            return JobContext.Read(trimmed).WithoutRevision().Compile().Hash;
        }
        catch (FaultException)
        {
            // This program cannot read the job of an earlier version. So the job counts as changed.
            return job.Hash;
        }
    }

    // An absent or a lying hub stops the whole command.
    private static bool IsFaultOfJob(FaultException failure) => failure.ExitCode != ExitCode.CannotConnect
        && !failure.Faults[0].Number.IsAnyOf(StudyFaults.SignatureWrong, ClientFaults.StudyGoesBack);

    private async Task<PlannedOutcome> FinishAsync(
        string job, Task<string> submission, string parent, CancellationToken cancellationToken)
    {
        var folder = Path.Combine(parent, job);
        var name = "";
        try
        {
            name = await submission;
            progress.Detail($"Waiting for job {name}.");
            await _researcher.AwaitEndAsync(name, cancellationToken);
            var result = await ResultExport.ExportAsync(hub, name, folder, progress, cancellationToken);
            return new PlannedOutcome(job, folder, result, Fault: null) { Run = name };
        }
        catch (FaultException e) when (IsFaultOfJob(e))
        {
            if (Directory.Exists(folder))
                new ResultFolder(folder)
                    .MarkOutdated($"These files are of an earlier run. The last one failed. {e.Faults[0]}");
            return new PlannedOutcome(job, folder, Result: null, e.Faults[0]) { Run = name };
        }
    }
}
