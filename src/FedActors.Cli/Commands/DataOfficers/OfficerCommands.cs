using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Nodes;
using FedActors.Cli.Output;
using FedActors.Core.Results;
using FedActors.Hospital.Admin.Officer;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Records;
using FedActors.Infrastructure.Commands;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Reports.Studies;
using static FedActors.Cli.Shell.CommandOptions;

namespace FedActors.Cli.Commands.DataOfficers;

/// <summary>
/// The commands of a hospital's data officer. They need only the node's files. The node may be running.
/// </summary>
internal sealed class OfficerCommands(Terminal terminal, Option<bool> json)
{
    private readonly Argument<string> _study = new("NAME") { Description = "The study's name." };
    private readonly Option<string> _config = Required("--config", "NODE.conf", "The hospital's node file.");

    private readonly Option<string> _officer = CreateOfficerOption();

    private readonly Option<bool> _accept = Switch("--accept-difference",
        "Take the snapshot even if it differs from an earlier one by only a few patients.");

    private readonly Option<int?> _version = Optional<int?>("--study-version", "N",
        "The version that you read; no other version is decided. Required once a study has been amended.");

    private readonly Option<int?> _seen = Optional<int?>("--seen", "N",
        "The number that 'study show' printed. Nothing is changed if someone has decided since. Required to overrule "
            + "a colleague.");

    public static Option<string> CreateOfficerOption() =>
        WithDefault("--officer", "NAME", "Your name, for the record. Default: your user name.", Environment.UserName);

    public Command CreateApprove()
    {
        var job = Optional<string?>("--job", "NAME", "Approve only this pending job.");
        var keys = Optional<string?>(
            "--new-keys", "CODE", "Accept the new keys of the study's members. 'study show' prints the code.");
        var command = new CommandWithExample("approve",
            "At a hospital: approves a study or its amendment and takes a snapshot of the patients. After a renewal, "
                + "it allows exploratory jobs again. Read 'study show' first.",
            "fedactors study approve heparin --config node.conf")
        {
            _study, _config, _officer, job, _version, _seen, keys, _accept,
        };
        command.SetAction(parsed =>
        {
            if (parsed.GetValue(job) is { } name)
            {
                DecideJob(parsed, name, isApproved: true, reason: "");
                return;
            }
            var officer = CreateDataOfficer(parsed, parsed.GetValue(keys));
            PrintApproval(parsed, officer.Decisions.Approve(parsed.GetValue(_study)!, parsed.GetValue(_accept)));
        });
        return command;
    }

    public Command CreateRelease()
    {
        var job = Required("--job", "NAME", "The job whose result you have read with 'study show --job'.");
        var command = new CommandWithExample("release",
            "At a hospital with release = reviewed: releases a result to the researchers. To withhold it, refuse its "
                + "job.",
            "fedactors study release heparin --config node.conf --job table-1")
        {
            _study, _config, _officer, job, _seen,
        };
        command.SetAction(parsed =>
        {
            var (study, name) = (parsed.GetValue(_study)!, parsed.GetValue(job)!);
            CreateDataOfficer(parsed).Decisions.Release(study, name);
            terminal.WriteResult(parsed.GetValue(json), new { Study = study, Job = name, Released = true },
                $"This hospital will sign the result of job {name}. It will be released once all reviewing "
                    + "hospitals have signed.");
        });
        return command;
    }

    public Command CreateRenew()
    {
        var command = new CommandWithExample("renew",
            "At a hospital: renews an approved study's snapshot with today's patients, for example after an opt-out. "
                + "Jobs that started with different patients end, and exploratory jobs stop until you approve again. "
                + "Each planned job may run once more.",
            "fedactors study renew heparin --config node.conf") { _study, _config, _officer, _accept };
        command.SetAction(parsed =>
        {
            var review = CreateDataOfficer(parsed).Decisions.Renew(parsed.GetValue(_study)!, parsed.GetValue(_accept));
            AwaitWitness(parsed);
            PrintApproval(parsed, review);
        });
        return command;
    }

