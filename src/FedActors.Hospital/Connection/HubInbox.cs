using Akka.Actor;
using Akka.Event;
using FedActors.Core.Quantization;
using FedActors.Hospital.Agent;
using FedActors.Hospital.Faults;
using FedActors.Hospital.Site;
using FedActors.Infrastructure.Logs;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Payloads;
using FedActors.Protocol.SecureSum;
using InboxMessage = FedActors.Hospital.Connection.ConnectionMachine.InboxMessage;

namespace FedActors.Hospital.Connection;

/// <summary>
/// The actor that passes the hub's messages to a hospital's agent, and the agent's answers to the connection. It
/// transfers each large <see cref="Payload"/> as a file, and downloads only an <see cref="ExpectedFile"/>. Each job has
/// one download and one upload at a time, without delaying other jobs. The inbox is replaced when the hub restarts.
/// Parent: the <see cref="HubConnection"/>. Children: none.
/// </summary>
internal sealed class HubInbox : ReceiveActor
{
    private sealed record Answer(InboxMessage Incoming) : INoSerializationVerificationNeeded;

    /// <param name="Bytes">Null if the file did not arrive.</param>
    private sealed record Fetched(Transfer Transfer, byte[]? Bytes, Exception? Failure)
        : INoSerializationVerificationNeeded;

    private sealed record Uploaded(Transfer Transfer) : INoSerializationVerificationNeeded;

    /// <summary>The attempt of an upload has ended before the upload had its name.</summary>
    private sealed record Withdrawn : INoSerializationVerificationNeeded;

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly HubConnection.ConnectionSettings _settings;
    private readonly IActorRef _agent;
    private readonly MailboxBackpressure _backlog;
    private readonly Dictionary<string, Transfer> _downloads = [];
    private readonly Dictionary<string, Transfer> _uploads = [];

    public HubInbox(HubConnection.ConnectionSettings settings, IActorRef agent, MailboxBackpressure backlog)
    {
        _settings = settings;
        _agent = agent;
        _backlog = backlog;
        Receive<InboxMessage>(Admit);
        Receive<Transfer>(BeginDownload);
        Receive<Answer>(answer => Send(answer.Incoming));
        Receive<Fetched>(OnFetched);
        Receive<Uploaded>(done => End(_uploads, done.Transfer));
        Receive<Withdrawn>(_ => { });
    }

    /// <summary>A failpoint: tests set it to lose an answer. No file or message can set it.</summary>
    internal static Func<IWireMessage, bool>? LosesAnswer { get; set; }

    /// <summary>A failpoint: tests set it to hold an upload before the piece at an offset.</summary>
    internal static Action<ICarriesPayload, long>? BeforePiece { get; set; }

    protected override void PostStop()
    {
        foreach (var transfer in _downloads.Values.Concat(_uploads.Values))
            transfer.Stop.Cancel();
    }

    private void Admit(InboxMessage incoming)
    {
        // Answers and the log repeat the job's name.
        if (incoming.Message is IRoundMessage { Id.Job: var job } && !HospitalId.IsPlain(job))
            _log.Warning("Received a message from the hub without a valid job name");
        else if (_backlog.TryAdd(incoming.Bytes))
            Route(incoming);
        else
            _log.Warning("Dropped a message from the hub because too many earlier ones are still queued");
        if (_backlog.TakeReceipt() is { } receipt)
            _agent.Tell(receipt);
    }

    private void Route(InboxMessage incoming)
    {
        switch (incoming.Message)
        {
            case SessionProtocol.FileRequested wanted:
                BeginUpload(wanted);
                return;
            case ICarriesPayload message
                when message.GetPayload() is { IsInMemory: false } and not { IsLarge: true, FileHash: not null }:
                return;
            // A transfer of an attempt that is over would only delay the next one.
            case RoundProtocol.AttemptClosed or RoundProtocol.JobClosed:
                var id = ((IRoundMessage)incoming.Message).Id;
                if (_uploads.GetValueOrDefault(id.Job) is { } upload && !id.IsBefore(upload.Message.Id))
                    End(_uploads, upload);
                if (incoming.Message is RoundProtocol.JobClosed)
                    CloseDownloads(id);
                break;
        }
        _agent.Tell(incoming.Message, new Relay(Self, incoming.Conversation));
    }

