using System.Collections.Immutable;
using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Privacy.Ledgers;
using FedActors.Core.Quantization;
using FedActors.Core.Steps;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Faults;
using FedActors.Hospital.Policy;
using FedActors.Hospital.Releases;
using FedActors.Hospital.Site;
using FedActors.Protocol.Buffers;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Hospital.Steps;

/// <summary>
/// A hospital's local computation in a round. It runs one <see cref="Step"/>, such as local training or a query, on the
/// hospital's patient data and returns the encoded update. With differential privacy, it charges the privacy ledger
/// before reading any data, and it enters every update in the release record before the update can leave. It blocks on
/// data access and disks, so its host gives it a dedicated thread and one task at a time.
/// </summary>
/// <param name="log">Writes a line to the hospital's own log.</param>
internal sealed class StepExecutor(HospitalSite site, Action<Effect.Log> log)
{
    /// <summary>Machine → executor. Answered by a <see cref="Result"/>.</summary>
    /// <param name="CancellationToken">Cancelled once nobody needs the update any more.</param>
    public sealed record RunStep(
        RoundOffer Offer, RoundTask Round, JobAuthorization Authorization, CancellationToken CancellationToken)
    {
        /// <summary>If true, the task gets all checks, but no update and no charge.</summary>
        public bool IsDryRun { get; init; }

        /// <summary>Whether the hospital has kept its vector from an earlier attempt. It is only recorded again.
        /// </summary>
        public bool HasVector { get; init; }

        /// <summary>If the task is cancelled from this time on, it has missed the round's deadline.</summary>
        public DateTimeOffset LateFrom { get; init; } = DateTimeOffset.MaxValue;

        /// <summary>Has the memory for the update.</summary>
        public JobBuffers Buffers { get => field ??= new(); init; }
    }

    /// <summary>Machine → executor. Free the job's patients and stop. Not answered.</summary>
    public sealed record CloseExecutor;

    /// <summary>Executor → machine. How training for a round ended.</summary>
    public abstract record Result(RunStep Task);

    /// <summary>
    /// The encoded update, which the machine now owns. Once the executor has read patients, this is the usual answer.
    /// So a problem with one patient's values shows only in the masked sum.
    /// </summary>
    /// <param name="Update">Null if the task <see cref="RunStep.HasVector"/>.</param>
    public sealed record Computed(RunStep Task, byte[]? Update) : Result(Task);

    /// <summary>Data, program and ledger allow the round that the offer asks about.</summary>
    public sealed record Prepared(RunStep Task) : Result(Task);

    /// <summary>The hospital's ledger does not allow the release. Nothing was computed.</summary>
    public sealed record PrivacyRefused(RunStep Task, PrivacyRefusal Reason) : Result(Task);

    /// <summary>The job has lost its approval while it waited. Nothing was computed.</summary>
    public sealed record Unapproved(RunStep Task, StudyProtocol.RequestVerdict Answer) : Result(Task);

    /// <summary>The hospital's data or programs do not fit the job. Nothing was computed.</summary>
    public sealed record Unfit(RunStep Task, Fault Fault) : Result(Task);

    /// <summary>A record of the hospital takes no entry, or has an open incident. No update may leave.</summary>
    public sealed record NotRecorded(RunStep Task, Fault Fault) : Result(Task);

    /// <summary>The round ended before the training finished.</summary>
    public sealed record Cancelled(RunStep Task) : Result(Task);

    /// <summary>An unexpected exception. No update may leave. If a job with differential privacy was reading
    /// patients, the study log has an incident now.</summary>
    /// <param name="Reason">Kind and place of the exception.</param>
    public sealed record StepFailed(RunStep Task, string Reason) : Result(Task);

    /// <summary>The job's script or network has failed. The hospital is absent from this round.</summary>
    public sealed record Failed(RunStep Task, Fault Fault) : Result(Task);

    private static readonly Fault GpuTooLate = new(HospitalFaults.GpuTooLate,
        "The hospital's GPU was not free until half of the round's deadline had passed. No privacy budget was spent.",
        "job.participation.deadline", "Increase the deadline, or wait until the other jobs on that GPU have ended.");

    private readonly HashSet<string> _loggedNotes = [];                         // logged for the open job
    private PatientGate? _gate;

    /// <summary>Whether the log gets a line for each charge.</summary>
    public bool IsVerbose { get; init; }

    /// <summary>Returns the receiver of a round's progress; null if there is none.</summary>
    public Func<RoundId, IProgress<StepProgress>?> Watch { get; init; } = _ => null;

