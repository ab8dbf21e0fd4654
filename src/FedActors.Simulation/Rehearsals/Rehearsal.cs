using FedActors.Client.Connection;
using FedActors.Client.Results;
using FedActors.Client.Signing;
using FedActors.Core.Results;
using FedActors.Hospital.Admin.Officer;
using FedActors.Hospital.Admin.Setup;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Commands;
using FedActors.Infrastructure.Logs;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Text;
using FedActors.Reports.Studies;
using FedActors.Reports.Wording;
using FedActors.Simulation.Faults;

namespace FedActors.Simulation.Rehearsals;

/// <summary>
/// Plays the people of a federation on this machine. It starts the nodes, proposes and approves a study, and then
/// submits, watches and exports its jobs. An exact job waits for a killed node, so the rehearsal starts that node
/// again. In a cluster, a killed node of the hub stays dead. Any other failure of a node ends the rehearsal.
/// A demo also restarts its nodes, however often they are killed.
/// </summary>
public sealed class Rehearsal : IAsyncDisposable
{
    private const string Hub = LocalFederation.Hub;
    private const int MaxRestarts = 3;
    private const int ReportsOfSlowStart = 3;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    // The program ends five seconds after Ctrl+C. The nodes must be gone by then.
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(3);

    private readonly RehearsedStudy _study;
    private readonly string _folder;
    private readonly ProgressLog _progress;
    private readonly LocalFederation _federation;
    private readonly int _managementPort;
    private readonly TaskCompletionSource<Fault> _failure = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly NodeWarnings _warnings;
    private readonly StartDeadline _deadline;
    private readonly SortedDictionary<string, string> _dropouts = new(StringComparer.Ordinal);
    private readonly HashSet<string> _shownRounds = [];
    private readonly Dictionary<(string Job, int Round), double> _roundSeconds = [];
    private readonly Lock _starting = new();
    private readonly List<NodeLaunch> _launches = [];
    private LocalCluster? _cluster;
    private bool _restartsNodes;
    private bool _showsWarnings = true;
    private TimeSpan? _downtime;

    /// <param name="folder">An open <see cref="RehearsalFolder"/>.</param>
    /// <param name="port">The hub's port for hospitals; 0 for a free one.</param>
    public Rehearsal(RehearsedStudy study, string folder, int port, ProgressLog progress)
    {
        _study = study;
        _folder = folder;
        _progress = progress;
        _warnings = new NodeWarnings(Log);
        _deadline = new StartDeadline(progress.Clock);
        if (port == 0)
            port = FreePorts.Reserve();
        _managementPort = port + 1;
        _federation = new LocalFederation("rehearsal", Path.Combine(folder, RehearsalFolder.Office),
            Path.Combine(folder, RehearsalFolder.Nodes), port, progress.Clock);
        _federation.Logged += OnLogged;
        _federation.Logged += ShowLeader;
    }

    /// <inheritdoc cref="HospitalSetup.Proxy"/>
    public string? Proxy { get; init; }

    /// <summary>Whether the federation is a <see cref="LocalCluster"/>.</summary>
    public bool IsCluster { get; init; }

    /// <summary>The node that has last become the leader of the cluster; null if none has.</summary>
    public LocalNode? Leader { get; private set; }

    /// <summary>Settings for each node of the hub, as KEY=VALUE.</summary>
    public IReadOnlyList<string> HubOverrides { get; init; } = [];

    public NodeStarter StartNode { get; init; } = NodeProcess.Start;

    /// <summary>The office and the processes, for a benchmark that measures them.</summary>
    public LocalFederation Federation => _federation;

    /// <summary>Whether the result's tables and figures may replace a user's files.</summary>
    public bool Force { get; init; }

    private string Endpoint => $"127.0.0.1:{_managementPort}";

    private IEnumerable<string> Sites => _study.Setup.Hospitals.Select(hospital => hospital.Site);

    private bool IsExact => _study.Jobs.All(job => job.IsExact);