    // The hub asks for the file when it has the message.
    private void Send(InboxMessage answer)
    {
        if (LosesAnswer?.Invoke(answer.Message) == true)
            return;
        if (answer.Message is not ICarriesPayload message || !message.GetPayload().IsLarge)
        {
            Context.Parent.Tell(answer);
            return;
        }

        if (message.GetPayload().FileHash is null)
        {
            Task.Run(() => new Answer(answer with { Message = Name(message) })).PipeTo(
                Self, failure: _ => new Withdrawn());
            return;
        }

        _uploads.GetValueOrDefault(message.Id.Job)?.Stop.Cancel();
        _uploads[message.Id.Job] = new Transfer(answer.Conversation, message);
        Context.Parent.Tell(answer with { Message = message.With(message.GetPayload().WithoutBytes()) });
    }

    private static ICarriesPayload Name(ICarriesPayload message)
    {
        if (message is not RoundProtocol.Upload upload)
            return message.With(message.GetPayload().WithHash());
        return upload.Vector.Words is Payload.Leased leased
            ? leased.Lease.Read(upload.WithChunkChecksums)
            : upload.WithChunkChecksums();
    }

    // The hub's last request counts, because the hub knows which bytes it has.
    private void BeginUpload(SessionProtocol.FileRequested wanted)
    {
        if (_uploads.Values.FirstOrDefault(upload => upload.File == wanted.File) is not { } known)
            return;
        known.Stop.Cancel();
        var transfer = _uploads[known.Message.Id.Job] = new Transfer(known.Conversation, known.Message);
        Task.Run(() => UploadAsync(transfer)).PipeTo(
            Self, success: () => new Uploaded(transfer), failure: _ => new Uploaded(transfer));
    }

    private async Task UploadAsync(Transfer transfer)
    {
        var payload = transfer.Message.GetPayload();
        var bytes = payload.Bytes.AsMemory();
        var copy = new byte[ChunkChecksums.ChunkBytes];
        var progress = LogProgress($"Uploading a file for {transfer.Message.Id}");
        try
        {
            await _settings.Hub.SendAsync(transfer.File, bytes.Length, ReadPiece, transfer.Stop.Token);
        }
        catch (HubException problem)
        {
            _log.Warning("Could not upload a file for {RoundId} to the hub: {Fault}",
                transfer.Message.Id, problem.Fault);
        }

        ByteString ReadPiece(long offset)
        {
            BeforePiece?.Invoke(transfer.Message, offset);
            var piece = bytes.Slice((int)offset, (int)Math.Min(copy.Length, bytes.Length - offset));
            progress.Report(offset + piece.Length, bytes.Length);
            return payload is Payload.Leased leased ? leased.Lease.Read(() => Copy(piece)) : ByteString.Wrap(piece);
        }

        // The connection keeps a piece for as long as the hub makes it wait. The loan may end meanwhile.
        ByteString Copy(ReadOnlyMemory<byte> piece)
        {
            piece.CopyTo(copy);
            return ByteString.Wrap(copy.AsMemory(0, piece.Length));
        }
    }

    private void BeginDownload(Transfer transfer)
    {
        var job = transfer.Message.Id.Job;
        if (_downloads.GetValueOrDefault(job) is { } running && running.File == transfer.File)
        {
            running.Conversation = transfer.Conversation;
            running.Message = transfer.Message;
            return;
        }

        _downloads.GetValueOrDefault(job)?.Stop.Cancel();
        if (!_downloads.ContainsKey(job) && _downloads.Count >= HospitalMachine.MaxJobs)
            return;
        _downloads[job] = transfer;
        var progress = LogProgress($"Downloading a file for {transfer.Message.Id}");
        var file = new Download(transfer.File, transfer.Length) { Progress = progress, Buffers = transfer.Buffers };
        var isSum = transfer.Message is RoundProtocol.Sums;
        Task.Run(() => DownloadAsync(file, isSum, transfer.Stop.Token)).PipeTo(Self,
            success: bytes => new Fetched(transfer, bytes, Failure: null),
            failure: e => new Fetched(transfer, Bytes: null, e));
    }

