using System.Collections.Immutable;
using System.IO.Compression;
using System.Text;
using FedActors.Client.Connection;
using FedActors.Client.Results;
using FedActors.Client.Verification;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Commands;
using FedActors.Protocol.Faults;
using FedActors.Tables.Patients;
using FedActors.Web.Components;
using FedActors.Web.Server;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using static FedActors.Infrastructure.Commands.OperatorRequest;

namespace FedActors.Client.Consoles;

/// <summary>The federation's web console, served on the user's machine. Each page and form sends commands to the hub
/// with the user's key. The hub enforces the user's role; the pages only hide actions that the hub would
/// refuse.</summary>
internal sealed class FederationConsole(ConsoleUser user, TimeProvider clock, DataDescription? data) : IConsole
{
    public string Site => user.Federation;

    public IReadOnlyList<MenuItem> Menu { get; } = [.. ListMenu(user)];

    public string Footnote => "Signatures are verified on the study, dictionary, member and result pages. "
        + UnverifiedReply.FormatNotice("Everything else");

    public void MapPages(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/", ShowOverviewAsync);
        routes.MapGet("/datasets", async (ConsoleRequest request) =>
            request.Show<DatasetsPage>(
                "Datasets", await user.AskAsync<DatasetListing>(new ListDatasets(), request.CancellationToken)));
        routes.MapGet("/datasets/dictionary", ShowDictionaryAsync);
        routes.MapGet(
            "/studies", async (ConsoleRequest request) =>
                request.Show<StudiesPage>("Studies", await ListStudiesAsync(request)));
        routes.MapGet("/studies/{study}", ShowStudyAsync);
        routes.MapGet(
            "/jobs", async (ConsoleRequest request) => request.Show<JobsPage>("Jobs", await ListJobsAsync(request)));
        routes.MapGet("/jobs/{job}", ShowJobAsync);
        routes.MapGet("/jobs/{job}/report", ShowReportAsync);
        routes.MapGet("/jobs/{job}/download", DownloadAsync);
        routes.MapPost("/jobs/{job}/last-model", async (ConsoleRequest request, string job) =>
        {
            (await FetchResultAsync(request, job)).RequireResult();
            return request.RedirectTo($"jobs/{job}", "The hospitals have released the job's last model.");
        });
        routes.MapPost("/jobs/{job}/pause", (ConsoleRequest request, string job) =>
            SendAndRedirectAsync(request, new PauseJob(job, request.ReadReason()), $"jobs/{job}"));
        routes.MapPost("/jobs/{job}/resume", (ConsoleRequest request, string job) =>
            SendAndRedirectAsync(request, new ResumeJob(job), $"jobs/{job}"));
        routes.MapPost("/jobs/{job}/abort", (ConsoleRequest request, string job) =>
            SendAndRedirectAsync(request, new AbortJob(job, request.ReadReason()), $"jobs/{job}"));
        routes.MapGet("/members", ShowMembersAsync);
        routes.MapPost("/members/{name}/suspend", (ConsoleRequest request, string name) =>
            SendAndRedirectAsync(request, new SuspendHospital(name, request.ReadReason()), "members"));
        routes.MapPost("/members/{name}/resume", (ConsoleRequest request, string name) =>
            SendAndRedirectAsync(request, new ResumeHospital(name), "members"));
        routes.MapGet("/audit", ShowAuditTrailAsync);
    }

    private static IEnumerable<MenuItem> ListMenu(ConsoleUser user)
    {
        yield return new("Overview", "");
        if (user.Allows<ListDatasets>())
            yield return new("Datasets", "datasets");
        yield return new("Studies", "studies");
        yield return new("Jobs", "jobs");
        yield return new("Members", "members");
        if (user.Allows<ListTrail>())
            yield return new("Audit log", "audit");
    }

    private async Task<ImmutableArray<StudyStatus>> ListStudiesAsync(ConsoleRequest request) =>
        (await user.AskAsync<StudyListing>(new ListStudies(), request.CancellationToken)).Studies;

    private async Task<ImmutableArray<JobStatus>> ListJobsAsync(ConsoleRequest request) =>
        (await user.AskAsync<JobListing>(new ListJobs(), request.CancellationToken)).Jobs;

    private async Task<ImmutableArray<HospitalStatus>> ListHospitalsAsync(ConsoleRequest request) =>
        (await user.AskAsync<HospitalListing>(new ListHospitals(), request.CancellationToken)).Hospitals;

    private async Task<IResult> ShowOverviewAsync(ConsoleRequest request)
    {
        var studies = ListStudiesAsync(request);
        var jobs = ListJobsAsync(request);
        var members = user.AskAsync<MemberListing>(new ListMembers(), request.CancellationToken);
        await Task.WhenAll(studies, jobs, members);
        // Listing the studies can wait for a hospital that has just died, so ask about connections afterwards.
        var hospitals = await ListHospitalsAsync(request);
        return request.Show<OverviewPage>(
            "Overview", new OverviewPage.Model(await studies, await jobs, hospitals, await members));
    }

    // A hospital chooses the name of its dataset, so the name may hold any character.
    private async Task<IResult> ShowDictionaryAsync(ConsoleRequest request, string name, bool download = false)
    {
        var dataset = await user.AskAsync<DatasetDetails>(new ShowDataset(name), request.CancellationToken);
        return download
            ? TypedResults.File(Encoding.UTF8.GetBytes(dataset.Dictionary), "text/plain", "dictionary.conf")
            : request.Show<DictionaryPage>($"Dataset: {name}", dataset);
    }

