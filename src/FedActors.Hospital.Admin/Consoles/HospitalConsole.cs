using System.Text;
using FedActors.Datasets;
using FedActors.Hospital.Admin.Officer;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Records;
using FedActors.Protocol.Faults;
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
        routes.MapPost("/incidents/{number:int}/acknowledge", (ConsoleRequest visit, int number) =>
        {
            UseFirstFile(visit).Acknowledge(number, visit.ReadReason());
            return visit.RedirectTo("");
        });
        var study = routes.MapGroup("/studies/{study}");
        study.MapGet("", ShowStudy);
        study.MapGet("/approval", (ConsoleRequest visit, string study) =>
            visit.Show<ApprovalSheet>($"Study: {study}", UseCurrentFile(visit).Review(study)));
        study.MapGet("/jobs/{job}", ShowJob);
        study.MapGet("/jobs/{job}/report", ShowReport);
        study.MapPost("/approve", Approve);
        study.MapPost("/renew", Renew);
        study.MapPost("/close", Close);
        // Nothing may keep an officer from a withdrawal, not even a node file with a fault.
        study.MapPost("/refuse", (ConsoleRequest visit, string study) =>
        {
            UseFirstFile(visit).Decisions.Refuse(study, visit.ReadReason());
            return visit.RedirectTo($"studies/{study}");
        });
        study.MapPost("/refuse-amendment", (ConsoleRequest visit, string study) =>
        {
            UseFirstFile(visit).Decisions.RefuseAmendment(study, visit.ReadReason());
            return visit.RedirectTo($"studies/{study}");
        });
        study.MapPost("/findings/check", CheckFinding);
        study.MapPost("/findings/reopen", ReopenFinding);
        study.MapPost("/jobs/{job}/release", (ConsoleRequest visit, string study, string job) =>
        {
            UsePage(visit).Decisions.Release(study, job);
            return visit.RedirectTo($"studies/{study}");
        });
        study.MapPost("/jobs/{job}/approve", ApproveJob);
        study.MapPost("/jobs/{job}/refuse", (ConsoleRequest visit, string study, string job) =>
        {
            UseFirstFile(visit).Decisions.DecideJob(study, job, isApproved: false, visit.ReadReason());
            return visit.RedirectTo($"studies/{study}");
        });
    }

    // The node file as it was at the start. It cannot have a fault.
    private DataOfficer UseFirstFile(ConsoleRequest request) => CreateOfficer(Started, request);

    // Datasets and opt-outs can change while the node runs.
    private DataOfficer UseCurrentFile(ConsoleRequest request) => CreateOfficer(ReadNode(), request);

    // An approval counts only for what its page has shown.
    private DataOfficer UsePage(ConsoleRequest request) =>
        CreateOfficer(ReadNode(), request, request.ReadField("seen"));

    private DataOfficer CreateOfficer(HospitalNode node, ConsoleRequest request, string? seen = null) =>
        new(node, request.Person, clock) { IsInBrowser = true, ReviewedPageHash = seen, Log = LogDeletion };

    private void LogDeletion(string text) => log.LogInformation("{Deletion}", text);

    private HospitalNode ReadNode()
    {
        var now = Started.ReadAgain().Settings;
        return Started with { Settings = Started.Settings with { Datasets = now.Datasets, OptedOut = now.OptedOut } };
    }

    private IResult Approve(ConsoleRequest request, string study)
    {
        UsePage(request).Decisions.Approve(study, AcceptsDifference(request));
        return request.RedirectTo($"studies/{study}");
    }

    private IResult Renew(ConsoleRequest request, string study)
    {
        UsePage(request).Decisions.Renew(study, AcceptsDifference(request));
        return request.RedirectTo($"studies/{study}");
    }

    private IResult Close(ConsoleRequest request, string study)
    {
        UseFirstFile(request).Retention.Close(study, SnapshotRetention.ReadDate(request.ReadField("today")));
        return request.RedirectTo($"studies/{study}");
    }

    private IResult ApproveJob(ConsoleRequest request, string study, string job)
    {
        UsePage(request).Decisions.DecideJob(study, job, isApproved: true, reason: "");
        return request.RedirectTo($"studies/{study}");
    }

    private IResult CheckFinding(ConsoleRequest request, string study)
    {
        UsePage(request).Findings.Check(study, request.ReadField("column"), request.ReadReason());
        return request.RedirectTo($"studies/{study}");
    }

    private IResult ReopenFinding(ConsoleRequest request, string study)
    {
        UseFirstFile(request).Findings.Reopen(study, request.ReadField("column"));
        return request.RedirectTo($"studies/{study}");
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
            officer.ListStudies(), officer.ListIncidents().Open, _results.Holds, HasRejection, officer.FindOldCopy());
        return request.Show<InboxPage>("Inbox", model);
    }

    // The page of releases explains a record that cannot be read.
    private bool HasRejection(string job)
    {
        try
        {
            return Releases.FindLast(job).HasRejected;
        }
        catch (FaultException)
        {
            return false;
        }
    }

    private IResult ShowStudy(ConsoleRequest request, string study) =>
        request.Show<HospitalStudyPage>($"Study: {study}", new HospitalStudyPage.Model(Look(request, study), _results));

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

    private ReleaseListing ReadReleases(string? study, bool keepsEntries)
    {
        var listing = new ReleaseListing(study, job: null) { KeepsEntries = keepsEntries };
        listing.Read(Releases);
        return listing;
    }

    private IResult ShowReleases(ConsoleRequest request, string? study) => request.Show<ReleasesPage>(
        "Disclosure log", new ReleasesPage.Model(study, ReadReleases(study, keepsEntries: false)));

    private IResult SendReleases(string? study)
    {
        var text = new StringWriter();
        ReadReleases(study, keepsEntries: true).WriteCsv(text);
        return Results.File(Encoding.UTF8.GetBytes($"{text}"), "text/csv", "releases.csv");
    }

    private async Task<IResult> ShowDatasetsAsync(ConsoleRequest request, bool check = false)
    {
        var node = ReadNode();
        var checks = check ? await hospital.CheckDatasetsAsync(node) : hospital.Datasets;
        var studies = CreateOfficer(node, request).ListStudies();
        return request.Show<HospitalDatasetsPage>(
            "Datasets", new HospitalDatasetsPage.Model(node, checks, check, studies, hospital.StudyLog.Read()));
    }

    // A form that is sent twice must not pay twice.
    private async Task<IResult> ReleaseProfileAsync(ConsoleRequest request)
    {
        var dataset = request.ReadField("dataset");
        var isCurrent = request.ReadField("seen") == $"{hospital.StudyLog.Read().GetProfile(dataset).Approvals}";
        await UseCurrentFile(request).Profiles.ApproveAsync(dataset, renews: isCurrent, request.CancellationToken);
        return request.RedirectTo("datasets");
    }

    private IResult ShowBudget(ConsoleRequest request) =>
        request.Show<BudgetPage>(
            "Privacy budget", new BudgetPage.Model(hospital.Privacy, UseFirstFile(request).ListStudies()));

    private async Task<IResult> ShowHealthAsync(ConsoleRequest request, bool doctor = false)
    {
        var findings = doctor ? await hospital.ExamineAsync() : null;
        var faults = await hospital.CheckHealthAsync(request.CancellationToken);
        var model = new HealthPage.Model(faults, hospital.Identity, hospital.Connectivity.LastContactAt, findings);
        return request.Show<HealthPage>("Health", model);
    }
}
