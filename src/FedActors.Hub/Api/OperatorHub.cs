using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Security.Cryptography;
using Akka.Actor;
using FedActors.Hub.Blobs;
using FedActors.Hub.Coordinators;
using FedActors.Hub.RoundSupervisors;
using FedActors.Hub.Scheduling;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Commands;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Storage;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Payloads;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.Api;

/// <summary>Gives operator commands access to their hub.</summary>
/// <param name="Scheduler">The hub's job scheduler, or the actor that forwards requests to it. Nobody at a node that
/// never leads.</param>
/// <param name="Nodes">Returns the current nodes of the hub.</param>
public sealed record OperatorHub(IActorRef Scheduler, Func<ImmutableArray<HubNode>> Nodes, TimeProvider Clock)
{
    /// <summary>How long a command waits for its answer.</summary>
    internal static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    // Used if the database has failed or the last request timed out. One command may send several requests.
    private static readonly TimeSpan ShortTimeout = TimeSpan.FromSeconds(2);

    // The database needs much longer for the weights of a large model than for anything else.
    private static readonly TimeSpan ModelTimeout = TimeSpan.FromMinutes(10);

    // The copies for all callers share these objects.
    private readonly LastContact _lastContact = new();
    private readonly ConcurrentDictionary<string, SemaphoreSlim> _uploadLocks = [];
    private readonly ConcurrentDictionary<string, (long Hour, int Count)> _auditEntryCounts = [];

    /// <summary>The folder for uploads that are not checked yet.</summary>
    public string Folder { get; init; } = Path.GetTempPath();

    /// <summary>Who has sent the command.</summary>
    public Caller Caller { get; init; } = Caller.Machine;

    /// <summary>The hub's key and members file. Null at a hub without an office, as in tests of actors.</summary>
    public MemberIdentity? Identity { get; init; }

    /// <summary>The requests for the office. Null at a node without a database.</summary>
    public WaitingRequests? Requests { get; init; }

    /// <summary>Who did what. Null at a node without a database.</summary>
    public AuditTrail? Trail { get; init; }

    /// <summary>As <see cref="Nodes"/>, with the members that are gone and each node's readiness. It asks the nodes.
    /// </summary>
    public Func<Task<ImmutableArray<HubNode>>> InspectNodes { get; init; } = () => Task.FromResult(Nodes());

    /// <summary>The current fault of the hub's database, or null.</summary>
    public Func<Fault?> Storage { get; init; } = () => null;

    /// <summary>
    /// Counts a new audit entry. Returns how many entries its person has caused at this node in that hour.
    /// </summary>
    internal int IncrementAuditCount(TrailEntry entry)
    {
        var hour = entry.At.UtcTicks / TimeSpan.TicksPerHour;
        return _auditEntryCounts.AddOrUpdate(
            entry.Person, (hour, 1), (_, last) => (hour, last.Hour == hour ? last.Count + 1 : 1)).Count;
    }

