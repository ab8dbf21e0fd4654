using System.Globalization;
using FedActors.Hub.Faults;
using FedActors.Hub.Scheduling;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Studies;
using FedActors.Runtime.Api;
using FedActors.Runtime.Commands;
using static FedActors.Hub.Api.Replies;
using static FedActors.Runtime.Commands.OperatorRequest;

namespace FedActors.Hub.Api;

/// <summary>The hub's commands that submit, show and change jobs.</summary>
public static class JobCommands
{
    internal static async Task<OperatorReply> SubmitAsync(OperatorHub hub, SubmitJob request, CancellationToken cancel)
    {
        var signed = StudyCommands.ReadSigned<SignedJob>(hub, request.Signed, job => job.Author);
        var submit = new SchedulerProtocol.Submit(signed, PeerText.Safe(request.FilePath))
        {
            WithWeights = request.WithWeights,
        };
        var accepted = await hub.AskAsync<SchedulerProtocol.CommandAccepted>(submit, cancel);
        var awaitsWeights = request.WithWeights && (await hub.JobAsync(accepted.Job, cancel)).Job.AwaitsWeights;
        if (accepted is { WasNew: true, Notice: null } && !awaitsWeights)
            await ThrowIfFailedAsync(hub, accepted.Job, cancel);
        var document = new JobAccepted(accepted.Job, Accepted: true, accepted.WasNew, accepted.Notice)
        {
            AwaitsWeights = awaitsWeights,
        };
        if (!accepted.WasNew && !awaitsWeights)
            return new OperatorReply(document, $"Job '{accepted.Job}' was already accepted. Nothing was changed.");
        var notice = accepted.Notice is null ? "" : $" {accepted.Notice}";
        return new OperatorReply(document, $"Job '{accepted.Job}' is accepted.{notice}");
    }

    // The scheduler accepts a job once its hospitals have answered. If they have refused it, it has failed already.
    private static async Task ThrowIfFailedAsync(OperatorHub hub, string name, CancellationToken cancel)
    {
        if ((await hub.JobAsync(name, cancel)).Job.Fault is { } fault && !IsSealed(fault))
            throw new FaultException(fault);
    }

    // The researcher's program reads such a reason when it follows the job.
    private static bool IsSealed(Fault fault) =>
        fault.Number == SumFaults.EndedBySum || fault.What.Contains(RoundWords.SealedReason, StringComparison.Ordinal);

    internal static async Task<OperatorReply> AbortAsync(OperatorHub hub, AbortJob request, CancellationToken cancel)
    {
        var job = await FindNameAsync(hub, request.Name, cancel);
        return await ChangeJobAsync(hub, new SchedulerProtocol.Abort(job, ReasonOrDefault(request.Reason)),
            changed: $"Job '{job}' will end. If a round is open, the hub closes this round first.",
            unchanged: $"Job '{job}' has already ended or is about to end. Nothing was changed.", cancel);
    }

    internal static async Task<OperatorReply> PauseAsync(OperatorHub hub, PauseJob request, CancellationToken cancel)
    {
        var job = await FindNameAsync(hub, request.Name, cancel);
        return await ChangeJobAsync(hub, new SchedulerProtocol.Pause(job, ReasonOrDefault(request.Reason)),
            changed: $"Job '{job}' will pause. If a round is open, the hub closes this round first.",
            unchanged: $"Job '{job}' is already paused. Nothing was changed.", cancel);
    }

    internal static async Task<OperatorReply> ResumeAsync(OperatorHub hub, ResumeJob request, CancellationToken cancel)
    {
        var job = await FindNameAsync(hub, request.Name, cancel);
        return await ChangeJobAsync(hub, new SchedulerProtocol.Resume(job),
            changed: $"Job '{job}' is resumed.", unchanged: $"Job '{job}' is not paused. Nothing was changed.", cancel);
    }

    // Returns the job's full name. Only the jobs that the caller may see are searched.
    private static async Task<string> FindNameAsync(OperatorHub hub, string name, CancellationToken cancel) =>
        (await hub.JobAsync(name, cancel)).Job.Name;

    internal static async Task<OperatorReply> ListAsync(OperatorHub hub, ListJobs request, CancellationToken cancel)
    {
        var view = await hub.ViewAsync(cancel);
        var jobs = view.Jobs;
        var storage = hub.Storage();
        var now = hub.Clock.GetUtcNow();
        var table = TerminalTable.Of(
            ["JOB", "STAGE", "PROGRESS", "SUBMITTED", "BY", "REASON"], jobs.Select(job => (string[])
        [
            job.Job.Name, Word(job.Stage), RoundReport.Progress(job, now), FormatTime(job.Job.SubmittedAt),
            job.Job.Signed.Author, Explain(job),
        ]));
        var listing = new JobListing([.. jobs.Select(job => Describe(job, Explain(job)))]);
        return new OperatorReply(listing, jobs.IsEmpty ? "There is no job." : table);

        string Explain(SchedulerProtocol.JobView job) => RoundReport.Reason(view, job, storage);
    }

    private static string DescribeMethod(SignedJob job) => job.HasFixedHospitals
        ? $"Analysis: {job.Outline.Method}, with all of its hospitals in each round"
        : $"Analysis: {job.Outline.Method}, "
            + $"with at least {job.Job.Terms.Participation.CountLeast()} hospitals in each round";

