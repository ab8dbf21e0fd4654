using System.Collections.Immutable;
using System.IO.Compression;
using System.Text;
using FedActors.Client.Connection;
using FedActors.Client.Results;
using FedActors.Client.Sealed;
using FedActors.Protocol.Faults;
using FedActors.Reports.Consoles;
using FedActors.Reports.Serving;
using FedActors.Runtime.Api;
using FedActors.Runtime.Commands;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using static FedActors.Runtime.Commands.OperatorRequest;

namespace FedActors.Client.Consoles;

/// <summary>
/// The federation's pages, on a person's own machine. Each page and each form runs the hub's commands with her key.
/// The hub checks her role. The pages only leave out what it would refuse.
/// </summary>
internal sealed class FederationConsole(ConsoleUser user, TimeProvider clock) : IConsole
{
    public string Site => user.Federation;

    public IReadOnlyList<MenuItem> Menu { get; } = [.. ListMenu(user)];

    public string Footnote => "Studies, dictionaries, members and results are checked against their signatures on "
        + $"their own pages. {HubsWord.Mark("Everything else")}";

    public void MapPages(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/", ShowOverviewAsync);
        routes.MapGet("/datasets", async (Visit visit) =>
            visit.Show<DatasetsPage>("Datasets", await user.AskAsync<DatasetListing>(new ListDatasets(), visit.Cancel)));
        routes.MapGet("/datasets/dictionary", ShowDictionaryAsync);
        routes.MapGet(
            "/studies", async (Visit visit) => visit.Show<StudiesPage>("Studies", await ListStudiesAsync(visit)));
        routes.MapGet("/studies/{study}", ShowStudyAsync);
        routes.MapGet("/jobs", async (Visit visit) => visit.Show<JobsPage>("Jobs", await ListJobsAsync(visit)));
        routes.MapGet("/jobs/{job}", ShowJobAsync);
        routes.MapGet("/jobs/{job}/report", ShowReportAsync);
        routes.MapGet("/jobs/{job}/download", DownloadAsync);
        routes.MapPost("/jobs/{job}/pause", (Visit visit, string job) =>
            ChangeAsync(visit, new PauseJob(job, visit.ReadReason()), $"jobs/{job}"));
        routes.MapPost("/jobs/{job}/resume", (Visit visit, string job) =>
            ChangeAsync(visit, new ResumeJob(job), $"jobs/{job}"));
        routes.MapPost("/jobs/{job}/abort", (Visit visit, string job) =>
            ChangeAsync(visit, new AbortJob(job, visit.ReadReason()), $"jobs/{job}"));
        routes.MapGet("/members", ShowMembersAsync);
        routes.MapPost("/members/{name}/suspend", (Visit visit, string name) =>
            ChangeAsync(visit, new SuspendHospital(name, visit.ReadReason()), "members"));
        routes.MapPost("/members/{name}/resume", (Visit visit, string name) =>
            ChangeAsync(visit, new ResumeHospital(name), "members"));
        routes.MapGet("/audit", ShowTrailAsync);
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
            yield return new("Who did what", "audit");
    }

    private async Task<ImmutableArray<StudyStatus>> ListStudiesAsync(Visit visit) =>
        (await user.AskAsync<StudyListing>(new ListStudies(), visit.Cancel)).Studies;

    private async Task<ImmutableArray<JobStatus>> ListJobsAsync(Visit visit) =>
        (await user.AskAsync<JobListing>(new ListJobs(), visit.Cancel)).Jobs;

    private async Task<ImmutableArray<HospitalStatus>> ListHospitalsAsync(Visit visit) =>
        (await user.AskAsync<HospitalListing>(new ListHospitals(), visit.Cancel)).Hospitals;

    private async Task<IResult> ShowOverviewAsync(Visit visit)
    {
        var studies = ListStudiesAsync(visit);
        var jobs = ListJobsAsync(visit);
        var hospitals = ListHospitalsAsync(visit);
        var members = user.AskAsync<MemberListing>(new ListMembers(), visit.Cancel);
        await Task.WhenAll(studies, jobs, hospitals, members);
        return visit.Show<OverviewPage>(
            "Overview", new OverviewPage.Model(await studies, await jobs, await hospitals, await members));
    }

    // A hospital chooses the name of its dataset, so the name may hold any character.
    private async Task<IResult> ShowDictionaryAsync(Visit visit, string name, bool download = false)
    {
        var dataset = await user.AskAsync<DatasetDetails>(new ShowDataset(name), visit.Cancel);
        return download
            ? TypedResults.File(Encoding.UTF8.GetBytes(dataset.Dictionary), "text/plain", "dictionary.conf")
            : visit.Show<DictionaryPage>($"Dataset {name}", dataset);
    }

