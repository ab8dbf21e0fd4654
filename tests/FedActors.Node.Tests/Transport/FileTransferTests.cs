using Akka.Actor;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Hospital.Connection;
using FedActors.Hospital.Faults;
using FedActors.Hub.Gateway;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Runtime.Hocon;
using static FedActors.Protocol.SecureSum.SecureAggregationProtocol;

namespace FedActors.Node.Tests.Transport;

/// <summary>Models, sums and updates between a hub's port and a hospital, over real connections that break.</summary>
[Category("Slow")]
public sealed class FileTransferTests : ActorTest
{
    private const int Bytes = 8_000_004;

    private static readonly HospitalId Berlin = new("berlin");

    private readonly Office _office = new("berlin", "paris");
    private readonly HospitalFiles _files = new();
    private readonly ModelCaches _models = new();
    private readonly List<IDisposable> _open = [];
    private HospitalPort? _port;

    [TearDown]
    public async Task Close()
    {
        foreach (var one in _open)
            one.Dispose();
        await (_port?.DisposeAsync() ?? ValueTask.CompletedTask);
        _office.Dispose();
    }

    [Test]
    public async Task A_model_that_is_cut_off_half_way_continues_where_it_stopped([Values] bool isSum)
    {
        var link = await Listen(cutAt: Bytes / 2);
        var file = DownloadOf(Offer(isSum));

        await ClientOf("berlin").FetchAsync(file, CancellationToken.None);

        Assert.That(file.End(), Is.Not.Null);
        AssertBytesSent(link, file.Received);
    }

    [Test]
    public async Task A_model_that_was_complete_before_a_restart_is_not_sent_again()
    {
        var link = await Listen();
        var name = Offer(isSum: false);
        File.WriteAllBytes(_office.PathOf("berlin", $"{name}.part"), _files.Find(Berlin, name)!.Value.AsSpan());
        var file = DownloadOf(name);

        await ClientOf("berlin").FetchAsync(file, CancellationToken.None);

        Assert.That(file.End(), Is.Not.Null);
        Assert.That(link.Carried, Is.LessThan(20_000));
    }

    [Test]
    public async Task An_update_that_is_cut_off_half_way_continues_where_it_stopped()
    {
        var link = await Listen(cutAt: Bytes / 2);
        var (request, update) = CreateRequest();
        var aggregator = Sys.ActorOf(Props.Create<Aggregator>(_files, request, TestActor));

        await ClientOf("berlin").SendAsync(request.File!.Value, 0, Bytes, PieceOf(update), default);

        Assert.That(ExpectMsg<byte[]>(TimeSpan.FromSeconds(60)), Is.EqualTo(update));
        AssertBytesSent(link, Bytes);
        Sys.Stop(aggregator);
    }

    [Test]
    public async Task The_hub_reads_no_more_of_an_update_than_its_aggregator_has_requested()
    {
        await Listen();
        var (request, update) = CreateRequest();
        _files.Request(Berlin, request with { Credit = 2 }, TestActor);
        using var stop = new CancellationTokenSource();

        var sending = ClientOf("berlin").SendAsync(request.File!.Value, 0, Bytes, PieceOf(update), stop.Token);

        Assert.That(ExpectMsg<MaskedChunk>(TimeSpan.FromSeconds(60)).Index, Is.Zero);
        Assert.That(ExpectMsg<MaskedChunk>().Index, Is.EqualTo(1));
        ExpectNoMsg(TimeSpan.FromMilliseconds(100));
        Assert.That(_files.Request(Berlin, request with { FromOffset = 2 * ChunkSize, Credit = 1 }, TestActor),
            Is.False);
        Assert.That(ExpectMsg<MaskedChunk>().Index, Is.EqualTo(2));
        await stop.CancelAsync();
        Assert.That(async () => await sending, Throws.InstanceOf<OperationCanceledException>());
    }

    // A hospital that restarted repeats the hub's old request.
    [Test]
    public async Task A_hospital_that_starts_at_the_wrong_byte_is_told_the_right_one()
    {
        await Listen();
        var (request, update) = CreateRequest();
        var from = Bytes / ChunkSize * ChunkSize;
        _files.Request(Berlin, request with { FromOffset = from }, TestActor);

        await ClientOf("berlin").SendAsync(request.File!.Value, 0, Bytes, PieceOf(update), default);

        Assert.That(ExpectMsg<MaskedChunk>(TimeSpan.FromSeconds(60)).Bytes.Length, Is.EqualTo(Bytes - from));
        ExpectNoMsg(TimeSpan.Zero);
    }

