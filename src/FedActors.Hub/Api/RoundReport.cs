using System.Collections.Immutable;
using System.Globalization;
using FedActors.Hub.Jobs;
using FedActors.Hub.Rounds;
using FedActors.Hub.Scheduling;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Runtime.Api;
using FedActors.Runtime.Commands;

namespace FedActors.Hub.Api;

/// <summary>Describes rounds as text and as replies.</summary>
public static class RoundReport
{
    public static OperatorReply Line(CommittedSum record)
    {
        var round = Document(record);
        return new OperatorReply(round, RoundText.WriteLine(round));
    }

    public static OperatorReply Line(FederationEvent.AttemptFailed failure) => new(
        Document(failure),
        $"Round {failure.Id.Round}, attempt {failure.Id.Attempt} failed: {failure.Number.Code()}, {failure.Reason}");

    /// <summary>The job's open round, or the reason why the job waits.</summary>
    public static OperatorReply Now(
        SchedulerProtocol.View view, SchedulerProtocol.JobView job, RoundStatus? open, Fault? storage) =>
        open is not null
            ? new(Document(open),
                $"Round {open.Id.Round}, attempt {open.Id.Attempt} is {RoundWords.Describe(open.Phase)}"
                + $": {open.Ready.Length} of {open.Participants.Length} trained, {open.Dropped.Length} out"
                + Tail(". ", NameAbsent(view)))
            : Blocked(view, job, storage);

    /// <summary>The reason why a job waits.</summary>
    public static OperatorReply Blocked(SchedulerProtocol.View view, SchedulerProtocol.JobView job, Fault? storage)
    {
        var reason = Waiting(view, job, storage);
        return new(new JobWaiting(job.Job.Name, Waiting: true, reason), reason);
    }

    /// <param name="isLast">Show only the last failed attempt.</param>
    /// <param name="warning">What is wrong with the whole job; null if nothing is.</param>
    public static OperatorReply Explain(
        SchedulerProtocol.View view, SchedulerProtocol.JobView job, int round, JobProtocol.JobRecords records,
        RoundStatus? open, DateTimeOffset now, bool isLast, string? warning = null)
    {
        List<string> lines = warning is null ? [] : [warning];
        var failures = records.Failures.Where(failure => failure.Id.Round == round).ToArray();
        var record = round >= 1 && round <= records.Committed.Length ? records.Committed[round - 1] : null;
        var isOpen = open?.Id.Round == round;
        if (record is not null)
        {
            lines.Add(
                $"Round {round} of {job.Job.Name} was committed in attempt {record.Id.Attempt} with "
                    + $"{record.Included.Length} hospitals.");
            lines.Add($"In:  {string.Join(", ", record.Included)}");
            lines.AddRange(record.Dropped.SelectMany(drop => Out(drop, view)));
        }
        else if (isOpen)
        {
            lines.Add($"Round {round} of {job.Job.Name} is open, in attempt {open!.Id.Attempt}. It is "
                + $"{RoundWords.Describe(open.Phase)}.");
            lines.Add(
                $"Opened {Ago(open.OpenedAt, now)}. Updates are accepted until {open.Deadline.ToUniversalTime():u}.");
            lines.Add($"Trained: {List(open.Ready)}");
            var missing =
                open.Participants.Except(open.Ready).Except(open.Dropped.Select(drop => drop.Hospital)).ToArray();
            if (open.Phase == RoundPhase.Training)
                lines.AddRange(missing.Select(hospital => $"Waiting for {hospital}, {State(view, hospital, now)}"));
            if (job.Job is { Reason.Length: > 0, IsToEnd: false, IsPaused: false })
                lines.Add(job.Job.Reason);
            lines.AddRange(open.Dropped.SelectMany(drop => Out(drop, view)));
        }
        else if (!job.Stage.IsOver())
        {
            lines.Add(Waiting(view, job, null));
        }
        else
        {
            lines.Add($"Job {job.Job.Name} is {job.Stage.ToString().ToLowerInvariant()}: {job.Job.Reason}");
        }
        foreach (var (first, last) in Alike(isLast ? failures[^Math.Min(1, failures.Length)..] : failures))
        {
            var which = first == last
                ? $"Attempt {last.Id.Attempt}"
                : $"Attempts {first.Id.Attempt} to {last.Id.Attempt}";
            lines.Add($"{which} failed, {last.Number.Code()} (docs/errors.md): {last.Reason}");
            lines.AddRange(last.Dropped.SelectMany(drop => Out(drop, view)));
        }
        var explanation = new RoundExplanation(
            job.Job.Name, JobCommands.Word(job.Stage), round,
            Committed: record is null ? null : Document(record),
            Open: isOpen ? Document(open!) : null,
            [.. failures.Select(Document)], warning);
        return new OperatorReply(explanation, string.Join('\n', lines));
    }