    /// <summary>Checks the round, charges the ledger, makes the update and records it.</summary>
    public async ValueTask<Result> RunAsync(RunStep task)
    {
        if (task.CancellationToken.IsCancellationRequested)
            return new Cancelled(task);
        var readiness = await PrepareAsync(task);
        if (readiness.Fault is { } fault)
        {
            await CloseAsync();
            return new Unfit(task, fault);
        }
        // After the charge, a long wait for the GPU or a failed restart of the runner would be an incident.
        IDisposable? reservation = null;
        try
        {
            if (!task.HasVector && !task.IsDryRun)
                reservation = await _gate!.ReserveAsync(task.Round.Step.Sets, task.CancellationToken);
        }
        catch (OperationCanceledException)
        {
            return new Cancelled(task);
        }
        catch (FaultException e)
        {
            await CloseAsync();
            return new Unfit(task, e.Faults[0]);
        }
        using (reservation)
        {
            if (reservation is not null && task.Round.Step.Noise is not null && IsLate(task))
                return new Failed(task, GpuTooLate);
            return await CheckAndAnswerAsync(task, readiness);
        }
    }

    /// <summary>Frees the job's patients. The next task opens them again.</summary>
    public ValueTask CloseAsync()
    {
        var open = _gate;
        _gate = null;
        return open?.View.Data.CloseAsync() ?? ValueTask.CompletedTask;
    }

    private bool IsLate(RunStep task) => site.Privacy?.Clock.GetUtcNow() >= task.LateFrom;

    // The checks follow the wait for the GPU, because the records and the policy may change meanwhile.
    private async ValueTask<Result> CheckAndAnswerAsync(RunStep task, Readiness readiness)
    {
        // A round that cannot be recorded must cost no privacy budget.
        if (TryRecord(() => CheckRecords(task)) is { } unusable)
            return new NotRecorded(task, unusable);
        RoundPrivacy? privacy = null;
        if (task.Round.Step.Noise is not null)
        {
            var rules = ReadPrivacy();
            privacy = rules?.ForRound(site.Security.Key.Public);
            if (privacy is null)
                return new PrivacyRefused(task, rules?.Unavailable ?? new PrivacyRefusal.PolicyMissing());
            privacy = privacy with { RunsOnce = !rules!.AllowsRepeats };
        }
        if (task.IsDryRun)
            return CheckLedger(task, privacy);
        if (BeginJob(task) is { } objection)
            return new Unapproved(task, objection);
        if (privacy is not null)
            return await ChargeAndAnswerAsync(task, privacy);
        if (task.HasVector)
            return Release(task, update: null);
        return await AnswerAsync(task, _gate!.View.Data, readiness, noise: null);
    }

    private void CheckRecords(RunStep task)
    {
        site.ReleaseRecord?.RequireWritable();
        if (task.Round.Step.Noise is not null)
            site.Incidents?.RequireNoneOpen();
    }

    // The policy may have changed while the task waited.
    private HospitalPrivacyOptions? ReadPrivacy() => site.ReadPrivacy?.Invoke() ?? site.Privacy;

    // Binds the job to its plan and its snapshot, and takes its cost from the study. Returns the refusal, if any.
    private StudyProtocol.RequestVerdict? BeginJob(RunStep task)
    {
        if (site.Studies is not { } studies)
            return null;
        // An earlier task may have begun the job with another plan, after the agent had accepted this offer.
        var begunPlan = studies.StudyLog.Read().FindJob(task.Offer.Id.Job)?.Begun?.Plan;
        if (begunPlan == task.Round.Run.Hash)
            return null;
        StudyProtocol.RequestVerdict? answer = null;
        try
        {
            studies.StudyLog.Write(studyLog =>
            {
                var authorizer = new JobAuthorizer(studies.Reader, studyLog, site.GatherFacts());
                answer = authorizer.Evaluate(task.Offer.Id.Job, task.Round.Run.Hash);
                if (answer.Verdict != Verdict.Approved)
                    return null;
                if (studyLog.FindJob(task.Offer.Id.Job) is not { Begun: null } job)
                    return null;
                var begun = authorizer.CreateBegunEvent(job, task.Round.Run.Hash);
                if (begun.Snapshot == task.Authorization.Snapshot)
                    return begun;
                // The former snapshot may contain a patient who has just opted out.
                answer = new(job.Hash, Verdict.Pending, "This hospital is not ready yet.", JobFaults.ApprovalPending);
                return null;
            });
            return answer!.Verdict == Verdict.Approved ? null : answer;
        }
        catch (FaultException e)
        {
            Log(Severity.Error, "{Fault}", e.Faults[0]);
            return new(default, Verdict.Pending, "This hospital cannot write its study log.", e.Faults[0].Number);
        }
    }