    internal static async Task<OperatorReply> ShowAsync(OperatorHub hub, ShowJob request, CancellationToken cancel)
    {
        var job = await hub.JobAsync(request.Name, cancel);
        var signed = job.Job.Signed;
        var records = await hub.RecordsAsync(job, cancel);
        var view = await hub.ViewAsync(cancel);
        var details = new JobDetails(Describe(job, RoundReport.Reason(view, job, hub.Storage())))
        {
            CommittedRounds = job.HidesRounds ? null : records.Committed.Length,
            FailedAttempts = job.HidesRounds ? null : records.Failures.Length,
            ModelRound = records.Committed.Select(round => round.Iteration).DefaultIfEmpty().Max(),
            Warning = JobResults.FindWarning(view, job),
        };
        string[] lines =
        [
            $"Job {job.Job.Name}: {Word(job.Stage)}",
            details.Reason,
            await StudyCommands.DescribeResultAsync(hub, job.Job.Signed.Job.Terms, cancel),
            $"Submitted {FormatTime(job.Job.SubmittedAt)} by {signed.Author}",
            DescribeMethod(signed),
            $"Privacy: {signed.Outline.Privacy}",
            $"Plan hash {details.PlanHash}",
            job.HidesRounds
                ? ReviewScreen.Notice
                : $"Committed: {details.CommittedRounds} rounds. Failed attempts: {details.FailedAttempts}",
            details.Warning ?? "",
        ];
        return new OperatorReply(details, string.Join('\n', lines.Where(line => line.Length > 0)));
    }

    internal static async Task<OperatorReply> PrivacyAsync(
        OperatorHub hub, ShowPrivacy request, CancellationToken cancel)
    {
        var view = await hub.ViewAsync(cancel);
        var jobs = view.Jobs.Select(DescribeGuarantee);
        var ledgers = view.Ledgers.ListAll()
            .Select(head => new PrivacyListing.Ledger($"{head.Hospital}", head.Scope, $"{head.Head}"));
        var listing = new PrivacyListing([.. jobs], [.. ledgers]);
        return new OperatorReply(listing, $"{WriteGuarantees(listing)}\n{WriteLedgers(listing)}");
    }

    private static PrivacyListing.Guarantee DescribeGuarantee(SchedulerProtocol.JobView job) =>
        new(job.Job.Name, Word(job.Stage), job.Job.Signed.Outline.Privacy, Promise(job.Job.Signed));

    private static string WriteGuarantees(PrivacyListing listing)
    {
        if (listing.Jobs.IsEmpty)
            return "There is no job.";
        var rows = listing.Jobs.Select(string[] (job) => [job.Job, job.Stage, job.Mode, job.Promise]);
        return TerminalTable.Of(["JOB", "STAGE", "MODE", "GUARANTEE OF THE WHOLE JOB"], rows)
            + "\nA job that never opened a round has cost nothing. Each hospital's ledger says what is spent.";
    }

    // A hospital needs its ledger's head after a restore.
    private static string WriteLedgers(PrivacyListing listing)
    {
        if (listing.Ledgers.IsEmpty)
            return "The hub knows no head of a hospital's ledger.";
        var rows = listing.Ledgers.Select(string[] (one) => [one.Hospital, PeerText.Safe(one.Scope), one.Head]);
        return $"\n{TerminalTable.Of(["HOSPITAL", "SCOPE", "NEWEST HEAD OF ITS LEDGER"], rows)}";
    }

    // The cost is rounded up, so the shown guarantee is never too strong.
    private static string Promise(SignedJob job)
    {
        if (!job.Outline.HasNoise)
            return "none";
        var promise = job.Outline.Guarantee;
        if (job.Job.Terms.EarlierJob is { } earlier)
            promise += $", plus all that the model of '{earlier}' reveals";
        return promise;
    }

    internal static JobStatus Describe(SchedulerProtocol.JobView job, string reason)
    {
        var perRound = job.Progress?.PerRound ?? TimeSpan.Zero;
        return new JobStatus
        {
            Name = job.Job.Name,
            SubmittedBy = job.Job.Signed.Author,
            Stage = Word(job.Stage),
            Reason = reason,
            Code = job.Job.Fault?.Code,
            Refused = job.Job.Fault?.Number.IsRefusal() == true,
            Fault = FindFault(job) is { } fault ? FailureReply.Reason.From(fault) : null,
            SubmittedAt = job.Job.SubmittedAt,
            Rounds = job.Job.Signed.Outline.Rounds,
            Committed = job.Progress?.Committed,
            Since = job.Progress?.Since,
            SecondsPerRound = perRound > TimeSpan.Zero ? Math.Round(perRound.TotalSeconds, 3) : null,
            PlanHash = $"{job.Job.Signed.Job.Hash}",
        };
    }

    private static Fault? FindFault(SchedulerProtocol.JobView job)
    {
        if (job.Stage != JobStage.Aborted)
            return job.Job.Fault;
        return new Fault(HubFaults.JobAborted, $"Job '{job.Job.Name}' was aborted: {job.Job.Reason}", "",
            "To continue from its last committed round, submit the job again.");
    }

    internal static string Word(JobStage stage) => stage.ToString().ToLowerInvariant();

    private static string FormatTime(DateTimeOffset at) =>
        at.ToUniversalTime().ToString("u", CultureInfo.InvariantCulture);
}