    /// <exception cref="FaultException">FA-8001: a node failed. Or the fault of a job that failed.</exception>
    public async Task<RehearsalResult> RunAsync(CancellationToken cancellationToken)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var work = RunCoreAsync(stop.Token);
        await Task.WhenAny(work, _failure.Task);
        StopRestarting();
        if (!_failure.Task.IsCompleted)
            return await work;
        await stop.CancelAsync();
        await Task.WhenAny(work);
        throw new FaultException(await _failure.Task);
    }

    /// <summary>Starts the nodes, and submits the job. All hospitals but one approve the study.</summary>
    /// <exception cref="FaultException">FA-8001: a node failed.</exception>
    public async Task LeaveApprovalAsync(string site, CancellationToken cancellationToken)
    {
        // The visitor finds the nodes' warnings in their console and in the report.
        _showsWarnings = false;
        await SuperviseAsync(SubmitAsync());
        // The consoles tell the visitor what waits.
        _federation.Logged -= OnLogged;

        async Task SubmitAsync()
        {
            using var hub = await StartHubAsync(cancellationToken);
            await StartHospitalsAsync(hub, cancellationToken);
            await ProposeAsync(hub, cancellationToken);
            var researcher = new Researcher(hub, _progress);
            await Task.WhenAll(Sites.Except([site]).Select(other => ApproveAsync(other, cancellationToken)));
            await RetryWhileHubIsOfflineAsync(() => SubmitJobsAsync(researcher, cancellationToken), cancellationToken);
        }
    }

    /// <summary>From now on, a killed node is started again after this time, however often it is killed.</summary>
    public void RestartKilledNodes(TimeSpan downtime)
    {
        lock (_starting)
            (_restartsNodes, _downtime) = (true, downtime);
    }

    /// <summary>Submits a failed job again. It continues from its last committed round.</summary>
    public Task ResubmitAsync(HubEndpoint hub, CancellationToken cancellationToken) =>
        SubmitJobsAsync(new Researcher(hub, _progress), cancellationToken);

    /// <summary>Waits for some work, unless a node fails first.</summary>
    /// <exception cref="FaultException">FA-8001: a node failed.</exception>
    public async Task SuperviseAsync(Task work)
    {
        if (await Task.WhenAny(work, _failure.Task) != work)
            throw new FaultException(await _failure.Task);
        await work;
    }

    /// <summary>Connects to the hub as the rehearsal's researcher.</summary>
    public Task<HubEndpoint> ConnectAsync(CancellationToken cancellationToken) => RetryWhileHubIsOfflineAsync(
        () => HubEndpoint.ConnectAsync(
            _federation.IdentityOf(LocalFederation.Researcher), _progress, cancellationToken), cancellationToken);

    /// <summary>The newest process of each node.</summary>
    public IEnumerable<RehearsalResult.Process> ListNodes() =>
        from launch in _launches
        let node = _federation.Nodes[launch.Name]
        select new RehearsalResult.Process(node.Name, node.Id, node.LogFile, launch.WriteCommand());

    public string LocateNodeFile(string site) => _federation.PathOf(site, "node.conf");

    /// <summary>Says how to reach the nodes, and waits for Ctrl+C. The user may now stop and start nodes.</summary>
    public async Task KeepAsync(CancellationToken cancellationToken)
    {
        _federation.Logged -= OnLogged;
        Log($"""

            The nodes run until you press Ctrl+C. In another terminal, try:
              fedactors job list --node {Endpoint}
              fedactors console --identity {_federation.IdentityOf(LocalFederation.Researcher)}
              fedactors console --config {LocateNodeFile(Sites.First())}
              fedactors study show {_study.Name} --identity {_federation.IdentityOf(LocalFederation.Researcher)}
              fedactors study show {_study.Name} --config {LocateNodeFile(Sites.First())}
              fedactors releases list --config {LocateNodeFile(Sites.First())}
              fedactors doctor --config {LocateNodeFile(Sites.First())}
            """);
        var ends = _launches.Select(async launch =>
            OfferRestart(launch, await ExplainEndAsync(_federation.Nodes[launch.Name]).WaitAsync(cancellationToken)));
        await Task.WhenAll(ends).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public async ValueTask DisposeAsync()
    {
        _federation.Logged -= OnLogged;
        _federation.Logged -= ShowLeader;
        StopRestarting();
        await _federation.StopAsync(StopTimeout);
        if (_cluster is not null)
            await _cluster.DisposeAsync();
    }

    private async Task<RehearsalResult> RunCoreAsync(CancellationToken cancellationToken)
    {
        var began = _progress.Clock.GetTimestamp();
        using var hub = await StartHubAsync(cancellationToken);
        await StartHospitalsAsync(hub, cancellationToken);
        await ProposeAsync(hub, cancellationToken);
        var researcher = new Researcher(hub, _progress);
        foreach (var site in Sites)
            await ApproveAsync(site, cancellationToken);

        lock (_starting)
            _restartsNodes = IsCluster || IsExact || !_study.Jobs.Any(job => job.Opened.Trains);
        Log("All hospitals have approved the study. "
            + $"Submitting {string.Join(", ", _study.Jobs.Select(NameForProgress))}.");
        var submitted = _progress.Clock.GetTimestamp();
        var results =
            await RetryWhileHubIsOfflineAsync(() =>
                RunJobsAsync(hub, researcher, cancellationToken), cancellationToken);
        if (_study.IsFromFile)
            Log($"The jobs took {ResultText.Duration(_progress.Clock.GetElapsedTime(submitted))}.");

        var warnings = results.SelectMany(result => result.Warnings.Select(
            warning => _study.IsFromFile ? $"{result.Job}: {warning}" : $"{warning}"));
        var single = _study.IsFromFile ? null : results[0];
        return new RehearsalResult(single?.Job ?? _study.Name, [.. Sites], single?.WeightsSha256,
            [.. warnings, .. _dropouts.Values], _progress.Clock.GetElapsedTime(began).TotalSeconds, _folder, Endpoint,
            [.. ListNodes()])
        {
            Tested = single is null ? null : FinalEvaluationText.Describe(single),
            ModelSha256 = single?.ModelSha256,
            Rounds = _roundSeconds.Count,
            MedianRoundSeconds = _roundSeconds.Values.Order().ElementAtOrDefault(_roundSeconds.Count / 2),
        };
    }

    private string NameForProgress(RehearsedJob job) => _study.IsFromFile ? job.Context.ShortName : LocateJobFile(job);

    private string LocateJobFile(RehearsedJob job) => _federation.PathOf(Hub, _study.NameFile(job));

    // A second submission of the same job changes nothing.
    private async Task<List<string>> SubmitJobsAsync(Researcher researcher, CancellationToken cancellationToken)
    {
        var names = new List<string>();
        foreach (var job in _study.Jobs)
        {
            var reply = await researcher.SubmitAsync(_study.Name, LocateJobFile(job), cancellationToken);
            names.Add(reply.Document.Job);
        }
        return names;
    }

    private async Task<List<JobResult>> RunJobsAsync(
        HubEndpoint hub, Researcher researcher, CancellationToken cancellationToken)
    {
        var outcomes = new List<PlannedOutcome>();
        var parent = Path.Combine(_folder, RehearsalFolder.Results);
        foreach (var (job, name) in _study.Jobs.Zip(await SubmitJobsAsync(researcher, cancellationToken)))
        {
            await WatchAsync(hub, name, cancellationToken);
            var folder = _study.IsFromFile ? Path.Combine(parent, job.Context.ShortName) : _folder;
            // The folder of a study's job holds the earlier rehearsal's result, which another federation signed.
            var result = _study.IsFromFile
                ? await ResultExport.SaveInStudyAsync(hub, name, folder, _progress, force: true, cancellationToken)
                : await ResultExport.SaveAsync(hub, name, folder, _progress, Force, cancellationToken);
            outcomes.Add(new PlannedOutcome(job.Context.ShortName, folder, result, Fault: null));
        }
        if (_study.Plan is { } plan)
            new StudyFolder(parent, force: true, isOwn: _ => true)
                .Write(new StudyIndexView(plan, outcomes, IsSimulation: false), _progress);
        return outcomes.ConvertAll(outcome => outcome.Result!);
    }

    private async Task<HubEndpoint> StartHubAsync(CancellationToken cancellationToken)
    {
        if (IsCluster)
        {
            _cluster = new LocalCluster(_federation);
            Log($"PostgreSQL is running in {await _cluster.Database.WaitUntilReadyAsync(cancellationToken)}.");
            _restartsNodes = true;
        }
        Log($"Starting a hub and {Sites.Count()} hospitals. "
            + $"Their policies allow the level {EnumText.Of(_study.MaximumAccess)}.");
        _federation.Enrol([Hub, .. Sites]);
        _federation.Enrol(Role.Researcher, LocalFederation.Researcher);
        var hubs = _cluster?.WriteHubs(Sites)
            ?? [new NodeLaunch(Hub, _federation.WriteNodeFile(Hub, $"hub.management.port = {_managementPort}"))];
        foreach (var launch in hubs)
            Launch(launch with { Overrides = launch.Overrides.AddRange(HubOverrides) }, cancellationToken);
        var silent = hubs.Select(hub => hub.Name).Where(name => !_federation.Nodes[name].IsListening);
        // Ask no port before our hub owns it. With --port, the hub of another federation could answer there.
        await WaitForAsync(() => Task.FromResult(silent.ToArray()), cancellationToken);
        if (IsCluster)
            await WaitForAsync(
                () => Task.FromResult<string[]>(Leader is null ? [hubs[0].Name] : []), cancellationToken);
        return await ConnectAsync(cancellationToken);
    }

    private async Task StartHospitalsAsync(HubEndpoint hub, CancellationToken cancellationToken)
    {
        // A few nodes start at a time. Otherwise they would keep the hub from answering.
        foreach (var hospitals in _study.Setup.Hospitals.Chunk(4 * Environment.ProcessorCount))
        {
            foreach (var hospital in hospitals)
            {
                var setup = new HospitalSetup(_study.Setup, hospital, _federation)
                {
                    Proxy = Proxy,
                    MaximumAccess = _study.MaximumAccess,
                    LifetimeEpsilon = _study.LifetimeEpsilon,
                    Cluster = _cluster,
                    Environments = [.. _study.Environments],
                };
                Launch(new NodeLaunch(hospital.Site, setup.Write(_progress.Clock)), cancellationToken);
            }
            var sites = Array.ConvertAll(hospitals, hospital => hospital.Site);
            await WaitForAsync(
                async () => [.. sites.Except(await ListConnectedAsync(hub, cancellationToken))], cancellationToken);
            Log($"Connected: {string.Join(", ", sites)}.");
        }
    }

    private async Task ProposeAsync(HubEndpoint hub, CancellationToken cancellationToken)
    {
        var file = _federation.PathOf(Hub, "study.conf");
        foreach (var job in _study.Jobs)
            await File.WriteAllTextAsync(LocateJobFile(job), job.Text, cancellationToken);
        await File.WriteAllTextAsync(file, _study.Write(_progress.Clock.GetUtcNow()), cancellationToken);
        // The study around a single job also lets the user explore, so its access level is not that of the job.
        var progress = _study.IsFromFile ? _progress : new ProgressLog(_ => { }, _progress.Clock);
        var proposal = new Researcher(hub, progress).SignStudy(file);
        if (!_study.IsFromFile && _study.Setup.Opened.DescribeDefaultAccess() is { } access)
            _progress.Note(access);
        await RetryWhileHubIsOfflineAsync(
            () => OperatorClient.AskAsync<StudyDetails>(hub, proposal, cancellationToken), cancellationToken);
    }

    private async Task ApproveAsync(string site, CancellationToken cancellationToken)
    {
        var officer = new DataOfficer(HospitalNode.Read(LocateNodeFile(site)), "rehearsal", _progress.Clock);
        await WaitForAsync(
            () => Task.FromResult<string[]>(officer.ListStudies().IsEmpty ? [site] : []), cancellationToken);
        await Task.Run(() => officer.Decisions.Approve(_study.Name), cancellationToken);
    }

    private void Launch(NodeLaunch launch, CancellationToken cancellationToken)
    {
        _launches.Add(launch);
        _ = WatchNodeAsync(_federation.Start(launch, StartNode), launch, restarts: 0, cancellationToken);
    }

    private async Task WatchNodeAsync(
        LocalNode node, NodeLaunch launch, int restarts, CancellationToken cancellationToken)
    {
        var wasKilled = NodeLog.WasEndedFromOutside(await node.Ended);
        if (restarts > 0 && NodeLog.IsAlreadyRunning(node.Lines))
        {
            Log($"  Someone else started node {node.Name}. The rehearsal will not stop that process.");
            return;
        }
        var fault = await ExplainEndAsync(node);
        var wasRemoved = IsCluster && NodeLog.AsksForRestart(node.Lines);
        var isSeed = LocalCluster.Hubs.Contains(node.Name);
        if (wasKilled && !isSeed && _downtime is { } downtime)
        {
            await RestartLaterAsync(launch, downtime, cancellationToken);
            return;
        }
        lock (_starting)
        {
            var mayGoOn = _restartsNodes && !cancellationToken.IsCancellationRequested
                && (restarts < MaxRestarts || _downtime is not null);
            if (!mayGoOn || !(wasKilled || wasRemoved))
            {
                _failure.TrySetResult(fault);
            }
            else if (wasKilled && isSeed)
            {
                OfferRestart(launch, fault);
            }
            else
            {
                Log(wasKilled
                    ? $"  {fault.What} The job is waiting for it, so it is being restarted."
                    : $"  Node {node.Name} lost contact with the cluster and is being restarted. Its log says why.");
                _ = WatchNodeAsync(_federation.Start(launch, StartNode), launch, restarts + 1, cancellationToken);
            }
        }
    }

    private async Task RestartLaterAsync(NodeLaunch launch, TimeSpan downtime, CancellationToken cancellationToken)
    {
        // Ctrl+C ends the nodes too.
        cancellationToken.ThrowIfCancellationRequested();
        Log(Invariant($"{launch.Name} is down. The demo will restart it in {downtime.TotalSeconds} seconds."));
        await Task.Delay(downtime, _progress.Clock, cancellationToken);
        lock (_starting)
        {
            if (_restartsNodes)
                _ = WatchNodeAsync(_federation.Start(launch, StartNode), launch, restarts: 1, cancellationToken);
        }
    }

    private void OfferRestart(NodeLaunch launch, Fault end) =>
        Log($"{end.What} Its log is {end.Where}. To start it again, run:\n  {launch.WriteCommand()}");

    private void StopRestarting()
    {
        lock (_starting)
            _restartsNodes = false;
    }

    // If the hub does not return, its supervisor reports the failure, and RunAsync cancels this loop.
    private async Task<T> RetryWhileHubIsOfflineAsync<T>(Func<Task<T>> commands, CancellationToken cancellationToken)
    {
        for (var pauses = 0; ; pauses++)
        {
            try
            {
                return await commands();
            }
            catch (FaultException e) when (IsHubOffline(e) && pauses * PollInterval < StartDeadline.MaxSilence)
            {
                await Task.Delay(PollInterval, _progress.Clock, cancellationToken);
            }
        }
    }

    private static bool IsHubOffline(FaultException e) => e.ExitCode is ExitCode.CannotConnect or ExitCode.NotReady;

    private static async Task<Fault> ExplainEndAsync(LocalNode node) =>
        NodeLog.ExplainEnd(node.Name, await node.Ended, node.Lines, node.LogFile);

    private async Task WaitForAsync(Func<Task<string[]>> listMissing, CancellationToken cancellationToken)
    {
        _deadline.Renew();
        while (await listMissing() is [var missing, ..])
        {
            if (_deadline.HasPassed)
                throw new FaultException(new Fault(SimulationFaults.RehearsalNodeFailed,
                    $"Node {missing} is not ready, and has shown no progress for "
                        + Invariant($"{StartDeadline.MaxSilence.TotalMinutes} minutes."),
                    _federation.Nodes[missing].LogFile, "Read the node's log. Check whether the machine is busy."));
            await Task.Delay(PollInterval, _progress.Clock, cancellationToken);
        }
    }

    private static async Task<IEnumerable<string>> ListConnectedAsync(
        HubEndpoint hub, CancellationToken cancellationToken)
    {
        try
        {
            var request = new OperatorRequest.ListHospitals();
            var listing = await OperatorClient.AskAsync<HospitalListing>(hub, request, cancellationToken);
            return listing.Hospitals.Where(hospital => hospital.Attached).Select(hospital => hospital.Name);
        }
        catch (FaultException e) when (IsHubOffline(e))
        {
            return [];
        }
    }

    private async Task WatchAsync(HubEndpoint hub, string job, CancellationToken cancellationToken)
    {
        await foreach (var reply in OperatorClient.WatchAsync(hub, job, cancellationToken))
        {
            switch (reply.Document)
            {
                case JobStatus end:
                    Researcher.RequireDone(end);
                    break;
                case CommittedRound round when _roundSeconds.TryAdd((job, round.Round), round.DurationMs / 1000):
                    ShowAttempt(job, reply.Text, round.Round, round.Dropped);
                    break;
                case FailedAttempt attempt:
                    // The next attempt can include a hospital that this one has lost.
                    ShowAttempt(job, reply.Text, attempt.Round, dropped: []);
                    break;
            }
        }
    }

    private void ShowAttempt(string job, string text, int round, IEnumerable<DroppedHospital> dropped)
    {
        if (!_shownRounds.Add($"{job} {text}"))
            return;
        if (!_study.IsFromFile)
            Log($"  {text}");
        // An exact job repeats the round with the missing hospital.
        if (IsExact)
            return;
        foreach (var (hospital, _, reason, detail, _) in dropped)
        {
            var warning = $"{hospital} dropped out of {job}, first in aggregation {round} ({reason}). {detail}";
            if (_dropouts.TryAdd(hospital, warning.TrimEnd()))
                Log($"  {warning}");
        }
    }

    // A hospital hides a failed training from the hub, because the failure may depend on a patient. Only its log tells.
    private void OnLogged(LocalNode node, string line)
    {
        _deadline.Observe(line);
        if (NodeLog.IsStarting(line) && node.Lines.Count(NodeLog.IsStarting) == ReportsOfSlowStart)
            Log($"  Node {node.Name} is still starting. The machine may be busy.");
        // Each node of a cluster reports a lost peer many times. That is no failure of the rehearsal.
        if (NodeLog.IsFromAkka(line))
            return;
        var (level, message) = NodeLog.Split(line);
        if (level == "error" && Sites.Contains(node.Name))
            _failure.TrySetResult(NodeLog.ExplainError(node.Name, node.Lines, node.LogFile));
        // The rehearsal plays the officers itself.
        else if (!_showsWarnings || NodeLog.ReadEvent(line) == LogEvents.Approval)
            return;
        else if (level == "warning")
            _warnings.Add(node.Name, message);
        else if (NodeLog.ReadEvent(line) == LogEvents.Transfer)
            Log($"  [{node.Name}] {message}");
    }

    private void ShowLeader(LocalNode node, string line)
    {
        if (NodeLog.ReadEvent(line) != LogEvents.Leading)
            return;
        Leader = node;
        Log($"Node {node.Name} is the hub's leader. Its process ID is {node.Id}.");
    }

    private void Log(string text) => _progress.WriteLine(text);
}