    private Result CheckLedger(RunStep task, RoundPrivacy? privacy)
    {
        if (!task.Round.Charges(site.Hospital))
            return new Prepared(task);
        var refusal = privacy?.CheckCharge(task.Round.CreateChargeRequest(task.Offer.Id));
        return refusal is null ? new Prepared(task) : new PrivacyRefused(task, refusal);
    }

    // A refusal is not remembered: the hospital may have corrected its data before the next attempt.
    private async ValueTask<Readiness> PrepareAsync(RunStep task)
    {
        try
        {
            var snapshot = task.Authorization.Snapshot;
            if (_gate?.JobHash != task.Round.Run.Hash || _gate.Snapshot != snapshot)
            {
                await CloseAsync();
                _loggedNotes.Clear();
                var data = await site.Data.OpenAsync(site.Hospital, task.Round.Run, snapshot, default);
                _gate = new PatientGate(task.Round.Run.Hash, snapshot, new DataView(data));
            }

            return await PrepareStepAsync(_gate.View, task.Round.Step);
        }
        catch (FaultException e)
        {
            return new Readiness(e.Faults[0], 1);
        }
    }

    // All rounds of a training share one preparation. Data that are prepared for another model could reveal more.
    private async ValueTask<Readiness> PrepareStepAsync(DataView view, Step step)
    {
        var model = step.Model?.Description;
        if (model is not null && model == view.Model)
            return view.Readiness!;

        view.Readiness = await step.PrepareAsync(view.Data);
        view.Model = model;
        foreach (var note in view.Readiness.Notes.Where(_loggedNotes.Add))
            Log(Severity.Warning, "{Hospital} should check its data: {Note}", site.Hospital, note);
        return view.Readiness;
    }

    // Each new attempt at a round is charged again.
    private async ValueTask<Result> ChargeAndAnswerAsync(RunStep task, RoundPrivacy privacy)
    {
        if (!task.Round.Charges(site.Hospital))
            return await AnswerWithoutPatientsAsync(task, privacy.Noise);
        var request = task.Round.CreateChargeRequest(task.Offer.Id);
        if (!ChargeReceipt.TryCharge(privacy, request, out var receipt, out var refusal))
            return new PrivacyRefused(task, refusal);
        if (IsVerbose)
            LogCharge(task.Offer, receipt.Ledger);
        if (task.HasVector)
            return Release(task, update: null);
        return await AnswerPrivatelyAsync(task, receipt, privacy.Noise);
    }

    // The other hospitals' guarantee counts on this hospital's share of the noise.
    private async ValueTask<Result> AnswerWithoutPatientsAsync(RunStep task, NoiseSource noise)
    {
        if (task.HasVector)
            return Release(task, update: null);
        var nobody = _gate!.OpenEmpty(task.Round.Step.Sets);
        var readiness = await PrepareStepAsync(nobody, task.Round.Step);
        if (readiness.Fault is { } fault)
            return new Unfit(task, fault);
        return await AnswerAsync(task, nobody.Data, readiness, noise);
    }

    private async ValueTask<Result> AnswerPrivatelyAsync(RunStep task, ChargeReceipt receipt, NoiseSource noise)
    {
        IncidentRecorder.MonitoredDataAccess? reading = null;
        var recordFault =
            TryRecord(() => reading = site.Incidents?.Begin(task.Offer.Id, task.LateFrom, task.CancellationToken));
        if (recordFault is not null)
            return new NotRecorded(task, recordFault);
        try
        {
            var patients = _gate!.Open(receipt);
            var readiness = await PrepareStepAsync(patients, task.Round.Step);
            if (readiness.Fault is { } fault)
                throw new IncidentException($"The patients could not be prepared: {fault.Code}");
            return await AnswerAsync(task, patients.Data, readiness, noise);
        }
        // Nobody waits for this round, so nobody sees its failure.
        catch (Exception) when (task.CancellationToken.IsCancellationRequested)
        {
            return new Cancelled(task);
        }
        // A sum without all of this hospital's patients would exceed its bound. The message can quote a patient.
        catch (Exception e)
        {
            var cause = e is IncidentException ? e.Message : UnexpectedError.Locate(e);
            reading?.Fail(cause);
            return new StepFailed(task, cause);
        }
        finally
        {
            reading?.Dispose();
        }
    }