    /// <summary>The hub's jobs and hospitals. If the job scheduler does not answer, the last known state.</summary>
    public async Task<SchedulerProtocol.View> GetViewAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await GetCurrentViewAsync(cancellationToken);
        }
        catch (FaultException e) when (e.Faults[0].Number == JobFaults.HubNotReady && _lastContact.View is not null)
        {
            return FilterForCaller(_lastContact.View);
        }
    }

    /// <summary>
    /// The hub's current jobs and hospitals. Never falls back to the cached view, which may list a hospital that has
    /// disconnected.
    /// </summary>
    /// <inheritdoc cref="AskAsync{T}(object, CancellationToken)" path="/exception"/>
    public async Task<SchedulerProtocol.View> GetCurrentViewAsync(CancellationToken cancellationToken)
    {
        var view = await AskAsync<SchedulerProtocol.View>(new SchedulerProtocol.ViewRequested(), cancellationToken);
        _lastContact.View = view;
        return FilterForCaller(view);
    }

    /// <summary>The job with this name, among those that the caller may see. Without a name: the job that trains, else
    /// the first job that has not ended, else the last job. Every command about one job begins here.</summary>
    /// <param name="name">STUDY.JOB, or only the name in the job's file.</param>
    /// <exception cref="FaultException">FA-7093: there is no such job. FA-8121: the job is older than the researcher's
    /// key, and the officers have not approved the key.</exception>
    public async Task<SchedulerProtocol.JobView> GetJobAsync(string? name, CancellationToken cancellationToken)
    {
        var job = ChooseJob((await GetViewAsync(cancellationToken)).Jobs, name);
        if (!Caller.MayReadResults || job.Scheduled.CheckReader(Caller.Key) is null)
            return job;
        // The hub hears of an approval only when it asks the hospitals.
        await AskAsync<SchedulerProtocol.Studies>(new SchedulerProtocol.StudiesRequested(), cancellationToken);
        job = ChooseJob((await GetViewAsync(cancellationToken)).Jobs, job.Name);
        return job.Scheduled.CheckReader(Caller.Key) is { } fault ? throw new FaultException(fault) : job;
    }

    /// <summary>Waits until the job has ended, or until it is time to show its progress again.</summary>
    public Task WaitForUpdatesAsync(string job, CancellationToken cancellationToken) =>
        AskAsync<SchedulerProtocol.JobUpdates>(new SchedulerProtocol.UpdatesRequested(job), cancellationToken);

    /// <summary>A job's rounds, as far as the caller may see them.</summary>
    /// <param name="job">As <see cref="GetJobAsync"/> has found it.</param>
    public async Task<JobProtocol.JobRecords> GetRecordsAsync(
        SchedulerProtocol.JobView job, CancellationToken cancellationToken)
    {
        var records = await AskRecordsAsync(job, cancellationToken);
        return job.HidesRounds ? ReviewFilter.Apply(records) : records;
    }

    /// <summary>Whether the hospitals could release a model of this job.</summary>
    public async Task<bool> HasTrainedAsync(SchedulerProtocol.JobView job, CancellationToken cancellationToken) =>
        (await AskRecordsAsync(job, cancellationToken)).Committed.Any(round => round.Iteration > 0);

    /// <summary>Null unless the hospitals have released a result since the job was last submitted.</summary>
    public async Task<ReleasedResult?> FindResultAsync(
        SchedulerProtocol.JobView job, CancellationToken cancellationToken) =>
        job.Scheduled.Signers.IsEmpty ? null : (await GetRecordsAsync(job, cancellationToken)).Result;

    /// <summary>A payload of the journal with its bytes. The store has checked the hash of a large one.</summary>
    public async Task<Payload> LoadAsync(Payload payload, CancellationToken cancellationToken)
    {
        if (payload.IsInMemory)
            return payload;
        var request = new SchedulerProtocol.BlobRequested(payload.FileHash!.Value);
        var found = await AskAsync<BlobProtocol.Found>(request, ModelTimeout, cancellationToken);
        return Payload.Of(ByteString.Wrap(found.Bytes.AsMemory()));
    }

    /// <summary>The SHA-256 of each file that a study's jobs name, and that the hub lacks.</summary>
    /// <exception cref="FaultException">FA-8129: the caller has no such study.</exception>
    public async Task<ImmutableArray<Digest>> ListMissingFilesAsync(string study, CancellationToken cancellationToken)
    {
        var request = new SchedulerProtocol.MissingFilesRequested(study, Caller.Name);
        return (await AskAsync<BlobProtocol.MissingBlobs>(request, ModelTimeout, cancellationToken)).Names;
    }

    /// <summary>Stores a file of a study's job. It passes through the disk, not through memory.</summary>
    /// <exception cref="FaultException">FA-8129: no job of the study names a file with these bytes.</exception>
    public Task StoreFileAsync(string study, Stream content, CancellationToken cancellationToken) =>
        RunWithUploadLockAsync(async () =>
    {
        await using var file = AnonymousTempFile.Create(Folder);
        await content.CopyToAsync(file, cancellationToken);
        file.Position = 0;
        var hash = new Digest(await SHA256.HashDataAsync(file, cancellationToken));
        file.Position = 0;
        // The store reads the file, so the file must stay open even if the sender leaves.
        var request = new SchedulerProtocol.KeepFile(study, Caller.Name, hash, file.Length, file);
        await AskAsync<BlobProtocol.Stored>(request, ModelTimeout, CancellationToken.None);
    }, cancellationToken);

    /// <summary>One part of a file of a study's job; empty if the hub lacks it.</summary>
    /// <exception cref="FaultException">FA-8129: the member has no such study.</exception>
    public async Task<ReadOnlyMemory<byte>> ReadFileAsync(
        SchedulerProtocol.FilePartRequested request, CancellationToken cancellationToken)
    {
        try
        {
            return (await AskAsync<BlobProtocol.Found>(request, ModelTimeout, cancellationToken)).Bytes.AsMemory();
        }
        catch (FaultException e) when (e.Faults[0].Number == FileFaults.BlobDamaged)
        {
            return default;
        }
    }

    /// <summary>The state of the job's open round. Null if none is open, or if the job hides it.</summary>
    public async Task<RoundStatus?> GetRoundStatusAsync(
        SchedulerProtocol.JobView job, CancellationToken cancellationToken)
    {
        if (job.Stage != JobStage.Running || job.HidesRounds)
            return null;
        var question = new SchedulerProtocol.Ask(job.Name, new RoundStatusRequested());
        return await AskAsync<IWireMessage>(question, cancellationToken) as RoundStatus;
    }

    /// <exception cref="FaultException">The job scheduler refused the request or did not answer.</exception>
    public Task<T> AskAsync<T>(object question, CancellationToken cancellationToken) =>
        AskAsync<T>(question, Timeout, cancellationToken);

    private Task<JobProtocol.JobRecords> AskRecordsAsync(
        SchedulerProtocol.JobView job, CancellationToken cancellationToken) =>
        AskAsync<JobProtocol.JobRecords>(
            new SchedulerProtocol.Ask(job.Name, new JobProtocol.RecordsRequested()), cancellationToken);

    // Runs each person's uploads one at a time, which limits the temporary disk space that a person can use.
    private async Task RunWithUploadLockAsync(Func<Task> work, CancellationToken cancellationToken)
    {
        var uploadLock = _uploadLocks.GetOrAdd(Caller.Name, _ => new SemaphoreSlim(1));
        await uploadLock.WaitAsync(cancellationToken);
        try
        {
            await work();
        }
        finally
        {
            uploadLock.Release();
        }
    }

    private static SchedulerProtocol.JobView ChooseJob(ImmutableArray<SchedulerProtocol.JobView> jobs, string? name)
    {
        if ((name is null ? FindDefaultJob(jobs) : FindJob(jobs, name)) is { } found)
            return found;
        var jobNames = string.Join(", ", jobs.Select(job => job.Name));
        var fix = jobs.IsEmpty
            ? "Researchers submit jobs with 'job run', and see only the jobs of their own studies."
            : $"The jobs are: {jobNames}.";
        throw new FaultException(new Fault(JobFaults.UnknownJob,
            name is null ? "There are no jobs." : $"There is no job named '{name}'.", "", fix));
    }

    private static SchedulerProtocol.JobView? FindDefaultJob(ImmutableArray<SchedulerProtocol.JobView> jobs) =>
        jobs.FirstOrDefault(job => job.Stage == JobStage.Running)
            ?? jobs.FirstOrDefault(job => !job.Stage.IsOver())
            ?? jobs.LastOrDefault();

    private static SchedulerProtocol.JobView? FindJob(ImmutableArray<SchedulerProtocol.JobView> jobs, string name)
    {
        if (jobs.FirstOrDefault(job => job.Name == name) is { } named)
            return named;
        var matches = jobs.Where(job => job.Name.Split('.', 2)[^1] == name).ToList();
        if (matches.Count <= 1)
            return matches.FirstOrDefault();
        throw new FaultException(new Fault(JobFaults.UnknownJob,
            $"Several studies have a job '{name}'.", "",
            $"Write one of: {string.Join(", ", matches.Select(job => job.Name))}."));
    }

    // Removes the studies and jobs that the caller may not see. Every command looks up its job in this view.
    private SchedulerProtocol.View FilterForCaller(SchedulerProtocol.View view)
    {
        var newest = view.Studies.GroupBy(study => study.Plan.Name)
            .ToDictionary(versions => versions.Key, versions => versions.Last());
        var studies = view.Studies.RemoveAll(study => !Caller.MaySee(newest[study.Plan.Name]));
        var hidden = view.Studies.Except(studies).Select(study => study.Hash).ToHashSet();
        var jobs = view.Jobs.RemoveAll(job => hidden.Contains(job.Signed.Study));
        if (Caller.MayReadResults)
            jobs = [.. jobs.Select(ReviewFilter.Apply)];
        return view with { Studies = studies, Jobs = jobs };
    }

    private async Task<T> AskAsync<T>(object question, TimeSpan timeout, CancellationToken cancellationToken)
    {
        object answer;
        try
        {
            answer = Scheduler.IsNobody()
                ? new SchedulerProtocol.NoScheduler(IsBeginning: false)
                : await Scheduler.Ask<object>(
                    question, _lastContact.IsSilent || Storage() is not null
                        ? ShortTimeout
                        : timeout, cancellationToken);
            _lastContact.IsSilent = false;
        }
        catch (AskTimeoutException)
        {
            _lastContact.IsSilent = true;
            throw CreateNotReadyException();
        }
        return answer switch
        {
            SchedulerProtocol.NoScheduler { IsBeginning: true } => throw CreateNotReadyException(),
            SchedulerProtocol.NoScheduler => throw new FaultException(CreateNotLeadingFault()),
            BlobProtocol.Missing missing => throw new FaultException(new Fault(
                FileFaults.BlobDamaged, $"The stored part {missing.Name} of a result is missing or damaged.",
                "", "Restore the hub's database from a backup.")),
            BlobProtocol.BlobFailed failed => throw new FaultException(new Fault(FileFaults.JournalFailed,
                $"The hub's database failed: {failed.Reason}", "", "Check that it is running and has free space.")),
            SchedulerProtocol.CommandRefused refused => throw new FaultException(refused.Faults),
            T wanted => wanted,
            _ => throw new InvalidOperationException($"The scheduler answered a {answer.GetType().Name}."),
        };
    }

    private FaultException CreateNotReadyException()
    {
        if (Storage() is { } problem)
            return new FaultException(new Fault(
                JobFaults.HubNotReady, $"The hub is not responding. {problem.What}", problem.Where, problem.Fix));
        return new FaultException(new Fault(JobFaults.HubNotReady, "The hub is not responding.", "",
            "The hub may be starting, or its machine may be busy. Try again in a moment. If that does not help, read "
                + "the hub's log."));
    }

    // The management endpoint of a node can only be reached on the node's own machine.
    private Fault CreateNotLeadingFault() => Nodes().FirstOrDefault(node => node.IsLeader) is { } leader
        ? new Fault(InfrastructureFaults.NodeNotLeading,
            $"This node does not lead the hub. The leader is {leader.Address}.", "",
            $"Add --identity to find the leader automatically. Alternatively, run the command on {leader.Host} as the "
                + "hub's user, and specify the leader's management port with --node.")
        : new Fault(InfrastructureFaults.NodeNotLeading, "The hub has no leader at the moment.", "",
            "Try again in a moment. A majority of the hub's nodes must be running. 'cluster show' lists them.");

    // Two commands may write these values at the same time. Either value is correct.
    private sealed class LastContact
    {
        public SchedulerProtocol.View? View { get; set; }

        public bool IsSilent { get; set; }
    }
}

/// <summary>One node of a hub.</summary>
/// <param name="Status">The node's status in the cluster: up, joining, unreachable, ...</param>
/// <param name="IsLeader">Whether this node runs the jobs.</param>
public sealed record HubNode(string Address, ImmutableArray<string> Roles, string Status, bool IsLeader)
{
    /// <summary>The node's name in the members file. All nodes of the hub share one.</summary>
    public string Name { get; init; } = "";

    /// <summary>Why the node is not ready. Only <see cref="OperatorHub.InspectNodes"/> fills this in.</summary>
    public ImmutableArray<Fault> Faults { get; init; } = [];

    /// <summary>Whether the node is up, and could lead the hub.</summary>
    public bool IsRunningSeedNode => Status == "up" && Roles.Contains(ClusterRole.Coordinating);

    /// <summary>The version of the node's software.</summary>
    public string Version { get; init; } = SoftwareVersion.Text;

    public string Host => Address[..Address.LastIndexOf(':')];
}
