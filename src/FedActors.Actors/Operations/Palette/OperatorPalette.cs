using System.Collections.Immutable;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text.Json.Nodes;
using FedActors.Actors.Configuration;
using FedActors.Actors.Storage;
using FedActors.Core.Faults;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Privacy;
using FedActors.Core.Rounds;

namespace FedActors.Actors.Operations.Palette;

/// <summary>All operator commands of a hub.</summary>
public static class OperatorPalette
{
    private static readonly TimeSpan Rhythm = TimeSpan.FromMilliseconds(250);

    private static readonly OperatorArgument Job =
        new("job", "NAME",
            "The name of the job. Default: the first job that has not ended, else the last job.", ArgumentKind.Option);

    private static readonly OperatorArgument NameOfJob = new("name", "NAME", "The job's name.",
        ArgumentKind.Word)
    { IsRequired = true };

    private static readonly OperatorArgument NameOfHospital = new("name", "NAME", "The hospital's name.",
        ArgumentKind.Word)
    { IsRequired = true };

    private static readonly OperatorArgument Reason =
        new("reason", "TEXT", "The reason, which is written to the hub's journal.", ArgumentKind.Option);

    public static ImmutableArray<OperatorCommand> All { get; } =
    [
        new("job", "submit",
            "Submits a job to the hub. If the job has failed, submitting the same file again resumes it. Otherwise a "
                + "second submission changes nothing.",
            "job submit samples/breast-tumour/job.conf")
        {
            Arguments = [new("file", "JOB.conf", "The job's HOCON file.", ArgumentKind.File) { IsRequired = true }],
            IsChange = true,
            Run = (request, cancel) => Once(SubmitAsync(request, cancel)),
        },
        new("job", "list", "Lists the hub's jobs and the stage of each, in the order of submission.", "job list")
        {
            Run = (request, cancel) => Once(ListAsync(request, cancel)),
        },
        new("job", "show", "Shows a job's stage, plan and committed rounds.",
            "job show breast-tumour")
        {
            Arguments = [NameOfJob],
            Run = (request, cancel) => Once(ShowAsync(request, cancel)),
        },
        new("job", "watch", "Shows a job's rounds live until the job ends.", "job watch breast-tumour")
        {
            Arguments = [NameOfJob],
            IsStream = true,
            Run = (request, cancel) => WatchAsync(request.Hub, request.Get("name"), cancel),
        },
        new("job", "abort", "Ends a job. Committed rounds are kept. The open round is discarded.",
            "job abort breast-tumour --reason \"wrong scaling\"")
        {
            Arguments = [NameOfJob, Reason],
            IsChange = true,
            Run = (request, cancel) => Once(ChangeAsync(request,
                new JobScheduler.Abort(request.Get("name")!, ReasonOf(request)),
                job => $"Job '{job}' will end as soon as its open round is closed.",
                job => $"Job '{job}' has already ended or is about to end. Nothing was changed.", cancel)),
        },
        new("job", "pause",
            "Pauses a job. Committed rounds are kept. The open round is discarded. The job keeps "
                + "its place in the queue.",
            "job pause breast-tumour --reason \"maintenance on Sunday\"")
        {
            Arguments = [NameOfJob, Reason],
            IsChange = true,
            Run = (request, cancel) => Once(ChangeAsync(request,
                new JobScheduler.Pause(request.Get("name")!, ReasonOf(request)),
                job => $"Job '{job}' will pause as soon as its open round is closed.",
                job => $"Job '{job}' is already paused. Nothing was changed.", cancel)),
        },
        new("job", "resume", "Resumes a paused job from its last committed round.",
            "job resume breast-tumour")
        {
            Arguments = [NameOfJob],
            IsChange = true,
            Run = (request, cancel) => Once(ChangeAsync(request, new JobScheduler.Resume(request.Get("name")!),
                job => $"Job '{job}' is resumed.", job => $"Job '{job}' is not paused. Nothing was changed.", cancel)),
        },
        new("job", "export",
            "Prints a job's model as JSON. If the job has not ended, prints the newest committed model.",
            "job export breast-tumour")
        {
            Arguments = [NameOfJob],
            Run = (request, cancel) => Once(ExportAsync(request, cancel)),
        },
        new("rounds", "list", "Lists a job's committed rounds and its failed attempts.",
            "rounds list --job breast-tumour")
        {
            Arguments = [Job],
            Run = (request, cancel) => Once(RoundsAsync(request, cancel)),
        },
        new("rounds", "watch", "Shows a job's rounds live until the job ends.", "rounds watch")
        {
            Arguments = [Job],
            IsStream = true,
            Run = (request, cancel) => WatchAsync(request.Hub, request.Get("job"), cancel),
        },
        new("rounds", "show", "Shows a committed round: its hospitals, loss, traffic, duration and model.",
            "rounds show 12")
        {
            Arguments =
            [
                new("round", "N", "The number of the round.", ArgumentKind.Word) { IsRequired = true },
                Job,
            ],
            Run = (request, cancel) => Once(RoundAsync(request, cancel)),
        },
        new("rounds", "explain",
            "Explains a round: which hospitals took part, which dropped out, when and why, and what to do.",
            "rounds explain 12")
        {
            Arguments =
            [
                new("round", "N",
                    "The number of the round. Default: the open round, else the last one.", ArgumentKind.Word),
                Job,
                new("last", "", "Show only the last failed attempt.", ArgumentKind.Switch),
            ],
            Run = (request, cancel) => Once(ExplainAsync(request, cancel)),
        },
        new("hospitals", "list",
            "Lists the federation's hospitals, their state, and when the hub last heard from each.",
            "hospitals list")
        {
            Run = (request, cancel) => Once(HospitalsAsync(request, cancel)),
        },
        new("hospitals", "show", "Shows a hospital's state and its part in a job's rounds.",
            "hospitals show berlin")
        {
            Arguments = [NameOfHospital, Job],
            Run = (request, cancel) => Once(HospitalAsync(request, cancel)),
        },
        new("hospitals", "suspend", "Suspends a hospital: no round invites it until it is resumed.",
            "hospitals suspend berlin --reason \"new scanner\"")
        {
            Arguments = [NameOfHospital, Reason],
            IsChange = true,
            Run = (request, cancel) => Once(ChangeAsync(request,
                new JobScheduler.Suspend(request.Get("name")!, ReasonOf(request)),
                hospital => $"'{hospital}' is suspended. No round will invite it.",
                hospital => $"'{hospital}' is already suspended. Nothing was changed.", cancel)),
        },
        new("hospitals", "resume", "Resumes a suspended hospital: rounds invite it again.", "hospitals resume berlin")
        {
            Arguments = [NameOfHospital],
            IsChange = true,
            Run = (request, cancel) => Once(ChangeAsync(request, new JobScheduler.Suspend(request.Get("name")!, null),
                hospital => $"'{hospital}' is resumed. The next round can invite it.",
                hospital => $"'{hospital}' is not suspended. Nothing was changed.", cancel)),
        },
        new("cluster", "show", "Lists the hub's nodes, their roles, and the leading node.", "cluster show")
        {
            Run = (request, _) => Once(Task.FromResult(Cluster(request))),
        },
        new("privacy", "status",
            "Shows the privacy guarantee of each job. The amount that a hospital has spent is in the "
                + "hospital's own ledger.",
            "privacy status")
        {
            Run = (request, cancel) => Once(PrivacyAsync(request, cancel)),
        },
        new("audit", "verify",
            "Checks a job's journal and its newest model for changes.",
            "audit verify --job breast-tumour")
        {
            Arguments =
            [
                Job,
                new("link", "HASH", "Check that the journal still has a link that 'audit verify' printed earlier.",
                    ArgumentKind.Option),
            ],
            Run = (request, cancel) => Once(AuditAsync(request, cancel)),
        },
    ];