    private async ValueTask<Result> AnswerAsync(RunStep task, IJobData data, Readiness readiness, NoiseSource? noise)
    {
        var id = task.Offer.Id;
        var encoding = task.Round.Encoding;
        var input = new StepInput(site.Hospital, data, encoding, readiness.Patients)
        {
            Noise = noise,
            LocalState = noise is null ? new LocalStateFile(site, id.Job) : null,
            Progress = Watch(id),
        };

        var update = task.Buffers.Rent(encoding.Bytes);
        var allocated = GC.GetTotalAllocatedBytes();
        try
        {
            var outcome = await task.Round.Step.AnswerAsync(input, update, task.CancellationToken);
            if (outcome.HasFailed)
                LogFailure(id, outcome.Cause);
            if (outcome.IsSteered)
                ReportSteering(id);
            if (outcome.PatientFailure is { } failure)
                LogPatientFailure(id, failure);
            if (outcome.OutOfRangeTensor is { } tensor && _loggedNotes.Add(tensor))
                LogShortened(id, tensor);
        }
        catch (OperationCanceledException) when (noise is null || task.CancellationToken.IsCancellationRequested)
        {
            task.Buffers.Return(update);
            return new Cancelled(task);
        }
        catch (HospitalFailedException e) when (noise is null)
        {
            task.Buffers.Return(update);
            site.OnFailed(e.Faults[0]);
            return new Failed(task, e.Faults[0]);
        }
        // The noise sampler and the built-in trainers work on copies of the model.
        LargeObjectCollector.Collect(Math.Min(encoding.Bytes, GC.GetTotalAllocatedBytes() - allocated));
        return Release(task, update);
    }

    // Every update passes here before it leaves the hospital. So the release record misses none.
    private Result Release(RunStep task, byte[]? update)
    {
        if (TryRecord(() => site.ReleaseRecord?.Append(DescribeVector(task))) is { } fault)
        {
            task.Buffers.Return(update);
            return new NotRecorded(task, fault);
        }

        return new Computed(task, update);
    }

    // An entry names all other hospitals. A large simulation keeps no record, and must not pay for that.
    private ReleaseEntry DescribeVector(RunStep task) =>
        ReleaseEntry.DescribeVector(site.Hospital, task.Authorization, task.Offer, task.Round);

    // Returns the fault if a record cannot be read or written.
    private static Fault? TryRecord(Action record)
    {
        try
        {
            record();
            return null;
        }
        catch (FaultException e)
        {
            return e.Faults[0];
        }
    }

    private void Log(Severity severity, string template, params ImmutableArray<object?> values) =>
        log(new Effect.Log(severity, template, values));

    // Divergence is logged only at level Info. In a simulation, a thousand hospitals may diverge in every round, and
    // the simulation reports this itself.
    private void LogFailure(RoundId id, Exception? cause)
    {
        // The fault itself can quote a value of a patient.
        if (cause is FaultException known)
            Log(Severity.Error, "{Number}: training at {Hospital} for {RoundId} failed",
                known.Faults[0].Code, site.Hospital, id);
        else if (cause is not null)
            Log(Severity.Error, "{Number}: an exception stopped training at {Hospital} for {RoundId}: {Place}",
                InternalFaults.Unexpected.Code(), site.Hospital, id, UnexpectedError.Locate(cause));
        else if (IsVerbose)
            Log(Severity.Info,
                "{Number}: training at {Hospital} for {RoundId} produced NaN or infinity. Check the units of "
                    + "its inputs",
                JobFaults.NotFinite.Code(), site.Hospital, id);
    }

    private void ReportSteering(RoundId id)
    {
        Log(Severity.Warning, "{Number}: {Hospital} withheld its sums for {RoundId}, because its patients contradict "
            + "the coefficients of the fit", HospitalFaults.FitSteered.Code(), site.Hospital, id);
        site.Incidents?.ReportManipulatedFit(id);
    }

    private void LogPatientFailure(RoundId id, Exception failure)
    {
        var place = UnexpectedError.Locate(failure);
        if (_loggedNotes.Add(place))
            Log(Severity.Warning, "Some patients at {Hospital} contributed nothing to {RoundId}, because their "
                + "computation failed: {Place}", site.Hospital, id, place);
    }

    private void LogShortened(RoundId id, string tensor) => Log(Severity.Warning,
        "{Number}: {Hospital} scaled down its update for {RoundId}, because the tensor '{Tensor}' exceeded "
            + "job.secure-aggregation.range. The job has noise, so the researcher will not see this warning",
        JobFaults.UpdatesShortened.Code(), site.Hospital, id, UntrustedText.Sanitize(tensor));

    private void LogCharge(RoundOffer offer, PrivacyLedger ledger)
    {
        var limit = ReadPrivacy()!.Policy.Lifetime;
        var grant = ledger.Grants.Last(grant => grant.Job == offer.Id.Job);
        Log(Severity.Info, "{Hospital} charged {RoundId} to its privacy ledger. Units left in this job's budget: "
            + "{Left} of {Releases}. Epsilon spent by all jobs: {Spent} of {Limit}",
            site.Hospital, offer.Id, grant.RemainingReleases, grant.Terms.Releases,
            NumberText.RoundUp(ledger.Spent.Epsilon, 4),
            NumberText.Of(limit.Epsilon, 4));
    }
}