    // The tag of a sum finds every changed byte. Its SHA-256 would add nothing, and cost a tenth of a large round.
    private async Task<byte[]> DownloadAsync(Download file, bool isSum, CancellationToken cancellationToken)
    {
        await _settings.Hub.FetchAsync(file, cancellationToken);
        if (file.Bytes is { } bytes && (isSum || Digest.Of(bytes) == file.Name))
            return bytes;
        throw new InvalidDataException("The file arrived damaged.");
    }

    // Without its file, the message is lost. The hub's deadline then ends the attempt.
    private void OnFetched(Fetched fetched)
    {
        var transfer = fetched.Transfer;
        if (!End(_downloads, transfer))
            return;
        if (fetched.Bytes is { } bytes)
            _agent.Tell(
                transfer.Message.With(new Payload.Downloaded(bytes, transfer.File)),
                new Relay(Self, transfer.Conversation));
        else
            LogFailure(transfer.Message.Id, fetched.Failure!.GetBaseException());
    }

    // The hub goes on once enough hospitals have answered, and withdraws its file. A slower hospital catches up.
    private void LogFailure(RoundId id, Exception failure)
    {
        if (failure is HubException { Fault.Number: var number } && number == HospitalFaults.FileNotOffered)
            _log.Info("The hub no longer offers the file for {RoundId}", id);
        else
            _log.Error("Could not download a file from the hub: {Reason}", failure.Message);
    }

    private void CloseDownloads(RoundId next)
    {
        if (_downloads.GetValueOrDefault(next.Job) is { } download && !next.IsBefore(download.Message.Id))
            End(_downloads, download);
    }

    // False if a newer transfer has replaced this one.
    private static bool End(Dictionary<string, Transfer> transfers, Transfer transfer)
    {
        transfer.Stop.Cancel();
        var job = transfer.Message.Id.Job;
        return transfers.GetValueOrDefault(job) == transfer && transfers.Remove(job);
    }

    private TransferProgress LogProgress(string activity) =>
        new(activity, line => _log.Info(LogEvents.Transfer + " {Progress}", line), _settings.Clock);

    private sealed class Transfer(long conversation, ICarriesPayload message) : INoSerializationVerificationNeeded
    {
        public long Conversation { get; set; } = conversation;

        public ICarriesPayload Message { get; set; } = message;

        public Digest File { get; } = message.GetPayload().FileHash!.Value;

        /// <summary>For a download: as <see cref="ExpectedFile.Length"/>.</summary>
        public int Length { get; init; }

        /// <summary>For a download: as <see cref="ExpectedFile.Buffers"/>.</summary>
        public JobBuffers? Buffers { get; init; }

        public CancellationTokenSource Stop { get; } = new();
    }

    /// <summary>Represents one of the hub's actors at the hospital. It is no actor, so it needs no end: a round of two
    /// days can still answer after thousands of other conversations.</summary>
    private sealed class Relay(IActorRef inbox, long conversation) : MinimalActorRef
    {
        public override ActorPath Path { get; } = inbox.Path / $"conversation-{inbox.Path.Uid}-{conversation}";

        public override IActorRefProvider Provider => ((IInternalActorRef)inbox).Provider;

        protected override void TellInternal(object message, IActorRef sender)
        {
            if (message is ExpectedFile file)
                inbox.Tell(
                    new Transfer(conversation, file.Message) { Length = file.Length, Buffers = file.Buffers }, sender);
            else
                inbox.Tell(new Answer(new InboxMessage(conversation, (IWireMessage)message)), sender);
        }
    }
}
