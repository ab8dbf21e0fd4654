using System.Globalization;
using System.IO.Pipelines;
using System.Security.Cryptography;
using Akka.Actor;
using FedActors.Hub.Blobs;
using FedActors.Hub.Gateway;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Exchanges;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Payloads;
using FedActors.Protocol.SecureSum;
using static FedActors.Protocol.Messages.RoundProtocol;

namespace FedActors.Hub.Tests.Gateway;

/// <summary>The hub adds the uploads of a direct attempt as they arrive. It has no folder here, so it cannot spool.
/// </summary>
public sealed class DirectUploadTests : ActorTest
{
    private const int Piece = ChunkChecksums.ChunkBytes;
    private const int Bytes = 3 * Piece + 12;

    private static readonly HospitalId Berlin = new("berlin"), Paris = new("paris"), Rome = new("rome");

    private readonly HospitalFiles _files = new("/no-such-folder");
    private readonly Dictionary<HospitalId, Upload> _delivered = [];
    private long _conversation = 1;

    [SetUp]
    public void AllowFiles() => _files.AllowUploads("job", 1 << 30);

    [Test]
    public async Task A_slow_upload_delays_no_other_one_and_a_cut_one_continues()
    {
        var (slow, quick) = (Create(Berlin), Create(Paris));
        var line = new Pipe(new PipeOptions(pauseWriterThreshold: 0));
        await line.Writer.WriteAsync(slow.Vector.Words.Bytes.AsMemory()[..(Piece + 7)]);
        Expect(slow);
        var waiting = _files.ReceiveUploadAsync(Berlin, Name(slow), 0, line.Reader.AsStream(), default);

        await UploadAsync(quick);
        Assert.That(_delivered.Keys, Is.EqualTo((HospitalId[])[Paris]));

        Assert.That(await SendAsync(slow, from: 0), Is.EqualTo(Piece));
        Assert.That(await SendAsync(slow, from: Piece), Is.Null);
        Assert.That(() => waiting, Throws.InstanceOf<OperationCanceledException>());
        AssertSumOf(slow, quick);
    }

    [Test]
    public async Task A_damaged_piece_is_never_added_and_the_hub_asks_for_it_again_once()
    {
        var (first, second) = (Create(Berlin), Create(Paris));
        await UploadAsync(first);
        var damaged = second.Vector.Words.TakeBytes();
        damaged[2 * Piece + 1] ^= 1;
        Expect(second);

        Assert.That(await SendAsync(second, from: 0, damaged), Is.EqualTo(2 * Piece));
        Assert.That(await SendAsync(second, from: 2 * Piece, damaged), Is.EqualTo(-1));
        Assert.That(_delivered, Has.Count.EqualTo(1));

        await UploadAsync(second);
        AssertSumOf(first, second);
    }

    [Test]
    public async Task A_repeated_or_second_upload_of_a_hospital_adds_nothing()
    {
        var (first, second) = (Create(Berlin), Create(Paris));
        await UploadAsync(first);
        await UploadAsync(second);
        _delivered.Remove(Berlin);

        Assert.That(await UploadAsync(first), Is.Null);
        Assert.That(await UploadAsync(Create(Paris)), Is.EqualTo(-1));

        AssertSumOf(first, second);
    }

    [Test]
    public async Task A_sum_with_a_part_of_a_further_upload_is_not_handed_out()
    {
        var (whole, cut) = (Create(Berlin), Create(Paris));
        await UploadAsync(whole);
        Expect(cut);
        Assert.That(() => SendAsync(cut, from: 0, cut.Vector.Words.TakeBytes()[..Piece]),
            Throws.InstanceOf<EndOfStreamException>());

        Assert.That(() => Add(_delivered.Values), Throws.InvalidOperationException);
    }

    [Test]
    public async Task An_upload_continues_after_another_file_of_its_hospital_has_interrupted_it()
    {
        var (whole, cut) = (Create(Berlin), Create(Paris));
        await UploadAsync(whole);
        Expect(cut);
        Assert.That(() => SendAsync(cut, from: 0, cut.Vector.Words.TakeBytes()[..Piece]),
            Throws.InstanceOf<EndOfStreamException>());
        _files.TryExpectUpload(Paris, new ModelSent(cut.Id, Paris, whole.Vector.Words.WithoutBytes()), _ => { });
        Expect(cut);

        Assert.That(await SendAsync(cut, from: 0), Is.EqualTo(Piece));
        Assert.That(await SendAsync(cut, from: Piece), Is.Null);
        AssertSumOf(whole, cut);
    }

    [Test]
    public async Task A_late_upload_does_not_reach_the_next_attempt()
    {
        var late = Create(Rome);
        Expect(late);
        await UploadAsync(Create(Berlin));
        _conversation++;
        var (first, second) = (Create(Berlin), Create(Paris));
        await UploadAsync(first);

        Assert.That(await SendAsync(late, from: 0), Is.EqualTo(-1));

        await UploadAsync(second);
        AssertSumOf(first, second);
    }

    [Test]
    public void An_upload_without_the_checksums_of_its_pieces_is_refused() =>
        Assert.That(Expect(Create(Berlin) with { Pieces = default }), Is.False);

