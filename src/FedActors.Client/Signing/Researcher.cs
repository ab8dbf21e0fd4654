using System.Text.Json;
using FedActors.Client.JobFiles;
using FedActors.CommandLine.Faults;
using FedActors.Core.Faults;
using FedActors.Core.Studies;
using FedActors.Data.Programs;
using FedActors.Hub.Api;
using FedActors.Hub.Gateway;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Runtime.Api;
using FedActors.Runtime.Membership;
using FedActors.Runtime.Storage;

namespace FedActors.Client.Signing;

/// <summary>
/// What a researcher signs on her own machine and sends to the hub. Her key never leaves the machine.
/// </summary>
/// <exception cref="FaultException">FA-7206: the endpoint has no identity.</exception>
internal sealed class Researcher(HubEndpoint hub, Terminal terminal)
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    // A hub may restart while a job runs.
    private static readonly TimeSpan LongestOutage = TimeSpan.FromMinutes(5);

    private readonly MemberIdentity _person = hub.RequirePerson();

    /// <summary>Reads a study file and its jobs, and signs them.</summary>
    public OperatorRequest.ProposeStudy SignStudy(string file)
    {
        var plan = StudyFile.Read(file, ProgramFiles.DigestOf);
        var study = SignedStudy.Sign(_person.Roster.Federation, plan, _person.Name, _person.SiteKey);
        return new OperatorRequest.ProposeStudy(JsonSerializer.Serialize(study, StudyJson.Options));
    }

    /// <summary>
    /// Signs a job for a study, and submits it. If the job starts from weights of this machine, they follow it.
    /// </summary>
    /// <param name="path">The job's file. The files that it names are looked for beside it.</param>
    /// <param name="text">Null for the text of that file.</param>
    public async Task<(JobAccepted Document, string Text)> SubmitAsync(
        string study, string path, string? text, CancellationToken cancel)
    {
        var signedStudy = await FetchStudyAsync(study, cancel);
        text ??= JobSubmission.ReadText(path);
        if (JobFile.Of(text, path, []).QueryNotice is { } notice)
            terminal.Notes([notice]);
        var submission = JobSubmission.Of(text, path, ProgramFiles.DigestOf).Reading(signedStudy.Plan.Dataset, path);
        var job = SignedJob.Sign(signedStudy.Hash, submission.Text, _person.Name, _person.SiteKey);
        var request = new OperatorRequest.SubmitJob(
            JsonSerializer.Serialize(job, StudyJson.Options), path, WithWeights: submission.Start is not null);
        var (accepted, message) = await OperatorClient.AnswerAsync<JobAccepted>(hub, request, cancel);
        if (submission.Start is not { } start || !accepted.AwaitsWeights)
            return (accepted, message);
        var progress = new TransferProgress(
            "Uploading the start weights", terminal.ProgressText.WriteLine, terminal.Clock);
        await OperatorClient.SendWeightsAsync(hub, accepted.Job, start, progress, cancel);
        return (accepted with { AwaitsWeights = false }, message);
    }

    /// <summary>Submits a job, and shows its progress until it is done.</summary>
    /// <returns>The job's name at the hub.</returns>
    /// <exception cref="FaultException">FA-4003: the job has failed or was aborted.</exception>
    /// <inheritdoc cref="SubmitAsync" path="/param"/>
    public async Task<string> RunAsync(string study, string path, string? text, CancellationToken cancel)
    {
        var submitted = (await SubmitAsync(study, path, text, cancel)).Document;
        var job = submitted.Job;
        terminal.ProgressText.WriteLine(submitted.New
            ? $"Job {job} is submitted."
            : $"Job {job} was submitted earlier. A job runs only once. To ask again, give it another name.");
        try
        {
            var end = await FollowAsync(job, cancel);
            if (end.IsDone)
                return job;
            throw new FaultException(end.ChooseExitCode(), new Fault(JobFaults.JobFailed,
                $"Job '{job}' has {end.Stage}: {end.Reason}", "",
                "Correct the cause, then run the command again. Give the job a new name if you change it, or "
                        + "if the reason asks for one."));
        }
        catch (OperationCanceledException)
        {
            throw new FaultException(new Fault(CommandLineFaults.Interrupted,
                $"The command was interrupted. Job '{job}' goes on at the hub.", "",
                "Run the same command again to get its result, or end the job with 'job abort'."));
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
                await foreach (var reply in OperatorCommands.WatchAsync(hub, job, cancel))
                {
                    awaySince = null;
                    if (reply.Document is JobStatus end)
                        return end;
                    if (reply.Document is not OpenRound && shown.Add(reply.Text))
                        terminal.ProgressText.WriteLine(reply.Text);
                }
            }
            catch (FaultException e) when (e.ExitCode is ExitCode.CannotConnect or ExitCode.NotReady)
            {
                if (awaySince is null)
                    terminal.ProgressText.WriteLine($"{e.Faults[0].What} Trying again.");
                awaySince ??= terminal.Clock.GetTimestamp();
                if (terminal.Clock.GetElapsedTime(awaySince.Value) > LongestOutage)
                    throw;
            }
            await Task.Delay(Pause, terminal.Clock, cancel);
        }
    }

    // The study's hash is computed on this machine. So the hub cannot get a job signed for another study.
    private async Task<SignedStudy> FetchStudyAsync(string name, CancellationToken cancel)
    {
        var shown = await OperatorClient.AskAsync<StudyDetails>(hub, new OperatorRequest.ShowStudy(name), cancel);
        if (shown.Signed.Plan.Name == name)
            return shown.Signed;
        throw new FaultException(new Fault(
            JobFaults.UnknownStudy, "The hub has sent another study.", name, "Tell the federation's office."));
    }
}