    public static CommittedRound Document(CommittedSum record) => new()
    {
        Job = record.Id.Job,
        Round = record.Id.Round,
        Attempt = record.Id.Attempt,
        Iteration = record.Iteration,
        Guarded = record.IsGuarded,
        Included = Replies.ListNames(record.Included),
        Dropped = [.. record.Dropped.Select(Document)],
        BytesUp = record.BytesUp,
        BytesDown = record.BytesDown,
        DurationMs = record.Duration.TotalMilliseconds,
    };

    public static FailedAttempt Document(FederationEvent.AttemptFailed failure) => new(
        failure.Id.Job, failure.Id.Round, failure.Id.Attempt, failure.Number.Code(), failure.Reason,
        [.. failure.Dropped.Select(Document)]);

    public static string Ago(DateTimeOffset? at, DateTimeOffset now) => (now - at) switch
    {
        null => "never since the hub's start",
        { TotalMinutes: < 2 } past => $"{(long)Math.Max(0, past.TotalSeconds)} s ago",
        { TotalHours: < 2 } past => $"{(long)past.TotalMinutes} min ago",
        { } past => $"{(long)past.TotalHours} h ago",
    };

    private static OpenRound Document(RoundStatus open) => new(
        open.Id.Round, open.Id.Attempt, open.Phase.ToString(), open.OpenedAt, open.Deadline,
        Replies.ListNames(open.Participants), Replies.ListNames(open.Ready), [.. open.Dropped.Select(Document)]);

    private static DroppedHospital Document(Dropout drop) =>
        new(drop.Hospital.ToString(), drop.Phase.ToString(), drop.Reason.ToString(), drop.Detail);

    // Groups consecutive attempts that failed for the same reason.
    private static IEnumerable<(FederationEvent.AttemptFailed First, FederationEvent.AttemptFailed Last)> Alike(
        FederationEvent.AttemptFailed[] failures)
    {
        for (var i = 0; i < failures.Length;)
        {
            var first = failures[i];
            while (++i < failures.Length && IsAlike(first, failures[i]))
            {
            }
            yield return (first, failures[i - 1]);
        }

        static bool IsAlike(FederationEvent.AttemptFailed one, FederationEvent.AttemptFailed other) =>
            (one.Number, one.Reason) == (other.Number, other.Reason)
            && one.Dropped.Select(drop => (drop.Hospital, drop.Reason))
                .SequenceEqual(other.Dropped.Select(drop => (drop.Hospital, drop.Reason)));
    }

    private static IEnumerable<string> Out(Dropout drop, SchedulerProtocol.View view)
    {
        var (what, fix) = RoundWords.Describe(drop.Reason);
        if (drop.Reason == DropReason.Silent)
            (what, fix) = view.Hospitals.FirstOrDefault(one => one.Hospital == drop.Hospital) switch
            {
                { Suspended: { } why } =>
                    ($"It is suspended: {why}", $"To resume the hospital, run 'hospitals resume {drop.Hospital}'."),
                { IsAttached: false } => ("The hospital is away.",
                    "Start the hospital's node or repair its connection. Then the next round invites it again."),
                _ => (what, fix),
            };
        yield return $"Dropped: {drop.Hospital}, while the round was {RoundWords.Describe(drop.Phase)} "
            + $"({drop.Reason}). {what}";
        if (drop.Detail.Length > 0)
            yield return $"     {drop.Detail}";
        yield return $"     Fix: {fix}";
    }

    /// <summary>Why a job waits or how it ended. Empty while the job trains without problems.</summary>
    /// <param name="storage">The fault of the hub's database, or null.</param>
    public static string Reason(SchedulerProtocol.View view, SchedulerProtocol.JobView job, Fault? storage)
    {
        if (job.Stage.IsOver())
            return job.Job.Reason;
        if (job.Stage != JobStage.Running || storage is not null)
            return Waiting(view, job, storage);
        return job.Job.Reason.Length > 0 ? job.Job.Reason : NameAbsent(view);
    }

    // An open round waits for a lost hospital until its deadline.
    private static string NameAbsent(SchedulerProtocol.View view)
    {
        var away = view.Hospitals.Where(one => one is { IsAttached: false, Suspended: null }).ToList();
        return away.Count == 0 ? "" : $"Not connected: {string.Join(", ", away.Select(one => one.Hospital))}";
    }

