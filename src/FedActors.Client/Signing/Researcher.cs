using System.Collections.Immutable;
using System.Text.Json;
using FedActors.Analyses;
using FedActors.Client.Connection;
using FedActors.Client.Faults;
using FedActors.Client.JobFiles;
using FedActors.Client.Results;
using FedActors.Client.Verification;
using FedActors.Core.Studies;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Commands;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Monitoring;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Reports.Studies;

namespace FedActors.Client.Signing;

/// <summary>Signs studies and jobs on the researcher's machine, and sends them to the hub. The private key never leaves
/// the machine.</summary>
/// <exception cref="FaultException">FA-7206: the endpoint has no identity.</exception>
public sealed class Researcher(HubEndpoint hub, ProgressLog progress)
{
    private static readonly TimeSpan ReconnectDelay = TimeSpan.FromSeconds(1);

    // A hub may restart while a job runs.
    private static readonly TimeSpan MaxOutage = TimeSpan.FromMinutes(5);

    private readonly MemberIdentity _person = hub.RequirePerson();

    /// <summary>The analyses that the researcher's jobs can use.</summary>
    public AnalysisCatalog Analyses { get; init; } = AnalysisCatalog.BuiltIn;

    /// <summary>Reads a study file and its jobs, and signs them. A version from the identity folder is signed already,
    /// and is sent as it is.</summary>
    public OperatorRequest.ProposeStudy SignStudy(string file)
    {
        if (!file.EndsWith(LocalStudyStore.SignedExtension, StringComparison.Ordinal))
            return Sign(StudyFile.Read(file, Analyses, progress.Note));
        try
        {
            var signed = JsonSerializer.Deserialize<SignedStudy>(File.ReadAllText(file), StudyJson.Options);
            return CreateProposal(signed ?? throw new JsonException());
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException)
        {
            throw new FaultException(new Fault(ClientFaults.JobFileMissing,
                "The file is missing, or does not contain a signed version of a study.", file,
                "Specify the file named in error FA-8216. Each machine that has seen the version has a copy."));
        }
    }

    /// <summary>Signs a study file as the next version of its study. If the newest version has this content and this
    /// reason already, the request repeats that version.</summary>
    /// <exception cref="FaultException">FA-8130: the file changes nothing.</exception>
    public Task<OperatorRequest.ProposeStudy> SignAmendmentAsync(
        string file, string reason, CancellationToken cancellationToken) =>
        SignAmendmentAsync(begun => ReadStudy(file, begun), file, reason, cancellationToken);

    /// <summary>Says what the planned jobs will cost, and checks that the hospitals can pay for them.</summary>
    /// <exception cref="FaultException">A hospital would refuse a planned job for lack of privacy budget.</exception>
    public async Task CheckBudgetsAsync(OperatorRequest.ProposeStudy proposal, CancellationToken cancellationToken)
    {
        var signed = JsonSerializer.Deserialize<SignedStudy>(proposal.Signed, StudyJson.Options)!;
        var plan = signed.Plan;
        if (plan.Budget is null || plan.IsRetracted)
            return;
        var jobs = new StudyReader(Analyses.Create).ReadPlanned(signed).Known.RemoveAll(job => !job.HasNoise);
        if (jobs.IsEmpty)
            return;
        var request = new OperatorRequest.ShowDataset(plan.Dataset, string.Join(',', plan.Hospitals));
        var dataset = await TryAskAsync(
            OperatorClient.AskAsync<DatasetDetails>(hub, request, cancellationToken), JobFaults.DatasetUnavailable);
        var earlier = hub.StudyStore!.FindFirstVersion(plan.Name) is null
            ? null
            : await TryAskAsync(
                FetchStudyAsync(plan.Name, cancellationToken), JobFaults.UnknownStudy, ClientFaults.StudyGoesBack);
        var check = new BudgetCheck(plan, jobs, dataset, earlier);
        var faults = check.FindFaults().ToList();
        // A spent budget must not block an amendment that only removes a person, for example.
        if (faults.Count > 0 && check.AddsJobs)
            throw new FaultException(faults);
        foreach (var note in faults.Count > 0 ? faults.Select(fault => fault.What) : check.ListNotes())
            progress.Note(note);
    }

