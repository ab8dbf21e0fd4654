using System.Text.Json;
using FedActors.Analyses;
using FedActors.Client.Connection;
using FedActors.Client.JobFiles;
using FedActors.Client.Results;
using FedActors.Core.Studies;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Runtime.Api;
using FedActors.Runtime.Commands;
using FedActors.Runtime.Membership;
using FedActors.Runtime.Storage;

namespace FedActors.Client.Signing;

/// <summary>
/// What a researcher signs on her own machine and sends to the hub. Her key never leaves the machine.
/// </summary>
/// <exception cref="FaultException">FA-7206: the endpoint has no identity.</exception>
public sealed class Researcher(HubEndpoint hub, ProgressLog progress)
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    // A hub may restart while a job runs.
    private static readonly TimeSpan LongestOutage = TimeSpan.FromMinutes(5);

    private readonly MemberIdentity _person = hub.RequirePerson();

    /// <summary>Reads a study file and its jobs, and signs them.</summary>
    public OperatorRequest.ProposeStudy SignStudy(string file)
    {
        var plan = StudyFile.Read(file);
        var study = SignedStudy.Sign(_person.Roster.Federation, plan, _person.Name, _person.SiteKey);
        CheckPlanned(study);
        return new OperatorRequest.ProposeStudy(JsonSerializer.Serialize(study, StudyJson.Options));
    }

    /// <summary>
    /// Signs a job for a study, and submits it. If the job starts from weights of this machine, they follow it.
    /// </summary>
    /// <param name="path">The job's file. The files that it names are looked for beside it.</param>
    public async Task<(JobAccepted Document, string Text)> SubmitAsync(
        string study, string path, CancellationToken cancel)
    {
        var shown = await FetchStudyAsync(study, cancel);
        var file = await OpenJobAsync(path, study, cancel);
        if (file.QueryNotice is { } notice)
            progress.Note(notice);
        var submission = JobSubmission.Prepare(file, shown.Signed.Plan, shown.Signed.Hash);
        if (submission.ShowsModel)
            progress.Note("The job brings a model from this machine. The hub can read it.");
        var job = Sign(submission.Job, shown, path);
        var request = new OperatorRequest.SubmitJob(
            JsonSerializer.Serialize(job, StudyJson.Options), path, WithWeights: submission.Start is not null);
        var (accepted, message) = await OperatorClient.AnswerAsync<JobAccepted>(hub, request, cancel);
        if (submission.Start is not { } start || !accepted.AwaitsWeights)
            return (accepted, message);
        var upload = progress.FollowTransfer("Uploading the start weights");
        await OperatorClient.SendWeightsAsync(hub, accepted.Job, start, upload, cancel);
        return (accepted with { AwaitsWeights = false }, message);
    }

    /// <summary>Shows the progress of a submitted job until it is done.</summary>
    /// <exception cref="FaultException">The fault with which the job has failed or was aborted.</exception>
    public async Task AwaitAsync(JobAccepted submitted, CancellationToken cancel)
    {
        progress.Say(submitted.New
            ? $"Job {submitted.Job} is submitted."
            : $"Job {submitted.Job} was submitted earlier. A job runs only once. To ask again, give it another name.");
        RequireDone(await FollowAsync(submitted.Job, cancel));
    }

    /// <summary>Passes the fault of a job on, with its remedy and its exit code.</summary>
    /// <param name="end">The status of a job that has ended.</param>
    /// <exception cref="FaultException">The job is not done.</exception>
    public static void RequireDone(JobStatus end)
    {
        if (end.IsDone)
            return;
        throw new FaultException(end.Fault?.ToFault() ?? new Fault(JobFaults.JobFailed,
            $"Job '{end.Name}' has {end.Stage}: {end.Reason}", "", "'fedactors job show' says more."));
    }

    // The hub cannot read a job. So this program finds its faults before any officer sees it.
    private static void CheckPlanned(SignedStudy study)
    {
        var planned = new StudyReader(AnalysisCatalog.BuiltIn.Create).ReadPlanned(study);
        foreach (var job in planned.Known)
        {
            if (job.Run.FindFaults(study.Plan.Hospitals, $"job {job.Job.ShortName}") is [_, ..] faults)
                throw new FaultException(faults);
        }
    }

    private SignedJob Sign(CompiledJob job, StudyDetails study, string path)
    {
        var run = new StudyReader(AnalysisCatalog.BuiltIn.Create).ReadJob(study.Signed, job, path).Run;
        if (run.FindFaults([.. study.Signed.Plan.Hospitals.Where(_person.Roster.Contains)], path) is [_, ..] faults)
            throw new FaultException(faults);

        // A job that is submitted again must stay the same. Each hospital checks this term against its own policy.
        var earlier = study.Jobs.FirstOrDefault(known => known.Name == job.Terms.FullName);
        var needsAll = !run.Job.HasNoise && (earlier?.NeedsAll ?? study.NeedsAll);
        return new SignedJob(study.Signed.Hash, job, run.Outline, needsAll, _person.Name).SignedBy(_person.SiteKey);
    }

    // If model.from names a job of the study instead of a folder, the checks need that job's result.
    private async Task<JobFile> OpenJobAsync(string path, string study, CancellationToken cancel)
    {
        if (JobFile.FindTestedJob(path) is not { } earlier)
            return JobFile.Open(path, []);
        var folder = Directory.CreateTempSubdirectory("fedactors-model-").FullName;
        try
        {
            await ResultExport.ExportAsync(hub, $"{study}.{earlier}", folder, progress with { Say = _ => { } }, cancel);
            return JobFile.Open(path, [new("job.model.from", JsonSerializer.Serialize(folder))]);
        }
        catch (FaultException e) when (e.Faults[0].Number == JobFaults.UnknownJob)
        {
            throw new FaultException(new Fault(JobFaults.NoModelToStartFrom,
                $"'{earlier}' is neither a folder beside the job file nor a job of the study.",
                $"{path}: job.model.from", "Name a job that is done, or the folder of a result."));
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    // Returns the job's status at its end.
    private async Task<JobStatus> FollowAsync(string job, CancellationToken cancel)
    {
        var shown = new HashSet<string>();
        long? awaySince = null;
        while (true)
        {
            try
            {
                await foreach (var reply in OperatorClient.WatchAsync(hub, job, cancel))
                {
                    awaySince = null;
                    if (reply.Document is JobStatus end)
                        return end;
                    if (reply.Document is not OpenRound && shown.Add(reply.Text))
                        progress.Say(reply.Text);
                }
            }
            catch (FaultException e) when (e.ExitCode is ExitCode.CannotConnect or ExitCode.NotReady)
            {
                if (awaySince is null)
                    progress.Say($"{e.Faults[0].What} Trying again.");
                awaySince ??= progress.Clock.GetTimestamp();
                if (progress.Clock.GetElapsedTime(awaySince.Value) > LongestOutage)
                    throw;
            }
            await Task.Delay(Pause, progress.Clock, cancel);
        }
    }

    // The study's hash is computed on this machine. So the hub cannot get a job signed for another study.
    private async Task<StudyDetails> FetchStudyAsync(string name, CancellationToken cancel)
    {
        var shown = await OperatorClient.AskAsync<StudyDetails>(hub, new OperatorRequest.ShowStudy(name), cancel);
        if (shown.Signed.Plan.Name == name)
            return shown;
        throw new FaultException(new Fault(
            JobFaults.UnknownStudy, "The hub has sent another study.", name, "Tell the federation's office."));
    }
}