    public Command CreateClose()
    {
        var today = Required("--today", "DATE", "Today's date according to your own calendar, such as 2028-01-02.");
        var command = new CommandWithExample("close",
            "At a hospital: confirms the date and deletes the snapshot of an ended study. The node does this "
                + "automatically when the hub confirms the date.",
            "fedactors study close heparin --config node.conf --today 2028-01-02") { _study, _config, _officer, today };
        command.SetAction(parsed =>
        {
            var study = parsed.GetValue(_study)!;
            CreateDataOfficer(parsed).Retention.Close(study, SnapshotRetention.ReadDate(parsed.GetValue(today)!));
            terminal.WriteResult(parsed.GetValue(json), new { Study = study, Verdict = EnumText.Of(Verdict.Ended) },
                $"Study {study} has ended, and no snapshot of it remains here.");
        });
        return command;
    }

    public Command CreateRefuse() =>
        CreateRefusalCommand("refuse", "At a hospital: refuses a study, its amendment, or one of its jobs.");

    public Command CreateWithdraw() => CreateRefusalCommand("withdraw",
        "At a hospital: withdraws from an approved study and deletes its snapshot. This takes effect before the next "
            + "release.");

    public Command CreateNewPopulation()
    {
        var reason = Required("--reason", "TEXT",
            "Why these patients are a different population from that of the previous ledger.");
        var command = new CommandWithExample("new-population",
            "Records that the node's new ledger and holdout key belong to different patients. Until then, no job with "
                + "differential privacy can run. For the same patients, restore the previous ledger instead, because a "
                + "new one would reset their budget.",
            "fedactors privacy new-population --config node.conf --reason 'The stroke unit has closed.'")
        {
            _config, _officer, reason,
        };
        command.SetAction(parsed =>
        {
            var population = CreateDataOfficer(parsed).RecordScope(RequireText(parsed, reason));
            terminal.WriteResult(parsed.GetValue(json), new { population.Scope },
                $"Recorded that '{population.Scope}' is a new population.");
        });
        return command;
    }

