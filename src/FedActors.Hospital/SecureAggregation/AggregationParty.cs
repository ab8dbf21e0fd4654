using FedActors.Core.Quantization;
using FedActors.Core.Steps;
using FedActors.Hospital.Faults;
using FedActors.Hospital.Site;
using FedActors.Protocol.Buffers;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Payloads;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hospital.SecureAggregation;

/// <summary>
/// The client side of the round protocol and secure aggregation for one job. It exchanges keys, and replays the
/// aggregates from earlier rounds to derive the next step itself, so that it need not trust the hub. It then masks the
/// hospital's update, and finally signs the job's result. It never sees patient data. Its calls are slow and block on
/// the disk, so only the <see cref="AggregationWorker"/> makes them. Not thread-safe.
/// </summary>
/// <param name="buffers">The job's large arrays. The party shares them with the executor and the connection.</param>
internal sealed class AggregationParty(ISumProtection protection, JobBuffers buffers) : IDisposable
{
    private readonly JobReplay _replay = new(protection, buffers);
    private readonly ProgressReporter _reporter = new();
    private readonly HashSet<FaultNumber?> _loggedFaults = [];

    // The hub's request that waits for missing aggregates, or for the job's starting model.
    private Question? _pendingRequest;

    // The unmasked update, cached for another attempt of the same round.
    private CachedVector? _cachedUpdate;
    private Sent? _lastAnswer;
    private LeasedBuffer? _leasedUpload;

    // The iteration of the newest masked update. A guarded attempt uploads it in a later call.
    private int _maskedIteration;

