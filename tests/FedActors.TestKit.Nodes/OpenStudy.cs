using System.Collections.Immutable;
using System.Text.Json;
using FedActors.Analyses;
using FedActors.Client.Connection;
using FedActors.Client.JobFiles;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Hospital.Admin.Officer;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Records;
using FedActors.Hub.Scheduling;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Commands;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Storage;
using FedActors.Node.Configuration;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using FedActors.Simulation.Rehearsals;

namespace FedActors.TestKit;

/// <summary>
/// A study for tests that are about something else. It plans no job, and its officers allow every job on the dataset.
/// They approve it before their nodes start. Jobs go to the hub as those of a real researcher do.
/// </summary>
/// <param name="name">Jobs are named NAME.JOB at the nodes.</param>
/// <param name="hospitals">Null: the hospitals that are members when the study is first needed.</param>
public sealed class OpenStudy(
    Office office, string name = OpenStudy.Default, string[]? hospitals = null, string dataset = "ward")
{
    public const string Default = "study";

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(3);
    public static ProgressLog Silent { get; } = new(_ => { }, TimeProvider.System);

    private readonly Lock _gate = new();
    private readonly Dictionary<string, SignedJob> _approved = [];
    private readonly HashSet<string> _dataFolders = [];

    public string Name => name;

    public AnalysisFactory Analyses { get; set; } = AnalysisCatalog.BuiltIn.Create;

    /// <summary>Whether <see cref="SubmitAsync"/> calls <see cref="ApproveAhead"/>.</summary>
    public bool ApprovesAhead { get; set; } = true;

    /// <summary>Set it before the first hospital starts.</summary>
    public int MinimumCount { get; set; } = StudyPlan.DefaultMinimumCount;

    public SignedStudy Signed => field ??= Sign();

    /// <summary>A job's name at the nodes.</summary>
    public string Qualify(string job) => $"{name}.{job}";

    /// <summary>
    /// Approves the study at one of its hospitals, and takes the snapshot. A second call changes nothing.
    /// </summary>
    /// <param name="nodeFile">Nothing happens for a hub, or for a hospital that is not in the study.</param>
    public void Approve(string nodeFile)
    {
        var node = NodeFile.Read(nodeFile);
        var site = Path.GetFileName(Path.GetDirectoryName(nodeFile));
        if (node.Hospital is null || !Signed.Plan.Hospitals.Any(hospital => $"{hospital}" == site))
            return;
        var book = new StudyLogFile(node.Data);
        if (book.Read().FindStudy(name) is { Decisions.IsEmpty: false })
            return;
        var received = new StudyEvent.StudyReceived(DateTimeOffset.UtcNow, Signed, new(site!)) { Keys = ListKeys() };
        book.Write(known => known.FindStudy(name) is null ? received : null);
        ApproveAgain(nodeFile);
        lock (_gate)
        {
            _dataFolders.Add(node.Data);
            WriteDecisions();
        }
    }

    /// <summary>
    /// The officers approve a job that exploring does not cover before it arrives, also at hospitals that start later.
    /// Only a test that submits the job by other means must call this.
    /// </summary>
    public void ApproveAhead(string jobFile)
    {
        try
        {
            ApproveIfNeeded(Compile(jobFile));
        }
        catch (FaultException)
        {
            // The test expects the submission to report this fault.
        }
    }

    /// <summary>Approves the study for the keys in the hospital's members file.</summary>
    public void ApproveAgain(string nodeFile)
    {
        var node = HospitalNode.Read(nodeFile);
        var keys = new DataOfficer(node, "officer", TimeProvider.System).ReviewWithoutSnapshot(name).NewKeysCode;
        new DataOfficer(node, "officer", TimeProvider.System) { SeenKeys = keys }.Decisions.Approve(
            name, acceptsDifference: true);
    }

    /// <summary>Proposes the study, if the hub does not know it yet. Waits until the hub answers.</summary>
    public Task ProposeAsync() => SendAsync(hub => OperatorClient.AskAsync<StudyDetails>(hub,
        new OperatorRequest.ProposeStudy(JsonSerializer.Serialize(Signed, StudyJson.Options)), CancellationToken.None));

    /// <summary>Proposes the study, and submits a job as <c>job submit</c> does. Waits until the hub answers.</summary>
    /// <exception cref="FaultException">The hub has refused the job, or the job has failed at once.</exception>
    public async Task SubmitAsync(string jobFile)
    {
        await ProposeAsync();
        if (ApprovesAhead)
            ApproveAhead(jobFile);
        var submission = Prepare(jobFile);
        var request =
            new OperatorRequest.SubmitJob(JsonSerializer.Serialize(Sign(submission.Compiled), StudyJson.Options),
            jobFile);
        await SendAsync(hub =>
            OperatorClient.AskAsync<JobAccepted>(hub, request with { Files = submission.Files }, default));
    }

    /// <summary>
    /// Signs a job's file, for a test that tells the scheduler itself. Call <see cref="ProposeAsync"/> first.
    /// </summary>
    public SchedulerProtocol.Submit SignJob(string jobFile)
    {
        ApproveAhead(jobFile);
        return new(Sign(Compile(jobFile)), jobFile);
    }

    /// <summary>A job's result as its researcher decrypts it; null if the job is not done.</summary>
    public async Task<JobResult?> FetchResultAsync(string job)
    {
        JobResult? result = null;
        await SendAsync(async hub =>
        {
            var jobs = await OperatorClient.AskAsync<JobListing>(hub, new OperatorRequest.ListJobs(), default);
            if (jobs.Jobs.Any(one => one.Name == Qualify(job) && one.IsDone))
                result = (await OperatorClient.FetchResultAsync(hub, Qualify(job), default)).Result;
        });
        return result;
    }

    /// <summary>A job as its researcher sees it, with the reasons that the hub cannot read.</summary>
    public async Task<JobDetails> ShowAsync(string job)
    {
        JobDetails? details = null;
        await SendAsync(async hub =>
            details = await OperatorClient.AskAsync<JobDetails>(
                hub, new OperatorRequest.ShowJob(Qualify(job)), default));
        return details!;
    }

    /// <summary>A job's rounds, as its hospitals have described them in its result.</summary>
    public async Task<ImmutableArray<RoundRecord>> FetchRoundsAsync(string job)
    {
        ImmutableArray<RoundRecord> rounds = [];
        await SendAsync(async hub =>
            rounds = (await OperatorClient.FetchResultAsync(hub, Qualify(job), default)).Outcome.Rounds);
        return rounds;
    }

    /// <summary>Downloads and decrypts the weights of a job's result.</summary>
    public async Task<GlobalModel> FetchWeightsAsync(string job)
    {
        var weights = GlobalModel.None;
        await SendAsync(async hub =>
        {
            var result = await OperatorClient.FetchResultAsync(hub, Qualify(job), default);
            var download = Silent.FollowTransfer("");
            weights = await OperatorClient.FetchWeightsAsync(hub, result, download, default);
        });
        return weights;
    }

    /// <summary>Signs any job, also one that no client would send.</summary>
    public SignedJob Sign(CompiledJob job)
    {
        using var person = office.Open(LocalFederation.Researcher);
        return PaperStudy.Wrap(job, Signed, person.Name, Analyses).SignedBy(person.SiteKey);
    }

    /// <summary>Reads a job's file for this study, as a researcher's client does.</summary>
    public CompiledJob Compile(string jobFile) => Prepare(jobFile).Compiled;

    private JobSubmission Prepare(string jobFile) =>
        JobSubmission.Prepare(JobFile.Open(jobFile, [], study: Signed.Plan), Signed.Plan, Signed.Federation);

    private void ApproveIfNeeded(CompiledJob job)
    {
        var run = AnalysisRun.Open(job, AnalysisCatalog.BuiltIn.Create);
        var waits = !run.Context.HasNoise && (run.Limits.CanHoldRows || !run.NeedsAll(Signed.Plan.Hospitals));
        lock (_gate)
        {
            if (waits && _approved.TryAdd(job.Terms.FullName, Sign(job)))
                WriteDecisions();
        }
    }

    private void WriteDecisions()
    {
        foreach (var book in _dataFolders.Where(Directory.Exists).Select(folder => new StudyLogFile(folder)))
        {
            foreach (var (job, signed) in _approved.Where(_ => book.Read().FindStudy(name) is not null))
            {
                var now = DateTimeOffset.UtcNow;
                book.Write(known => known.FindJob(job) is null ? new StudyEvent.JobReceived(now, job, signed) : null);
                book.Write(known => known.FindJob(job)!.Decision is null
                    ? new StudyEvent.JobDecided(now, job, "officer", IsApproved: true, "")
                    : null);
            }
        }
    }

    // The hospital's own members file may be older than the office's.
    private ImmutableArray<MemberKey> ListKeys() =>
    [
        .. office.Federation.State.List.Members
            .Select(member => new MemberKey(member.Name, Certificates.ParseKey(member.Key).Hash)),
    ];

    private SignedStudy Sign()
    {
        using var person = office.Open(LocalFederation.Researcher);
        var members = office.Federation.State.List.Members.Where(member => member.Role == Role.Hospital);
        var ids = (hospitals ?? members.Select(member => member.Name)).Select(hospital => new HospitalId(hospital));
        var plan = new StudyPlan(
            name, "A test.", "", DateOnly.MaxValue, [person.Name], [.. ids.Order()], dataset,
            ["*", StudyPlan.HospitalColumn],
            Jobs: [], new PrivacyBudget(1000, 0.1))
        {
            Explore = PaperStudy.Everything,
            UnplannedJobs = StudyRules.MaxJobs,
            MinimumCount = MinimumCount,
        };
        return SignedStudy.Sign(person.Roster.Federation, plan, person.Name, person.SiteKey);
    }

    // A hub that is starting gives no sign when it is ready. So this asks until it answers.
    private async Task SendAsync(Func<HubEndpoint, Task> send)
    {
        using var timeout = new CancellationTokenSource(Timeout);
        using var tries = new PeriodicTimer(TimeSpan.FromMilliseconds(250));
        while (true)
        {
            try
            {
                using var hub = await HubEndpoint.ConnectAsync(office.Researcher, Silent, CancellationToken.None);
                await send(hub);
                return;
            }
            catch (FaultException e)
                when (e.ExitCode is ExitCode.CannotConnect or ExitCode.NotReady && !timeout.IsCancellationRequested)
            {
                await tries.WaitForNextTickAsync();
            }
        }
    }
}
