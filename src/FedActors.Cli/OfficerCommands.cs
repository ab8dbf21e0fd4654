using System.CommandLine;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Officer;
using FedActors.Hospital.Setup;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Runtime.Commands;
using static FedActors.CommandLine.CommandOptions;

namespace FedActors.Cli;

/// <summary>
/// The commands of a hospital's data officer. They need only the node's files. The node may be running.
/// </summary>
internal sealed class OfficerCommands(Terminal terminal, Option<bool> json)
{
    private readonly Argument<string> _study = new("NAME") { Description = "The study's name." };
    private readonly Option<string> _config = Required("--config", "NODE.conf", "The hospital's node file.");

    private readonly Option<string> _officer =
        WithDefault("--officer", "NAME", "Your name, for the record. Default: your user name.", Environment.UserName);

    private readonly Option<bool> _accept = Switch("--accept-difference",
        "Take the snapshot even if it differs from an earlier one by only a few patients.");

    public Command CreateApprove()
    {
        var job = Optional<string?>(
            "--job", "NAME", "Approve this job: one that is not planned, or any after a restore.");
        var unplanned = Optional<int?>("--unplanned-jobs", "N",
            "Let this many unplanned jobs without noise run without asking you. Default: none.");
        var keys = Optional<string?>(
            "--new-keys", "CODE", "Accept the new keys of the study's members. 'study show' gives the code.");
        var command = new CommandWithExample("approve",
            "At a hospital: approves a study, and takes its snapshot of the patients. Read 'study show' first.",
            "fedactors study approve heparin --config node.conf")
        {
            _study, _config, _officer, job, unplanned, keys, _accept,
        };
        command.SetAction(parsed =>
        {
            var allowed = parsed.GetValue(unplanned);
            if (allowed < 0 || allowed is not null && parsed.GetValue(job) is not null)
                throw new FaultException(new Fault(InputFaults.Usage, "--unplanned-jobs cannot be used like this.",
                    "command line", "Give a number from 0 on, and no --job."));
            if (parsed.GetValue(job) is { } name)
            {
                DecideJob(parsed, name, isApproved: true, reason: "");
                return;
            }
            var officer = Open(parsed, parsed.GetValue(keys));
            Report(parsed, officer.Approve(parsed.GetValue(_study)!, allowed, parsed.GetValue(_accept)));
        });
        return command;
    }

    public Command CreateRenew()
    {
        var command = new CommandWithExample("renew",
            "At a hospital: gives an approved study today's patients, for example after an opt-out. Jobs that have "
                + "begun with other patients end, and so does the allowance of unplanned jobs.",
            "fedactors study renew heparin --config node.conf") { _study, _config, _officer, _accept };
        command.SetAction(
            parsed => Report(parsed, Open(parsed).Renew(parsed.GetValue(_study)!, parsed.GetValue(_accept))));
        return command;
    }

    public Command CreateClose()
    {
        var today = Required("--today", "DATE", "Today's date by your own calendar, such as 2028-01-02.");
        var command = new CommandWithExample("close",
            "At a hospital: confirms the date, and deletes the snapshot of an ended study. The node does this by "
                + "itself when the hub confirms the date.",
            "fedactors study close heparin --config node.conf --today 2028-01-02") { _study, _config, _officer, today };
        command.SetAction(parsed =>
        {
            var study = parsed.GetValue(_study)!;
            Open(parsed).Close(study, DataOfficer.ReadDate(parsed.GetValue(today)!));
            terminal.Answer(parsed.GetValue(json), new { Study = study, Verdict = EnumText.Of(Verdict.Ended) },
                $"Study {study} has ended, and has no snapshot here.");
        });
        return command;
    }

    public Command CreateRefuse() => CreateRefusal("refuse", "At a hospital: refuses a study, or one of its jobs.");

    public Command CreateWithdraw() => CreateRefusal("withdraw",
        "At a hospital: leaves an approved study. It counts before the next release. The snapshot is deleted.");

    public Command CreateNewPopulation()
    {
        var reason = Required("--reason", "TEXT", "Why these are other patients than those of the former ledger.");
        var command = new CommandWithExample("new-population",
            "Records that the node's new ledger and holdout key belong to other patients. Until then, no job with "
                + "noise runs. For the same patients, "
                + "restore the former ledger instead: a new one would renew their budget.",
            "fedactors privacy new-population --config node.conf --reason 'The stroke unit has closed.'")
        {
            _config, _officer, reason,
        };
        command.SetAction(parsed =>
        {
            var population = Open(parsed).RecordPopulation(RequireText(parsed, reason));
            terminal.Answer(parsed.GetValue(json), new { population.Scope },
                $"It is recorded that '{population.Scope}' is a new population.");
        });
        return command;
    }