    public Command CreateProfile()
    {
        var dataset = new Argument<string>("NAME") { Description = "The dataset's name." };
        var renew = Switch("--renew", "Replace an earlier profile, at the same cost again.");
        var command = new CommandWithExample("profile",
            "At a hospital: releases a dataset's profile to all members, for a tenth of the lifetime privacy budget. "
                + "It has a noisy patient count, missing shares and coarse histograms. Repeating the command only "
                + "shows the profile.",
            "fedactors datasets profile stroke --config node.conf") { dataset, _config, _officer, renew };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var profile = await CreateDataOfficer(parsed).Profiles
                .ApproveAsync(parsed.GetValue(dataset)!, parsed.GetValue(renew), cancellationToken);
            var summary = $"The profile of dataset {profile.Dataset} is released. It has cost {profile.Cost}, and "
                + "all members can now read it with 'datasets show' at no further cost.";
            var document = JsonSerializer.SerializeToNode(profile, StudyJson.Options)!.AsObject();
            document.Remove("hospital");
            terminal.WriteResult(
                parsed.GetValue(json), document, string.Join('\n', StudyText.ListProfiles([profile]).Prepend(summary)));
        });
        return command;
    }

    /// <summary><c>study list --config</c>.</summary>
    public void List(string config, bool isJson)
    {
        var studies = Open(config).ListStudies();
        var documents = studies.Select(review => new
        {
            Study = review.Plan.Name,
            review.RequestedVersion.Plan.Version,
            Verdict = review.State.Word,
            Access = review.FindMissingAnalysis() is null ? EnumText.Of(review.Level) : "unknown",
            review.RequestedVersion.Author,
            review.Plan.Dataset,
            Snapshot = review.SnapshotState,
            review.Plan.Ends,
            WaitingJobs = ListWaitingJobs(review),
            WaitingResults = review.HeldJobs.Select(job => job.Signed.Terms.Name).ToList(),
            WaitsForRenewal = review.OptOutFault is not null,
        }).ToList();
        var rows = documents.Select(document => (string[])
            [document.Study, document.Verdict, document.Access, document.Author, PageSection.Clean(document.Dataset),
                document.Snapshot,
                Invariant($"{document.Ends:yyyy-MM-dd}"),
                string.Join(", ", document.WaitingJobs.Concat(document.WaitingResults.Select(NameResult))
                    .Concat(document.WaitsForRenewal ? ["the opt-outs"] : []))]);
        terminal.WriteResult(isJson, new { Studies = documents }, studies.IsEmpty
            ? "No studies have arrived. Studies arrive only while the node is running and connected to the hub."
            : TerminalTable.Of(
                ["STUDY", "HERE", "ACCESS", "BY", "DATASET", "SNAPSHOT", "ENDS", "TO REVIEW"], rows));
        terminal.Warn([.. studies.Select(review => review.FindMissingAnalysis()).OfType<Fault>()]);
        terminal.Warn([.. Open(config).ListIncidents().Open.Select(incident => $"{incident.ToFault()}")]);
        if (Open(config).FindOldCopy() is { } oldCopy)
            terminal.Warn([oldCopy]);

        static string NameResult(string job) => $"the result of {job}";
    }

    /// <summary><c>study show --config</c>.</summary>
    /// <param name="job">Shows this job and its result instead of the page.</param>
    public void Show(string config, string study, string? job, bool isJson)
    {
        if (job is null)
        {
            var page = ApprovalPage.Create(Open(config).Review(study));
            terminal.WriteResult(isJson, page, $"{page}");
            return;
        }
        var review = Open(config).Review(study);
        var text = review.GetJobJson(job);
        var resultStore = new ResultStore(review.Node.Data);
        var result = resultStore.Find($"{study}.{job}");
        var failure = resultStore.FindFailure($"{study}.{job}");
        var isHeld = review.HeldJobs.Any(held => held.Name == $"{study}.{job}");
        var state = review.FindState(job);
        var document = new
        {
            Study = study,
            Job = job,
            State = state.Word,
            Text = text,
            Result = result is null ? null : JsonNode.Parse(result.ToBytes()),
            Failure = failure,
            WaitsForRelease = isHeld,
        };
        terminal.WriteResult(isJson, document, () =>
        {
            terminal.OutputText.WriteLine(string.Join("\n\n", ApprovalPage.Describe(review, review.Read(job))));
            terminal.OutputText.WriteLine(
                $"\n{new PageSection($"{ApprovalPage.StatusHeading}: {state.Word}", [state.Text])}");
            var target = $"{study} --config {config} --job {job} --seen {review.HistoryStamp}";
            if (result is not null)
                PrintResult(result, resultStore.Locate($"{study}.{job}"));
            if (review.StudyLog.FindJob($"{study}.{job}") is { } loggedJob
                && review.ExplainWait(loggedJob) is { } waitReason)
                terminal.OutputText.WriteLine($"\nJob {job} by {loggedJob.Signed.Author} needs your review. "
                    + $"{waitReason}\nTo approve it: fedactors study approve {target}");
            if (isHeld)
                terminal.OutputText.WriteLine(
                    $"\nThis result needs your review. To release it: fedactors study release {target}");
        });
    }

    private void PrintResult(JobResult result, string file)
    {
        terminal.OutputText.WriteLine("\nIts result");
        ResultTablePrinter.Print(terminal.Output, result);
        foreach (var warning in result.Warnings)
            terminal.OutputText.WriteLine(PageSection.Clean($"{warning}"));
        terminal.OutputText.WriteLine(
            $"The researchers receive everything in {file}, which the console shows as a report.");
    }

    private CommandWithExample CreateRefusalCommand(string verb, string description)
    {
        var job = Optional<string?>("--job", "NAME", "Refuse only this job. The study stays approved.");
        var reason = WithDefault("--reason", "TEXT",
            "The reason, which the researchers will see.", "No reason was given.");
        var command = new CommandWithExample(verb, description,
            $"fedactors study {verb} heparin --config node.conf --reason 'The ethics approval has expired.'")
        {
            _study, _config, _officer, job, reason, _seen,
        };
        if (verb == "refuse")
            command.Add(_version);
        command.SetAction(parsed =>
        {
            var study = parsed.GetValue(_study)!;
            if (parsed.GetValue(job) is { } name)
            {
                DecideJob(parsed, name, isApproved: false, RequireText(parsed, reason));
                return;
            }
            var decisions = CreateDataOfficer(parsed).Decisions;
            var review = verb == "refuse"
                ? decisions.Refuse(study, RequireText(parsed, reason))
                : decisions.Withdraw(study, RequireText(parsed, reason));
            AwaitWitness(parsed);
            PrintRefusal(parsed, review);
        });
        return command;
    }

    private void PrintRefusal(ParseResult parsed, StudyReview review)
    {
        var study = review.Plan.Name;
        if (review is { HasApproval: true, Study.RefusedAmendment: { } refused })
        {
            terminal.WriteResult(parsed.GetValue(json),
                new { Study = study, Verdict = EnumText.Of(Verdict.Refused), Amendment = true },
                $"Refused version {refused.Version}. Version {review.Plan.Version} remains approved. To leave study "
                    + $"{study}, withdraw.");
            return;
        }
        terminal.WriteResult(parsed.GetValue(json), new { Study = study, Verdict = EnumText.Of(review.Verdict) },
            review.Study.WasApproved
                ? $"This hospital has left study {study}. Its snapshot has been deleted, and nothing more will be "
                    + "released for it."
                : $"Refused version {review.Plan.Version} of study {study}.");
    }

    private void DecideJob(ParseResult parsed, string job, bool isApproved, string reason)
    {
        var study = parsed.GetValue(_study)!;
        CreateDataOfficer(parsed).Decisions.DecideJob(study, job, isApproved, reason);
        if (isApproved)
            PrintWarnings(CreateDataOfficer(parsed).Review(study));
        else
            AwaitWitness(parsed);
        var verdict = EnumText.Of(isApproved ? Verdict.Approved : Verdict.Refused);
        var isWithheld = CreateDataOfficer(parsed).ReviewWithoutSnapshot(study).FindState(job).Word == "withheld";
        terminal.WriteResult(parsed.GetValue(json), new { Study = study, Job = job, Verdict = verdict }, isWithheld
            ? $"The result of job {job} in study {study} has been withheld."
            : $"Job {job} in study {study} has been {verdict}.");
    }

    private void AwaitWitness(ParseResult parsed)
    {
        if (CreateDataOfficer(parsed).WaitForHubAcknowledgement() is { } risk)
            PrintNote(risk);
    }

    private void PrintApproval(ParseResult parsed, StudyReview review)
    {
        var approval = review.Study.Approval!;
        var name = review.Plan.Name;
        var warnings = PrintWarnings(review);
        var waiting = ListWaitingJobs(review);
        terminal.WriteNotes(waiting.Select(job => $"Job {job} is still pending. To approve it, add --job {job}."));
        var text = Invariant(
            $"Version {review.Plan.Version} of study {name} is approved until {review.Plan.Ends:yyyy-MM-dd}. ")
            + $"Its access level is {EnumText.Of(review.Level)}. "
            + $"It uses {review.Study.Snapshot}, with {NumberText.Plural(approval.Patients, "patient")}.";
        if (review.Candidate is { } candidate)
            text += Invariant($" Patients who opted out: {candidate.OptedOut:#,0}.");
        var document = new
        {
            Study = name,
            Verdict = EnumText.Of(review.Verdict),
            Snapshot = $"{approval.Snapshot}",
            approval.Patients,
            review.Plan.Version,
            SnapshotNumber = approval.Number,
            JobsLeft = review.Study.CountJobsLeft(),
            WaitingJobs = waiting,
            Warnings = warnings,
        };
        terminal.WriteResult(parsed.GetValue(json), document, text);
    }

    private List<string> PrintWarnings(StudyReview review)
    {
        var warnings = review.ListWarnings().Select(PageSection.Clean).ToList();
        terminal.Warn(warnings);
        return warnings;
    }

    private static List<string> ListWaitingJobs(StudyReview review) =>
        [.. review.WaitingJobs.Select(job => job.Signed.Terms.Name)];

    private DataOfficer CreateDataOfficer(ParseResult parsed, string? seenKeys = null) =>
        new(HospitalNode.Read(parsed.GetValue(_config)!), RequireText(parsed, _officer), terminal.Clock)
        {
            Log = PrintNote,
            SeenKeys = seenKeys,
            SeenVersion = parsed.GetValue(_version),
            SeenEntries = parsed.GetValue(_seen),
        };

    private DataOfficer Open(string config) =>
        new(HospitalNode.Read(config), officer: "", terminal.Clock) { Log = PrintNote };

    private void PrintNote(string text) => terminal.WriteNotes([text]);

    public static string RequireText(ParseResult parsed, Option<string> option) =>
        parsed.GetValue(option)?.Trim() is { Length: > 0 and <= 1000 } text ? text : throw new FaultException(new Fault(
            InputFaults.Usage, $"{option.Name} is empty or too long.", "command line", "Use 1 to 1,000 characters."));
}