    /// <summary>Reads a study file. A second reading, for the jobs that have begun, repeats no note.</summary>
    internal StudyPlan ReadStudy(string file, ImmutableArray<CompiledJob> begun) =>
        StudyFile.Read(file, Analyses, begun.IsEmpty ? progress.Note : null, begun);

    /// <param name="compile">Compiles the study, given the planned jobs that may have begun.</param>
    internal async Task<OperatorRequest.ProposeStudy> SignAmendmentAsync(
        Func<ImmutableArray<CompiledJob>, StudyPlan> compile, string file, string reason,
        CancellationToken cancellationToken)
    {
        var plan = compile([]);
        var study = await FetchStudyAsync(plan.Name, cancellationToken);
        var newest = study.Signed;
        var begun = study.Plan.Jobs.RemoveAll(
            job => study.FindSubmission(job) is not { Outline.HasNoise: true } run || !study.MayHaveBegun(run));
        if (!begun.IsEmpty)
            plan = compile(begun);
        plan = plan with { Jobs = KnownJobs.Recognise(plan.Jobs, study) };
        var unchanged = newest with { Plan = plan with { Version = newest.Plan.Version, Reason = newest.Plan.Reason } };
        if (unchanged.Hash != newest.Hash)
            return Sign(plan with { Version = newest.Plan.Version + 1, Reason = reason });
        if (newest.Plan.Reason == reason && newest.Author == _person.Name)
            return Sign(unchanged.Plan);
        throw new FaultException(new Fault(StudyFaults.AmendmentImpossible,
            $"The study is unchanged from version {newest.Plan.Version}.", file, "Change it first."));
    }

    /// <summary>Signs the version that ends a study.</summary>
    public async Task<OperatorRequest.ProposeStudy> SignRetractionAsync(
        string name, CancellationToken cancellationToken)
    {
        var newest = (await FetchStudyAsync(name, cancellationToken)).Signed.Plan;
        if (newest.IsRetracted)
            throw new FaultException(
                new Fault(StudyFaults.StudyEnded, newest.DescribeEnd(), name, "There is nothing left to do."));
        return SignProposal(
            newest with { Version = newest.Version + 1, Reason = "The study is retracted.", IsRetracted = true });
    }

    /// <summary>Signs a job for a study, submits it, and uploads its files.</summary>
    /// <param name="path">The job's file. The files that it names are looked for beside it.</param>
    public async Task<Submitted> SubmitAsync(string study, string path, CancellationToken cancellationToken)
    {
        var verifiedStudy = await FetchStudyAsync(study, cancellationToken);
        return await SubmitAsync(
            verifiedStudy, await PrepareAsync(JobSource.Read(path), verifiedStudy, cancellationToken), path,
            cancellationToken);
    }

    /// <summary>Compiles a job for a study.</summary>
    internal async Task<JobSubmission> PrepareAsync(
        JobSource source, VerifiedStudy study, CancellationToken cancellationToken)
    {
        var file = await OpenJobAsync(source, study.Plan, cancellationToken);
        if (file.QueryNotice is { } notice)
            progress.Note(notice);
        foreach (var note in file.ListNotes())
            progress.Note(note);
        var submission = JobSubmission.Prepare(file, study.Plan, study.Signed.Federation);
        if (file.Finished is { IsSimulated: true } || file.Compared is { IsSimulated: true })
            progress.Note("The job evaluates the fixed model of a simulation instead of a model from this study.");
        if (submission.ShowsModel)
            progress.Note("The job uploads a model from this machine, which the hub can read.");
        return submission;
    }

    /// <summary>Submits a job as the study has planned it. The hub has its files already.</summary>
    public async Task<JobAccepted> SubmitPlannedAsync(
        VerifiedStudy study, CompiledJob job, CancellationToken cancellationToken) =>
        (await SubmitAsync(study, new JobSubmission(job), job.Terms.Name, cancellationToken)).Document;

