using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Nodes;
using FedActors.Actors.Configuration;
using FedActors.Core.Faults;
using FedActors.Core.Hub;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Privacy;
using FedActors.Core.Rounds;
using FedActors.Core.Studies;
using static FedActors.Actors.Operations.Palette.OperatorRequest;

namespace FedActors.Actors.Operations.Palette;

// The commands about jobs.
public static partial class OperatorPalette
{
    private static readonly TimeSpan Rhythm = TimeSpan.FromMilliseconds(250);

    private static async Task<OperatorReply> SubmitAsync(OperatorHub hub, SubmitJob request, CancellationToken cancel)
    {
        var signed = StudyCommands.ReadSigned<SignedJob>(hub, request.Signed, job => job.Author);
        var accepted = await hub.AskAsync<Scheduling.Accepted>(new Scheduling.Submit(signed, request.FilePath), cancel);
        if (accepted is { WasNew: true, Notice: null })
            await ThrowIfFailedAsync(hub, accepted.Job, cancel);
        return new OperatorReply(
            new JsonObject
            {
                ["job"] = accepted.Job,
                ["accepted"] = true,
                ["new"] = accepted.WasNew,
                ["notice"] = accepted.Notice,
            },
            accepted.WasNew ? $"Job '{accepted.Job}' is accepted.{(accepted.Notice is { } notice ? $" {notice}" : "")}"
                : $"Job '{accepted.Job}' was already accepted. Nothing was changed.");
    }

    /// <summary>The exit code for a job that has failed: 2 if a policy or a privacy budget refused the job, else 1.
    /// </summary>
    /// <param name="job">The job's document, as 'job list' and 'job watch' print it.</param>
    public static ExitCode ExitCodeOfFailure(JsonNode job) =>
        (bool?)job["refused"] == true ? ExitCode.Refused : ExitCode.Failed;

    // A job that cannot be trained fails within a moment. Wait that long, so that the submitter sees the reason.
    private static async Task ThrowIfFailedAsync(OperatorHub hub, string name, CancellationToken cancel)
    {
        for (var look = 0; look < 4; look++)
        {
            var job = await hub.JobAsync(name, cancel);
            if (job.Stage == JobStage.Failed)
                throw new FaultException(ExitCodeOfFailure(Document(job, "")), new Fault(FaultNumber.JobFailed,
                    $"Job '{name}' was accepted and failed at once: {job.Job.Reason}", name,
                    "Correct the cause. Then submit the job again, under another name if the message asks for one."));
            if (job.Stage != JobStage.Waiting)
                return;
            await Task.Delay(Rhythm, hub.Clock, cancel);
        }
    }

    // Finds the job among those that the caller may see, and then asks the scheduler to change it.
    private static Answer<T> ChangingJob<T>(
        Func<T, string> name, Func<T, string, object> change, Func<string, string> done, Func<string, string> known) =>
        async (hub, request, cancel) =>
        {
            var job = await hub.JobAsync(name(request), cancel);
            return await Asking<T>(_ => change(request, job.Job.Name), done, known)(hub, request, cancel);
        };

    // Sends a change to the scheduler. The document names the changed job or hospital.
    private static Answer<T> Asking<T>(
        Func<T, object> change, Func<string, string> done, Func<string, string> known) =>
        async (hub, request, cancel) =>
        {
            var asked = change(request);
            var (name, wasNew) = await hub.AskAsync<Scheduling.Accepted>(asked, cancel);
            return new OperatorReply(
                new JsonObject { [asked is Scheduling.Suspend ? "hospital" : "job"] = name, ["new"] = wasNew },
                wasNew ? done(name) : known(name));
        };

    // An answer whose document is a single list.
    private static OperatorReply ListOf(string key, IEnumerable<JsonObject> items, string text) =>
        new(new JsonObject { [key] = new JsonArray([.. items]) }, text);

    private static string ReasonOrDefault(string? reason) => string.IsNullOrEmpty(reason) ? "No reason given." : reason;

    private static async Task<OperatorReply> ListAsync(OperatorHub hub, ListJobs request, CancellationToken cancel)
    {
        var view = await hub.ViewAsync(cancel);
        var (jobs, storage, now) = (view.Jobs, hub.Storage(), hub.Clock.GetUtcNow());
        var table = TextTable.Of(
            ["JOB", "STAGE", "PROGRESS", "SUBMITTED", "BY", "REASON"], jobs.Select(job => (string[])
        [
            job.Job.Name, Word(job.Stage), RoundReport.Progress(job, now), Time(job.Job.SubmittedAt),
            job.Job.Signed.Author, ReasonOf(job),
        ]));
        return ListOf("jobs", jobs.Select(job => Document(job, ReasonOf(job))),
            jobs.IsEmpty ? "There is no job." : table);

        string ReasonOf(Scheduling.JobView job) => RoundReport.Reason(view, job, storage);
    }