    [Test]
    public async Task A_hospital_can_neither_read_nor_send_what_concerns_another_hospital()
    {
        await Listen();
        var file = DownloadOf(Offer(isSum: false));
        var (request, update) = CreateRequest();
        _files.Request(Berlin, request, TestActor);
        var paris = ClientOf("paris");

        Assert.That(async () => await paris.FetchAsync(file, CancellationToken.None), Refuses);
        Assert.That(async () => await paris.SendAsync(
            request.File!.Value, 0, Bytes, PieceOf(update), CancellationToken.None), Refuses);
        Assert.That(async () => await ClientOf("berlin").SendAsync(
            Digest.Of("another file"u8), 0, Bytes, PieceOf(update), CancellationToken.None), Refuses);
        ExpectNoMsg(TimeSpan.Zero);
    }

    private static NUnit.Framework.Constraints.IResolveConstraint Refuses =>
        Throws.TypeOf<HubException>().With.Property("Fault").Property("Number").EqualTo(HospitalFaults.FileNotOffered);

    // What the other side had not read when the connection broke is sent twice.
    private static void AssertBytesSent(Link link, long bytes)
    {
        TestContext.Progress.WriteLine($"{link.Carried} bytes were sent for a file of {bytes}.");
        Assert.That(link.Carried, Is.InRange(bytes, (long)(1.01 * bytes) + RoundProtocol.LargeBytes));
    }

    private async Task<Link> Listen(long cutAt = long.MaxValue)
    {
        var link = new Link { Port = _office.Port, CutAt = cutAt };
        _open.Add(link);
        link.Listen();
        var identity = _office.Open("hub");
        _open.Add(identity);
        _files.Open(_models);
        _port = await HospitalPort.OpenAsync(Link.Behind, _office.Port, identity,
            ActorRefs.Nobody, _files, TimeProvider.System, Sys.Log);
        return link;
    }

    private HubClient ClientOf(string site)
    {
        var identity = _office.Open(site);
        var client = new HubClient(identity, [identity.HubAddress], new ProxyPlan(null, "", ""), TimeProvider.System);
        _open.AddRange([client, identity]);
        return client;
    }

    private Download DownloadOf(Digest name) => new(_office.PathOf("berlin"), name, TimeProvider.System);

    private Digest Offer(bool isSum)
    {
        if (isSum)
            return _files.Publish(Berlin, new RoundProtocol.SumPublished(new RoundId("small", 1, 1), [.. Noise()]))
                .Fetched!.Value;
        var model = GlobalModel.Of([.. Enumerable.Range(0, Bytes / 8).Select(i => (double)i)]);
        _models.Open("small").Add(model);
        _files.Offer("small", Berlin, model.Hash);
        return model.Hash;
    }

    private static (RoundProtocol.UploadRequested Request, byte[] Update) CreateRequest()
    {
        var update = Noise();
        var request = new RoundProtocol.UploadRequested(new RoundId("small", 1, 1), 0, 16)
        {
            Session = Digest.Of("session"u8),
            Total = Bytes,
            File = Digest.Of(update),
        };
        return (request, update);
    }

    private static byte[] Noise()
    {
        var bytes = new byte[Bytes];
        new Random(1).NextBytes(bytes);
        return bytes;
    }

    private static Func<long, CancellationToken, Task<ByteString>> PieceOf(byte[] update) => (offset, _) =>
        Task.FromResult(new ByteString(update.AsSpan((int)offset, Math.Min(ChunkSize, update.Length - (int)offset))));

    /// <summary>Requests an update piece by piece, and passes it to the test. Parent: the test. Children: none.
    /// </summary>
    private sealed class Aggregator : ReceiveActor
    {
        public Aggregator(HospitalFiles files, RoundProtocol.UploadRequested request, IActorRef test)
        {
            var update = new MemoryStream();
            files.Request(Berlin, request, Self);
            Receive<MaskedChunk>(chunk => Take(chunk.Bytes));

            void Take(ByteString bytes)
            {
                update.Write(bytes.Span);
                if (update.Length == request.Total)
                    test.Tell(update.ToArray());
                else if (update.Length % (request.Credit * ChunkSize) == 0)
                    files.Request(Berlin, request with { FromOffset = update.Length }, Self);
            }
        }
    }
}