    /// <summary><c>study list --config</c>.</summary>
    public void List(string config, bool isJson)
    {
        var studies = Open(config, officer: "").ListStudies();
        var documents = studies.Select(review => new
        {
            Study = review.Plan.Name,
            Verdict = EnumText.Of(review.Verdict),
            review.Study.Signed.Author,
            review.Plan.Dataset,
            Snapshot = review.SnapshotState,
            review.Plan.Ends,
            WaitingJobs = ListWaiting(review),
        }).ToList();
        var rows = documents.Select(one => (string[])
            [one.Study, one.Verdict, one.Author, ApprovalPage.Clean(one.Dataset), one.Snapshot,
                $"{one.Ends:yyyy-MM-dd}", string.Join(", ", one.WaitingJobs)]);
        terminal.Answer(isJson, new { Studies = documents }, studies.IsEmpty
            ? "No study has arrived. Studies arrive while the node runs and reaches the hub."
            : TextTable.Of(["STUDY", "HERE", "BY", "DATASET", "SNAPSHOT", "ENDS", "JOBS THAT WAIT FOR YOU"], rows));
    }

    /// <summary><c>study show --config</c>.</summary>
    /// <param name="job">Shows this job's settings instead of the page.</param>
    public void Show(string config, string study, string? job, bool isJson)
    {
        var review = Open(config, officer: "").Review(study);
        if (job is null)
        {
            var page = ApprovalPage.Write(review);
            terminal.Answer(isJson, page, $"{page}");
            return;
        }
        var text = review.FindText(job);
        terminal.Answer(isJson, new { Study = study, Job = job, Text = text },
            ApprovalPage.CleanLines(text));
    }

    private CommandWithExample CreateRefusal(string verb, string description)
    {
        var job = Optional<string?>("--job", "NAME", "Only this job. The study stays approved.");
        var reason = WithDefault("--reason", "TEXT", "The reason. The researchers read it.", "No reason is given.");
        var command = new CommandWithExample(verb, description,
            $"fedactors study {verb} heparin --config node.conf --reason 'The ethics vote has expired.'")
        {
            _study, _config, _officer, job, reason,
        };
        command.SetAction(parsed =>
        {
            var study = parsed.GetValue(_study)!;
            if (parsed.GetValue(job) is { } name)
            {
                DecideJob(parsed, name, isApproved: false, RequireText(parsed, reason));
                return;
            }
            var verdict = Open(parsed).Refuse(study, RequireText(parsed, reason));
            terminal.Answer(parsed.GetValue(json), new { Study = study, Verdict = EnumText.Of(verdict) },
                verdict == Verdict.Withdrawn
                    ? $"This hospital has left study {study}. Nothing more leaves for it, and its snapshot is deleted."
                    : $"Study {study} is refused.");
        });
        return command;
    }

    private void DecideJob(ParseResult parsed, string job, bool isApproved, string reason)
    {
        var study = parsed.GetValue(_study)!;
        Open(parsed).DecideJob(study, job, isApproved, reason);
        if (isApproved)
            Warn(Open(parsed).Review(study));
        var verdict = EnumText.Of(isApproved ? Verdict.Approved : Verdict.Refused);
        terminal.Answer(parsed.GetValue(json), new { Study = study, Job = job, Verdict = verdict },
            $"Job {job} of study {study} is {verdict}.");
    }

    private void Report(ParseResult parsed, StudyReview review)
    {
        var approval = review.Study.Approval!;
        var name = review.Plan.Name;
        var warnings = Warn(review);
        var waiting = ListWaiting(review);
        terminal.Notes(waiting.Select(job => $"The job {job} still waits. To approve it, add --job {job}."));
        if (review.Study.Decisions is [.., StudyEvent.StudyApproved { UnplannedJobs: > 0 } before, _]
            && before.Snapshot != approval.Snapshot)
            terminal.Notes(["The study has a new snapshot, so the allowance of unplanned jobs has ended."]);
        var text = review.Candidate is { } taken
            ? $"Study {name} is approved until {review.Plan.Ends:yyyy-MM-dd}. Its snapshot has {approval.Patients:#,0} "
                + $"patients. Opted out: {taken.OptedOut:#,0}."
            : $"Study {name} is approved, and keeps its snapshot. "
                + $"Unplanned jobs allowed: {approval.UnplannedJobs}.";
        var document = new
        {
            Study = name,
            Verdict = EnumText.Of(review.Verdict),
            Snapshot = $"{approval.Snapshot}",
            approval.Patients,
            approval.UnplannedJobs,
            WaitingJobs = waiting,
            Warnings = warnings,
        };
        terminal.Answer(parsed.GetValue(json), document, text);
    }

    private List<string> Warn(StudyReview review)
    {
        var warnings = review.ListWarnings().Select(ApprovalPage.Clean).ToList();
        terminal.Warn(warnings);
        return warnings;
    }

    private static List<string> ListWaiting(StudyReview review) =>
        [.. review.Waiting.Select(job => review.Read(job).Job.ShortName)];

    private DataOfficer Open(ParseResult parsed, string? seenKeys = null) =>
        Open(parsed.GetValue(_config)!, RequireText(parsed, _officer), seenKeys);

    private DataOfficer Open(string config, string officer, string? seenKeys = null) =>
        new(HospitalNode.Read(config), officer, terminal.Clock)
        {
            Log = text => terminal.Notes([text]),
            SeenKeys = seenKeys,
        };

    private static string RequireText(ParseResult parsed, Option<string> option) =>
        parsed.GetValue(option)?.Trim() is { Length: > 0 and <= 1000 } text ? text : throw new FaultException(new Fault(
            InputFaults.Usage, $"{option.Name} is empty or too long.", "command line", "Use 1 to 1,000 characters."));
}