    private static string DescribeMethod(JobPlan plan)
    {
        if (plan.IsSum)
            return $"Analysis: {plan.Analysis}";
        if (plan.IsExactFit)
            return "An exact fit, with all of its hospitals in each round";
        return $"{plan.LastRound} rounds of {Names.Of(plan.Training.Algorithm)}, at least {plan.Cohort.Minimum} "
            + "hospitals in each";
    }

    private static async Task<OperatorReply> ShowAsync(OperatorHub hub, ShowJob request, CancellationToken cancel)
    {
        var job = await hub.JobAsync(request.Name, cancel);
        var records = await hub.RecordsAsync(job.Job.Name, cancel);
        var reason = RoundReport.Reason(await hub.ViewAsync(cancel), job, hub.Storage());
        var document = Document(job, reason);
        document["committedRounds"] = records.Committed.Length;
        document["failedAttempts"] = records.Failures.Length;
        document["modelSha256"] = records.Committed.IsEmpty ? null : records.Committed[^1].Model.ToString();
        var lines = new List<string>
        {
            $"Job {job.Job.Name}: {Word(job.Stage)}",
            $"Submitted {Time(job.Job.SubmittedAt)} by {job.Job.Signed.Author}",
        };
        if (reason.Length > 0)
            lines.Insert(1, reason);
        if (job.Plan is { } plan)
            lines.AddRange(
            [
                DescribeMethod(plan),
                $"Secure sums: {(plan.SecureAggregation.Enabled ? "on" : "off: the hub can read every update")}",
                $"Privacy: {Names.Of(plan.Privacy.Mode)}",
                $"Plan hash {PlanHash.Of(plan)}",
            ]);
        lines.Add(
            $"Committed: {records.Committed.Length} rounds. Failed attempts: {records.Failures.Length}");
        if (records.Committed.Any(record => record.Iteration > 0))
            lines.Add($"Newest model: {records.Committed[^1].Model}");
        var trained = RoundRecord.ListIterations(records.Committed);
        var result = await DescribeAsync(hub, job, records.Committed, cancel);
        var round = result?.KeptRound ?? trained.Length;
        document["modelRound"] = round;
        if (round != trained.Length)
            lines.Add($"The job keeps the model of round {round}.");
        var evaluation = result is { Metrics: not null }
            ? RoundReport.Evaluation(result)
            : trained.Take(round + 1).Select(RoundReport.Evaluation).LastOrDefault(text => text.Length > 0);
        if (evaluation is not null)
            lines.Add($"Tested by the hospitals: {evaluation}");
        var warnings = result?.Warnings ?? [];
        document["warning"] = warnings.IsEmpty ? null : string.Join('\n', warnings);
        lines.AddRange(warnings.Select(warning => $"{warning}"));
        return new OperatorReply(document, string.Join('\n', lines));
    }

    // Null if the job gives no reason to doubt its result.
    private static async Task<string?> WarningAsync(
        OperatorHub hub, Scheduling.JobView job, JobProtocol.JobRecords records, CancellationToken cancel)
    {
        var result = await DescribeAsync(hub, job, records.Committed, cancel);
        return result is { Warnings.IsEmpty: false } ? string.Join('\n', result.Warnings) : null;
    }

    // The stored result. Before the job is done: what its rounds of training say, or null if there is none.
    private static async Task<JobResult?> DescribeAsync(
        OperatorHub hub, Scheduling.JobView job, ImmutableArray<RoundRecord> rounds, CancellationToken cancel)
    {
        if (!hub.Caller.MayReadResults)
            return null;
        var result = await hub.ResultAsync(job, cancel);
        if (result is null && job.Plan is { } plan && rounds.Any(round => round.Iteration > 0))
            result = RoundSummary.Complete(RoundSummary.Begin(plan, rounds).WithModel(job.Job.Prepare(plan)), rounds);
        // Only the hub knows how another job ended.
        if (job.Plan?.StartFrom is { } name
            && await hub.JobAsync(name, cancel) is { Stage: JobStage.Aborted or JobStage.Failed } earlier)
            return result?.Warn(FaultNumber.JobNotDone,
                $"This job starts from the model of job {name}, which is not done. Its stage: {Word(earlier.Stage)}.");
        return result;
    }