    private async Task<IResult> ShowStudyAsync(Visit visit, string study)
    {
        var details = await user.AskAsync<StudyDetails>(new ShowStudy(study), visit.Cancel);
        return visit.Show<StudyPage>($"Study {study}", details);
    }

    private async Task<IResult> ShowJobAsync(Visit visit, string job, int? until)
    {
        var grid = await user.AskAsync<RoundGrid>(new ShowGrid(until, job), visit.Cancel);

        // Only 'job show' has the reasons that researchers alone can read.
        var status = user.Allows<ShowJob>()
            ? await user.AskAsync<JobDetails>(new ShowJob(grid.Job), visit.Cancel)
            : (await ListJobsAsync(visit)).FirstOrDefault(one => one.Name == grid.Job) ?? throw HubsWord.RefuseKind();
        var model = new JobPage.Model(status, grid)
        {
            MayExport = user.Allows<ExportJob>(),
            MayPause = user.Allows<PauseJob>(),
            MayAbort = user.Allows<AbortJob>(),
        };
        if (status.IsDone && model.MayExport)
            model = model with { Result = await FetchResultAsync(visit, status.Name) };
        if (model.MayExport)
            model = model with { Note = await DescribeResultAsync(visit, status) };
        return visit.Show<JobPage>($"Job {grid.Job}", model);
    }

    private Task<OpenResult> FetchResultAsync(Visit visit, string job) =>
        OperatorClient.FetchResultAsync(user.Hub, job, visit.Cancel);

    private async Task<string> DescribeResultAsync(Visit visit, JobStatus job) =>
        (await user.AskAsync<StudyDetails>(new ShowStudy(job.Study), visit.Cancel))
            .FindResultState(job.Name).Describe();

    private async Task<IResult> ShowReportAsync(Visit visit, string job)
    {
        var opened = await FetchResultAsync(visit, job);
        var study = await user.AskAsync<StudyDetails>(
            new ShowStudy(opened.Evidence.Claim.Study.Plan.Name), visit.Cancel);
        var result = opened.RequireResult();
        return visit.ShowReport(ResultExport.FindOutdated(opened.Evidence, study) is { } outdated
            ? result.Warn(StudyFaults.ResultOutdated, outdated)
            : result);
    }

    // The archive holds exactly what 'job export --out' writes.
    private async Task<IResult> DownloadAsync(Visit visit, string job)
    {
        var folder = Directory.CreateTempSubdirectory("fedactors-export-").FullName;
        try
        {
            var quiet = new ProgressLog(_ => { }, clock);
            await ResultExport.ExportAsync(user.Hub, job, folder, quiet, visit.Cancel);
            var archive = new FileStream(Path.GetTempFileName(), FileMode.Create, FileAccess.ReadWrite, FileShare.None,
                bufferSize: 1 << 16, FileOptions.DeleteOnClose);
            await ZipFile.CreateFromDirectoryAsync(folder, archive, visit.Cancel);
            archive.Position = 0;
            return TypedResults.File(archive, "application/zip", $"{job}.zip");
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    private async Task<IResult> ShowMembersAsync(Visit visit)
    {
        var model = new MembersPage.Model(
            await user.AskAsync<MemberListing>(new ListMembers(), visit.Cancel), await ListHospitalsAsync(visit));
        if (user.Allows<SuspendHospital>())
        {
            model = model with
            {
                IsOperator = true,
                Applicants = (await user.AskAsync<RequestListing>(new PullRequests(), visit.Cancel)).Requests,
                Nodes = (await user.AskAsync<NodeListing>(new ShowCluster(), visit.Cancel)).Nodes,
            };
        }
        return visit.Show<MembersPage>("Members", model);
    }

    private async Task<IResult> ShowTrailAsync(Visit visit, string? since, string? person)
    {
        var request = new ListTrail(since is "" ? null : since, person is "" ? null : person);
        var trail = await user.AskAsync<TrailListing>(request, visit.Cancel);
        return visit.Show<TrailPage>("Who did what", new TrailPage.Model(request, trail.Entries));
    }

    private async Task<IResult> ChangeAsync(Visit visit, OperatorRequest change, string next)
    {
        await user.AskAsync<HubReply>(change, visit.Cancel);
        return visit.GoTo(next);
    }
}