    [Test]
    public async Task A_sum_keeps_its_bytes_while_it_is_the_newest_or_a_hospital_reads_it([Values] bool isRead)
    {
        var sum = await RunRoundAsync([Create(Berlin)]);
        if (isRead)
        {
            _files.OpenDownload(Rome, _files.Offer(Rome, new StartSent(new RoundId("job", 2, 1), sum)));
            _files.CloseHospital(Rome);
            ((Payload.Accumulated)sum).Sum.Replace();
        }

        for (var round = 0; round < 3; round++)
            await RunRoundAsync([Create(Berlin)]);

        Assert.That(Digest.Of(sum.Bytes.Span), Is.EqualTo(sum.FileHash));
    }

    // SQLite writes a sum to its log, and then to its file.
    [Test]
    [NonParallelizable]
    public async Task A_warm_round_allocates_no_model_and_writes_two()
    {
        const int Model = 8 << 20;
        var folder = Directory.CreateTempSubdirectory("fedactors-");
        var store = Sys.ActorOf(BlobStore.Props(SqliteDatabase.Open(Path.Combine(folder.FullName, "state.db"))));
        var (allocated, written) = (0L, 0L);
        Payload? last = null;

        for (var round = 0; round < 4; round++)
        {
            Upload[] uploads = [Create(Berlin, Model), Create(Paris, Model), Create(Rome, Model)];
            var bodies = Array.ConvertAll(uploads, upload => upload.Vector.Words.TakeBytes());
            (allocated, written) = (-GC.GetTotalAllocatedBytes(precise: true), -CountWritten());
            var sum = await RunRoundAsync(uploads, bodies);
            ((Payload.Accumulated?)last)?.Sum.Replace();
            last = sum;
            store.Tell(BlobProtocol.Put.Of(sum, BlobProtocol.OwnedBlobs.Sums("job")), TestActor);
            await ExpectMsgAsync<BlobProtocol.Stored>(TimeSpan.FromMinutes(2));
            // This download breaks off, and must not keep the sum's memory.
            _files.OpenDownload(Berlin, _files.Offer(Berlin, new StartSent(uploads[0].Id, sum)))!.Dispose();
            allocated += GC.GetTotalAllocatedBytes(precise: true);
            written += CountWritten();
        }

        await store.GracefulStop(TimeSpan.FromMinutes(1));
        Microsoft.Data.Sqlite.SqliteConnection.ClearAllPools();
        folder.Delete(recursive: true);
        Assert.That(allocated, Is.LessThan(Model / 2));
        Assert.That(written, Is.LessThan(2.3 * Model));
    }

    // Only Linux counts them.
    private static long CountWritten()
    {
        if (!OperatingSystem.IsLinux())
            return 0;
        var line = File.ReadLines("/proc/self/io").First(one => one.StartsWith("wchar:", StringComparison.Ordinal));
        return long.Parse(line.AsSpan("wchar:".Length), CultureInfo.InvariantCulture);
    }

    private static Upload Create(HospitalId hospital, int bytes = Bytes)
    {
        var vector = SealedVector.Of(wordBits: 32, tag: 5, RandomNumberGenerator.GetBytes(bytes));
        return new Upload(new RoundId("job", 1, 1), View: default, MadeUpHub.Contribute(hospital), vector)
            .WithChunkChecksums();
    }

    private static Digest Name(Upload upload) => upload.Vector.Words.FileHash!.Value;

    private static SealedVector Add(IReadOnlyCollection<Upload> uploads)
    {
        var sum = new VectorSum(wordBits: 32, (int)uploads.First().Vector.Words.Length);
        foreach (var upload in uploads)
            sum.Add(upload.Vector);
        return sum.ToVector();
    }

    private void AssertSumOf(params Upload[] uploads)
    {
        var (actual, expected) = (Add(_delivered.Values), Add(uploads));
        Assert.That((actual.Tag, actual.Words.Bytes), Is.EqualTo((expected.Tag, expected.Words.Bytes)));
    }

    private async Task<Payload> RunRoundAsync(Upload[] uploads, byte[][]? bodies = null)
    {
        _conversation++;
        foreach (var (index, upload) in uploads.Index())
        {
            Expect(upload);
            await SendAsync(upload, from: 0, bodies?[index]);
        }
        return Add(_delivered.Values).Words.WithHash();
    }

    private bool Expect(Upload upload) => _files.TryExpectUpload(
        upload.Hospital, upload.With(upload.Vector.Words.WithoutBytes()),
        whole => _delivered[upload.Hospital] = (Upload)whole, _conversation);

    // As a hospital does it.
    private async Task<long?> UploadAsync(Upload upload)
    {
        Expect(upload);
        var next = await SendAsync(upload, from: 0);
        return next > 0 ? await SendAsync(upload, (int)next) : next;
    }

    private async Task<long?> SendAsync(Upload upload, int from, byte[]? bytes = null)
    {
        using var body = new MemoryStream(bytes ?? upload.Vector.Words.TakeBytes()) { Position = from };
        return await _files.ReceiveUploadAsync(upload.Hospital, Name(upload), from, body, default);
    }
}
