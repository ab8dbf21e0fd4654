using System.Collections.Immutable;
using FedActors.Core.Aggregation;
using FedActors.Core.Approvals;
using FedActors.Core.Faults;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Machines;
using FedActors.Core.Numerics;
using FedActors.Core.Privacy;
using FedActors.Core.Rounds;
using FedActors.Core.Studies;

namespace FedActors.Core.Hospital;

/// <summary>
/// Opens a hospital's patients for one job, and runs each <see cref="HospitalRound"/>. This class reads data and
/// charges the ledger, so its host gives it a thread of its own, and one task at a time.
/// </summary>
/// <param name="log">Writes a line to the hospital's own log.</param>
public sealed class JobTrainer(HospitalSite site, Action<Effect.Log> log)
{
    /// <summary>Machine → trainer. Answered by a <see cref="Result"/>. An offer that only asks gets all
    /// checks, but no update and no charge.</summary>
    /// <param name="Stop">Cancelled once nobody needs the update any more.</param>
    public sealed record Train(RoundProtocol.RoundOffered Offer, RoundTask Round, CancellationToken Stop)
    {
        /// <inheritdoc cref="Request.Permit"/>
        public Permit? Permit { get; init; }
    }

    /// <summary>Machine → trainer. Free the job's patients and stop. Not answered.</summary>
    public sealed record Close;

    /// <summary>Trainer → machine. How training for a round ended.</summary>
    public abstract record Result(RoundProtocol.RoundOffered Offer);

    /// <summary>
    /// The encoded update, which the machine now owns. Once the trainer has read patients, this is the only answer. So a
    /// problem with their values shows only in the masked sum.
    /// </summary>
    public sealed record Trained(RoundProtocol.RoundOffered Offer, byte[] Update) : Result(Offer);

    /// <summary>Data, program and ledger allow the round that the offer asks about.</summary>
    public sealed record Ready(RoundProtocol.RoundOffered Offer) : Result(Offer);

    /// <summary>The hospital's ledger does not allow the release. Nothing was computed.</summary>
    public sealed record Refused(RoundProtocol.RoundOffered Offer, PrivacyRefusal Reason) : Result(Offer);

    /// <summary>The job has lost its approval while it waited. Nothing was computed.</summary>
    public sealed record Unapproved(RoundProtocol.RoundOffered Offer, StudyProtocol.Answer Answer) : Result(Offer);

    /// <summary>The hospital's data or programs do not fit the job. Nothing was computed.</summary>
    public sealed record Unfit(RoundProtocol.RoundOffered Offer, Fault Fault) : Result(Offer);

    /// <summary>The hospital's own state of the round could not be written. No update may leave.</summary>
    public sealed record StateNotKept(RoundProtocol.RoundOffered Offer, string Reason) : Result(Offer);

    /// <summary>The release record takes no entry. No update may leave.</summary>
    public sealed record NotRecorded(RoundProtocol.RoundOffered Offer, Fault Fault) : Result(Offer);

    /// <summary>The round ended before the training finished.</summary>
    public sealed record Cancelled(RoundProtocol.RoundOffered Offer) : Result(Offer);

    /// <summary>An unexpected exception before any patient was read.</summary>
    /// <param name="Reason">Kind and place of the exception.</param>
    public sealed record Failed(RoundProtocol.RoundOffered Offer, string Reason) : Result(Offer);

    private readonly HashSet<string> _notes = [];                               // logged for the open job
    private OpenJob? _job;

    /// <summary>Whether the log gets a line for each charge.</summary>
    public bool IsVerbose { get; init; }

    /// <summary>Returns the receiver of a round's progress; null if there is none.</summary>
    public Func<RoundId, IProgress<TrainingProgress>?> Watch { get; init; } = _ => null;

    /// <summary>Checks the round, charges the ledger, makes the update and records it.</summary>
    public async ValueTask<Result> RunAsync(Train task)
    {
        if (task.Stop.IsCancellationRequested)
            return new Cancelled(task.Offer);
        var readiness = await PrepareAsync(task);
        if (readiness.Fault is { } fault)
        {
            await CloseAsync();
            return new Unfit(task.Offer, fault);
        }
        // A round that cannot be recorded must cost no privacy budget.
        if (TryRecord(releases => releases.Check()) is { } unusable)
            return new NotRecorded(task.Offer, unusable);
        RoundPrivacy? privacy = null;
        if (task.Round.Step.Plan.Privacy.Mode != PrivacyMode.Off)
        {
            var rules = ReadPrivacy();
            privacy = rules?.ForRound(site.Security?.Key.Public);
            if (privacy is null)
                return new Refused(task.Offer, rules?.Unavailable ?? new PrivacyRefusal.PolicyMissing());
            if (task.Permit is not null)
                privacy = privacy with { JobDelta = task.Offer.Plan.Privacy.Delta };
        }
        if (task.Offer.AsksOnly)
            return CheckLedger(task, privacy);
        if (BeginJob(task) is { } objection)
            return new Unapproved(task.Offer, objection);
        return await TrainAsync(task, readiness, privacy);
    }

