using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Threading.Channels;
using Akka.Event;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Connection;
using FedActors.Hospital.Records;
using FedActors.Hospital.Site;
using FedActors.Infrastructure.Logs;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Node.Roles;

/// <summary>
/// Fetches the files of a hospital's jobs before their approval, finds out whether the node can run these jobs, and
/// deletes unused files. It executes nothing of a job. It works beside the actors, and each file has its own task, so a
/// slow or missing file delays only its own jobs. Thread-safe.
/// </summary>
internal sealed class JobPreparation(HospitalRole hospital, HubClient hub, TimeProvider clock, ILoggingAdapter log)
    : IAsyncDisposable
{
    // The hub limits a hospital's connections, and its rounds need some.
    private const int MaxRequests = 2;

    // Retry delays use real time, and not the node's injectable clock.
    private static readonly TimeSpan InitialRetryDelay = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromSeconds(15);

    private static readonly Fault InTransitFault = new(JobFaults.FilesInTransit,
        "This hospital is still receiving or checking the job's files.", "",
        "If their upload was interrupted, their author must repeat the command.");

    private static readonly Fault AboveLimitFault = new(JobFaults.FilesAboveLimit,
        "The files of this author's unapproved jobs exceed maximum-unapproved-files in this hospital's policy.", "",
        "They will be downloaded when the data officer raises that limit, or approves a job that has no script.");

    private readonly FileStore _store = new(hospital.Started.Data);
    private readonly JobFolder _jobs = new(Path.Combine(hospital.Started.Data, JobFolder.Name));
    private readonly Dictionary<string, Task> _downloads = [];                  // by the file's path
    private readonly ConcurrentDictionary<Digest, Fault?> _obstacles = [];      // by the job's hash
    private readonly SemaphoreSlim _requests = new(MaxRequests);
    private readonly Channel<bool> _wakeSignals = Channel.CreateBounded<bool>(1);
    private readonly CancellationTokenSource _stop = new();
    private ImmutableHashSet<Digest> _requestedJobs = [];
    private volatile bool _hasHeardHub;
    private volatile HashSet<string> _neededPaths = [];                              // the paths of all needed files
    private Task _work = Task.CompletedTask;

    private NetworkReadiness Networks => field ??= new(hospital.Started, _stop.Token) { OnChecked = Wake };

    /// <summary>Begins the work.</summary>
    public void Start() => _work = Task.Run(RunAsync);

    /// <inheritdoc cref="HospitalStudies.OnAsked"/>
    public void OnAsked(ImmutableArray<Digest> requests)
    {
        _requestedJobs = [.. requests];
        _hasHeardHub = true;
        Wake();
    }

    /// <inheritdoc cref="HospitalStudies.FindObstacle"/>
    public Fault? FindObstacle(CompiledJob job)
    {
        if (job.Terms.Files.IsEmpty)
            return null;
        if (_obstacles.TryGetValue(job.Hash, out var obstacle))
            return obstacle;
        // The hub does not list a running job again for a hospital that has restarted.
        ImmutableInterlocked.Update(ref _requestedJobs, jobs => jobs.Add(job.Hash));
        Wake();
        return InTransitFault;
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _work.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.WhenAll(_downloads.Values).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private void Wake() => _wakeSignals.Writer.TryWrite(true);

    private async Task RunAsync()
    {
        await using var timer = new Timer(_ => Wake(), null, TimeSpan.Zero, MaxRetryDelay);
        while (await _wakeSignals.Reader.ReadAsync(_stop.Token))
        {
            try
            {
                if (hospital.StudyLog.Read() is { Damage: null } studyLog)
                    Prepare(studyLog);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                log.Error("Could not store job files: {Reason}", e.Message);
            }
        }
    }

    private void Prepare(StudyLog studyLog)
    {
        var hasHeardHub = _hasHeardHub;
        var now = clock.GetUtcNow();
        var limit = (hospital.Privacy?.Policy.Updates ?? hospital.Started.Settings.Limits).MaximumUnapprovedFiles;
        var demands = RequiredFiles.List(studyLog, now, IsUnfinished, limit);
        var admitted = demands.Where(demand => !demand.IsAboveLimit).Select(demand => demand.Compiled.Terms).ToList();
        StartDownloads(admitted);
        // A stranger's files may take long to check. So approved jobs come first, and each answer counts at once.
        foreach (var demand in demands.OrderBy(demand => !demand.IsApproved))
            _obstacles[demand.Compiled.Hash] = CheckReadiness(demand);
        foreach (var ended in _obstacles.Keys.Except(demands.Select(demand => demand.Compiled.Hash)))
            _obstacles.Remove(ended, out _);

        // Until the hub has listed its jobs, each one may be unfinished.
        var possiblyUnfinished = hasHeardHub ? [] : RequiredFiles.List(studyLog, now, _ => true, limit);
        _store.KeepOnly(admitted.Concat(possiblyUnfinished.Select(demand => demand.Compiled.Terms)));
        _store.WriteObstacles(
            _obstacles.Where(job => job.Value is not null).ToDictionary(job => $"{job.Key}", job => $"{job.Value}"));
    }

    // A job that was aborted can still release its newest model, and replays its sums for that.
    private bool IsUnfinished(JobEntry job) =>
        _requestedJobs.Contains(job.Hash) || _requestedJobs.Contains(job.Signed.Compiled.Hash)
        || (job.Begun is not null && !File.Exists(_jobs.NameFile(job.Name, JobFileKind.Result)));

    // A job that has begun has passed these checks. A busy machine must not make it fail now.
    private Fault? CheckReadiness(RequiredFiles demand)
    {
        if (demand.IsAboveLimit)
            return AboveLimitFault;
        if (!demand.HasBegun
            && Networks.CheckEnvironment(demand.Compiled, undecided: InTransitFault) is { } environmentFault)
            return environmentFault;
        if (FindMissingFile(demand.Compiled.Terms) is not null)
            return InTransitFault;
        return demand.HasBegun ? null : Networks.CheckDescription(demand.Compiled);
    }

    private AttachedFile? FindMissingFile(JobTerms job) =>
        job.Files.FirstOrDefault(file => !_store.Has(job.Study, file));

    // Each job fetches one file at a time.
    private void StartDownloads(List<JobTerms> jobs)
    {
        foreach (var path in _downloads.Keys.Where(path => _downloads[path].IsCompleted).ToList())
            _downloads.Remove(path);
        _neededPaths = [.. jobs.SelectMany(job => job.Files.Select(file => _store.Locate(job.Study, file)))];
        foreach (var job in jobs)
        {
            if (FindMissingFile(job) is { } file && !_downloads.ContainsKey(_store.Locate(job.Study, file)))
                _downloads[_store.Locate(job.Study, file)] = Task.Run(() => DownloadAsync(job, file));
        }
    }

    private async Task DownloadAsync(JobTerms job, AttachedFile file)
    {
        string? problem = null;
        for (var delay = InitialRetryDelay; IsWanted(job, file); delay = delay < MaxRetryDelay
            ? delay * 1.2 : MaxRetryDelay)
        {
            try
            {
                if (await _store.ReceiveAsync(job.Study, file, part => FetchPartAsync(job, file, part)))
                {
                    log.Info(LogEvents.Transfer + " Received the file '{File}' for job {Job} ({Bytes} bytes)",
                        file.Name, job.FullName, FormattableString.Invariant($"{file.Bytes:#,0}"));
                    Wake();
                    return;
                }
            }
            catch (Exception e) when (e is HubException or IOException or UnauthorizedAccessException)
            {
                if (problem != e.Message)
                    log.Warning("Could not download the file '{File}' for job {Job}: {Reason}",
                        file.Name, job.FullName, e.Message);
                problem = e.Message;
            }
            await Task.Delay(delay, _stop.Token);
        }
    }

    private bool IsWanted(JobTerms job, AttachedFile file) => _neededPaths.Contains(_store.Locate(job.Study, file));

    private async Task<byte[]?> FetchPartAsync(JobTerms job, AttachedFile file, int part)
    {
        await _requests.WaitAsync(_stop.Token);
        try
        {
            return IsWanted(job, file) ? await hub.FetchPartAsync(job.Study, file, part, _stop.Token) : null;
        }
        finally
        {
            _requests.Release();
        }
    }
}
