using System.Text;
using FedActors.Datasets;
using FedActors.Hospital.Admin.Officer;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Records;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Statistics.Evaluation;
using FedActors.Web.Components;
using FedActors.Web.Server;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Logging;

namespace FedActors.Hospital.Admin.Consoles;

/// <summary>
/// The data officer's pages. Each form calls the <see cref="DataOfficer"/>, as the command line does.
/// </summary>
public sealed class HospitalConsole(IRunningHospital hospital, TimeProvider clock, ILogger<HospitalConsole> log)
    : IConsole
{
    private readonly ResultStore _results = new(hospital.Started.Data);
    private readonly Lock _listingLock = new();

    // Each page checks both logs from their first byte, but parses only the entries that an earlier page has not.
    private StudyLogFile? _studyLog;
    private ReleaseListing? _listing;

    public string Site => hospital.Identity.Name;

    public IReadOnlyList<MenuItem> Menu { get; } =
    [
        new("Inbox", ""), new("Studies", "studies"), new("Disclosure log", "releases"), new("Datasets", "datasets"),
        new("Privacy budget", "budget"), new("Health", "health"),
    ];

    public string? Alarm => hospital.Connectivity.FindFault(clock.GetUtcNow()) is null
        ? null
        : "The hub is unreachable, so new studies cannot arrive. Your decisions still take effect immediately.";

    private HospitalNode Started => hospital.Started;

    public void MapPages(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/", ShowInbox);
        routes.MapGet("/studies", (ConsoleRequest request) =>
            request.Show<HospitalStudiesPage>("Studies", UseFirstFile(request).ListStudies()));
        routes.MapGet("/releases", ShowReleases);
        routes.MapGet("/releases/all.csv", SendReleases);
        routes.MapGet("/datasets", ShowDatasetsAsync);
        routes.MapPost("/datasets/profile", ReleaseProfileAsync);
        routes.MapGet("/budget", ShowBudget);
        routes.MapGet("/health", ShowHealthAsync);
        routes.MapPost("/incidents/{number:int}/acknowledge", Acknowledge);
        var study = routes.MapGroup("/studies/{study}");
        study.MapGet("", ShowStudy);
        study.MapGet("/approval", (ConsoleRequest visit, string study) =>
            visit.Show<ApprovalSheet>($"Study: {study}", UseCurrentFile(visit).Review(study)));
        study.MapGet("/jobs/{job}", ShowJob);
        study.MapGet("/jobs/{job}/report", ShowReport);
        study.MapPost("/approve", (ConsoleRequest visit, string study) =>
            Decide(visit, ReadNode(), study, decisions => decisions.Approve(study, AcceptsDifference(visit))));
        study.MapPost("/jobs/{job}/approve", (ConsoleRequest visit, string study, string job) =>
            Decide(visit, ReadNode(), study, decisions => decisions.DecideJob(study, job, isApproved: true, ""), job));
        study.MapPost("/jobs/{job}/release", (ConsoleRequest visit, string study, string job) =>
            Decide(visit, ReadNode(), study, decisions => decisions.Release(study, job), job));
        // Nothing may keep an officer from a refusal or a withdrawal, not even a node file with a fault.
        study.MapPost("/refuse", (ConsoleRequest visit, string study) =>
            Decide(visit, Started, study, decisions => decisions.Refuse(study, visit.ReadReason())));
        study.MapPost("/withdraw", (ConsoleRequest visit, string study) =>
            Decide(visit, Started, study, decisions => decisions.Withdraw(study, visit.ReadReason())));
        study.MapPost("/jobs/{job}/refuse", (ConsoleRequest visit, string study, string job) => Decide(
            visit, Started, study, decisions => decisions.DecideJob(study, job, false, visit.ReadReason()), job));
        study.MapPost("/renew", Renew);
        study.MapPost("/close", Close);
        study.MapPost("/findings/check", CheckFinding);
        study.MapPost("/findings/reopen", ReopenFinding);
    }

    // The node file as it was at the start. It cannot have a fault.
    private DataOfficer UseFirstFile(ConsoleRequest request) => CreateOfficer(Started, request);

    // Datasets and opt-outs can change while the node runs.
    private DataOfficer UseCurrentFile(ConsoleRequest request) => CreateOfficer(ReadNode(), request);

    // A decision counts only for what its page has shown.
    private DataOfficer UsePage(ConsoleRequest request) =>
        CreateOfficer(ReadNode(), request, request.ReadField("seen"));

    private DataOfficer CreateOfficer(HospitalNode node, ConsoleRequest request, string? seen = null)
    {
        var studyLog = _studyLog = _studyLog?.Reopen() ?? new StudyLogFile(Started.Data);
        return new DataOfficer(node, request.Person, clock)
        {
            IsInBrowser = true,
            ReviewedPageHash = seen,
            Log = LogDeletion,
            StudyLog = studyLog,
        };
    }

    private void LogDeletion(string text) => log.LogInformation("{Deletion}", text);

    private HospitalNode ReadNode()
    {
        var now = Started.ReadAgain().Settings;
        return Started with { Settings = Started.Settings with { Datasets = now.Datasets, OptedOut = now.OptedOut } };
    }

    // The confirmation comes from the study log, so it cannot claim a decision that was not recorded.
    private IResult Decide(
        ConsoleRequest request, HospitalNode node, string study, Action<StudyDecisions> decide, string? job = null)
    {
        var officer = CreateOfficer(node, request, request.ReadField("seen"));
        decide(officer.Decisions);
        var entry = officer.ReadStudy(study);
        var subject = job is null ? null : $"{study}.{job}";
        var decision = entry.History.Last(
            other => HistoryText.FindOfficer(other) == request.Person && HistoryText.FindJob(other) == subject);
        return request.RedirectTo($"studies/{study}", $"{HistoryText.Summarise(decision, entry, "You")}.");
    }

    private IResult Renew(ConsoleRequest request, string study)
    {
        var approval = UsePage(request).Decisions.Renew(study, AcceptsDifference(request)).Study.Approval!;
        return request.RedirectTo($"studies/{study}",
            $"You renewed the snapshot. It now has {NumberText.Plural(approval.Patients, "patient")}.");
    }

    private IResult Close(ConsoleRequest request, string study)
    {
        UseFirstFile(request).Retention.Close(study, SnapshotRetention.ReadDate(request.ReadField("today")));
        return request.RedirectTo($"studies/{study}", "You confirmed the date, and the snapshot is deleted.");
    }

    private IResult Acknowledge(ConsoleRequest request, int number)
    {
        var officer = UseFirstFile(request).Acknowledge(number, request.ReadReason()).Find(number)!
            .Acknowledgement!.Officer;
        return request.RedirectTo("", officer == request.Person
            ? $"You acknowledged incident {number}."
            : $"Nothing was changed, because {officer} has already acknowledged incident {number}.");
    }

    private IResult CheckFinding(ConsoleRequest request, string study)
    {
        var finding = UsePage(request).Findings.Check(study, request.ReadField("column"), request.ReadReason());
        return request.RedirectTo($"studies/{study}", $"You marked the finding in {finding.Subject} as checked.");
    }

    private IResult ReopenFinding(ConsoleRequest request, string study)
    {
        var finding = UseFirstFile(request).Findings.Reopen(study, request.ReadField("column"));
        return request.RedirectTo($"studies/{study}", $"You removed the mark from the finding in {finding.Subject}.");
    }

    // A fault in the node file must not hide the page with the withdrawal.
    private StudyReview Look(ConsoleRequest request, string study)
    {
        try
        {
            return UseCurrentFile(request).ReviewWithoutSnapshot(study);
        }
        catch (FaultException)
        {
            return UseFirstFile(request).ReviewWithoutSnapshot(study);
        }
    }

    private static bool AcceptsDifference(ConsoleRequest request) => request.ReadField("accept-difference") == "on";

    private ReleaseFile Releases => field ??= new(Started.Data, clock);

    private SnapshotStore Snapshots => new(HospitalPatients.GetSnapshotFolder(Started));

    private IResult ShowInbox(ConsoleRequest request)
    {
        var officer = UseFirstFile(request);
        var model = new InboxPage.Model(
            officer.ListStudies(), officer.ListIncidents().Open, _results.Holds, ListRejecting().Contains,
            officer.FindOldCopy(), SetupProblem.List(hospital));
        return request.Show<InboxPage>("Inbox", model);
    }

    // The page of releases explains a record that cannot be read.
    private HashSet<string> ListRejecting()
    {
        try
        {
            return Releases.ListRejectingJobs();
        }
        catch (FaultException)
        {
            return [];
        }
    }

    private IResult ShowStudy(ConsoleRequest request, string study) =>
        request.Show<HospitalStudyPage>(
            $"Study: {study}", new HospitalStudyPage.Model(Look(request, study), SetupProblem.List(hospital)));

    private IResult ShowJob(ConsoleRequest request, string study, string job)
    {
        var review = Look(request, study);
        var name = $"{study}.{job}";
        var result = _results.Find(name);
        var test = Snapshots.FindEvaluation<LocalEvaluation>(name);
        var model = new HospitalJobPage.Model(review, review.Read(job), result, test)
        {
            Failure = _results.FindFailure(name),
        };
        return request.Show<HospitalJobPage>($"Job: {job}", model);
    }

    private IResult ShowReport(ConsoleRequest request, string study, string job)
    {
        var known = hospital.StudyLog.Read().FindJob($"{study}.{job}")
            ?? throw new FaultException(ConsoleRequest.UnknownPage);
        return request.ShowReport(_results.Find(known.Name) ?? throw new FaultException(ConsoleRequest.UnknownPage));
    }

    private IResult ShowReleases(ConsoleRequest request, string? study)
    {
        using var turn = _listingLock.EnterScope();
        if (_listing is null || _listing.Study != study || !Releases.IsUnchangedUpTo(_listing.Head))
            _listing = new ReleaseListing(study, job: null);
        _listing.Read(Releases);
        return request.Show<ReleasesPage>("Disclosure log", new ReleasesPage.Model(study, _listing));
    }

    private IResult SendReleases(string? study)
    {
        var text = new StringWriter();
        var listing = new ReleaseListing(study, job: null) { KeepsEntries = true };
        listing.Read(Releases);
        listing.WriteCsv(text);
        return Results.File(Encoding.UTF8.GetBytes($"{text}"), "text/csv", "releases.csv");
    }

    private async Task<IResult> ShowDatasetsAsync(ConsoleRequest request, bool check = false)
    {
        var node = ReadNode();
        if (check)
        {
            await hospital.CheckDatasetsAsync(node);
            return request.RedirectTo("datasets", "All rows have been checked.");
        }
        var studies = CreateOfficer(node, request).ListStudies();
        return request.Show<HospitalDatasetsPage>("Datasets", new HospitalDatasetsPage.Model(
            node, hospital.Datasets, studies, hospital.StudyLog.Read(), hospital.Privacy, SetupProblem.List(hospital)));
    }

    // A form that is sent twice must not pay twice.
    private async Task<IResult> ReleaseProfileAsync(ConsoleRequest request)
    {
        var dataset = request.ReadField("dataset");
        var isCurrent = request.ReadField("seen") == $"{hospital.StudyLog.Read().GetProfile(dataset).Approvals}";
        await UseCurrentFile(request).Profiles.ApproveAsync(dataset, renews: isCurrent, request.CancellationToken);
        return request.RedirectTo("datasets", isCurrent
            ? $"The profile of dataset {dataset} is released."
            : $"The profile of dataset {dataset} has been released since you opened the page. Nothing more was spent.");
    }

    private IResult ShowBudget(ConsoleRequest request) =>
        request.Show<BudgetPage>(
            "Privacy budget", new BudgetPage.Model(hospital.Privacy, UseFirstFile(request).ListStudies()));

    private async Task<IResult> ShowHealthAsync(ConsoleRequest request, bool doctor = false)
    {
        var findings = doctor ? await hospital.ExamineAsync() : null;
        if (doctor)
            await TryCheckDatasetsAsync();
        var faults = await hospital.CheckHealthAsync(request.CancellationToken);
        var model = new HealthPage.Model(faults, SetupProblem.List(hospital), hospital.Identity,
            hospital.Connectivity.LastContactAt, hospital.Datasets.At, findings);
        return request.Show<HealthPage>("Health", model);
    }

    private async Task TryCheckDatasetsAsync()
    {
        try
        {
            await hospital.CheckDatasetsAsync(ReadNode());
        }
        catch (FaultException)
        {
            // The doctor has found the same fault, and the page shows it.
        }
    }
}
