using System.Text;
using FedActors.Data;
using FedActors.Hospital.Officer;
using FedActors.Hospital.Records;
using FedActors.Hospital.Setup;
using FedActors.Protocol.Faults;
using FedActors.Reports.Consoles;
using FedActors.Reports.Serving;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Logging;

namespace FedActors.Hospital.Consoles;

/// <summary>
/// The data officer's pages. Each form calls the <see cref="DataOfficer"/>, as the command line does.
/// </summary>
public sealed class HospitalConsole(IRunningHospital hospital, TimeProvider clock, ILogger<HospitalConsole> log)
    : IConsole
{
    private readonly KeptResults _results = new(hospital.Started.Data);

    public string Site => hospital.Identity.Name;

    public IReadOnlyList<MenuItem> Menu { get; } =
    [
        new("Inbox", ""), new("Studies", "studies"), new("What left", "releases"), new("Datasets", "datasets"),
        new("Privacy budget", "budget"), new("Health", "health"),
    ];

    public string? Alarm => hospital.Contact.FindFault(clock.GetUtcNow()) is null
        ? null
        : "The hub is unreachable, so no new study arrives. Your decisions still count at once.";

    private HospitalNode Started => hospital.Started;

    public void MapPages(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/", ShowInbox);
        routes.MapGet("/studies", (Visit visit) =>
            visit.Show<HospitalStudiesPage>("Studies", UseFirstFile(visit).ListStudies()));
        routes.MapGet("/releases", ShowReleases);
        routes.MapGet("/releases/all.csv", SendReleases);
        routes.MapGet("/datasets", ShowDatasetsAsync);
        routes.MapGet("/budget", ShowBudget);
        routes.MapGet("/health", ShowHealthAsync);
        routes.MapPost("/incidents/{number:int}/acknowledge", (Visit visit, int number) =>
        {
            UseFirstFile(visit).Acknowledge(number, visit.ReadReason());
            return visit.GoTo("");
        });
        var study = routes.MapGroup("/studies/{study}");
        study.MapGet("", ShowStudy);
        study.MapGet("/approval", (Visit visit, string study) =>
            visit.Show<ApprovalSheet>($"Study {study}", UseCurrentFile(visit).Review(study)));
        study.MapGet("/jobs/{job}", ShowJob);
        study.MapGet("/jobs/{job}/report", ShowReport);
        study.MapPost("/approve", Approve);
        study.MapPost("/renew", Renew);
        study.MapPost("/close", Close);
        // Nothing may keep an officer from a withdrawal, not even a node file with a fault.
        study.MapPost("/refuse", (Visit visit, string study) =>
        {
            UseFirstFile(visit).Decisions.Refuse(study, visit.ReadReason());
            return visit.GoTo($"studies/{study}");
        });
        study.MapPost("/refuse-amendment", (Visit visit, string study) =>
        {
            UseFirstFile(visit).Decisions.RefuseAmendment(study, visit.ReadReason());
            return visit.GoTo($"studies/{study}");
        });
        study.MapPost("/findings/check", CheckFinding);
        study.MapPost("/findings/reopen", ReopenFinding);
        study.MapPost("/jobs/{job}/release", (Visit visit, string study, string job) =>
        {
            UsePage(visit).Decisions.Release(study, job);
            return visit.GoTo($"studies/{study}");
        });
        study.MapPost("/jobs/{job}/approve", ApproveJob);
        study.MapPost("/jobs/{job}/refuse", (Visit visit, string study, string job) =>
        {
            UseFirstFile(visit).Decisions.DecideJob(study, job, isApproved: false, visit.ReadReason());
            return visit.GoTo($"studies/{study}");
        });
    }

    // The node file as it was at the start. It cannot have a fault.
    private DataOfficer UseFirstFile(Visit visit) => CreateOfficer(Started, visit);

    // Datasets and opt-outs can change while the node runs.
    private DataOfficer UseCurrentFile(Visit visit) => CreateOfficer(ReadNode(), visit);

    // An approval counts only for what its page has shown.
    private DataOfficer UsePage(Visit visit) => CreateOfficer(ReadNode(), visit, visit.Read("seen"));

    private DataOfficer CreateOfficer(HospitalNode node, Visit visit, string? seen = null) =>
        new(node, visit.Person, clock) { IsInBrowser = true, Seen = seen, Log = LogDeletion };

    private void LogDeletion(string text) => log.LogInformation("{Deletion}", text);

    private HospitalNode ReadNode()
    {
        var now = Started.ReadAgain().Settings;
        return Started with { Settings = Started.Settings with { Datasets = now.Datasets, OptedOut = now.OptedOut } };
    }

    private IResult Approve(Visit visit, string study)
    {
        UsePage(visit).Decisions.Approve(study, AcceptsDifference(visit));
        return visit.GoTo($"studies/{study}");
    }

    private IResult Renew(Visit visit, string study)
    {
        UsePage(visit).Decisions.Renew(study, AcceptsDifference(visit));
        return visit.GoTo($"studies/{study}");
    }

    private IResult Close(Visit visit, string study)
    {
        UseFirstFile(visit).Retention.Close(study, SnapshotRetention.ReadDate(visit.Read("today")));
        return visit.GoTo($"studies/{study}");
    }

    private IResult ApproveJob(Visit visit, string study, string job)
    {
        UsePage(visit).Decisions.DecideJob(study, job, isApproved: true, reason: "");
        return visit.GoTo($"studies/{study}");
    }

    private IResult CheckFinding(Visit visit, string study)
    {
        UsePage(visit).Findings.Check(study, visit.Read("column"), visit.ReadReason());
        return visit.GoTo($"studies/{study}");
    }

    private IResult ReopenFinding(Visit visit, string study)
    {
        UseFirstFile(visit).Findings.Reopen(study, visit.Read("column"));
        return visit.GoTo($"studies/{study}");
    }

    // A fault in the node file must not hide the page with the withdrawal.
    private StudyReview Look(Visit visit, string study)
    {
        try
        {
            return UseCurrentFile(visit).Glance(study);
        }
        catch (FaultException)
        {
            return UseFirstFile(visit).Glance(study);
        }
    }

    private static bool AcceptsDifference(Visit visit) => visit.Read("accept-difference") == "on";

    private ReleaseFile Releases => field ??= new(Started.Data, clock);

    private SnapshotStore Snapshots => new(HospitalPatients.LocateSnapshots(Started));

    private IResult ShowInbox(Visit visit)
    {
        var officer = UseFirstFile(visit);
        var model = new InboxPage.Model(
            officer.ListStudies(), officer.ListIncidents().Open, _results.Holds, HasRejection, officer.FindOldCopy());
        return visit.Show<InboxPage>("Inbox", model);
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

    private IResult ShowStudy(Visit visit, string study) =>
        visit.Show<HospitalStudyPage>($"Study {study}", new HospitalStudyPage.Model(Look(visit, study), _results));

    private IResult ShowJob(Visit visit, string study, string job)
    {
        var review = Look(visit, study);
        var name = $"{study}.{job}";
        var result = _results.Find(name);
        var test = Snapshots.FindEvaluation(name);
        var model = new HospitalJobPage.Model(review, review.Read(job), result, test)
        {
            Failure = _results.FindFailure(name),
        };
        return visit.Show<HospitalJobPage>($"Job {job}", model);
    }

    private IResult ShowReport(Visit visit, string study, string job)
    {
        var known = hospital.Book.Read().FindJob($"{study}.{job}") ?? throw new FaultException(Visit.UnknownPage);
        return visit.ShowReport(_results.Find(known.Name) ?? throw new FaultException(Visit.UnknownPage));
    }

    private ReleaseListing ReadReleases(string? study, bool keepsEntries)
    {
        var listing = new ReleaseListing(study, job: null) { KeepsEntries = keepsEntries };
        listing.Read(Releases);
        return listing;
    }

    private IResult ShowReleases(Visit visit, string? study) => visit.Show<ReleasesPage>(
        "What left the hospital", new ReleasesPage.Model(study, ReadReleases(study, keepsEntries: false)));

    private IResult SendReleases(string? study)
    {
        var text = new StringWriter();
        ReadReleases(study, keepsEntries: true).WriteCsv(text);
        return Results.File(Encoding.UTF8.GetBytes($"{text}"), "text/csv", "releases.csv");
    }

    private async Task<IResult> ShowDatasetsAsync(Visit visit, bool check = false)
    {
        var node = ReadNode();
        var checks = check ? await hospital.CheckDatasetsAsync(node) : hospital.Datasets;
        var studies = CreateOfficer(node, visit).ListStudies();
        return visit.Show<HospitalDatasetsPage>(
            "Datasets", new HospitalDatasetsPage.Model(node, checks, check, studies));
    }

    private IResult ShowBudget(Visit visit) =>
        visit.Show<BudgetPage>(
            "Privacy budget", new BudgetPage.Model(hospital.Privacy, UseFirstFile(visit).ListStudies()));

    private async Task<IResult> ShowHealthAsync(Visit visit, bool doctor = false)
    {
        var findings = doctor ? await hospital.ExamineAsync() : null;
        var faults = await hospital.CheckHealthAsync(visit.Cancel);
        var model = new HealthPage.Model(faults, hospital.Identity, hospital.Contact.HeardAt, findings);
        return visit.Show<HealthPage>("Health", model);
    }
}