    public static OperatorCommand? Find(string group, string name) =>
        All.FirstOrDefault(command => command.Group == group && command.Name == name);

    private static async Task<OperatorReply> SubmitAsync(OperatorRequest request, CancellationToken cancel)
    {
        var where = request.Get(OperatorRequest.PathOf("file")) ?? "job file";
        var accepted = await request.Hub.AskAsync<JobScheduler.Accepted>(
            new JobScheduler.Submit(request.Get("file")!, where, false), cancel);
        if (accepted is { WasNew: true, Notice: null })
            await ThrowIfFailedAsync(request.Hub, accepted.Job, cancel);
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

    // A job that cannot be trained fails within a moment. Wait that long, so that the submitter sees the reason.
    private static async Task ThrowIfFailedAsync(OperatorHub hub, string name, CancellationToken cancel)
    {
        for (var look = 0; look < 4; look++)
        {
            var job = await hub.JobAsync(name, cancel);
            if (job.Stage == JobStage.Failed)
                throw new FaultException(ExitCode.Failed, new Fault(FaultNumber.JobFailed,
                    $"Job '{name}' was accepted and failed at once: {job.Job.Reason}", name,
                    "Correct the cause, then submit the job again."));
            if (job.Stage != JobStage.Waiting)
                return;
            await Task.Delay(Rhythm, hub.Clock, cancel);
        }
    }

    // The document names the changed job or hospital.
    private static async Task<OperatorReply> ChangeAsync(
        OperatorRequest request, object asked, Func<string, string> done, Func<string, string> known,
        CancellationToken cancel)
    {
        var accepted = await request.Hub.AskAsync<JobScheduler.Accepted>(asked, cancel);
        return new OperatorReply(
            new JsonObject
            {
                [asked is JobScheduler.Suspend ? "hospital" : "job"] = accepted.Job,
                ["new"] = accepted.WasNew,
            },
            accepted.WasNew ? done(accepted.Job) : known(accepted.Job));
    }

    private static string ReasonOf(OperatorRequest request) =>
        request.Get("reason") is { Length: > 0 } text ? text : "No reason given.";

    private static async Task<OperatorReply> ExportAsync(OperatorRequest request, CancellationToken cancel)
    {
        var job = await request.Hub.JobAsync(request.Get("name"), cancel);
        var committed = (await request.Hub.RecordsAsync(job.Job.Name, cancel)).Committed;
        var round = job.ResultIn(committed);
        if (round == 0 && !committed.IsEmpty)
            throw new FaultException(ExitCode.Failed, new Fault(FaultNumber.NothingCommitted,
                $"No trained model of job '{job.Job.Name}' was better than the model that it started from.",
                job.Job.Name, "Train with a smaller learning-rate under another name, or leave out keep = best."));
        if (round == 0 || job.Plan is not { } plan)
            throw new FaultException(ExitCode.NotReady, new Fault(FaultNumber.NothingCommitted,
                $"Job '{job.Job.Name}' has no model yet.", job.Job.Name, "Wait until the job has committed a round."));
        int? kept = job.Stage == JobStage.Done ? round : null;
        var model = await request.Hub.ModelAsync(job, kept, cancel);
        // While the job runs, the newest model may belong to a later round than the records above.
        round = kept ?? (await request.Hub.RecordsAsync(job.Job.Name, cancel)).Committed
            .Last(record => record.Model == model.Hash).Id.Round;
        var document = JobScheduler.ResultOf(plan, round, model.Hash, [.. model.Parameters]);
        if (request.Hub.Trainers is { } trainers && trainers.After(plan, [.. model.Parameters]) is { } after
            && (await request.Hub.ViewAsync(cancel)).Jobs.FirstOrDefault(one => one.Job.Name == after.Name
                && one.Job.Text == job.Job.Text) is { Stage: JobStage.Done } done)
            trainers.AddTo(document, [.. (await request.Hub.ModelAsync(done, 1, cancel)).Parameters]);
        return new OperatorReply(document, document.ToJsonString());
    }

    private static async Task<OperatorReply> AuditAsync(OperatorRequest request, CancellationToken cancel)
    {
        var job = (await request.Hub.JobAsync(request.Get("job"), cancel)).Job.Name;
        var link = request.Get("link");
        if (link is not null && !Digest.TryParse(link, out _))
            throw new FaultException(new Fault(FaultNumber.Usage, $"'{link}' is not a link.", "--link",
                "Write the 64 hex digits that 'audit verify' printed."));
        var links = (await request.Hub.AskAsync<JournalAudit.Audited>(new JobScheduler.AuditWanted(job), cancel)).Links;
        var noted = link is null
            ? links.Length - 1
            : links.ToList().FindIndex(one => link.Equals($"{one}", StringComparison.OrdinalIgnoreCase));
        if (noted < 0)
            throw new FaultException(ExitCode.VerificationFailed, new Fault(FaultNumber.JournalAltered,
                $"The journal of job '{job}' does not contain this link.", link!,
                "Either the journal was altered after the link was printed, or the link belongs to another job. "
                    + "Compare the journal with a backup."));
        if (links.Length > 1)
            await request.Hub.AskAsync<BlobStore.Found>(
                new JobScheduler.Ask(job, new JobProtocol.ModelWanted(null)), cancel);
        return new OperatorReply(
            new JsonObject
            {
                ["job"] = job,
                ["verified"] = true,
                ["rounds"] = links.Length - 1,
                ["link"] = links[^1].ToString(),
                ["noted"] = link is null ? null : noted,
            },
            string.Join('\n', (string[])
            [
                $"Job {job}: all {links.Length - 1} committed rounds and the newest model are unaltered.",
                .. link is null ? (string[])[] : ["The given link matches: the journal is unchanged "
                    + $"up to round {noted}."],
                $"Link {links[^1]}",
                "Save this link where the hub's operators cannot change it. Compare it later with "
                    + "'audit verify --link'.",
            ]));
    }

    private static async Task<OperatorReply> RoundAsync(OperatorRequest request, CancellationToken cancel)
    {
        var job = await request.Hub.JobAsync(request.Get("job"), cancel);
        var committed = (await request.Hub.RecordsAsync(job.Job.Name, cancel)).Committed;
        if (!int.TryParse(request.Get("round"), NumberStyles.None, CultureInfo.InvariantCulture, out var round)
            || round < 1 || round > committed.Length)
            throw new FaultException(new Fault(FaultNumber.RoundUnknown,
                $"Job '{job.Job.Name}' has committed no round '{request.Get("round")}'.",
                job.Job.Name,
                    $"The job has committed {committed.Length} rounds. 'rounds explain' shows the open round."));
        return RoundReport.Show(committed[round - 1]);
    }

    private static async Task<OperatorReply> HospitalAsync(OperatorRequest request, CancellationToken cancel)
    {
        var view = await request.Hub.CurrentViewAsync(cancel);
        var one = view.Hospitals.FirstOrDefault(known => known.Hospital.ToString() == request.Get("name"))
            ?? throw new FaultException(new Fault(FaultNumber.UnknownHospital,
                $"There is no hospital named '{request.Get("name")}'.",
                "", $"The hospitals are: {string.Join(", ", view.Hospitals.Select(known => known.Hospital))}."));
        var document = Document(one);
        var lines = new List<string>
        {
            $"{one.Hospital}: {State(one)}, last heard {RoundReport.Ago(one.LastHeard, request.Hub.Clock.GetUtcNow())}",
        };
        if (one.Suspended is { } why)
            lines.Add($"Suspended: {why}");
        if (one.OtherKit is { } difference)
            lines.Add($"{difference}.");
        if (!view.Jobs.IsEmpty)
        {
            var job = await request.Hub.JobAsync(request.Get("job"), cancel);
            var records = await request.Hub.RecordsAsync(job.Job.Name, cancel);
            var included = records.Committed.Count(record => record.Included.Contains(one.Hospital));
            var lost = records.Committed.SelectMany(record => record.Dropped)
                .Concat(records.Failures.SelectMany(failure => failure.Dropped))
                .Where(drop => drop.Hospital == one.Hospital)
                .GroupBy(drop => drop.Reason).OrderBy(reason => reason.Key).ToArray();
            document["job"] = job.Job.Name;
            document["included"] = included;
            document["lost"] = new JsonObject(
                lost.Select(reason => KeyValuePair.Create($"{reason.Key}", (JsonNode?)reason.Count())));
            lines.Add($"Job {job.Job.Name}: included in {included} of {records.Committed.Length} committed rounds");
            lines.AddRange(lost.Select(reason => $"Dropped {reason.Count()} times: {reason.Key}. "
                + RoundWords.Of(reason.Key).What));
        }
        return new OperatorReply(document, string.Join('\n', lines));
    }

    private static async Task<OperatorReply> ListAsync(OperatorRequest request, CancellationToken cancel)
    {
        var view = await request.Hub.ViewAsync(cancel);
        var (jobs, storage, now) = (view.Jobs, request.Hub.Storage(), request.Hub.Clock.GetUtcNow());
        var table = TextTable.Of(["JOB", "STAGE", "PROGRESS", "SUBMITTED", "REASON"], jobs.Select(job => (string[])
            [job.Job.Name, Word(job.Stage), RoundReport.Progress(job, now), Time(job.Job.SubmittedAt), ReasonOf(job)]));
        return new OperatorReply(
            new JsonObject
            {
                ["jobs"] = new JsonArray([.. jobs.Select(job =>
                {
                    var document = Document(job);
                    document["reason"] = ReasonOf(job);
                    return document;
                })]),
            },
            jobs.IsEmpty ? "There is no job." : table);

        string ReasonOf(JobScheduler.JobView job) => RoundReport.Reason(view, job, storage);
    }

    private static async Task<OperatorReply> ShowAsync(OperatorRequest request, CancellationToken cancel)
    {
        var job = await request.Hub.JobAsync(request.Get("name"), cancel);
        var records = await request.Hub.RecordsAsync(job.Job.Name, cancel);
        var reason = RoundReport.Reason(await request.Hub.ViewAsync(cancel), job, request.Hub.Storage());
        var document = Document(job);
        document["reason"] = reason;
        document["committedRounds"] = records.Committed.Length;
        document["failedAttempts"] = records.Failures.Length;
        document["modelSha256"] = records.Committed.IsEmpty ? null : records.Committed[^1].Model.ToString();
        var lines = new List<string>
        {
            $"Job {job.Job.Name}: {Word(job.Stage)}",
            $"Submitted {Time(job.Job.SubmittedAt)}",
        };
        if (reason.Length > 0)
            lines.Insert(1, reason);
        if (job.Plan is { } plan)
            lines.AddRange(
            [
                $"{plan.LastRound} rounds of {Names.Of(plan.Training.Algorithm)}, at least {plan.Cohort.Minimum} "
                    + "hospitals in each",
                $"Secure sums: {(plan.SecureAggregation.Enabled ? "on" : "off: the hub can read every update")}",
                $"Privacy: {Names.Of(plan.Privacy.Mode)}",
                $"Plan hash {PlanHash.Of(plan)}",
            ]);
        lines.Add(
            $"Committed: {records.Committed.Length} rounds. Failed attempts: {records.Failures.Length}");
        if (!records.Committed.IsEmpty)
            lines.Add($"Newest model: {records.Committed[^1].Model}");
        return new OperatorReply(document, string.Join('\n', lines));
    }

    private static async Task<OperatorReply> RoundsAsync(OperatorRequest request, CancellationToken cancel)
    {
        var job = await request.Hub.JobAsync(request.Get("job"), cancel);
        var records = await request.Hub.RecordsAsync(job.Job.Name, cancel);
        var rows = records.Committed.Select(record => (record.Id, Row: RoundReport.Row(record)))
            .Concat(records.Failures.Select(failure => (failure.Id, Row: RoundReport.Row(failure))))
            .OrderBy(row => row.Id.Round).ThenBy(row => row.Id.Attempt);
        return new OperatorReply(
            new JsonObject
            {
                ["job"] = job.Job.Name,
                ["rounds"] = new JsonArray([.. records.Committed.Select(RoundReport.Document)]),
                ["failedAttempts"] = new JsonArray([.. records.Failures.Select(RoundReport.Document)]),
            },
            TextTable.Of(["ROUND", "ATTEMPT", "IN", "OUT", "LOSS", "RESULT"], rows.Select(row => row.Row)));
    }

    private static async Task<OperatorReply> ExplainAsync(OperatorRequest request, CancellationToken cancel)
    {
        var view = await request.Hub.ViewAsync(cancel);
        var job = await request.Hub.JobAsync(request.Get("job"), cancel);
        var asked = request.Get("round");
        // The rounds are in the database that has failed.
        if (asked is null && !job.Stage.IsOver() && request.Hub.Storage() is { } storage)
            return RoundReport.Blocked(view, job, storage);
        var records = await request.Hub.RecordsAsync(job.Job.Name, cancel);
        var open = await request.Hub.RoundAsync(job, cancel);
        var round = asked is null ? open?.Id.Round ?? records.Committed.Length + (job.Stage == JobStage.Done ? 0 : 1)
            : int.TryParse(asked, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : 0;
        if (asked is not null && (round < 1 || round > records.Committed.Length + 1))
            throw new FaultException(new Fault(FaultNumber.RoundUnknown,
                $"Job '{job.Job.Name}' has no round '{asked}'.", job.Job.Name,
                $"The job has committed {records.Committed.Length} rounds. The next round is "
                    + $"{records.Committed.Length + 1}."));
        return RoundReport.Explain(
            view, job, round, records, open, request.Hub.Clock.GetUtcNow(), isLast: request.Get("last") is not null);
    }

    private static async Task<OperatorReply> HospitalsAsync(OperatorRequest request, CancellationToken cancel)
    {
        var (hospitals, now) = ((await request.Hub.CurrentViewAsync(cancel)).Hospitals, request.Hub.Clock.GetUtcNow());
        return new OperatorReply(
            new JsonObject
            {
                ["hospitals"] = new JsonArray([.. hospitals.Select(Document)]),
            },
            TextTable.Of(["HOSPITAL", "STATE", "LAST HEARD", "VERSION"], hospitals.Select(one => (string[])
                [one.Hospital.ToString(), State(one), RoundReport.Ago(one.LastHeard, now), one.Version]))
                + string.Concat(hospitals.Where(one => one.OtherKit is not null).Select(one => $"\n{one.OtherKit}.")));
    }

    private static JsonObject Document(JobScheduler.HospitalView one) => new()
    {
        ["hospital"] = one.Hospital.ToString(),
        ["attached"] = one.IsAttached,
        ["suspended"] = one.Suspended,
        ["lastHeard"] = one.LastHeard?.ToString("O", CultureInfo.InvariantCulture),
        ["version"] = one.Version,
        ["otherKit"] = one.OtherKit,
    };

    private static string State(JobScheduler.HospitalView one) =>
        one.Suspended is not null ? "suspended" : one.IsAttached ? "attached" : "away";

    private static OperatorReply Cluster(OperatorRequest request)
    {
        var nodes = request.Hub.Nodes();
        return new OperatorReply(
            new JsonObject
            {
                ["nodes"] = new JsonArray([.. nodes.Select(node => new JsonObject
                {
                    ["address"] = node.Address,
                    ["roles"] = new JsonArray([.. node.Roles.Select(role => JsonValue.Create(role))]),
                    ["status"] = node.Status,
                    ["leads"] = node.IsLeader,
                    ["version"] = node.Version,
                })]),
            },
            nodes.IsEmpty ? "This node has not joined the hub's other nodes yet. Its log shows why." :
            TextTable.Of(["NODE", "ROLES", "STATUS", "VERSION", ""], nodes.Select(node => (string[])
                [node.Address, string.Join(", ", node.Roles), node.Status, node.Version,
                    node.IsLeader ? "leads" : ""])));
    }

    private static async Task<OperatorReply> PrivacyAsync(OperatorRequest request, CancellationToken cancel)
    {
        var jobs = (await request.Hub.ViewAsync(cancel)).Jobs.Where(job => job.Plan is not null).ToArray();
        return new OperatorReply(
            new JsonObject
            {
                ["jobs"] = new JsonArray([.. jobs.Select(job => new JsonObject
                {
                    ["job"] = job.Job.Name,
                    ["mode"] = Names.Of(job.Plan!.Privacy.Mode),
                    ["promise"] = Promise(job.Plan),
                    ["secureSums"] = job.Plan.SecureAggregation.Enabled,
                })]),
            },
            jobs.Length == 0
                ? "There is no job."
                : TextTable.Of(["JOB", "MODE",
                    "GUARANTEE OF THE WHOLE JOB", "SECURE SUMS"], jobs.Select(job => (string[])
                    [job.Job.Name, Names.Of(job.Plan!.Privacy.Mode), Promise(job.Plan),
                        job.Plan.SecureAggregation.Enabled ? "on" : "off"])));
    }

    // The cost is rounded up, so the shown guarantee is never too strong.
    private static string Promise(JobPlan plan) => plan.Privacy.Mode == PrivacyMode.Off
        ? "none"
        : $"{JobPrivacy.Terms(plan).Cost}"
            // The hub does not know what each hospital's machine can enforce.
            + (plan.Privacy.Declared ? $", {DpEvent.DeclaredGaussian.Caveat}"
                : plan.Privacy.Groups is not null ? ", trainer trusted where a node cannot isolate it"
                : "")
            + (plan.StartFrom is { } earlier ? $", plus all that the model of '{earlier}' reveals" : "");

    private static async IAsyncEnumerable<OperatorReply> WatchAsync(
        OperatorHub hub, string? name, [EnumeratorCancellation] CancellationToken cancel)
    {
        var (committed, failures, told) = (0, 0, "");
        var job = await hub.JobAsync(name, cancel);
        while (true)
        {
            job = await hub.JobAsync(job.Job.Name, cancel);
            var records = await hub.RecordsAsync(job.Job.Name, cancel);
            for (; failures < records.Failures.Length; failures++)
                yield return RoundReport.Line(records.Failures[failures]);
            for (; committed < records.Committed.Length; committed++)
                yield return RoundReport.Line(records.Committed[committed]);
            if (job.Stage.IsOver())
            {
                yield return new OperatorReply(Document(job),
                    $"Job {job.Job.Name}: {Word(job.Stage)}, {job.Job.Reason}");
                // After the statistics that a job needed comes the job. Both have the same text.
                if (name is not null || (await hub.ViewAsync(cancel)).Jobs.FirstOrDefault(other =>
                    !other.Stage.IsOver() && other.Job.Text == job.Job.Text) is not { } next)
                    yield break;
                (job, committed, failures) = (next, 0, 0);
                continue;
            }
            var now = RoundReport.Now(await hub.ViewAsync(cancel), job, await hub.RoundAsync(job, cancel),
                hub.Storage());
            if (now.Text != told)
                yield return now;
            told = now.Text;
            await Task.Delay(Rhythm, hub.Clock, cancel);
        }
    }

    private static async IAsyncEnumerable<OperatorReply> Once(Task<OperatorReply> reply)
    {
        yield return await reply;
    }

    private static JsonObject Document(JobScheduler.JobView job) => new()
    {
        ["job"] = job.Job.Name,
        ["stage"] = Word(job.Stage),
        ["reason"] = job.Job.Reason,
        ["submittedAt"] = job.Job.SubmittedAt.ToString("O", CultureInfo.InvariantCulture),
        ["rounds"] = job.Plan?.LastRound,
        ["committed"] = job.Progress?.Committed,
        ["since"] = job.Progress?.Since.ToString("O", CultureInfo.InvariantCulture),
        ["secondsPerRound"] = job.Progress is { PerRound: var each } && each > TimeSpan.Zero
            ? Math.Round(each.TotalSeconds, 3) : null,
        ["planHash"] = job.Plan is { } plan ? PlanHash.Of(plan).ToString() : null,
    };

    private static string Word(JobStage stage) => stage.ToString().ToLowerInvariant();

    private static string Time(DateTimeOffset at) => at.ToUniversalTime().ToString("u", CultureInfo.InvariantCulture);
}
