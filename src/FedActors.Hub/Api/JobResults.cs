using System.Collections.Immutable;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json.Nodes;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Hub.Adding;
using FedActors.Hub.Faults;
using FedActors.Hub.Jobs;
using FedActors.Hub.Scheduling;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Studies;
using FedActors.Runtime.Api;
using static FedActors.Runtime.Commands.OperatorRequest;

namespace FedActors.Hub.Api;

/// <summary>Reads a job's result and model at the hub, also before the job is done.</summary>
public static class JobResults
{
    // Null if the job gives no reason to doubt its result.
    internal static async Task<string?> FindWarningAsync(
        OperatorHub hub, SchedulerProtocol.JobView job, JobProtocol.JobRecords records, CancellationToken cancel)
    {
        var result = await DescribeAsync(hub, job, records.Committed, cancel);
        return result is { Warnings.IsEmpty: false } ? string.Join('\n', result.Warnings) : null;
    }

    // The stored result. An unfinished job gets a summary of its rounds of training, or null if it has none.
    internal static async Task<JobResult?> DescribeAsync(
        OperatorHub hub, SchedulerProtocol.JobView job, ImmutableArray<RoundRecord> rounds, CancellationToken cancel)
    {
        if (!hub.Caller.MayReadResults)
            return null;
        var result = await hub.ResultAsync(job, cancel);
        if (result is null && job.Run is { } run && rounds.Any(round => round.Iteration > 0))
            result = Summarise(run, job.Job, rounds);
        // Only the hub knows how another job ended.
        if (job.Job.Signed.Job.Terms.EarlierJob is { } name
            && await hub.JobAsync(name, cancel) is { Stage: JobStage.Aborted or JobStage.Failed } earlier)
            return result?.Warn(HubFaults.JobNotDone,
                $"This job starts from the model of job {name}, which is not done. "
                    + $"Its stage: {JobCommands.Word(earlier.Stage)}.");
        return result;
    }

    /// <summary>A job's newest model with its result. If the job is done, this is its final model.</summary>
    /// <exception cref="FaultException">The job has no model, or the hub cannot read it.</exception>
    public static async Task<ExportedModel> ExportModelAsync(OperatorHub hub, string name, CancellationToken cancel)
    {
        var job = await hub.JobAsync(name, cancel);
        name = job.Job.Name;
        var result = await DescribeForExportAsync(hub, job, (await hub.RecordsAsync(name, cancel)).Committed, cancel);
        if (result is { Model: null, WeightsSha256: null })
            throw new FaultException(new Fault(HubFaults.NothingCommitted, $"Job '{name}' trains no model.", name,
                "'job export' gives its result."));
        var model = await hub.ReadModelAsync(name, cancel);
        // While the job runs, the newest model may belong to a later round than the records above.
        if (job.Stage != JobStage.Done)
        {
            var rounds = (await hub.RecordsAsync(name, cancel)).Committed;
            result = WarnNotDone(result, job, rounds.Last(round => round.Iteration > 0 && round.Model == model.Name));
        }
        return new ExportedModel(result.ToBytes(), ImmutableCollectionsMarshal.AsArray(model.Bytes)!);
    }

    // The answer is result.json. It holds no weights.
    internal static async Task<OperatorReply> ExportAsync(OperatorHub hub, ExportJob request, CancellationToken cancel)
    {
        var job = await hub.JobAsync(request.Name, cancel);
        if (request.Signatures)
            return await ExportSignaturesAsync(hub, job, cancel);
        var rounds = (await hub.RecordsAsync(job.Job.Name, cancel)).Committed;
        var result = await DescribeForExportAsync(hub, job, rounds, cancel);
        if (job.Stage != JobStage.Done)
            result = WarnNotDone(result, job, rounds.Last(record => record.Iteration > 0));
        var document = new ExportedResult(result.ToBytes());
        return new OperatorReply(document, document.ToJson().GetRawText());
    }

    private static async Task<OperatorReply> ExportSignaturesAsync(
        OperatorHub hub, SchedulerProtocol.JobView job, CancellationToken cancel)
    {
        var name = job.Job.Name;
        if (job.Stage != JobStage.Done || (await hub.RecordsAsync(name, cancel)).Evidence is not { } evidence)
            return new OperatorReply(
                new JobSignatures(name), $"Job '{name}' has no signatures. Hospitals sign when a job is done.");
        var stored = await hub.AskAsync<BlobProtocol.Found>(new SchedulerProtocol.ResultWanted(name), cancel);
        var document = new JobSignatures(name)
        {
            Result = Encoding.UTF8.GetString(stored.Bytes.AsSpan()),
            Signatures = new SignatureFile(evidence),
        };
        var lines = evidence.Answers.Select(answer =>
            $"{answer.Hospital} {ResultAnswer.Describe(answer.Verdict)}. {answer.Detail}".TrimEnd());
        return new OperatorReply(document, string.Join('\n', lines));
    }

    private static JobResult Summarise(AnalysisRun run, ScheduledJob job, ImmutableArray<RoundRecord> rounds)
    {
        var summary = new RoundSummary(run, run.Quorum, rounds);
        // The description comes with the first round after the sums that decide the model's inputs.
        var description = job.Description.Length > 0 ? job.Description : run.Model!.Description;
        return summary.Complete(summary.Begin() with { Model = JsonNode.Parse(description)!.AsObject() });
    }

    private static JobResult WarnNotDone(JobResult result, SchedulerProtocol.JobView job, RoundRecord round) =>
        (result with { WeightsSha256 = $"{round.Model}" }).Warn(HubFaults.JobNotDone,
            $"The job is not done. This model is from round {round.Iteration} of {JobCommands.CountRounds(job)}. "
                + $"Stage of the job: {JobCommands.Word(job.Stage)}.");

    private static async Task<JobResult> DescribeForExportAsync(
        OperatorHub hub, SchedulerProtocol.JobView job, ImmutableArray<RoundRecord> rounds, CancellationToken cancel)
    {
        var name = job.Job.Name;
        return await DescribeAsync(hub, job, rounds, cancel)
            ?? throw new FaultException(new Fault(HubFaults.NothingCommitted,
                $"Job '{name}' has no model yet.", name, job.Stage.IsOver()
                    ? "The job ended before it had a model. 'job show' says why."
                    : "Wait until the job has committed a round."));
    }
}
