using System.Collections.Immutable;
using FedActors.Hub.Faults;
using FedActors.Hub.Scheduling;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Commands;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Studies;
using static FedActors.Infrastructure.Commands.OperatorRequest;

namespace FedActors.Hub.Api;

/// <summary>
/// Delivers to a researcher the results that the hospitals have encrypted for them, none of which the hub can read.
/// </summary>
public static class JobResults
{
    /// <summary>The weights of a job's result, under the result's key.</summary>
    /// <exception cref="FaultException">The job has no model, or the hub has deleted or cannot read its copy.
    /// </exception>
    public static async Task<ByteString> ExportModelAsync(
        OperatorHub hub, string name, CancellationToken cancellationToken)
    {
        var job = await hub.GetJobAsync(name, cancellationToken);
        if (await hub.FindResultAsync(job, cancellationToken) is not { Model: { Length: > 0 } model })
            throw new FaultException(new Fault(HubFaults.NothingCommitted,
                $"Job '{job.Name}' has released no model.", name, "Use 'job export' to get its result."));
        // A small model stays in the journal, but it is useless without its network.
        var hasNetwork = job.Signed.Terms.FindFile(AttachedFile.Network) is not null;
        if (job.Scheduled.IsModelDeleted && (model.IsLarge || hasNetwork))
            throw CreateModelDeletedException(job.Name,
                "Use a folder that was exported earlier. 'job export' without --out still prints the result.");
        return (await hub.LoadAsync(model, cancellationToken)).Bytes;
    }

    /// <summary>Notes that the caller has saved the job's model, so the hub's copy is no longer the only one.</summary>
    /// <exception cref="FaultException">The caller has no such job.</exception>
    public static async Task<SchedulerProtocol.CommandAccepted> ConfirmExportAsync(
        OperatorHub hub, string name, CancellationToken cancellationToken)
    {
        var job = await hub.GetJobAsync(name, cancellationToken);
        return await hub.AskAsync<SchedulerProtocol.CommandAccepted>(
            new SchedulerProtocol.ConfirmExport(job.Name), cancellationToken);
    }

    internal static async Task<HubReply> ListProgressAsync(
        OperatorHub hub, ListLetters request, CancellationToken cancellationToken)
    {
        var view = await hub.GetJobAsync(request.Name, cancellationToken);
        var job = view.Scheduled;
        var records = await hub.GetRecordsAsync(view, cancellationToken);
        var reports = records.Progress.Where(progress => progress.Round == 0 || progress.Round > request.After)
            .Select(
                encryptedProgress => encryptedProgress with { Boxes = SelectOwn(encryptedProgress.Boxes, hub.Caller) });
        return new SealedLetters(job.Signed, records.Committed.Length, !job.Signers.IsEmpty, [.. reports]);
    }

    internal static async Task<HubReply> ExportAsync(
        OperatorHub hub, ExportJob request, CancellationToken cancellationToken)
    {
        var job = await hub.GetJobAsync(request.Name, cancellationToken);
        if (job.Scheduled.Signers.IsEmpty)
            job = await AwaitNewestModelAsync(hub, job, cancellationToken);
        var result = await hub.FindResultAsync(job, cancellationToken)
            ?? throw new FaultException(new Fault(SumFaults.ResultHeld,
            $"The hospitals have not released the newest model of job '{job.Name}'.", "",
            "'rounds explain' lists the hospitals that are missing. Export the job again when they are connected."));

        var sealedResult =
            result.Result with { Content = await hub.LoadAsync(result.Result.Content, cancellationToken) };
        var own = result with
        {
            Result = sealedResult,
            Boxes = await FindWrappedKeysAsync(hub, job.Name, result, cancellationToken),
            Model = result.Model.WithoutBytes(),
        };
        var study = (await hub.GetViewAsync(cancellationToken))
            .Studies.First(signedStudy => signedStudy.Hash == job.Signed.Study);
        return new SealedExport(study, job.Signed, own);
    }

    /// <inheritdoc cref="JobStatus.UnfinishedStart"/>
    internal static string? FindUnfinishedStart(SchedulerProtocol.View view, SchedulerProtocol.JobView job)
    {
        var earlier = view.Jobs.FirstOrDefault(jobView => jobView.Name == job.Signed.Terms.EarlierJob);
        return earlier is { Stage: JobStage.Aborted or JobStage.Failed } ? earlier.Scheduled.Name : null;
    }

    private static FaultException CreateModelDeletedException(string job, string fix) => new(new Fault(
        HubFaults.ModelDeleted,
        $"The hub has deleted the model of job '{job}', because its study ended over {ModelRetention.Period.Days} "
            + "days ago.", "", fix));

    private static ImmutableArray<WrappedKey> SelectOwn(ImmutableArray<WrappedKey> wrappedKeys, Caller caller) =>
        wrappedKeys.RemoveAll(wrappedKey => wrappedKey.Reader != caller.Key);

    // A key that is newer than the result has no wrapped key yet.
    private static async Task<ImmutableArray<WrappedKey>> FindWrappedKeysAsync(
        OperatorHub hub, string job, ReleasedResult result, CancellationToken cancellationToken)
    {
        if (SelectOwn(result.Boxes, hub.Caller) is [_, ..] known)
            return known;
        var wanted = new SchedulerProtocol.WrappedKeysRequested(job, result.Result.ComputeHash(), hub.Caller.Key);
        if ((await hub.AskAsync<SchedulerProtocol.WrappedKeys>(wanted, cancellationToken)).All is [_, ..] wrappedKeys)
            return wrappedKeys;
        throw new FaultException(new Fault(JobFaults.KeyNotApproved,
            $"No hospital has encrypted the result of job '{job}' to your key.", "",
            "A hospital that has signed the result must be connected, and its officer must have approved your key. "
                + "If the study has ended, ask another researcher in the study for the result."));
    }

    private static async Task<SchedulerProtocol.JobView> AwaitNewestModelAsync(
        OperatorHub hub, SchedulerProtocol.JobView job, CancellationToken cancellationToken)
    {
        var name = job.Name;
        var hasModel = !job.Signed.Outline.IsExact && await hub.HasTrainedAsync(job, cancellationToken);
        if (!job.Stage.IsOver() && !job.Scheduled.WantsNewestModel)
            throw new FaultException(new Fault(HubFaults.NothingCommitted, $"Job '{name}' has not ended.", name,
                hasModel && !job.HidesRounds
                    ? "Wait for it to finish. To get its newest model now, run 'job abort' first."
                    : "Wait for it to finish."));
        if (!hasModel)
            throw new FaultException(new Fault(HubFaults.NothingCommitted,
                $"Job '{name}' ended without a result.", name, "Run 'job show' to see why."));
        if (job.Scheduled.IsModelDeleted)
            throw CreateModelDeletedException(name, "To train it again, propose a new study.");

        await hub.AskAsync<SchedulerProtocol.CommandAccepted>(
            new SchedulerProtocol.NewestModelRequested(name), cancellationToken);
        while ((job = await hub.GetJobAsync(name, cancellationToken)).Scheduled.WantsNewestModel)
            await hub.WaitForUpdatesAsync(name, cancellationToken);
        return job;
    }
}
