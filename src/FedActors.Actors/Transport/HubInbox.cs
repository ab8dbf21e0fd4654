using System.Runtime.InteropServices;
using Akka.Actor;
using Akka.Event;
using FedActors.Actors.Site;
using FedActors.Actors.Storage;
using FedActors.Core.Aggregation;
using FedActors.Core.Faults;
using FedActors.Core.Identity;
using FedActors.Core.Rounds;
using FedActors.Core.Studies;
using static FedActors.Core.SecureAggregation.SecureAggregationProtocol;

namespace FedActors.Actors.Transport;

/// <summary>
/// Passes the hub's messages to a hospital's agent, and moves their files. It fetches a model before it passes on the
/// offer that needs the model. It is replaced when the hub restarts. Parent: the <see cref="HubConnection"/>.
/// Children: a relay for each of the hub's actors that asked something.
/// </summary>
internal sealed class HubInbox : ReceiveActor
{
    /// <summary>Connection ↔ inbox. A message of the hub, or the agent's answer.</summary>
    /// <param name="Conversation">Stands for the hub's actor that asked.</param>
    public sealed record Letter(long Conversation, IWireMessage Message) : INoSerializationVerificationNeeded;

    private const int Relays = 64;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    /// <param name="Result">A model, findings, or a message with its sum. Null if the file did not arrive.</param>
    private sealed record Fetched(CancellationTokenSource Fetch, object? Result, Exception? Failure)
        : INoSerializationVerificationNeeded;

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly IActorRef _connection = Context.Parent;
    private readonly HubConnection.Settings _settings;
    private readonly IActorRef _agent;
    private readonly ModelCache _models;
    private readonly string _downloads;
    private readonly Dictionary<long, IActorRef> _relays = [];
    private readonly Queue<Letter> _waiting = new();
    private CancellationTokenSource? _fetch;
    private CancellationTokenSource? _upload;

    /// <param name="downloads">The folder for an unfinished <see cref="Download"/>.</param>
    public HubInbox(HubConnection.Settings settings, IActorRef agent, ModelCache models, string downloads)
    {
        (_settings, _agent, _models, _downloads) = (settings, agent, models, downloads);
        Receive<Letter>(letter =>
        {
            _waiting.Enqueue(letter);
            PassOn();
        });
        Receive<Fetched>(OnFetched);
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
        while (_fetch is null && _waiting.TryPeek(out var next))
        {
            switch (next.Message)
            {
                case RoundProtocol.RoundOffered offer when !_models.TryGet(offer.Model, out _):
                    if (IsOver(offer))
                        break;
                    BeginFetch(offer.Model, bytes => GlobalModel.Unread(bytes, offer.Model));
                    return;
                case RoundProtocol.RoundOffered offer when _models.FindFindings(offer.Findings) is null:
                    if (IsOver(offer))
                        break;
                    BeginFetch(offer.Findings, bytes => Findings.Parse(bytes));
                    return;
                case RoundProtocol.SumPublished { Fetched: { } name } sum:
                    BeginFetch(name, bytes =>
                        sum with { Residues = ImmutableCollectionsMarshal.AsImmutableArray(bytes), Fetched = null });
                    return;
                case RoundProtocol.UploadRequested { File: { } file, Total: { } total } request:
                    BeginUpload(request, file, total, next.Conversation);
                    break;
                default:
                    _agent.Tell(next.Message, RelayOf(next.Conversation));
                    break;
            }
            _waiting.Dequeue();
        }
    }

    // The model of a round that is over would only delay the next round.
    private bool IsOver(IWireMessage message) => message is RoundProtocol.RoundOffered { Id: var id }
        && _waiting.Any(later => later.Message is RoundProtocol.RoundClosed closed && closed.Id == id
            || later.Message is RoundProtocol.RoundOffered next && next.Id != id);

    private void BeginFetch(Digest name, Func<byte[], object> complete)
    {
        var fetch = _fetch = new CancellationTokenSource();
        Task.Run(async () =>
        {
            var file = new Download(_downloads, name, _settings.Clock);
            try
            {
                await _settings.Hub.FetchAsync(file, fetch.Token);
            }
            catch (Exception e) when (e is HubException { IsFinal: true } or InvalidDataException)
            {
                // A hub that has just restarted offers no file yet. Its new session then cancels this wait, and the
                // download continues with its new offer.
                if (e is HubException { Fault.Number: FaultNumber.FileNotOffered })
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
        if (fetched.Result is GlobalModel model)
        {
            // The offer still waits, because its findings may be missing too.
            _models.Add(model);
            PassOn();
            return;
        }
        if (fetched.Result is Findings findings)
            _models.Add(findings);
        var (conversation, waiting) = _waiting.Dequeue();
        if (!isOver && (waiting is RoundProtocol.RoundOffered ? waiting : fetched.Result) is { } message)
            _agent.Tell(message, RelayOf(conversation));
        PassOn();
    }

    // The hub's last request counts, because the hub knows which bytes it has.
    private void BeginUpload(RoundProtocol.UploadRequested request, Digest file, long total, long conversation)
    {
        _upload?.Cancel();
        var upload = _upload = new CancellationTokenSource();
        Task.Run(async () =>
        {
            try
            {
                await _settings.Hub.SendAsync(file, request.FromOffset, total, PieceAt, upload.Token);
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

        async Task<ByteString> PieceAt(long offset, CancellationToken stop)
        {
            try
            {
                return await _agent.Ask<IFromHospital>(
                    request with { FromOffset = offset, Credit = 1 }, Patience, stop) switch
                {
                    MaskedChunk masked => masked.Bytes,
                    RoundProtocol.UpdateChunk plain => plain.Bytes,
                    var other =>
                        throw new InvalidOperationException($"{other.GetType().Name} is not a piece of an update."),
                };
            }
            catch (AskTimeoutException)
            {
                var lost = new Fault(FaultNumber.FileNotOffered, "The hospital does not have its update any more.",
                    $"{request.Id}", "Nothing. The hospital takes part in the next attempt.");
                // Tell the hub, or it waits until the round's deadline. A secure sum has a shorter deadline.
                if (request.Session is null)
                    _connection.Tell(new Letter(conversation, new RoundProtocol.Declined(
                        request.Id, _settings.Hospital, DropReason.Withdrew, $"{lost.Number.Code()}: {lost.What}")));
                throw new HubException(lost, isFinal: true);
            }
        }
    }

    private IActorRef RelayOf(long conversation)
    {
        if (_relays.TryGetValue(conversation, out var known))
            return known;
        if (_relays.Count >= Relays)
        {
            var oldest = _relays.Keys.Min();
            Context.Stop(_relays[oldest]);
            _relays.Remove(oldest);
        }
        return _relays[conversation] = Context.ActorOf(Props.Create<Relay>(_connection, conversation));
    }

    /// <summary>Represents one of the hub's actors at the hospital. Parent: the inbox. Children: none.</summary>
    private sealed class Relay : ReceiveActor
    {
        public Relay(IActorRef connection, long conversation)
        {
            Receive<RoundProtocol.UpdateChunk>(chunk => connection.Tell(new Letter(conversation, chunk.Announced())));
            Receive<IWireMessage>(message => connection.Tell(new Letter(conversation, message)));
        }
    }
}
