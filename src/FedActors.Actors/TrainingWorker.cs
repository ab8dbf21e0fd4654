using Akka.Actor;
using Akka.Event;
using FedActors.Actors.Site;
using FedActors.Actors.Storage;
using FedActors.Core.Aggregation;
using FedActors.Core.Faults;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Numerics;
using FedActors.Core.Privacy;
using FedActors.Core.Rounds;
using FedActors.Core.Studies;

namespace FedActors.Actors;

/// <summary>
/// Runs each <see cref="HospitalRound"/> on threads of its own. Parent: HospitalAgent. Children: none.
/// </summary>
public sealed class TrainingWorker : ReceiveActor
{
    /// <summary>Agent → worker. Answered by a <see cref="Result"/>.</summary>
    /// <param name="Stop">Cancelled once nobody needs the update any more.</param>
    public sealed record Train(RoundProtocol.RoundOffered Offer, RoundTask Round, CancellationToken Stop)
        : INoSerializationVerificationNeeded;

    /// <summary>Agent → worker. Write the declined plan into a file. The hub completes some plans, so the data
    /// officer cannot get their hashes from a job file. Not answered.</summary>
    public sealed record KeepForApproval(RoundProtocol.RoundOffered Offer) : INoSerializationVerificationNeeded;

    /// <summary>Worker → agent. How training for a round ended.</summary>
    public abstract record Result(RoundProtocol.RoundOffered Offer) : INoSerializationVerificationNeeded;

    /// <summary>
    /// The encoded update, which the agent now owns. Once the trainer has read patients, this is the only answer. So a
    /// problem with their values shows only in the masked sum.
    /// </summary>
    public sealed record Trained(RoundProtocol.RoundOffered Offer, byte[] Update) : Result(Offer);

    /// <summary>The hospital's ledger does not allow the release. Nothing was computed.</summary>
    public sealed record Refused(RoundProtocol.RoundOffered Offer, PrivacyRefusal Reason) : Result(Offer);

    /// <summary>The hospital's data or programs do not fit the job. Nothing was computed.</summary>
    public sealed record Unfit(RoundProtocol.RoundOffered Offer, Fault Fault) : Result(Offer);

    /// <summary>The hospital's own state of the round could not be written. No update may leave.</summary>
    public sealed record StateNotKept(RoundProtocol.RoundOffered Offer, string Reason) : Result(Offer);

    /// <summary>The round ended before the training finished.</summary>
    public sealed record Cancelled(RoundProtocol.RoundOffered Offer) : Result(Offer);

    /// <summary>An unforeseen exception before patients were looked at.</summary>
    /// <param name="Reason">Kind and place of the exception.</param>
    public sealed record Failed(RoundProtocol.RoundOffered Offer, string Reason) : Result(Offer);

    private static readonly TimeSpan ProgressEvery = TimeSpan.FromSeconds(30);

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly HospitalSite _site;
    private readonly HashSet<string> _notes = [];                               // logged for the open job
    private OpenJob? _job;
    private Digest? _declined;                                                  // the plan in the data officer's file

    public TrainingWorker(HospitalSite site)
    {
        _site = site;
        Receive<Train>(task => Answer(TrainAsync(task)));
        Receive<KeepForApproval>(task => WriteDeclined(task.Offer));
    }

    public static Props Props(HospitalSite site) =>
        Akka.Actor.Props.Create<TrainingWorker>(site).WithDispatcher("fedactors.training-dispatcher");

    // Reply, or the agent waits forever.
    protected override void PreRestart(Exception reason, object message)
    {
        if (message is Train { Offer: var offer })
            Sender.Tell(new Failed(offer, Unforeseen.PlaceOf(reason)));
        base.PreRestart(reason, message);
    }

    // A trainer in this process has finished when the call returns, so reply at once. A trainer in another process is
    // still working. Await its result without blocking a thread.
    private void Answer<T>(ValueTask<T> work)
    {
        if (work.IsCompletedSuccessfully)
            Sender.Tell(work.Result);
        else
            RunTask(async () => Sender.Tell(await work));
    }