    /// <summary>Frees the job's patients. The next task opens them again.</summary>
    public ValueTask CloseAsync()
    {
        var open = _job;
        _job = null;
        return open?.Data.CloseAsync() ?? ValueTask.CompletedTask;
    }

    // The policy may have changed while the task waited.
    private SitePrivacy? ReadPrivacy() => site.ReadPrivacy?.Invoke() ?? site.Privacy;

    // Binds the job to its plan and its snapshot, and takes its cost from the study. Returns the objection, if any.
    private StudyProtocol.Answer? BeginJob(Train task)
    {
        if (site.Studies is not { } studies)
            return null;
        // An earlier task may have begun the job with another plan, after the agent had accepted this offer.
        if (studies.Book.Read().FindJob(task.Offer.Id.Job)?.Begun?.Plan == task.Offer.PlanHash)
            return null;
        StudyProtocol.Answer? answer = null;
        try
        {
            studies.Book.Write(book =>
            {
                var judge = new StudyJudge(studies.Reader, book, site.GatherFacts());
                answer = judge.Judge(task.Offer);
                if (answer.Verdict != Verdict.Approved || book.FindJob(task.Offer.Id.Job) is not { Begun: null } job)
                    return null;
                // If the officer has just renewed the snapshot, this ends the job.
                return judge.Begin(job, task.Offer.PlanHash) with { Snapshot = task.Permit!.Snapshot };
            });
            return answer!.Verdict == Verdict.Approved ? null : answer;
        }
        catch (FaultException e)
        {
            Log(Severity.Error, "{Fault}", e.Faults[0]);
            return new(default, Verdict.Pending, "This hospital cannot write its book of studies.", e.Faults[0].Number);
        }
    }

    private Result CheckLedger(Train task, RoundPrivacy? privacy)
    {
        var refusal = privacy?.Compare(task.Offer, site.Hospital)
            ?? privacy?.Try(HospitalRound.Price(task.Round.Restate(task.Offer)));
        return refusal is null ? new Ready(task.Offer) : new Refused(task.Offer, refusal);
    }

    // A refusal is not remembered: the hospital may have corrected its data before the next attempt.
    private async ValueTask<Readiness> PrepareAsync(Train task)
    {
        try
        {
            var snapshot = task.Permit?.Snapshot ?? default;
            if (_job?.Hash != task.Offer.PlanHash || _job.Snapshot != snapshot)
            {
                await CloseAsync();
                _notes.Clear();
                if (PlanRules.FaultOf(task.Offer.Plan) is { } faulty)
                    return new Readiness(faulty, 1);
                _job = new OpenJob(
                    task.Offer.PlanHash, snapshot, await site.Data.OpenAsync(task.Offer.Plan, snapshot, default));
            }
            var readiness = task.Round.Step is SumStep sum
                ? _job.Data.Check(sum.Question)
                : await PrepareTrainerAsync(_job, task.Round.Step.Plan);
            foreach (var note in readiness.Notes.Where(_notes.Add))
                Log(Severity.Warning, "{Hospital} should check its data: {Note}", site.Hospital, note);
            return readiness;
        }
        catch (FaultException e)
        {
            return new Readiness(e.Faults[0], 1);
        }
    }

    // The ledger is charged for this plan. A trainer that is prepared for another one could reveal more.
    private async ValueTask<Readiness> PrepareTrainerAsync(OpenJob job, JobPlan plan)
    {
        if (job.Trainer is { } known && job.TrainedPlan == PlanHash.Of(plan))
            return known;
        if ((PlanRules.FaultOf(plan) ?? HospitalRound.Misfit(job.Data.Trainer, plan)) is { } misfit)
            return new Readiness(misfit, 1);
        var readiness = await job.Data.Trainer.PrepareAsync(plan, CancellationToken.None);
        _job = job with { TrainedPlan = PlanHash.Of(plan), Trainer = readiness };
        return readiness;
    }

    private async ValueTask<Result> TrainAsync(Train task, Readiness readiness, RoundPrivacy? privacy)
    {
        var id = task.Offer.Id;
        var step = task.Round.Step;
        var plan = step.Plan;
        var training = step.Plan.Training;
        if (training.Algorithm == Algorithm.Scaffold && task.Round.Model.StateLength != task.Round.Model.Length)
            throw new InvalidOperationException("The offered model lacks SCAFFOLD's control variate.");
        var (kept, own) = training.KeepsOwnState ? LoadOwnState(task) : (OwnState.Empty, []);
        var code = task.Round.Code;
        UpdateBuffers.Settle(task.Round.Model.Bytes);                           // the last round's model and sum
        var update = UpdateBuffers.Rent(HospitalRound.BytesOf(plan, code));
        var offer = task.Round.Restate(task.Offer);
        var round = new HospitalRound(
            site.Hospital, _job!.Data.Trainer, offer, task.Round.Model, code, readiness.Patients, privacy, own)
        {
            Charged = IsVerbose ? ledger => LogCharge(task.Offer, ledger) : null,
            Progress = Watch(id),
        };
        try
        {
            var outcome = step is SumStep sum
                ? await new HospitalAnswer(round, _job.Data, sum.Question.For(site.Hospital))
                    .MakeAsync(update, task.Stop)
                : await round.MakeUpdateAsync(update, task.Stop);
            if (outcome.Refusal is { } refusal)
            {
                UpdateBuffers.Return(update);
                return new Refused(task.Offer, refusal);
            }
            if (outcome.HasFailed)
                LogFailure(id, outcome.Cause);
            if (outcome.TensorBeyond is { } tensor && _notes.Add(tensor))
                LogShortened(id, tensor);
        }
        catch (OperationCanceledException)
        {
            UpdateBuffers.Return(update);
            return new Cancelled(task.Offer);
        }
        if (training.KeepsOwnState && SaveOwnState(task.Offer, kept.Trained(id.Round, own)) is { } failure)
        {
            UpdateBuffers.Return(update);
            return new StateNotKept(task.Offer, failure);
        }
        return Release(task, update);
    }