    /// <summary>Shows the progress of a submitted job until it is done.</summary>
    /// <exception cref="FaultException">The fault with which the job has failed or was aborted.</exception>
    public Task AwaitAsync(JobAccepted submitted, CancellationToken cancellationToken)
    {
        progress.Detail(submitted.New
            ? $"Submitted job {submitted.Job}."
            : $"Job {submitted.Job} was submitted earlier, so this command follows that run. A job runs only once.");
        return AwaitEndAsync(submitted.Job, cancellationToken);
    }

    /// <inheritdoc cref="AwaitAsync"/>
    public async Task AwaitEndAsync(string job, CancellationToken cancellationToken) =>
        RequireDone(await FollowAsync(job, cancellationToken));

    /// <inheritdoc cref="OperatorClient.FetchStudyAsync"/>
    public Task<VerifiedStudy> FetchStudyAsync(string name, CancellationToken cancellationToken) =>
        OperatorClient.FetchStudyAsync(hub, name, cancellationToken);

    /// <summary>Throws the fault of a failed job, with its remedy and exit code.</summary>
    /// <param name="finalStatus">The status of a job that has ended.</param>
    /// <exception cref="FaultException">The job is not done.</exception>
    public static void RequireDone(JobStatus finalStatus)
    {
        if (finalStatus.IsDone)
            return;
        throw new FaultException(finalStatus.Fault?.ToFault() ?? new Fault(JobFaults.JobFailed,
            $"{UnverifiedReply.SentencePrefix}Job '{finalStatus.Name}' has {finalStatus.Stage}: {finalStatus.Reason}",
            "",
            "Run 'fedactors job show' for details."));
    }

    internal OperatorRequest.ProposeStudy Sign(StudyPlan plan)
    {
        if (plan.Version == 1
            && StudyRules.CheckCase(plan.Name, hub.StudyStore!.ListStudies(), "study.name") is { } caseConflict)
            throw new FaultException(caseConflict);
        if (plan.Version == 1 && hub.StudyStore!.FindFirstVersion(plan.Name) is { } proposed)
            plan = plan with { Jobs = KnownJobs.Recognise(plan.Jobs, proposed.Plan) };
        var planned = StudyFile.Check(plan, Analyses);
        progress.Note(StudyAccess.Derive(plan, planned, StudyAccess.LowestMinCount).DescribeForResearcher());
        return SignProposal(plan);
    }

    private static async Task<T?> TryAskAsync<T>(Task<T> question, params FaultNumber[] absent) where T : class
    {
        try
        {
            return await question;
        }
        catch (FaultException e) when (absent.Contains(e.Faults[0].Number))
        {
            return null;
        }
    }

    private OperatorRequest.ProposeStudy SignProposal(StudyPlan plan) =>
        CreateProposal(SignedStudy.Sign(_person.Roster.Federation, plan, _person.Name, _person.SiteKey));

    private static OperatorRequest.ProposeStudy CreateProposal(SignedStudy study) =>
        new(JsonSerializer.Serialize(study, StudyJson.Options)) { Files = [.. study.Plan.ListFiles()] };

    internal async Task<Submitted> SubmitAsync(
        VerifiedStudy study, JobSubmission submission, string path, CancellationToken cancellationToken)
    {
        var known = KnownJobs.Recognise(submission.Compiled, study);
        var job = Sign(PlannedRuns.Choose(known, study, progress), study, path);
        var request = new OperatorRequest.SubmitJob(
            JsonSerializer.Serialize(job, StudyJson.Options), path, study.GetUnverifiedEndCount(job.Terms.FullName))
        {
            Files = [.. submission.Files.Intersect(job.Terms.Files)],
        };
        var reply = await OperatorClient.RunSingleAsync(hub, request, cancellationToken);
        var accepted = (JobAccepted)reply.Document;
        if (study.DescribeReview(accepted.Job) is { } review)
            progress.Note(review);
        return new Submitted(accepted, reply.Text, reply.UnverifiedNotice);
    }

