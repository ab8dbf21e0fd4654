using FedActors.Hub.Faults;
using FedActors.Hub.Scheduling;
using FedActors.Infrastructure.Api;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using static FedActors.Hub.Api.Replies;
using static FedActors.Infrastructure.Commands.OperatorRequest;

namespace FedActors.Hub.Api;

/// <summary>The hub's commands that submit, show and change jobs.</summary>
internal static class JobCommands
{
    internal static async Task<HubReply> SubmitAsync(
        OperatorHub hub, SubmitJob request, CancellationToken cancellationToken)
    {
        var signed = StudyCommands.ReadSigned<SignedJob>(hub, request.Signed, job => job.Author);
        var submit = new SchedulerProtocol.Submit(signed, UntrustedText.Sanitize(request.FilePath))
        {
            KnownEnds = request.KnownEnds,
        };
        var accepted = await hub.AskAsync<SchedulerProtocol.CommandAccepted>(submit, cancellationToken);
        if (accepted is { WasNew: true, Notice: null })
            await ThrowIfFailedAsync(hub, accepted.Job, cancellationToken);
        return new JobAccepted(accepted.Job, Accepted: true, accepted.WasNew, accepted.Notice);
    }

    // The scheduler accepts a job once its hospitals have answered. If they have refused it, it has failed already.
    private static async Task ThrowIfFailedAsync(OperatorHub hub, string name, CancellationToken cancellationToken)
    {
        if ((await hub.GetJobAsync(name, cancellationToken)).Scheduled.Fault is { } fault && !HasEncryptedReason(fault))
            throw new FaultException(fault);
    }

    // The hub cannot read the reason of these faults. The researcher's client decrypts it while following the job.
    private static bool HasEncryptedReason(Fault fault) =>
        fault.Number.IsAnyOf(SumFaults.EndedBySum, SumFaults.ReasonSealed);

    internal static async Task<HubReply> AbortAsync(
        OperatorHub hub, AbortJob request, CancellationToken cancellationToken)
    {
        var job = await GetFullNameAsync(hub, request.Name, cancellationToken);
        return await ChangeJobAsync(
            hub, new SchedulerProtocol.Abort(job, ReasonOrDefault(request.Reason)), cancellationToken);
    }

    internal static async Task<HubReply> PauseAsync(
        OperatorHub hub, PauseJob request, CancellationToken cancellationToken)
    {
        var job = await GetFullNameAsync(hub, request.Name, cancellationToken);
        return await ChangeJobAsync(
            hub, new SchedulerProtocol.Pause(job, ReasonOrDefault(request.Reason)), cancellationToken);
    }

    internal static async Task<HubReply> ResumeAsync(
        OperatorHub hub, ResumeJob request, CancellationToken cancellationToken)
    {
        var job = await GetFullNameAsync(hub, request.Name, cancellationToken);
        return await ChangeJobAsync(hub, new SchedulerProtocol.Resume(job), cancellationToken);
    }

    // Returns the job's full name. Only the jobs that the caller may see are searched.
    private static async Task<string> GetFullNameAsync(
        OperatorHub hub, string name, CancellationToken cancellationToken) =>
        (await hub.GetJobAsync(name, cancellationToken)).Scheduled.Name;

    internal static async Task<HubReply> ListAsync(
        OperatorHub hub, ListJobs request, CancellationToken cancellationToken)
    {
        var view = await hub.GetViewAsync(cancellationToken);
        var storage = hub.Storage();
        return new JobListing(
            [.. view.Jobs.Select(job => Describe(job, RoundReport.DescribeReason(view, job, storage)))]);
    }

    internal static async Task<HubReply> ShowAsync(
        OperatorHub hub, ShowJob request, CancellationToken cancellationToken)
    {
        var job = await hub.GetJobAsync(request.Name, cancellationToken);
        var signed = job.Signed;
        var records = await hub.GetRecordsAsync(job, cancellationToken);
        var view = await hub.GetViewAsync(cancellationToken);
        return new JobDetails(Describe(job, RoundReport.DescribeReason(view, job, hub.Storage())))
        {
            CommittedRounds = job.HidesRounds ? null : records.Committed.Length,
            FailedAttempts = job.HidesRounds ? null : records.Failures.Length,
            ModelRound = records.Committed.Select(round => round.Iteration).DefaultIfEmpty().Max(),
            UnfinishedStart = JobResults.FindUnfinishedStart(view, job),
            Method = signed.Outline.Method,
            MinimumHospitals = signed.HasFixedHospitals ? null : view.CountMinimum(signed),
            Privacy = signed.Outline.Privacy,
            Result = await StudyCommands.FindResultStateAsync(hub, signed.Terms, cancellationToken),
        };
    }

    internal static async Task<HubReply> ShowPrivacyAsync(
        OperatorHub hub, ShowPrivacy request, CancellationToken cancellationToken)
    {
        var view = await hub.GetViewAsync(cancellationToken);
        var jobs = view.Jobs.Select(DescribeGuarantee);
        var ledgers = view.Ledgers.ListAll()
            .Select(head => new PrivacyListing.Ledger($"{head.Hospital}", head.Scope, $"{head.Head}"));
        return new PrivacyListing([.. jobs], [.. ledgers]);
    }

    private static PrivacyListing.Guarantee DescribeGuarantee(SchedulerProtocol.JobView job) =>
        new(job.Name, FormatStage(job.Stage), job.Signed.Outline.Privacy, FormatGuarantee(job.Signed));

    // The cost is rounded up, so the shown guarantee is never too strong.
    private static string FormatGuarantee(SignedJob job)
    {
        if (!job.Outline.HasNoise)
            return "none";
        var guarantee = job.Outline.Guarantee;
        if (job.Terms.EarlierJob is { } earlier)
            guarantee += $", plus all that the model of '{earlier}' reveals";
        return guarantee;
    }

    public static JobStatus Describe(SchedulerProtocol.JobView job, string reason)
    {
        var perRound = job.Progress?.PerRound ?? TimeSpan.Zero;
        return new JobStatus
        {
            Name = job.Name,
            SubmittedBy = job.Signed.Author,
            Stage = FormatStage(job.Stage),
            IsAborting = job.Scheduled.IsToEnd,
            Reason = reason,
            Code = job.Scheduled.Fault?.Code,
            Refused = job.Scheduled.Fault?.Number.IsRefusal() == true,
            Fault = FindFault(job) is { } fault ? FailureReply.Reason.From(fault) : null,
            SubmittedAt = job.Scheduled.SubmittedAt,
            Ends = job.Scheduled.CountEnds(),
            Rounds = job.Signed.Outline.Rounds,
            Exact = job.Signed.Outline.IsExact,
            Committed = job.Progress?.Committed,
            Since = job.Progress?.Since,
            SecondsPerRound = perRound > TimeSpan.Zero ? Math.Round(perRound.TotalSeconds, 3) : null,
            PlanHash = $"{job.Signed.Compiled.Hash}",
        };
    }

    private static Fault? FindFault(SchedulerProtocol.JobView job)
    {
        if (job.Stage != JobStage.Aborted)
            return job.Scheduled.Fault;
        return new Fault(HubFaults.JobAborted,
            $"Job '{job.Name}' was aborted: {Sentence.Complete(job.Scheduled.Reason)}", "",
            "To continue from its last committed aggregation, submit the job again.");
    }

    internal static string FormatStage(JobStage stage) => stage.ToString().ToLowerInvariant();
}