    // A refusal is not remembered: the hospital may have corrected its data before the next attempt.
    private async ValueTask<Readiness> PrepareAsync(Train task)
    {
        try
        {
            if (_job?.Hash != task.Offer.PlanHash)
            {
                _job = null;
                _notes.Clear();
                if (PlanRules.FaultOf(task.Offer.Plan) is { } faulty)
                    return new Readiness(faulty, 1);
                _job = new OpenJob(task.Offer.PlanHash, await _site.Data.OpenAsync(task.Offer.Plan, default));
            }
            var readiness = task.Round.Step is SumStep sum
                ? _job.Data.Check(sum.Question)
                : await PrepareTrainerAsync(_job, task.Round.Step.Plan);
            foreach (var note in readiness.Notes.Where(_notes.Add))
                _log.Warning("{Hospital} should check its data: {Note}", _site.Hospital, note);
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

    private async ValueTask<Result> TrainAsync(Train task)
    {
        var (id, step) = (task.Offer.Id, task.Round.Step);
        var (plan, training) = (step.Plan, step.Plan.Training);
        if (task.Stop.IsCancellationRequested)
            return new Cancelled(task.Offer);
        var readiness = await PrepareAsync(task);
        if (readiness.Fault is { } fault)
        {
            _job = null;
            return new Unfit(task.Offer, fault);
        }
        if (training.Algorithm == Algorithm.Scaffold && task.Round.Model.StateLength != task.Round.Model.Length)
            throw new InvalidOperationException("The offered model lacks SCAFFOLD's control variate.");
        var privacy = plan.Privacy.Mode == PrivacyMode.Off ? null : _site.Privacy?.ForRound(_site.Security?.Key.Public);
        if (plan.Privacy.Mode != PrivacyMode.Off && privacy is null)
            return new Refused(task.Offer, _site.Privacy?.Unavailable ?? new PrivacyRefusal.PolicyMissing());
        var (kept, own) = training.KeepsOwnState ? OwnFor(task) : (OwnState.Empty, []);
        var code = task.Round.Code;
        UpdateBuffers.Settle(task.Round.Model.Bytes);                           // the last round's model and sum
        var update = UpdateBuffers.Rent(HospitalRound.BytesOf(plan, code));
        // The ledger keeps one grant for each plan. So the training and a later sum each have their own.
        var offer = task.Offer with
        {
            Id = step is TrainingStep ? id with { Round = step.Iteration } : id,
            Plan = plan,
            PlanHash = PlanHash.Of(plan),
        };
        var round = new HospitalRound(
            _site.Hospital, _job!.Data.Trainer, offer, task.Round.Model, code, readiness.Patients, privacy, own)
        {
            Charged = _log.IsInfoEnabled ? ledger => LogCharge(task.Offer, ledger) : null,
            Progress = _log.IsInfoEnabled ? new ProgressLog(_log, _site.Hospital, id) : null,
        };
        try
        {
            var outcome = step is SumStep sum
                ? await new HospitalAnswer(round, _job.Data, sum.Question).MakeAsync(update, task.Stop)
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
        if (training.KeepsOwnState && Keep(task.Offer, kept.Trained(id.Round, own)) is { } failure)
        {
            UpdateBuffers.Return(update);
            return new StateNotKept(task.Offer, failure);
        }
        UpdateBuffers.Settle(update.Length);
        return new Trained(task.Offer, update);
    }

    // The hospital's own values as of the last round that counted, and the state that contains them.
    private (OwnState Kept, double[] Own) OwnFor(Train task)
    {
        var (plan, layout) = (task.Round.Step.Plan.Training, task.Round.Step.Plan.Model.Layout);
        var stored = _site.Own!.Read(task.Offer.PlanHash) is { } bytes
            ? OwnState.FromBytes(bytes, plan.OwnLength(layout))
            : OwnState.Empty;
        var kept = (stored ?? OwnState.Empty).Settle(task.Offer.LastIncluded);
        if (kept.Round != task.Offer.LastIncluded)
            _log.Warning("{Hospital} has lost its own state after round {Round}, and resets it",
                _site.Hospital, task.Offer.LastIncluded);
        if (!kept.Kept.IsEmpty)
            return (kept, [.. kept.Kept]);
        var own = new double[plan.OwnLength(layout)];
        if (plan.Algorithm != Algorithm.Scaffold)
            LocalLayers.Read(UpdateLayout.For(task.Round.Step.Plan), task.Round.Model.ParameterBytes().Span, own);
        return (kept, own);
    }

    private string? Keep(RoundProtocol.RoundOffered offer, OwnState state)
    {
        try
        {
            _site.Own!.Write(offer.PlanHash, state.ToBytes());
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return e.Message;
        }
    }

    private void WriteDeclined(RoundProtocol.RoundOffered offer)
    {
        if (_site.DeclinedPlan is not { } file || _declined == offer.PlanHash && File.Exists(file))
            return;
        try
        {
            File.WriteAllLines(file, PlanFields.Lines(offer.Plan).Prepend($"plan hash {offer.PlanHash}"));
            _declined = offer.PlanHash;
            _log.Info("The data officer can read the plan of job {Job} in {File}", offer.Id.Job, file);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _log.Warning("The declined plan cannot be written: {Reason}", e.Message);
        }
    }

    // Divergence is logged only at level Info. In a simulation, a thousand hospitals may diverge in every round, and
    // the simulation reports this itself.
    private void LogFailure(RoundId id, Exception? cause)
    {
        // The fault itself can quote a value of a patient.
        if (cause is FaultException known)
            _log.Error("{Number}: the training of {Hospital} for {RoundId} failed",
                known.Faults[0].Code, _site.Hospital, id);
        else if (cause is not null)
            _log.Error("{Number}: an exception ended the training of {Hospital} for {RoundId}: {Place}",
                FaultNumber.Unexpected.Code(), _site.Hospital, id, Unforeseen.PlaceOf(cause));
        else if (_log.IsInfoEnabled)
            _log.Info(
                "{Number}: the training of {Hospital} for {RoundId} gave NaN or infinity. Check its inputs' units",
                FaultNumber.NotFinite.Code(), _site.Hospital, id);
    }

    private void LogShortened(RoundId id, string tensor) => _log.Warning(
        "{Number}: {Hospital} shortened its update for {RoundId}, because the tensor '{Tensor}' exceeded "
            + "job.secure-aggregation.range. The job has noise, so the hub does not get this warning",
        FaultNumber.UpdatesShortened.Code(), _site.Hospital, id, PeerText.Safe(tensor));

    private void LogCharge(RoundProtocol.RoundOffered offer, PrivacyLedger ledger)
    {
        var (limit, grant) = (_site.Privacy!.Policy.Lifetime, ledger.Grants.Last(grant => grant.Job == offer.Id.Job));
        _log.Info("{Hospital} charged {RoundId} to its privacy ledger. {Left} of {Releases} rounds of this job are "
            + "left. All jobs together have spent epsilon {Spent} of {Limit}",
            _site.Hospital, offer.Id, grant.Left, grant.Terms.Releases, NumberText.Above(ledger.Spent.Epsilon, 4),
            NumberText.Of(limit.Epsilon, 4));
        if (offer.Plan.Privacy.Declared)
            _log.Info("The epsilon of job {Job} is {Caveat}", offer.Id.Job, DpEvent.DeclaredGaussian.Caveat);
    }

    /// <param name="Trainer">The trainer's answer to <paramref name="TrainedPlan"/>; null before the training.</param>
    private sealed record OpenJob(Digest Hash, IJobData Data, Digest TrainedPlan = default, Readiness? Trainer = null);

    /// <summary>Tells the hospital's own log how far a long training is.</summary>
    private sealed class ProgressLog(ILoggingAdapter log, HospitalId hospital, RoundId id) : IProgress<TrainingProgress>
    {
        private readonly long _start = Environment.TickCount64;
        private long _next = Environment.TickCount64 + (long)ProgressEvery.TotalMilliseconds;

        public void Report(TrainingProgress value)
        {
            var now = Environment.TickCount64;
            if (now < _next || value.Done == 0)
                return;
            _next = now + (long)ProgressEvery.TotalMilliseconds;
            var left = TimeSpan.FromMilliseconds((double)(now - _start) / value.Done * (value.Total - value.Done));
            log.Info("{Hospital} trains {RoundId}: {Done} of {Total} steps are done, about {TimeLeft} are left",
                hospital, id, value.Done, value.Total, $"{left:hh\\:mm\\:ss}");
        }
    }
}