    /// <summary>A job's newest model with its result. If the job is done, this is its final model.</summary>
    /// <exception cref="FaultException">The job has no model, or the hub cannot read it.</exception>
    public static async Task<ExportedModel> ExportModelAsync(OperatorHub hub, string name, CancellationToken cancel)
    {
        var job = await hub.JobAsync(name, cancel);
        name = job.Job.Name;
        var result = await DescribeForExportAsync(hub, job, (await hub.RecordsAsync(name, cancel)).Committed, cancel);
        if (result is { Model: null, ModelSha256: null })
            throw new FaultException(new Fault(FaultNumber.NothingCommitted, $"Job '{name}' trains no model.", name,
                "'job export' gives its result."));
        var model = await hub.ModelAsync(job, cancel);
        // While the job runs, the newest model may belong to a later round than the records above.
        if (job.Stage != JobStage.Done)
        {
            var rounds = (await hub.RecordsAsync(name, cancel)).Committed;
            var round = rounds.Last(record => record.Iteration > 0 && record.Model == model.Hash);
            result = WarnNotDone(result, job, round);
        }
        return new ExportedModel(result, job.Job.Prepare(job.Plan!).Model.Layout, model);
    }

    // The answer is result.json. It holds no weights.
    private static async Task<OperatorReply> ExportAsync(OperatorHub hub, ExportJob request, CancellationToken cancel)
    {
        var job = await hub.JobAsync(request.Name, cancel);
        if (request.Signatures)
            return await SignedResult.AnswerAsync(hub, job, cancel);
        var rounds = (await hub.RecordsAsync(job.Job.Name, cancel)).Committed;
        var result = await DescribeForExportAsync(hub, job, rounds, cancel);
        if (job.Stage != JobStage.Done)
            result = WarnNotDone(result, job, rounds.Last(record => record.Iteration > 0));
        var document = JsonNode.Parse(result.ToBytes())!;
        return new OperatorReply(document, document.ToJsonString());
    }

    private static JobResult WarnNotDone(JobResult result, Scheduling.JobView job, RoundRecord round) =>
        (result with { ModelSha256 = $"{round.Model}" }).Warn(FaultNumber.JobNotDone,
            $"The job is not done. This model is from round {round.Iteration} of {job.Plan!.LastRound}. "
                + $"Stage of the job: {Word(job.Stage)}.");

    private static async Task<JobResult> DescribeForExportAsync(
        OperatorHub hub, Scheduling.JobView job, ImmutableArray<RoundRecord> rounds, CancellationToken cancel)
    {
        var name = job.Job.Name;
        return await DescribeAsync(hub, job, rounds, cancel)
            ?? throw new FaultException(ExitCode.NotReady, new Fault(FaultNumber.NothingCommitted,
                $"Job '{name}' has no model yet.", name, job.Stage.IsOver()
                    ? "The job ended before it had a model. 'job show' says why."
                    : "Wait until the job has committed a round."));
    }

    // Without a name, all jobs are checked. The document's first fields describe the job of the link, else the default.
    private static async Task<OperatorReply> AuditAsync(OperatorHub hub, VerifyAudit request, CancellationToken cancel)
    {
        Digest link = default;
        if (request.Link is not null && !Digest.TryParse(request.Link, out link))
            throw new FaultException(new Fault(FaultNumber.Usage, $"'{request.Link}' is not a link.", "--link",
                "Write the 64 hex digits that 'audit verify' printed."));
        var chosen = await hub.JobAsync(request.Job, cancel);
        var audits = new List<JobAudit>();
        foreach (var job in request.Job is null ? (await hub.ViewAsync(cancel)).Jobs : [chosen])
        {
            try
            {
                audits.Add(await AuditJobAsync(hub, job.Job.Name, cancel));
            }
            // A job that waits for its approvals has no journal yet.
            catch (FaultException e) when (e.Faults[0].Number == FaultNumber.NothingCommitted && request.Job is null)
            {
            }
        }
        if (audits.Count == 0)
            throw new FaultException(ExitCode.NotReady, new Fault(
                FaultNumber.NothingCommitted, "No job has begun yet.", "", "Try again after a job has started."));
        var main = request.Link is null
            ? audits.Find(audit => audit.Job == chosen.Job.Name) ?? audits[^1]
            : audits.Find(audit => audit.Links.Contains(link)) ?? throw MissLink(request);
        var document = main.ToJson();
        var lines = audits.SelectMany(audit => audit.Describe()).ToList();
        int? noted = request.Link is null ? null : main.Links.IndexOf(link);
        if (noted is not null)
            lines.Add($"The given link matches: the journal of job {main.Job} is unchanged up to round {noted}.");
        lines.Add("Save each link where the hub's operators cannot change it. Compare it later with "
            + "'audit verify --link'.");
        document["noted"] = noted;
        document["jobs"] = new JsonArray([.. audits.Select(audit => audit.ToJson())]);
        return new OperatorReply(document, string.Join('\n', lines));
    }