    /// <summary>Why a job does not train now, and what to do.</summary>
    /// <param name="storage">The fault of the hub's database, or null.</param>
    public static string Waiting(SchedulerProtocol.View view, SchedulerProtocol.JobView job, Fault? storage)
    {
        var name = job.Job.Name;
        job = Refresh(view, job);
        if (job.Stage == JobStage.Paused)
            return $"Job {name} is paused. To resume it, run 'job resume {name}'. Reason: {job.Job.Reason}";
        if (storage is not null)
            return $"Job {name} waits: {storage.What} {storage.Fix}";
        if (job is { Stage: JobStage.Running, HidesRounds: true })
            return $"Job {name} runs, or waits for its release. {ReviewScreen.Notice}";
        if (job.Stage == JobStage.Running)
            return $"Job {name} is running.";
        var lack = LackOfHospitals(view, job);
        return lack ?? (job.Job.Reason.Length > 0 ? $"Job {name} waits: {job.Job.Reason}"
            : $"Job {name} begins soon. If its inputs need statistics, the hospitals count their patients first.");
    }

    /// <summary>Whether nothing holds the job up. It still has no open round while it prepares the next one, and while
    /// the hospitals sign its result.</summary>
    public static bool RunsFreely(SchedulerProtocol.View view, SchedulerProtocol.JobView job, Fault? storage) =>
        storage is null && Refresh(view, job) is { Stage: JobStage.Running, HidesRounds: false };

    // The caller may have asked for the job before it began, and for the view afterwards.
    private static SchedulerProtocol.JobView Refresh(SchedulerProtocol.View view, SchedulerProtocol.JobView job) =>
        view.Jobs.FirstOrDefault(one => one.Job.Name == job.Job.Name && one.Stage == JobStage.Running) ?? job;

    // Null if the hospitals that the job needs are attached.
    private static string? LackOfHospitals(SchedulerProtocol.View view, SchedulerProtocol.JobView job)
    {
        var away = view.Hospitals.Where(one => !one.IsAttached).Select(one => one.Hospital).ToImmutableArray();
        var attached = view.Hospitals.Length - away.Length;
        var participation = job.Job.Signed.Job.Terms.Participation;
        if (attached >= participation.CountLeast() && !participation.Require.Any(away.Contains))
            return null;
        var required = participation.Require.IsEmpty ? "" : $" and {List(participation.Require)}";
        ImmutableArray<HospitalId> suspended =
            [.. view.Hospitals.Where(one => one.Suspended is not null).Select(one => one.Hospital)];
        return $"Job {job.Job.Name} waits for hospitals: {attached} are attached, but it needs "
            + $"{participation.CountLeast()}{required}."
            + (suspended.IsEmpty ? "" : $" Suspended until 'hospitals resume': {List(suspended)}.")
            + (away.RemoveRange(suspended) is [_, ..] others ? $" Away: {List(others)}" : "");
    }

    /// <summary>
    /// The job's committed rounds, the time spent on the open round, and the usual time per round. Empty if that is
    /// unknown.
    /// </summary>
    public static string Progress(SchedulerProtocol.JobView job, DateTimeOffset now)
    {
        if (job is not { Progress: { } progress, Job.Signed.Outline: { Rounds: > 0 and var rounds } outline })
            return "";
        var each = progress.PerRound == TimeSpan.Zero ? "" : $", {Seconds(progress.PerRound)} a round";
        // An exact fit stops at convergence, far below its limit.
        var ofAll = outline.IsExact ? "" : $" of {rounds}";
        return job.Stage == JobStage.Running && progress.Committed < rounds
            ? $"round {progress.Committed + 1}{ofAll} for {Seconds(now - progress.Since)}{each}"
            : $"{progress.Committed}{ofAll} rounds{each}";
    }

    private static string Seconds(TimeSpan time) => time switch
    {
        { TotalSeconds: < 10 } =>
            string.Create(CultureInfo.InvariantCulture, $"{Math.Max(0, time.TotalSeconds):0.0} s"),
        { TotalMinutes: < 2 } => $"{(long)time.TotalSeconds} s",
        { TotalHours: < 2 } => $"{(long)time.TotalMinutes} min",
        _ => $"{(long)time.TotalHours} h",
    };

    private static string State(SchedulerProtocol.View view, HospitalId hospital, DateTimeOffset now)
    {
        if (view.Hospitals.FirstOrDefault(one => one.Hospital == hospital) is { } known)
            return known.IsAttached
                ? $"which is attached, last heard {Ago(known.LastHeard, now)}"
                : $"which is away, last heard {Ago(known.LastHeard, now)}. " + (now - known.LastHeard <= view.Timeout
                    ? "If the other hospitals are enough, the round continues without this one after "
                        + $"{Seconds(view.Timeout)}."
                    : "The other hospitals are too few, so the round waits until its deadline.");
        return "which is no longer a member";
    }

    private static string List(ImmutableArray<HospitalId> hospitals) => hospitals.IsEmpty
        ? "none" : string.Join(", ", hospitals);

    private static string Tail(string lead, string text) => text.Length == 0 ? "" : lead + text;
}