    private async Task<IResult> ShowStudyAsync(ConsoleRequest request, string study)
    {
        var details = await user.AskAsync<StudyDetails>(new ShowStudy(study), request.CancellationToken);
        return request.Show<StudyPage>($"Study: {study}", details);
    }

    private async Task<IResult> ShowJobAsync(ConsoleRequest request, string job, int? until)
    {
        if (until < 1)
            throw new FaultException(ConsoleRequest.UnknownPage);
        var grid = await user.AskAsync<RoundGrid>(new ShowGrid(until, job), request.CancellationToken);

        // Only 'job show' has the reasons that researchers alone can read.
        var status = user.Allows<ShowJob>()
            ? await user.AskAsync<JobDetails>(new ShowJob(grid.Job), request.CancellationToken)
            : (await ListJobsAsync(request)).FirstOrDefault(jobStatus => jobStatus.Name == grid.Job)
                ?? throw UnverifiedReply.CreateWrongTypeFault();
        var progress = await user.ReadProgressAsync(status, grid, request.CancellationToken);
        var model = new JobPage.Model(status, grid, progress)
        {
            MayExport = user.Allows<ExportJob>(),
            MayPause = user.Allows<PauseJob>(),
            MayAbort = user.Allows<AbortJob>(),
            Until = until,
        };
        if (model.MayExport)
            model = await AddResultAsync(request, model);
        model = model with { Hospitals = await ListHospitalsAsync(request) };
        return request.Show<JobPage>($"Job: {grid.Job}", model);
    }

    private Task<DecryptedResult> FetchResultAsync(ConsoleRequest request, string job) =>
        OperatorClient.FetchResultAsync(user.Hub, job, request.CancellationToken);

    // Asking for an unfinished job's model makes the hospitals release it, so only a form does that.
    private async Task<JobPage.Model> AddResultAsync(ConsoleRequest request, JobPage.Model page)
    {
        var job = page.Job;
        var study = await user.AskAsync<StudyDetails>(new ShowStudy(job.Study), request.CancellationToken);
        var released = job.IsOver ? user.Hub.Decryptor?.FindReleased(job.Name) : null;
        var hasModel = job is JobDetails { IsOver: true, IsDone: false, Exact: false, Refused: false, ModelRound: > 0 };
        var hasLostHospital = study.Hospitals.Any(hospital => hospital.Answer is "withdrawn" or "ended" or "retracted");
        return page with
        {
            Result = released ?? (job.IsDone ? await FetchResultAsync(request, job.Name) : null),
            OffersLastModel = hasModel && released is null && !hasLostHospital,
            Note = study.FindResultState(job.Name).Describe(job.IsOver),
        };
    }

    private async Task<IResult> ShowReportAsync(ConsoleRequest request, string job)
    {
        var decrypted = await FetchResultAsync(request, job);
        var study = await user.AskAsync<StudyDetails>(
            new ShowStudy(decrypted.Evidence.Claim.Study.Plan.Name), request.CancellationToken);
        var result = decrypted.RequireResult();
        return request.ShowReport(ResultExport.FindOutdatedWarning(decrypted.Evidence, study) is { } outdated
            ? result.Warn(StudyFaults.ResultOutdated, outdated)
            : result, data);
    }

    // The archive holds exactly what 'job export --out' writes.
    private async Task<IResult> DownloadAsync(ConsoleRequest request, string job)
    {
        var folder = Directory.CreateTempSubdirectory("fedactors-export-").FullName;
        try
        {
            var silentLog = new ProgressLog(_ => { }, clock);
            await ResultExport.ExportAsync(user.Hub, job, folder, silentLog, request.CancellationToken);
            var archive = new FileStream(Path.GetTempFileName(), FileMode.Create, FileAccess.ReadWrite, FileShare.None,
                bufferSize: 1 << 16, FileOptions.DeleteOnClose);
            await ZipFile.CreateFromDirectoryAsync(folder, archive, request.CancellationToken);
            archive.Position = 0;
            return TypedResults.File(archive, "application/zip", $"{job}.zip");
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    private async Task<IResult> ShowMembersAsync(ConsoleRequest request)
    {
        var model = new MembersPage.Model(
            await user.AskAsync<MemberListing>(new ListMembers(), request.CancellationToken),
            await ListHospitalsAsync(request));
        if (user.Allows<SuspendHospital>())
        {
            model = model with
            {
                IsOperator = true,
                Applicants = (await user.AskAsync<ApplicantListing>(new ListApplicants(), request.CancellationToken))
                    .Names,
                Nodes = (await user.AskAsync<NodeListing>(new ShowCluster(), request.CancellationToken)).Nodes,
            };
        }
        return request.Show<MembersPage>("Members", model);
    }

    private async Task<IResult> ShowAuditTrailAsync(ConsoleRequest request, string? since, string? person)
    {
        var query = new ListTrail(since is "" ? null : since, person is "" ? null : person);
        var trail = await user.AskAsync<TrailListing>(query, request.CancellationToken);
        return request.Show<TrailPage>("Audit log", new TrailPage.Model(query, trail.Entries));
    }

    private async Task<IResult> SendAndRedirectAsync(
        ConsoleRequest request, OperatorRequest change, string redirectPath)
    {
        var reply = await OperatorClient.RunSingleAsync(user.Hub, change, request.CancellationToken);
        return request.RedirectTo(redirectPath, reply.Text);
    }
}