    // Every update passes here before it leaves the hospital. So the release record misses none.
    private Result Release(Train task, byte[] update)
    {
        var fault = TryRecord(
            releases => releases.Append(ReleaseEntry.DescribeVector(site.Hospital, task, update.Length)));
        if (fault is not null)
        {
            UpdateBuffers.Return(update);
            return new NotRecorded(task.Offer, fault);
        }
        UpdateBuffers.Settle(update.Length);
        return new Trained(task.Offer, update);
    }

    private Fault? TryRecord(Action<IReleaseRecord> use)
    {
        try
        {
            if (site.Releases is { } releases)
                use(releases);
            return null;
        }
        catch (FaultException e)
        {
            return e.Faults[0];
        }
    }

    // The hospital's own values as of the last round that counted, and the state that contains them.
    private (OwnState Kept, double[] Own) LoadOwnState(Train task)
    {
        var plan = task.Round.Step.Plan.Training;
        var layout = task.Round.Step.Plan.Model.Layout;
        var stored = site.Own!.Read(task.Offer.PlanHash) is { } bytes
            ? OwnState.FromBytes(bytes, plan.OwnLength(layout))
            : OwnState.Empty;
        var kept = (stored ?? OwnState.Empty).Settle(task.Offer.LastIncluded);
        if (kept.Round != task.Offer.LastIncluded)
            Log(Severity.Warning, "{Hospital} has lost its own state after round {Round}, and resets it",
                site.Hospital, task.Offer.LastIncluded);
        if (!kept.Kept.IsEmpty)
            return (kept, [.. kept.Kept]);
        var own = new double[plan.OwnLength(layout)];
        if (plan.Algorithm != Algorithm.Scaffold)
            LocalLayers.Read(UpdateLayout.For(task.Round.Step.Plan), task.Round.Model.ParameterBytes().Span, own);
        return (kept, own);
    }

    private string? SaveOwnState(RoundProtocol.RoundOffered offer, OwnState state)
    {
        try
        {
            site.Own!.Write(offer.PlanHash, state.ToBytes());
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return e.Message;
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
            Log(Severity.Error, "{Number}: the training of {Hospital} for {RoundId} failed",
                known.Faults[0].Code, site.Hospital, id);
        else if (cause is not null)
            Log(Severity.Error, "{Number}: an exception ended the training of {Hospital} for {RoundId}: {Place}",
                FaultNumber.Unexpected.Code(), site.Hospital, id, UnexpectedError.Locate(cause));
        else if (IsVerbose)
            Log(Severity.Info,
                "{Number}: the training of {Hospital} for {RoundId} gave NaN or infinity. Check its inputs' units",
                FaultNumber.NotFinite.Code(), site.Hospital, id);
    }

    private void LogShortened(RoundId id, string tensor) => Log(Severity.Warning,
        "{Number}: {Hospital} shortened its update for {RoundId}, because the tensor '{Tensor}' exceeded "
            + "job.secure-aggregation.range. The job has noise, so the hub does not get this warning",
        FaultNumber.UpdatesShortened.Code(), site.Hospital, id, PeerText.Safe(tensor));

    private void LogCharge(RoundProtocol.RoundOffered offer, PrivacyLedger ledger)
    {
        var limit = ReadPrivacy()!.Policy.Lifetime;
        var grant = ledger.Grants.Last(grant => grant.Job == offer.Id.Job);
        Log(Severity.Info, "{Hospital} charged {RoundId} to its privacy ledger. {Left} of {Releases} rounds of this "
            + "job are left. All jobs together have spent epsilon {Spent} of {Limit}",
            site.Hospital, offer.Id, grant.Left, grant.Terms.Releases, NumberText.Above(ledger.Spent.Epsilon, 4),
            NumberText.Of(limit.Epsilon, 4));
    }

    /// <param name="Trainer">The trainer's answer to <paramref name="TrainedPlan"/>; null before the training.</param>
    private sealed record OpenJob(
        Digest Hash, Digest Snapshot, IJobData Data, Digest TrainedPlan = default, Readiness? Trainer = null);
}
