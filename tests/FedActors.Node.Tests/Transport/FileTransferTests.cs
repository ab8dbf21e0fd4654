using System.Net;
using System.Security.Cryptography;
using Akka.Actor;
using FedActors.Hospital.Connection;
using FedActors.Hospital.Faults;
using FedActors.Hub.Gateway;
using FedActors.Infrastructure.Hocon;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Payloads;
using FedActors.Protocol.SecureSum;

namespace FedActors.Node.Tests.Transport;

/// <summary>Models, sums and updates between a hub's port and a hospital, over real connections that break.</summary>
[Category("Slow")]
public sealed class FileTransferTests : ActorTest
{
    private const int Bytes = 8_000_004;

    private static readonly HospitalId Berlin = new("berlin");
    private static readonly RoundId Round = new("small", 1, 1);
    private static readonly Payload Noise = Payload.Of(new(RandomNumberGenerator.GetBytes(Bytes))).WithHash();

    private readonly Office _office = new("berlin", "paris");
    private readonly HospitalFiles _files = new(Path.GetTempPath());
    private readonly List<IDisposable> _open = [];
    private readonly CountingClock _clock = new();
    private HubPort? _port;

    [TearDown]
    public async Task Close()
    {
        foreach (var one in _open)
            one.Dispose();
        await (_port?.DisposeAsync() ?? ValueTask.CompletedTask);
        _office.Dispose();
    }

    [Test]
    public async Task An_upload_pauses_whenever_the_hub_asks_for_another_byte()
    {
        await Listen();
        Expect();
        using var half = new MemoryStream(Noise.Bytes.Span[..(Bytes / 2)].ToArray());
        Assert.ThrowsAsync<EndOfStreamException>(
            () => _files.ReceiveUploadAsync(Berlin, Noise.FileHash!.Value, 0, half, default));

        await SendAsync("berlin", Noise.FileHash!.Value);

        Assert.That(_clock.Timers, Is.Positive);
    }

    [Test]
    public async Task A_model_that_is_cut_off_half_way_continues_where_it_stopped()
    {
        var link = await Listen(cutAt: Bytes / 2);
        var file = DownloadOf(Offer());

        await ClientOf("berlin").FetchAsync(file, CancellationToken.None);

        Assert.That(Digest.Of(file.Bytes), Is.EqualTo(file.Name));
        AssertBytesSent(link, file.Received);
    }

    [Test]
    public async Task An_update_that_is_cut_off_half_way_continues_where_it_stopped()
    {
        var link = await Listen(cutAt: Bytes / 2);
        Expect();

        await SendAsync("berlin", Noise.FileHash!.Value);

        Assert.That(ExpectMsg<ICarriesPayload>().GetPayload().Bytes.Span.SequenceEqual(Noise.Bytes.Span));
        AssertBytesSent(link, Bytes);
    }

    [Test]
    public async Task A_hospital_can_neither_read_nor_send_what_concerns_another_hospital()
    {
        await Listen();
        Expect();
        var file = DownloadOf(Offer());

        Assert.That(async () => await ClientOf("paris").FetchAsync(file, CancellationToken.None), Refuses);
        Assert.That(async () => await SendAsync("paris", Noise.FileHash!.Value), Refuses);
        Assert.That(async () => await SendAsync("berlin", Digest.Of("another file"u8)), Refuses);
        ExpectNoMsg(TimeSpan.Zero);
    }

    private static NUnit.Framework.Constraints.IResolveConstraint Refuses =>
        Throws.TypeOf<HubException>().With.Property("Fault").Property("Number").EqualTo(HospitalFaults.FileNotOffered);

    // What the other side had not read when the connection broke is sent twice.
    private static void AssertBytesSent(Link link, long bytes)
    {
        TestContext.Progress.WriteLine($"{link.Carried} bytes were sent for a file of {bytes}.");
        Assert.That(link.Carried, Is.InRange(bytes, (long)(1.01 * bytes) + (1 << 20)));
    }

    private async Task<Link> Listen(long cutAt = long.MaxValue)
    {
        var link = new Link { Port = _office.Port, CutAt = cutAt };
        _open.Add(link);
        link.Listen();
        var identity = _office.Open("hub");
        _open.Add(identity);
        _files.Open();
        _files.AllowUploads(Round.Job, Bytes);
        _port = await HubPort.OpenAsync(IPAddress.Parse(Link.Behind), _office.Port, identity,
            ActorRefs.Nobody, _files, TimeProvider.System, Sys.Log);
        return link;
    }

    private HubClient ClientOf(string site)
    {
        var identity = _office.Open(site);
        var client = new HubClient(identity, [identity.HubAddress], new ProxyOptions(null, "", ""), _clock);
        _open.AddRange([client, identity]);
        return client;
    }

    private static Download DownloadOf(Digest name) => new(name, Bytes);

    private Digest Offer() => _files.Offer(Berlin, new RoundProtocol.StartSent(Round, Noise));

    private void Expect() =>
        _files.TryExpectUpload(
            Berlin, new RoundProtocol.ModelSent(Round, Berlin, Noise.WithoutBytes()), whole => TestActor.Tell(whole));

    private Task SendAsync(string site, Digest name) => ClientOf(site).SendAsync(
        name, Bytes, offset =>
            new(Noise.Bytes.Span.Slice((int)offset, (int)Math.Min(1 << 16, Bytes - offset))), default);

    private sealed class CountingClock : TimeProvider
    {
        public int Timers { get; private set; }

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Timers++;
            return base.CreateTimer(callback, state, dueTime, period);
        }
    }
}
