using Akka.Actor;
using FedActors.Hospital.Connection;
using FedActors.Hospital.Faults;
using FedActors.Hub.Gateway;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Randomness;

namespace FedActors.TestKit;

/// <summary>
/// A hospital's connection to a hub in the same process. It can lose 3 % of the requests, repeat 3 %, and lose the
/// replies to 3 %.
/// </summary>
public sealed class LocalHub(IActorRef gateway, HospitalFiles files, HospitalId hospital) : IHubClient
{
    private static readonly Fault Lost =
        new(InfrastructureFaults.HubUnreachable, "The question or its answer is lost.", "",
        "");

    private SplitMix64? _random;
    private int[] _disturbed = [];
    private int _busy;

    /// <summary>Whether a request or a transfer is in flight. A long poll for mail does not count.</summary>
    public bool IsBusy => Volatile.Read(ref _busy) > 0;

    /// <param name="disturbed">Counts lost requests, repeated requests and lost replies.</param>
    public LocalHub Disturb(ulong seed, int[] disturbed)
    {
        (_random, _disturbed) = (new SplitMix64(seed), disturbed);
        return this;
    }

    public async Task<IWireMessage> AskAsync(SessionProtocol.ISessionQuestion question, TimeSpan timeout,
        CancellationToken cancellationToken)
    {
        if (question is SessionProtocol.MailRequested)
            return await DisturbedAsync(question, cancellationToken);
        return await CountAsync(() => DisturbedAsync(question, cancellationToken));
    }

    public Task FetchAsync(Download file, CancellationToken cancellationToken) => CountAsync(async () =>
    {
        using var open = files.OpenDownload(hospital, file.Name);
        if (open?.Bytes is not { } bytes)
            throw new HubException(
                new Fault(HospitalFaults.FileNotOffered, "The hub does not offer this file.", "", ""), true);
        await file.ReadAsync(new MemoryStream(bytes.Span[file.Received..].ToArray()), () => { }, cancellationToken);
        return true;
    });

    public Task SendAsync(
        Digest name, long total, Func<long, ByteString> getChunkAt, CancellationToken cancellationToken) =>
        CountAsync(async () =>
        {
            for (var from = 0L; ;)
            {
                using var body = new MemoryStream();
                while (from + body.Length < total)
                    body.Write(getChunkAt(from + body.Length).Span);
                body.Position = 0;
                if (await files.ReceiveUploadAsync(
                    hospital, name, from, body, cancellationToken) is not (>= 0 and var next))
                    return true;
                from = next;
            }
        });

    public void Dispose() { }

    private async Task<T> CountAsync<T>(Func<Task<T>> work)
    {
        Interlocked.Increment(ref _busy);
        try
        {
            return await work();
        }
        finally
        {
            Interlocked.Decrement(ref _busy);
        }
    }

    private async Task<IWireMessage> DisturbedAsync(
        SessionProtocol.ISessionQuestion question, CancellationToken cancellationToken)
    {
        var consequence = _random is null ? 100 : (int)(_random.NextUniform() * 100) / 3;
        if (consequence < _disturbed.Length)
            Interlocked.Increment(ref _disturbed[consequence]);
        if (consequence == 0)
            throw new HubException(Lost);
        if (consequence == 1)
            gateway.Tell(question, ActorRefs.Nobody);
        var answer = await gateway.Ask<IWireMessage>(question, Timeout.InfiniteTimeSpan, cancellationToken);
        return consequence == 2 ? throw new HubException(Lost) : answer;
    }
}
