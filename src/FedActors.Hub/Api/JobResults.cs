using System.Collections.Immutable;
using FedActors.Hub.Faults;
using FedActors.Hub.Scheduling;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Studies;
using FedActors.Runtime.Api;
using FedActors.Runtime.Commands;
using static FedActors.Runtime.Commands.OperatorRequest;

namespace FedActors.Hub.Api;

/// <summary>Hands a researcher what the hospitals have encrypted to her. The hub can read none of it.</summary>
public static class JobResults
{
    /// <summary>The weights of a job's result, under the result's key.</summary>
    /// <exception cref="FaultException">The job has no model, or the hub cannot read its copy.</exception>
    public static async Task<ByteString> ExportModelAsync(OperatorHub hub, string name, CancellationToken cancel)
    {
        var job = await hub.JobAsync(name, cancel);
        if (await hub.FindResultAsync(job, cancel) is not { Model: { Length: > 0 } model })
            throw new FaultException(new Fault(HubFaults.NothingCommitted,
                $"Job '{job.Job.Name}' has released no model.", name, "'job export' gives its result."));
        return (await hub.LoadAsync(model, cancel)).Bytes;
    }

    internal static async Task<HubReply> ListLettersAsync(
        OperatorHub hub, ListLetters request, CancellationToken cancel)
    {
        var view = await hub.JobAsync(request.Name, cancel);
        var job = view.Job;
        var records = await hub.RecordsAsync(view, cancel);
        var letters = records.Letters.Where(letter => letter.Round == 0 || letter.Round > request.After)
            .Select(letter => letter with { Boxes = SelectOwn(letter.Boxes, hub.Caller) });
        return new SealedLetters(job.Signed, records.Committed.Length, !job.Signers.IsEmpty, [.. letters]);
    }

    internal static async Task<HubReply> ExportAsync(OperatorHub hub, ExportJob request, CancellationToken cancel)
    {
        var job = await hub.JobAsync(request.Name, cancel);
        if (job.Job.Signers.IsEmpty)
            job = await AwaitNewestModelAsync(hub, job, cancel);
        var result = await hub.FindResultAsync(job, cancel) ?? throw new FaultException(new Fault(SumFaults.ResultHeld,
            $"The hospitals have not released the newest model of job '{job.Job.Name}'.", "",
            "'rounds explain' names the hospitals that are missing. Export the job again when they are connected."));

        var sealedResult = result.Result with { Content = await hub.LoadAsync(result.Result.Content, cancel) };
        var own = result with
        {
            Result = sealedResult,
            Boxes = await FindBoxesAsync(hub, job.Job.Name, result, cancel),
            Model = result.Model.WithoutBytes(),
        };
        var study = (await hub.ViewAsync(cancel)).Studies.First(one => one.Hash == job.Job.Signed.Study);
        return new SealedExport(study, job.Job.Signed, own);
    }

    /// <inheritdoc cref="JobStatus.UnfinishedStart"/>
    internal static string? FindUnfinishedStart(SchedulerProtocol.View view, SchedulerProtocol.JobView job)
    {
        var earlier = view.Jobs.FirstOrDefault(one => one.Job.Name == job.Job.Signed.Job.Terms.EarlierJob);
        return earlier is { Stage: JobStage.Aborted or JobStage.Failed } ? earlier.Job.Name : null;
    }

    private static ImmutableArray<ReaderBox> SelectOwn(ImmutableArray<ReaderBox> boxes, Caller caller) =>
        boxes.RemoveAll(box => box.Reader != caller.Key);

    // A key that is newer than the result has no box yet.
    private static async Task<ImmutableArray<ReaderBox>> FindBoxesAsync(
        OperatorHub hub, string job, ReleasedResult result, CancellationToken cancel)
    {
        if (SelectOwn(result.Boxes, hub.Caller) is [_, ..] known)
            return known;
        var wanted = new SchedulerProtocol.BoxesWanted(job, result.Result.Name(), hub.Caller.Key);
        if ((await hub.AskAsync<SchedulerProtocol.Boxes>(wanted, cancel)).All is [_, ..] boxes)
            return boxes;
        throw new FaultException(new Fault(JobFaults.KeyNotApproved,
            $"No hospital has encrypted the result of job '{job}' to your key.", "",
            "A hospital that has signed the result must be connected, and its officer must have approved your key. "
                + "If the study has ended, ask another person of the study for the result."));
    }

    private static async Task<SchedulerProtocol.JobView> AwaitNewestModelAsync(
        OperatorHub hub, SchedulerProtocol.JobView job, CancellationToken cancel)
    {
        var name = job.Job.Name;
        var hasModel = !job.Job.Signed.Outline.IsExact && await hub.HasTrainedAsync(job, cancel);
        if (!job.Stage.IsOver() && !job.Job.WantsNewestModel)
            throw new FaultException(new Fault(HubFaults.NothingCommitted, $"Job '{name}' has not ended.", name,
                hasModel && !job.HidesRounds
                    ? "Wait for its end. To get its newest model now, run 'job abort' first."
                    : "Wait for its end."));
        if (!hasModel)
            throw new FaultException(new Fault(HubFaults.NothingCommitted,
                $"Job '{name}' has ended before it had a result.", name, "'job show' says why."));

        await hub.AskAsync<SchedulerProtocol.CommandAccepted>(new SchedulerProtocol.NewestModelWanted(name), cancel);
        while ((job = await hub.JobAsync(name, cancel)).Job.WantsNewestModel)
            await hub.AwaitNewsAsync(name, cancel);
        return job;
    }
}
