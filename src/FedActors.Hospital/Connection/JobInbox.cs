using System.Runtime.InteropServices;
using Akka.Actor;
using Akka.Event;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Hospital.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Runtime.Transport;
using static FedActors.Hospital.Agent.HospitalMachine;
using static FedActors.Hospital.Connection.HubInbox;
using static FedActors.Protocol.SecureSum.SecureAggregationProtocol;

namespace FedActors.Hospital.Connection;

/// <summary>
/// Passes the hub's messages about one job to the hospital's agent, and moves their files. It fetches a model before it
/// passes on the offer that needs the model. Parent: the <see cref="HubInbox"/>. Children: none.
/// </summary>
internal sealed class JobInbox : ReceiveActor
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    // If the agent has not computed the next model by then, the hospital downloads it.
    private static readonly TimeSpan LongestComputation = TimeSpan.FromMinutes(5);

    /// <param name="Result">A part of a state, or a message with its sum. Null if the file did not arrive.</param>
    private sealed record Fetched(CancellationTokenSource Fetch, object? Result, Exception? Failure)
        : INoSerializationVerificationNeeded;

    private sealed record KeptWeights(GlobalModel Model);

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly IActorRef _inbox = Context.Parent;
    private readonly string _job;
    private readonly HubConnection.Settings _settings;
    private readonly IActorRef _agent;
    private readonly ModelCache _models;
    private readonly string _downloads;
    private readonly Queue<Letter> _waiting = new();
    private CancellationTokenSource? _fetch;
    private CancellationTokenSource? _upload;
    private bool _mayBeComputing;                                               // the agent got a sum
    private bool _isAwaitingAgent;
    private RoundId? _newestOffer;
    private long _letters;

    /// <param name="downloads">The folder for an unfinished <see cref="Download"/>.</param>
    public JobInbox(string job, HubConnection.Settings settings, IActorRef agent, ModelCache models, string downloads)
    {
        _job = job;
        _settings = settings;
        _agent = agent;
        _models = models;
        _downloads = downloads;
        Receive<Letter>(letter =>
        {
            _letters++;
            _waiting.Enqueue(letter);
            PassOn();
        });
        Receive<Fetched>(OnFetched);
        Receive<NextStateAwaited>(_ =>
        {
            _isAwaitingAgent = false;
            PassOn();
        });
    }

    protected override void PostStop()
    {
        _fetch?.Cancel();
        _upload?.Cancel();
    }

    // Passes messages on in their order. A model or a sum must be here first.
    private void PassOn()
    {
        if (_waiting.TryPeek(out var first) && IsOver(first.Message))
            _fetch?.Cancel();
        while (_fetch is null && !_isAwaitingAgent && _waiting.TryPeek(out var next))
        {
            if (next.Message is RoundProtocol.RoundOffered offered)
            {
                _newestOffer = offered.Id;
                _models.AddIfComputed(offered);
            }
            switch (next.Message)
            {
                case RoundProtocol.RoundOffered offer when !HasState(offer):
                    if (IsOver(offer))
                        break;
                    if (_mayBeComputing)
                        AwaitAgent();
                    else
                        FetchMissingPart(offer);
                    return;
                case RoundProtocol.SumPublished { Fetched: { } name } sum:
                    _mayBeComputing = true;
                    BeginFetch(name, $"the sum of {sum.Id}", bytes =>
                        sum with { Residues = ImmutableCollectionsMarshal.AsImmutableArray(bytes), Fetched = null });
                    return;
                case RoundProtocol.SumPublished:
                    _mayBeComputing = true;
                    _agent.Tell(next.Message, RelayOf(next.Conversation));
                    break;
                case RoundProtocol.UploadRequested { File: { } file, Total: { } total } request:
                    BeginUpload(request, file, total);
                    break;
                // Connections repeat messages. The job may have continued since.
                case RoundProtocol.JobClosed closed
                    when _waiting.Count == 1 && _newestOffer?.IsBefore(closed.Id) != false:
                    _agent.Tell(closed, RelayOf(next.Conversation));
                    _inbox.Tell(new Drained(_job, _letters));
                    break;
                default:
                    _agent.Tell(next.Message, RelayOf(next.Conversation));
                    break;
            }
            _waiting.Dequeue();
        }
    }

    // The hub may open the next round while the agent still computes its model. Waiting saves the download.
    private void AwaitAgent()
    {
        _mayBeComputing = false;
        _isAwaitingAgent = true;
        var awaited = new NextStateAwaited(_job);
        _agent.Ask<NextStateAwaited>(awaited, LongestComputation).PipeTo(Self, failure: _ => awaited);
    }

    private bool HasState(RoundProtocol.RoundOffered offer) =>
        _models.TryGet(offer.Model, out _) && _models.FindFindings(offer.Findings) is not null
        && _models.TryGet(_models.FindKeptHash(offer), out _);

    private void FetchMissingPart(RoundProtocol.RoundOffered offer)
    {
        var kept = _models.FindKeptHash(offer);
        if (!_models.TryGet(offer.Model, out _))
            BeginFetch(offer.Model, $"the model of {offer.Id}", bytes => GlobalModel.Unread(bytes, offer.Model));
        else if (_models.FindFindings(offer.Findings) is null)
            BeginFetch(offer.Findings, $"the findings of {offer.Id}", bytes => ParseFindings(offer, bytes));
        else
            BeginFetch(kept, "the best model so far", bytes => new KeptWeights(GlobalModel.Unread(bytes, kept)));
    }

    // Findings with another hash than the offer's would be downloaded again and again.
    private static Findings ParseFindings(RoundProtocol.RoundOffered offer, byte[] bytes)
    {
        var findings = Findings.Parse(bytes);
        if (findings.Hash != offer.Findings)
            throw new InvalidDataException("The findings are malformed.");
        return findings;
    }

    private TransferProgress LogProgress(string activity) =>
        new(activity, line => _log.Info("{Progress}", line), _settings.Clock);

    // The model of a round that is over would only delay the next round.
    private bool IsOver(IWireMessage message) => message is RoundProtocol.RoundOffered { Id: var id }
        && _waiting.Any(later => later.Message is RoundProtocol.RoundClosed closed && closed.Id == id
            || later.Message is RoundProtocol.JobClosed ended && id.IsBefore(ended.Id)
            || later.Message is RoundProtocol.RoundOffered next && next.Id != id);

    private void BeginFetch(Digest name, string what, Func<byte[], object> complete)
    {
        var fetch = _fetch = new CancellationTokenSource();
        Task.Run(async () =>
        {
            var progress = LogProgress($"Downloading {what}");
            var file = new Download(_downloads, name, _settings.Clock) { Progress = progress };
            try
            {
                await _settings.Hub.FetchAsync(file, fetch.Token);
            }
            catch (Exception e) when (e is HubException { IsFinal: true } or InvalidDataException)
            {
                // A hub that has just restarted offers no file yet. Its new session then cancels this wait, and the
                // download continues with its new offer.
                if (e is HubException { Fault.Number: var number } && number == HospitalFaults.FileNotOffered)
                    await Task.Delay(Patience, _settings.Clock, fetch.Token);
                file.End();
                throw;
            }
            return complete(file.End() ?? throw new InvalidDataException("The file arrived damaged."));
        }).PipeTo(Self,
            success: result => new Fetched(fetch, result, null), failure: e => new Fetched(fetch, null, e));
    }

    // Without its model, the agent declines the offer. Without a sum, it later asks other hospitals for the next model.
    private void OnFetched(Fetched fetched)
    {
        if (fetched.Fetch != _fetch)
            return;
        _fetch = null;
        var isOver = fetched.Failure is not null && fetched.Fetch.IsCancellationRequested;
        if (fetched.Failure is not null && !isOver)
            _log.Error("A file of the hub cannot be fetched: {Reason}", fetched.Failure.Message);
        // The offer still waits, because another part of its state may be missing too.
        if (TryAddPart(fetched.Result))
        {
            PassOn();
            return;
        }
        var (conversation, waiting) = _waiting.Dequeue();
        if (!isOver && (waiting is RoundProtocol.RoundOffered ? waiting : fetched.Result) is { } message)
            _agent.Tell(message, RelayOf(conversation));
        PassOn();
    }

    private bool TryAddPart(object? part)
    {
        switch (part)
        {
            case GlobalModel model:
                _models.Add(model);
                return true;
            case KeptWeights kept:
                _models.Keep(kept.Model);
                return true;
            case Findings findings:
                _models.Add(findings);
                return true;
            default:
                return false;
        }
    }

    // The hub's last request counts, because the hub knows which bytes it has.
    private void BeginUpload(RoundProtocol.UploadRequested request, Digest file, long total)
    {
        _upload?.Cancel();
        var upload = _upload = new CancellationTokenSource();
        var progress = LogProgress($"Uploading the update of {request.Id}");
        Task.Run(async () =>
        {
            try
            {
                await _settings.Hub.SendAsync(file, request.FromOffset, total, ReportPieceAt, upload.Token);
            }
            catch (OperationCanceledException) when (upload.IsCancellationRequested)
            {
                // The hub has requested another file, or requested this one again.
            }
            catch (HubException trouble)
            {
                _log.Warning("The update of {RoundId} did not reach the hub: {Fault}", request.Id, trouble.Fault);
            }
        });

        async Task<ByteString> ReportPieceAt(long offset, CancellationToken stop)
        {
            var piece = await PieceAt(offset, stop);
            progress.Report(offset + piece.Length, total);
            return piece;
        }

        async Task<ByteString> PieceAt(long offset, CancellationToken stop)
        {
            try
            {
                var wanted = request with { FromOffset = offset, Credit = 1 };
                return (await _agent.Ask<MaskedChunk>(wanted, Patience, stop)).Bytes;
            }
            catch (AskTimeoutException)
            {
                var lost = new Fault(HospitalFaults.FileNotOffered, "The hospital does not have its update any more.",
                    $"{request.Id}", "Nothing. The hospital takes part in the next attempt.");
                throw new HubException(lost, isFinal: true);
            }
        }
    }

    private IActorRef RelayOf(long conversation) => CreateRelay(_inbox, conversation);
}