    private static async Task<JobAudit> AuditJobAsync(OperatorHub hub, string job, CancellationToken cancel)
    {
        var audited = await hub.AskAsync<Scheduling.Audited>(new Scheduling.AuditWanted(job), cancel);
        var hasModel = (await hub.RecordsAsync(job, cancel)).Committed.Any(record => record.Iteration > 0);
        if (hasModel)
            await hub.ReadModelAsync(job, cancel);
        return new JobAudit(job, audited.Links, hasModel);
    }

    private static FaultException MissLink(VerifyAudit request) => new(ExitCode.VerificationFailed, new Fault(
        FaultNumber.JournalAltered,
        request.Job is null
            ? "No job's journal contains this link."
            : $"The journal of job '{request.Job}' does not contain this link.",
        request.Link!,
        "Either the journal was altered after the link was printed, or the link belongs to another "
            + $"{(request.Job is null ? "hub" : "job")}. Compare the journal with a backup."));

    /// <param name="Links">The link before the first round, and one for each committed round.</param>
    private sealed record JobAudit(string Job, ImmutableArray<Digest> Links, bool HasModel)
    {
        public string[] Describe() =>
        [
            $"Job {Job}: all {Links.Length - 1} committed rounds{(HasModel ? " and the newest model" : "")} are unaltered.",
            $"Link {Links[^1]}",
        ];

        public JsonObject ToJson() =>
            new() { ["job"] = Job, ["verified"] = true, ["rounds"] = Links.Length - 1, ["link"] = $"{Links[^1]}" };
    }

    private static async Task<OperatorReply> PrivacyAsync(
        OperatorHub hub, ShowPrivacy request, CancellationToken cancel)
    {
        var view = await hub.ViewAsync(cancel);
        var jobs = view.Jobs.Where(job => job.Plan is not null).ToArray();
        var reply = ListOf("jobs",
            jobs.Select(job => new JsonObject
            {
                ["job"] = job.Job.Name,
                ["stage"] = Word(job.Stage),
                ["mode"] = Names.Of(job.Plan!.Privacy.Mode),
                ["promise"] = Promise(job.Plan),
                ["secureSums"] = job.Plan.SecureAggregation.Enabled,
            }),
            jobs.Length == 0
                ? "There is no job."
                : TextTable.Of(["JOB", "STAGE", "MODE", "GUARANTEE OF THE WHOLE JOB", "SECURE SUMS"], jobs.Select(Row))
                    + "\nA job that never opened a round has cost nothing. Each hospital's ledger says what is spent.");
        return LedgerHeads.AddTo(reply, view.Ledgers.ListAll());

        static string[] Row(Scheduling.JobView job) =>
        [
            job.Job.Name, Word(job.Stage), Names.Of(job.Plan!.Privacy.Mode), Promise(job.Plan),
            job.Plan.SecureAggregation.Enabled ? "on" : "off",
        ];
    }

    // The cost is rounded up, so the shown guarantee is never too strong.
    private static string Promise(JobPlan plan) => plan.Privacy.Mode == PrivacyMode.Off
        ? "none"
        : $"{JobPrivacy.AddUpCost(plan, JobPrivacy.Terms(plan))}"
            // The hub does not know what each hospital's machine can enforce.
            + (plan.Privacy.Declared ? $", {DpEvent.DeclaredGaussian.Caveat}"
                : plan.Privacy.Groups is not null ? ", trainer trusted where a node cannot isolate it"
                : "")
            + (plan.StartFrom is { } earlier ? $", plus all that the model of '{earlier}' reveals" : "");

    internal static JsonObject Document(Scheduling.JobView job, string reason) => new()
    {
        ["job"] = job.Job.Name,
        ["submittedBy"] = job.Job.Signed.Author,
        ["stage"] = Word(job.Stage),
        ["reason"] = reason,
        ["code"] = job.Job.Number?.Code(),
        ["refused"] = job.Job.Number?.IsRefusal() == true,
        ["submittedAt"] = job.Job.SubmittedAt.ToString("O", CultureInfo.InvariantCulture),
        ["rounds"] = job.Plan?.LastRound,
        ["committed"] = job.Progress?.Committed,
        ["since"] = job.Progress?.Since.ToString("O", CultureInfo.InvariantCulture),
        ["secondsPerRound"] = job.Progress is { PerRound: var each } && each > TimeSpan.Zero
            ? Math.Round(each.TotalSeconds, 3) : null,
        ["planHash"] = job.Plan is { } plan ? PlanHash.Of(plan).ToString() : null,
    };

    private static string Word(JobStage stage) => stage.ToString().ToLowerInvariant();
}