    private SignedJob Sign(CompiledJob job, VerifiedStudy study, string path)
    {
        var names = study.Jobs.Select(existingJob => existingJob.Terms.Name);
        if (StudyRules.CheckCase(job.Terms.Name, names, $"{path}: job.name") is { } caseConflict)
            throw new FaultException(caseConflict);
        var run = new StudyReader(Analyses.Create).ReadJob(study.Signed, job, path).Run;
        new RequestCostCheck(Analyses, ThreadClock.Limit).Read(study.Signed, job);
        if (run.FindFaults([.. study.Plan.Hospitals.Where(_person.Roster.Contains)], path) is [_, ..] faults)
            throw new FaultException(faults);

        // A job that is submitted again must stay the same. Each hospital checks these terms against its own records.
        var earlier = study.FindSubmission(job);
        var version = earlier?.Study ?? study.Signed.Hash;
        var needsAll = earlier?.NeedsAll ?? run.NeedsAll(study.Plan.Hospitals);
        var signed = new SignedJob(version, job, earlier?.Outline ?? run.Outline, needsAll, _person.Name)
        {
            Snapshots = [.. study.Snapshots.Where(snapshot => snapshot.Name.Number > 1)],
        };
        return signed.SignedBy(_person.SiteKey);
    }

    // If model.from names a job of the study instead of a folder, the checks need that job's result.
    private async Task<JobFile> OpenJobAsync(JobSource source, StudyPlan study, CancellationToken cancellationToken)
    {
        if (source.FindEvaluatedJob() is not { } earlier)
            return source.Open(study, Analyses);
        if (study.Jobs.Any(job => job.Terms.Name == source.FindName() && job.Terms.StartFrom == earlier))
            return source.Open(study, Analyses);
        var folder = Directory.CreateTempSubdirectory("fedactors-model-").FullName;
        try
        {
            await ResultExport.ExportAsync(
                hub, $"{study.Name}.{earlier}", folder, progress with { WriteLine = _ => { } }, cancellationToken);
            return source.Set(JobSource.ModelKey, JsonSerializer.Serialize(folder)).Open(study, Analyses);
        }
        catch (FaultException e) when (e.Faults[0].Number == JobFaults.UnknownJob)
        {
            throw new FaultException(new Fault(JobFaults.NoModelToStartFrom,
                $"'{earlier}' is neither a folder beside the job file nor a job of the study.",
                $"{source.Path}: job.model.from", "Specify a finished job or a result folder."));
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    // Returns the job's status at its end.
    private async Task<JobStatus> FollowAsync(string job, CancellationToken cancellationToken)
    {
        var watchFilter = new JobWatchFilter(progress);
        long? unreachableSince = null;
        while (true)
        {
            try
            {
                await foreach (var reply in OperatorClient.WatchAsync(hub, job, cancellationToken))
                {
                    unreachableSince = null;
                    if (reply.Document is JobStatus finalStatus)
                        return finalStatus;
                    if (reply.Progress is { } update)
                        watchFilter.Report(update, (CommittedRound)reply.Document);
                    else
                        watchFilter.Report(reply.Document, reply.Text);
                }
            }
            catch (FaultException e) when (e.ExitCode is ExitCode.CannotConnect or ExitCode.NotReady)
            {
                if (unreachableSince is null)
                    progress.WriteLine($"{e.Faults[0].What} Trying again.");
                unreachableSince ??= progress.Clock.GetTimestamp();
                if (progress.Clock.GetElapsedTime(unreachableSince.Value) > MaxOutage)
                    throw;
            }
            await Task.Delay(ReconnectDelay, progress.Clock, cancellationToken);
        }
    }
}

/// <summary>The hub's answer to a submitted job.</summary>
/// <inheritdoc cref="VerifiedReply" path="/param"/>
public sealed record Submitted(JobAccepted Document, string Text, string? UnverifiedNotice);