    /// <summary>Handles a request, and adds the answers to the call's effects. It never throws.</summary>
    public void Handle(object request, AggregationContext context)
    {
        var question = FindQuestion(request, context);
        try
        {
            Dispatch(request, context);
        }
        catch (RoundRefusedException e)
        {
            Decline(question, e.Refusal, context);
        }
        catch (FaultException e)
        {
            var fault = e.Faults[0];
            Decline(question, RoundRefusal.Of(DropReason.Withdrew, fault.Number, fault.What), context);
        }
        // The hub's messages can cause any exception, and must not stop the hospital's other jobs.
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            context.Effects.Error("{Number}: an unexpected error stopped a step at {Hospital}: {Reason}",
                InternalFaults.Unexpected.Code(), context.Hospital, UnexpectedError.Locate(e));
            const string Detail = "An unexpected error occurred at the hospital. See the hospital's log.";
            Decline(question, new RoundRefusal(DropReason.Failed, Detail), context);
        }
    }

    public void Dispose()
    {
        protection.Dispose();
        _reporter.Dispose();
        ClearCachedUpdate();
        _lastAnswer = null;
        _leasedUpload = null;
        _replay.Forget();
        buffers.Clear();
    }

    // The question that a refusal answers; null if nobody waits.
    private Question? FindQuestion(object request, AggregationContext context) => request switch
    {
        RoundProtocol.Sums or RoundProtocol.StartSent => _pendingRequest,
        RoundProtocol.AttemptClosed or RoundProtocol.JobClosed => null,
        IRoundMessage message => new Question(message, context.Sender),
        AggregationRequest.Mask mask =>
            new Question(new RoundProtocol.Offered(mask.Offer, OfferStage.Usual), context.Sender),
        AggregationRequest.Repeat repeat =>
            new Question(new RoundProtocol.Offered(repeat.Offer, OfferStage.Usual), context.Sender),
        _ => null,
    };

    private void Dispatch(object request, AggregationContext context)
    {
        var isClosing = request is RoundProtocol.AttemptClosed or RoundProtocol.JobClosed;
        if (request is IRoundMessage && !isClosing)
            context.UseDisk(() => context.Site.RollbackDetector?.RequireCompared());
        switch (request)
        {
            case KeyProtocol.AnnouncementRequested requested:
                _replay.AcceptJobAnnouncement(requested, context);
                protection.HandleKeyMessage(requested, _replay.FindLastRound(context), context);
                break;
            case KeyProtocol.Members or KeyProtocol.AllKeys:
                protection.HandleKeyMessage((IRoundMessage)request, lastRound: 0, context);
                break;
            case RoundProtocol.Offered or ResultProtocol.ResultRequested or ResultProtocol.ResultOffered:
                Answer(new Question((IRoundMessage)request, context.Sender), context);
                break;
            case RoundProtocol.Sums sums when _pendingRequest is not null && _replay.Awaits(sums):
                ApplySums(sums, _pendingRequest, context);
                break;
            case RoundProtocol.StartSent start when _pendingRequest is not null && _replay.History is null:
                ApplyStart(start, _pendingRequest, context);
                break;
            case RoundProtocol.Inbox or RoundProtocol.Survivors or RoundProtocol.UnmaskRequest:
                Send(protection.Answer((IRoundMessage)request, context), context);
                break;
            case RoundProtocol.ModelRequested requested:
                var model = WarmStartResult.Pack(protection.RequireGeneration(requested.Generation, context), context);
                context.Reply(new RoundProtocol.ModelSent(requested.Id, context.Hospital, model));
                break;
            case ResultProtocol.ReleaseRequested requested:
                buffers.Clear();
                context.Reply(ResultSigner.Release(requested, context));
                break;
            case RoundProtocol.AttemptClosed closed:
                EndAttempt(closed.Id);
                break;
            case RoundProtocol.JobClosed closed:
                EndJob(closed, context);
                break;
            case AggregationRequest local:
                Dispatch(local, context);
                break;
        }
    }

    private void Dispatch(AggregationRequest request, AggregationContext context)
    {
        switch (request)
        {
            case AggregationRequest.Mask mask:
                Mask(mask, context);
                break;
            case AggregationRequest.Repeat repeat when _lastAnswer?.Offer == repeat.Offer.Hash:
                context.Reply(_lastAnswer.Answer);
                break;
            case AggregationRequest.Repeat:
                throw new RoundRefusedException(
                    DropReason.NeedsKeys, SumFaults.SecaggSecretsLost,
                    "The hospital no longer has its answer.");
            case AggregationRequest.Decline decline:
                EndAttempt(decline.Id);
                var refusal = decline.IsSealed ? EncryptReason(decline, context) : decline.Refusal;
                context.Reply(refusal.ToMessage(decline.Id, context.Hospital));
                break;
            case AggregationRequest.Store:
                _replay.Store(context);
                break;
            case AggregationRequest.CloseParty:
                Close(context);
                break;
        }
    }

    // Applies the aggregates of earlier rounds, or first requests their download. A file of an unexpected length is not
    // downloaded, and its aggregate then fails verification.
    private void ApplySums(RoundProtocol.Sums sums, Question waiting, AggregationContext context)
    {
        var payload = sums.GetPayload();
        var expectedLength = payload.IsInMemory ? null : _replay.GetSumLength(sums.Rounds[0]);
        if (expectedLength is { } length && length == payload.Length)
        {
            context.Effects.Send(context.Sender, new ExpectedFile(sums, length) { Buffers = buffers });
            return;
        }

        _replay.Update(sums, waiting.Message.Id.Round, context);
        Answer(waiting, context);
    }

    // Begins the replay from the job's starting model, or first requests its download.
    private void ApplyStart(RoundProtocol.StartSent start, Question waiting, AggregationContext context)
    {
        var key = protection.RequireGeneration(waiting.Generation, context);
        var payload = start.Start;
        var needsDownload = !payload.IsInMemory && _replay.ExpectsStart(payload, context);
        if (needsDownload)
        {
            context.Effects.Send(context.Sender, new ExpectedFile(start, (int)payload.Length));
            return;
        }

        _replay.Begin(payload, key, context);
        Answer(waiting, context);
    }

    // An offer or a request for the result needs the state after all earlier rounds. If the hospital lacks any of their
    // sums, it asks the hub for them, and the question waits.
    private void Answer(Question question, AggregationContext context)
    {
        var message = question.Message;
        var key = protection.RequireGeneration(question.Generation, context);
        _pendingRequest = null;
        RequireRecordCapacity(context);
        // End the previous attempt first, because the next aggregate reuses the buffer of its upload.
        if (_lastAnswer is not null && _lastAnswer.Answer.Id.IsBefore(message.Id))
            EndAttempt(_lastAnswer.Answer.Id);
        if (_replay.CatchUp(message, context) is { } request)
        {
            _pendingRequest = question;
            context.Effects.Send(question.Sender, request);
            return;
        }

        var history = _replay.History!;
        if (_cachedUpdate?.Round < history.NextRound)
            ClearCachedUpdate();
        if (message is RoundProtocol.Offered offered)
            DeriveStep(offered, history, question.Sender, context);
        else
            SignResult(question, history, key, context);
    }

    // Each request can add an entry to the release record. The count comes from the record and not from this party,
    // because the hub could reset a party's count by ending the party.
    private static void RequireRecordCapacity(AggregationContext context)
    {
        var last = context.UseDisk(() => context.Site.ReleaseRecord?.FindLast(context.JobName));
        if (last is { IsFull: true })
            throw new RoundRefusedException(DropReason.Refused, HospitalFaults.TooManyAttempts,
                $"The hub has repeated its questions so often that the job has {last.Entries} entries in this "
                    + "hospital's disclosure log.");
    }

    private void SignResult(Question question, JobHistory history, SecretKey key, AggregationContext context)
    {
        object answer = question.Message switch
        {
            ResultProtocol.ResultOffered { Result.Content.IsInMemory: false } named =>
                ResultSigner.ExpectDownload(named, history, key, context),
            ResultProtocol.ResultOffered offered =>
                ResultSigner.VerifyAndSign(
                    offered, history, key, protection.ChooseReleaseRule(history, context), context),
            var requested => ResultSigner.Propose(requested.Id, history, key, context),
        };
        context.Effects.Send(question.Sender, answer);
        if (_replay.HasHeads)
            context.Tell(new AggregationNotification.StorageDue());
    }

    private void DeriveStep(RoundProtocol.Offered offered, JobHistory history, Peer sender, AggregationContext context)
    {
        var offer = offered.Offer;
        if (history.NextStep is null)
            throw new RoundRefusedException(new RoundRefusal(DropReason.Done, "The job has no further aggregation."));
        if (_reporter.IsDue(offered, history, context) && IsUnreviewed(history, context))
            context.Effects.Send(
                sender, new RoundProtocol.Reported(offer.Id, _reporter.Report(offered, history, context)));
        _replay.RequireOpen(context);

        var round = history.PlanOfferedRound(offer);
        var step = round.Step;

        // With client sampling, the hub must have drawn the hospitals for this very step.
        var samplesHospitals = context.SignedJob.DrawsHospitals && step.FullWeight is not null;
        var draw = samplesHospitals ? step.Iteration : 0;
        if (offer.Draw != draw)
            throw new RoundRefusedException(
                new RoundRefusal(DropReason.OtherDraw, "The step needs different hospitals.") { Subject = draw });
        var last = _replay.ReadLastRelease(context);
        protection.RequireValidOffer(offer, round, last, context);
        if (last.Round == offer.Id.Round && ShouldCacheUpdate(context))
            _cachedUpdate ??= CachedVector.Read(context);
        var hasVector = _cachedUpdate?.Plan == history.GetSumShape(round).Plan;
        context.Tell(new AggregationNotification.StepDerived(offered, round, hasVector, sender));
    }

    private void Mask(AggregationRequest.Mask mask, AggregationContext context)
    {
        var history = _replay.History!;
        if (!ReferenceEquals(history.State, mask.Round.State))
        {
            buffers.Return(mask.Update);
            return;
        }

        _replay.ReturnFormerModel();
        ClearLastAnswer();
        var shape = history.GetSumShape(mask.Round);
        _replay.RecordRelease();
        _maskedIteration = mask.Round.Step.Iteration;
        var vector = mask.Update ?? _cachedUpdate!.Vector;
        if (ShouldCacheUpdate(context))
        {
            if (mask.Update is not null)
            {
                ClearCachedUpdate();
                _cachedUpdate = new CachedVector(history.NextRound, shape.Plan, vector);
            }

            // An external training program may compute a different update after a crash, so store this one. Its rounds
            // are long, so the write costs little.
            if (history.Run.Limits.StartsProcess)
                _cachedUpdate = _cachedUpdate!.Store(context);
            vector = CopyPadded(vector, shape.Bytes);
        }

        var answer = Send(protection.Mask(mask.Offer, shape, vector, context), context);
        if (protection.RepeatsAnswers)
            _lastAnswer = new Sent(mask.Offer.Hash, answer);
    }

    private byte[] CopyPadded(byte[] vector, int length)
    {
        var copy = buffers.Rent(length);
        vector.CopyTo(copy, 0);
        copy.AsSpan(vector.Length).Clear();
        return copy;
    }

    private RoundProtocol.Upload LeaseUploadBuffer(RoundProtocol.Upload upload)
    {
        var words = upload.Vector.Words;
        if (!words.IsLarge || !protection.RepeatsAnswers)
            return upload;
        _leasedUpload ??= new LeasedBuffer(words.Bytes, new BufferLease());
        var leasedPayload = new Payload.Leased(words.Length, words.Bytes, words.FileHash, _leasedUpload.Lease);
        return upload with { Vector = upload.Vector with { Words = leasedPayload } };
    }

    private IRoundAnswer Send(IRoundAnswer answer, AggregationContext context)
    {
        if (answer is RoundProtocol.Upload upload)
        {
            var leased = LeaseUploadBuffer(upload);
            answer = leased with { Iteration = _maskedIteration, Stored = _replay.Stored };
        }
        context.Reply(answer);
        if (answer is RoundProtocol.Upload && _replay.IsStorageDue)
            context.Tell(new AggregationNotification.StorageDue());
        return answer;
    }

    private RoundRefusal EncryptReason(AggregationRequest.Decline decline, AggregationContext context)
    {
        if (IsUnreviewed(_replay.History!, context))
            context.Reply(new RoundProtocol.Reported(decline.Id, _reporter.Explain(decline.Refusal, context)));
        return new RoundRefusal(decline.Refusal.Reason,
            "Its reason follows from the job's sums, so only the researchers can read it.", SumFaults.ReasonSealed);
    }

    private bool IsUnreviewed(JobHistory history, AggregationContext context) =>
        protection.ChooseReleaseRule(history, context).Reviewers.IsEmpty;

    private void Decline(Question? question, RoundRefusal refusal, AggregationContext context)
    {
        if (question is null)
            return;
        if (question == _pendingRequest)
            _pendingRequest = null;
        var id = question.Message.Id;
        var isRoutine = refusal.Reason is DropReason.Done or DropReason.OtherDraw or DropReason.NeedsKeys;
        if (!isRoutine && _loggedFaults.Add(refusal.Number))
            context.Effects.Warn("{Hospital} skipped {RoundId}: {Reason}", context.Hospital, id, refusal.Detail);
        context.Effects.Send(question.Sender, refusal.ToMessage(id, context.Hospital));
    }

    private void EndAttempt(RoundId id)
    {
        if (_pendingRequest?.Message.Id == id)
            _pendingRequest = null;
        if (_lastAnswer?.Answer.Id == id)
            ClearLastAnswer();
    }

    private void ClearLastAnswer()
    {
        _lastAnswer = null;
        protection.EndAttempt();
        if (_leasedUpload is not null && _leasedUpload.Lease.TryEnd())
            buffers.ReturnIfRented(_leasedUpload.Words.AsMemory());
        _leasedUpload = null;
    }

    private void ClearCachedUpdate()
    {
        buffers.Return(_cachedUpdate?.Vector);
        _cachedUpdate = null;
    }

    // With differential privacy, each attempt has a new update and a new charge.
    private bool ShouldCacheUpdate(AggregationContext context) =>
        !context.SignedJob.Outline.HasNoise && protection.RepeatsAnswers;

    // The hub can end a party in many ways. The kept update must survive each of them.
    private void Close(AggregationContext context)
    {
        var modelBytes = _replay.GetModelLength();
        try
        {
            _cachedUpdate?.Store(context);
        }
        finally
        {
            Dispose();
            LargeObjectCollector.Collect(modelBytes);
        }
    }

    private void EndJob(RoundProtocol.JobClosed closed, AggregationContext context)
    {
        // The keys must be deleted even if the disk is full.
        try
        {
            ClosedSubmissions.Add(closed, context);
        }
        finally
        {
            if (closed.IsFinal)
                DeleteFiles(context);
        }
    }

    private void DeleteFiles(AggregationContext context) => context.UseDisk(() =>
    {
        ClearCachedUpdate();
        context.Site.Store.Delete(context.JobName, JobFileKind.Vector);
        new LocalStateFile(context.Site, context.JobName).Delete();
        context.Site.Store.Delete(context.JobName, JobFileKind.State);
        context.Site.Store.Delete(context.JobName, JobFileKind.Keys);
        return true;
    });

    /// <summary>A message of the hub, and who waits for its answer.</summary>
    private sealed record Question(IRoundMessage Message, Peer Sender)
    {
        public Digest Generation => Message switch
        {
            RoundProtocol.Offered offered => offered.Offer.Generation,
            ResultProtocol.ResultRequested requested => requested.Generation,
            ResultProtocol.ResultOffered offered => offered.Generation,
            _ => default,
        };
    }

    /// <summary>The first answer of the newest attempt. A repeated offer gets the same bytes.</summary>
    private sealed record Sent(Digest Offer, IRoundAnswer Answer);

    /// <summary>The buffer of the newest upload, which the connection may still be reading.</summary>
    private sealed record LeasedBuffer(ByteString Words, BufferLease Lease);
}
