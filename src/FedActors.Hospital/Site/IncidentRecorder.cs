using System.Collections.Concurrent;
using System.Collections.Immutable;
using FedActors.Hospital.Approvals;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Machines;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hospital.Site;

//  The watch over a job with differential privacy, while it reads patients
//      Each error, crash and missed deadline in that time goes into the study log. IncidentLog counts them.
//  Crashes:  a marker file exists while the job reads. The node's next start finds it.
//  Failure: if the study log takes no entry, the marker stays, and no job with differential privacy reads until the
//            entry is written.
//  Proof:    ClippedSum.md

/// <summary>
/// Records failures in a node's differentially private jobs, and fits that appear to be manipulated. Thread-safe. Any
/// call may block on the disk.
/// </summary>
/// <param name="log">Writes a line to the hospital's own log.</param>
public sealed class IncidentRecorder(
    IStoredStudyLog studyLog, IJobStore store, TimeProvider clock, Action<Effect.Log> log)
{
    private readonly Lock _writeLock = new();
    private readonly ConcurrentQueue<StudyEvent.ReadingFailed> _unwrittenFailures = [];
    private readonly HashSet<string> _jobsReadingData = [];
    private readonly Stack<string> _obsoleteMarkers = [];
    private bool _hasFoundCrashes;
    private bool _isClosed;

    private DateTimeOffset Now => clock.GetUtcNow();

    /// <summary>Records the crash of the node's last run, if there was one. A fault goes to the log.</summary>
    public void Start()
    {
        foreach (var incident in studyLog.Read().Incidents.Open)
            log(new Effect.Log(Severity.Error, "{Fault}", [incident.ToFault()]));
        TrySave();
    }

    /// <summary>Call this before a charge.</summary>
    /// <exception cref="FaultException">An incident is open, or an earlier failure cannot be recorded.</exception>
    public void RequireNoneOpen()
    {
        Save();
        if (studyLog.Read().Incidents.Stopping is [var incident, ..])
            throw new FaultException(incident.ToFault());
    }

    /// <summary>A job is about to read patients. Dispose the answer when it has finished.</summary>
    /// <param name="lateFrom">A round that is cancelled from this time on has missed its deadline.</param>
    /// <exception cref="FaultException">The marker cannot be written, so the job must not read.</exception>
    public MonitoredDataAccess Begin(RoundId id, DateTimeOffset lateFrom, CancellationToken cancellationToken)
    {
        lock (_writeLock)
        {
            RequireNoneOpen();
            store.Write(id.Job, JobFileKind.Reading, EncodeMarker(id));
            _jobsReadingData.Add(id.Job);
        }
        return new MonitoredDataAccess(this, id, lateFrom, cancellationToken);
    }

    /// <summary>Makes a manipulated fit an incident, unless its job has an open one. A fault goes to the log, because
    /// the hub must see no difference.</summary>
    public void ReportManipulatedFit(RoundId id)
    {
        lock (_writeLock)
        {
            if (!studyLog.Read().Incidents.HasSteeredFit(id.Job)
                && !_unwrittenFailures.Any(other => other.Job == id.Job))
                Report(id, DataAccessFailure.SteeredFit);
            TrySave();
        }
    }

    /// <summary>The node stops as planned. That is no crash, and neither is what it does to open readings.</summary>
    public void Close()
    {
        lock (_writeLock)
        {
            foreach (var job in _jobsReadingData.ToArray())
                End(job);
            _isClosed = true;
        }
    }

    private void Report(RoundId id, DataAccessFailure kind, string cause = "") =>
        _unwrittenFailures.Enqueue(new StudyEvent.ReadingFailed(Now, id.Job, id.Round, kind, cause));

    private void End(string job)
    {
        lock (_writeLock)
        {
            _jobsReadingData.Remove(job);
            _obsoleteMarkers.Push(job);
            TrySave();
        }
    }

    private void TrySave()
    {
        try
        {
            Save();
        }
        catch (FaultException e)
        {
            log(new Effect.Log(
                Severity.Error, "No job with differential privacy can run until this is fixed: {Fault}",
                    [e.Faults[0]]));
        }
    }

    // Writes the pending failures, and only then deletes the marker files, so that a crash loses no failure.
    private void Save()
    {
        using var scope = _writeLock.EnterScope();
        if (_isClosed)
            return;
        if (!_hasFoundCrashes)
            FindCrashes();
        while (_unwrittenFailures.TryPeek(out var failure))
        {
            Write(failure);
            _unwrittenFailures.TryDequeue(out _);
        }
        while (_obsoleteMarkers.TryPeek(out var job))
        {
            store.Delete(job, JobFileKind.Reading);
            _obsoleteMarkers.Pop();
        }
    }

    // One crash counts once for a study, by its first marker. That marker is deleted last, so a second crash during
    // this cleanup finds the same entry again.
    private void FindCrashes()
    {
        var crashes = store.ListJobs().Select(ReadMarker).OfType<StudyEvent.ReadingFailed>().ToList();
        foreach (var crash in crashes.DistinctBy(crash => crash.GetStudy()))
            _unwrittenFailures.Enqueue(crash);
        foreach (var crash in crashes)
            _obsoleteMarkers.Push(crash.Job);
        _hasFoundCrashes = true;
    }

    private void Write(StudyEvent.ReadingFailed failure)
    {
        if (studyLog.Read().Incidents.Contains(failure))
            return;
        studyLog.Write(_ => failure);
        if (studyLog.Read().Incidents.All.Find(incident => incident.Failures.Contains(failure)) is { } raised)
            log(new Effect.Log(Severity.Error, "{Fault}", [raised.ToFault()]));
        else
            log(new Effect.Log(Severity.Warning, "{Failure} {Count} such interruptions in one study will stop all "
                + "jobs with differential privacy", [failure.Describe(), IncidentLog.InterruptionsPerIncident]));
    }

    private ImmutableArray<ReadOnlyMemory<byte>> EncodeMarker(RoundId id) =>
        [BitConverter.GetBytes(Now.UtcTicks), BitConverter.GetBytes(id.Round)];

    private StudyEvent.ReadingFailed? ReadMarker(string job) =>
        store.Read(job, JobFileKind.Reading, parts => DecodeMarker(job, parts));

    private static StudyEvent.ReadingFailed? DecodeMarker(string job, IReadOnlyList<byte[]> parts)
    {
        if (parts is not [{ Length: sizeof(long) } ticks, { Length: sizeof(int) } round])
            return null;
        var began = new DateTimeOffset(BitConverter.ToInt64(ticks), TimeSpan.Zero);
        return new StudyEvent.ReadingFailed(
            began, job, BitConverter.ToInt32(round), DataAccessFailure.Crash, Cause: "");
    }

    /// <summary>The time in which one round reads patients.</summary>
    public sealed class MonitoredDataAccess : IDisposable
    {
        private readonly IncidentRecorder _recorder;
        private readonly RoundId _id;
        private readonly DateTimeOffset _lateFrom;
        private readonly CancellationTokenRegistration _cancellation;

        internal MonitoredDataAccess(
            IncidentRecorder recorder, RoundId id, DateTimeOffset lateFrom, CancellationToken cancellationToken)
        {
            _recorder = recorder;
            _id = id;
            _lateFrom = lateFrom;
            _cancellation = cancellationToken.Register(OnCancelled);
        }

        /// <summary>Makes the end of this reading an incident.</summary>
        /// <param name="cause">For the data officer. It contains no value of a patient.</param>
        public void Fail(string cause) => _recorder.Report(_id, DataAccessFailure.Error, cause);

        /// <summary>Returns when the study log has this reading's failure, or has refused it.</summary>
        public void Dispose()
        {
            _cancellation.Dispose();
            _recorder.End(_id.Job);
        }

        // The job may hang, so the record must not wait for its end. And this thread must not wait for the disk.
        private void OnCancelled()
        {
            if (_recorder.Now < _lateFrom)
                return;
            _recorder.Report(_id, DataAccessFailure.MissedDeadline);
            _ = Task.Run(_recorder.TrySave);
        }
    }
}
