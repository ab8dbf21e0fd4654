using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Hospital.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hospital.Sessions;

/// <summary>
/// The client side of the round protocol and of secure aggregation, for one job. It exchanges keys, and replays the
/// aggregates of earlier rounds to derive the next step itself, so that it need not trust the hub. It then masks the
/// hospital's update, and at the end signs the job's result. It sees no patient. Its calls take long and wait for the
/// disk, so only the <see cref="SessionWorker"/> makes them. Not thread-safe.
/// </summary>
/// <param name="buffers">The job's large arrays. The session shares them with the trainer and the connection.</param>
public sealed class JobSession(ISumProtection protection, JobBuffers buffers) : IDisposable
{
    private readonly JobReplay _replay = new(protection, buffers);
    private readonly ReaderMail _mail = new();
    private readonly HashSet<FaultNumber?> _logged = [];
    private Question? _waiting;                                                 // for sums, or for the job's start
    private KeptVector? _kept;                                                  // the update, for a further attempt
    private Sent? _sent;
    private LentWords? _lent;

    /// <summary>Handles a request, and adds the answers to the call's effects. It never throws.</summary>
    public void Handle(object request, SessionCall call)
    {
        var question = FindQuestion(request, call);
        try
        {
            Dispatch(request, call);
        }
        catch (ObjectionException e)
        {
            Decline(question, e.Objection, call);
        }
        catch (FaultException e)
        {
            var fault = e.Faults[0];
            Decline(question, Objection.Of(DropReason.Withdrew, fault.Number, fault.What), call);
        }
        // The hub's messages can cause any exception, and must not stop the hospital's other jobs.
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            call.Effects.Error("{Number}: an unexpected error stopped a step at {Hospital}: {Reason}",
                OwnFaults.Unexpected.Code(), call.Hospital, UnexpectedError.Locate(e));
            const string Detail = "An unexpected error occurred at the hospital. See the hospital's log.";
            Decline(question, new Objection(DropReason.Failed, Detail), call);
        }
    }

    public void Dispose()
    {
        protection.Dispose();
        _mail.Dispose();
        ForgetVector();
        _sent = null;
        _lent = null;
        _replay.Forget();
        buffers.Clear();
    }

    // The question that an objection answers; null if nobody waits.
    private Question? FindQuestion(object request, SessionCall call) => request switch
    {
        RoundProtocol.Sums or RoundProtocol.StartSent => _waiting,
        RoundProtocol.AttemptClosed or RoundProtocol.JobClosed => null,
        IRoundMessage message => new Question(message, call.Sender),
        SessionRequest.Mask mask => new Question(new RoundProtocol.Offered(mask.Offer, OfferStage.Usual), call.Sender),
        SessionRequest.Repeat again =>
            new Question(new RoundProtocol.Offered(again.Offer, OfferStage.Usual), call.Sender),
        _ => null,
    };

    private void Dispatch(object request, SessionCall call)
    {
        var isClosing = request is RoundProtocol.AttemptClosed or RoundProtocol.JobClosed;
        if (request is IRoundMessage && !isClosing)
            call.UseDisk(() => call.Site.Keeper?.RequireCompared());
        switch (request)
        {
            case KeyProtocol.HelloWanted wanted:
                _replay.Name(wanted, call);
                protection.Exchange(wanted, _replay.FindLastRound(call), call);
                break;
            case KeyProtocol.Members or KeyProtocol.AllKeys:
                protection.Exchange((IRoundMessage)request, lastRound: 0, call);
                break;
            case RoundProtocol.Offered or ResultProtocol.ResultWanted or ResultProtocol.ResultOffered:
                Answer(new Question((IRoundMessage)request, call.Sender), call);
                break;
            case RoundProtocol.Sums sums when _waiting is not null && _replay.Awaits(sums):
                ApplySums(sums, _waiting, call);
                break;
            case RoundProtocol.StartSent start when _waiting is not null && _replay.History is null:
                ApplyStart(start, _waiting, call);
                break;
            case RoundProtocol.Inbox or RoundProtocol.Survivors or RoundProtocol.UnmaskRequest:
                Send(protection.Answer((IRoundMessage)request, call), call);
                break;
            case RoundProtocol.ModelWanted wanted:
                var model = EarlierResult.Pack(protection.RequireGeneration(wanted.Generation, call), call);
                call.Reply(new RoundProtocol.ModelSent(wanted.Id, call.Hospital, model));
                break;
            case ResultProtocol.ReleaseWanted wanted:
                buffers.Clear();
                call.Reply(ResultSigner.Release(wanted, call));
                break;
            case RoundProtocol.AttemptClosed closed:
                EndAttempt(closed.Id);
                break;
            case RoundProtocol.JobClosed closed:
                EndJob(closed, call);
                break;
            case SessionRequest own:
                Dispatch(own, call);
                break;
        }
    }

    private void Dispatch(SessionRequest request, SessionCall call)
    {
        switch (request)
        {
            case SessionRequest.Mask mask:
                Mask(mask, call);
                break;
            case SessionRequest.Repeat again when _sent?.Offer == again.Offer.Hash:
                call.Reply(_sent.Answer);
                break;
            case SessionRequest.Repeat:
                throw new ObjectionException(
                    DropReason.NeedsKeys, SumFaults.SecaggSecretsLost,
                    "The hospital does not have its answer any more.");
            case SessionRequest.Decline decline:
                EndAttempt(decline.Id);
                var objection = decline.IsSealed ? EncryptReason(decline, call) : decline.Objection;
                call.Reply(objection.ToMessage(decline.Id, call.Hospital));
                break;
            case SessionRequest.Store:
                _replay.Store(call);
                break;
            case SessionRequest.CloseSession:
                Close(call);
                break;
        }
    }

    // A file with another length is not fetched. Its sum then fails the check.
    private void ApplySums(RoundProtocol.Sums sums, Question waiting, SessionCall call)
    {
        if (sums.GetPayload() is { IsInMemory: false } file && _replay.MeasureSum(sums.Rounds[0]) is { } length
            && length == file.Length)
        {
            call.Effects.Send(call.Sender, new ExpectedFile(sums, length) { Buffers = buffers });
            return;
        }

        _replay.Update(sums, waiting.Message.Id.Round, call);
        Answer(waiting, call);
    }

    private void ApplyStart(RoundProtocol.StartSent start, Question waiting, SessionCall call)
    {
        var key = protection.RequireGeneration(waiting.Generation, call);
        if (!start.Start.IsInMemory && _replay.ExpectsStart(start.Start, call))
        {
            call.Effects.Send(call.Sender, new ExpectedFile(start, (int)start.Start.Length));
            return;
        }

        _replay.Begin(start.Start, key, call);
        Answer(waiting, call);
    }

    // An offer or a request for the result needs the state after all earlier rounds. If the hospital lacks any of their
    // sums, it asks the hub for them, and the question waits.
    private void Answer(Question question, SessionCall call)
    {
        var message = question.Message;
        var key = protection.RequireGeneration(question.Generation, call);
        _waiting = null;
        RequireRoomInRecord(call);
        // The sum that comes now uses the memory of the last upload.
        if (_sent is not null && _sent.Answer.Id.IsBefore(message.Id))
            EndAttempt(_sent.Answer.Id);
        if (_replay.Reach(message, call) is { } request)
        {
            _waiting = question;
            call.Effects.Send(question.Sender, request);
            return;
        }

        var history = _replay.History!;
        if (_kept?.Round < history.NextRound)
            ForgetVector();
        if (message is RoundProtocol.Offered offered)
            DeriveStep(offered, history, question.Sender, call);
        else
            SignResult(question, history, key, call);
    }

    // Each question can add an entry. The record itself counts them, because the hub can end a session.
    private static void RequireRoomInRecord(SessionCall call)
    {
        if (call.UseDisk(() => call.Site.Releases?.FindLast(call.JobName)) is { IsFull: true } last)
            throw new ObjectionException(DropReason.Refused, HospitalFaults.TooManyAttempts,
                $"The hub has repeated its questions so often that the job has {last.Entries} entries in this "
                    + "hospital's release record.");
    }

    private void SignResult(Question question, JobHistory history, SecretKey key, SessionCall call)
    {
        object answer = question.Message switch
        {
            ResultProtocol.ResultOffered { Result.Content.IsInMemory: false } named =>
                ResultSigner.Expect(named, history, key, call),
            ResultProtocol.ResultOffered offered =>
                ResultSigner.Judge(offered, history, key, protection.ChooseReleaseRule(history, call), call),
            var wanted => ResultSigner.Propose(wanted.Id, history, key, call),
        };
        call.Effects.Send(question.Sender, answer);
        if (_replay.HasHeads)
            call.Tell(new SessionNews.StorageDue());
    }

    private void DeriveStep(RoundProtocol.Offered offered, JobHistory history, Peer sender, SessionCall call)
    {
        var offer = offered.Offer;
        if (history.NextStep is not { } step)
            throw new ObjectionException(new Objection(DropReason.Done, "The job has no further round."));
        if (_mail.IsDue(offered, history, call) && IsUnreviewed(history, call))
            call.Effects.Send(sender, new RoundProtocol.Reported(offer.Id, _mail.Report(offered, history, call)));
        _replay.RequireOpen(call);

        // With client sampling, the hub must have drawn the hospitals for this very step.
        var samplesHospitals = call.Job.DrawsHospitals && step.FullWeight is not null;
        var draw = samplesHospitals ? step.Iteration : 0;
        if (offer.Draw != draw)
            throw new ObjectionException(
                new Objection(DropReason.OtherDraw, "The step needs other hospitals.") { Subject = draw });
        var round = history.Plan(offer.Participants);
        var last = _replay.ReadLastRelease(call);
        protection.Check(offer, round, last, call);
        if (last.Round == offer.Id.Round && KeepsVector(call))
            _kept ??= KeptVector.Read(call);
        var hasVector = _kept?.Plan == history.Describe(round).Plan;
        call.Tell(new SessionNews.StepDerived(offered, round, hasVector, sender));
    }

    private void Mask(SessionRequest.Mask mask, SessionCall call)
    {
        var history = _replay.History!;
        if (!ReferenceEquals(history.State, mask.Round.State))
        {
            buffers.Return(mask.Update);
            return;
        }

        _replay.ReturnFormerModel();
        ForgetAnswer();
        var shape = history.Describe(mask.Round);
        _replay.NoteRelease();
        var vector = mask.Update ?? _kept!.Vector;
        if (KeepsVector(call))
        {
            if (mask.Update is not null)
            {
                ForgetVector();
                _kept = new KeptVector(history.NextRound, shape.Plan, vector);
            }

            // After a crash, a program could compute another vector. Its rounds are long, so the write costs little.
            if (history.Run.Limits.StartsProcess)
                _kept = _kept!.Store(call);
            vector = CopyPadded(vector, shape.Bytes);
        }

        var answer = Send(protection.Mask(mask.Offer, shape, vector, call), call);
        if (protection.RepeatsAnswers)
            _sent = new Sent(mask.Offer.Hash, answer);
    }

    private byte[] CopyPadded(byte[] vector, int length)
    {
        var copy = buffers.Rent(length);
        vector.CopyTo(copy, 0);
        copy.AsSpan(vector.Length).Clear();
        return copy;
    }

    private RoundProtocol.Upload Lend(RoundProtocol.Upload upload)
    {
        var words = upload.Vector.Words;
        if (!words.IsLarge || !protection.RepeatsAnswers)
            return upload;
        _lent ??= new LentWords(words.Bytes, new Loan());
        var lent = new Payload.Lent(words.Length, words.Bytes, words.File, _lent.Loan);
        return upload with { Vector = upload.Vector with { Words = lent } };
    }

    private IRoundAnswer Send(IRoundAnswer answer, SessionCall call)
    {
        if (answer is RoundProtocol.Upload upload)
            answer = Lend(upload) with { Iteration = _replay.History!.NextStep!.Iteration, Stored = _replay.Stored };
        call.Reply(answer);
        if (answer is RoundProtocol.Upload && _replay.IsStorageDue)
            call.Tell(new SessionNews.StorageDue());
        return answer;
    }

    private Objection EncryptReason(SessionRequest.Decline decline, SessionCall call)
    {
        if (IsUnreviewed(_replay.History!, call))
            call.Reply(new RoundProtocol.Reported(decline.Id, _mail.Explain(decline.Objection, call)));
        return new Objection(decline.Objection.Reason,
            "Its reason follows from the job's sums, so only the researchers can read it.", SumFaults.ReasonSealed);
    }

    private bool IsUnreviewed(JobHistory history, SessionCall call) =>
        protection.ChooseReleaseRule(history, call).Reviewers.IsEmpty;

    private void Decline(Question? question, Objection objection, SessionCall call)
    {
        if (question is null)
            return;
        if (question == _waiting)
            _waiting = null;
        var id = question.Message.Id;
        var isRoutine = objection.Reason is DropReason.Done or DropReason.OtherDraw or DropReason.NeedsKeys;
        if (!isRoutine && _logged.Add(objection.Number))
            call.Effects.Warn("{Hospital} leaves {RoundId} out: {Reason}", call.Hospital, id, objection.Detail);
        call.Effects.Send(question.Sender, objection.ToMessage(id, call.Hospital));
    }

    private void EndAttempt(RoundId id)
    {
        if (_waiting?.Message.Id == id)
            _waiting = null;
        if (_sent?.Answer.Id == id)
            ForgetAnswer();
    }

    private void ForgetAnswer()
    {
        _sent = null;
        protection.EndAttempt();
        if (_lent is not null && _lent.Loan.TryEnd())
            buffers.ReturnIfRented(_lent.Words.AsMemory());
        _lent = null;
    }

    private void ForgetVector()
    {
        buffers.Return(_kept?.Vector);
        _kept = null;
    }

    // With differential privacy, each attempt has a new update and a new charge.
    private bool KeepsVector(SessionCall call) => !call.Job.Outline.HasNoise && protection.RepeatsAnswers;

    // The hub can end a session in many ways. The kept update must survive each of them.
    private void Close(SessionCall call)
    {
        var modelBytes = _replay.MeasureModel();
        try
        {
            _kept?.Store(call);
        }
        finally
        {
            Dispose();
            LargeGarbage.Collect(modelBytes);
        }
    }

    private void EndJob(RoundProtocol.JobClosed closed, SessionCall call)
    {
        // The keys must be deleted even if the disk is full.
        try
        {
            ClosedSubmissions.Add(closed, call);
        }
        finally
        {
            if (closed.IsFinal)
                DeleteFiles(call);
        }
    }

    private void DeleteFiles(SessionCall call) => call.UseDisk(() =>
    {
        ForgetVector();
        call.Site.Store.Delete(call.JobName, KeptFile.Vector);
        call.Site.Store.Delete(call.JobName, KeptFile.State);
        call.Site.Store.Delete(call.JobName, KeptFile.Keys);
        return true;
    });

    /// <summary>A message of the hub, and who waits for its answer.</summary>
    private sealed record Question(IRoundMessage Message, Peer Sender)
    {
        public Digest Generation => Message switch
        {
            RoundProtocol.Offered offered => offered.Offer.Generation,
            ResultProtocol.ResultWanted wanted => wanted.Generation,
            ResultProtocol.ResultOffered offered => offered.Generation,
            _ => default,
        };
    }

    /// <summary>The first answer of the newest attempt. A repeated offer gets the same bytes.</summary>
    private sealed record Sent(Digest Offer, IRoundAnswer Answer);

    /// <summary>The words of the newest upload, which the connection may still read.</summary>
    private sealed record LentWords(ByteString Words, Loan Loan);
}
